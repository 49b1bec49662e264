"""Tests of playback: rebuilding past states from the event history, stepping, pausing and changing speed."""

import math
from collections import Counter
from collections.abc import Callable, Iterable

import pytest

from glassraft.events import decode_event
from glassraft.gui.event_sources.base import NodeConnectionStatus
from glassraft.gui.model import event_history
from glassraft.gui.model.cluster_model import DISPLAY_DELAY_S, ClusterModel
from glassraft.gui.model.event_history import EventHistory
from glassraft.gui.model.message_animation import find_message_fates
from glassraft.gui.playback.playback import Playback
from tests.gui.event_streams import MEMBERS, EventScript, build_sample_run, make_batch

FRAME_S = 0.02


def build_playback(script: EventScript, until_s: float, *statuses: NodeConnectionStatus, live: bool = True) -> Playback:
    """Feed the script to a model frame by frame for `until_s` seconds, and return its playback."""
    history = EventHistory()
    model = ClusterModel(MEMBERS, history)
    model.advance_to_wall_time(script.start_time - 10)
    for node in MEMBERS:
        events = [event for event in script.events if event["node"] == node]
        model.enqueue_event_source_items(
            [make_batch(node, events, script.start_time + script.elapsed_s, caught_up=False)]
        )
    model.enqueue_event_source_items(statuses)
    for frame in range(round((until_s + 1) / FRAME_S) + 1):
        model.advance_to_wall_time(script.start_time - 1 + frame * FRAME_S, budget_s=10)
    return Playback(model, history, live=live)


@pytest.fixture
def script() -> EventScript:
    script = build_sample_run()
    script.reset_timer(4)  # n4's last event before it is killed
    return script


@pytest.fixture(params=[event_history.HISTORY_RECORDS_PER_CHUNK, 16, 1], ids=lambda size: f"pieces of {size}")
def playback(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch, script: EventScript) -> Playback:
    monkeypatch.setattr(event_history, "HISTORY_RECORDS_PER_CHUNK", request.param)
    return build_playback(script, 15.0, NodeConnectionStatus(4, "refusing", script.start_time + 12.5))


def node_snapshots(model: ClusterModel) -> dict[int, object]:
    return {
        id: (model.node(id).whole(), model.node_availability(id), model.seconds_since_node_activity(id))
        for id in MEMBERS
    }


@pytest.mark.lengthy
def test_seek_restores_past_state_and_sentences(playback: Playback, script: EventScript) -> None:
    """Seek back and forth, and compare with a model that has applied no later events."""
    for at_s in (14.0, 0.5, 2.95, 7.7, 11.5, 3.0, 13.9, 7.55):
        playback.seek(script.start_time + at_s)
        reference = build_playback(
            script, at_s + DISPLAY_DELAY_S, NodeConnectionStatus(4, "refusing", script.start_time + 12.5)
        ).present
        assert playback.model.now == pytest.approx(reference.now, abs=FRAME_S)
        playback.seek(reference.now)
        assert node_snapshots(playback.model) == node_snapshots(reference), at_s
        assert [each.text for each in playback.event_descriptions()] == [each.text for each in reference.sentences], (
            at_s
        )


def test_kill_is_backdated_to_last_event_of_node(playback: Playback, script: EventScript) -> None:
    states = []
    for at_s in (11.9, 12.0):
        playback.seek(script.start_time + at_s)
        states.append(playback.model.node_availability(4))
    assert states == ["running", "killed"]


