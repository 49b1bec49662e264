"""Tests that a batch's results are kept for its dependents. The driver also checks the reference model."""

from collections.abc import Iterator
from contextlib import closing

import pytest

from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.machine import timers
from glassraft.jobqueue.validators import HOUR_MS, MIN_RETENTION_MS
from tests.jobqueue.machine.model_driver import ModelDriver
from tests.support.queue_driver import QueueDriver, new_queue


@pytest.fixture
def queue() -> Iterator[ModelDriver]:
    with closing(ModelDriver()) as driver:
        yield driver


def run_batch(queue: QueueDriver, count: int, retention_ms: int | None = MIN_RETENTION_MS) -> tuple[list[str], str]:
    """Run a batch of jobs, and return their IDs and the ID of a job that depends on the batch."""
    batch = queue.execute("OpenBatch", commands.check_open_job_batch_command("b"))["batch"]
    jobs = queue.submit_many([{"task": "part", "batch": "b", "retention_ms": retention_ms}] * count)
    then = queue.submit("total", queue="totals", after=[batch])
    queue.execute("CloseBatch", commands.check_close_job_batch_command("b"))
    for job, token in queue.take(count):
        queue.complete(job, token, 1)
    return jobs, then


def count_remaining(queue: QueueDriver, jobs: list[str]) -> int:
    """Let an hour pass, and return how many of the jobs still exist."""
    for _ in range(2):
        queue.pass_time(HOUR_MS // 2)
        queue.run_due_timers()
    return len(queue.reader.get_job_states(jobs))


def test_results_are_kept_until_the_dependent_finishes(queue: ModelDriver, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(timers, "MAX_TIMERS_PER_COMMAND", 3)
    jobs, _ = run_batch(queue, 10)
    assert count_remaining(queue, jobs) == 10
    queue.restart()
    queue.complete(*queue.take_one(queues=["totals"]))
    assert count_remaining(queue, jobs) == 0
    assert queue.connection.execute("SELECT count(*) FROM dependencies").fetchone() == (1,)


@pytest.mark.lengthy
def test_results_are_kept_beyond_the_limit_on_succeeded_jobs(queue: ModelDriver) -> None:
    queue.set_cluster(kept_succeeded=1_000)
    jobs, then = run_batch(queue, 1_000, None)
    queue.submit()
    queue.complete(*queue.take_one())
    queue.tick(HOUR_MS)
    assert count_remaining(queue, jobs) == 1_000
    assert queue.state(then) == "ready"


def test_results_are_kept_for_the_last_of_several_dependents(queue: ModelDriver) -> None:
    jobs, first = run_batch(queue, 2)
    second = queue.submit("total", after=queue.get(first)["after"])
    direct = queue.submit("report", after=[jobs[0]])
    for dependent in (first, direct, second):
        assert count_remaining(queue, jobs) == 2
        queue.cancel(dependent)
    assert count_remaining(queue, jobs) == 0


def test_result_cannot_be_purged_before_the_dependent_finishes(queue: ModelDriver) -> None:
    [job], then = run_batch(queue, 1)
    assert "depends on its batch" in queue.purge(job)[0]["message"]
    queue.cancel(then)
    assert queue.purge(job)[0]["ok"]


def test_version_3_still_prunes_the_results() -> None:
    with new_queue() as queue:
        queue.connection.execute("UPDATE applied SET machine_version = 3")
        queue.restart()
        assert count_remaining(queue, run_batch(queue, 2)[0]) == 0
