"""Tests of a worker whose jobs leave threads behind that never finish."""

import asyncio
import os
import threading
from contextlib import closing
from functools import partial

import pytest

from glassraft import Worker
from glassraft.worker.core import worker_core
from glassraft.worker.executors import loop_thread_pool
from glassraft.worker.executors.loop_thread_pool import MAX_AWAITED_CALLS, LoopThreadPool
from glassraft.worker.executors.process_recycling import MAX_HUNG_THREADS
from tests.support.in_memory_queue import InMemoryQueue
from tests.support.live_cluster import eventually
from tests.support.workers import running_workers, tasks_in_modules
from tests.worker import hanging_tasks

pytestmark = pytest.mark.usefixtures("short_polls")

TASKS = tasks_in_modules(hanging_tasks)
TIMEOUT_S = 60


def run_with_pool(body):
    """Await `body(gate, reports)` in a loop that uses the pool. Threads that wait for the gate end afterwards."""

    async def main():
        loop = asyncio.get_running_loop()
        gate = threading.Event()
        reports = asyncio.Queue()
        loop.set_default_executor(LoopThreadPool(loop, reports.put_nowait))
        try:
            await asyncio.wait_for(body(gate, reports), TIMEOUT_S)
        finally:
            gate.set()

    asyncio.run(main())


def test_pool_runs_as_many_awaited_calls_as_asyncios_own():
    async def body(gate, reports):
        barrier = threading.Barrier(MAX_AWAITED_CALLS, timeout=TIMEOUT_S)

        def meet():
            barrier.wait()
            return threading.get_ident()

        threads = await asyncio.gather(*(asyncio.to_thread(meet) for _ in range(10 * MAX_AWAITED_CALLS)))
        assert len(set(threads)) == MAX_AWAITED_CALLS
        with pytest.raises(ZeroDivisionError):
            await asyncio.to_thread(divmod, 1, 0)

    run_with_pool(body)


def test_waiting_call_starts_when_the_running_ones_are_abandoned(monkeypatch):
    monkeypatch.setattr(loop_thread_pool, "HUNG_AFTER_S", 0)

    async def body(gate, reports):
        hung = [await hanging_tasks.start_call(gate.wait) for _ in range(MAX_AWAITED_CALLS)]
        ran = []
        loop = asyncio.get_running_loop()
        dropped, healthy = (loop.run_in_executor(None, ran.append, name) for name in ("dropped", "healthy"))
        dropped.cancel()
        for call in hung:
            call.cancel()
        await healthy
        assert ran == ["healthy"]
        received = [await reports.get() for _ in hung]
        assert [report.total for report in received] == list(range(1, len(hung) + 1))
        assert received[0].location.startswith((threading.__file__, hanging_tasks.__file__))

    run_with_pool(body)


def test_abandoned_call_that_finishes_is_not_reported(monkeypatch):
    async def body(gate, reports):
        checks = asyncio.Queue()
        with monkeypatch.context() as patch:
            (slow := await hanging_tasks.start_call(gate.wait)).cancel()
            patch.setattr(slow.get_loop(), "call_later", lambda _, *call: checks.put_nowait(partial(*call)))
            check = await checks.get()
        gate.set()
        pool = check.func.__self__
        await asyncio.to_thread(eventually, lambda: not pool._abandoned, TIMEOUT_S)
        check()
        assert reports.empty()

    run_with_pool(body)


@pytest.mark.lengthy
def test_process_with_many_hung_threads_is_replaced_without_interrupting_a_job(tmp_path, caplog):
    gate = tmp_path / "gate"
    with closing(InMemoryQueue()) as queue, running_workers(Worker(queue, TASKS, concurrency=2)):

        def run(job):
            details = queue.wait_until_finished(job, TIMEOUT_S)
            assert (details["state"], details["attempt"]) == ("succeeded", 1)
            return details["result"]

        neighbour = queue.submit("resolves_after", str(gate))
        leaking = queue.submit("abandons_threads", MAX_HUNG_THREADS - 1)
        old_pid = run(leaking)
        eventually(lambda: f"in its process: {MAX_HUNG_THREADS - 1})" in caplog.text, TIMEOUT_S)
        assert f"{leaking} abandons_threads stopped waiting for a thread" in caplog.text
        assert run(queue.submit("abandons_threads", 1)) == old_pid
        eventually(lambda: run(queue.submit("abandons_threads", 0)) != old_pid, TIMEOUT_S)
        gate.touch()
        assert run(neighbour) == old_pid != os.getpid()


@pytest.mark.thorough
def test_timed_out_sync_task_in_a_thread_does_not_block_the_only_slot(tmp_path, caplog, monkeypatch):
    monkeypatch.setattr(worker_core, "FORCE_ABORT_DELAY_S", 0)
    gate = tmp_path / "gate"
    with closing(InMemoryQueue()) as queue, running_workers(Worker(queue, TASKS, concurrency=1, executor="threads")):
        hung = queue.submit("hangs_until", str(gate), timeout_ms=1_000, max_attempts=1)
        healthy = queue.submit("hangs_until", str(tmp_path))
        assert queue.wait_until_finished(healthy, TIMEOUT_S)["state"] == "succeeded"
        assert f"{hung} hangs_until is still running after its timeout" in caplog.text
        gate.touch()
