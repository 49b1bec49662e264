"""Tests of the option ENQUEUE_ON_COMMIT. test_backend.py runs them with Django's test runner."""

import asyncio
import logging
from contextlib import contextmanager, nullcontext, redirect_stderr, suppress
from io import StringIO
from unittest import mock

import pytest
from asgiref.sync import async_to_sync
from backend_cases import backend_with
from django.core import mail
from django.db import connection, transaction
from django.tasks import signals, task_backends
from django.tasks.exceptions import TaskResultDoesNotExist
from django.test import TestCase, TransactionTestCase, override_settings
from shop import tasks
from shop.models import Order

from glassraft import BadArgument, Fault, JobQueue, NoQuorum, OutcomeUnknown
from glassraft.django import deferred, get_job, submit_on_commit
from glassraft.testing import drain, drain_async, isolated_queue

ON_COMMIT = override_settings(TASKS=backend_with(ENQUEUE_ON_COMMIT=True))


@contextmanager
def rolled_back(using="default"):
    with suppress(ZeroDivisionError), transaction.atomic(using):
        yield
        raise ZeroDivisionError


@contextmanager
def without_autocommit():
    transaction.set_autocommit(False)
    try:
        yield
    finally:
        transaction.rollback()
        transaction.set_autocommit(True)


def fail(**_):
    raise ZeroDivisionError("the callback failed")


def enqueue_behind_failing_callback():
    transaction.on_commit(fail)
    tasks.add.enqueue(1, 1)


class WithQueue:
    databases = frozenset(("default", "archive"))

    def setUp(self):
        self.queue = self.enterContext(isolated_queue())

    def count_jobs(self):
        return len(self.queue.list()["jobs"])

    def as_if_remote(self):
        return mock.patch.object(type(task_backends["default"]), "queue", mock.Mock(wraps=self.queue, cluster="n1"))