def test_late_events_are_shown_at_their_own_timestamps(script: EventScript) -> None:
    """The time, the event list and the state agree, although n1's later events arrived before those of the others."""
    script = EventScript()
    script.start(*MEMBERS)
    script.elapsed_s = 5.0
    script.elect(2, 3)
    script.elapsed_s = 5.5
    script.reset_timer(1)
    history = EventHistory()
    model = ClusterModel(MEMBERS, history)
    model.advance_to_wall_time(script.start_time - 10)
    for node, at_s in ((1, 5.8), (3, 6.0), (4, 6.0), (5, 6.0), (2, 6.1)):
        events = [event for event in script.events if event["node"] == node]
        model.enqueue_event_source_items([make_batch(node, events, script.start_time + at_s, caught_up=False)])
        model.advance_to_wall_time(script.start_time + at_s, budget_s=10)
    playback = Playback(model, history, live=True)
    playback.seek(script.start_time + 5.4)
    assert playback.model.leader is not None
    assert playback.model.leader.id == 2
    texts = []
    for _ in range(6):
        playback.step_to_next_or_previous_event(-1)
        last = playback.event_descriptions()[-1]
        assert playback.model.now == pytest.approx(last.ts, abs=0.01)
        texts.append(last.text.split()[0])
    assert texts == ["appends", "becomes", "votes", "sees", "sends", "times"]


@pytest.mark.sampled(3)
def test_seek_restores_messages_in_flight(playback: Playback, script: EventScript) -> None:
    playback.seek(script.start_time + 12.1)
    animations = playback.model.traffic.animations.values()
    kinds = Counter(animation.flight.kind for animation in animations)
    assert kinds["RequestVote"] == 2, "the two that were received are not drawn, because their effects are visible"
    assert all(
        0 <= animation.travelled_fraction(playback.model.now) < 1
        for animation in animations
        if animation.flight.kind == "RequestVote"
    )


@pytest.mark.thorough
def test_stepping_visits_every_sentence_in_both_directions(playback: Playback) -> None:
    texts = [each.text for each in playback.present.sentences]
    seen = []
    while len(playback.event_descriptions()) > 1:
        playback.step_to_next_or_previous_event(-1)
        seen.append(playback.event_descriptions()[-1].text)
    assert set(texts) - set(seen) <= {texts[-1]}
    assert not playback.is_showing_present
    steps = 0
    while not playback.is_showing_present:
        playback.step_to_next_or_previous_event(1)
        steps += 1
    assert steps >= len(seen) - 1


@pytest.mark.sampled(3)
def test_major_steps_stop_at_elections_new_leaders_and_kills(playback: Playback) -> None:
    assert playback.event_descriptions()[-1].text == "was killed; its log stays on disk"
    seen = []
    for _ in range(3):
        playback.step_to_next_or_previous_event(-1, major_only=True)
        seen.append(playback.event_descriptions()[-1].text.partition(":")[0])
    assert seen == [
        "times out after 11.49 s and becomes a candidate in term 4",
        "becomes leader of term 4, elected by n1, n2 and itself (3 of 5)",
        "times out after 7.19 s and becomes a candidate in term 4",
    ]
    playback.step_to_next_or_previous_event(1, major_only=True)
    playback.step_to_next_or_previous_event(1, major_only=True)
    playback.step_to_next_or_previous_event(1, major_only=True)
    assert playback.event_descriptions()[-1].text == "was killed; its log stays on disk"


@pytest.mark.sampled(3)
def test_step_shows_leader_only_when_vote_replies_arrive(playback: Playback) -> None:
    seen = []
    while "becomes leader of term 4" not in (text := playback.event_descriptions()[-1].text):
        playback.step_to_next_or_previous_event(-1)
    for _ in range(7):
        animations = playback.model.traffic.animations.values()
        positions = [
            (animation.flight.kind, round(animation.travelled_fraction(playback.model.now), 2))
            for animation in animations
        ]
        seen.append((text.split(",")[0], {each for each in positions if "Vote" in each[0]}))
        playback.step_to_next_or_previous_event(-1)
        text = playback.event_descriptions()[-1].text
    (leads, arrived), *before = seen
    assert leads.startswith("becomes leader")
    assert arrived == {("RequestVoteReply", 0.97)}
    asks = next(positions for text, positions in before if text.startswith("sends RequestVote"))
    assert asks == {("RequestVote", 0.44)}


