"""Tests that a job reaches a worker that has its task, even if other workers of the queue lack it."""

import os
import sys
import threading
import time
from collections.abc import Iterator
from pathlib import Path
from types import ModuleType

import pytest

from glassraft import JobQueue, NotFinished, Task, task
from glassraft.cli.commands import inspect_jobs
from glassraft.worker.main_module import find_modified_task_file
from glassraft.worker.worker import Worker
from tests.support.live_cluster import eventually
from tests.support.workers import at_work

pytestmark = pytest.mark.usefixtures("tasks_as_before")


@pytest.fixture
def queue() -> Iterator[JobQueue]:
    with JobQueue.embedded() as queue:
        yield queue


def events(queue: JobQueue, job: str) -> list[str]:
    return [row["event"] for row in queue.get(job)["history"]]


def test_a_job_does_not_starve_beside_a_worker_that_knows_it(queue: JobQueue) -> None:
    """The worker that lacks the task claims the job only once, not every time that the job becomes due."""
    begun, go_on = threading.Event(), threading.Event()

    @task(name="long")
    def long() -> None:
        begun.set()
        go_on.wait(60)

    @task(name="rare")
    def rare() -> None: ...

    @task(name="common")
    def common() -> None: ...

    knowing = Worker(queue, {"long": long, "rare": rare}, name="w2", slots=1, executor="threads")
    ignorant = Worker(queue, {"common": common}, name="w1", slots=1, executor="threads")
    queue.submit("long")
    with at_work(knowing):
        assert begun.wait(30)
        with at_work(ignorant):
            job = queue.submit("rare")
            eventually(lambda: events(queue, job) == ["submitted", "taken", "released"])
            assert queue.get(job)["state"] == "ready", "it is left to the one who may know it"
            for each in [queue.submit("common") for _ in range(20)]:
                queue.result(each, 30)
            later = queue.submit("rare")
            go_on.set()
            queue.result(job, 30)
            queue.result(later, 30)
    assert events(queue, job).count("taken") == 2
    assert events(queue, later) == ["submitted", "taken", "completed"]


@pytest.mark.thorough
def test_a_job_that_no_worker_knows_is_handed_out_once_and_runs_as_soon_as_one_does(queue: JobQueue) -> None:
    @task(name="common")
    def common() -> None: ...

    @task(name="rare")
    def rare() -> None: ...

    with at_work(Worker(queue, {"common": common}, name="w1", slots=1, executor="threads")):
        jobs = [queue.submit("rare") for _ in range(3)]
        eventually(lambda: all(events(queue, job) == ["submitted", "taken", "released"] for job in jobs))
        assert queue.get(jobs[0])["error"] == "worker w1 knows no task 'rare'"
        for each in [queue.submit("common") for _ in range(5)]:
            queue.result(each, 30)
        assert {queue.get(job)["state"] for job in jobs} == {"ready"}
        with pytest.raises(NotFinished, match=r"it is ready\. No worker of queue 'default' knows task 'rare'"):
            queue.result(jobs[0], 0)
        with at_work(Worker(queue, {"rare": rare}, name="w2", slots=1, executor="threads")):
            for job in jobs:
                queue.result(job, 30)
    again = ["submitted", "taken", "released", "taken", "completed"]
    assert [events(queue, job) for job in jobs] == [again] * 3
    assert queue.workers.list() == [], "both said that they end"


def test_who_waits_for_a_job_is_told_once_why_it_does(
    queue: JobQueue, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(inspect_jobs, "EXPLAIN_WAIT_AFTER_S", 0.05)
    job = queue.submit("rare", delay=3_600)
    assert inspect_jobs.wait_for_jobs(queue, [job], 0.2) == {}
    told = capsys.readouterr().err.splitlines()
    assert len(told) == 1
    assert told[0].startswith(f"job {job} waits. It may start in 59 min")

    def interrupted(*_: object) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr(queue, "wait", interrupted)
    with pytest.raises(KeyboardInterrupt):
        inspect_jobs.wait_for_jobs(queue, [job], None)
    assert capsys.readouterr().err.startswith(f"job {job} goes on: ")


def test_a_task_that_is_new_in_a_file_is_no_riddle(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    file = tmp_path / "chores.py"
    file.write_text("", "utf-8")
    os.utime(file, (1_000, 1_000))
    module = ModuleType("chores")
    module.__file__ = str(file)
    monkeypatch.setitem(sys.modules, "chores", module)

    def dust() -> None: ...

    dust.__module__ = "chores"
    known = [Task("dust", dust)]
    assert find_modified_task_file(known, since=time.time()) == ""
    assert find_modified_task_file(known, since=999) == "chores.py"


@pytest.mark.thorough
def test_a_job_that_no_worker_knows_for_long_is_dead(queue: JobQueue) -> None:
    @task(name="common")
    def common() -> None: ...

    queue.set_cluster(unknown_task_for=1)
    with at_work(Worker(queue, {"common": common}, name="w1", slots=1, executor="threads")):
        job = queue.submit("unheard of")
        eventually(lambda: queue.get(job)["state"] == "dead")
    assert queue.get(job)["error"] == "no worker knows task unheard of"
    assert events(queue, job) == ["submitted", "taken", "released", "taken", "released"]
