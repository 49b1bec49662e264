"""Tests of playback: rebuilding past states from the event history, stepping, pausing and changing speed."""

import math
from collections import Counter
from collections.abc import Callable, Iterable

import pytest

from glassraft.gui.event_sources.base import EventBatch, NodeStatus
from glassraft.gui.state import event_history as tapes
from glassraft.gui.state.event_history import EventHistory
from glassraft.gui.state.message_animation import find_arrival_times
from glassraft.gui.state.model import Model
from glassraft.gui.state.playback import Playback
from tests.gui.event_streams import MEMBERS, Script, story

FRAME_S = 0.02


def watch(script: Script, until_s: float, *standings: NodeStatus, live: bool = True) -> Playback:
    """Feed the script to a model frame by frame for `until_s` seconds, and return its playback."""
    history = EventHistory()
    model = Model(MEMBERS, history)
    model.advance(script.zero - 10)
    for node in MEMBERS:
        events = [event for event in script.events if event["node"] == node]
        model.enqueue([EventBatch(node, events, script.zero + script.at, caught_up=False)])
    model.enqueue(standings)
    for frame in range(round((until_s + 1) / FRAME_S) + 1):
        model.advance(script.zero - 1 + frame * FRAME_S, budget_s=10)
    return Playback(model, history, live=live)


@pytest.fixture
def script() -> Script:
    script = story()
    script.timer(4)  # n4's last event before it is killed
    return script


@pytest.fixture(params=[tapes.CHUNK_SIZE, 16, 1], ids=lambda size: f"pieces of {size}")
def watched(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch, script: Script) -> Playback:
    monkeypatch.setattr(tapes, "CHUNK_SIZE", request.param)
    return watch(script, 15.0, NodeStatus(4, "refusing", script.zero + 12.5))


def facts(model: Model) -> dict[int, object]:
    return {id: (model.node(id).whole(), model.node_state(id), model.seconds_since_activity(id)) for id in MEMBERS}


def test_a_past_moment_is_as_it_was_then(watched: Playback, script: Script) -> None:
    """Seek back and forth, and compare with a model that has applied no later events."""
    for at_s in (14.0, 0.5, 2.95, 7.7, 11.5, 3.0, 13.9, 7.55):
        watched.seek(script.zero + at_s)
        then = watch(script, at_s + 0.18, NodeStatus(4, "refusing", script.zero + 12.5)).present
        assert watched.model.now == pytest.approx(then.now, abs=FRAME_S)
        watched.seek(then.now)
        assert facts(watched.model) == facts(then), at_s
        assert [each.text for each in watched.sentences()] == [each.text for each in then.sentences], at_s


def test_a_node_is_killed_when_it_was_last_heard_though_that_is_found_out_later(
    watched: Playback, script: Script
) -> None:
    states = []
    for at_s in (11.9, 12.0):
        watched.seek(script.zero + at_s)
        states.append(watched.model.node_state(4))
    assert states == ["running", "killed"]


def test_what_comes_in_late_is_shown_at_its_own_time(script: Script) -> None:
    """The time, the event list and the state agree, although n1's later events arrived before those of the others."""
    script = Script()
    script.start(*MEMBERS)
    script.at = 5.0
    script.elect(2, 3)
    script.at = 5.5
    script.timer(1)
    history = EventHistory()
    model = Model(MEMBERS, history)
    model.advance(script.zero - 10)
    for node, at_s in ((1, 5.8), (3, 6.0), (4, 6.0), (5, 6.0), (2, 6.1)):
        events = [event for event in script.events if event["node"] == node]
        model.enqueue([EventBatch(node, events, script.zero + at_s, caught_up=False)])
        model.advance(script.zero + at_s, budget_s=10)
    watched = Playback(model, history, live=True)
    watched.seek(script.zero + 5.4)
    assert watched.model.leader is not None
    assert watched.model.leader.id == 2
    told = []
    for _ in range(6):
        watched.step(-1)
        last = watched.sentences()[-1]
        assert watched.model.now == pytest.approx(last.ts, abs=0.01)
        told.append(last.text.split()[0])
    assert told == ["begins", "has", "votes", "hears", "asks", "heard"]


def test_messages_are_on_their_way_as_they_were(watched: Playback, script: Script) -> None:
    watched.seek(script.zero + 12.1)
    glides = watched.model.traffic.animations.values()
    kinds = Counter(glide.flight.kind for glide in glides)
    assert kinds["RequestVote"] == 4
    assert all(0 <= glide.progress(watched.model.now) < 1 for glide in glides if glide.flight.kind == "RequestVote")


