"""A filter whose value comes from an unset variable never widens a cancellation, a retry or a purge."""

import asyncio
import json
from collections.abc import Iterator
from unittest import mock

import pytest

from glassraft import AsyncJobQueue, BadArgument, Fault, JobQueue
from glassraft.jobqueue.commands.job_filters import FILTER_DESCRIPTIONS, FILTER_VALIDATORS

FILTERS = (*FILTER_DESCRIPTIONS, "error_pattern", "since", "before")

pytestmark = pytest.mark.parametrize("action", ["cancel", "retry", "purge"])


@pytest.fixture
def queue() -> Iterator[JobQueue]:
    """A queue with a job for each action, which must be unchanged after the test."""
    with JobQueue.embedded() as queue:
        jobs = [queue.submit("report", partition="ada") for _ in range(2)]
        jobs[0].cancel()
        yield queue
        assert [job.state for job in jobs] == ["cancelled", "ready"]


def test_client_rejects_none_itself_because_older_nodes_would_omit_it(queue: JobQueue, action: str) -> None:
    with mock.patch.object(queue, "_call_in_session") as call:
        for name in FILTERS:
            with pytest.raises(BadArgument, match=f"the filter {name} is None"):
                getattr(queue, f"{action}_where")(**{"task": "report", "queue": "default", name: None})
    call.assert_not_called()


def test_async_client_rejects_none(action: str) -> None:
    async def change_jobs() -> None:
        async with AsyncJobQueue.embedded() as queue:
            await getattr(queue, f"{action}_where")(task="report", partition=None)

    with pytest.raises(BadArgument, match="the filter partition is None"):
        asyncio.run(change_jobs())


def test_empty_string_is_rejected(queue: JobQueue, action: str) -> None:
    for name in FILTERS:
        with pytest.raises((BadArgument, Fault), match="''"):
            getattr(queue, f"{action}_where")(**{"task": "report", "queue": "default", name: ""})


def test_node_rejects_null(queue: JobQueue, action: str) -> None:
    options = (0, True) if action == "retry" else ()
    for name in FILTER_VALIDATORS:
        wanted = json.dumps({"task": "report", "queue": "default", name: None})
        with pytest.raises(Fault, match=f"the filter {name} is None") as raised:
            queue._call_in_session(action.title(), wanted, *options)
        assert raised.value.name == "bad_argument"
