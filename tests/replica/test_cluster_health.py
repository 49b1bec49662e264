"""The leader's periodic health check of the nodes, and the warnings that it produces."""

import json
from typing import Any

import pytest

from glassraft.errors import BadArgument
from glassraft.jobqueue.commands import schedule_options
from glassraft.raft.messages import AppendEntriesReply
from glassraft.replica import periodic_job_scheduler
from glassraft.replica.peer_status import PeerStatus
from tests.replica.fakes import ReplicaHarness
from tests.replica.health_checks import active_warnings, make_leader, run_health_check, status_reply


def warning_events(harness: ReplicaHarness) -> list[tuple[str, bool]]:
    """Return (subject, has ended) for each health warning event in the event log."""
    lines, _ = harness.writer.since(0, 4_000)
    found = [json.loads(line) for line in lines]
    return [(event["about"], event["over"]) for event in found if event["event"] == "trouble"]


def test_start_and_end_of_warning_are_logged() -> None:
    leader = make_leader()
    leader.run_once(status_reply(leader, 3, PeerStatus(1, "its disk is full")))
    run_health_check(leader)
    assert active_warnings(leader).keys() == {"room on n3"}
    status = {"machine": 1, "shortage": "its disk is full", "clock_ahead_ms": 0, "repair": ""}
    assert leader.replica.health.nodes["3"] == status
    leader.run_once(status_reply(leader, 3, PeerStatus(1)))
    run_health_check(leader)
    assert leader.replica.health.warnings == ()
    assert warning_events(leader) == [("room on n3", False), ("room on n3", True)]


def skew_clock(harness: ReplicaHarness, monkeypatch: pytest.MonkeyPatch, node: int, ahead_ms: int) -> None:
    """Shift all future clock samples from `node` by `ahead_ms`."""
    monkeypatch.undo()
    add_sample = harness.replica.cluster_clock.add_sample

    def add_skewed_sample(sender: int, wall_ms: int, now: float) -> None:
        add_sample(sender, wall_ms + (ahead_ms if sender == node else 0), now)

    monkeypatch.setattr(harness.replica.cluster_clock, "add_sample", add_skewed_sample)


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("ahead_ms", "side"), [(5_100, "5.1 s ahead of"), (-60_000, "60.0 s behind")])
def test_clock_skew_over_5_seconds_produces_warning(monkeypatch: pytest.MonkeyPatch, ahead_ms: int, side: str) -> None:
    leader = make_leader()
    skew_clock(leader, monkeypatch, 3, 4_900)
    run_health_check(leader)
    assert active_warnings(leader) == {}
    skew_clock(leader, monkeypatch, 3, ahead_ms)
    for _ in range(8):  # the sample with the least delay remains valid for a while
        run_health_check(leader)
    assert active_warnings(leader) == {
        "clock of n3": f"the clock of n3 is {side} cluster time (the median of the nodes' clocks): synchronise it"
    }
    skew_clock(leader, monkeypatch, 3, 0)
    for _ in range(8):
        run_health_check(leader)
    assert warning_events(leader) == [("clock of n3", False), ("clock of n3", True)]


def test_schedule_with_unknown_time_zone_produces_warning(monkeypatch: pytest.MonkeyPatch) -> None:
    leader = make_leader()
    for name in ("nightly", "yearly"):
        wanted = {"cron": "* * * * *", "zone": "Europe/Berlin", "job": {"task": "t"}}
        arguments = schedule_options.check_set_schedule_command(name, wanted)
        item, _ = leader.make_submit()
        leader.run_once(item._replace(op="SetSchedule", arguments=arguments))
        leader.acknowledge()

    def unknown(name: str) -> Any:
        raise BadArgument(name)

    monkeypatch.setattr(periodic_job_scheduler, "time_zone", unknown)
    for _ in range(30):
        run_health_check(leader)
    [text] = active_warnings(leader).values()
    assert text.startswith(
        "schedule 'nightly' and 1 more cannot run: "
        "the time zone 'Europe/Berlin' is unknown on the host of the leader, n1"
    )
    monkeypatch.undo()
    for _ in range(3):
        run_health_check(leader)
    assert warning_events(leader) == [("time zone Europe/Berlin", False), ("time zone Europe/Berlin", True)]


def test_health_is_cleared_when_leader_steps_down() -> None:
    leader = make_leader()
    leader.run_once(status_reply(leader, 3, PeerStatus(1, "its disk is full")))
    run_health_check(leader)
    assert active_warnings(leader)
    newer = leader.server.current_term + 1
    leader.run_once(leader.incoming(AppendEntriesReply(2, 1, newer, False, 0, why="term_is_stale")))
    assert (leader.replica.health.nodes, active_warnings(leader)) == ({}, {})


def test_cluster_time_ahead_of_clocks_produces_warning_until_they_catch_up() -> None:
    leader = make_leader()
    leader.replica.cluster_clock.resume_from_timestamp(leader.clock.wall_ms() + 10_000, leader.clock.now)
    run_health_check(leader)
    assert "s ahead of the system clock" in active_warnings(leader)["cluster time"]
    for _ in range(8):
        run_health_check(leader)
    assert warning_events(leader) == [("cluster time", False), ("cluster time", True)]
