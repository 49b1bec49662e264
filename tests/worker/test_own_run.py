"""Tests, with real executors, that a job pays only for its own run and that a task can end well."""

import multiprocessing
import os
import signal
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from queue import SimpleQueue
from unittest.mock import Mock

import pytest

from glassraft import JobQueue, Worker
from glassraft.worker.core import claims, pending_starts, process_pool
from glassraft.worker.executors import async_job_process, child_processes, sync_job_process
from glassraft.worker.executors.child_processes import ProcessStartError
from tests.support.live_cluster import eventually
from tests.support.workers import running_workers, tasks_in_modules
from tests.worker import lifecycle_tasks

pytestmark = pytest.mark.thorough

TASKS = tasks_in_modules(lifecycle_tasks)


@pytest.fixture
def queue(monkeypatch):
    monkeypatch.setattr(claims, "CLAIM_LONG_POLL_S", 0.05)
    monkeypatch.setattr(process_pool, "START_FAILURE_DELAY_S", 0.01)
    with JobQueue.embedded() as queue:
        yield queue


def events(job):
    return [row["event"] for row in job.refresh()["history"]]


@pytest.mark.lengthy
@pytest.mark.skipif(sys.platform == "win32", reason="Windows has no SIGSTOP")
@pytest.mark.parametrize("task", ["returns_pid", "returns_pid_async"])
def test_job_that_is_sent_to_a_process_which_then_dies_idle_uses_no_attempt(queue, task, caplog):
    caplog.set_level("INFO")
    with running_workers(Worker(queue, TASKS, concurrency=1, executor="processes")):
        os.kill(pid := queue.submit(task).result(60), signal.SIGSTOP)
        try:
            os.waitpid(pid, os.WUNTRACED)
            job = queue.submit(task, max_attempts=1)
            eventually(lambda: f"{job.id} {task} started" in caplog.text)
        finally:
            os.kill(pid, signal.SIGKILL)
        assert job.result(60) != pid
    assert job.refresh()["attempt"] == 1


@pytest.mark.lengthy
@pytest.mark.parametrize("task", ["returns_pid", "returns_pid_async"])
def test_worker_whose_processes_cannot_start_says_so_and_does_not_churn_through_jobs(queue, task, tmp_path, caplog):
    jobs = [queue.submit(task, max_attempts=1) for _ in range(9)]
    initializer = partial(lifecycle_tasks.fail_to_start_without, tmp_path / "fixed")
    with running_workers(Worker(queue, TASKS, concurrency=1, executor="processes", initializer=initializer)):
        eventually(lambda: "tries again in 0.04 s: a job process exited during startup" in caplog.text, 60)
        claim_count = sum(events(job).count("taken") for job in jobs)
        assert claim_count <= 1
        eventually(lambda: "cannot start processes" in queue.workers.list()[0].get("problem", ""), 60)
        (tmp_path / "fixed").touch()
        assert all(job.result(60) for job in jobs)
    assert [job.refresh()["attempt"] for job in jobs] == [1] * 9


@pytest.mark.lengthy
@pytest.mark.parametrize("task", ["returns_pid", "returns_pid_async"])
def test_failing_start_hook_is_reported_without_a_job(queue, task, tmp_path, caplog):
    initializer = partial(lifecycle_tasks.fail_to_start_without, tmp_path / "fixed")
    worker = Worker(queue, {task: TASKS[task]}, concurrency=1, executor="processes", initializer=initializer)
    with running_workers(worker):
        eventually(lambda: "a job process exited during startup (exit status 3)" in caplog.text, 60)


@pytest.mark.parametrize("task", ["returns_pid", "returns_pid_async"])
def test_failing_start_hook_ends_a_worker_with_threads(queue, task):
    worker = Worker(queue, {task: TASKS[task]}, executor="threads", initializer=Mock(side_effect=KeyError))
    with pytest.raises(KeyError):
        worker.run()


@pytest.mark.parametrize("task", ["returns_pid", "returns_pid_async"])
def test_shutdown_kills_a_process_whose_start_hangs(queue, task, tmp_path, monkeypatch):
    monkeypatch.setattr(child_processes, "ORDERLY_EXIT_TIMEOUT_S", 0.01)
    initializer = partial(lifecycle_tasks.hang_during_startup, tmp_path)
    worker = Worker(queue, {task: TASKS[task]}, concurrency=1, executor="processes", initializer=initializer)
    with running_workers(worker):
        eventually(lambda: any(tmp_path.iterdir()), 60)
    [pid_file] = tmp_path.iterdir()
    eventually(lambda: int(pid_file.name) not in [each.pid for each in multiprocessing.active_children()], 60)


