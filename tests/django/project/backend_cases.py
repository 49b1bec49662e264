"""Tests of the backend on an embedded queue. test_backend.py runs them with Django's test runner."""

import json
import os
import pickle
import sys
from collections import UserDict, deque
from contextlib import suppress
from datetime import datetime, timedelta
from functools import partial
from io import StringIO
from pathlib import Path
from unittest import mock

import django
import pytest
from django.core import checks
from django.core.management import CommandError, call_command
from django.db import transaction
from django.http import QueryDict
from django.tasks import signals, task_backends
from django.tasks.exceptions import InvalidTask, TaskResultDoesNotExist
from django.test import TestCase, override_settings
from django.utils import timezone
from shop import tasks
from shop.models import Order

from glassraft import BadArgument, JobFailed, JobQueue, NoQuorum, Worker, around_job, before_job, remove_hook, using
from glassraft.django import get_queue, submit_on_commit
from glassraft.tasks.registry import TASKS
from glassraft.testing import ManualClock, assert_submitted, drain


def backend_with(**options):
    return {"default": {"BACKEND": "glassraft.django.Backend", "OPTIONS": options}}


def undecorated():
    pass


class QueueTestCase(TestCase):
    def setUp(self):
        self.clock = ManualClock()
        self.queue = self.enterContext(JobQueue.embedded(clock=self.clock))
        self.enterContext(using(self.queue))

    def finished(self, result):
        drain()
        result.refresh()
        return result


