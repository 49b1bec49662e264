"""A job whose submitter gave no `max_attempts` gets the number that a worker sends for its task."""

from typing import Any

import pytest

from glassraft.errors import BadArgument
from glassraft.jobqueue import ids
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.machine.state_machine_versions import STATE_MACHINE_V11, STATE_MACHINE_V12
from glassraft.jobqueue.wording import format_attempts_used
from tests.support.queue_driver import QueueDriver


def claim(queue: QueueDriver, declared: dict[str, int], prefetch: int = 0) -> list[dict[str, Any]]:
    arguments = commands.check_claim_jobs_command(
        "w", ["default"], 1, 30_000, prefetch, start=True, max_attempts=declared
    )
    numbers = [ids.parse_job_id(job) for job, _ in queue.execute_items("Take", arguments)]
    return list(queue.reader.get_claimed_jobs(numbers))


def read_limit(queue: QueueDriver, job: str) -> tuple[int, str | None]:
    details = queue.reader.get_job(job)
    [summary] = [each for each in queue.reader.list_jobs()["jobs"] if each["id"] == job]
    [limit] = {(each["max_attempts"], each.get("max_attempts_from")) for each in (details, summary)}
    return limit


@pytest.mark.parametrize(("given", "declared", "expected"), [(None, 1, 1), (None, 12, 12), (3, 1, 3), (10, 1, 10)])
def test_job_fails_as_often_as_its_submitter_or_else_its_task_allows(
    queue: QueueDriver, given: int | None, declared: int, expected: int
) -> None:
    job = queue.submit(max_attempts=given, backoff={"delays_ms": [0]})
    states = []
    while claimed := claim(queue, {"task": declared}):
        assert claimed[0]["max_attempts"] == expected
        states.append(queue.fail(job, claimed[0]["token"])["state"])
    assert states == ["ready"] * (expected - 1) + ["dead"]
    assert read_limit(queue, job) == (expected, None if given else "task")


def test_default_is_marked_as_such_and_not_displayed_before_the_job_runs(queue: QueueDriver) -> None:
    job = queue.submit()
    assert read_limit(queue, job) == (10, "default")
    assert format_attempts_used(queue.reader.get_job(job)) == "0"
    [claimed] = claim(queue, {"other": 1})
    assert (claimed["max_attempts"], claimed["max_attempts_from"]) == (10, "default")
    assert format_attempts_used(queue.reader.get_job(job)) == "1 of 10"


def test_declared_single_attempt_is_recorded_by_its_claim_and_not_prefetched(queue: QueueDriver) -> None:
    first, second = queue.submit(), queue.submit()
    [claimed] = claim(queue, {"task": 1}, prefetch=5)
    assert (claimed["id"], claimed["started"]) == (first, True)
    queue.tick(30_000)
    assert [queue.reader.get_job(job)["state"] for job in (first, second)] == ["dead", "ready"]


def test_first_renewal_with_a_number_and_a_valid_token_decides(queue: QueueDriver) -> None:
    job = queue.submit()
    _, token = queue.take_one()
    assert not queue.extend(job, token - 1, None, None, 7)["ok"]
    queue.extend(job, token, None, None, 1)
    queue.extend(job, token, None, None, 5)
    assert read_limit(queue, job) == (1, "task")
    queue.tick(30_000)
    assert queue.reader.get_job(job)["state"] == "dead"


def test_manual_retry_overrides_the_declared_number_only_if_it_gives_one(queue: QueueDriver) -> None:
    job = queue.submit()
    for attempts, expected in [(None, 1), (4, 4), (None, 1)]:
        for claimed in claim(queue, {"task": 1}):
            queue.fail(job, claimed["token"], retry=False)
        queue.retry(job, attempts=attempts)
        [claimed] = claim(queue, {"task": 1})
        assert claimed["max_attempts"] == expected
        queue.fail(job, claimed["token"], retry=False)


def test_job_submitted_under_version_11_keeps_ten_attempts(queue: QueueDriver) -> None:
    queue.set_version(STATE_MACHINE_V11)
    jobs = [queue.submit(), queue.submit()]
    for job, version in zip(jobs, (STATE_MACHINE_V11, STATE_MACHINE_V12), strict=True):
        queue.set_version(version)
        [claimed] = claim(queue, {"task": 1})
        queue.extend(job, claimed["token"], None, None, 1)
        assert "max_attempts_from" not in claimed
        assert read_limit(queue, job) == (10, None)
    assert queue.connection.execute("SELECT max_attempts FROM jobs").fetchall() == [(10,), (10,)]


@pytest.mark.parametrize("number", [0, -1, 10_001, True, "1"])
def test_invalid_number_is_rejected(number: Any) -> None:
    with pytest.raises(BadArgument, match="max_attempts"):
        commands.check_claim_jobs_command("w", ["default"], 1, 30_000, max_attempts={"task": number})
    with pytest.raises(BadArgument, match="max_attempts"):
        commands.check_extend_leases_command("w", [[ids.format_job_id(1_024), 1, None, None, number]], 30_000)


def test_numbers_of_a_claim_must_be_an_object() -> None:
    with pytest.raises(BadArgument, match="maps task names to numbers"):
        commands.check_claim_jobs_command("w", ["default"], 1, 30_000, max_attempts=[1])
