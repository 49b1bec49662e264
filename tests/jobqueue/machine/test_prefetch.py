"""Tests for the extra jobs that a Take grants, and for their release. The reference model checks every response."""

from collections.abc import Iterator, Sequence
from contextlib import closing
from random import Random
from typing import Any

import pytest

from glassraft.errors import BadArgument
from glassraft.jobqueue import ids
from glassraft.jobqueue.canonical_json import canonical, parse
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.machine.jobs import attempts, releases
from glassraft.jobqueue.machine.state_machine_versions import STATE_MACHINE_V3, STATE_MACHINE_V4
from tests.jobqueue.machine.model_driver import ModelDriver
from tests.support.queue_driver import SESSION, QueueDriver, new_queue
from tests.support.sampling import mostly_thorough


@pytest.fixture
def queue() -> Iterator[QueueDriver]:
    with closing(ModelDriver()) as driver:
        yield driver


def encode_take(count: int, prefetch: int, queues: Sequence[str] = ("default",), max_bytes: int = 1_000) -> str:
    return commands.check_claim_jobs_command("w1", queues, count, 30_000, prefetch, max_bytes)


def take(queue: QueueDriver, *arguments: Any, **options: Any) -> tuple[list[str], list[str]]:
    """Return the IDs of the ordinary jobs and of the extra jobs that a Take grants."""
    response = queue.execute("Take", encode_take(*arguments, **options))
    jobs = [job for job, _ in response["jobs"]]
    count = len(jobs) - response.get("prefetched", 0)
    return jobs[:count], jobs[count:]


def submit(queue: QueueDriver, count: int, /, **options: Any) -> list[str]:
    return queue.submit_many([{"task": "task", **options}] * count)


def release_unstarted(queue: QueueDriver, *jobs: str, delay_ms: int = 0) -> list[str]:
    items = [[job, queue.get(job)["token"], delay_ms, "no free slot", False, False, True] for job in jobs]
    return [each["state"] for each in queue.execute_items("Release", commands.check_release_jobs_command(items))]


# Claiming


def test_extra_jobs_continue_the_order_of_priorities_and_queues(queue: QueueDriver) -> None:
    later, plain, urgent = submit(queue, 3, queue="b"), submit(queue, 2, queue="a"), queue.submit(queue="a", priority=1)
    assert take(queue, 2, 3, ["a", "b"]) == ([urgent, plain[0]], [plain[1], *later[:2]])
    assert take(queue, 0, 3, ["a", "b"]) == ([], later[2:])


@pytest.mark.parametrize("options", [{"start_within_ms": 5_000}, {"max_attempts": 1}], ids=str)
def test_extra_jobs_end_at_job_that_must_not_wait(queue: QueueDriver, options: dict[str, Any]) -> None:
    first, second = submit(queue, 2)
    special, last = queue.submit(**options), queue.submit()
    assert take(queue, 1, 100) == ([first], [second])
    assert take(queue, 0, 100) == ([], [])
    assert take(queue, 1, 100) == ([special], [last])


def test_failed_job_is_prefetched_until_its_last_attempt(queue: QueueDriver) -> None:
    job = queue.submit(max_attempts=3, backoff={"delays_ms": [0]})
    for _ in range(2):
        assert take(queue, 0, 1) == ([], [job])
        queue.fail(job, queue.get(job)["token"])
    assert take(queue, 0, 1) == ([], [])


def test_job_is_not_prefetched_again_after_its_lease_expired_in_a_buffer(queue: QueueDriver) -> None:
    job = queue.submit()
    take(queue, 0, 1)
    queue.tick(31_000)
    assert (queue.state(job), queue.get(job)["failures"]) == ("ready", 0)
    assert take(queue, 0, 1) == ([], [])


def test_job_is_not_prefetched_after_an_ordinary_release(queue: QueueDriver) -> None:
    queue.submit()
    queue.release(*queue.take_one())
    assert take(queue, 0, 1) == ([], [])


@pytest.mark.parametrize(
    "settings", [{"max_running": 10}, {"partition_max_running": 10}, {"partitions": {"": {"max_running": 10}}}], ids=str
)
def test_limited_queue_is_neither_prefetched_nor_overtaken(queue: QueueDriver, settings: dict[str, Any]) -> None:
    queue.set_queue("a", **settings)
    restricted, plain = submit(queue, 2, queue="a"), submit(queue, 2, queue="b")
    assert take(queue, 1, 5, ["a", "b"]) == (restricted[:1], [])
    assert take(queue, 1, 5, ["a", "b"]) == (restricted[1:], plain)


