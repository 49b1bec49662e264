"""Tests of tasks that wait for other jobs on a worker that has no free slot for those jobs."""

import asyncio
import threading

import pytest

from glassraft import JobQueue, Worker, using
from glassraft.jobqueue.commands.job_options import MAX_PRIORITY
from glassraft.tasks.current import job_context, record_awaited_jobs
from glassraft.testing import drain
from glassraft.worker import attempts, fetcher
from tests.conftest import MakeCluster
from tests.support import library_tasks as tasks
from tests.support.workers import at_work

TAKEN = {"id": "a100", "task": "t", "queue": "default", "attempt": 1, "token": 1, "timeout_ms": None}
KNOWN = {each.name: each for each in (tasks.plus, tasks.sums_below, tasks.sums_below_async, tasks.sums_one_by_one)}


@pytest.mark.thorough
def test_a_task_lends_its_slot_while_it_waits_for_a_job_that_waits() -> None:
    with JobQueue.embedded() as queue, at_work(Worker(queue, KNOWN, slots=1)):
        assert queue.submit(tasks.sums_below, 5).result(60) == 15


@pytest.mark.thorough
def test_processes_lend_their_slots_too(make_cluster: MakeCluster) -> None:
    with JobQueue(make_cluster().config.path) as queue, at_work(Worker(queue, KNOWN, slots=1)):
        assert queue.submit(tasks.sums_below, 2).result(60) == 3
        assert queue.submit(tasks.sums_below_async, 2).result(60) == 3


@pytest.mark.thorough
def test_what_is_waited_for_comes_before_others_that_would_wait() -> None:
    """There are more waiting tasks than slots that can be lent."""
    with JobQueue.embedded() as queue:
        jobs = [queue.submit(tasks.sums_below, 1) for _ in range(40)]
        with at_work(Worker(queue, KNOWN, slots=1)):
            assert [job.result(60) for job in jobs] == [1] * 40


@pytest.mark.thorough
def test_many_tasks_that_wait_for_one_job_after_another_all_end() -> None:
    with JobQueue.embedded() as queue:
        jobs = [queue.submit(tasks.sums_one_by_one, 5) for _ in range(40)]
        with at_work(Worker(queue, KNOWN, slots=2)):
            assert [job.result(90) for job in jobs] == [15] * 40


def test_what_is_waited_for_again_and_again_is_brought_forward_once() -> None:
    with JobQueue.embedded() as queue, job_context(TAKEN):
        job = queue.submit(tasks.plus, 1)
        for _ in range(3):
            assert not job.wait(0.01)
        shown = job.refresh()
        assert shown["priority"] == MAX_PRIORITY
        assert [row["event"] for row in shown["history"]] == ["submitted", "updated"]


def test_where_all_wait_and_nothing_is_left_to_lend_it_is_said(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(attempts, "MIN_LENDABLE_SLOTS", 1)
    monkeypatch.setattr(fetcher, "DEADLOCK_WARNING_DELAY_S", 0.2)
    with JobQueue.embedded() as queue:
        said = threading.Event()
        monkeypatch.setattr(fetcher.LOG, "warning", lambda text, *_: said.set() if "wait for" in text else None)
        with at_work(Worker(queue, KNOWN, slots=1)):
            job = queue.submit(tasks.sums_below, 5)
            assert said.wait(30)
            assert not job.wait(0)


def test_an_async_task_that_waits_in_its_event_loop_is_told_of(caplog: pytest.LogCaptureFixture) -> None:
    """It could deadlock, because the awaited job may need the same event loop."""

    async def waits() -> None:
        record_awaited_jobs(["b"])

    with job_context(TAKEN):
        record_awaited_jobs(["c"])
        assert caplog.text == ""
        asyncio.run(waits())
    assert "a100 t waits for another job in its event loop" in caplog.text


def test_a_task_that_is_run_in_this_thread_gets_what_it_waits_for() -> None:
    with JobQueue.inline() as queue:
        assert queue.submit(tasks.sums_below, 3).result(10) == 6
    with JobQueue.embedded() as queue, using(queue):
        job = tasks.sums_below.submit(3)
        drain(queue)
        assert job.result(10) == 6
