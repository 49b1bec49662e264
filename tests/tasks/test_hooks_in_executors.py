"""Tests that each executor uses the hooks of a module that defines no tasks. Each runs in its own interpreter."""

import json
from importlib.util import find_spec
from pathlib import Path

import pytest

from tests.support.requirements import skip_or_fail
from tests.support.scripts import run_script

pytestmark = pytest.mark.thorough

HOOKS_MODULE = """
import asyncio, json, os
from contextvars import ContextVar
from pathlib import Path
from glassraft import around_job, on_process_start, on_process_stop

tenant = ContextVar("tenant", default="nobody")
loop = None

def note(event):
    with Path(__file__).with_name("events").open("a") as file:
        file.write(json.dumps([os.getpid(), event, asyncio.get_running_loop() is loop]) + "\\n")

@on_process_start
async def start():
    global loop
    loop = asyncio.get_running_loop()
    note("start")

@around_job
async def enclose(job):
    note("job")
    tenant.set(f"{job.task} after {tenant.get()}")
    yield

@on_process_stop
async def stop():
    note("stop")
"""

TASKS_MODULE = """
import sys
from glassraft import task

@task(max_attempts=1)
def plain():
    return sys.modules["my_hooks"].tenant.get()

@task(max_attempts=1)
async def awaits():
    sys.modules["my_hooks"].note("task")
    return plain()

@task(name="decorated", max_attempts=1)
def wrapper():
    return awaits()
"""

SCRIPT = """
import contextlib, json, multiprocessing, threading
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from glassraft import JobQueue, Worker
from glassraft.worker.core import claims
from tests.support.dask_clusters import local_dask_cluster

if __name__ == "__main__":
    import my_hooks, my_tasks
    claims.CLAIM_LONG_POLL_S = 0.2
    with contextlib.ExitStack() as stack:
        executor = EXECUTOR
        queue = stack.enter_context(JobQueue.embedded() if executor else JobQueue.inline())
        if executor:
            worker = Worker(queue, concurrency=1, executor=executor)
            thread = threading.Thread(target=worker.run)
            thread.start()
            stack.callback(thread.join)
            stack.callback(worker.stop)
        print(json.dumps([queue.submit(name).result(60) for name in ["plain", "awaits", "decorated"] * 2]))
"""

EXECUTORS = {
    "inline": "None",
    "threads": '"threads"',
    "processes": '"processes"',
    "thread pool": "stack.enter_context(ThreadPoolExecutor(2))",
    "process pool": 'stack.enter_context(ProcessPoolExecutor(1, multiprocessing.get_context("spawn")))',
    "dask": "stack.enter_context(local_dask_cluster(workers=1, threads_per_worker=2))",
}


@pytest.mark.lengthy
@pytest.mark.parametrize("name", EXECUTORS)
def test_executor_runs_hooks_in_one_loop_and_isolates_jobs(name: str, tmp_path: Path) -> None:
    if name == "dask" and find_spec("distributed") is None:
        skip_or_fail("Dask is missing: pip install 'dask[distributed]'")
    (tmp_path / "my_hooks.py").write_text(HOOKS_MODULE)
    (tmp_path / "my_tasks.py").write_text(TASKS_MODULE)
    out, err = run_script(SCRIPT.replace("EXECUTOR", EXECUTORS[name]), tmp_path)
    assert json.loads(out) == ["plain after nobody", "awaits after nobody", "decorated after nobody"] * 2
    assert "hook" not in err
    events = [json.loads(line) for line in (tmp_path / "events").read_text().splitlines()]
    assert all(is_in_first_loop for _, _, is_in_first_loop in events)
    for pid in {pid for pid, _, _ in events}:
        own = [event for each, event, _ in events if each == pid]
        assert [own[0], *set(own[1:-1]) - {"job", "task"}, own[-1]] == ["start", "stop"]


def test_async_jobs_in_an_executor_have_their_own_loops_without_async_hooks(tmp_path: Path) -> None:
    source = """
import json, threading, glassraft
from concurrent.futures import ThreadPoolExecutor
from glassraft.worker.core import claims

claims.CLAIM_LONG_POLL_S = 0.2
barrier = threading.Barrier(2)

@glassraft.before_job
def sync_hook(job): ...

@glassraft.task(max_attempts=1)
async def blocks():
    return barrier.wait(50)

with glassraft.JobQueue.embedded() as queue, ThreadPoolExecutor(2) as pool:
    worker = glassraft.Worker(queue, concurrency=2, executor=pool)
    thread = threading.Thread(target=worker.run)
    thread.start()
    try:
        print(json.dumps(sorted(job.result(60) for job in [queue.submit(blocks), queue.submit(blocks)])))
    finally:
        worker.stop()
        thread.join()
"""
    assert json.loads(run_script(source, tmp_path)[0]) == [0, 1]
