"""Tests for cluster time, lease time, timers, job leases, and entries that the state machine cannot apply."""

from typing import Any

import pytest

from glassraft.jobqueue import ids
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.machine.state_machine import OutOfOrderEntry, UnknownCommand
from glassraft.jobqueue.machine.state_machine_versions import LATEST_STATE_MACHINE_VERSION
from glassraft.jobqueue.machine.store import CorruptQueue
from glassraft.raft.configuration import Configuration, encode_configuration
from tests.support.queue_driver import START_MS, QueueDriver


def test_cluster_time_never_decreases(queue: QueueDriver) -> None:
    queue.tick(1_000)
    now_ms = queue.machine.now_ms
    queue.pass_time(-700)
    queue.tick()
    assert queue.machine.now_ms == now_ms
    queue.new_leader(-100)
    assert queue.machine.now_ms == now_ms


def test_lease_time_excludes_gaps_at_leader_changes(queue: QueueDriver) -> None:
    queue.tick()
    assert queue.machine.job_lease_clock_ms == queue.machine.now_ms
    queue.new_leader(5_000)
    assert queue.machine.job_lease_clock_ms == queue.machine.now_ms - 5_000
    queue.tick(10)
    queue.new_leader(300)
    assert queue.machine.job_lease_clock_ms == queue.machine.now_ms - 5_300


@pytest.mark.parametrize(
    ("version", "idle_ms", "outage_ms"), [(8, 4_000, 1_000), (8, 6_000, 0), (8, 0, 5_000), (7, 4_000, 5_000)]
)
def test_lease_time_includes_the_old_leaders_idle_time_from_v8(queue, version, idle_ms, outage_ms) -> None:
    queue.connection.execute("UPDATE applied SET machine_version = ?", (version,))
    queue.restart()
    queue.tick()
    queue.new_leader(5_000, idle_ms)
    assert queue.machine.job_lease_clock_ms == queue.machine.now_ms - outage_ms


def test_entry_without_timestamp_does_not_advance_time(queue: QueueDriver) -> None:
    queue.tick()
    queue.apply("noop", "")
    assert (queue.machine.now_ms, queue.machine.job_lease_clock_ms) == (START_MS, START_MS)


def test_first_timestamp_does_not_count_as_gap(queue: QueueDriver) -> None:
    queue.new_leader(0)
    assert queue.machine.job_lease_clock_ms == queue.machine.now_ms == START_MS


def test_outage_does_not_expire_leases(queue: QueueDriver) -> None:
    job = queue.submit()
    _, token = queue.take_one(lease_ms=30_000)
    queue.extend(job, token, lease_ms=30_000)
    queue.new_leader(3_600_000)
    queue.tick(29_999)
    assert queue.state(job) == "running"
    assert queue.complete(job, token)["ok"]


def test_outage_delays_lease_expiry_by_its_duration(queue: QueueDriver) -> None:
    job = queue.submit()
    _, token = queue.take_one(lease_ms=30_000)
    queue.extend(job, token, lease_ms=30_000)
    queue.pass_time(10_000)
    queue.tick()
    queue.new_leader(7_000)
    assert queue.machine.next_timer_due_ms() == START_MS + 30_000 + 7_000
    queue.tick(19_999)
    assert queue.state(job) == "running"
    queue.tick(1)
    assert queue.state(job) == "scheduled"


def test_job_delay_elapses_during_outage(queue: QueueDriver) -> None:
    job = queue.submit(delay_ms=1_000)
    queue.new_leader(5_000)
    assert queue.state(job) == "scheduled"
    assert queue.machine.needs_command_to_advance_time(queue.now_ms)
    queue.tick()
    assert queue.state(job) == "ready"


def test_command_handles_at_most_256_due_timers(queue: QueueDriver) -> None:
    queue.submit_many([{"task": "t", "delay_ms": 100}] * 600)
    queue.pass_time(100)
    for ready in (256, 512, 600):
        assert queue.machine.needs_command_to_advance_time(queue.now_ms)
        queue.tick()
        assert queue.machine.count_claimable_jobs(["default"]) == ready
    assert not queue.machine.needs_command_to_advance_time(queue.now_ms)


def test_timers_are_handled_in_order_of_time_kind_and_id(queue: QueueDriver) -> None:
    leased = queue.submit(queue="leased")
    later, sooner, same = queue.submit_many(
        [{"task": "t", "delay_ms": 2_000}, {"task": "t", "delay_ms": 500}, {"task": "t", "delay_ms": 1_000}]
    )
    _, token = queue.take_one(queues=["leased"], lease_ms=1_000)
    queue.extend(leased, token, lease_ms=1_000)
    outcome = queue.tick(3_000)
    moved = [ids.format_job_id(number) for number, _, _ in outcome.transitions]
    assert moved == [sooner, leased, same, later]


