"""A moment looks the same live, rewound and replayed, and what the window has discarded is shown as unknown."""

import math
import random

import pytest

from glassraft.events import decode_event
from glassraft.explain import get_peer_knowledge, why_not_committed, why_not_leader
from glassraft.gui.controllers import node_and_network_actions as actions
from glassraft.gui.controllers.base import ReadOnlyClusterControls
from glassraft.gui.event_sources.base import RecordedEventSource
from glassraft.gui.model import cluster_model, event_history, role_timeline
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.model.event_history import EventHistory
from glassraft.gui.narration.explanation_popup_text import build_cluster_state
from glassraft.gui.playback.playback import Playback
from tests.gui.drivers import panel_texts
from tests.gui.event_streams import EventScript
from tests.gui.simulated_viewing import KILL_DETECTION_DELAY_S, SLOW_RECORDING, SimulatedViewing, watch_submission
from tests.narration.log_files import save


def limit_history(monkeypatch, chunks, records_per_chunk):
    monkeypatch.setattr(event_history, "MAX_HISTORY_CHUNKS", chunks)
    monkeypatch.setattr(event_history, "HISTORY_RECORDS_PER_CHUNK", records_per_chunk)


def load(events):
    history = EventHistory()
    model = ClusterModel(sorted({event["node"] for event in events}), history)
    assert model.load_recorded_events(map(decode_event, events), budget_s=math.inf)
    return Playback(model, history, live=False)


def start_cluster():
    script = EventScript(members=[1, 2, 3])
    script.start(1, 2, 3)
    script.elect(1, 2, 3)
    return script


def send_heartbeats(script, seconds, *followers):
    for _ in range(seconds):
        script.elapsed_s += 1
        for follower in followers:
            script.replicate(script.leader, follower)


@pytest.fixture
def open_run(open_window, tmp_path):
    def open_run(script):
        driver = open_window(RecordedEventSource(save(script, tmp_path)), script.members)
        driver.wait_until(lambda: driver.window.model.now > script.events[-1]["ts"] - 0.0001)
        driver.wait_for_frames(5)
        return driver

    return open_run


def describe_moment(model):
    state = build_cluster_state(model)
    facts = {}
    for id, node in state.nodes.items():
        facts[id, "state"] = node.whole()
        facts[id, "availability"] = model.node_availability(id)
        facts[id, "role card"] = str(why_not_leader(state, id))
        facts[id, "entry card"] = str(why_not_committed(state, node.last_index, node.last_term, id))
        for peer, known in get_peer_knowledge(state, id).items():
            facts[id, "knows of", peer] = known and (known.term, known.last_index)
    return facts


@pytest.mark.lengthy
def test_moments_are_the_same_live_rewound_and_replayed(monkeypatch):
    limit_history(monkeypatch, chunks=50, records_per_chunk=150)
    monkeypatch.setattr(role_timeline, "MAX_ROLE_SPANS", 4)
    monkeypatch.setattr(cluster_model, "MAX_EVENT_DESCRIPTIONS", 10)
    generator = random.Random(1)
    viewing = watch_submission(2, SLOW_RECORDING)
    moments = {}
    kill_times = set()
    for _ in viewing.frames(viewing.events[-1]["ts"] - viewing.now - 1, frame_s=0.1):
        kill_times |= {each.since for each in viewing.present.statuses.values() if each.state == "refusing"}
        if generator.random() < 0.15:
            moments[viewing.present.now] = describe_moment(viewing.present)
    assert len(kill_times) == 2

    for playback in viewing.playback, load(viewing.events):
        playback.seek(0.0)
        oldest = playback.model.now
        retained = [at for at in moments if at >= oldest]
        assert 20 < len(retained) < len(moments)
        generator.shuffle(retained)
        for at in retained:
            is_kill_unnoticed = any(0 <= at - kill <= KILL_DETECTION_DELAY_S for kill in kill_times)
            playback.seek(at)
            assert is_kill_unnoticed or describe_moment(playback.model) == moments[at]


def run_long_outage():
    """Return a run in which n1 and n3 die after five seconds, and n2 then starts many elections."""
    script = start_cluster()
    send_heartbeats(script, 5, 2, 3)
    for _ in range(30):
        script.elapsed_s += 1
        script.start_election(2)
    return script


def test_timeline_remembers_when_a_node_ran_after_it_has_forgotten_the_roles(monkeypatch):
    monkeypatch.setattr(role_timeline, "MAX_ROLE_SPANS", 8)
    timeline = role_timeline.RoleTimeline()
    timeline.record_role(0, 1, "leader")
    timeline.end_span(2, "killed")
    for second in range(4, 50):
        timeline.record_role(second, second, "candidate")
    assert [timeline.was_alive_at(at) for at in (1, 3, 5)] == [True, False, True]
    for second in range(50, 100):
        timeline.end_span(second, "killed")
        timeline.record_role(second + 0.5, 50, "follower")
    assert len(timeline.spans) == 8


