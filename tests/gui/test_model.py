"""Tests of the window's model: event ordering, clock skew, the status of unresponsive nodes, and metrics."""

import itertools
import time
from collections.abc import Sequence

import pytest

from glassraft.gui.event_sources.base import EventBatch, NodeStatus, QueueOverview
from glassraft.gui.state.metrics import format_duration
from glassraft.gui.state.model import DISPLAY_DELAY_S, STARTUP_DELAY_S, Model
from tests.gui.event_streams import MEMBERS, Script


def fed(script: Script, *standings: NodeStatus, members: Sequence[int] = ()) -> Model:
    """Return a model that has applied the script and the statuses. `members` overrides the configured members."""
    model = Model(members or script.members)
    end = script.zero + script.at
    model.advance(end - 10)
    for node in script.members:
        events = [event for event in script.events if event["node"] == node]
        model.enqueue([EventBatch(node, events, end, caught_up=False)])
    model.enqueue(standings)
    model.advance(end + 5, budget_s=10)
    return model


def test_events_count_when_their_time_has_come() -> None:
    script = Script(members=[1, 2, 3])
    script.start(1, 2, 3)
    script.at = 2.0
    script.elect(1, 2, 3)
    model = Model([1, 2, 3])
    model.enqueue([EventBatch(id, [e for e in script.events if e["node"] == id], 1002.0, False) for id in (1, 2, 3)])
    model.advance(1001.0)
    model.advance(1001.0 + STARTUP_DELAY_S)
    assert model.leader is None
    model.advance(1002.0 + DISPLAY_DELAY_S - 0.01)
    assert model.leader is None
    model.advance(1002.1 + DISPLAY_DELAY_S)
    assert model.leader is not None
    assert model.leader.id == 1


@pytest.mark.parametrize(
    ("state", "seen"), [("refusing", "killed"), ("silent", "paused"), ("unreachable", "unreachable")]
)
def test_a_node_that_does_not_answer(state: str, seen: str) -> None:
    script = Script()
    script.start(*MEMBERS)
    model = fed(script, NodeStatus(2, state, script.zero + 1, "why"))  # type: ignore[arg-type]
    assert model.node_state(2) == seen
    assert model.node_state(1) == "running"
    heard = model.seconds_since_activity(2)
    assert heard is not None
    assert heard > 4


def test_a_node_that_was_never_heard_is_not_said_to_be_killed() -> None:
    script = Script()
    script.start(1, 2)
    assert fed(script, NodeStatus(5, "refusing", script.zero)).node_state(5) == "down"
    assert fed(script).node_state(5) == "unknown"


def test_a_clean_stop_is_not_a_kill() -> None:
    script = Script()
    script.start(*MEMBERS)
    script.write(3, "stop", reason="stopped by SIGTERM")
    model = fed(script, NodeStatus(3, "refusing", script.zero + 1))
    assert model.node_state(3) == "stopped"
    assert [mark.kind for mark in model.timelines[3].markers] == ["stopped"]


def test_members_are_those_that_the_newest_leader_tells_of() -> None:
    script = Script(members=[1, 2, 3, 4])
    script.start(1, 2, 3)
    script.elect(1, 2, 3)
    model = fed(script, members=[1, 2, 3, 7])
    assert model.ids == (1, 2, 3, 4), "n7 is in a configuration that is no longer true"
    assert model.node_state(4) == "unknown"
    script.write(1, "membership", "appended", members=[1, 2, 4], learners=[5], index=9)
    model = fed(script)
    assert model.ids == (1, 2, 3, 4, 5)
    assert model.node_state(3) == "outside"
    assert not model.is_running(3)


def test_until_a_leader_is_heard_members_are_those_that_any_node_tells_of() -> None:
    script = Script(members=[1, 2, 3])
    script.start(1, 2)
    model = fed(script, members=[1, 2])
    assert (model.ids, model.voters) == ((1, 2, 3), (1, 2, 3))
    script.elect(2, 1)
    script.write(1, "membership", "appended", members=[1, 2], index=9)
    assert fed(script).voters == (1, 2, 3), "a follower does not know better than the leader"


