"""Tests of the worker's guarantees with each executor: processes, threads and user-supplied executors."""

import importlib.util
import logging
import multiprocessing
import sys
from collections.abc import Callable, Iterator
from concurrent.futures import Executor, ProcessPoolExecutor
from contextlib import ExitStack, closing
from pathlib import Path
from typing import Any

import pytest

from glassraft import JobQueue
from glassraft.errors import BadArgument
from glassraft.jobqueue.commands import commands
from glassraft.util.dask_cluster import DaskUnavailable
from glassraft.worker import Worker, fetcher
from glassraft.worker.leases import TimeoutMonitor
from tests.support import sample_tasks
from tests.support.in_memory_queue import MachineQueue
from tests.support.scripts import run_script
from tests.support.workers import at_work, tasks_of
from tests.worker import sample_hooks

KNOWN = tasks_of(sample_tasks, sample_hooks)
NO_BACKOFF = {"base_ms": 0}

Start = Callable[..., Worker]

has_dask = importlib.util.find_spec("distributed") is not None


@pytest.fixture
def queue() -> Iterator[MachineQueue]:
    with closing(MachineQueue()) as queue:
        yield queue


@pytest.fixture
def start(queue: MachineQueue, monkeypatch: pytest.MonkeyPatch) -> Iterator[Start]:
    """Return a function that starts a worker, which is stopped at teardown."""
    monkeypatch.setattr(fetcher, "TAKE_WAIT_S", 0.2)
    with ExitStack() as until_the_end:

        def start(executor: str | Executor, slots: int = 2, grace_s: float = 10.0, **options: Any) -> Worker:
            made = Worker(queue, KNOWN, slots=slots, executor=executor, lease_s=3.0, **options)
            until_the_end.enter_context(at_work(made, grace_s=grace_s))
            return made

        yield start


def test_what_a_task_says_counts_in_every_executor(queue: MachineQueue, start: Start, executor: str | Executor) -> None:
    """`Snooze` is not a failure, `Cancel` cancels, `GiveUp` is final, and `retry_on` and `give_up_on` apply."""
    said = {what: queue.submit("says", what) for what in ("snooze", "cancel", "give up")}
    raised = {
        name: queue.submit("raises", name, max_attempts=2, backoff=NO_BACKOFF)
        for name in ("KeyError", "OSError", "ValueError")
    }
    double = queue.submit("double", 4)
    start(executor)
    snoozed = queue.finished(said["snooze"])
    assert (snoozed["state"], snoozed["failures"], snoozed["result"]) == ("succeeded", 0, "later")
    cancelled = queue.finished(said["cancel"])
    assert (cancelled["state"], cancelled["error"]) == ("cancelled", "not wanted")
    given_up = queue.finished(said["give up"])
    assert (given_up["state"], given_up["attempt"]) == ("dead", 1)
    assert [queue.finished(raised[name])["attempt"] for name in raised] == [1, 2, 1]
    assert queue.finished(double)["result"] == 8


def test_async_jobs_run_together_in_one_loop(queue: MachineQueue, start: Start, tmp_path: Path) -> None:
    jobs = [queue.submit("waits_together", str(tmp_path), 100) for _ in range(100)]
    start("processes", slots=100)
    assert len({queue.finished(job, 60.0)["result"] for job in jobs}) == 1


@pytest.mark.parametrize("kind", ["processes", "threads"])
def test_an_async_job_is_cancelled(queue: MachineQueue, start: Start, tmp_path: Path, kind: str) -> None:
    file = tmp_path / "begun"
    job = queue.submit("sleeps_on", str(file))
    start(kind)
    queue.until(job, lambda shown: file.exists())
    queue.command("Cancel", commands.check_cancel([job]))
    assert queue.finished(job)["state"] == "cancelled"
    assert Path(f"{file}.cancelled").exists()


@pytest.mark.parametrize("kind", ["processes", "threads"])
def test_an_async_job_that_runs_too_long_is_ended(queue: MachineQueue, start: Start, tmp_path: Path, kind: str) -> None:
    job = queue.submit("sleeps_on", str(tmp_path / "begun"), timeout_ms=1_000, max_attempts=1)
    start(kind)
    assert queue.finished(job)["error"] == "timed out: it ran longer than 1 s"


