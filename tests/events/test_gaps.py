"""Tests of the detection of missing events, and of what the replay forgets at a gap."""

import pytest

from glassraft.events import EventsMissed, Fold, ReplayedNode, decode_event
from glassraft.events.gaps import GapDetector

STATE = {"event": "state", "role": "leader", "log": [[1, 1, 1]], "commit_index": 1, "members": [1, 2, 3]}
APPEND = {"event": "append", "entries": [[2, 1, "command", "Submit"]]}


def insert_gaps(*events):
    detector = GapDetector()
    common = {"event": "remark", "node": 1, "ts": 0.0, "term": 1}
    return [each for event in events for each in detector.insert_gap(decode_event(common | event))]


def replay_after_gap(event):
    node = ReplayedNode(1)
    for each in insert_gaps(STATE | {"seq": 1}, APPEND | {"seq": 2}, event | {"seq": 9}):
        node.apply(each)
    return node


@pytest.mark.parametrize(
    ("event", "gaps"),
    [
        pytest.param({"seq": 3}, [], id="next"),
        pytest.param({"seq": 2, "event": "fault"}, [], id="launcher"),
        pytest.param({"seq": 9, "omitted": 6}, [], id="omitted heartbeats"),
        pytest.param({"seq": 9, "omitted": 5}, [(2, True, False)], id="lost line"),
        pytest.param({"seq": 9, "event": "state"}, [(2, False, False)], id="overflow"),
        pytest.param({"seq": 9, "event": "state", "node": 2}, [(0, False, False)], id="late reader"),
        pytest.param({"seq": 1, "event": "state"}, [(2, False, True)], id="new run"),
    ],
)
def test_gap_is_reported_only_if_events_are_missing(event, gaps):
    found = [each for each in insert_gaps({"seq": 1}, {"seq": 2}, event) if isinstance(each, EventsMissed)]
    assert [(each.seq, each.is_state_lost, each.begins_new_run) for each in found] == gaps


def test_only_committed_entries_are_known_after_a_gap():
    node = replay_after_gap({})
    assert node.has_missed_events
    assert (node.log, node.members, node.leader_id) == ([[1, 1, 1]], [], None)


def test_commit_with_holders_identifies_the_leader_after_a_gap():
    assert replay_after_gap({"event": "commit", "index": 2, "holders": [1, 2]}).role == "leader"


@pytest.mark.parametrize(("log", "indexes"), [([[1, 2, 1]], [2]), ([[1, 1, 1], [2, 2, 2]], [])])
def test_operation_is_kept_unless_its_entry_was_overwritten_in_the_gap(log, indexes):
    node = replay_after_gap(STATE | {"log": log})
    assert not node.has_missed_events
    assert list(node.recent) == indexes


def test_identifying_the_leader_does_not_end_its_slow_replication():
    node = replay_after_gap({"event": "slow_replication", "index": 2, "over": False})
    node.apply({"event": "commit", "index": 2, "holders": [1, 2]})
    assert node.slow_index == 2


@pytest.mark.parametrize(
    ("events", "has_missed_events"),
    [
        pytest.param([{"seq": 2}], False, id="next"),
        pytest.param([{"seq": 9, "omitted": 7}], False, id="omitted heartbeats"),
        pytest.param([{"seq": 9, "omitted": 6}], True, id="lost line"),
        pytest.param([{"seq": 3}, {"seq": 4}], True, id="after the gap"),
        pytest.param([{"seq": 3}, STATE | {"seq": 9}], False, id="full state"),
    ],
)
def test_fold_reports_a_gap_but_keeps_the_state_for_a_caller_that_filters(events, has_missed_events):
    fold = Fold()
    for event in (STATE | {"seq": 1}, *events):
        fold.apply({"event": "remark", "node": 1, "ts": 0.0, "term": 1} | event)
    assert fold.nodes[1].has_missed_events == has_missed_events
    assert (fold.nodes[1].role, fold.nodes[1].members) == ("leader", [1, 2, 3])