@pytest.mark.parametrize("settings", [{"max_running": 1}, {"paused": True}], ids=str)
def test_queue_that_can_start_no_job_is_passed_over(queue: QueueDriver, settings: dict[str, Any]) -> None:
    submit(queue, 2, queue="a")
    plain = submit(queue, 2, queue="b")
    queue.take_one(queues=["a"])
    queue.set_queue("a", **settings)
    assert take(queue, 0, 5, ["a", "b"]) == ([], plain)


def test_extra_jobs_fit_into_both_size_limits(queue: QueueDriver, monkeypatch: pytest.MonkeyPatch) -> None:
    jobs = submit(queue, 9, args=["x" * 94])  # 100 bytes with the empty kwargs
    assert take(queue, 2, 9, max_bytes=250) == (jobs[:2], jobs[2:4])
    monkeypatch.setattr(attempts, "MAX_CLAIM_RESPONSE_BYTES", 350)
    assert take(queue, 2, 9) == (jobs[4:6], jobs[6:7])


def test_take_stops_reading_at_first_job_that_must_not_wait(queue: QueueDriver) -> None:
    submit(queue, 200, max_attempts=1)
    assert queue.command("Take", encode_take(4, 150)).rows_read < 10


def test_jobs_chosen_by_leader_follow_the_same_rules(queue: QueueDriver) -> None:
    _, first, second, *rest = [*submit(queue, 3), queue.submit(max_attempts=1), queue.submit()]
    chosen = [ids.parse_job_id(job) for job in (first, second, *rest)]
    response = queue.execute("Take", commands.add_chosen_jobs_to_claim_command(encode_take(1, 3), chosen))
    assert ([job for job, _ in response["jobs"]], response["prefetched"]) == ([first, second], 1)


def test_repeated_take_marks_the_same_jobs_as_prefetched(queue: QueueDriver) -> None:
    submit(queue, 6)
    first = queue.command("Take", encode_take(2, 2), SESSION, 1, 1).response
    assert first is not None
    assert queue.command("Take", encode_take(2, 0), SESSION, 1, 1).response == first
    for ended in first["jobs"][1:3]:
        queue.complete(*ended)
    again = queue.command("Take", encode_take(2, 2), SESSION, 1, 1).response
    assert again == {"jobs": first["jobs"][::3], "prefetched": 1}


def test_version_3_ignores_prefetch_and_never_started() -> None:
    with new_queue() as queue:
        queue.connection.execute("UPDATE applied SET machine_version = ?", (STATE_MACHINE_V3,))
        queue.restart()
        job, _ = submit(queue, 2)
        assert take(queue, 1, 5) == ([job], [])
        release_unstarted(queue, job)
        assert queue.get(job)["releases"] == 1


@pytest.mark.parametrize(
    ("settings", "options"),
    [
        ({"paused": False}, {"key": "k"}),
        ({"paused": False}, {"start_within_ms": 5_001}),
        ({"rate": [10, 1_000]}, {}),
        ({"fair": True}, {}),
        ({"partition_rate": [10, 1_000]}, {}),
        ({"partitions": {"ada": {"max_running": 1}}}, {"partition": "bob"}),
    ],
    ids=str,
)
def test_job_is_prefetched_only_from_version_5(
    queue: QueueDriver, settings: dict[str, Any], options: dict[str, Any]
) -> None:
    with new_queue() as older:
        older.connection.execute("UPDATE applied SET machine_version = ?", (STATE_MACHINE_V4,))
        older.restart()
        for each in (older, queue):
            each.set_queue(**settings)
            job = each.submit(**options)
            assert each.machine.may_prefetch_next_job(["default"]) == (each is queue)
            assert take(each, 0, 1) == ([], [job] if each is queue else [])


# Releasing


