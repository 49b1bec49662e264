"""Tests of Ctrl-C while `drain` or an inline queue runs jobs."""

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from glassraft import JobQueue, task
from glassraft.testing import drain, drain_async

TASK_NAMES = ["interrupted", "interrupted_async", "waits_for_interrupted"]


@pytest.fixture(autouse=True)
def tasks(tasks_as_before: None) -> None:
    @task
    def interrupted() -> None:
        raise KeyboardInterrupt

    @task
    async def interrupted_async() -> None:
        raise KeyboardInterrupt

    @task
    def waits_for_interrupted() -> None:
        interrupted.submit().result()


@pytest.mark.parametrize("name", TASK_NAMES)
def test_ctrl_c_fails_the_attempt_and_stops_drain(name: str) -> None:
    with JobQueue.embedded() as queue:
        job = queue.submit(name, max_attempts=1)
        later = queue.submit(name)
        with pytest.raises(KeyboardInterrupt):
            drain(queue)
        assert (job.state, later.state) == ("dead", "ready")


@pytest.mark.parametrize("name", TASK_NAMES)
def test_ctrl_c_stops_an_inline_queue(name: str) -> None:
    with JobQueue.inline() as queue, pytest.raises(KeyboardInterrupt):
        queue.submit(name, max_attempts=1)


def test_keyboard_interrupt_outside_the_main_thread_fails_only_its_job() -> None:
    with JobQueue.embedded() as queue, ThreadPoolExecutor(1) as thread:
        job = queue.submit("interrupted", max_attempts=1)
        assert thread.submit(drain, queue).exception() is None
        assert job.state == "dead"


def test_cancelled_drain_async_starts_no_further_job() -> None:
    started = threading.Event()
    cancelled = threading.Event()

    @task
    def outlasts_drain() -> None:
        started.set()
        cancelled.wait(60)

    async def cancel_drain() -> None:
        draining = asyncio.create_task(drain_async(queue))
        await asyncio.to_thread(started.wait, 60)
        draining.cancel()
        await asyncio.wait([draining])
        cancelled.set()

    with JobQueue.embedded() as queue:
        jobs = [queue.submit(outlasts_drain) for _ in range(2)]
        asyncio.run(cancel_drain())
        assert [job.state for job in jobs] == ["succeeded", "ready"]
