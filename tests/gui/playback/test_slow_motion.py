"""Tests that the window shows elections in causal order and in slow motion, and then catches up with the cluster."""

import math
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import pairwise

import pytest

from glassraft.events import MessageRecord, decode_event
from glassraft.gui.drawing.shapes import Arc, Text
from glassraft.gui.event_sources.base import NodeConnectionStatus
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.model.event_history import EventHistory
from glassraft.gui.playback.playback import MAX_LAG_S, Playback
from tests.gui.event_streams import MEMBERS, EventScript
from tests.gui.simulated_viewing import JOB_RECORDING, PRE_VOTE_RECORDING, SimulatedViewing, watch_leader_kill

FRAME_S = 0.05
ELECTION_AT_S = 3.0


@dataclass(frozen=True)
class Frame:
    """What the display list of the Cluster panel shows in one frame, and the displayed terms and log lengths."""

    keys: frozenset[str]
    texts: dict[str, str]
    arcs: dict[str, float]
    messages: list[MessageRecord]
    terms: dict[int, int]
    log_ends: dict[int, int]

    def shows(self, kind: str, *, pre_vote: bool = False) -> bool:
        return any((each.kind, bool(each.fields.get("pre_vote"))) == (kind, pre_vote) for each in self.messages)


def capture(viewing: SimulatedViewing) -> Frame:
    model = viewing.playback.model
    shapes = viewing.draw("cluster", viewing.panel_boxes()["cluster"], lambda text, font: 6.0 * len(text)).shapes
    ids = {shape.key.split()[1] for shape in shapes if shape.key.startswith("m ")}
    return Frame(
        frozenset(shape.key for shape in shapes),
        {shape.key: shape.text for shape in shapes if isinstance(shape, Text)},
        {shape.key: shape.fraction for shape in shapes if isinstance(shape, Arc)},
        [model.traffic.animations[id].flight for id in ids],
        {id: model.node(id).term for id in model.node_ids},
        {id: model.node(id).last_index for id in model.node_ids},
    )


def watch(viewing: SimulatedViewing, duration_s: float) -> list[Frame]:
    return [capture(viewing) for _ in viewing.frames(duration_s, FRAME_S)]


def election_stages(frames: list[Frame], winner: int) -> dict[str, int]:
    """Return the number of the first frame that shows each stage of an election, for the stages that occur."""

    def stages(frame: Frame) -> Iterator[tuple[str, bool]]:
        yield "timeout", "slow motion" in frame.keys and frame.arcs.get(f"n{winner} timer", 0.0) < 0.02
        yield "PreVote", frame.shows("RequestVote", pre_vote=True)
        yield "PreVote reply", frame.shows("RequestVoteReply", pre_vote=True)
        yield "candidate", f"n{winner} pip 0" in frame.keys
        yield "RequestVote", frame.shows("RequestVote")
        yield "vote", frame.shows("RequestVoteReply")
        yield "leader", f"n{winner} crown" in frame.keys
        yield "AppendEntries", any((each.kind, each.src) == ("AppendEntries", winner) for each in frame.messages)

    first: dict[str, int] = {}
    for number, frame in enumerate(frames):
        first |= {stage: number for stage, is_shown in stages(frame) if is_shown and stage not in first}
    return first


def assert_stages(frames: list[Frame], winner: int, *, pre_vote: bool = False) -> None:
    """Assert that the stages of an election appear in order, each at least 0.4 s after the one before."""
    first = election_stages(frames, winner)
    preparation = ["PreVote", "PreVote reply"] if pre_vote else []
    assert list(first) == ["timeout", *preparation, "candidate", "RequestVote", "vote", "leader", "AppendEntries"]
    assert all((later - earlier) * FRAME_S >= 0.4 for earlier, later in pairwise(first.values())), first


def make_script() -> EventScript:
    """Return a script in which n1 was elected before the window opened, up to the time of the next election."""
    script = EventScript()
    script.start(*MEMBERS)
    script.elect(1, 2, 3, 4, 5)
    for follower in (2, 3, 4, 5):
        script.replicate(1, follower, 1, "noop")
    script.commit(1, 1, 0)
    script.elapsed_s = ELECTION_AT_S
    return script


