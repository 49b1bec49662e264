"""The leader's firing of periodic schedules: due times, and catching up on missed ones."""

import json
from collections.abc import Iterator
from typing import Any
from zoneinfo import ZoneInfoNotFoundError

import hypothesis.strategies as st
import pytest
from hypothesis import given

from glassraft.errors import BadArgument
from glassraft.jobqueue.commands import schedule_options
from glassraft.jobqueue.machine.schedules import Schedule
from glassraft.raft.messages import AppendEntriesReply
from glassraft.replica import periodic_job_scheduler
from glassraft.replica.loop_inputs import DeadlineReached
from glassraft.replica.periodic_job_scheduler import (
    PeriodicJobScheduler,
    add_first_due_time,
    encode_schedule_run,
    latest_due_times,
    time_zone,
)
from tests.replica.fakes import ReplicaHarness
from tests.replica.long_polls import logged_operations
from tests.support.queue_driver import QueueDriver, new_queue

MINUTE_MS = 60_000
DUE_MS = 1_790_000_040_000
"""A due time that falls on a whole minute."""


@pytest.fixture
def queue() -> Iterator[QueueDriver]:
    with new_queue() as made:
        yield made


def make_schedule(**options: Any) -> Schedule:
    given = {"every_ms": MINUTE_MS, "cron": None, "zone": None, "catch_up": "one", **options}
    return Schedule("s", 3, overlap="skip", job="{}", due_ms=DUE_MS, last_job=None, history_n=0, **given)


def firing_offsets(now_ms: int, **options: Any) -> tuple[int | None, int | None]:
    """Return the due time that fires and the next due time, both in milliseconds after `DUE_MS`."""
    text = encode_schedule_run(make_schedule(**options), now_ms)
    assert text is not None
    command = json.loads(text)
    assert (command["name"], command["version"], command["due_ms"]) == ("s", 3, DUE_MS)
    return tuple(None if command[key] is None else command[key] - DUE_MS for key in ("for_ms", "next_ms"))  # type: ignore[return-value]


CRON_EVERY_MINUTE = {"every_ms": None, "cron": "* * * * *", "zone": "UTC"}


@pytest.mark.parametrize("times", [{}, CRON_EVERY_MINUTE])
def test_punctual_firing_is_for_due_time(times: dict[str, Any]) -> None:
    for catch_up in ("one", "none", "all"):
        assert firing_offsets(DUE_MS + 20, catch_up=catch_up, **times) == (0, MINUTE_MS)


@pytest.mark.parametrize("times", [{}, CRON_EVERY_MINUTE])
def test_paused_cluster_skips_to_next_due_time(times: dict[str, Any]) -> None:
    for catch_up in ("one", "none", "all"):
        text = encode_schedule_run(
            make_schedule(catch_up=catch_up, **times), DUE_MS + 10 * MINUTE_MS + 30_000, is_paused=True
        )
        command = json.loads(text or "")
        assert (command["for_ms"], command["next_ms"]) == (None, DUE_MS + 11 * MINUTE_MS)


@pytest.mark.parametrize("times", [{}, CRON_EVERY_MINUTE])
def test_missed_firings_follow_catch_up_option(times: dict[str, Any]) -> None:
    late_ms = DUE_MS + 10 * MINUTE_MS + 30_000
    assert firing_offsets(late_ms, **times) == (10 * MINUTE_MS, 11 * MINUTE_MS)
    assert firing_offsets(late_ms, catch_up="none", **times) == (None, 11 * MINUTE_MS)
    assert firing_offsets(late_ms - 25_000, catch_up="none", **times) == (10 * MINUTE_MS, 11 * MINUTE_MS)
    assert firing_offsets(late_ms, catch_up="all", **times) == (0, MINUTE_MS)


@pytest.mark.parametrize("times", [{}, CRON_EVERY_MINUTE])
def test_catch_up_all_is_limited_to_100_firings(times: dict[str, Any]) -> None:
    assert firing_offsets(DUE_MS + 99 * MINUTE_MS, catch_up="all", **times) == (0, MINUTE_MS)
    assert firing_offsets(DUE_MS + 200 * MINUTE_MS, catch_up="all", **times) == (101 * MINUTE_MS, 102 * MINUTE_MS)


