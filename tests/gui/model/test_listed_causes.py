"""The list of past events names every node that caused an effect, and no other."""

from dataclasses import replace

import pytest

from glassraft.events import ReplayedNode, decode_event
from glassraft.gui.model.received_messages import ReceivedMessages
from glassraft.gui.narration.summary import compute_quorum_status, describe_missing_voters
from glassraft.gui.scene.simple import simple_view
from glassraft.gui.statements.event_ranking import shorten
from glassraft.gui.statements.past_statements import PastDenial, PastStepDown
from tests.gui.scripted_runs import CHECK_QUORUM, FIVE_NODES, ONE_CUT_LINK, show

THREE_NODES = "cluster 3 leader=n1"


def read_list(script):
    return [event.text for event in show(script).notable_events]


def find_step_down(script):
    return next(each for each in show(script).model.notable_events.list_all() if isinstance(each, PastStepDown))


def test_lost_majority_names_or_counts_the_voters_that_did_not_reply():
    event = find_step_down(f"{CHECK_QUORUM}; crash n2 n3 n5; run 3")
    assert event.text == "n1 stepped down: no reply from n2, n3 and n5, so no majority."
    assert event.short_text == "n1 stepped down: no reply from 3 nodes, so no majority."


@pytest.mark.parametrize(("width", "voters"), [(800, "n2, n3, n4 and n5"), (640, "4 nodes")])
def test_silent_voters_are_counted_if_their_names_would_wrap(width, voters):
    context = show(f"{CHECK_QUORUM}; crash n2 n3 n4 n5; run 3")
    drawn = simple_view.draw(replace(context, width=width, height=400, measure=lambda text, font: 10 * len(text)))
    texts = [getattr(shape, "text", "") for shape in drawn.shapes]
    assert f"n1 stepped down: no reply from {voters}, so no majority." in texts


@pytest.mark.parametrize(
    ("replies", "state", "expected"),
    [
        ({2: 8.0, 3: 8.1, 4: 9.9}, {}, (2, 3)),
        ({2: 8.0, 3: 9.9, 4: 9.9}, {}, ()),
        ({4: 9.9}, {}, ()),
        ({2: 8.0}, {"omits_heartbeats": True}, ()),
        ({2: 8.0}, {"has_missed_events": True}, ()),
    ],
)
def test_silent_voters_are_named_only_if_the_events_show_them(replies, state, expected):
    received = ReceivedMessages()
    for id, at in replies.items():
        received.record(decode_event({"event": "receive", "from": id, "kind": "AppendEntriesReply", "mono": at}))
    leader = ReplayedNode(1, members=[1, 2, 3, 4], settings={"election_shortest_s": 1.0}, **state)
    assert received.find_silent_voters(leader, 10.0) == expected


@pytest.mark.parametrize(
    ("steps", "ending"),
    [
        ("cut n1; timeout n2; heal; cut n1 -> n2; heartbeat n1", "n3 sent it the higher term 2."),
        ("cut n3; run 1.5; heal; heartbeat n1", "n3 came back with a higher term."),
        ("hold n1 -> n3; run 1.5", "n3 timed out and began a higher term."),
        ("cut n3; run 1.5; transfer n1 n2", "in a leadership transfer."),
    ],
)
def test_step_down_names_the_source_of_the_higher_term(steps, ending):
    assert find_step_down(f"{THREE_NODES}; {steps}").text.endswith(ending)


@pytest.mark.parametrize(
    ("steps", "line"),
    [
        ("crash n4; crash n2; crash n3", "n2, n3 and n4 were killed."),
        ("pause n2; pause n3", "n2 and n3 stopped responding."),
        ("cut n2 -> n1; run 4; cut n3 -> n1", "The network was cut from n2 and n3 to n1."),
        (
            "cut n1 n2 | n3 n4 n5; propose n1 a; timeout n3; heal; heartbeat n3",
            "n1 and n2 deleted entry 2, which conflicted with n3's log.",
        ),
    ],
)
def test_repetitions_share_a_line_only_in_the_short_list(steps, line):
    events = show(f"{FIVE_NODES}; {steps}").model.notable_events
    assert line in [each.text for each in events.list_latest()]
    assert line not in [each.text for each in events.list_all()]


