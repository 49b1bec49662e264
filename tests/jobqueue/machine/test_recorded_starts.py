"""Tests for recorded starts, suspect jobs and reported run times. The reference model checks every response."""

from collections.abc import Iterator
from contextlib import closing
from typing import Any

import pytest

from glassraft.errors import BadArgument
from glassraft.jobqueue import ids
from glassraft.jobqueue.canonical_json import parse
from glassraft.jobqueue.commands import commands
from tests.jobqueue.machine.model_driver import ModelDriver
from tests.support.queue_driver import START_MS, QueueDriver

LEASE_MS = 30_000
NO_BACKOFF = {"delays_ms": [0]}
OUTCOMES = {"Complete": [None], "Fail": ["error", "", False], "Release": [0]}


@pytest.fixture
def queue() -> Iterator[QueueDriver]:
    with closing(ModelDriver()) as driver:
        yield driver


def claim(queue: QueueDriver, *, start: bool = False) -> set[str]:
    """Claim one job, and return the flags that its worker receives."""
    arguments = commands.check_claim_jobs_command("w1", ["default"], 1, LEASE_MS, start=start)
    [[job, token]] = queue.execute_items("Take", arguments)
    [claimed] = parse(queue.reader.encode_claimed_jobs({ids.parse_job_id(job): token}))
    return {name for name, value in claimed.items() if value is True}


def encode_outcome(op: str, job: str, token: int, run_ms: Any) -> str:
    return getattr(commands, f"check_{op.lower()}_jobs_command")([[job, token, *OUTCOMES[op]]], run_ms=run_ms)


@pytest.mark.parametrize(
    ("max_attempts", "start", "is_recorded"), [(1, True, True), (1, False, False), (2, True, False)]
)
def test_claim_records_start_only_of_last_attempt_and_on_request(
    queue: QueueDriver, max_attempts: int, start: bool, is_recorded: bool
) -> None:
    job = queue.submit(max_attempts=max_attempts)
    assert claim(queue, start=start) == ({"started"} if is_recorded else set())
    queue.tick(LEASE_MS)
    assert (queue.state(job), queue.get(job)["failures"]) == (("dead", 1) if is_recorded else ("ready", 0))


def test_claim_does_not_record_start_of_suspect_job(queue: QueueDriver) -> None:
    job = queue.submit(max_attempts=1)
    claim(queue)
    queue.tick(LEASE_MS)
    assert claim(queue, start=True) == {"suspect"}
    queue.tick(LEASE_MS)
    assert queue.get(job)["failures"] == 0


def test_start_recorded_by_undone_claim_is_forgotten(queue: QueueDriver) -> None:
    job = queue.submit(max_attempts=1)
    claim(queue, start=True)
    item = [job, queue.get(job)["token"], 0, "", False, False, True]
    queue.execute("Release", commands.check_release_jobs_command([item]))
    assert (claim(queue), queue.get(job)["attempt"]) == (set(), 1)


def test_job_stays_suspect_until_manual_retry(queue: QueueDriver) -> None:
    job = queue.submit(max_attempts=4, backoff=NO_BACKOFF)
    queue.extend(*queue.take_one())
    queue.tick(LEASE_MS)
    for _ in range(3):
        queue.restart()
        assert not queue.machine.may_prefetch_next_job(["default"])
        assert claim(queue) == {"suspect"}
        queue.extend(job, queue.get(job)["token"])
        queue.fail(job, queue.get(job)["token"])
    queue.retry(job)
    assert claim(queue) == set()


@pytest.mark.parametrize("is_stale", [False, True])
def test_release_as_lost_makes_job_suspect_unless_token_is_stale(queue: QueueDriver, is_stale: bool) -> None:
    queue.submit()
    job, token = queue.take_one()
    if is_stale:
        queue.release(job, token)
    queue.execute("Release", commands.check_release_jobs_command([[job, token, 0, "", False, False, False, True]]))
    assert claim(queue) == (set() if is_stale else {"suspect"})
    assert (queue.get(job)["attempt"], queue.get(job)["failures"]) == (2, 0)


def test_lost_must_be_boolean() -> None:
    with pytest.raises(BadArgument, match="lost"):
        commands.check_release_jobs_command([["c16j00", 1, 0, "", False, False, False, 1]])


# Run times


@pytest.mark.parametrize("op", OUTCOMES)
@pytest.mark.parametrize(
    ("held_ms", "run_ms", "moved_ms"), [(90, 5, 85), (90, None, 0), (90, 200, 0), (9_000, 5, 1_000)]
)
def test_run_time_moves_start_forward_once_by_at_most_a_second(
    queue: QueueDriver, op: str, held_ms: int, run_ms: int | None, moved_ms: int
) -> None:
    queue.submit()
    job, token = queue.take_one()
    for _ in range(2):
        queue.pass_time(held_ms)
        queue.execute(op, encode_outcome(op, job, token, [run_ms]))
    [taken] = [row for row in queue.get(job)["history"] if row["event"] == "taken"]
    assert taken["ms"] == queue.get(job)["taken_ms"] == START_MS + moved_ms


def test_run_time_with_stale_token_does_not_affect_next_attempt(queue: QueueDriver) -> None:
    queue.submit()
    job, token = queue.take_one()
    queue.release(job, token)
    queue.take_one()
    queue.pass_time(90)
    queue.execute("Complete", encode_outcome("Complete", job, token, [5]))
    assert queue.get(job)["taken_ms"] == START_MS


@pytest.mark.parametrize("op", OUTCOMES)
@pytest.mark.parametrize("run_ms", [5, [], [1, 2], [-1], [1.5], [True], ["1"], [2**63]], ids=str)
def test_invalid_run_times_are_rejected(op: str, run_ms: Any) -> None:
    with pytest.raises(BadArgument, match="run_ms"):
        encode_outcome(op, "c16j00", 1, run_ms)