@ON_COMMIT
class Deferred(WithQueue, TransactionTestCase):
    def test_job_is_submitted_at_the_commit_with_the_arguments_of_the_call(self):
        values = [1]
        with transaction.atomic():
            result = tasks.echo_async.enqueue(values)
            values.append(2)
            result.args[0].append(3)
            assert (result.status, result.enqueued_at, self.count_jobs()) == ("READY", None, 0)
            with pytest.raises(TaskResultDoesNotExist):
                result.refresh()
        drain()
        result.refresh()
        assert (result.return_value, result.enqueued_at is None) == ([[1]], False)

    def test_nothing_changes_outside_a_transaction(self):
        result = tasks.add.enqueue(1, 2)
        assert "tags" not in self.queue.get(result.id)

    def test_job_of_either_kind_of_result_can_be_cancelled(self):
        with transaction.atomic():
            deferred_result = tasks.add.enqueue(1, 1)
        for result in (deferred_result, tasks.add.enqueue(2, 2)):
            assert get_job(result).cancel() == "cancelled"
        assert drain() == []

    def test_rollback_and_savepoint_rollback_submit_nothing(self):
        with rolled_back():
            tasks.add.enqueue(1, 1)
        with transaction.atomic():
            kept = tasks.add.enqueue(2, 2)
            with rolled_back():
                dropped = tasks.add.enqueue(3, 3)
        assert (self.count_jobs(), tasks.add.get_result(kept.id).args) == (1, [2, 2])
        with pytest.raises(TaskResultDoesNotExist):
            tasks.add.get_result(dropped.id)

    def test_invalid_job_is_rejected_inside_the_transaction(self):
        too_many_tags = tasks.echo_async.using(tags=[*map(str, range(20))])
        with transaction.atomic():
            for arguments in ((), (Order(),), (float("nan"),), ("x" * 300_000,)):
                with pytest.raises((BadArgument, TypeError)):
                    tasks.echo_async.enqueue(*arguments)
            with pytest.raises(BadArgument, match="up to 20"):
                too_many_tags.enqueue(1)
        assert self.count_jobs() == 0

    def test_large_argument_is_accepted_if_the_cluster_allows_it(self):
        self.queue.set_cluster(payload_bytes=2**20)
        with transaction.atomic():
            tasks.echo_async.enqueue("x" * 300_000)
        assert self.count_jobs() == 1

    def test_signals_and_context_use_the_deferred_id(self):
        seen = []

        def receive(task_result, **_):
            seen.append(task_result.id)

        for signal in (signals.task_enqueued, signals.task_started, signals.task_finished):
            signal.connect(receive)
            self.addCleanup(signal.disconnect, receive)
        for location in (self.as_if_remote(), nullcontext()):
            seen.clear()
            with location, transaction.atomic():
                result = tasks.describe_own_result.using(tags=["a", "z"]).enqueue()
                stored_id = result.id
                assert seen == []
            drain(raise_errors=True)
            assert seen == [stored_id] * 3
            assert tasks.describe_own_result.get_result(stored_id).return_value == [stored_id, True]

    def test_job_that_copies_the_tags_of_another_keeps_its_own_id(self):
        with transaction.atomic():
            parent = tasks.add.enqueue(1, 1)
        child = tasks.add.using(tags=[parent.id]).enqueue(2, 2)
        tasks.native.options(tags=[parent.id]).submit(3)
        assert [tasks.add.get_result(each.id).args for each in (parent, child)] == [[1, 1], [2, 2]]

    def test_job_waits_for_every_open_database(self):
        with transaction.atomic("archive"):
            with transaction.atomic():
                tasks.add.enqueue(1, 1)
            assert self.count_jobs() == 0
        assert self.count_jobs() == 1
        with rolled_back("archive"), transaction.atomic():
            tasks.add.enqueue(2, 2)
        with transaction.atomic("archive"), rolled_back():
            tasks.add.enqueue(3, 3)
        assert self.count_jobs() == 1

    def test_aenqueue_is_deferred_only_below_a_transaction(self):
        with transaction.atomic():
            async_to_sync(tasks.add.aenqueue)(1, 1)
            assert self.count_jobs() == 0
        assert self.count_jobs() == 1
        asyncio.run(tasks.add.aenqueue(2, 2))
        assert self.count_jobs() == 2

    def test_result_gets_the_id_of_the_job_that_holds_its_key(self):
        keyed = tasks.add.using(key="k")
        holder = keyed.enqueue(1, 1)
        with transaction.atomic():
            result = keyed.enqueue(2, 2)
            stored_id = result.id
        assert (self.count_jobs(), result.id) == (1, holder.id)
        with pytest.raises(TaskResultDoesNotExist):
            keyed.get_result(stored_id)

    def test_outage_is_awaited_once_logged_for_each_job_and_raised_after_all_callbacks(self):
        later_callback = mock.Mock()
        with (
            mock.patch.object(JobQueue, "submit", side_effect=NoQuorum("no leader")) as submit,
            self.assertLogs("django.db", "ERROR") as logs,
            self.assertRaisesMessage(NoQuorum, "no leader") as raised,
            transaction.atomic(),
        ):
            Order.objects.create()
            results = [tasks.add.enqueue(1, number) for number in range(3)]
            transaction.on_commit(later_callback)
        assert (submit.call_count, later_callback.call_count, Order.objects.count()) == (1, 1, 1)
        assert results[0].id in raised.exception.__notes__[0]
        assert all(result.id in line for result, line in zip(results, logs.output, strict=True))
        with transaction.atomic():
            tasks.add.enqueue(1, 1)
        assert self.count_jobs() == 1

    def test_rejected_job_does_not_affect_the_next(self):
        refusing = tasks.add.using(key="k", on_conflict="refuse")
        with (
            self.assertLogs("django.db", "ERROR") as logs,
            self.assertRaisesMessage(Fault, "key"),
            transaction.atomic(),
        ):
            for each in (refusing, refusing, tasks.add):
                each.enqueue(1, 1)
        assert [type(record.exc_info[1]) for record in logs.records] == [Fault]
        assert self.count_jobs() == 2

    def test_loss_is_raised_by_the_last_of_several_commits(self):
        with (
            mock.patch.object(JobQueue, "submit", side_effect=NoQuorum("no leader")),
            self.assertLogs("django.db", "ERROR"),
            self.assertRaisesMessage(NoQuorum, "no leader"),
            transaction.atomic("archive"),
        ):
            with transaction.atomic():
                tasks.add.enqueue(1, 1)
            Order.objects.using("archive").create()
        assert Order.objects.using("archive").count() == 1

    def test_submit_on_commit_is_not_deferred_twice(self):
        with transaction.atomic():
            submit_on_commit(tasks.add, 1, 1)
        assert self.count_jobs() == 1