def test_sentences_do_not_change_while_paused(script: EventScript) -> None:
    """Later events of the same kind start a new sentence instead of extending a visible one."""
    script.elapsed_s = 14.0
    for index in range(18, 40):
        script.elapsed_s += 0.02
        script.commit(3, index, index - 1, [1, 2, 3])
        script.apply(3, index, index, (f"a{index}", "", "ready"))
    playback = build_playback(script, 14.4)
    playback.toggle_pause()
    seen = [each.text for each in playback.event_descriptions()]
    assert seen[-1].startswith("applies entries 18 to ")
    playback.present.advance_to_wall_time(script.start_time + 20, budget_s=10)
    assert [each.text for each in playback.event_descriptions()] == seen
    playback.go_to_present()
    assert " to 39: " in playback.event_descriptions()[-1].text
    assert " 18 " not in playback.event_descriptions()[-1].text


def test_playback_holds_at_remark_for_reading_time(script: EventScript) -> None:
    script.elapsed_s = 14.0
    script.write(1, "remark", text="five words, one second long")
    script.elapsed_s = 15.0
    script.reset_timer(1)
    playback = build_playback(script, 16.0)
    playback.seek(script.start_time + 13.9)
    playback.toggle_pause()
    playback.advance_playback_time(0.2)
    assert playback.event_descriptions()[-1].text.startswith("five words")
    times = []
    for _ in range(3):
        playback.advance_playback_time(0.5)
        times.append(round(playback.model.now - script.start_time, 3))
    assert times == [14.1, 14.1, 14.6]


@pytest.mark.sampled(3)
def test_paused_time_is_frozen_while_present_advances(playback: Playback, script: EventScript) -> None:
    playback.toggle_pause()
    timestamp = playback.model.now
    playback.present.advance_to_wall_time(script.start_time + 20)
    playback.advance_playback_time(1.0)
    assert (playback.model.now, playback.is_playing) == (timestamp, False)
    playback.go_to_present()
    assert playback.model.now == pytest.approx(script.start_time + 20 - DISPLAY_DELAY_S)


@pytest.mark.sampled(3)
def test_playback_uses_selected_speed_and_ends_at_present(playback: Playback, script: EventScript) -> None:
    playback.seek(script.start_time + 10)
    playback.toggle_pause()
    playback.advance_playback_time(0.5)
    assert playback.model.now == pytest.approx(script.start_time + 10.5)
    playback.speed = 0.1
    playback.advance_playback_time(1.0)
    assert playback.model.now == pytest.approx(script.start_time + 10.6)
    for _ in range(20):  # An election on the way is played in slow motion.
        playback.advance_playback_time(10.0)
    assert playback.is_showing_present


def test_finished_run_plays_from_start(script: EventScript) -> None:
    playback = build_playback(script, 15.0, live=False)
    playback.toggle_pause()
    assert playback.is_playing
    assert playback.model.now == pytest.approx(script.start_time)


def test_finished_run_shows_node_killed_before_its_restart(script: EventScript) -> None:
    """The event files reveal the kill only when the node's next process starts."""
    killed_at = script.start_time + script.elapsed_s
    script.elapsed_s += 1.0
    script.write(5, "start", pid=77, members=MEMBERS)
    script.elapsed_s += 1.0
    script.reset_timer(5)
    past = build_playback(script, script.elapsed_s + 1.0, live=False)
    states = []
    for timestamp in (killed_at - 0.1, killed_at + 0.5, killed_at + 1.5):
        past.seek(timestamp)
        states.append(past.model.node_availability(5))
    assert states == ["running", "killed", "running"]


def load_recorded_run(script: EventScript) -> Playback:
    """Return the playback of a finished run that is fully loaded."""
    history = EventHistory()
    model = ClusterModel(script.members, history)
    assert model.load_recorded_events(map(decode_event, script.events), budget_s=math.inf)
    return Playback(model, history, live=False)


def make_steady_script(followers: Iterable[int], count: int = 0) -> EventScript:
    """Return a script in which n3 leads for ten seconds and sends `count` entries per second to each follower."""
    script = EventScript(members=[1, 2, 3])
    script.start(1, 2, 3)
    script.elect(3, 1, 2)
    for at in range(1, 11):
        script.elapsed_s = at
        for follower in followers:
            script.replicate(3, follower, count)
    return script


