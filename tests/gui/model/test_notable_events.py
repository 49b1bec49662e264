"""The simple view lists past events in place of a submission's steps. tests/truth checks that they are true."""

from dataclasses import replace

import pytest

from glassraft.events import decode_event
from glassraft.gui.drawing.shapes import Text
from glassraft.gui.event_sources.base import NodeConnectionStatus
from glassraft.gui.narration.submission_steps import FINISHED_STEPS_DISPLAY_S
from glassraft.gui.scene.simple import simple_view
from glassraft.gui.statements.event_ranking import rank_events, shorten
from glassraft.narration.history_position import HistoryPosition
from glassraft.site.app.summary_text import describe_summary
from tests.gui.scripted_runs import (
    CHECK_QUORUM,
    DENIED,
    FINISHED_JOB,
    FIVE_NODES,
    LOST_AND_RETRIED,
    ONE_CUT_LINK,
    read_after,
    show,
)
from tests.gui.simulated_viewing import watch_leader_kill
from tests.gui.text_fit import find_text_problems

EXPIRY = "take w n1; wait 3; heartbeat n1"
ISOLATED = "n1 was isolated from the network."
FAILOVER = f"{FIVE_NODES}; crash n1; timeout n2; restart n1; heartbeat n2"


def list_events(script):
    return [event.text for event in show(script).notable_events]


@pytest.mark.parametrize(
    ("script", "expected"),
    [
        (f"{FIVE_NODES}; {FINISHED_JOB}", []),
        (
            DENIED,
            [
                "A partition cut off n4 and n5 from the others.",
                "n1 was killed.",
                "The partition of n4 and n5 ended.",
                "n2 and n3 denied n4 a vote: n4's log was behind.",
            ],
        ),
        (
            f"{FIVE_NODES}; crash n2; propose n1 x; take w n1; restart n2; heartbeat n1",
            [
                "n2 was killed.",
                "n2 restarted as a follower, as every node does.",
                "n2 caught up: n1 sent it entries 2 to 3.",
            ],
        ),
        (
            f"{FIVE_NODES}; transfer n1 n2",
            [
                "n1 began to transfer its leadership to n2.",
                "n1 stepped down in a leadership transfer.",
                "n2 was elected leader of term 2, replacing n1.",
            ],
        ),
        (f"{CHECK_QUORUM}; heartbeat n1; crash n1; timeout n2", ["n1 was killed."]),
        (f"{FIVE_NODES}; remove n1 n2", ["n2 was removed from the cluster, which left 4 voters."]),
        (f"{FIVE_NODES}; cut n1; remove n1 n2", [ISOLATED]),
        (f"{FIVE_NODES}; heal", []),
        (f"{FIVE_NODES}; cut n1; heal; cut n1", [ISOLATED, "n1's isolation ended.", ISOLATED]),
        (f"{FIVE_NODES}; cut n1 -> n2; heal", ["The network was cut from n1 to n2.", "The cut from n1 to n2 ended."]),
        (
            f"{FIVE_NODES}; cut n2; timeout n2; timeout n2; heal",
            ["n2 was isolated from the network.", "n2's isolation ended; its term had risen to 3."],
        ),
        (
            f"{FIVE_NODES}; cut n1; crash n1 n2; restart n1",
            [ISOLATED, "n1 and n2 were killed.", "n1 restarted as a follower, as every node does."],
        ),
        (f"{FIVE_NODES}; pause n2; resume n2", ["n2 stopped responding.", "n2 responded again."]),
        (
            f"{FIVE_NODES}; cut n4; cut n5; propose n1 x; heal; heartbeat n1",
            [
                "n4 and n5 were isolated from the network.",
                "The isolation of n4 and n5 ended.",
                "n4 and n5 caught up with n1's log.",
            ],
        ),
        (
            f"{FIVE_NODES}; crash n5; propose n1 x; {EXPIRY}; {EXPIRY}",
            ["n5 was killed.", "No worker renewed the lease on job x, so it expired."],
        ),
        (
            f"{ONE_CUT_LINK}; crash n5; run 3",
            [
                "The network was cut between n1 and n2.",
                "n3, n4 and n5 denied n2 a vote: they still had a leader.",
                "n5 was killed.",
            ],
        ),
    ],
)
def test_notable_events_are_listed_once_and_in_order(script, expected):
    assert list_events(script) == expected


def test_elections_of_an_isolated_leader_do_not_displace_its_step_down():
    events = list_events(f"{CHECK_QUORUM}; cut n1; run 6")
    assert "n1 stepped down: no reply from n2, n3, n4 and n5, so no majority." in events
    assert len(events) == 3


@pytest.mark.parametrize(("interval_s", "places"), [(2, ["n2 and n3"]), (4, ["n2", "n3"])])
def test_delays_share_a_line_only_if_they_begin_close_together(interval_s, places):
    model = show(FIVE_NODES).model
    for id in (2, 3):
        at = model.now + id * interval_s
        header = {"event": "links", "node": id, "term": 1, "ts": at, "seq": model.node(id).last_seq + 1}
        model.apply_history_item(at, decode_event({**header, "cut": [], "ways": [[1, id, 300, 0]]}), animate=False)
    texts = [event.text for event in model.notable_events.list_latest()]
    assert texts == [f"A delay of 300 ms began from n1 to {place}." for place in places]