@ON_COMMIT
class Reports(WithQueue, TransactionTestCase):
    def lose_job(self, error):
        """Enqueue a task whose submission fails, and return what was written to stderr."""
        with (
            redirect_stderr(StringIO()) as stderr,
            mock.patch.object(JobQueue, "submit", side_effect=error),
            pytest.raises(type(error)),
            transaction.atomic(),
        ):
            tasks.add.enqueue(1, 1)
        return stderr.getvalue()

    @override_settings(ADMINS=["ada@example.org"])
    def test_default_logging_prints_and_mails_a_loss(self):
        assert self.lose_job(NoQuorum("no leader")).count("shop.tasks.add") == 1
        [message] = mail.outbox
        assert "shop.tasks.add" in message.subject

    def test_handler_of_the_site_gets_the_only_report(self):
        for name in ("", "django"):
            handler = logging.StreamHandler(StringIO())
            logger = logging.getLogger(name)
            with mock.patch.object(logger, "handlers", [*logger.handlers, handler]):
                assert self.lose_job(NoQuorum("no leader")) == ""
            assert handler.stream.getvalue().count("shop.tasks.add") == 1

    @override_settings(DEBUG=True)
    def test_console_gets_the_only_report_with_debug(self):
        [console] = [each for each in logging.getLogger("django").handlers if each.name == "console"]
        with mock.patch.object(console, "stream", StringIO()) as stream:
            assert self.lose_job(NoQuorum("no leader")) == ""
        assert stream.getvalue().count("shop.tasks.add") == 1

    def test_loss_is_printed_if_the_logger_is_disabled(self):
        with (
            mock.patch.object(logging.getLogger(), "handlers", [logging.StreamHandler(StringIO())]),
            mock.patch.object(logging.getLogger("django.db.backends.base"), "disabled", new=True),
        ):
            assert "shop.tasks.add" in self.lose_job(OSError())

    def test_report_says_if_the_job_may_exist(self):
        assert "was not submitted" in self.lose_job(NoQuorum("no leader"))
        assert "may not have been submitted" in self.lose_job(OutcomeUnknown("no response"))

    def test_only_jobs_behind_a_failing_callback_are_reported(self):
        with self.assertLogs("django.db") as logs, suppress(ZeroDivisionError), transaction.atomic():
            tasks.add.enqueue(1, 1)
            transaction.on_commit(fail)
            with rolled_back():
                tasks.add.enqueue(2, 2)
            dropped = tasks.echo_async.enqueue(3)
        [line] = logs.output
        assert f"task shop.tasks.echo_async (result {dropped.id}) was not submitted" in line
        assert self.count_jobs() == 1

    def test_submit_on_commit_waits_once_logs_each_job_and_raises_after_all_callbacks(self):
        later_callback = mock.Mock()

        @transaction.atomic
        def submit_three():
            submit_on_commit(tasks.add, 1, 1)
            submit_on_commit(tasks.native, 2)
            tasks.echo_async.enqueue(3)
            transaction.on_commit(later_callback)

        with (
            mock.patch.object(JobQueue, "_call_in_session", side_effect=NoQuorum("no leader")) as call,
            self.assertLogs("django.db") as logs,
            pytest.raises(NoQuorum, match=r"is committed, but task shop\.tasks\.add was not submitted"),
        ):
            submit_three()
        assert (call.call_count, later_callback.call_count) == (1, 1)
        assert all(name in line for name, line in zip(("add", "native", "echo_async"), logs.output, strict=True))

    def test_job_behind_a_rejected_one_of_submit_on_commit_is_submitted(self):
        refusing = tasks.native.options(key="k", on_conflict="refuse")
        with self.assertLogs("django.db"), self.assertRaisesMessage(Fault, "key"), transaction.atomic():
            for each in (refusing, refusing, tasks.native):
                submit_on_commit(each, 1)
        assert self.count_jobs() == 2

    def test_exception_of_a_later_callback_takes_precedence_over_a_logged_loss(self):
        with (
            mock.patch.object(JobQueue, "submit", side_effect=NoQuorum("no leader")),
            self.assertLogs("django.db") as logs,
            self.assertRaisesMessage(ZeroDivisionError, "the callback failed"),
            transaction.atomic(),
        ):
            tasks.add.enqueue(1, 1)
            transaction.on_commit(fail)
        assert len(logs.output) == 1

    def test_submit_on_commit_works_without_autocommit(self):
        with without_autocommit():
            with transaction.atomic():
                submit_on_commit(tasks.add, 1, 1)
            transaction.commit()
            assert self.count_jobs() == 1

    def test_failing_callback_is_no_loss_if_another_database_is_rolled_back(self):
        with self.assertNoLogs("django.db"), rolled_back("archive"), transaction.atomic():
            enqueue_behind_failing_callback()
        with (
            self.assertLogs("django.db") as logs,
            transaction.atomic("archive"),
            pytest.raises(ZeroDivisionError),
            transaction.atomic(),
        ):
            enqueue_behind_failing_callback()
        assert (len(logs.output), self.count_jobs()) == (1, 0)

    def test_exit_during_a_submission_reports_every_remaining_job(self):
        with (
            mock.patch.object(JobQueue, "submit", side_effect=SystemExit),
            self.assertLogs("django.db") as logs,
            suppress(SystemExit),
            transaction.atomic(),
        ):
            tasks.add.enqueue(1, 1)
            tasks.add.enqueue(2, 2)
        assert ["may not have been" in record.getMessage() for record in logs.records] == [True, False]

    def test_failing_signal_receiver_is_not_reported_as_a_loss(self):
        signals.task_enqueued.connect(fail)
        self.addCleanup(signals.task_enqueued.disconnect, fail)
        with self.assertLogs("django.db") as logs, transaction.atomic():
            tasks.add.enqueue(1, 1)
        [record] = logs.records
        assert "submitted" not in record.getMessage()
        assert self.count_jobs() == 1