def test_node_with_truncated_file_runs_while_peers_receive_its_messages() -> None:
    script = make_steady_script([1, 2], 1)
    script.events = [event for event in script.events if event["node"] != 3 or event["ts"] < script.start_time + 5]
    assert load_recorded_run(script).present.node_availability(3) == "running"
    script.elapsed_s = 15
    script.reset_timer(1)
    past = load_recorded_run(script)
    states = []
    for at in (6.0, 9.9, 10.1):
        past.seek(script.start_time + at)
        states.append(past.model.node_availability(3))
    assert states == ["running", "running", "killed"]


def test_kill_of_idle_leader_is_dated_to_last_heartbeat() -> None:
    """The leader's only events until its restart are heartbeats."""
    script = make_steady_script([1])
    script.elapsed_s = 12
    script.write(3, "start", pid=77, members=script.members)
    past = load_recorded_run(script)
    [killed] = [each.ts for each in past.present.timelines[3].markers if each.kind == "killed"]
    assert killed == pytest.approx(script.start_time + 10, abs=0.01)


def test_old_events_of_node_discovered_late_can_be_replayed() -> None:
    """The other nodes' event buffers no longer reach back to the time of n5's events."""
    script = EventScript()
    script.start(5)
    script.elapsed_s = 100.0
    script.start(1, 2, 3, 4)
    history = EventHistory()
    model = ClusterModel([1, 2, 3, 4], history)
    end = script.start_time + script.elapsed_s
    for discovered, wall in (([1, 2, 3, 4], end + 1), ([5], end + 2)):
        model.advance_to_wall_time(wall - 0.5)
        model.enqueue_event_source_items(
            [make_batch(id, [e for e in script.events if e["node"] == id], wall, False) for id in discovered]
        )
        model.advance_to_wall_time(wall, budget_s=10)
        model.advance_to_wall_time(wall + 0.5, budget_s=10)
    assert model.start_time == script.start_time
    past = Playback(model, history, live=True)
    for _ in model.sentences:
        past.step_to_next_or_previous_event(-1)
    assert past.model.now == script.start_time
    assert [past.model.node_availability(id) for id in (1, 5)] == ["unknown", "running"]
    past.seek(script.start_time + 50)
    assert past.model.now == script.start_time + 50
    assert past.model.is_node_running(5)


def test_playback_stops_at_oldest_retained_chunk(monkeypatch: pytest.MonkeyPatch, script: EventScript) -> None:
    monkeypatch.setattr(event_history, "HISTORY_RECORDS_PER_CHUNK", 20)
    monkeypatch.setattr(event_history, "MAX_HISTORY_CHUNKS", 3)
    playback = build_playback(script, 15.0)
    actions: list[Callable[[], None]] = [
        lambda: playback.seek(script.start_time),
        lambda: [playback.step_to_next_or_previous_event(-1) for _ in range(60)] and None,
    ]
    for action in actions:
        action()
        assert playback.model.now > script.start_time + 5
        assert playback.model.node(3).term >= 3
        playback.go_to_present()


def test_playback_stays_at_present_if_history_is_empty() -> None:
    history = EventHistory()
    playback = Playback(ClusterModel(MEMBERS, history), history, live=True)
    for action in (
        playback.toggle_pause,
        lambda: playback.step_to_next_or_previous_event(-1),
        lambda: playback.step_to_next_or_previous_event(1),
        lambda: playback.seek(5.0),
    ):
        action()
        assert playback.is_showing_present


def test_animation_ends_at_given_arrival_time(script: EventScript) -> None:
    fates = find_message_fates(map(decode_event, script.events))
    slow = {id: fate._replace(at=fate.at + 0.2) for id, fate in fates.items() if fate.reach == 1}
    finished = build_playback(script, script.elapsed_s + 1.0, live=False)
    played = Playback(finished.present, finished._history, live=False, fates=slow)
    sent = next(event for event in reversed(script.events) if event["event"] == "send" and event["id"] in slow)
    played.seek(sent["ts"] + 0.1)
    animation = played.model.traffic.animations[sent["id"]]
    assert animation.end == pytest.approx(slow[sent["id"]].at)
    assert 0.3 < animation.travelled_fraction(played.model.now) < 0.7