def test_time_before_a_long_outage_is_neither_dead_nor_eventless(monkeypatch, open_run):
    monkeypatch.setattr(role_timeline, "MAX_ROLE_SPANS", 8)
    monkeypatch.setattr(cluster_model, "MAX_EVENT_DESCRIPTIONS", 10)
    script = run_long_outage()
    driver = open_run(script)
    playback = driver.window.playback
    driver.window.change_playback_position(lambda: playback.seek(script.start_time + 3))
    driver.wait_for_frames(5)
    assert all(map(playback.model.is_node_running, script.members))
    assert "the list no longer reaches back to this time" in panel_texts(driver, "tabs")


def test_stepping_stops_at_a_kill_that_has_left_the_list(monkeypatch):
    monkeypatch.setattr(cluster_model, "MAX_EVENT_DESCRIPTIONS", 10)
    script = run_long_outage()
    playback = load(script.events)
    playback.seek(script.start_time + 10)
    playback.step_to_next_or_previous_event(-1, major_only=True)
    assert playback.model.now == pytest.approx(script.start_time + 5, abs=0.1)


def test_sentence_older_than_the_history_has_no_card(monkeypatch, open_run):
    limit_history(monkeypatch, chunks=3, records_per_chunk=20)
    script = start_cluster()
    send_heartbeats(script, 20, 2, 3)
    driver = open_run(script)
    sentence = [each for each in driver.window.model.sentences if each.explain][-1]
    driver.click("tabs", ("said", sentence.serial_number))
    assert driver.window.panels.card is None
    assert "no longer" in driver.window.view.notice


@pytest.mark.parametrize("is_rewound", [False, True])
def test_playback_does_not_continue_from_a_moment_that_has_left_the_history(monkeypatch, is_rewound):
    limit_history(monkeypatch, chunks=3, records_per_chunk=20)
    script = run_long_outage()
    viewing = SimulatedViewing(script.events, script.start_time + 1)
    viewing.wait(2)
    if is_rewound:
        viewing.playback.seek(script.start_time + 2)
    else:
        viewing.playback.toggle_pause()
    viewing.wait(35)
    viewing.playback.toggle_pause()
    viewing.wait(0.1)
    assert viewing.playback.model is viewing.present


@pytest.mark.parametrize("has_later_file", [False, True])
def test_leader_is_not_called_down_before_its_oldest_file(open_run, has_later_file):
    script = start_cluster()
    send_heartbeats(script, 10, 2, 3)
    kept_from = script.start_time + 6 if has_later_file else math.inf
    script.events = [each for each in script.events if each["node"] != 1 or each["ts"] > kept_from]
    window = open_run(script).window
    window.playback.seek(script.start_time + 3)
    window.select_node(1)
    window.explain_selected_node()
    assert window.panels.card is None
    assert "events of n1 are missing" in window.view.notice


@pytest.mark.parametrize("was_running", [False, True])
def test_node_is_unknown_before_its_restart_only_if_a_peer_has_heard_from_it(was_running):
    script = EventScript(members=[1, 2, 3])
    script.start(1, 2, 3)
    script.elect(1, 2)
    send_heartbeats(script, 3, 3 if was_running else 2)
    script.events = [each for each in script.events if each["node"] != 3]
    script.start(3)
    viewing = SimulatedViewing(script.events, script.start_time + 4)
    viewing.wait(2)
    viewing.playback.seek(script.start_time + 2)
    assert viewing.playback.model.is_state_unknown(3) == was_running


@pytest.mark.parametrize(("dead", "other"), [(1, 3), (3, 1)], ids=["leader", "follower"])
def test_node_that_was_killed_and_removed_is_down(dead, other):
    script = start_cluster()
    script.elect(2, other)
    script.write(2, "membership", index=1, members=[2, other], learners=[])
    send_heartbeats(script, 5, other)
    model = load(script.events).model
    assert model.node_availability(dead) == "outside"
    assert why_not_leader(build_cluster_state(model), dead).conclusion == f"n{dead} is down."


def test_restarted_node_knows_nothing_about_its_peers():
    script = start_cluster()
    script.start(2)
    playback = load(script.events)
    playback.seek(math.inf)
    assert get_peer_knowledge(build_cluster_state(playback.model), 2) == {1: None, 3: None}


def test_opening_a_log_does_not_end_a_rewind(tmp_path):
    script = run_long_outage()
    playback = load(script.events)
    playback.seek(script.start_time + 3)
    controls = ReadOnlyClusterControls("recorded", save(script, tmp_path))
    runner = actions.UserActionRunner(controls, playback.present, playback.skip_to_present)
    runner._open_log = lambda id: "opened"
    assert runner.can_run_on_node(actions.OPEN_NODE_EVENT_LOG_ACTION, 1)[0]
    runner.run_on_node(actions.OPEN_NODE_EVENT_LOG_ACTION, 1)
    assert not playback.is_showing_present
