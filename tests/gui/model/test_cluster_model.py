"""Tests of the window's model: event ordering, clock skew, the status of unresponsive nodes, and metrics."""

import itertools
import time

import pytest

from glassraft.gui.event_sources.base import JobQueueOverview, NodeConnectionStatus
from glassraft.gui.model.cluster_model import DISPLAY_DELAY_S, INITIAL_EVENT_BUFFERING_S, ClusterModel
from tests.gui.cluster_models import build_model
from tests.gui.event_streams import MEMBERS, EventScript, make_batch


def test_events_are_applied_after_display_delay() -> None:
    script = EventScript(members=[1, 2, 3])
    script.start(1, 2, 3)
    script.elapsed_s = 2.0
    script.elect(1, 2, 3)
    model = ClusterModel([1, 2, 3])
    model.enqueue_event_source_items(
        [make_batch(id, [e for e in script.events if e["node"] == id], 1002.0, False) for id in (1, 2, 3)]
    )
    model.advance_to_wall_time(1001.0)
    model.advance_to_wall_time(1001.0 + INITIAL_EVENT_BUFFERING_S)
    assert model.leader is None
    model.advance_to_wall_time(1002.0 + DISPLAY_DELAY_S - 0.01)
    assert model.leader is None
    model.advance_to_wall_time(1002.1 + DISPLAY_DELAY_S)
    assert model.leader is not None
    assert model.leader.id == 1


@pytest.mark.parametrize(
    ("state", "seen"), [("refusing", "killed"), ("silent", "paused"), ("unreachable", "unreachable")]
)
def test_unresponsive_node_state_depends_on_failure_kind(state: str, seen: str) -> None:
    script = EventScript()
    script.start(*MEMBERS)
    model = build_model(script, NodeConnectionStatus(2, state, script.start_time + 1, "why"))  # type: ignore[arg-type]
    assert model.node_availability(2) == seen
    assert model.node_availability(1) == "running"
    idle_s = model.seconds_since_node_activity(2)
    assert idle_s is not None
    assert idle_s > 4


def test_node_without_events_is_not_shown_as_killed() -> None:
    script = EventScript()
    script.start(1, 2)
    assert build_model(script, NodeConnectionStatus(5, "refusing", script.start_time)).node_availability(5) == "down"
    assert build_model(script).node_availability(5) == "unknown"


def test_clean_stop_is_not_shown_as_kill() -> None:
    script = EventScript()
    script.start(*MEMBERS)
    script.write(3, "stop", reason="stopped by SIGTERM")
    model = build_model(script, NodeConnectionStatus(3, "refusing", script.start_time + 1))
    assert model.node_availability(3) == "stopped"
    assert [mark.kind for mark in model.timelines[3].markers] == ["stopped"]


def test_membership_follows_newest_leader() -> None:
    script = EventScript(members=[1, 2, 3, 4])
    script.start(1, 2, 3)
    script.elect(1, 2, 3)
    model = build_model(script, members=[1, 2, 3, 7])
    assert model.node_ids == (1, 2, 3, 4), "n7 is in a configuration that is no longer true"
    assert model.node_availability(4) == "unknown"
    script.write(1, "membership", "appended", members=[1, 2, 4], learners=[5], index=9)
    model = build_model(script)
    assert model.node_ids == (1, 2, 3, 4, 5)
    assert model.node_availability(3) == "outside"
    assert not model.is_node_running(3)


def test_membership_comes_from_any_node_until_leader_is_known() -> None:
    script = EventScript(members=[1, 2, 3])
    script.start(1, 2)
    model = build_model(script, members=[1, 2])
    assert (model.node_ids, model.voters) == ((1, 2, 3), (1, 2, 3))
    script.elect(2, 1)
    script.write(1, "membership", "appended", members=[1, 2], index=9)
    assert build_model(script).voters == (1, 2, 3), "a follower does not know better than the leader"


def test_new_pid_without_stop_event_marks_node_killed() -> None:
    script = EventScript()
    script.start(*MEMBERS)
    script.elapsed_s = 4
    script.start(2)
    script.events[-3]["pid"] = script.events[-2]["pid"] = 77
    model = build_model(script)
    assert [mark.kind for mark in model.timelines[2].markers] == ["killed"]
    assert model.timelines[2].spans[0].end == pytest.approx(script.start_time)
    assert model.is_node_running(2)
    assert [mark.kind for mark in model.timelines[1].markers] == []