def test_another_process_without_a_stop_means_that_the_first_was_killed() -> None:
    script = Script()
    script.start(*MEMBERS)
    script.at = 4
    script.start(2)
    script.events[-3]["pid"] = script.events[-2]["pid"] = 77
    model = fed(script)
    assert [mark.kind for mark in model.timelines[2].markers] == ["killed"]
    assert model.timelines[2].spans[0].end == pytest.approx(script.zero)
    assert model.is_running(2)
    assert [mark.kind for mark in model.timelines[1].markers] == []


def test_what_was_written_before_a_pause_does_not_end_it() -> None:
    script = Script()
    script.start(1)
    model = fed(script, NodeStatus(1, "silent", script.zero + 1))
    script.at = 0.2
    model.enqueue([EventBatch(1, [script.write(1, "timer", kind="election", duration=1.0)], script.zero + 6, False)])
    model.advance(script.zero + 6)
    span = model.timelines[1].current_span
    assert span is not None
    assert span.paused
    model.enqueue([NodeStatus(1, "running", script.zero + 7)])
    model.advance(script.zero + 8)
    assert [span.paused for span in model.timelines[1].spans] == [False, True, False]


def test_a_pause_is_over_with_the_first_that_the_node_writes_after_it() -> None:
    script = Script()
    script.start(1)
    model = fed(script, NodeStatus(1, "silent", script.zero + 1))
    assert model.node_state(1) == "paused"
    script.at = 5
    model.enqueue([EventBatch(1, [script.write(1, "timer", kind="election", duration=1.0)], script.zero + 5, False)])
    model.advance(script.zero + 6)
    assert model.node_state(1) == "running"
    model.enqueue([NodeStatus(1, "running", script.zero + 6)])
    model.advance(script.zero + 8)
    assert [sentence.text for sentence in model.sentences].count("answers again") == 1
    assert [span.paused for span in model.timelines[1].spans] == [False, True, False]


def test_a_clock_that_is_ahead_is_set_right() -> None:
    script = Script(zero=5000.0)
    script.start(1)
    model = Model([1])
    model.enqueue([EventBatch(1, script.events, 1000.0, caught_up=True)])
    model.advance(999.0)
    model.advance(1000.0 + DISPLAY_DELAY_S + 0.1)
    assert model.is_running(1)
    assert model._buffer.clock_offset(1) == -4000.0


@pytest.mark.parametrize("caught_up", [True, False])
@pytest.mark.parametrize("first", [1, 2])
def test_a_window_that_opens_on_a_clock_that_is_an_hour_ahead_waits_for_nobody(first: int, caught_up: bool) -> None:
    script = Script(members=[1, 2, 3])
    script.start(1, 2, 3)
    script.elect(1, 2, 3)
    for event in script.events:
        event["ts"] += 3600 * (event["node"] == 1)
        if event["event"] == "receive":
            event["sent_ts"] += 3600 * (event["from"] == 1)
    model, now = Model([1, 2, 3]), script.zero + 1
    model.advance(now - 1)
    for node in sorted((1, 2, 3), key=lambda node: node != first):
        events = [event for event in script.events if event["node"] == node]
        model.enqueue([EventBatch(node, events, now, caught_up)])
    model.advance(now + 2, budget_s=10)
    assert [model.node(id).last_seq for id in (1, 2, 3)] == [
        max(event["seq"] for event in script.events if event["node"] == id) for id in (1, 2, 3)
    ]
    assert model.leader is not None
    assert model.leader.id == 1