class Results(QueueTestCase):
    def as_if_remote(self):
        """Make the backend take the embedded queue for a cluster, on which `enqueue` avoids reading the new job."""
        return mock.patch.object(type(task_backends["default"]), "queue", mock.Mock(wraps=self.queue, cluster="n1"))

    def test_result_goes_from_ready_to_successful(self):
        result = tasks.add.enqueue(1, b=2)
        assert (result.status, result.args, result.kwargs, result.attempts) == ("READY", [1], {"b": 2}, 0)
        assert (type(result.id), result.started_at) == (str, None)
        self.finished(result)
        assert (result.status, result.return_value, result.attempts, result.errors) == ("SUCCESSFUL", 3, 1, [])
        assert result.enqueued_at <= result.started_at == result.last_attempted_at <= result.finished_at

    def test_enqueue_returns_the_stored_result_without_reading_the_job(self):
        self.clock.move(3_600)
        later = timezone.now() + timedelta(days=1)
        for each in (tasks.add, tasks.add.using(key="k", timeout=5, run_after=later)):
            with self.as_if_remote(), mock.patch.object(JobQueue, "get") as get:
                result = each.enqueue(1, b=(2,))
            assert not get.called
            stored = tasks.add.get_result(result.id)
            assert (result, result.enqueued_at) == (stored, stored.enqueued_at)
            assert result != tasks.add.enqueue(1, b=(2,))

    def test_enqueued_at_is_the_local_time_if_the_job_cannot_be_read(self):
        before = timezone.now()
        with self.as_if_remote():
            result = tasks.add.enqueue(1, 2)
        with mock.patch.object(JobQueue, "get", side_effect=NoQuorum("no leader")):
            assert before <= result.enqueued_at <= timezone.now()

    def test_context_and_result_have_the_priority_queue_and_start_time_of_the_job(self):
        assert self.finished(tasks.describe_own_task.enqueue()).return_value == [0, "default", None]
        later = (timezone.now() + timedelta(hours=1)).replace(microsecond=0)
        result = tasks.describe_own_task.using(priority=7, queue_name="mail, urgent", run_after=later).enqueue()
        self.clock.move(7_200)
        assert self.finished(result).return_value == [7, "mail, urgent", later.timestamp()]
        assert tasks.describe_own_task.get_result(result.id).task == result.task

    def test_keys_of_a_return_value_become_strings(self):
        assert self.finished(tasks.return_by_name.enqueue("integer key")).return_value == {"1": "one"}

    def test_form_with_one_value_per_key_arrives(self):
        result = tasks.echo_async.enqueue({"forms": (QueryDict("to=ann&subject=news"),), b"raw": b"text"})
        assert self.finished(result).return_value == [{"forms": [{"to": "ann", "subject": "news"}], "raw": "text"}]

    def test_argument_that_would_lose_values_is_rejected(self):
        form = QueryDict("to=ann&to=bob")
        for value, message in (
            (form, r"argument 1: the QueryDict has several values for the key 'to'.* to keep one$"),
            (deque([UserDict(form=form)]), "several values"),
            ({"to": 1, b"to": 2}, "same string"),
        ):
            for submit in (tasks.echo_async.enqueue, partial(submit_on_commit, tasks.echo_async)):
                with self.subTest(message), pytest.raises(TypeError, match=message):
                    submit(value)
        with pytest.raises(BadArgument, match="several values"):
            submit_on_commit(tasks.native, form)
        assert not self.queue.list()["jobs"]

    def test_return_value_that_would_lose_values_fails_the_job(self):
        for name, message in (("form", "several values for the key 'to'"), ("colliding keys", "same string")):
            [error] = self.finished(tasks.return_by_name.enqueue(name)).errors
            assert message in error.traceback

    def test_interrupted_job_has_failed_without_an_exception_class(self):
        result = tasks.add.enqueue(1, 2)
        [job] = self.queue.take("w1", ["default"], 1)
        self.queue.fail(job["id"], job["token"], "interrupted: the worker is shutting down")
        [error] = self.finished(result).errors
        assert (result.status, result.attempts, error.exception_class) == ("FAILED", 1, JobFailed)
        assert error.traceback == "interrupted: the worker is shutting down"

    def test_claimed_job_is_running(self):
        result = tasks.add.enqueue(1, 2)
        self.queue.take("w1", ["default"], 1)
        result.refresh()
        assert (result.status, result.worker_ids) == ("RUNNING", ["w1"])

    def test_higher_priority_runs_first(self):
        results = [tasks.add.using(priority=priority).enqueue(1, 2) for priority in (-100, 100, 0)]
        assert drain() == [results[1].id, results[2].id, results[0].id]
        assert tasks.add.get_result(results[1].id).task.priority == 100

    def test_deferred_task_waits(self):
        result = tasks.add.using(run_after=timezone.now() + timedelta(hours=1)).enqueue(1, 2)
        assert self.finished(result).status == "READY"
        assert tasks.add.get_result(result.id).task.run_after is not None
        self.clock.move(7_200)
        assert self.finished(result).return_value == 3

    @override_settings(USE_TZ=False)
    def test_times_are_naive_without_time_zone_support(self):
        result = self.finished(tasks.add.using(run_after=datetime.now() - timedelta(days=400)).enqueue(1, 2))
        assert abs(result.finished_at - datetime.now()) < timedelta(minutes=30)

    async def test_async_task_and_async_api(self):
        with JobQueue.inline() as queue, using(queue):
            result = await tasks.echo_async.aenqueue(b"x")
            assert result.return_value == ["x"]
            assert (await tasks.echo_async.aget_result(result.id)).task.priority == 5

    def test_context_shows_the_earlier_attempt(self):
        result = self.finished(tasks.succeed_second_time.enqueue())
        assert result.return_value == [2, "RUNNING", "builtins.ValueError", True]
        assert (result.attempts, len(result.errors)) == (2, 1)

    def test_snooze_is_neither_an_attempt_nor_an_error(self):
        result = self.finished(tasks.snooze_once.enqueue())
        assert (result.return_value, result.attempts, result.errors) == (1, 1, [])

    def test_attempts_are_counted_beyond_the_stored_history(self):
        result = self.finished(tasks.fail_by_name.using(max_attempts=40).enqueue("empty"))
        assert result.attempts == 40
        assert {error.exception_class for error in result.errors} == {StopIteration}

    def test_first_attempt_does_not_read_the_job(self):
        result = tasks.add.enqueue(1, 2)
        with mock.patch.object(JobQueue, "get", side_effect=AssertionError):
            drain()
        assert self.finished(result).return_value == 3

    def test_errors_have_their_classes(self):
        classes = {"json": json.JSONDecodeError, "nested": Order.DoesNotExist, "syntax": SyntaxError}
        for name, expected in classes.items():
            result = self.finished(tasks.fail_by_name.enqueue(name))
            assert [error.exception_class for error in result.errors] == [expected, expected]
            assert result.status == "FAILED"
            assert "in fail_by_name" in result.errors[0].traceback

    def test_cancelled_job_has_failed(self):
        result = tasks.add.enqueue(1, 2)
        get_queue().cancel(result.id)
        [error] = self.finished(result).errors
        assert (result.status, error.exception_class) == ("FAILED", JobFailed)

    def test_invalid_return_value_is_not_retried(self):
        [error] = self.finished(tasks.return_by_name.enqueue("model")).errors
        assert issubclass(error.exception_class, TypeError)

    def test_unknown_ids_do_not_exist(self):
        purged = self.finished(tasks.add.enqueue(1, 2)).id
        self.queue.purge(purged)
        for result_id in (purged, "nothing", "", 7, None, "\0", tasks.native.submit(1)):
            with self.subTest(result_id), pytest.raises(TaskResultDoesNotExist):
                tasks.add.get_result(result_id)

    def test_job_submitted_by_name_has_a_result(self):
        job = self.queue.submit("shop.reports.report", queue="unlisted", priority=900)
        assert self.finished(task_backends["default"].get_result(job)).return_value == "report"

    def test_names_in_a_job_are_never_imported(self):
        with pytest.raises(TaskResultDoesNotExist, match="TASK_MODULES"):
            task_backends["default"].get_result(self.queue.submit("shop.unlisted.run", queue="unlisted"))
        result = tasks.add.enqueue(1, 2)
        [job] = self.queue.take("w1", ["default"], 1)
        self.queue.fail(job["id"], job["token"], "shop.unlisted.Error: text", "Traceback")
        result.refresh()
        assert result.errors[0].exception_class is JobFailed
        assert "shop.unlisted" not in sys.modules

    def test_job_sees_the_test_transaction_and_leaves_it_open(self):
        Order.objects.create()
        for each in (tasks.count_orders, tasks.count_orders_async):
            assert self.finished(each.enqueue()).return_value == Order.objects.count() == 1