@ON_COMMIT
class ManualTransactions(WithQueue, TransactionTestCase):
    def test_job_is_submitted_once_by_commit_and_never_after_a_rollback(self):
        with without_autocommit():
            for end in (transaction.rollback, transaction.commit):
                Order.objects.create()
                with transaction.atomic():
                    tasks.add.enqueue(1, 1)
                assert self.count_jobs() == 0
                end()
            assert self.count_jobs() == 1
            transaction.commit()
        assert self.count_jobs() == 1

    def test_job_is_submitted_if_sqlite_commits_at_the_end_of_the_block(self):
        with without_autocommit():
            with rolled_back():
                tasks.add.enqueue(1, 1)
            with transaction.atomic():
                Order.objects.create()
                tasks.add.enqueue(2, 2)
        assert (Order.objects.count(), self.count_jobs()) == (1, 1)

    def test_job_is_submitted_only_after_the_database_has_committed(self):
        was_in_transaction = []

        def receive(**_):
            was_in_transaction.append(connection.connection.in_transaction)

        signals.task_enqueued.connect(receive)
        self.addCleanup(signals.task_enqueued.disconnect, receive)
        with without_autocommit():
            for _ in range(2):  # SQLite commits the first block at its end, because nothing precedes it.
                with transaction.atomic():
                    tasks.add.enqueue(1, 1)
                    submit_on_commit(tasks.add, 2, 2)
                Order.objects.create()
            transaction.commit()
        assert was_in_transaction == [False] * 4

    def test_failed_commit_submits_nothing(self):
        with without_autocommit():
            Order.objects.create()
            with transaction.atomic():
                tasks.add.enqueue(1, 1)
                submit_on_commit(tasks.add, 2, 2)
            with mock.patch.object(connection, "_commit", fail), pytest.raises(ZeroDivisionError):
                transaction.commit()
        assert self.count_jobs() == 0

    def test_commit_raises_a_rejection_after_it_has_submitted_the_other_jobs(self):
        refusing = tasks.add.using(key="k", on_conflict="refuse")
        with without_autocommit():
            Order.objects.create()
            with transaction.atomic():
                for each in (refusing, refusing, tasks.add):
                    each.enqueue(1, 1)
            with self.assertLogs("django.db"), pytest.raises(Fault):
                transaction.commit()
        assert (Order.objects.count(), self.count_jobs()) == (1, 2)

    def test_job_is_submitted_at_once_without_atomic(self):
        with without_autocommit():
            tasks.add.enqueue(1, 1)
            assert self.count_jobs() == 1

    def test_callbacks_keep_their_order_with_autocommit(self):
        counts = []
        with transaction.atomic():
            transaction.on_commit(lambda: counts.append(self.count_jobs()))
            tasks.add.enqueue(1, 1)
            transaction.on_commit(lambda: counts.append(self.count_jobs()))
        assert (counts, connection.run_on_commit) == ([0, 1], [])


