"""Tests of `isolated_queue` and `drain_async`, with which applications test themselves."""

import asyncio

import pytest

from glassraft import (
    AsyncJobQueue,
    JobQueue,
    NoCluster,
    NoQueue,
    configure,
    on_process_start,
    on_process_stop,
    remove_hook,
    task,
)
from glassraft.tasks import hooks
from glassraft.testing import assert_submitted, drain, drain_async, isolated_queue

pytestmark = pytest.mark.usefixtures("tasks_as_before")


@pytest.fixture
def closed_address(ports, monkeypatch):
    """The default cluster, at which no node listens."""
    [port] = ports.take(1)
    monkeypatch.setenv("GLASSRAFT_CLUSTER", f"127.0.0.1:{port}")
    return f"127.0.0.1:{port}"


def count_jobs(queue):
    return len(queue.list()["jobs"])


def test_client_from_before_the_tests_uses_each_tests_queue_and_then_its_cluster(closed_address):
    with JobQueue(timeout_s=0.05) as client:
        for _ in range(3):
            with isolated_queue() as queue:
                client.submit("t")
                client.submit("t")
                assert count_jobs(queue) == 2
        with pytest.raises(NoCluster):
            client.submit("t")


def test_client_from_one_test_serves_later_tests_but_never_a_cluster(closed_address):
    with isolated_queue():
        client = JobQueue()
        client.submit("t")
        client.close()
    with isolated_queue() as queue:
        client.submit("t")
        assert count_jobs(queue) == 1
    with pytest.raises(NoQueue, match="created during a test"):
        client.submit("t")


def test_application_factory_cannot_replace_the_tests_queue(closed_address):
    @task
    def twice(number):
        return 2 * number

    with isolated_queue() as queue:
        configure(JobQueue())
        twice.submit(4)
        assert_submitted(twice, 4)
        assert [job.result() for job in drain()] == [8]
        assert count_jobs(queue) == 1


def test_client_with_an_address_is_not_redirected(closed_address):
    with isolated_queue(), JobQueue(closed_address, timeout_s=0.05) as client, pytest.raises(NoCluster):
        client.submit("t")


def test_drained_async_task_runs_in_the_tests_loop_and_can_wait_for_other_jobs():
    loops = []

    @task
    def twice(number):
        return 2 * number

    @task
    async def awaited_child():
        loops.append(asyncio.get_running_loop())
        return 1

    @task
    async def awaiting_parent():
        loops.append(asyncio.get_running_loop())
        async with AsyncJobQueue() as client:
            jobs = [await client.submit(awaited_child), await client.submit(twice, 4)]
            return [await job.result(30) for job in jobs]

    async def body():
        job = awaiting_parent.submit()
        async with AsyncJobQueue() as client:
            await drain_async(client, raise_errors=True)
        assert job.result() == [1, 8]
        assert loops == [asyncio.get_running_loop()] * 2

    with isolated_queue():
        asyncio.run(body())


@pytest.fixture
def pool():
    """A list that holds the event loop in which the start hook has run, until the stop hook runs there."""
    loops = []

    async def open_pool():
        loops.append(asyncio.get_running_loop())

    async def close_pool():
        loops.remove(asyncio.get_running_loop())

    on_process_start(open_pool)
    on_process_stop(close_pool)
    yield loops
    hooks._stop_use_until_exit()
    remove_hook(open_pool)
    remove_hook(close_pool)


def test_process_hooks_run_in_the_loop_of_each_drain(pool):
    @task
    async def uses_pool():
        assert pool == [asyncio.get_running_loop()]

    @task
    async def fails_in_drain():
        raise KeyError("currency")

    with isolated_queue():
        for is_async in (False, True, True, False):
            uses_pool.submit()
            jobs = asyncio.run(drain_async(raise_errors=True)) if is_async else drain(raise_errors=True)
            assert [job.state for job in jobs] == ["succeeded"]
            assert len(pool) == (0 if is_async else 1)
        fails_in_drain.submit()
        with pytest.raises(KeyError, match="currency"):
            asyncio.run(drain_async(raise_errors=True))
        assert pool == []