class Options(QueueTestCase):
    def test_task_is_not_retried_by_default(self):
        assert self.queue.get(tasks.add.enqueue(1, 2).id)["max_attempts"] == 1

    def test_call_overrides_task_which_overrides_settings(self):
        changed = tasks.fail_by_name.using(max_attempts=7, timeout="2m").using(queue_name="mail, urgent")
        job = self.queue.get(changed.enqueue("json").id)
        assert (job["max_attempts"], job["timeout_ms"], job["tags"]) == (7, 120_000, ["settings"])
        assert (job["queue"], job["backoff_delays"]) == ("mail, urgent", "[0]")

    def test_options_of_one_call_or_backend_do_not_reach_another(self):
        tasks.declared_elsewhere.using(backend="default", run_after=timezone.now() + timedelta(days=1))
        assert self.queue.get(tasks.declared_elsewhere.using(backend="default").enqueue().id)["state"] == "ready"
        with override_settings(TASKS=backend_with()):
            assert "backoff_delays" not in self.queue.get(tasks.add.enqueue(1, 2).id)

    def test_key_returns_the_existing_job(self):
        first, second = (tasks.add.using(key="sum").enqueue(n, n) for n in (1, 2))
        assert (second.id, second.args) == (first.id, [1, 1])

    def test_unique_for_requires_a_key_unless_it_is_set_for_all_tasks(self):
        with pytest.raises(BadArgument, match="unique_for requires a key"):
            tasks.add.using(unique_for=60).enqueue(1, 2)
        with override_settings(TASKS=backend_with(JOB_OPTIONS={"unique_for": 60})):
            assert "unique_for_ms" not in self.queue.get(tasks.add.enqueue(1, 2).id)
            assert self.queue.get(tasks.add.using(key="k").enqueue(1, 2).id)["unique_for_ms"] == 60_000

    def test_give_up_on_ends_retries(self):
        assert self.finished(tasks.give_up.enqueue()).attempts == 1

    def test_dependencies_and_on_dead_take_django_values(self):
        first = tasks.give_up.using(on_dead=tasks.echo_async).enqueue()
        assert self.finished(tasks.add.using(after=[first.id]).enqueue(1, 2)).status == "FAILED"
        [handler] = self.queue.list(task="shop.tasks.echo_async")["jobs"]
        assert tasks.echo_async.get_result(handler["id"]).return_value == [first.id]

    def test_on_dead_handler_keeps_the_options_of_using(self):
        handler = tasks.echo_async.using(queue_name="mail, urgent", max_attempts=4)
        stored = self.queue.get(tasks.give_up.using(on_dead=handler).enqueue().id)["on_dead"]
        assert (stored["queue"], stored["max_attempts"], stored["priority"]) == ("mail, urgent", 4, 5)

    def test_task_is_scheduled_by_its_dotted_path(self):
        with pytest.raises(BadArgument, match=r"is a Django task: .* pass its dotted path 'shop.tasks.add'"):
            get_queue().schedules.set("sum", tasks.add, 1, 2, every=60)
        get_queue().schedules.set("sum", tasks.add.module_path, 1, 2, every=60)
        job = get_queue().schedules.run("sum")["job"]
        assert self.finished(tasks.add.get_result(job)).return_value == 3
        assert self.queue.get(job)["max_attempts"] == 1

    def test_invalid_options_are_rejected_where_they_are_given(self):
        problems = {"max_retries": "unknown job option", "queue": "queue_name", "at": "run_after", "timeout": "timeout"}
        for name, message in problems.items():
            with pytest.raises(InvalidTask, match=f"undecorated: .*{message}"):
                tasks.task(**{name: "x"})(undecorated)
        with pytest.raises(InvalidTask, match="pass it to @task"):
            tasks.add.using(retry_on=OSError)

    def test_wrong_arguments_are_rejected_before_submission(self):
        with pytest.raises(BadArgument, match=r"shop.tasks.add\(a, b\)"):
            tasks.add.enqueue(1)
        with pytest.raises(TypeError, match=r"shop.tasks.add, argument b: .*Order"):
            tasks.add.enqueue(1, b=Order())
        assert self.queue.list()["jobs"] == []

    def test_values_that_only_django_takes_for_json_are_rejected_with_a_remedy_for_django(self):
        for value in ({1: "one"}, float("nan")):
            with pytest.raises(TypeError, match=r"argument 1: .*; pass a JSON value"):
                tasks.echo_async.enqueue(value)

    def test_decorator_may_change_the_signature(self):
        assert self.finished(tasks.price.enqueue(5)).return_value == "5 EUR"

    def test_task_is_listed_as_declared(self):
        assert TASKS["shop.tasks.add"].summary == "Add two numbers."
        assert TASKS["shop.tasks.succeed_second_time"].call == "shop.tasks.succeed_second_time()"
        assert {tasks.add, tasks.add.using(), tasks.add.using(key="k")} == {tasks.add, tasks.add.using(key="k")}

    def test_task_can_be_pickled(self):
        assert pickle.loads(pickle.dumps(tasks.add.using(key="k"))) == tasks.add.using(key="k")