def test_isolation_is_named_even_if_its_first_report_arrives_last():
    model = show(FIVE_NODES).model
    start = model.now
    for id, delay_s, peers in [(2, 1.1, [4]), (4, 1.0, [1, 2, 3, 5])]:
        at = start + delay_s
        model.position = HistoryPosition(at, id)
        header = {"event": "links", "node": id, "term": 1, "ts": at, "seq": model.node(id).last_seq + 1}
        model.apply_history_item(at, decode_event({**header, "cut": peers}), animate=False)
    assert [event.text for event in model.notable_events.list_latest()] == ["n4 was isolated from the network."]


def test_election_names_the_leader_that_it_replaced():
    events = list_events(f"{FIVE_NODES}; crash n1; crash n5; timeout n2")
    assert events == ["n1 and n5 were killed.", "n2 was elected leader of term 2, replacing n1."]


@pytest.mark.parametrize(
    ("script", "leader"),
    [
        (f"{FIVE_NODES}; transfer n1 n2; crash n4; crash n5", "n2"),
        (f"{FIVE_NODES}; cut n3; timeout n3; heal; heartbeat n1; timeout n4; crash n4; timeout n2", "n4"),
        (f"{FIVE_NODES}; cut n1 n2 | n3 n4 n5; propose n1 a; timeout n3; heal; heartbeat n3; timeout n4", "n4"),
    ],
)
def test_last_election_after_an_action_outlasts_its_other_effects(script, leader):
    assert any(text.startswith(f"{leader} was elected") for text in list_events(script))


def test_link_fault_stays_listed_only_while_it_is_in_force():
    script = f"{FIVE_NODES}; cut n1; crash n2 n3 n4; restart n2; restart n3"
    assert list_events(script)[0] == ISOLATED
    assert ISOLATED not in list_events(f"{script}; heal")


@pytest.mark.parametrize(("delay_s", "expected"), [(29, 0), (31, 1)])
def test_action_outlasts_only_the_events_that_follow_it_soon(delay_s, expected):
    kill, election = show(f"{FIVE_NODES}; crash n1; timeout n2").notable_events
    events = [kill, replace(election, at=kill.at + delay_s)]
    assert shorten(rank_events(events, None), 1) == [events[expected]]


@pytest.mark.parametrize(("silent_s", "line_count"), [(0.014, 0), (1.5, 2)])
def test_brief_silence_leaves_no_line(silent_s, line_count):
    model = show(FIVE_NODES).model
    for state, at in [("silent", model.now + 1), ("running", model.now + 1 + silent_s)]:
        model.apply_history_item(at, NodeConnectionStatus(2, state, at), animate=False)
    assert len(model.notable_events.list_latest()) == line_count


def test_finished_steps_yield_to_events_after_time_to_read():
    context = show(f"{FIVE_NODES}; crash n5; {FINISHED_JOB}")
    context.model.now = context.model.submissions.recent[-1].acknowledged_at
    early = read_after(context, FINISHED_STEPS_DISPLAY_S - 1)
    assert (len(early.steps), len(early.events)) == (4, 0)
    late = read_after(context, 1)
    assert (len(late.steps), len(late.events)) == (0, 1)
    assert "Earlier: n5 was killed." in describe_summary(context).lines


@pytest.mark.parametrize("script", [f"{FIVE_NODES}; {FINISHED_JOB}", LOST_AND_RETRIED])
def test_steps_stay_without_events_or_after_an_interruption(script):
    statements = read_after(show(script), 600)
    assert (len(statements.steps), len(statements.events)) == (4, 0)


def test_finished_steps_stay_while_the_entry_is_held():
    context = show(f"{FIVE_NODES}; crash n5; {FINISHED_JOB}")
    context.model.leader.slow_index = 2
    assert read_after(context, 60).steps


def test_rewinding_hides_later_events():
    viewing = watch_leader_kill(1)
    viewing.wait(5)
    kill, election = viewing.present.notable_events.list_latest()
    for at, expected in [(kill.at - 0.1, []), (election.at + 0.1, [kill, election]), (election.at - 0.1, [kill])]:
        viewing.playback.seek(at)
        assert viewing.playback.list_notable_events() == expected


def test_low_panel_keeps_the_latest_action_and_its_font():
    context = show(FAILOVER)
    events = [event.text for event in context.notable_events]
    counts = []
    for height in (300, 226):
        drawn = simple_view.draw(replace(context, height=height))
        lines = [each for each in drawn.shapes if isinstance(each, Text) and each.key.startswith("event")]
        texts = [line.text for line in lines]
        assert texts == [text for text in events if text in texts]
        assert "n1 restarted as a follower, as every node does." in texts
        assert {line.font for line in lines} == {simple_view.LARGE_STYLE.font}
        assert not list(find_text_problems(drawn, context.width, height))
        counts.append(len(lines))
    assert counts[0] == 4 > counts[1]
