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
from glassraft.replica import schedules
from glassraft.replica.inputs import DeadlineReached
from glassraft.replica.schedules import Scheduler, firing_arguments, latest_due_times, time_zone, with_first_due_time
from tests.replica.fakes import Bench
from tests.replica.test_long_polls import proposed
from tests.support.queue_driver import QueueDriver, new_queue

MINUTE_MS = 60_000
DUE_MS = 1_790_000_040_000
"""A due time that falls on a whole minute."""


@pytest.fixture
def queue() -> Iterator[QueueDriver]:
    with new_queue() as made:
        yield made


def schedule(**options: Any) -> Schedule:
    given = {"every_ms": MINUTE_MS, "cron": None, "zone": None, "catch_up": "one", **options}
    return Schedule("s", 3, overlap="skip", job="{}", due_ms=DUE_MS, last_job=None, history_n=0, **given)


def fired(now_ms: int, **options: Any) -> tuple[int | None, int | None]:
    """Return the due time that fires and the next due time, both in milliseconds after `DUE_MS`."""
    text = firing_arguments(schedule(**options), now_ms)
    assert text is not None
    command = json.loads(text)
    assert (command["name"], command["version"], command["due_ms"]) == ("s", 3, DUE_MS)
    return tuple(None if command[key] is None else command[key] - DUE_MS for key in ("for_ms", "next_ms"))  # type: ignore[return-value]


BY_LINE = {"every_ms": None, "cron": "* * * * *", "zone": "UTC"}


@pytest.mark.parametrize("times", [{}, BY_LINE])
def test_in_time_it_fires_for_its_due_time(times: dict[str, Any]) -> None:
    for catch_up in ("one", "none", "all"):
        assert fired(DUE_MS + 20, catch_up=catch_up, **times) == (0, MINUTE_MS)


@pytest.mark.parametrize("times", [{}, BY_LINE])
def test_while_the_cluster_is_paused_it_goes_on_from_its_next_time(times: dict[str, Any]) -> None:
    for catch_up in ("one", "none", "all"):
        text = firing_arguments(schedule(catch_up=catch_up, **times), DUE_MS + 10 * MINUTE_MS + 30_000, is_paused=True)
        command = json.loads(text or "")
        assert (command["for_ms"], command["next_ms"]) == (None, DUE_MS + 11 * MINUTE_MS)


@pytest.mark.parametrize("times", [{}, BY_LINE])
def test_after_an_outage_it_catches_up_as_it_says(times: dict[str, Any]) -> None:
    late_ms = DUE_MS + 10 * MINUTE_MS + 30_000
    assert fired(late_ms, **times) == (10 * MINUTE_MS, 11 * MINUTE_MS)
    assert fired(late_ms, catch_up="none", **times) == (None, 11 * MINUTE_MS)
    assert fired(late_ms - 25_000, catch_up="none", **times) == (10 * MINUTE_MS, 11 * MINUTE_MS)
    assert fired(late_ms, catch_up="all", **times) == (0, MINUTE_MS)


@pytest.mark.parametrize("times", [{}, BY_LINE])
def test_all_is_a_hundred_at_most(times: dict[str, Any]) -> None:
    assert fired(DUE_MS + 99 * MINUTE_MS, catch_up="all", **times) == (0, MINUTE_MS)
    assert fired(DUE_MS + 200 * MINUTE_MS, catch_up="all", **times) == (101 * MINUTE_MS, 102 * MINUTE_MS)