def test_an_async_job_that_does_not_listen_is_ended_and_its_neighbours_are_given_back(
    queue: MachineQueue, start: Start, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(TimeoutMonitor, "FORCE_ABORT_DELAY_S", 0.5)
    neighbour = queue.submit("sleeps_on", str(tmp_path / "neighbour"))
    start("processes")
    queue.until(neighbour, lambda shown: (tmp_path / "neighbour").exists())
    job = queue.submit("blocks", str(tmp_path / "begun"), timeout_ms=1_000, max_attempts=1)
    assert queue.finished(job)["error"] == "timed out: it ran longer than 1 s"
    shown = queue.until(neighbour, lambda shown: shown["releases"] == 1)
    assert shown["failures"] == 0


def test_a_crash_in_native_code_takes_one_job_down(queue: MachineQueue, start: Start) -> None:
    crash = queue.submit("segfaults", max_attempts=1)
    start("processes", slots=1)
    assert "(SIGSEGV)" in queue.finished(crash)["error"]
    assert queue.finished(queue.submit("double", 4))["result"] == 8


@pytest.mark.parametrize("task", ["hands_on_a_lambda", "hands_on_a_lambda_async"])
@pytest.mark.parametrize("is_own", [False, True])
def test_a_job_that_hands_on_what_cannot_be_sent_has_failed(
    queue: MachineQueue, start: Start, task: str, is_own: bool
) -> None:
    """It must not be reported as a crash, and an async job must not stay running forever."""
    job = queue.submit(task, backoff=NO_BACKOFF)
    with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as own:
        start(own if is_own else "processes")
        shown = queue.finished(job)
    assert (shown["state"], shown["attempt"]) == ("dead", 1)
    assert shown["error"].startswith("what it hands on cannot be sent: Can't pickle")


@pytest.mark.skipif(sys.platform == "win32", reason="nothing can be forked off")
def test_a_task_may_have_a_pool_of_processes(queue: MachineQueue, start: Start) -> None:
    jobs = [queue.submit("pools", [-n, n], timeout_ms=30_000, max_attempts=1) for n in range(5)]
    start("processes")
    assert [queue.finished(job, 60.0)["result"] for job in jobs] == [[n, n] for n in range(5)]


def test_a_signal_to_all_processes_of_a_worker_ends_no_job(queue: MachineQueue, start: Start, tmp_path: Path) -> None:
    flag = tmp_path / "go on"
    job = queue.submit("waits_for", str(flag))
    start("processes", slots=1)
    queue.until(job, lambda shown: Path(f"{flag}.begun").exists())
    for process in multiprocessing.active_children():
        process.terminate()
    flag.touch()
    assert queue.finished(job)["attempt"] == 1


@pytest.mark.thorough
def test_a_thread_that_outlasts_its_time_is_no_longer_extended(
    queue: MachineQueue, start: Start, tmp_path: Path
) -> None:
    """A thread cannot be killed, so the job's lease expires and the slot is freed only when the task returns."""
    flag = tmp_path / "go on"
    job = queue.submit("waits_for", str(flag), timeout_ms=1_000, max_attempts=1)
    start("threads", slots=2)  # The second slot keeps polling, which advances the queue's time.
    shown = queue.finished(job, 60.0)
    assert shown["state"] == "dead"
    assert shown["error"].startswith(("lease expired", "timed out"))
    flag.touch()
    assert queue.finished(queue.submit("double", 4))["result"] == 8


def test_a_stopping_worker_gives_back_what_its_threads_still_run(
    queue: MachineQueue, start: Start, tmp_path: Path
) -> None:
    flag = tmp_path / "go on"
    job = queue.submit("waits_for", str(flag))
    stopping = start("threads", grace_s=0.2)
    queue.until(job, lambda shown: Path(f"{flag}.begun").exists())
    stopping.stop()
    assert queue.until(job, lambda shown: shown["state"] == "ready")["failures"] == 0
    flag.touch()


@pytest.mark.thorough
def test_progress_goes_with_an_extend(
    queue: MachineQueue, start: Start, executor: str | Executor, tmp_path: Path
) -> None:
    flag = tmp_path / "go on"
    job = queue.submit("tells", str(flag))
    start(executor)
    shown = queue.until(job, lambda shown: "note" in shown)
    assert (shown["fraction"], shown["note"]) == (0.25, "a quarter")
    flag.touch()
    queue.finished(job)


def test_hooks_run_around_the_task_where_it_runs(
    queue: MachineQueue, start: Start, executor: str | Executor, tmp_path: Path
) -> None:
    lines = tmp_path / "lines"
    noting = sample_hooks.Noting(str(lines))
    hooks = {name: getattr(noting, name) for name in ("before", "after", "on_failure", "around")}
    job = queue.submit("hooked", str(lines), "no", max_attempts=1)
    start(executor, **hooks)
    assert queue.finished(job)["error"] == "ValueError: no"
    assert lines.read_text().split("\n")[:-1] == ["in", "before hooked 1", "task", "failed with no", "after", "out"]


def test_a_hook_that_fails_changes_nothing(
    queue: MachineQueue, start: Start, tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    job = queue.submit("hooked", str(tmp_path / "lines"))
    with caplog.at_level(logging.ERROR):
        start("threads", before=sample_hooks.before, around=sample_hooks.before)
        assert queue.finished(job)["state"] == "succeeded"
    assert "the hook before failed" in caplog.text
    assert "the hook around failed" in caplog.text


def test_hooks_for_processes_must_be_importable(queue: MachineQueue) -> None:
    with pytest.raises(BadArgument, match="functions of a module"):
        Worker(queue, KNOWN, before=lambda job: None)


def test_what_ends_together_is_reported_together(queue: MachineQueue, start: Start) -> None:
    jobs = [queue.submit("double", n) for n in range(200)]
    start("threads", slots=50)
    for job in jobs:
        assert queue.finished(job)["state"] == "succeeded"
    assert sum(queue.reported) == 200
    assert len(queue.reported) < 150


def test_a_worker_that_is_quiet_takes_no_more_until_it_is_resumed(monkeypatch: pytest.MonkeyPatch) -> None:
    """The leader notifies the worker in the response to its next Take. `workers.list` shows the state."""
    monkeypatch.setattr(fetcher, "QUIET_POLL_INTERVAL_S", 0.1)
    monkeypatch.setattr(fetcher, "TAKE_WAIT_S", 0.2)
    with JobQueue.embedded() as queue, at_work(Worker(queue, KNOWN, name="w1", slots=3, executor="threads")):
        assert queue.submit("double", 4).result(30) == 8
        [told] = queue.workers.list()
        assert (told["worker"], told["slots"], told["queues"], told["quiet"]) == ("w1", 3, ["default"], False)
        queue.workers.quiet("w1")
        job = queue.submit("double", 5)
        assert not job.wait(1.0)
        assert queue.workers.list()[0]["quiet"] is True
        queue.workers.resume("w1")
        assert job.result(30) == 10


def test_an_executor_is_one_of_those_that_are_known(queue: MachineQueue) -> None:
    with pytest.raises(BadArgument, match="an executor is"):
        Worker(queue, KNOWN, executor="fibres")


def test_without_dask_it_says_what_to_install(queue: MachineQueue, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "distributed", None)
    with pytest.raises(DaskUnavailable, match="pip install"):
        Worker(queue, KNOWN, executor="dask://localhost:1")


ON_A_LOCAL_CLUSTER = """
import threading
from distributed import LocalCluster
from glassraft import JobQueue
from glassraft.worker import Worker
from tests.support import sample_tasks

if __name__ == "__main__":
    with LocalCluster(n_workers=2, threads_per_worker=1, dashboard_address=None) as cluster:
        address = "dask://" + cluster.scheduler_address.removeprefix("tcp://")
        with JobQueue.embedded() as queue:
            known = {each.name: each for each in (sample_tasks.double, sample_tasks.crashes_after_noting)}
            worker = Worker(queue, known, slots=2, executor=address)
            thread = threading.Thread(target=worker.run)
            thread.start()
            print("doubled", queue.submit("double", 4).result(60))
            crash = queue.submit("crashes_after_noting", "notes", max_attempts=2, backoff={"delays": [0]})
            crash.wait(60)
            print(crash.refresh()["error"])
            with open("notes") as notes:
                print(len(notes.readlines()), "calls")
            worker.stop()
            thread.join()
"""


@pytest.mark.thorough
@pytest.mark.skipif(not has_dask, reason="Dask is not installed: pip install 'dask[distributed]'")
def test_jobs_run_on_a_dask_cluster(tmp_path: Path) -> None:
    """Runs in a subprocess, because Dask leaks threads. A task that crashes must be called once per attempt."""
    out, _ = run_script(ON_A_LOCAL_CLUSTER.replace('"notes"', repr(str(tmp_path / "notes"))), tmp_path)
    doubled, error, calls = out.splitlines()
    assert doubled == "doubled 8"
    assert error.startswith("the process that ran it died")
    assert calls == "2 calls"
