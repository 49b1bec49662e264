"""A test of the manual's recipe for jobs that are lost at a commit. test_backend.py runs it with Django's test runner.

It takes a step only if the page names it, so that removing the step from the page gives a wrong count.
"""

from pathlib import Path
from unittest import mock

from backend_cases import backend_with
from django.db import transaction
from django.tasks import task
from django.test import TransactionTestCase, override_settings

import glassraft
from glassraft import JobQueue, NoQuorum
from glassraft.testing import drain, isolated_queue

PAGE = (Path(glassraft.__file__).parents[1] / "docs/how-to/django.md").read_text("utf-8")
RECIPE = " ".join(PAGE.partition("To recover from a loss")[2].partition("\n\n")[0].split())

ROWS = ("waiting", "lost", "dead")
KINDS = ("invoice", "receipt")
sent = []
failures = {("receipt", "dead")}


@task
def send(kind, row):
    if (kind, row) in sent and "skip a row whose work is done" in RECIPE:
        return
    if (kind, row) in failures:
        failures.remove((kind, row))
        raise ConnectionError
    sent.append((kind, row))


def enqueue(kind, row):
    options = {"unique_for": "7d"} if "`unique_for`" in RECIPE else {}
    if "`key`" in RECIPE:
        options["key"] = f"{kind} {row}" if "names the task and the row" in RECIPE else row
    send.using(**options).enqueue(kind, row)


def place_order(row):
    with transaction.atomic():
        for kind in KINDS:
            enqueue(kind, row)


def list_overdue_work():
    return [(kind, row) for kind in KINDS for row in ROWS if (kind, row) not in sent]


@override_settings(TASKS=backend_with(ENQUEUE_ON_COMMIT=True))
class Recovery(TransactionTestCase):
    def test_periodic_job_completes_each_row_once(self):
        queue = self.enterContext(isolated_queue())
        place_order("dead")
        drain()
        place_order("waiting")
        outage = mock.patch.object(JobQueue, "submit", side_effect=NoQuorum("no leader"))
        with outage, self.assertLogs("django.db", "ERROR"), self.assertRaisesMessage(NoQuorum, "no leader"):
            place_order("lost")

        overdue = list_overdue_work()
        for work in overdue:
            enqueue(*work)
        backlog = queue.stats()["states"]["ready"]
        drain()
        for work in overdue:  # These jobs finished between the periodic job's query and its submissions.
            enqueue(*work)
        drain()
        assert sorted(sent) == sorted((kind, row) for kind in KINDS for row in ROWS)
        assert backlog == len(overdue)