def test_simultaneous_timers_are_handled_in_order_of_kind(queue: QueueDriver) -> None:
    """The order is lease expiries, deadlines, start times and finally cascades."""
    due, too_late, leased, after = queue.submit_many(
        [
            {"task": "t", "delay_ms": 1_000},
            {"task": "t", "start_within_ms": 1_000, "delay_ms": 5_000},
            {"task": "t", "queue": "leased", "max_attempts": 1},
            {"task": "t", "after": [1]},
        ]
    )
    _, token = queue.take_one(queues=["leased"], lease_ms=1_000)
    queue.extend(leased, token, lease_ms=1_000)
    moved = [ids.format_job_id(number) for number, _, _ in queue.tick(1_000).transitions]
    assert moved == [leased, too_late, due, after]
    assert queue.state(after) == "cancelled"


def test_due_timers_run_before_command_is_executed(queue: QueueDriver) -> None:
    job = queue.submit(delay_ms=1_000)
    queue.pass_time(1_000)
    assert [taken for taken, _ in queue.take()] == [job]


def test_token_is_valid_until_lease_expiry_is_applied(queue: QueueDriver) -> None:
    """The job's state decides, not its expiry time: an overdue lease is valid while 256 timers precede it."""
    queue.submit_many([{"task": "t", "queue": "late", "delay_ms": 10}] * 300)
    job = queue.submit()
    _, token = queue.take_one(lease_ms=1_000)
    queue.pass_time(5_000)
    assert queue.complete(job, token, "in time")["ok"]


def test_lease_expiry_counts_as_failure(queue: QueueDriver) -> None:
    job = queue.submit()
    _, token = queue.take_one(worker="w7", lease_ms=1_000)
    queue.extend(job, token, lease_ms=1_000)
    queue.tick(999)
    assert queue.state(job) == "running"
    queue.tick(1)
    details = queue.get(job)
    assert (details["state"], details["failures"]) == ("scheduled", 1)
    assert details["error"] == "lease expired (worker w7)"
    assert queue.events(job)[-1] == "lease_expired"


def test_job_is_dead_after_lease_expires_on_every_attempt(queue: QueueDriver) -> None:
    job = queue.submit(max_attempts=3, backoff={"base_ms": 0})
    for _ in range(3):
        _, token = queue.take_one(lease_ms=1_000)
        queue.extend(job, token, lease_ms=1_000)
        queue.tick(1_000)
    assert queue.state(job) == "dead"
    assert queue.events(job).count("lease_expired") == 3


def test_attempt_that_never_started_is_not_a_failure(queue: QueueDriver) -> None:
    job = queue.submit(max_attempts=1)
    for _ in range(19):
        queue.take_one(lease_ms=1_000)
        queue.tick(1_000)
        assert queue.state(job) == "ready"
    assert queue.get(job)["failures"] == 0
    _, token = queue.take_one(lease_ms=1_000)
    queue.extend(job, token, lease_ms=1_000)
    assert queue.get(job)["never_started"] == 0


def test_job_never_started_20_times_in_a_row_is_dead(queue: QueueDriver) -> None:
    job = queue.submit()
    for _ in range(20):
        queue.take_one(worker="w3", lease_ms=1_000)
        queue.tick(1_000)
    details = queue.get(job)
    assert details["state"] == "dead"
    assert details["error"] == "never started: 20 leases in a row expired without being renewed (worker w3)"


def test_extend_renews_lease(queue: QueueDriver) -> None:
    job = queue.submit()
    _, token = queue.take_one(lease_ms=1_000)
    for _ in range(10):
        queue.pass_time(900)
        assert queue.extend(job, token, lease_ms=1_000)["lease_until_ms"] == queue.now_ms + 1_000
    assert queue.state(job) == "running"


def test_extend_never_shortens_lease(queue: QueueDriver) -> None:
    job = queue.submit()
    _, token = queue.take_one(lease_ms=60_000)
    assert queue.extend(job, token, lease_ms=1_000)["lease_until_ms"] == queue.now_ms + 60_000


def test_job_lease_option_overrides_take_lease(queue: QueueDriver) -> None:
    job = queue.submit(lease_ms=5_000)
    queue.take_one(lease_ms=60_000)
    assert queue.get(job)["lease_until_ms"] == queue.now_ms + 5_000