@given(every_ms=st.integers(1_000, 10**7), late_ms=st.integers(0, 10**8), most=st.sampled_from([1, 5, 100]))
def test_the_last_times_are_those_of_going_through_all(every_ms: int, late_ms: int, most: int) -> None:
    late_ms = min(late_ms, 2_000 * every_ms)
    found = latest_due_times(lambda ms: (ms // every_ms + 1) * every_ms, 0, late_ms, most)
    assert found == list(range(0, late_ms + 1, every_ms))[-most:]


def test_a_due_time_that_is_none_of_its_times_any_more_still_counts() -> None:
    """The rules of a time zone can change after a schedule is created."""
    assert fired(DUE_MS + 20, every_ms=None, cron="30 12 1 1 *", zone="UTC")[0] == 0


def test_the_first_time_is_worked_out_as_it_is_proposed() -> None:
    job = {"task": "t"}
    every = schedule_options.check_set_schedule("s", {"every_ms": 5_000, "job": job})
    assert json.loads(with_first_due_time(every, DUE_MS + 3))["due_ms"] == DUE_MS + 5_003
    line = schedule_options.check_set_schedule("s", {"cron": "* * * * *", "zone": "Asia/Tokyo", "job": job})
    assert json.loads(with_first_due_time(line, DUE_MS + 3))["due_ms"] == DUE_MS + MINUTE_MS


@pytest.mark.parametrize("name", ["Atlantis/Capital", "../../etc/passwd", "Europe", "/etc/passwd"])
def test_a_time_zone_must_be_known(name: str) -> None:
    with pytest.raises(BadArgument, match="knows no time zone"):
        time_zone(name)


def test_utc_is_known_where_the_system_knows_no_time_zone(monkeypatch: pytest.MonkeyPatch) -> None:
    """UTC is the default zone of a cron schedule, so a missing time zone database must not stop the node."""

    def unknown(name: str) -> None:
        raise ZoneInfoNotFoundError(name)

    monkeypatch.setattr(schedules, "ZoneInfo", unknown)
    time_zone.cache_clear()
    line = schedule_options.check_set_schedule("s", {"cron": "0 2 * * *", "job": {"task": "t"}})
    assert json.loads(with_first_due_time(line, 0))["due_ms"] == 2 * 60 * MINUTE_MS
    with pytest.raises(BadArgument, match="none at all: install tzdata"):
        time_zone("Europe/Berlin")


def test_nothing_more_is_proposed_before_it_is_applied(queue: QueueDriver) -> None:
    queue.set_schedule("a", queue.now_ms)
    queue.set_schedule("b", queue.now_ms)
    firings = Scheduler()
    assert firings.due_firings(queue.machine, 0.0, queue.now_ms - 1) == []
    proposed = firings.due_firings(queue.machine, 0.0, queue.now_ms)
    assert [json.loads(each)["name"] for each in proposed] == ["a", "b"]
    firings.mark_proposed(queue.machine.applied_index + 2)
    assert firings.next_firing_ms(queue.machine) is None
    assert firings.due_firings(queue.machine, 0.0, queue.now_ms) == []
    for each in proposed:
        queue.told("FireSchedule", each)
    assert firings.next_firing_ms(queue.machine) == queue.now_ms + MINUTE_MS
    firings.mark_proposed(queue.machine.applied_index + 1)
    firings.reset()
    assert firings.next_firing_ms(queue.machine) == queue.now_ms + MINUTE_MS


def test_those_that_cannot_be_fired_do_not_keep_the_others_waiting(
    queue: QueueDriver, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(schedules, "FIRING_BATCH_SIZE", 2)
    for name in "abc":
        queue.set_schedule(name, queue.now_ms - 5, cron="* * * * *", zone="Europe/Berlin")
    for name in "def":
        queue.set_schedule(name, queue.now_ms)
    monkeypatch.setattr(schedules, "firing_arguments", lambda each, *_, **__: each.name if each.every_ms else None)
    assert Scheduler().due_firings(queue.machine, 0.0, queue.now_ms) == ["d", "e"]


# In the Ready loop


def set_schedule(bench: Bench, **options: Any) -> None:
    item, _ = bench.command()
    wanted = {"every_ms": 2_000, "overlap": "allow", "job": {"task": "t"}, **options}
    arguments = schedule_options.check_set_schedule("s", wanted)
    bench.turn(item._replace(op="SetSchedule", arguments=arguments))


def test_a_leader_alone_fires_when_it_is_due() -> None:
    lone = Bench(size=1)
    lone.become_leader()
    set_schedule(lone)
    lone.server.heartbeat_due = lone.clock.now + 1_000
    for fired in range(1, 4):
        lone.pass_time(0.1)
        lone.turn(DeadlineReached())  # commits the queue file
        assert lone.replica.next_deadline == pytest.approx(lone.clock.now + 1.9, abs=0.01)
        lone.clock.now = lone.replica.next_deadline
        lone.turn(DeadlineReached())
        assert proposed(lone) == ["SetSchedule", *["FireSchedule"] * fired]
    assert lone.queue.machine.counts()["ready"] == 3


def test_one_firing_at_a_time_is_under_way_and_a_follower_proposes_none() -> None:
    led = Bench()
    led.become_leader()
    set_schedule(led, catch_up="all")
    led.acknowledge()
    led.pass_time(7.0)
    for _ in range(3):
        led.turn(DeadlineReached())
    assert proposed(led).count("FireSchedule") == 1
    led.acknowledge()
    assert led.queue.machine.counts()["ready"] == 3
    term = led.server.current_term
    led.turn(led.arrives(AppendEntriesReply(2, 1, term + 1, False, 0, why="term_is_stale")))
    led.pass_time(2.0)
    led.turn(DeadlineReached())
    assert proposed(led).count("FireSchedule") == 3
    led.become_leader()
    led.turn(DeadlineReached())
    led.acknowledge()
    assert led.queue.machine.counts()["ready"] == 4


def test_a_leader_without_the_time_zone_fires_what_it_can(queue: QueueDriver, monkeypatch: pytest.MonkeyPatch) -> None:
    queue.set_schedule("lost", queue.now_ms, cron="* * * * *", zone="Europe/Berlin")
    queue.set_schedule("known", queue.now_ms)

    def unknown(name: str) -> Any:
        raise BadArgument(name)

    monkeypatch.setattr(schedules, "time_zone", unknown)
    firings = Scheduler()
    [proposed] = firings.due_firings(queue.machine, 5.0, queue.now_ms)
    assert firings.blocked_schedules(queue.machine, queue.now_ms) == (("lost", "Europe/Berlin"),)
    queue.told("FireSchedule", proposed)
    assert firings.due_firings(queue.machine, 5.0, queue.now_ms) == []
    assert firings.next_check_delay_s(5.0, 0.001) == schedules.MISSING_ZONE_RETRY_S
    monkeypatch.undo()
    assert firings.due_firings(queue.machine, 6.0, queue.now_ms) == []
    assert len(firings.due_firings(queue.machine, 5.0 + schedules.MISSING_ZONE_RETRY_S, queue.now_ms)) == 1
    assert firings.blocked_schedules(queue.machine, queue.now_ms) == ()


def test_where_there_is_no_room_what_is_due_is_refused_and_its_history_says_so(queue: QueueDriver) -> None:
    queue.set_schedule("s", queue.now_ms)
    [proposed] = Scheduler().due_firings(queue.machine, 5.0, queue.now_ms, "no room on n2")
    answer = queue.told("FireSchedule", proposed)
    assert answer == {"event": "refused", "job": "", "reason": "no room on n2"}
    assert queue.machine.counts()["ready"] == 0
    assert queue.machine.next_firing_ms() == queue.now_ms + MINUTE_MS
    shown = queue.reader.get_schedule("s")
    assert shown is not None
    assert shown["history"][-1]["reason"] == "no room on n2"