class Signals(QueueTestCase):
    def connect(self, signal, receiver):
        signal.connect(receiver, weak=False)
        self.addCleanup(signal.disconnect, receiver)

    def test_signals_are_sent_for_each_attempt(self):
        seen = []
        for signal in (signals.task_enqueued, signals.task_started, signals.task_finished):
            self.connect(signal, lambda task_result, **_: seen.append((task_result.status, len(task_result.errors))))
        self.finished(tasks.succeed_second_time.enqueue())
        assert seen == [("READY", 0), ("RUNNING", 0), ("READY", 1), ("RUNNING", 1), ("SUCCESSFUL", 1)]

    def test_only_the_last_attempt_is_logged_as_an_error(self):
        for each, args in ((tasks.fail_by_name.using(max_attempts=3), ["json"]), (tasks.give_up, [])):
            with self.assertLogs(signals.logger, "ERROR") as logs:
                self.finished(each.enqueue(*args))
            assert len(logs.records) == 1

    def test_cancel_is_a_failed_attempt_even_if_more_are_left(self):
        seen = []
        self.connect(signals.task_finished, lambda task_result, **_: seen.append(task_result.status))
        result = self.finished(tasks.cancel_itself.enqueue())
        assert (seen, result.status, result.attempts) == (["FAILED"], "FAILED", 1)
        assert result.started_at is not None

    def test_exception_is_available_to_receivers_of_sync_and_async_tasks(self):
        seen = []
        self.connect(signals.task_finished, lambda **_: seen.append(sys.exc_info()[0]))
        self.finished(tasks.give_up.enqueue())
        self.finished(tasks.snooze_once.enqueue())
        assert [each and each.__name__ for each in seen] == ["KeyError", "Snooze", None]

    def test_result_that_cannot_be_stored_is_signalled_as_a_failure(self):
        seen = []
        self.connect(signals.task_finished, lambda task_result, **_: seen.append(task_result.status))
        for name in ("model", "nan", "too large"):
            [error] = self.finished(tasks.return_by_name.enqueue(name)).errors
            assert issubclass(error.exception_class, TypeError)
            assert "typed=True" not in error.traceback
        assert seen == ["FAILED"] * 3

    def assert_signalled_and_stored(self, status, result, run=drain):
        seen = []
        self.connect(signals.task_finished, lambda task_result, **_: seen.append(task_result.status))
        run()
        result.refresh()
        assert (seen, result.status) == ([status], status)

    def test_status_of_a_large_result_follows_the_limit_of_the_cluster(self):
        self.assert_signalled_and_stored("FAILED", tasks.repeat.enqueue("x", 300_000))
        self.queue.set_cluster(payload_bytes=400_000)
        self.assert_signalled_and_stored("SUCCESSFUL", tasks.repeat.enqueue("x", 300_000))

    def test_attempt_is_the_last_if_the_next_would_miss_the_deadline(self):
        for status, start_within in (("FAILED", 30), ("READY", 3_600)):
            for backoff in ({"delays": [60]}, {"base": 60}):
                failing = tasks.fail_by_name.using(max_attempts=5, start_within=start_within, backoff=backoff)
                self.assert_signalled_and_stored(status, failing.enqueue("json"))
            snoozing = tasks.raise_group.using(start_within=start_within)
            self.assert_signalled_and_stored(status, snoozing.enqueue("snooze"))

    def test_failure_after_a_request_to_cancel_is_the_last_attempt(self):
        self.connect(signals.task_started, lambda task_result, **_: self.queue.cancel(task_result.id))
        with mock.patch("glassraft.CurrentJob.cancelled", return_value=True):
            self.assert_signalled_and_stored("FAILED", tasks.fail_by_name.using(max_attempts=5).enqueue("json"))

    def test_timeout_of_an_async_task_follows_the_rules_for_job_timed_out(self):
        result = tasks.hang_async.enqueue()
        self.assert_signalled_and_stored("READY", result, lambda: Worker(self.queue).run(burst=True))

    def list_signals_with_hook(self, register, hook, result):
        seen = []
        for signal in (signals.task_started, signals.task_finished):
            self.connect(signal, lambda task_result, **_: seen.append(task_result.status))
        self.addCleanup(remove_hook, register(hook))
        drain()
        result.refresh()
        assert result.status == seen[-1]
        return list(seen)

    def test_hook_that_fails_before_the_task_sends_both_signals(self):
        result = tasks.add.using(max_attempts=2, backoff={"delays": [60]}).enqueue(1, 2)
        assert self.list_signals_with_hook(before_job, lambda job: 1 / 0, result) == ["RUNNING", "READY"]
        assert [error.exception_class for error in result.errors] == [ZeroDivisionError]

    def test_failed_commit_in_a_hook_corrects_the_signal(self):
        def commit(job):
            yield
            raise OSError

        for task, args in ((tasks.add, (1, 2)), (tasks.echo_async, (1,))):
            result = task.using(max_attempts=2).enqueue(*args)
            assert self.list_signals_with_hook(around_job, commit, result) == ["RUNNING", "SUCCESSFUL", "FAILED"]
            assert [error.exception_class for error in result.errors] == [OSError]

    def test_failing_receiver_does_not_affect_the_job(self):
        for signal in (signals.task_started, signals.task_finished):
            self.connect(signal, lambda **_: 1 / 0)
        with self.assertLogs("django.dispatch"):
            assert self.finished(tasks.add.enqueue(1, 2)).return_value == 3


