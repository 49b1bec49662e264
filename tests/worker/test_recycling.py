"""Tests of recycling child processes after a number of jobs or above a memory limit."""

import sys
from collections.abc import Iterator
from contextlib import closing, contextmanager
from typing import Any

import pytest

from glassraft.errors import BadArgument
from glassraft.worker import Worker
from tests.support import sample_tasks
from tests.support.in_memory_queue import MachineQueue
from tests.support.workers import at_work, tasks_of

KNOWN = tasks_of(sample_tasks)
MIB = 1024 * 1024


@contextmanager
def working(**options: Any) -> Iterator[MachineQueue]:
    with closing(MachineQueue()) as queue, at_work(Worker(queue, KNOWN, **options)):
        yield queue


def results(queue: MachineQueue, jobs: list[str]) -> list[int]:
    """Return the jobs' results, asserting that each job succeeded on its first attempt."""
    shown = [queue.finished(job, 60.0) for job in jobs]
    assert [(each["state"], each["attempt"]) for each in shown] == [("succeeded", 1)] * len(jobs)
    return [each["result"] for each in shown]


@pytest.mark.thorough
@pytest.mark.parametrize("task", ["leaks", "leaks_none"])
def test_a_process_ends_after_so_many_jobs(task: str) -> None:
    with working(slots=1, max_jobs_per_process=2) as queue:
        processes = results(queue, [queue.submit(task, 1 if task == "leaks" else 0.0) for _ in range(6)])
    assert processes[0::2] == processes[1::2]
    assert len(set(processes)) == 3


@pytest.mark.thorough
def test_async_jobs_in_a_worn_process_end_there() -> None:
    """New jobs go to another process in the meantime."""
    with working(slots=3, max_jobs_per_process=1) as queue:
        long = queue.submit("leaks_none", 5.0)
        queue.until(long, lambda shown: shown["state"] == "running")
        short = [results(queue, [queue.submit("leaks_none")])[0] for _ in range(3)]
        assert results(queue, [long]) == short[:1]
    assert len(set(short)) == 3


@pytest.mark.thorough
@pytest.mark.skipif(sys.platform == "win32", reason="no process tells its memory there")
def test_a_process_that_holds_too_much_memory_is_replaced() -> None:
    with working(slots=1, max_memory=300 * MIB) as queue:
        processes = results(queue, [queue.submit("leaks", 120 * MIB) for _ in range(6)])
    assert 2 <= len(set(processes)) <= 3


@pytest.mark.parametrize(
    ("options", "why"),
    [
        ({"max_jobs_per_process": -1}, "0 .no limit. or more"),
        ({"max_memory": 500}, "500MiB, not 500"),
        ({"max_jobs_per_process": 5, "executor": "threads"}, "jobs run elsewhere"),
    ],
)
def test_a_limit_that_cannot_be_kept_is_refused(options: dict[str, Any], why: str) -> None:
    with pytest.raises(BadArgument, match=why):
        Worker(MachineQueue(), KNOWN, **options)