def test_job_released_from_buffers_is_unchanged_and_never_dies(
    queue: QueueDriver, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(releases, "MAX_RELEASES_BEFORE_JOB_DIES", 2)
    jobs = submit(queue, 2)
    before = queue.get(jobs[0])
    for _ in range(3):
        assert take(queue, 0, 5) == ([], jobs)
        queue.pass_time(100)
        assert release_unstarted(queue, *jobs) == ["ready", "ready"]
    after = queue.get(jobs[0])
    assert all(after.get(key) == before.get(key) for key in ("attempt", "releases", "failures", "error", "at_ms"))
    assert after["history"][-1]["error"] == "no free slot"


def test_release_from_buffer_honours_cancellation_and_undoes_recorded_start(queue: QueueDriver) -> None:
    cancelled, started, waiting = submit(queue, 3)
    take(queue, 0, 3)
    queue.cancel(cancelled)
    queue.extend(started, queue.get(started)["token"])
    assert release_unstarted(queue, cancelled, started, waiting, waiting) == ["cancelled", "ready", "ready", "ready"]
    assert [queue.get(job)["releases"] for job in (started, waiting)] == [0, 0]
    assert [queue.get(job)["attempt"] for job in (cancelled, started, waiting)] == [0, 0, 0]


def test_claim_undone_with_delay_schedules_job_and_keeps_attempt_number(queue: QueueDriver) -> None:
    job = queue.submit(backoff={"delays_ms": [0]})
    queue.fail(*queue.take_one())
    queue.take_one()
    assert release_unstarted(queue, job, delay_ms=250) == ["scheduled"]
    queue.pass_time(249)
    assert queue.take() == []
    queue.pass_time(1)
    queue.take_one()
    assert (queue.get(job)["attempt"], queue.get(job)["releases"]) == (2, 0)


# Keys and deadlines


@pytest.mark.parametrize("on_conflict", ["replace", "debounce"])
def test_job_released_from_buffer_can_be_replaced(queue: QueueDriver, on_conflict: str) -> None:
    job = queue.submit(key="k", args=["old"])
    assert take(queue, 0, 1) == ([], [job])
    release_unstarted(queue, job)
    assert queue.submit(key="k", args=["new"], on_conflict=on_conflict) == job
    assert queue.get(job)["args"] == ["new"]


@pytest.mark.parametrize("starts", [True, False])
def test_debounced_job_waits_for_buffered_job_and_runs_last(queue: QueueDriver, starts: bool) -> None:
    old = queue.submit(key="k", on_conflict="debounce")
    take(queue, 0, 1)
    new = queue.submit(key="k", on_conflict="debounce")
    assert queue.take() == []
    if starts:
        queue.complete(old, queue.get(old)["token"])
    else:
        release_unstarted(queue, old)
    queue.run_due_timers()
    assert take(queue, 2, 0) == ([new], [])
    assert queue.state(old) == ("succeeded" if starts else "cancelled")


@pytest.mark.parametrize(("held_ms", "delay_ms"), [(100, 0), (100, 9_000), (6_000, 0)])
def test_deadline_applies_to_job_released_from_buffer(queue: QueueDriver, held_ms: int, delay_ms: int) -> None:
    job = queue.submit(start_within_ms=6_000)
    assert take(queue, 0, 1) == ([], [job])
    queue.tick(held_ms)
    release_unstarted(queue, job, delay_ms=delay_ms)
    queue.tick(6_000 - held_ms)
    expected = {"state": "cancelled", "attempt": 0, "error": attempts.MISSED_DEADLINE_MESSAGE}
    assert queue.get(job).items() >= expected.items()


# Rates and turns


@pytest.mark.parametrize("limit", ["rate", "partition_rate"])
@pytest.mark.parametrize("fair", [True, False])
def test_extra_jobs_are_charged_to_rate_and_refunded_once(queue: QueueDriver, limit: str, fair: bool) -> None:
    queue.set_queue(fair=fair, **{limit: [4, 60_000]})
    jobs = submit(queue, 9, partition="ada")
    assert take(queue, 1, 9) == (jobs[:1], jobs[1:4])
    queue.pass_time(100)
    release_unstarted(queue, *jobs[2:4], jobs[3])
    assert take(queue, 9, 0) == (jobs[2:4], [])


@pytest.mark.parametrize("limit", ["rate", "partition_rate"])
@pytest.mark.parametrize("seed", mostly_thorough(range(3), 0))
def test_refunds_never_let_starts_exceed_rate(queue: QueueDriver, limit: str, seed: int) -> None:
    random, claimed_ms = Random(seed), {}
    queue.set_queue(fair=True, **{limit: [5, 1_000]})
    submit(queue, 100, partition="ada")
    for _ in range(80):
        queue.pass_time(random.choice((0, 0, 50, 200, 900)))
        claimed_ms |= dict.fromkeys(take(queue, 0, random.randint(1, 6))[1], queue.now_ms)
        if unstarted := [job for job in list(claimed_ms)[-8:] if random.random() < 0.08]:
            release_unstarted(queue, *unstarted)
            claimed_ms = {job: ms for job, ms in claimed_ms.items() if job not in unstarted}
    times = sorted(claimed_ms.values())
    assert len(times) > 20
    for first, first_ms in enumerate(times):
        assert all(starts <= 5 + (ms - first_ms) / 200 for starts, ms in enumerate(times[first:], 1))


@pytest.mark.parametrize("started", range(1, 6))
@pytest.mark.parametrize("rate", [None, [100, 1_000]])
def test_release_from_buffer_restores_round_robin_order(queue: QueueDriver, started: int, rate: Any) -> None:
    queue.set_queue(fair=True, partition_rate=rate)
    tenants = [submit(queue, 3, partition=name) for name in ("ada", "bob", "eve")]
    order = [job for turn in zip(*tenants, strict=True) for job in turn]
    assert take(queue, 1, 5) == (order[:1], order[1:6])
    release_unstarted(queue, *order[started:6])
    assert take(queue, 9, 0) == (order[started:], [])


@pytest.mark.parametrize("names", ["ab", "abcde"])
def test_no_partition_starves_if_buffer_is_released_in_several_commands(queue: QueueDriver, names: str) -> None:
    queue.set_queue(fair=True)
    for name in names:
        submit(queue, 5, partition=name)
    for name in names * 2:
        [started], buffered = take(queue, 1, 3)
        assert queue.get(started)["partition"] == name
        for job in buffered:
            release_unstarted(queue, job)


def test_turns_keep_their_order_if_command_also_has_ordinary_release(queue: QueueDriver) -> None:
    queue.set_queue(fair=True)
    _, bobs = (submit(queue, 2, partition=name) for name in ("ada", "bob"))
    snoozed, *buffered = queue.execute_items("Take", encode_take(1, 3))
    items = [[*snoozed, 9_000], *([*each, 0, "", False, False, True] for each in buffered)]
    queue.execute("Release", commands.check_release_jobs_command(items))
    assert take(queue, 1, 0) == (bobs[:1], [])


# Displayed counts


@pytest.mark.parametrize(("busy_slots", "running"), [({}, 2), ({"w2": 9}, 2), ({"w1": 3}, 3), ({"w1": 9}, 5)], ids=str)
def test_buffered_jobs_are_displayed_as_ready(queue: QueueDriver, busy_slots: dict[str, int], running: int) -> None:
    queue.execute("OpenBatch", commands.check_open_job_batch_command("b"))
    jobs = submit(queue, 5, batch="b")
    take(queue, 1, 4)
    queue.extend(jobs[1], queue.get(jobs[1])["token"])
    stats = queue.reader.stats(busy_slots=busy_slots)
    [batch] = queue.reader.list_batches(busy_slots=busy_slots)["batches"]
    assert queue.reader.get_batch("b", busy_slots)["counts"] == batch["counts"]
    for counts in (stats["states"], stats["queues"]["default"], batch["counts"]):
        assert (counts["running"], counts.get("ready", 0)) == (running, 5 - running)


def test_job_claimed_for_a_slot_after_a_buffer_is_displayed_as_running(queue: QueueDriver) -> None:
    job = queue.submit()
    take(queue, 0, 1)
    release_unstarted(queue, job)
    queue.take_one()
    assert queue.reader.stats()["states"]["running"] == 1


# Validation


@pytest.mark.parametrize(
    ("count", "prefetch", "max_bytes", "named"),
    [
        (0, 0, 1, "count"),
        (1, -1, 1, "prefetch"),
        (1, 1_001, 1, "prefetch"),
        (1, True, 1, "prefetch"),
        (1, 1, -1, "bytes"),
    ],
)
def test_invalid_take_is_rejected(count: int, prefetch: int, max_bytes: int, named: str) -> None:
    with pytest.raises(BadArgument, match=f"{named} must be an integer"):
        encode_take(count, prefetch, max_bytes=max_bytes)


@pytest.mark.parametrize(("count", "allowed"), [(4, 996), (1_000, 0)])
def test_prefetch_is_reduced_to_fit_into_one_command(count: int, allowed: int) -> None:
    assert commands.parse_prefetch_of_claim_command(encode_take(count, 1_000)) == allowed


@pytest.mark.parametrize("positions", [(0, 2), (1, 2), (0, 3), (1, 3), (2, 3)])
def test_never_started_and_lost_are_rejected_with_other_flags(positions: tuple[int, int]) -> None:
    with pytest.raises(BadArgument, match="cannot be combined"):
        commands.check_release_jobs_command([["c16j00", 1, 0, "", *(n in positions for n in range(4))]])


# The response


def test_claimed_jobs_are_canonical_json_without_those_under_another_token(queue: QueueDriver) -> None:
    earlier = queue.submit()
    queue.complete(*queue.take_one())
    options = {"args": ['"é'], "kwargs": {"b": 1, "a": 2}, "timeout_ms": 5_000, "trace": {"traceparent": "x"}}
    jobs = [ids.parse_job_id(job) for job in submit(queue, 3, after=[earlier], **options)]
    token = queue.take(3)[0][1]
    text = queue.reader.encode_claimed_jobs(dict(zip(jobs, (token, token - 1, token), strict=True)), jobs[2:])
    first, last = parse(text)
    assert text == canonical([first, last]).replace('{"a":2,"b":1}', '{"b":1,"a":2}')  # Arguments keep their order.
    assert first.items() >= {**options, "after": [earlier]}.items()
    assert last == first | {"id": ids.format_job_id(jobs[2]), "prefetched": True}