def test_what_a_busy_machine_takes_late_keeps_its_time() -> None:
    script = Script()
    script.start(1, 2)
    model = Model([1, 2])
    model.advance(script.zero - 1)
    for node, late_s in ((1, 3.0), (2, 0.0), (2, 4.0)):
        script.at += 1
        event = script.write(node, "timer", kind="election", duration=1.0)
        model.enqueue([EventBatch(node, [event], event["ts"] + late_s, caught_up=True)])
    assert (model._buffer.clock_offset(1), model._buffer.clock_offset(2)) == (0, 0)
    for _ in range(3):  # a consistent delay indicates clock skew
        script.at += 1
        event = script.write(1, "timer", kind="election", duration=1.0)
        model.enqueue([EventBatch(1, [event], event["ts"] + 3.0, caught_up=True)])
    assert model._buffer.clock_offset(1) == pytest.approx(3.0)


def test_jobs_are_counted_once_though_every_node_applies_them() -> None:
    script = Script()
    script.start(*MEMBERS)
    script.elect(1, 2, 3)
    for node in (1, 2, 3):
        script.apply(node, 2, 3, ("a", "", "ready"), ("b", "", "ready"))
        script.apply(node, 4, 5, ("a", "ready", "running"), ("a", "running", "succeeded"))
    model = fed(script)
    assert model.metrics.job_counts_by_state() == {"ready": 1, "succeeded": 1}
    assert [job.id for job in model.metrics.recent_jobs()] == ["b", "a"]
    model.enqueue([QueueOverview({"ready": 7, "dead": 1}, [{"id": "a", "task": "primes"}])])
    assert model.metrics.job_counts_by_state() == {"ready": 7, "dead": 1}
    assert {job.id: job.task for job in model.metrics.recent_jobs()}["a"] == "primes"


@pytest.mark.parametrize("ahead_s", [-5.0, 5.0])
def test_jobs_a_second_are_those_of_this_machines_seconds(ahead_s: float) -> None:
    script = Script(members=[1])
    script.start(1)
    model, told = Model([1]), 0
    model.advance(script.zero - 1)
    for number in range(1, 101):
        script.at += 0.1
        script.apply(1, number, number, (f"j{number}", "", "ready"))
        events = [{**event, "ts": event["ts"] + ahead_s} for event in script.events[told:]]
        told = len(script.events)
        model.enqueue([EventBatch(1, events, script.zero + script.at, caught_up=True)])
        model.advance(script.zero + script.at)
    assert model.metrics.job_rates(model.now)[0] == pytest.approx(10, abs=0.7)
    assert 0 <= model.now - model.metrics.recent_jobs()[0].changed_at < 0.2


def test_commit_time_is_from_the_leaders_append_to_its_commit() -> None:
    script = Script()
    script.start(*MEMBERS)
    script.elect(1, 2, 3)
    for index in range(2, 12):
        script.append(1, 1)
        script.at += 0.002
        script.commit(1, index, index - 1, [1, 2, 3])
        script.commit(2, index, index - 1)
    assert fed(script).metrics.commit_p50_ms() == pytest.approx(2.0, abs=0.01)


def test_a_flood_is_folded_though_its_messages_are_not_followed() -> None:
    script = Script(members=[1, 2, 3])
    script.start(1, 2, 3)
    script.elect(1, 2, 3)
    for _ in range(3000):
        script.at += 0.0001
        script.replicate(1, 2, 1)
    model = fed(script)
    assert model.node(2).last_index == 3000
    assert len(model.traffic.animations) <= 120
    assert model.lag_s == 0


def test_a_picture_that_is_behind_shows_the_moment_to_which_it_has_come() -> None:
    """Otherwise, all election timers would appear to have expired."""
    script = Script(members=[1, 2])
    script.start(1, 2)
    for _ in range(200):
        script.at += 0.1
        script.timer(1)
    model, end = Model([1, 2]), script.zero + 20
    model.advance(script.zero - 1)
    model.enqueue([EventBatch(id, [e for e in script.events if e["node"] == id], end, False) for id in (1, 2)])
    model.advance(end, budget_s=0)
    assert model.lag_s > 15
    assert model.now - model.node(1).timer_started < 0.1
    for _ in range(250):
        model.advance(end, budget_s=0)
    assert model.lag_s == 0
    assert model.now == pytest.approx(end - DISPLAY_DELAY_S)


