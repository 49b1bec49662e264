"""Tests of submitting a task by name: its `@task` options apply if it is registered, and key conflicts are reported."""

import asyncio
import json
import time
from collections.abc import Iterator

import pytest

from glassraft import AsyncJobQueue, JobQueue, task
from glassraft.cli import main, options
from glassraft.errors import NoQuorum
from glassraft.tasks.job_specs import merge_shared_options
from glassraft.tasks.registry import TASKS


@task(name="by name", queue="slow", timeout="1m", start_within=60, tags=["t"], on_dead="by name")
def by_name(number: int) -> None:
    """Never runs in these tests."""


@pytest.fixture
def queue() -> Iterator[JobQueue]:
    with JobQueue.embedded() as queue:
        yield queue


def test_submit_by_name_applies_task_options(queue: JobQueue) -> None:
    deadline = time.time() + 900
    jobs = [
        queue.submit("by name", 1, priority=5),
        *queue.submit_many([("by name", [1]), {"task": "by name", "args": [1]}]),
        queue.submit("by name", 1, queue="fast", deadline=deadline),
        queue.submit("by name", 1, on_dead="another"),
    ]
    found = [queue.get(job) for job in jobs]
    assert [job["queue"] for job in found] == ["slow", "slow", "slow", "fast", "slow"]
    assert {job["timeout_ms"] for job in found} == {60_000}
    assert found[0]["priority"] == 5
    assert found[3]["deadline_ms"] == round(deadline * 1_000)  # It overrides the task's `start_within`.
    own = {"task": "by name", "queue": "slow", "timeout_ms": 60_000, "start_within_ms": 60_000, "tags": ["t"]}
    assert [job["on_dead"] for job in found] == [own | {"complete": True}] * 4 + [{"task": "another"}]


def test_schedule_by_name_applies_task_options(queue: JobQueue) -> None:
    queue.schedules.set("s", "by name", 1, every="1h", priority=2)
    job = queue.schedules.get("s")["job"]
    assert (job["queue"], job["timeout_ms"], job["priority"]) == ("slow", 60_000, 2)


def test_merge_shared_options_drops_defaults_that_conflict_with_overrides() -> None:
    defaults = {"delay": 1, "start_within": 2, "unique_for": 3}
    assert merge_shared_options(defaults, {"at": 5}) == {"at": 5, "start_within": 2}
    assert merge_shared_options(defaults, {"deadline": 5, "key": "k"}) == {
        "delay": 1,
        "deadline": 5,
        "unique_for": 3,
        "key": "k",
    }
    assert merge_shared_options(defaults, {"unique_for": 4}) == {
        "delay": 1,
        "start_within": 2,
        "unique_for": 4,
    }  # Kept, so that validation rejects it later.


def test_job_how_reports_new_existing_or_replaced(queue: JobQueue) -> None:
    first = queue.submit("t", key="k")
    assert (first.how, queue.job(first).how) == ("new", "")
    assert [job.how for job in queue.submit_many([("t", []), {"task": "t", "key": "k"}])] == ["new", "existing"]
    assert queue.submit("t", key="k", on_conflict="replace").how == "replaced"

    async def submit_async() -> list[str]:
        async_queue = AsyncJobQueue(queue)
        jobs = [await async_queue.submit("t", key="k"), *await async_queue.submit_many([("t", [])])]
        await async_queue.close()
        return [job.how for job in jobs]

    assert asyncio.run(submit_async()) == ["existing", "new"]


def test_cli_reports_held_key_and_unknown_task(
    queue: JobQueue, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(JobQueue, "close", lambda _: None)
    monkeypatch.setattr(options, "open_queue", lambda _: queue)
    assert "by name" in TASKS
    assert main(["submit", "by name", "1", "--key", "k "]) == 0
    first = capsys.readouterr()
    assert first.err == ""
    assert main(["submit", "by name", "1", "--key", "k", "--json"]) == 0
    output = capsys.readouterr()
    assert json.loads(output.out) == {"id": first.out.strip(), "how": "existing"}
    assert output.err == f"job {first.out.strip()} holds the key 'k': nothing was submitted\n"
    assert main(["submit", "elsewhere", "--unchecked"]) == 0
    expected = (
        "the task 'elsewhere' is not registered here, so the name and the arguments are not checked; "
        "load the task's file with --tasks\n"
    )
    assert capsys.readouterr().err == expected


def test_cli_explains_how_to_free_key_of_cancelled_job(
    queue: JobQueue, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    """For example, a user cancels a reminder and then submits it again."""
    monkeypatch.setattr(JobQueue, "close", lambda _: None)
    monkeypatch.setattr(options, "open_queue", lambda _: queue)
    submit = ["submit", "by name", "17", "--key", "order 17", "--unique-for", "1d"]
    main(submit)
    job = capsys.readouterr().out.strip()
    queue.cancel(job)
    main(submit)
    output = capsys.readouterr().err
    assert output.endswith("nothing was submitted. That job is cancelled: retry it, or purge it to release the key\n")
    main(["purge", job])
    capsys.readouterr()
    main(submit)
    assert capsys.readouterr().err == ""


def test_cli_submit_succeeds_if_key_holder_lookup_fails(
    queue: JobQueue, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    def raise_no_quorum(*_: object) -> None:
        raise NoQuorum("no node leads")

    monkeypatch.setattr(JobQueue, "close", lambda _: None)
    monkeypatch.setattr(options, "open_queue", lambda _: queue)
    submit = ["submit", "by name", "17", "--key", "order 17"]
    assert main(submit) == 0
    job = capsys.readouterr().out
    monkeypatch.setattr(JobQueue, "get", raise_no_quorum)
    assert main(submit) == 0
    assert capsys.readouterr().out == job
