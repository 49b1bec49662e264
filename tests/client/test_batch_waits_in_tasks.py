"""Tests that a task which waits for a batch lets the batch's jobs run in its place."""

import pytest

import glassraft
from glassraft import AsyncJobQueue, JobQueue, task
from glassraft.client.async_bulk_operations import AsyncBatch
from glassraft.queue_choice import default_queue
from glassraft.testing import drain, isolated_queue

pytestmark = pytest.mark.usefixtures("tasks_as_before")


@pytest.mark.parametrize("timeout_s", [1, 1e-9])
@pytest.mark.parametrize("parent", ["waits_for_batch", "awaits_for_batch"])
def test_batch_finishes_while_a_task_waits_for_it(parent: str, timeout_s: float) -> None:
    @task
    def double_in_batch(number: int) -> int:
        return 2 * number

    @task
    def waits_for_batch() -> dict[str, int]:
        return glassraft.map(double_in_batch, [1, 2]).batch.wait(timeout_s)

    @task
    async def awaits_for_batch() -> dict[str, int]:
        async with AsyncJobQueue(default_queue()) as client:
            async with await client.batch() as batch:
                await batch.submit_many([double_in_batch.spec(1), double_in_batch.spec(2)])
            return await batch.wait(timeout_s)

    with JobQueue.inline(raise_errors=True) as queue:
        assert queue.submit(parent).result()["succeeded"] == 2


@pytest.mark.parametrize("waiter", ["waits_for_finished_batch", "awaits_finished_batch"])
def test_no_other_job_starts_during_a_wait_for_a_finished_batch(waiter: str) -> None:
    finished = []

    @task
    def waits_for_finished_batch(number: int) -> None:
        batch.wait(60)
        finished.append(number)

    @task
    async def awaits_finished_batch(number: int) -> None:
        async with AsyncJobQueue(default_queue()) as client:
            await AsyncBatch.of(client, batch).wait(60)
            finished.append(number)

    with isolated_queue() as queue:
        batch = queue.batch()
        batch.close()
        queue.submit(waiter, 1)
        queue.submit("waits_for_finished_batch", 2)
        drain(raise_errors=True)
    assert finished == [1, 2]
