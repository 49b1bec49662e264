"""Django's ways to submit a job capture its arguments. tests/client/test_submission_paths.py has the other ways."""

from collections import Counter
from functools import partial
from importlib.util import find_spec
from unittest import skipUnless

from django.db import transaction
from django.test import TransactionTestCase, override_settings
from shop import tasks

import glassraft
from glassraft.django import submit_on_commit
from glassraft.testing import drain, isolated_queue


def concatenate(a: list[dict[str, int]], b: list[dict[str, int]]):
    return a + b


class SubmissionPaths(TransactionTestCase):
    def assert_captures(self, submit):
        for make_row in (dict, Counter):
            with self.subTest(make_row.__name__), isolated_queue():
                rows = [make_row(n=1)]
                with transaction.atomic():
                    submit(rows, b=rows)
                    rows[0]["n"] += 1
                    rows.clear()
                assert [job.result() for job in drain()] == [[{"n": 1}, {"n": 1}]]

    def assert_captures_on_commit(self, task, name):
        self.assert_captures(partial(submit_on_commit, task))
        self.assert_captures(lambda *args, **kwargs: submit_on_commit(name, *args, kwargs=kwargs))

    def test_submit_on_commit_captures_for_an_untyped_task(self):
        self.assert_captures_on_commit(glassraft.task(name="untyped")(concatenate), "untyped")

    @skipUnless(find_spec("pydantic"), "needs pydantic")
    def test_submit_on_commit_captures_for_a_typed_task(self):
        self.assert_captures_on_commit(glassraft.task(name="typed", typed=True)(concatenate), "typed")

    def test_submit_on_commit_captures_for_a_django_task(self):
        self.assert_captures_on_commit(tasks.add, "shop.tasks.add")

    def test_enqueue_captures_whether_or_not_it_waits_for_the_commit(self):
        for on_commit in (False, True):
            backend = {"BACKEND": "glassraft.django.Backend", "OPTIONS": {"ENQUEUE_ON_COMMIT": on_commit}}
            with override_settings(TASKS={"default": backend}):
                self.assert_captures(tasks.add.enqueue)

    def test_map_submits_a_django_task_with_its_options(self):
        with isolated_queue():
            mapped = glassraft.map(tasks.add.using(priority=7), [(1, 2), (3, 4)])
            drain()
            assert [job.result() for job in mapped.jobs] == [3, 7]
            details = mapped.jobs[0].refresh()
            assert (details["priority"], details["max_attempts"]) == (7, 1)
