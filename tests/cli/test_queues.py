"""Tests of the `queues` command on an embedded queue: partition limits, `show` and `drop`."""

import asyncio
import json
from collections.abc import Callable, Iterator

import pytest

from glassraft import AsyncJobQueue, JobQueue

Run = Callable[..., tuple[int, str]]


@pytest.fixture
def queue() -> Iterator[JobQueue]:
    with JobQueue.embedded() as embedded:
        yield embedded


@pytest.fixture
def queues(run: Run) -> Run:
    """Return a function that runs a `queues` subcommand and returns its exit status and output."""

    def queues(*arguments: object) -> tuple[int, str]:
        status, output = run("queues", *arguments)
        return status, output.strip()

    return queues


def test_partition_limits_have_default_and_per_partition_overrides(queues: Run, queue: JobQueue) -> None:
    assert queues("limit", "q", "--partition-max-running", 2, "--partition-rate", "10/1", "--fair", "on") == (
        0,
        "not paused\nno concurrency limit\nno rate limit\npartitions are served in round-robin order\n"
        "each partition: at most 2 running, 10 starts per 1 s\nqueue 'q' did not exist and has been created",
    )
    _, shown = queues("limit", "q", "--partition", "ada", "--max-running", 5, "--rate", "none")
    assert shown.startswith("whole queue: not paused, no concurrency limit, no rate limit\n")
    assert shown.endswith("partition ada: at most 5 running, no rate limit")
    _, shown = queues("limit", "q", "--partition", "", "--max-running", 1)
    assert shown.endswith("partition (none): at most 1 running")
    assert queue.get_queue("q")["exceptions"] == {"": {"max_running": 1}, "ada": {"max_running": 5, "rate": None}}
    _, shown = queues("limit", "q", "--partition", "ada", "--default")
    assert shown.endswith("partition ada: default limits")
    assert "fair, each partition at most 2 running, 10 starts per 1 s" in queues("list")[1]
    queues("limit", "q", "--partition-max-running", "none", "--partition-rate", "none", "--fair", "off")
    assert queue.get_queue("q")["settings"] == {}


def test_get_queue_settings_round_trip_through_set_queue(queue: JobQueue) -> None:
    queue.set_queue("q", rate=(5, 1), partition_rate=(2, 3), partitions={"a": {"rate": (1, 2)}})
    original = queue.get_queue("q")
    assert original["settings"]["rate"] == [5, 1_000]
    queue.set_queue("q", rate=None, partition_rate=None, partitions={"a": None})
    queue.set_queue("q", **original["settings"], partitions=original["exceptions"])
    assert queue.get_queue("q") == original


def test_queue_is_shown_and_can_be_dropped_only_if_empty(queues: Run, queue: JobQueue) -> None:
    queues("limit", "q", "--fair", "on")
    job = queue.submit("t", queue="q", partition="ada")
    assert queues("show", "q")[1].splitlines() == [
        "q",
        "  jobs      1 ready",
        "  settings  fair",
        "",
        "PARTITION  READY  RUNNING",
        "ada        1      0",
        "jobs are held up in queue q: no active worker",
    ]
    status, output = queues("drop", "q")
    assert (status, output) == (2, "jobs.py: queue 'q' still holds jobs: 1 ready; cancel and purge them first")
    queue.cancel(job)
    queue.purge(job)
    assert queues("drop", "q") == (0, "dropped q")
    assert queues("show", "q", "--json") == (2, "jobs.py: there is no queue 'q'")
    assert json.loads(queues("list", "--json")[1]) == []


@pytest.mark.parametrize(
    ("arguments", "complaint"),
    [
        (["limit", "q"], "specify a limit"),
        (["limit", "q", "--partition", "ada"], "specify a limit"),
        (["limit", "q", "--default"], "--default applies to one partition"),
        (["limit", "q", "--partition", "ada", "--default", "--rate", "1/1"], "--default removes the partition's own"),
        (["limit", "q", "--partition-rate", "fast"], "a rate limit must be STARTS/SECONDS"),
        (["limit", "q", "--rate", "100/1M"], "the duration '1M' is ambiguous"),
        (["limit", "q", "--partition", "ada", "--partition-max-running", "50"], "--partition cannot be combined"),
        (["limit", "q", "--partition", "ada", "--fair", "off"], "--partition cannot be combined with"),
    ],
)
def test_missing_conflicting_or_invalid_limit_options_are_rejected(
    queues: Run, arguments: list[str], complaint: str
) -> None:
    status, output = queues(*arguments)
    assert status == 2
    assert output.startswith(f"jobs.py: {complaint}")


def test_weighted_take_returns_jobs_from_each_queue(queue: JobQueue) -> None:
    for name in ("a", "b"):
        queue.submit("t", queue=name)
    taken = queue.take("w", {"a": 3, "b": 1}, 2)
    assert sorted(job["queue"] for job in taken) == ["a", "b"]


def test_async_client_sets_gets_and_drops_queue(queue: JobQueue) -> None:
    async def scenario() -> None:
        async with AsyncJobQueue(queue) as async_queue:
            await async_queue.set_queue("q", fair=True)
            assert (await async_queue.get_queue("q"))["settings"] == {"fair": True}
            await async_queue.drop_queue("q")

    asyncio.run(scenario())


@pytest.mark.parametrize("command", ["batches", "batches show b", "schedules", "schedules show s"])
def test_paused_queue_is_named_wherever_its_jobs_are_shown(run: Run, queue: JobQueue, command: str) -> None:
    queue.batch("b")
    queue.schedules.set("s", "t", every=3_600, queue="q")
    assert "held up" not in run(*command.split())[1]
    queue.submit("t", queue="q", batch="b")
    queue.set_queue("q", paused=True)
    assert "jobs are held up in queue q: paused" in run(*command.split())[1]