def test_killed_node_is_not_paused_if_its_port_becomes_silent() -> None:
    script = EventScript()
    script.start(1)
    killed = NodeConnectionStatus(1, "refusing", script.start_time + 1)
    silent = NodeConnectionStatus(1, "silent", script.start_time + 2)
    assert build_model(script, killed, silent).node_availability(1) == "killed"


def test_event_written_before_pause_does_not_end_pause() -> None:
    script = EventScript()
    script.start(1)
    model = build_model(script, NodeConnectionStatus(1, "silent", script.start_time + 1))
    script.elapsed_s = 0.2
    model.enqueue_event_source_items(
        [make_batch(1, [script.write(1, "timer", kind="election", duration=1.0)], script.start_time + 6, False)]
    )
    model.advance_to_wall_time(script.start_time + 6)
    span = model.timelines[1].current_span
    assert span is not None
    assert span.paused
    model.enqueue_event_source_items([NodeConnectionStatus(1, "running", script.start_time + 7)])
    model.advance_to_wall_time(script.start_time + 8)
    assert [span.paused for span in model.timelines[1].spans] == [False, True, False]


def test_event_between_an_unanswered_poll_and_the_pause_does_not_backdate_its_end() -> None:
    script = EventScript()
    script.start(1)
    model = build_model(script, NodeConnectionStatus(1, "silent", script.start_time + 1, "timed out"))
    events = []
    for elapsed_s in (1.05, 20):
        script.elapsed_s = elapsed_s
        events.append(script.write(1, "timer", kind="election", duration=1.0))
    model.enqueue_event_source_items([make_batch(1, events, script.start_time + 20, False)])
    model.advance_to_wall_time(script.start_time + 21)
    [resumed] = [sentence for sentence in model.sentences if sentence.text == "responds again"]
    assert round(resumed.ts - script.start_time) == 20


def test_first_event_after_pause_ends_pause() -> None:
    script = EventScript()
    script.start(1)
    model = build_model(script, NodeConnectionStatus(1, "silent", script.start_time + 1))
    assert model.node_availability(1) == "paused"
    script.elapsed_s = 5
    model.enqueue_event_source_items(
        [make_batch(1, [script.write(1, "timer", kind="election", duration=1.0)], script.start_time + 5, False)]
    )
    model.advance_to_wall_time(script.start_time + 6)
    assert model.node_availability(1) == "running"
    model.enqueue_event_source_items([NodeConnectionStatus(1, "running", script.start_time + 6)])
    model.advance_to_wall_time(script.start_time + 8)
    assert [sentence.text for sentence in model.sentences].count("responds again") == 1
    assert [span.paused for span in model.timelines[1].spans] == [False, True, False]


def test_node_clock_that_is_ahead_is_corrected() -> None:
    script = EventScript(start_time=5000.0)
    script.start(1)
    model = ClusterModel([1])
    model.enqueue_event_source_items([make_batch(1, script.events, 1000.0, caught_up=True)])
    model.advance_to_wall_time(999.0)
    model.advance_to_wall_time(1000.0 + DISPLAY_DELAY_S + 0.1)
    assert model.is_node_running(1)
    assert model._buffer.clock_offset(1) == -4000.0


@pytest.mark.parametrize("caught_up", [True, False])
@pytest.mark.parametrize("first", [1, 2])
def test_node_clock_an_hour_ahead_does_not_delay_startup(first: int, caught_up: bool) -> None:
    script = EventScript(members=[1, 2, 3])
    script.start(1, 2, 3)
    script.elect(1, 2, 3)
    for event in script.events:
        event["ts"] += 3600 * (event["node"] == 1)
        if event["event"] == "receive":
            event["sent_ts"] += 3600 * (event["from"] == 1)
    model, now = ClusterModel([1, 2, 3]), script.start_time + 1
    model.advance_to_wall_time(now - 1)
    for node in sorted((1, 2, 3), key=lambda node: node != first):
        events = [event for event in script.events if event["node"] == node]
        model.enqueue_event_source_items([make_batch(node, events, now, caught_up)])
    model.advance_to_wall_time(now + 2, budget_s=10)
    assert [model.node(id).last_seq for id in (1, 2, 3)] == [
        max(event["seq"] for event in script.events if event["node"] == id) for id in (1, 2, 3)
    ]
    assert model.leader is not None
    assert model.leader.id == 1


