"""Tests that a context which outlives its job does not keep that job current."""

import asyncio
from contextvars import copy_context
from unittest.mock import MagicMock, Mock

import pytest

from glassraft import JobQueue, NoJob, current_job, task, using
from glassraft.attempts.current_job_context import use_as_current_job
from glassraft.attempts.invocation import run_task_async

pytestmark = pytest.mark.usefixtures("tasks_as_before")

JOB = {"id": "first", "task": "leaves_work", "queue": "default", "attempt": 1, "token": 1, "timeout_ms": None}


def test_copied_context_has_the_job_only_while_it_runs() -> None:
    contexts = []

    @task
    def copies_context() -> str:
        contexts.append(copy_context())
        return contexts[0].run(current_job).id

    with JobQueue.inline() as queue:
        job = queue.submit(copies_context)
        assert job.result() == job.id
    with pytest.raises(NoJob, match="its job has ended"):
        contexts[0].run(current_job)


def test_context_inherited_from_an_earlier_job_has_the_job_that_the_process_runs_now() -> None:
    with use_as_current_job(JOB, whole_process=True):
        context_of_pool_thread = copy_context()
    with use_as_current_job(JOB | {"id": "second"}, whole_process=True):
        assert context_of_pool_thread.run(current_job).id == "second"


def test_asyncio_task_that_outlives_its_job_has_no_job() -> None:
    left_behind = []

    async def read_job_id() -> str:
        return current_job().id

    @task
    async def leaves_work() -> None:
        left_behind.append(asyncio.create_task(read_job_id()))

    async def run() -> None:
        assert (await run_task_async(JOB | {"args": [], "kwargs": {}})).ok
        with pytest.raises(NoJob):
            await left_behind[0]

    asyncio.run(run())


@pytest.mark.parametrize("kind", [Mock, MagicMock])
@pytest.mark.parametrize("spec", [None, ["submit_many"], JobQueue])
def test_job_submits_through_a_default_queue_that_wraps_a_client(kind: type[Mock], spec: object) -> None:
    @task
    def child() -> None: ...

    @task
    def parent() -> None:
        current_job().submit(child)

    with JobQueue.inline(raise_errors=True) as queue:
        wrapper = kind(spec=spec, wraps=queue)
        with using(wrapper):
            queue.submit(parent)
    wrapper.submit_many.assert_called_once()