def elect(script: EventScript, winner: int) -> None:
    """Add an election without PreVote, up to the winner's first commit."""
    voters = [id for id in (2, 3, 4) if id != winner]
    script.elect(winner, *voters)
    for voter in voters:
        script.replicate(winner, voter, 1, "noop")
    script.commit(winner, script.last_indexes[winner], 1)


def open_window(script: EventScript, *statuses: NodeConnectionStatus) -> SimulatedViewing:
    """Return a view of the script's cluster, in which n1 is killed a second before `ELECTION_AT_S`."""
    kill = NodeConnectionStatus(1, "refusing", script.start_time + ELECTION_AT_S - 1)
    viewing = SimulatedViewing(script.events, script.start_time + 1, [kill, *statuses])
    viewing.wait(ELECTION_AT_S - 1)
    return viewing


@pytest.fixture
def viewing() -> SimulatedViewing:
    script = make_script()
    elect(script, 2)
    return open_window(script)


@pytest.fixture(scope="module")
def leader_kill() -> tuple[list[Frame], int]:
    """Return the frames of a real leader's kill, and the ID of its successor."""
    viewing = watch_leader_kill(0.0)
    frames = watch(viewing, 8.0)  # Until just before the recording's next job.
    assert viewing.present.leader is not None
    return frames, viewing.present.leader.id


@pytest.mark.thorough
def test_real_election_is_drawn_in_causal_order(leader_kill: tuple[list[Frame], int]) -> None:
    assert_stages(*leader_kill)


@pytest.mark.thorough
def test_real_election_with_pre_vote_is_drawn_in_causal_order_and_the_legend_names_it(leader_kill) -> None:
    viewing = watch_leader_kill(0.0, PRE_VOTE_RECORDING)
    frames = watch(viewing, 14.0)
    assert_stages(frames, viewing.present.leader.id, pre_vote=True)
    assert "PreVote" in frames[0].texts.values()
    assert "PreVote" not in leader_kill[0][0].texts.values()


@pytest.mark.thorough
def test_term_and_log_change_only_when_a_drawn_message_arrives(leader_kill: tuple[list[Frame], int]) -> None:
    frames, winner = leader_kill
    changes = []
    for before, after in pairwise(
        frame for frame in frames if "slow motion" in frame.texts.get("slow motion text", "")
    ):
        remaining = {each.id for each in after.messages}
        arrived = {(each.kind, each.dst) for each in before.messages if each.id not in remaining}
        for id in set(MEMBERS) - {winner}:
            changes += [("RequestVote", id)] * (before.terms[id] != after.terms[id])
            changes += [("AppendEntries", id)] * (before.log_ends[id] != after.log_ends[id])
            assert before.terms[id] == after.terms[id] or ("RequestVote", id) in arrived
            assert before.log_ends[id] == after.log_ends[id] or ("AppendEntries", id) in arrived
    assert len(changes) == 6


@pytest.mark.thorough
def test_badge_shows_slow_motion_and_catching_up_and_then_disappears() -> None:
    frames = watch(watch_leader_kill(0.5, JOB_RECORDING), 10.0)
    badges = [frame.texts.get("slow motion text", "").partition(" · ")[0] for frame in frames]
    assert [after for before, after in pairwise(badges) if before != after] == ["slow motion", "catching up", ""]


def test_election_without_pre_vote_is_drawn_in_causal_order(viewing: SimulatedViewing) -> None:
    assert_stages(watch(viewing, 14.0), 2)
    assert viewing.playback.model is viewing.present


def test_election_before_the_window_opened_is_not_replayed_unless_the_window_asks() -> None:
    assert open_window(make_script()).playback.lag_s is None


def test_actions_see_the_present_while_the_view_lags(viewing: SimulatedViewing) -> None:
    viewing.wait(1.0)
    assert viewing.playback.model.leader is None
    assert viewing.present.leader is not None
    assert viewing.playback.is_showing_present, "the window permits actions"
    assert viewing.playback.event_descriptions()[-1].ts <= viewing.playback.model.now


def test_kill_during_slow_motion_is_shown_after_the_election() -> None:
    script = make_script()
    elect(script, 2)
    script.elapsed_s += 1
    script.reset_timer(2)
    viewing = open_window(script, NodeConnectionStatus(2, "refusing", script.start_time + script.elapsed_s))
    assert_stages(watch(viewing, 14.0), 2)
    assert viewing.playback.model.node_availability(2) == "killed"