def test_only_consistent_delay_is_treated_as_clock_offset() -> None:
    script = EventScript()
    script.start(1, 2)
    model = ClusterModel([1, 2])
    model.advance_to_wall_time(script.start_time - 1)
    for node, late_s in ((1, 3.0), (2, 0.0), (2, 4.0)):
        script.elapsed_s += 1
        event = script.write(node, "timer", kind="election", duration=1.0)
        model.enqueue_event_source_items([make_batch(node, [event], event["ts"] + late_s, caught_up=True)])
    assert (model._buffer.clock_offset(1), model._buffer.clock_offset(2)) == (0, 0)
    for _ in range(3):  # a consistent delay indicates clock skew
        script.elapsed_s += 1
        event = script.write(1, "timer", kind="election", duration=1.0)
        model.enqueue_event_source_items([make_batch(1, [event], event["ts"] + 3.0, caught_up=True)])
    assert model._buffer.clock_offset(1) == pytest.approx(3.0)


def test_job_applied_by_several_nodes_is_counted_once() -> None:
    script = EventScript()
    script.start(*MEMBERS)
    script.elect(1, 2, 3)
    for node in (1, 2, 3):
        script.apply(node, 1, 3, ("a", "", "ready"), ("b", "", "ready"))
        script.apply(node, 4, 5, ("a", "ready", "running"), ("a", "running", "succeeded"))
    model = build_model(script)
    assert model.metrics.job_counts_by_state() == {"ready": 1, "succeeded": 1}
    assert [job.id for job in model.metrics.recent_jobs()] == ["b", "a"]
    model.enqueue_event_source_items([JobQueueOverview({"ready": 7, "dead": 1}, [{"id": "a", "task": "primes"}])])
    assert {job.id: job.task for job in model.metrics.recent_jobs()}["a"] == "primes"


@pytest.mark.parametrize("ahead_s", [-5.0, 5.0])
def test_job_rate_is_unaffected_by_node_clock_skew(ahead_s: float) -> None:
    script = EventScript(members=[1])
    script.start(1)
    model, sent_count = ClusterModel([1]), 0
    model.advance_to_wall_time(script.start_time - 1)
    for number in range(1, 101):
        script.elapsed_s += 0.1
        script.apply(1, number, number, (f"j{number}", "", "ready"))
        events = [{**event, "ts": event["ts"] + ahead_s} for event in script.events[sent_count:]]
        sent_count = len(script.events)
        model.enqueue_event_source_items([make_batch(1, events, script.start_time + script.elapsed_s, caught_up=True)])
        model.advance_to_wall_time(script.start_time + script.elapsed_s)
    assert model.metrics.submit_and_finish_rates(model.now)[0] == pytest.approx(10, abs=0.7)
    assert 0 <= model.now - model.metrics.recent_jobs()[0].changed_at < 0.2


def test_commit_latency_is_measured_from_append_to_commit_on_leader() -> None:
    script = EventScript()
    script.start(*MEMBERS)
    script.elect(1, 2, 3)
    for index in range(2, 12):
        script.append(1, 1)
        script.elapsed_s += 0.002
        script.commit(1, index, index - 1, [1, 2, 3])
        script.commit(2, index, index - 1)
    assert build_model(script).metrics.median_commit_latency_ms() == pytest.approx(2.0, abs=0.01)


@pytest.mark.thorough
def test_event_flood_is_fully_applied_with_bounded_animations() -> None:
    script = EventScript(members=[1, 2, 3])
    script.start(1, 2, 3)
    script.elect(1, 2, 3)
    for _ in range(3000):
        script.elapsed_s += 0.0001
        script.replicate(1, 2, 1)
    model = build_model(script)
    assert model.node(2).last_index == 3000
    assert len(model.traffic.animations) <= 120
    assert model.event_replay_lag_s == 0


def test_lagging_model_uses_time_of_last_applied_event(monkeypatch: pytest.MonkeyPatch) -> None:
    """Otherwise, all election timers would appear to have expired."""
    work = itertools.count()
    monkeypatch.setattr(time, "thread_time", lambda: next(work) / 1000)  # The real clock is coarse on Windows.
    script = EventScript(members=[1, 2])
    script.start(1, 2)
    for _ in range(200):
        script.elapsed_s += 0.1
        script.reset_timer(1)
    model, end = ClusterModel([1, 2]), script.start_time + 20
    model.advance_to_wall_time(script.start_time - 1)
    model.enqueue_event_source_items(
        [make_batch(id, [e for e in script.events if e["node"] == id], end, False) for id in (1, 2)]
    )
    model.advance_to_wall_time(end, budget_s=0)
    assert model.event_replay_lag_s > 15
    assert model.now - model.node(1).timer_started < 0.1
    for _ in range(250):
        model.advance_to_wall_time(end, budget_s=0)
    assert model.event_replay_lag_s == 0
    assert model.now == pytest.approx(end - DISPLAY_DELAY_S)