@given(every_ms=st.integers(1_000, 10**7), late_ms=st.integers(0, 10**8), most=st.sampled_from([1, 5, 100]))
def test_latest_due_times_matches_full_enumeration(every_ms: int, late_ms: int, most: int) -> None:
    late_ms = min(late_ms, 2_000 * every_ms)
    found = latest_due_times(lambda ms: (ms // every_ms + 1) * every_ms, 0, late_ms, most)
    assert found == list(range(0, late_ms + 1, every_ms))[-most:]


def test_due_time_fires_even_if_cron_expression_no_longer_matches() -> None:
    """The rules of a time zone can change after a schedule is created."""
    assert firing_offsets(DUE_MS + 20, every_ms=None, cron="30 12 1 1 *", zone="UTC")[0] == 0


def test_first_due_time_is_computed_from_proposal_time() -> None:
    job = {"task": "t"}
    every = schedule_options.check_set_schedule_command("s", {"every_ms": 5_000, "job": job})
    assert json.loads(add_first_due_time(every, DUE_MS + 3))["due_ms"] == DUE_MS + 5_003
    cron_arguments = schedule_options.check_set_schedule_command(
        "s", {"cron": "* * * * *", "zone": "Asia/Tokyo", "job": job}
    )
    assert json.loads(add_first_due_time(cron_arguments, DUE_MS + 3))["due_ms"] == DUE_MS + MINUTE_MS


@pytest.mark.parametrize("name", ["Atlantis/Capital", "../../etc/passwd", "Europe", "/etc/passwd"])
def test_unknown_time_zone_raises_bad_argument(name: str) -> None:
    with pytest.raises(BadArgument, match=r"the time zone .* is unknown"):
        time_zone(name)


def test_utc_works_without_time_zone_database(monkeypatch: pytest.MonkeyPatch) -> None:
    """UTC is the default zone of a cron schedule, so a missing time zone database must not stop the node."""

    def unknown(name: str) -> None:
        raise ZoneInfoNotFoundError(name)

    monkeypatch.setattr(periodic_job_scheduler, "ZoneInfo", unknown)
    time_zone.cache_clear()
    cron_arguments = schedule_options.check_set_schedule_command("s", {"cron": "0 2 * * *", "job": {"task": "t"}})
    assert json.loads(add_first_due_time(cron_arguments, 0))["due_ms"] == 2 * 60 * MINUTE_MS
    with pytest.raises(BadArgument, match="no time zone database, so install tzdata"):
        time_zone("Europe/Berlin")


def test_no_firing_is_proposed_until_previous_ones_are_applied(queue: QueueDriver) -> None:
    queue.set_schedule("a", queue.now_ms)
    queue.set_schedule("b", queue.now_ms)
    scheduler = PeriodicJobScheduler()
    assert scheduler.due_schedule_run_commands(queue.machine, 0.0, queue.now_ms - 1) == []
    proposed = scheduler.due_schedule_run_commands(queue.machine, 0.0, queue.now_ms)
    assert [json.loads(each)["name"] for each in proposed] == ["a", "b"]
    scheduler.mark_runs_proposed(queue.machine.applied_index + 2)
    assert scheduler.next_schedule_due_ms(queue.machine) is None
    assert scheduler.due_schedule_run_commands(queue.machine, 0.0, queue.now_ms) == []
    for each in proposed:
        queue.execute("FireSchedule", each)
    assert scheduler.next_schedule_due_ms(queue.machine) == queue.now_ms + MINUTE_MS


def test_blocked_schedules_do_not_delay_others(queue: QueueDriver, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(periodic_job_scheduler, "MAX_UNAPPLIED_SCHEDULE_RUNS", 2)
    for name in "abc":
        queue.set_schedule(name, queue.now_ms - 5, cron="* * * * *", zone="Europe/Berlin")
    for name in "def":
        queue.set_schedule(name, queue.now_ms)
    monkeypatch.setattr(
        periodic_job_scheduler, "encode_schedule_run", lambda each, *_, **__: each.name if each.every_ms else None
    )
    assert PeriodicJobScheduler().due_schedule_run_commands(queue.machine, 0.0, queue.now_ms) == ["d", "e"]


# In the Raft loop


def set_schedule(harness: ReplicaHarness, **options: Any) -> None:
    item, _ = harness.make_submit()
    wanted = {"every_ms": 2_000, "overlap": "allow", "job": {"task": "t"}, **options}
    arguments = schedule_options.check_set_schedule_command("s", wanted)
    harness.run_once(item._replace(op="SetSchedule", arguments=arguments))


def test_single_node_fires_schedule_when_due() -> None:
    lone_leader = ReplicaHarness(size=1)
    lone_leader.become_leader()
    set_schedule(lone_leader)
    lone_leader.server.heartbeat_due = lone_leader.clock.now + 1_000
    for fired in range(1, 4):
        lone_leader.advance_clock(0.1)
        lone_leader.run_once(DeadlineReached())  # commits the queue file
        assert lone_leader.replica.next_deadline == pytest.approx(lone_leader.clock.now + 1.9, abs=0.01)
        lone_leader.clock.now = lone_leader.replica.next_deadline
        lone_leader.run_once(DeadlineReached())
        assert logged_operations(lone_leader) == ["SetSchedule", *["FireSchedule"] * fired]
    assert lone_leader.queue.machine.job_counts_by_state()["ready"] == 3


def test_only_leader_proposes_firings_and_only_one_at_a_time() -> None:
    leader = ReplicaHarness()
    leader.become_leader()
    set_schedule(leader, catch_up="all")
    leader.acknowledge()
    leader.advance_clock(7.0)
    for _ in range(3):
        leader.run_once(DeadlineReached())
    assert logged_operations(leader).count("FireSchedule") == 1
    leader.acknowledge()
    assert leader.queue.machine.job_counts_by_state()["ready"] == 3
    term = leader.server.current_term
    leader.run_once(leader.incoming(AppendEntriesReply(2, 1, term + 1, False, 0, why="term_is_stale")))
    leader.advance_clock(2.0)
    leader.run_once(DeadlineReached())
    assert logged_operations(leader).count("FireSchedule") == 3
    leader.become_leader()
    leader.run_once(DeadlineReached())
    leader.acknowledge()
    assert leader.queue.machine.job_counts_by_state()["ready"] == 4


def test_unknown_time_zone_blocks_only_its_schedule_until_retry(
    queue: QueueDriver, monkeypatch: pytest.MonkeyPatch
) -> None:
    queue.set_schedule("lost", queue.now_ms, cron="* * * * *", zone="Europe/Berlin")
    queue.set_schedule("known", queue.now_ms)

    def unknown(name: str) -> Any:
        raise BadArgument(name)

    monkeypatch.setattr(periodic_job_scheduler, "time_zone", unknown)
    scheduler = PeriodicJobScheduler()
    [proposed] = scheduler.due_schedule_run_commands(queue.machine, 5.0, queue.now_ms)
    assert scheduler.schedules_missing_time_zone(queue.machine, queue.now_ms) == (("lost", "Europe/Berlin"),)
    queue.execute("FireSchedule", proposed)
    assert scheduler.due_schedule_run_commands(queue.machine, 5.0, queue.now_ms) == []
    assert scheduler.next_check_delay_s(5.0, 0.001) == periodic_job_scheduler.MISSING_ZONE_RETRY_S
    monkeypatch.undo()
    assert scheduler.due_schedule_run_commands(queue.machine, 6.0, queue.now_ms) == []
    assert (
        len(
            scheduler.due_schedule_run_commands(
                queue.machine, 5.0 + periodic_job_scheduler.MISSING_ZONE_RETRY_S, queue.now_ms
            )
        )
        == 1
    )
    assert scheduler.schedules_missing_time_zone(queue.machine, queue.now_ms) == ()


def test_firing_is_rejected_and_recorded_in_history_if_disk_is_low(queue: QueueDriver) -> None:
    queue.set_schedule("s", queue.now_ms)
    [proposed] = PeriodicJobScheduler().due_schedule_run_commands(queue.machine, 5.0, queue.now_ms, "no room on n2")
    response = queue.execute("FireSchedule", proposed)
    assert response == {"event": "refused", "job": "", "reason": "no room on n2"}
    assert queue.machine.job_counts_by_state()["ready"] == 0
    assert queue.machine.next_schedule_due_ms() == queue.now_ms + MINUTE_MS
    shown = queue.reader.get_schedule("s")
    assert shown is not None
    assert shown["history"][-1]["reason"] == "no room on n2"