def test_a_window_that_draws_once_a_second_is_not_late_as_well(monkeypatch: pytest.MonkeyPatch) -> None:
    """At 500 events per second and 1 ms of CPU time per 64 events, a fixed 8 ms per frame would never catch up."""
    script, work = Script(members=[1]), itertools.count()
    script.start(1)
    monkeypatch.setattr(time, "thread_time", lambda: next(work) / 1000)
    model, taken = Model([1]), 0
    model.advance(script.zero - 1)
    for _ in range(10):
        for _ in range(500):
            script.at += 0.002
            script.timer(1)
        model.enqueue([EventBatch(1, script.events[taken:], script.zero + script.at, caught_up=False)])
        taken = len(script.events)
        model.advance(script.zero + script.at)
    assert model.lag_s < 0.1


def test_lengths_of_time() -> None:
    assert [format_duration(s) for s in (0.0004, 0.25, 3.21, 42, 300, 90_000)] == [
        "0.4 ms", "0.25 s", "3.2 s", "42 s", "5 min", "25 h",
    ]  # fmt: skip


def test_what_a_leader_did_stands_before_its_successors_election() -> None:
    script = Script(members=[1, 2, 3])
    script.start(1, 2, 3)
    script.elect(1, 2, 3)
    for index in range(2, 12):
        script.at += 0.05
        script.apply(1, index, index, (f"a{index}", "", "ready"))
    killed_at = script.at
    script.at += 1.0
    script.elect(2, 3)
    model = fed(script, NodeStatus(1, "refusing", script.zero + killed_at + 0.1))
    told = [(sentence.node, sentence.text) for sentence in model.sentences]
    killed = told.index((1, "was killed; its log stays on disk"))
    assert told[killed - 1] == (1, "runs entries 2 to 11: 10 jobs submitted")
    assert all(node != 1 for node, _ in told[killed + 1 :])


def test_causes_stand_above_effects_though_clocks_differ_and_batches_come_late() -> None:
    script = Script(members=[1, 2, 3])
    script.start(1, 2, 3)
    script.at = 1.0
    script.elect(1, 2)
    for event in script.events:
        if event["node"] == 2:  # n2's clock is behind, so its vote appears to precede the request
            event["ts"] -= 0.05
    model = Model(script.members)
    model.advance(script.zero - 10)
    for at_s, node in ((1.1, 2), (1.1, 3), (1.5, 1)):  # the candidate's events arrive last
        events = [event for event in script.events if event["node"] == node]
        model.enqueue([EventBatch(node, events, script.zero + at_s, caught_up=False)])
        model.advance(script.zero + at_s + DISPLAY_DELAY_S)
    told = [sentence.text.partition(" ")[0] for sentence in model.sentences if sentence.ts > script.zero + 0.9]
    assert told == ["heard", "asks", "hears", "votes", "has", "begins"]
    assert [each.ts for each in model.sentences] == sorted(each.ts for each in model.sentences)


def test_under_load_the_list_is_not_late() -> None:
    script = Script(members=[1, 2, 3])
    script.start(1, 2, 3)
    script.elect(1, 2, 3)
    model, taken = Model(script.members), 0
    model.advance(script.zero - 10)
    for index in range(2, 1000):
        script.at += 0.01
        script.commit(1, index, index - 1, [1, 2, 3])
        script.apply(1, index, index, (f"a{index}", "", "ready"))
        model.enqueue([EventBatch(1, script.events[taken:], script.zero + script.at, caught_up=False)])
        taken = len(script.events)
        model.advance(script.zero + script.at, budget_s=1)
        if index > 100:
            assert model.sentences[-1].ts > model.now - 0.02
            assert model.sentences[-1].text.startswith("runs entr")
    assert len(model.sentences) < 40