@ON_COMMIT
class Dependencies(WithQueue, TransactionTestCase):
    def test_job_waits_for_a_deferred_result_of_the_same_or_an_earlier_transaction(self):
        plain = tasks.add.enqueue(0, 0)
        with transaction.atomic():
            first = tasks.add.enqueue(1, 1)
            second = tasks.add.using(after=[plain.id, first.id], priority=1).enqueue(2, 2)
        with transaction.atomic():
            third = tasks.add.using(after=[second.id], priority=2).enqueue(3, 3)
        tasks.add.using(after=[third.id], priority=3).enqueue(4, 4)
        assert [job.result() for job in drain()] == [0, 2, 4, 6, 8]

    def test_job_waits_for_the_holder_of_its_dependencys_key(self):
        keyed = tasks.add.using(key="k")
        keyed.enqueue(1, 1)
        with transaction.atomic():
            tasks.add.using(after=[keyed.enqueue(2, 2).id], priority=1).enqueue(3, 3)
        assert [job.result() for job in drain()] == [2, 6]

    def test_dependency_without_a_job_is_reported_and_raised(self):
        with (
            self.assertLogs("django.db") as logs,
            self.assertRaisesMessage(Fault, "does not exist"),
            transaction.atomic(),
        ):
            with rolled_back():
                missing = tasks.add.enqueue(1, 1)
            tasks.echo_async.using(after=[missing.id]).enqueue(2)
        [record] = logs.records
        assert "shop.tasks.echo_async" in record.getMessage()
        assert missing.id in record.getMessage()
        with pytest.raises(Fault, match=missing.id):
            tasks.add.using(after=[missing.id]).enqueue(3, 3)
        assert self.count_jobs() == 0

    def test_other_uses_of_a_deferred_id_give_the_command_that_finds_the_job(self):
        with transaction.atomic():
            result = tasks.add.enqueue(1, 1)
        for use in (
            self.queue.why,
            self.queue.retry,
            self.queue.cancel,
            lambda id: self.queue.job(id).state,
            lambda id: self.queue.job(id).result(1),
            lambda id: self.queue.submit("any", after=[id]),
        ):
            with pytest.raises((BadArgument, Fault), match=f"list --tag {result.id}"):
                use(result.id)


@ON_COMMIT
class InTestCase(WithQueue, TestCase):
    def test_only_the_applications_transaction_defers_a_job(self):
        tasks.add.enqueue(1, 1)
        with self.captureOnCommitCallbacks(execute=True):
            with transaction.atomic():
                tasks.add.enqueue(2, 2)
            assert self.count_jobs() == 1
        assert self.count_jobs() == 2

    def test_captured_callback_raises_a_loss(self):
        with (
            mock.patch.object(JobQueue, "submit", side_effect=NoQuorum("no leader")),
            self.assertLogs("django.db"),
            pytest.raises(NoQuorum),
            self.captureOnCommitCallbacks(execute=True),
            transaction.atomic(),
        ):
            tasks.add.enqueue(1, 1)

    async def test_drained_tasks_see_the_rows_of_an_async_test(self):
        await Order.objects.acreate()
        for each in (tasks.count_orders, tasks.count_orders_async):
            await each.aenqueue()
        assert [job.result() for job in await drain_async(raise_errors=True)] == [1, 1]


class Hint(WithQueue, TransactionTestCase):
    def setUp(self):
        super().setUp()
        deferred.log_hint_once.cache_clear()

    def test_first_enqueue_to_a_cluster_in_a_transaction_logs_the_hint(self):
        with self.assertNoLogs("glassraft"):
            with self.as_if_remote():
                tasks.add.enqueue(1, 1)
            with transaction.atomic():
                tasks.add.enqueue(1, 1)
        with self.as_if_remote(), self.assertLogs("glassraft") as logs, transaction.atomic():
            tasks.add.enqueue(1, 1)
            tasks.add.enqueue(1, 1)
            assert self.count_jobs() == 4
        [line] = logs.output
        assert "set ENQUEUE_ON_COMMIT in the OPTIONS of TASKS['default']" in line

    @override_settings(TASKS=backend_with(ENQUEUE_ON_COMMIT=False))
    def test_false_silences_the_hint(self):
        with self.as_if_remote(), self.assertNoLogs("glassraft"), transaction.atomic():
            tasks.add.enqueue(1, 1)
            assert self.count_jobs() == 1