@pytest.mark.lengthy
@pytest.mark.parametrize("task", ["returns_pid", "returns_pid_async"])
def test_hung_start_of_the_only_process_is_replaced_and_killed(queue, task, tmp_path, monkeypatch):
    monkeypatch.setattr(pending_starts, "MAX_START_DELAY_S", 0.0)
    monkeypatch.setattr(pending_starts, "HUNG_START_S", 600.0)
    initializer = partial(lifecycle_tasks.hang_during_first_startup, tmp_path)
    worker = Worker(queue, {task: TASKS[task]}, concurrency=1, executor="processes", initializer=initializer)
    with running_workers(worker):
        eventually(lambda: any(tmp_path.glob("first/*")), 60)
        [pid_file] = tmp_path.glob("first/*")
        monkeypatch.setattr(pending_starts, "HUNG_START_S", 0.5)
        assert queue.submit(task, max_attempts=1).result(60) != int(pid_file.name)
        monkeypatch.setattr(pending_starts, "MAX_SLOW_START_DELAY_S", 0.0)
        eventually(lambda: int(pid_file.name) not in [each.pid for each in multiprocessing.active_children()], 60)
        eventually(lambda: "problem" not in queue.workers.list()[0], 60)


@pytest.mark.lengthy
@pytest.mark.parametrize("task", ["returns_pid", "returns_pid_async"])
def test_overtaken_start_finishes_its_hook_and_exits_normally(queue, task, tmp_path, monkeypatch):
    monkeypatch.setattr(pending_starts, "MAX_START_DELAY_S", 0.0)
    monkeypatch.setattr(pending_starts, "HUNG_START_S", 600.0)
    initializer = partial(lifecycle_tasks.migrate_during_first_startup, tmp_path)
    worker = Worker(queue, {task: TASKS[task]}, concurrency=1, executor="processes", initializer=initializer)
    with running_workers(worker):
        eventually((tmp_path / "first").exists, 60)
        monkeypatch.setattr(pending_starts, "HUNG_START_S", 0.5)
        spare_pid = queue.submit(task, max_attempts=1).result(60)
        (tmp_path / "migrated").touch()
        eventually((tmp_path / "exited").exists, 60)
        assert queue.submit(task, max_attempts=1).result(60) == spare_pid


def test_job_that_an_executor_rejects_uses_no_attempt_and_is_not_claimed_until_it_recovers(queue, caplog):
    job = queue.submit("returns_pid", max_attempts=1)
    with ThreadPoolExecutor(1) as pool:
        pool.submit = Mock(side_effect=RuntimeError("broken"))
        with running_workers(Worker(queue, TASKS, concurrency=1, executor=pool)):
            eventually(lambda: "tries again in 0.04 s: the executor rejects calls" in caplog.text, 60)
            del pool.submit
            assert job.result(60)
    assert (caplog.text.count("s: the executor rejected the job"), job.refresh()["attempt"]) == (1, 1)


@pytest.mark.lengthy
@pytest.mark.parametrize("executor", ["processes", "threads", "pool"])
@pytest.mark.parametrize("task", ["saves_its_place", "saves_its_place_async"])
def test_task_can_save_its_place_during_the_grace_period(queue, executor, task, tmp_path):
    job = queue.submit(task, str(tmp_path / "begun"), max_attempts=1)
    with ThreadPoolExecutor(1) as pool:
        worker = Worker(queue, TASKS, concurrency=1, executor=pool if executor == "pool" else executor)
        with running_workers(worker, grace_s=600):
            eventually((tmp_path / "begun").exists, 60)
            worker.stop()
            eventually(lambda: job.state == "scheduled")
    assert (job.refresh()["failures"], job.progress) == (0, (0.5, "cancelled: False"))


@pytest.mark.lengthy
@pytest.mark.parametrize("has_neighbour", [False, True])
@pytest.mark.parametrize(
    ("module", "broken", "working"),
    [(async_job_process, "returns_pid_async", "returns_pid"), (sync_job_process, "returns_pid", "returns_pid_async")],
)
def test_jobs_of_one_kind_run_while_the_other_kind_of_process_cannot_start(
    queue, monkeypatch, module, broken, working, has_neighbour
):
    monkeypatch.setattr(process_pool, "MAX_START_FAILURE_DELAY_S", 0.5)
    monkeypatch.setattr(module, "spawn_process", Mock(side_effect=ProcessStartError("broken")))
    if has_neighbour:
        queue.take("neighbour")
    jobs = [queue.submit(broken, max_attempts=1) for _ in range(5)]
    with running_workers(Worker(queue, TASKS, concurrency=2, executor="processes")):
        assert queue.submit(working).result(60)
        monkeypatch.setattr(module, "spawn_process", child_processes.spawn_process)
        assert all(job.result(60) for job in jobs)
    assert [job.refresh()["attempt"] for job in jobs] == [1] * 5


def test_cancelling_an_async_job_does_not_wait_for_a_full_pipe():
    """The same thread must later kill the process that has stopped reading."""
    is_read, sent = threading.Event(), SimpleQueue()
    child = Mock(send=lambda message: sent.put((is_read.wait(10), message)))
    async_job_process._AsyncJobHandle(child, 7, 0, Mock()).abort(has_timed_out=True)
    is_read.set()
    assert sent.get() == (True, ("cancel", 7))