class InPlaceOfNativeTasks(QueueTestCase):
    def test_task_matches_its_jobs(self):
        job = tasks.add.using(priority=3).enqueue(1, b=2).id
        assert [each["id"] for each in self.queue.list(task=tasks.add)["jobs"]] == [job]
        assert assert_submitted(tasks.add, 1, 2) == assert_submitted(tasks.add.using(priority=3)) == job
        for other, args in ((tasks.add, (1, 3)), (tasks.add.using(priority=4), ())):
            with pytest.raises(AssertionError):
                assert_submitted(other, *args)

    def test_task_in_a_spec_or_as_a_handler_has_its_name_and_options(self):
        spec = {"task": tasks.add.using(priority=3), "args": [1, 2], "on_dead": tasks.echo_async}
        job = self.queue.submit_many([spec])[0].refresh()
        assert (job["task"], job["priority"], job["max_attempts"]) == ("shop.tasks.add", 3, 1)
        assert (job["on_dead"]["task"], job["on_dead"]["priority"]) == ("shop.tasks.echo_async", 5)


class ExceptionGroups(QueueTestCase):
    def test_signal_and_stored_result_agree_on_the_cause(self):
        signalled = []

        def receive(task_result, **_):
            signalled.append((task_result.status, [error.exception_class_path for error in task_result.errors]))

        signals.task_finished.connect(receive)
        self.addCleanup(signals.task_finished.disconnect, receive)
        results = [self.finished(tasks.raise_group.enqueue(name)) for name in ("snooze", "give up")]
        stored = [(each.status, [error.exception_class_path for error in each.errors]) for each in results]
        assert signalled == stored == [("READY", []), ("FAILED", ["glassraft.tasks.outcomes.GiveUp"])]