def test_model_keeps_up_at_one_frame_per_second(monkeypatch: pytest.MonkeyPatch) -> None:
    """At 500 events per second and 1 ms of CPU time per 64 events, a fixed 8 ms per frame would never catch up."""
    script, work = EventScript(members=[1]), itertools.count()
    script.start(1)
    monkeypatch.setattr(time, "thread_time", lambda: next(work) / 1000)
    model, sent_count = ClusterModel([1]), 0
    model.advance_to_wall_time(script.start_time - 1)
    for _ in range(10):
        for _ in range(500):
            script.elapsed_s += 0.002
            script.reset_timer(1)
        model.enqueue_event_source_items(
            [make_batch(1, script.events[sent_count:], script.start_time + script.elapsed_s, caught_up=False)]
        )
        sent_count = len(script.events)
        model.advance_to_wall_time(script.start_time + script.elapsed_s)
    assert model.event_replay_lag_s < 0.1


def test_sentences_of_killed_leader_precede_its_kill() -> None:
    script = EventScript(members=[1, 2, 3])
    script.start(1, 2, 3)
    script.elect(1, 2, 3)
    for index in range(2, 12):
        script.elapsed_s += 0.05
        script.apply(1, index, index, (f"a{index}", "", "ready"))
    killed_at = script.elapsed_s
    script.elapsed_s += 1.0
    script.elect(2, 3)
    model = build_model(script, NodeConnectionStatus(1, "refusing", script.start_time + killed_at + 0.1))
    texts = [(sentence.node, sentence.text) for sentence in model.sentences]
    killed = texts.index((1, "was killed; its log stays on disk"))
    assert texts[killed - 1] == (1, "applies entries 2 to 11: 10 jobs submitted")
    assert all(node != 1 for node, _ in texts[killed + 1 :])


def test_causes_precede_effects_despite_clock_skew_and_late_batches() -> None:
    script = EventScript(members=[1, 2, 3])
    script.start(1, 2, 3)
    script.elapsed_s = 1.0
    script.elect(1, 2)
    for event in script.events:
        if event["node"] == 2:  # n2's clock is behind, so its vote appears to precede the request
            event["ts"] -= 0.05
    model = ClusterModel(script.members)
    model.advance_to_wall_time(script.start_time - 10)
    for at_s, node in ((1.1, 2), (1.1, 3), (1.5, 1)):  # the candidate's events arrive last
        events = [event for event in script.events if event["node"] == node]
        model.enqueue_event_source_items([make_batch(node, events, script.start_time + at_s, caught_up=False)])
        model.advance_to_wall_time(script.start_time + at_s + DISPLAY_DELAY_S)
    texts = [sentence.text.partition(" ")[0] for sentence in model.sentences if sentence.ts > script.start_time + 0.9]
    assert texts == ["times", "sends", "sees", "votes", "becomes", "appends"]
    assert [each.ts for each in model.sentences] == sorted(each.ts for each in model.sentences)


def test_event_list_stays_current_under_load() -> None:
    script = EventScript(members=[1, 2, 3])
    script.start(1, 2, 3)
    script.elect(1, 2, 3)
    model, sent_count = ClusterModel(script.members), 0
    model.advance_to_wall_time(script.start_time - 10)
    for index in range(2, 1000):
        script.elapsed_s += 0.01
        script.commit(1, index, index - 1, [1, 2, 3])
        script.apply(1, index, index, (f"a{index}", "", "ready"))
        model.enqueue_event_source_items(
            [make_batch(1, script.events[sent_count:], script.start_time + script.elapsed_s, caught_up=False)]
        )
        sent_count = len(script.events)
        model.advance_to_wall_time(script.start_time + script.elapsed_s, budget_s=1)
        if index > 100:
            assert model.sentences[-1].ts > model.now - 0.02
            assert model.sentences[-1].text.startswith("applies entr")
    assert len(model.sentences) < 40