@pytest.mark.parametrize(
    "steps",
    [
        "crash n2; pause n3",
        "crash n1; timeout n2; crash n3",
        "cut n2; run 4; cut n3",
        "cut n2 -> n3; run 4; cut n4 -> n5",
    ],
)
def test_other_actions_keep_their_own_lines(steps):
    events = show(f"{FIVE_NODES}; {steps}").model.notable_events
    assert events.list_latest() == events.list_all()


def test_denial_between_merged_cuts_is_only_in_the_complete_list():
    events = show(f"{ONE_CUT_LINK}; cut n1 -> n3; cut n3 -> n1").model.notable_events
    assert [each.text for each in events.list_latest()] == ["The network was cut between n1 and each of n2 and n3."]
    assert [isinstance(each, PastDenial) for each in events.list_all()] == [False, True, False]


def test_merged_cuts_stay_listed_while_they_are_in_force():
    script = f"{FIVE_NODES}; cut n2 -> n1; run 4; cut n3 -> n1; crash n4; restart n4; crash n5; restart n5"
    assert read_list(script)[0] == "The network was cut from n2 and n3 to n1."


@pytest.mark.parametrize(("later_steps", "is_listed"), [("", True), ("; crash n2; restart n2; crash n3", False)])
def test_partly_repaired_fault_is_never_listed_without_its_repair(later_steps, is_listed):
    events = show(f"{FIVE_NODES}; cut n4; cut n5; heal n4{later_steps}").notable_events
    assert any("isolated" in each.text for each in events) == is_listed
    for count in range(len(events)):
        text = " ".join(each.text for each in shorten(events, count + 1))
        assert "isolated" not in text or "ended" in text


@pytest.mark.parametrize(
    ("script", "line"),
    [
        (f"{THREE_NODES}; cut n1; run 4; cut n3", "The network was cut between n2 and n3."),
        (f"{THREE_NODES}; cut n1; cut n3", "n1, n2 and n3 were isolated from the network."),
        ("cluster 4 leader=n1; cut n3 n4 | n1 n2", "A partition separated n1 and n2 from n3 and n4."),
        ("cluster 4 leader=n1; cut n3 n4 | n1 n2; heal", "The partition of n1 and n2 from n3 and n4 ended."),
    ],
)
def test_list_names_all_sides_of_a_tie(script, line):
    assert read_list(script)[-1] == line


def test_summary_names_both_sides_of_a_tie():
    model = show(f"{THREE_NODES}; cut n1; crash n3").model
    causes = describe_missing_voters(model, compute_quorum_status(model))
    assert causes == "n3 killed, n1 and n2 cut off from each other"


@pytest.mark.parametrize(
    ("script", "causes"),
    [
        (f"{FIVE_NODES}; cut n1 n2 | n3 n4 n5; cut n5", "the nodes split into groups of 2, 2 and 1"),
        (f"{FIVE_NODES}; cut n3; cut n4; cut n5", "n3, n4 and n5 cut off"),
        (
            "cluster 7 leader=n1; cut n1 n2 | n3 n4; cut n5; cut n6; crash n7",
            "n7 killed, the others split into groups of 2, 2, 1 and 1",
        ),
    ],
)
def test_summary_does_not_merge_the_sides_of_a_partition(script, causes):
    model = show(script).model
    assert describe_missing_voters(model, compute_quorum_status(model)) == causes


@pytest.mark.parametrize(
    ("step", "line"),
    [
        ("crash n3", "n1 denied n2 a vote: n1 still acted as the leader."),
        ("heartbeat n1", "n1 and n3 denied n2 a vote: there was still a leader."),
    ],
)
def test_leader_that_denies_a_vote_is_not_said_to_have_a_leader(step, line):
    assert line in read_list(f"{THREE_NODES} check_quorum=on; {step}; timeout n2")