class OnCommit(QueueTestCase):
    def test_jobs_are_submitted_on_commit_with_the_arguments_of_the_call(self):
        values = [1]
        with self.captureOnCommitCallbacks(execute=True):
            submit_on_commit(tasks.echo_async.using(key="k"), values)
            submit_on_commit(tasks.native.options(priority=1), value=values)
            values.append(2)
            assert self.queue.list()["jobs"] == []
        assert [job.result() for job in drain()] == [[[1]], [1]]

    def test_patched_on_commit_decides_when_jobs_are_submitted(self):
        callbacks = []
        with mock.patch("django.db.transaction.on_commit", callbacks.append):
            submit_on_commit(tasks.add, 1, 2)
            submit_on_commit(tasks.native, 4)
        assert self.queue.list()["jobs"] == []
        for callback in callbacks:
            callback()
        assert len(drain(raise_errors=True)) == 2

    def test_nothing_is_submitted_after_a_rollback(self):
        with self.captureOnCommitCallbacks(execute=True), suppress(ZeroDivisionError), transaction.atomic():
            submit_on_commit(tasks.add, 1, 2)
            raise ZeroDivisionError
        assert self.queue.list()["jobs"] == []

    def test_wrong_arguments_are_rejected_inside_the_transaction(self):
        for each in (tasks.echo_async, tasks.native):
            for arguments in ((), (Order(),), (float("nan"),)):
                with pytest.raises((BadArgument, TypeError)):
                    submit_on_commit(each, *arguments)


class Settings(TestCase):
    def setUp(self):
        self.enterContext(mock.patch("django.test.utils._TestState", object))  # As in production.

    def problems(self):
        return {each.id: each.msg for each in checks.run_checks()}

    @override_settings(TASKS=backend_with(CLUSTER="127.0.0.1:1"))
    def test_valid_settings_pass_and_supply_the_default_queue(self):
        from glassraft.queue_choice import default_queue

        assert self.problems() == {}
        assert default_queue() is get_queue() is get_queue("default")

    def test_mistakes_are_reported(self):
        for options, check, message in (
            ({"max_attempts": 3}, "E001", "belong in JOB_OPTIONS"),
            ({"TASK_MODULES": "shop.reports"}, "E001", "TASK_MODULES"),
            ({"JOB_OPTIONS_BY_TASK": {"max_attempts": 3}}, "E001", "JOB_OPTIONS_BY_TASK"),
            ({"JOB_OPTIONS": {"max_attempts": 0}}, "E002", "max_attempts"),
            ({"JOB_OPTIONS_BY_TASK": {"a.b": {"queue": "q"}}}, "E002", "queue_name"),
            ({"CLUSTER": "missing.json"}, "W002", "missing.json"),
        ):
            with self.subTest(options), override_settings(TASKS=backend_with(**{"CLUSTER": "127.0.0.1:1"} | options)):
                assert message in self.problems()[f"glassraft.{check}"]

    def test_missing_default_cluster_is_reported(self):
        with (
            mock.patch("glassraft.config.reader.DEFAULT_PATH", Path("missing.json")),
            mock.patch.dict(os.environ, GLASSRAFT_CLUSTER=""),
            override_settings(TASKS=backend_with(CLUSTER=None, TIMEOUT=7)),
        ):
            assert "no cluster is specified" in self.problems()["glassraft.W002"]

    def test_persistent_connections_need_health_checks(self):
        database = {"ENGINE": "django.db.backends.postgresql", "CONN_MAX_AGE": None}
        with mock.patch.dict(django.conf.settings.DATABASES, replica=database):
            assert "'replica'" in self.problems()["glassraft.W003"]

    def test_missing_app_is_reported(self):
        with self.modify_settings(INSTALLED_APPS={"remove": "glassraft.django"}):
            assert [each.id for each in task_backends["default"].check()] == ["glassraft.W001"]

    def test_worker_command_reports_mistakes_in_one_line(self):
        for arguments, message in ((["--backend", "other"], "no Glassraft backend named 'other'"), ([], "config.json")):
            with pytest.raises(CommandError, match=message):
                call_command("glassraft_worker", *arguments, stdout=StringIO())
