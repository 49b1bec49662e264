"""The leader's periodic health check of the nodes, and the warnings that it produces."""

import json
from typing import Any

import pytest

from glassraft.errors import BadArgument
from glassraft.jobqueue.commands import schedule_options
from glassraft.raft.messages import AppendEntriesReply
from glassraft.replica import schedules
from glassraft.replica.peer_status import PeerStatus
from tests.replica.fakes import Bench
from tests.replica.test_disk_space import leading, look_again, told


def troubles(bench: Bench) -> dict[str, str]:
    return {trouble.subject: trouble.message for trouble in bench.replica.health.warnings}


def events(bench: Bench) -> list[tuple[str, bool]]:
    """Return (subject, has ended) for each health warning event in the event log."""
    lines, _ = bench.writer.since(0, 4_000)
    found = [json.loads(line) for line in lines]
    return [(event["about"], event["over"]) for event in found if event["event"] == "trouble"]


def test_what_people_should_see_to_is_told_when_it_begins_and_when_it_is_over() -> None:
    led = leading()
    led.turn(told(led, 3, PeerStatus(1, "its disk is full")))
    look_again(led)
    assert troubles(led).keys() == {"room on n3"}
    assert led.replica.health.nodes["3"] == {"machine": 1, "shortage": "its disk is full", "clock_ahead_ms": 0}
    led.turn(told(led, 3, PeerStatus(1)))
    look_again(led)
    assert led.replica.health.warnings == ()
    assert events(led) == [("room on n3", False), ("room on n3", True)]


def set_clock(bench: Bench, monkeypatch: pytest.MonkeyPatch, node: int, ahead_ms: int) -> None:
    """Shift all future clock samples from `node` by `ahead_ms`."""
    monkeypatch.undo()
    heard = bench.replica.cluster_clock.add_sample

    def heard_ahead(sender: int, wall_ms: int, now: float) -> None:
        heard(sender, wall_ms + (ahead_ms if sender == node else 0), now)

    monkeypatch.setattr(bench.replica.cluster_clock, "add_sample", heard_ahead)


@pytest.mark.parametrize(("ahead_ms", "side"), [(5_100, "5.1 s ahead of"), (-60_000, "60.0 s behind")])
def test_a_clock_more_than_5_s_off_the_median_is_reported(
    monkeypatch: pytest.MonkeyPatch, ahead_ms: int, side: str
) -> None:
    led = leading()
    set_clock(led, monkeypatch, 3, 4_900)
    look_again(led)
    assert troubles(led) == {}
    set_clock(led, monkeypatch, 3, ahead_ms)
    for _ in range(8):  # the sample with the least delay remains valid for a while
        look_again(led)
    assert troubles(led) == {
        "clock of n3": f"the clock of n3 is {side} the median of the nodes' clocks, which is the cluster's time: "
        "set it right"
    }
    set_clock(led, monkeypatch, 3, 0)
    for _ in range(8):
        look_again(led)
    assert events(led) == [("clock of n3", False), ("clock of n3", True)]


def test_a_leader_without_a_schedule_s_time_zone_says_so(monkeypatch: pytest.MonkeyPatch) -> None:
    led = leading()
    for name in ("nightly", "yearly"):
        wanted = {"cron": "* * * * *", "zone": "Europe/Berlin", "job": {"task": "t"}}
        arguments = schedule_options.check_set_schedule(name, wanted)
        item, _ = led.command()
        led.turn(item._replace(op="SetSchedule", arguments=arguments))
        led.acknowledge()

    def unknown(name: str) -> Any:
        raise BadArgument(name)

    monkeypatch.setattr(schedules, "time_zone", unknown)
    for _ in range(30):
        look_again(led)
    [text] = troubles(led).values()
    assert text.startswith(
        "schedule 'nightly' and 1 more cannot fire: the system of n1, which leads, knows no time zone 'Europe/Berlin'"
    )
    monkeypatch.undo()
    for _ in range(3):
        look_again(led)
    assert events(led) == [("time zone Europe/Berlin", False), ("time zone Europe/Berlin", True)]


def test_who_leads_no_longer_sees_nothing() -> None:
    led = leading()
    led.turn(told(led, 3, PeerStatus(1, "its disk is full")))
    look_again(led)
    assert troubles(led)
    newer = led.server.current_term + 1
    led.turn(led.arrives(AppendEntriesReply(2, 1, newer, False, 0, why="term_is_stale")))
    assert (led.replica.health.nodes, troubles(led)) == ({}, {})