def test_kill_that_is_detected_after_the_election_began_is_shown() -> None:
    script = make_script()
    elect(script, 2)
    viewing = open_window(script, NodeConnectionStatus(5, "refusing", script.start_time + ELECTION_AT_S + 0.3))
    viewing.wait(1.5)
    assert viewing.playback.is_in_slow_motion
    assert viewing.playback.model.node_availability(5) == "killed"


def test_pause_freezes_slow_motion_and_resuming_continues_it(viewing: SimulatedViewing) -> None:
    frames = watch(viewing, 1.5)
    viewing.playback.toggle_pause()
    paused = watch(viewing, 3.0)
    assert paused[0].texts.pop("slow motion text") == "paused · 1 s behind"
    assert paused[-1].texts.pop("slow motion text") == "paused · 4 s behind"
    assert paused[0] == paused[-1]
    assert paused[0].messages
    assert not viewing.playback.is_showing_present
    viewing.playback.toggle_pause()
    assert_stages(frames + watch(viewing, 8.0), 2)


def test_going_to_present_skips_the_rest_of_the_election(viewing: SimulatedViewing) -> None:
    viewing.wait(0.5)
    viewing.playback.go_to_present()
    frames = watch(viewing, 1.0)
    assert all("n2 crown" in frame.keys and not frame.shows("RequestVote") for frame in frames)


def test_rewinding_replays_the_election_in_slow_motion(viewing: SimulatedViewing) -> None:
    viewing.wait(2.0)
    viewing.playback.seek(viewing.playback.model.now - 0.5)
    viewing.playback.toggle_pause()
    assert_stages(watch(viewing, 8.0), 2)


def test_seeking_past_an_election_draws_no_delivered_votes(viewing: SimulatedViewing) -> None:
    viewing.wait(2.0)
    viewing.playback.seek(viewing.playback.model.now + 0.3)
    frame = capture(viewing)
    assert "n2 crown" in frame.keys
    assert not frame.shows("RequestVote")


def test_recorded_run_plays_its_election_in_slow_motion(viewing: SimulatedViewing) -> None:
    script, history = make_script(), EventHistory()
    elect(script, 2)
    script.elapsed_s += 1
    script.reset_timer(2)
    model = ClusterModel(MEMBERS, history)
    model.load_recorded_events(map(decode_event, script.events), budget_s=math.inf)
    viewing.playback = Playback(model, history, live=False)
    viewing.playback.seek(script.start_time + ELECTION_AT_S - 0.2)
    viewing.playback.toggle_pause()
    assert_stages(watch(viewing, 10.0), 2)
    assert viewing.playback.is_showing_present


def test_endless_retries_are_not_slowed_but_the_one_that_wins_is() -> None:
    script = make_script()
    for _ in range(20):
        script.start_election(2)
        script.send_message(2, 3, "RequestVote", last=[1, 1])
        script.send_message(3, 2, "RequestVoteReply", granted=False)
        script.elapsed_s += 1.0
    elect(script, 2)
    viewing = open_window(script)
    lags = [viewing.playback.lag_s for _ in viewing.frames(19.9)]
    assert any(lags[:100])
    assert not any(lags[250:])
    viewing.wait(0.26)
    viewing.present.traffic.animations.clear()  # The last retry's messages.
    first = election_stages(watch(viewing, 10.0), 2)
    assert first["RequestVote"] < first["vote"] < first["leader"] < first["AppendEntries"]


@pytest.mark.thorough
def test_lag_is_bounded_while_leaders_keep_changing() -> None:
    script = make_script()
    for number in range(60):
        elect(script, 2 + number % 3)
        script.elapsed_s += 0.7
    viewing = open_window(script)
    lags = [viewing.playback.lag_s or 0.0 for _ in viewing.frames(70.0, FRAME_S)]
    assert max(lags) <= MAX_LAG_S
    assert viewing.playback.model is viewing.present


@pytest.mark.thorough
def test_busy_cluster_is_skipped_instead_of_replayed_after_the_election() -> None:
    script = make_script()
    elect(script, 2)
    script.elapsed_s += 0.5
    for _ in range(1500):
        script.replicate(2, 3, 1)
    viewing = open_window(script)
    frames = watch(viewing, 10.0)
    assert_stages(frames, 2)
    assert len({frame.log_ends[3] for frame in frames}) <= 5
    assert frames[-1].log_ends[3] == script.last_indexes[3]