def test_lease_is_capped_at_timeout_plus_ten_seconds(queue: QueueDriver) -> None:
    job = queue.submit(timeout_ms=5_000)
    _, token = queue.take_one(worker="w9", lease_ms=60_000)
    assert queue.get(job)["lease_until_ms"] == queue.now_ms + 15_000
    queue.tick(10_000)
    assert queue.extend(job, token, lease_ms=60_000)["lease_until_ms"] == queue.now_ms + 5_000
    queue.tick(4_999)
    assert queue.state(job) == "running"
    queue.tick(1)
    details = queue.get(job)
    assert (details["state"], details["error"]) == ("scheduled", "timed out: it ran longer than 5 s (worker w9)")
    assert queue.events(job)[-1] == "timed_out"


def test_extend_of_expired_lease_is_rejected_as_stale(queue: QueueDriver) -> None:
    job = queue.submit()
    _, token = queue.take_one(lease_ms=1_000)
    queue.tick(1_000)
    response = queue.extend(job, token)
    assert (response["ok"], response["why"], response["state"]) == (False, "stale_token", "ready")


def test_next_due_time_is_exact_after_completion_and_restart(queue: QueueDriver) -> None:
    job = queue.submit()
    _, token = queue.take_one(lease_ms=5_000)
    assert queue.machine.next_timer_due_ms() == queue.now_ms + 5_000
    queue.submit(delay_ms=9_000)
    queue.complete(job, token)
    assert queue.machine.next_timer_due_ms() == queue.now_ms + 9_000
    queue.restart()
    assert queue.machine.next_timer_due_ms() == queue.now_ms + 9_000


UNKNOWN_COMMAND = '{"op":"Steal","t":1,"v":1,"s":"","n":0,"low":0,"a":{}}'


@pytest.mark.parametrize("command", ["", "{}", "[1]", "null", UNKNOWN_COMMAND])
def test_malformed_or_unknown_command_raises_unknown_command(queue: QueueDriver, command: str) -> None:
    with pytest.raises(UnknownCommand, match=r"entry 1 (is not a valid command|contains 'Steal')"):
        queue.machine.apply(1, 1, "command", command)


def test_unknown_timer_kind_raises_corrupt_queue(queue: QueueDriver) -> None:
    """A newer version wrote the timer, so it must not be skipped."""
    queue.submit(delay_ms=100)
    queue.connection.execute("UPDATE due SET kind = 99")
    queue.restart()
    with pytest.raises(CorruptQueue, match="kind 99 is due"):
        queue.tick(100)


def test_empty_applied_table_raises_corrupt_queue(queue: QueueDriver) -> None:
    queue.connection.execute("DELETE FROM applied")
    with pytest.raises(CorruptQueue, match="`applied` is empty"):
        queue.restart()


def test_configuration_entry_is_stored_and_advances_time(queue: QueueDriver) -> None:
    text = encode_configuration(Configuration((1, 2, 3)), {}, START_MS + 5_000)
    queue.apply("configuration", text)
    assert queue.machine.now_ms == START_MS + 5_000
    assert queue.connection.execute("SELECT configuration FROM applied").fetchone()[0] == text


def test_newer_command_version_raises_unknown_command(queue: QueueDriver) -> None:
    command = commands.encode_command("Tick", "{}", 5, version=LATEST_STATE_MACHINE_VERSION + 1)
    with pytest.raises(UnknownCommand, match=f"'Tick' version {LATEST_STATE_MACHINE_VERSION + 1}"):
        queue.machine.apply(1, 1, "command", command)


@pytest.mark.parametrize("index", [0, 2])
def test_out_of_order_entry_raises_error(queue: QueueDriver, index: int) -> None:
    with pytest.raises(OutOfOrderEntry, match="lastApplied is 0"):
        queue.machine.apply(index, 1, "noop", commands.encode_noop(1))


def test_unknown_entry_kind_raises_unknown_command(queue: QueueDriver) -> None:
    arguments: Any = (1, 1, "rumour", "{}")
    with pytest.raises(UnknownCommand, match="unknown kind 'rumour'"):
        queue.machine.apply(*arguments)


@pytest.mark.parametrize(
    ("handler", "error", "message"),
    [
        (lambda store, arguments: "text", TypeError, r"test_timers\.py:\d+ must return a dict or a Rejection, not str"),
        (lambda store, arguments: store.write_rows("put", [(1,)]), LookupError, "'put' is not in WRITE_STATEMENTS"),
    ],
)
def test_mistake_in_a_command_handler_names_the_place_to_correct(queue, monkeypatch, handler, error, message):
    monkeypatch.setitem(queue.machine.capabilities.operations, "Tick", handler)
    with pytest.raises(error, match=message):
        queue.tick()