def test_steps_go_through_all_that_happened_and_back(watched: Playback) -> None:
    told = [each.text for each in watched.present.sentences]
    seen = []
    while len(watched.sentences()) > 1:
        watched.step(-1)
        seen.append(watched.sentences()[-1].text)
    assert set(told) - set(seen) <= {told[-1]}
    assert not watched.is_present
    steps = 0
    while not watched.is_present:
        watched.step(1)
        steps += 1
    assert steps >= len(seen) - 1


def test_turns_are_elections_leaders_and_nodes_that_come_or_go(watched: Playback) -> None:
    assert watched.sentences()[-1].text == "was killed; its log stays on disk"
    seen = []
    for _ in range(3):
        watched.step(-1, major_only=True)
        seen.append(watched.sentences()[-1].text.partition(":")[0])
    assert seen == [
        "heard no leader for 11.49 s, so it starts an election in term 4",
        "has the votes of n1, n2 and itself",
        "heard no leader for 7.19 s, so it starts an election in term 4",
    ]
    watched.step(1, major_only=True)
    watched.step(1, major_only=True)
    watched.step(1, major_only=True)
    assert watched.sentences()[-1].text == "was killed; its log stays on disk"


def test_a_step_shows_a_leader_only_after_its_requests_have_arrived(watched: Playback) -> None:
    seen = []
    while "so it leads term 4" not in (text := watched.sentences()[-1].text):
        watched.step(-1)
    for _ in range(7):
        glides = watched.model.traffic.animations.values()
        shares = [(glide.flight.kind, round(glide.progress(watched.model.now), 2)) for glide in glides]
        seen.append((text.split(",")[0], {each for each in shares if "Vote" in each[0]}))
        watched.step(-1)
        text = watched.sentences()[-1].text
    (leads, arrived), *before = seen
    assert leads.startswith("has the votes of n1")
    assert arrived == {("RequestVoteReply", 0.97)}
    asks = next(shares for text, shares in before if text.startswith("asks"))
    assert asks == {("RequestVote", 0.5)}


def test_what_is_seen_stays_as_it_is_while_time_stands(script: Script) -> None:
    """Later events of the same kind start a new sentence instead of extending a visible one."""
    script.at = 14.0
    for index in range(18, 40):
        script.at += 0.02
        script.commit(3, index, index - 1, [1, 2, 3])
        script.apply(3, index, index, (f"a{index}", "", "ready"))
    watched = watch(script, 14.4)
    watched.toggle_pause()
    seen = [each.text for each in watched.sentences()]
    assert seen[-1].startswith("runs entries 18 to ")
    watched.present.advance(script.zero + 20, budget_s=10)
    assert [each.text for each in watched.sentences()] == seen
    watched.go_to_present()
    assert " to 39: " in watched.sentences()[-1].text
    assert " 18 " not in watched.sentences()[-1].text


def test_a_remark_can_be_read_before_time_goes_on(script: Script) -> None:
    script.at = 14.0
    script.write(1, "remark", text="five words, one second long")
    script.at = 15.0
    script.timer(1)
    watched = watch(script, 16.0)
    watched.seek(script.zero + 13.9)
    watched.toggle_pause()
    watched.advance(0.2)
    assert watched.sentences()[-1].text.startswith("five words")
    moments = []
    for _ in range(3):
        watched.advance(0.5)
        moments.append(round(watched.model.now - script.zero, 3))
    assert moments == [14.1, 14.1, 14.6]


def test_time_stands_still_while_the_present_goes_on(watched: Playback, script: Script) -> None:
    watched.toggle_pause()
    moment = watched.model.now
    watched.present.advance(script.zero + 20)
    watched.advance(1.0)
    assert (watched.model.now, watched.is_playing) == (moment, False)
    watched.go_to_present()
    assert watched.model.now == pytest.approx(script.zero + 20, abs=0.2)


def test_the_past_is_played_at_any_speed_and_ends_in_the_present(watched: Playback, script: Script) -> None:
    watched.seek(script.zero + 10)
    watched.toggle_pause()
    watched.advance(0.5)
    assert watched.model.now == pytest.approx(script.zero + 10.5)
    watched.cycle_speed()
    watched.cycle_speed()
    watched.advance(1.0)
    assert watched.model.now == pytest.approx(script.zero + 10.6)
    watched.advance(100.0)
    assert watched.is_present


def test_a_finished_run_is_played_from_its_beginning(script: Script) -> None:
    watched = watch(script, 15.0, live=False)
    watched.toggle_pause()
    assert watched.is_playing
    assert watched.model.now == pytest.approx(script.zero)


def test_in_a_finished_run_a_node_is_killed_when_it_was(script: Script) -> None:
    """The event files reveal the kill only when the node's next process starts."""
    killed_at = script.zero + script.at
    script.at += 1.0
    script.write(5, "start", pid=77, members=MEMBERS)
    script.at += 1.0
    script.timer(5)
    past = watch(script, script.at + 1.0, live=False)
    states = []
    for moment in (killed_at - 0.1, killed_at + 0.5, killed_at + 1.5):
        past.seek(moment)
        states.append(past.model.node_state(5))
    assert states == ["running", "killed", "running"]


def recorded(script: Script) -> Playback:
    """Return the playback of a finished run that is fully loaded."""
    history = EventHistory()
    model = Model(script.members, history)
    assert model.load_events(iter(script.events), budget_s=math.inf)
    return Playback(model, history, live=False)


def led_by_3(followers: Iterable[int], count: int = 0) -> Script:
    """Return a script in which n3 leads for ten seconds and sends `count` entries per second to each follower."""
    script = Script(members=[1, 2, 3])
    script.start(1, 2, 3)
    script.elect(3, 1, 2)
    for at in range(1, 11):
        script.at = at
        for follower in followers:
            script.replicate(3, follower, count)
    return script


def test_a_node_whose_file_ends_early_was_not_killed_while_others_heard_it() -> None:
    script = led_by_3([1, 2], 1)
    script.events = [event for event in script.events if event["node"] != 3 or event["ts"] < script.zero + 5]
    assert recorded(script).present.node_state(3) == "running"
    script.at = 15
    script.timer(1)
    past = recorded(script)
    states = []
    for at in (6.0, 9.9, 10.1):
        past.seek(script.zero + at)
        states.append(past.model.node_state(3))
    assert states == ["running", "running", "killed"]


def test_a_leader_without_work_is_killed_when_it_was_last_heard() -> None:
    """The leader's only events until its restart are heartbeats."""
    script = led_by_3([1])
    script.at = 12
    script.write(3, "start", pid=77, members=script.members)
    past = recorded(script)
    [killed] = [each.ts for each in past.present.timelines[3].markers if each.kind == "killed"]
    assert killed == pytest.approx(script.zero + 10, abs=0.01)


def test_what_a_node_tells_of_that_is_met_later_can_be_seen_again_though_it_came_first() -> None:
    """The other nodes' event buffers no longer reach back to the time of n5's events."""
    script = Script()
    script.start(5)
    script.at = 100.0
    script.start(1, 2, 3, 4)
    history = EventHistory()
    model = Model([1, 2, 3, 4], history)
    end = script.zero + script.at
    for met, wall in (([1, 2, 3, 4], end + 1), ([5], end + 2)):
        model.advance(wall - 0.5)
        model.enqueue([EventBatch(id, [e for e in script.events if e["node"] == id], wall, False) for id in met])
        model.advance(wall, budget_s=10)
        model.advance(wall + 0.5, budget_s=10)
    assert model.start_time == script.zero
    past = Playback(model, history, live=True)
    for _ in model.sentences:
        past.step(-1)
    assert past.model.now == script.zero
    assert [past.model.node_state(id) for id in (1, 5)] == ["unknown", "running"]
    past.seek(script.zero + 50)
    assert past.model.now == script.zero + 50
    assert past.model.is_running(5)


def test_what_is_too_long_ago_is_forgotten(monkeypatch: pytest.MonkeyPatch, script: Script) -> None:
    monkeypatch.setattr(tapes, "CHUNK_SIZE", 20)
    monkeypatch.setattr(tapes, "MAX_CHUNKS", 3)
    watched = watch(script, 15.0)
    ways: list[Callable[[], None]] = [
        lambda: watched.seek(script.zero),
        lambda: [watched.step(-1) for _ in range(60)] and None,
    ]
    for way in ways:
        way()
        assert watched.model.now > script.zero + 5
        assert watched.model.node(3).term >= 3
        watched.go_to_present()


def test_before_anything_has_happened_there_is_no_past() -> None:
    history = EventHistory()
    watched = Playback(Model(MEMBERS, history), history, live=True)
    for way in (watched.toggle_pause, lambda: watched.step(-1), lambda: watched.step(1), lambda: watched.seek(5.0)):
        way()
        assert watched.is_present


def test_messages_of_a_scenario_arrive_when_they_were_received(script: Script) -> None:
    arrivals = find_arrival_times(script.events)
    slow = {id: at + 0.2 for id, at in arrivals.items()}
    finished = watch(script, script.at + 1.0, live=False)
    played = Playback(finished.present, finished._history, live=False, arrival_times=slow)
    sent = next(event for event in reversed(script.events) if event["event"] == "send" and event["id"] in slow)
    played.seek(sent["ts"] + 0.1)
    glide = played.model.traffic.animations[sent["id"]]
    assert glide.start + glide.duration_s == pytest.approx(slow[sent["id"]])
    assert 0.3 < glide.progress(played.model.now) < 0.7
