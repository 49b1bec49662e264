"""Tests that replaying events from any `state` event reproduces the node's state at every point in time."""

import pathlib
import tempfile

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from glassraft.events import Fold, ReplayedNode, read_node
from glassraft.events.network_fault_types import CUT_LINK_FAULT, LinkFault
from glassraft.events.replay import MAX_RECENT_LOG_ENTRIES, MAX_RECENT_MESSAGES
from tests.events.conftest import FakeNode

STEPS = st.one_of(
    st.tuples(st.sampled_from(["campaign", "win", "stop", "start", "kill_and_restart"])),
    st.tuples(st.just("follow"), st.integers(2, 3)),
    st.tuples(st.just("append"), st.integers(1, 5)),
    st.tuples(st.just("truncate"), st.integers(1, 8)),
    st.tuples(st.just("commit_to"), st.integers(1, 40)),
    st.tuples(st.just("progress"), st.integers(2, 3), st.integers(0, 40)),
)


@pytest.mark.thorough
@settings(deadline=None)
@given(steps=st.lists(STEPS, max_size=60), max_bytes=st.sampled_from([600, 3000, 10**6]), ring=st.sampled_from([4, 50]))
def test_replay_from_any_state_event_matches_full_replay_and_node(steps, max_bytes, ring):
    with tempfile.TemporaryDirectory() as directory:
        node = FakeNode(1, pathlib.Path(directory) / "node-1.jsonl", max_bytes=max_bytes, keep=100, ring=ring)
        node.start()
        for name, *arguments in steps:
            getattr(node, name)(*arguments)
            node.writer.flush()
        node.writer.close()
        events = list(read_node(pathlib.Path(directory), 1))

    full_replay = ReplayedNode(1)
    partial_replays: list[ReplayedNode] = []
    for event in events:
        if event["event"] == "state":
            partial_replays.append(ReplayedNode(1))
        for fold in [full_replay, *partial_replays]:
            fold.apply(event)
        assert all(fold.whole() == full_replay.whole() for fold in partial_replays)
    assert full_replay.whole() == node.whole_state()
    assert full_replay.last_seq == node.writer.seq
    for index in range(len(node.terms) + 2):
        assert full_replay.term_at(index) == (node.terms[index - 1] if 1 <= index <= len(node.terms) else 0)


def make_event(name: str, seq: int = 1, term: int = 1, node: int = 1, **fields: object) -> dict[str, object]:
    return {
        "ts": 100.0 + seq, "mono": float(seq), "clock": seq, "node": node, "seq": seq,
        "event": name, "term": term, **fields,
    }  # fmt: skip


def test_long_log_is_stored_as_runs_of_equal_term():
    fold = ReplayedNode(1)
    fold.apply(make_event("state", log=[[1, 299_000, 3], [299_001, 299_990, 7]], first_log_index=1))
    for index in range(299_991, 300_001):
        fold.apply(make_event("append", term=7, entries=[[index, 7, "command", "Submit"]]))
    assert (fold.last_index, fold.last_term, len(fold.log)) == (300_000, 7, 2)
    assert [fold.term_at(index) for index in (0, 1, 299_000, 299_001, 300_000, 300_001)] == [0, 3, 3, 7, 7, 0]


def test_recent_entries_are_bounded_and_follow_truncation():
    fold = ReplayedNode(1)
    for index in range(1, 3 * MAX_RECENT_LOG_ENTRIES):
        fold.apply(make_event("append", entries=[[index, 1, "command", "Take"]]))
    assert len(fold.recent) <= MAX_RECENT_LOG_ENTRIES * 1.25
    last = fold.last_index
    assert fold.recent[last] == ("command", "Take")
    fold.apply(make_event("truncate", **{"from": last - 1, "last": last}))
    assert last - 1 not in fold.recent
    assert fold.last_index == last - 2


def test_append_replaces_conflicting_entries():
    fold = ReplayedNode(1)
    fold.apply(make_event("state", log=[[1, 5, 1]]))
    fold.apply(make_event("append", term=2, entries=[[4, 2, "noop", "Noop"]]))
    assert fold.log == [[1, 3, 1], [4, 4, 2]]


def test_start_after_kill_resets_volatile_state_and_keeps_log():
    fold = ReplayedNode(1)
    leader = {"role": "leader", "leader_id": 1, "peers": {"2": [6, 5]}}
    fold.apply(make_event("state", members=[1, 2, 3], log=[[1, 5, 1]], **leader))
    fold.apply(make_event("start", 2, pid=77, members=[1, 2, 3]))
    assert (fold.alive, fold.role, fold.leader_id, fold.pid) == (True, "follower", None, 77)
    assert fold.next_index == {}
    assert fold.last_index == 5


def test_cut_links_follow_events_and_are_cleared_on_restart():
    fold = ReplayedNode(1)
    fold.apply(make_event("links", cut=[2, 3]))
    assert fold.cut == [2, 3]
    fold.apply(make_event("state", cut=[3]))
    assert fold.cut == [3]
    fold.apply(make_event("start", 2, pid=77, members=[1, 2, 3]))
    assert (fold.cut, fold.ways) == ([], {})


def test_link_faults_are_replayed_per_direction_and_from_older_cut_format():
    fold = ReplayedNode(1)
    fold.apply(make_event("links", cut=[3]))
    assert fold.ways == {(1, 3): CUT_LINK_FAULT, (3, 1): CUT_LINK_FAULT}
    fold.apply(make_event("links", cut=[], ways=[[1, 2, 80, 30], [3, 1, 0, 100]]))
    expected = {(1, 2): LinkFault(80, 30), (3, 1): CUT_LINK_FAULT}
    assert (fold.cut, fold.ways) == ([], expected)
    fold.apply(make_event("state"))  # Written by a version that does not record links.
    assert fold.ways == expected


def test_stop_event_marks_node_as_stopped_with_reason():
    fold = ReplayedNode(1)
    fold.apply(make_event("state"))
    fold.apply(make_event("stop", reason="SIGTERM"))
    assert (fold.alive, fold.stop_reason) == (False, "SIGTERM")


def test_new_leader_initialises_next_index_and_match_index():
    fold = ReplayedNode(2)
    fold.apply(make_event("state", members=[1, 2, 3], log=[[1, 5, 1]], role="candidate"))
    fold.apply(make_event("votes", granted=[2, 3], refused=[1], needed=2))
    assert fold.votes_granted == [2, 3]
    fold.apply(make_event("role", term=2, role="leader", was="candidate", leader_id=2))
    assert fold.next_index == {1: 6, 3: 6}
    assert fold.match_index == {1: 0, 3: 0}
    assert fold.votes_granted == []


def test_elected_by_is_cleared_for_later_term_without_recorded_election():
    fold = ReplayedNode(1, members=[1, 2, 3])
    fold.apply(make_event("role", 1, role="candidate"))
    fold.apply(make_event("votes", 2, granted=[1, 2], refused=[]))
    fold.apply(make_event("role", 3, role="leader"))
    fold.apply(make_event("state", 4, role="leader"))
    assert fold.elected_by == [1, 2]
    fold.apply(make_event("state", 900, term=7, role="leader"))
    assert fold.elected_by == []


def test_timer_event_sets_kind_start_and_duration():
    fold = ReplayedNode(1)
    fold.apply(make_event("timer", 5, kind="election", duration=0.9))
    assert (fold.timer_kind, fold.timer_started, fold.timer_duration) == ("election", 105.0, 0.9)


def test_compact_event_advances_first_log_index():
    fold = ReplayedNode(1)
    fold.apply(make_event("state", log=[[1, 5, 1], [6, 9, 2]], first_log_index=1))
    fold.apply(make_event("compact", first=8, was=1, base_term=2))
    assert (fold.first_log_index, fold.base_term, fold.log) == (8, 2, [[8, 9, 2]])
    assert (fold.term_at(7), fold.term_at(8), fold.last_term) == (0, 2, 2)
    fold.apply(make_event("compact", first=10, was=8, base_term=2))
    assert (fold.last_index, fold.last_term, fold.log) == (9, 2, [])


def test_installed_snapshot_replaces_log():
    fold = ReplayedNode(1)
    fold.apply(make_event("state", log=[[1, 5, 1]], commit_index=3, last_applied=2))
    snapshot = {"index": 20, "base_term": 4, "id": "s", "size": 9}
    fold.apply(make_event("install", **snapshot, keeps_log=False))
    assert (fold.commit_index, fold.last_applied, fold.last_index, fold.last_term) == (20, 20, 20, 4)
    assert (fold.first_log_index, fold.log) == (21, [])


def test_installed_snapshot_can_keep_later_entries():
    fold = ReplayedNode(1)
    fold.apply(make_event("state", log=[[1, 5, 1], [6, 30, 4]], commit_index=25, last_applied=2))
    fold.apply(make_event("install", index=20, base_term=4, id="s", size=9, keeps_log=True))
    assert (fold.commit_index, fold.last_applied, fold.log) == (25, 20, [[21, 30, 4]])


def test_unknown_events_and_fields_are_ignored():
    fold = Fold()
    fold.apply(make_event("state", log=[[1, 5, 1]], colour="blue"))
    before = fold.nodes[1].whole()
    fold.apply(make_event("snapshot", 2, index=4))
    assert fold.nodes[1].whole() == before
    assert fold.nodes[1].last_seq == 2


HEARTBEAT = {"kind": "AppendEntries", "prev": [1, 5], "count": 0, "first": 6, "commit": 5, "round": 2}
RECEIVE_FIELDS = {"from": 1, "sent": 4, "sent_ts": 104.0, **HEARTBEAT}


def test_message_is_in_flight_until_received():
    fold = Fold()
    fold.apply(make_event("send", 4, to=2, id="n1-1", msg_term=1, **HEARTBEAT))
    message = fold.messages["n1-1"]
    assert message.under_way
    assert (message.src, message.dst, message.term, message.sent_ts) == (1, 2, 1, 104.0)
    assert message.fields["round"] == 2
    fold.apply(make_event("receive", 6, node=2, id="n1-1", msg_term=1, **RECEIVE_FIELDS))
    assert message.received_ts == 106.0
    assert not message.under_way


def test_receive_event_reconstructs_message_without_send_event():
    fold = Fold()
    fold.apply(make_event("receive", 6, node=2, id="n1-9", msg_term=3, **RECEIVE_FIELDS))
    message = fold.messages["n1-9"]
    assert (message.src, message.dst, message.term) == (1, 2, 3)
    assert (message.sent_ts, message.received_ts) == (104.0, 106.0)


def test_message_is_lost_if_sender_reports_it_or_receiver_restarts():
    fold = Fold()
    for number in (1, 2, 3):
        fold.apply(make_event("send", number, to=2, id=f"n1-{number}", **HEARTBEAT))
    fold.apply(make_event("lost", 4, to=2, id="n1-1", kind="AppendEntries", why="connection refused"))
    fold.apply(make_event("start", 5, node=2))
    fold.apply(make_event("receive", 6, node=2, id="n1-3", **RECEIVE_FIELDS))
    lost = [fold.messages[f"n1-{n}"].lost for n in (1, 2, 3)]
    assert lost == ["connection refused", "was not running", None]


def test_recent_messages_are_bounded():
    fold = Fold()
    for number in range(MAX_RECENT_MESSAGES + 100):
        fold.apply(make_event("send", number, to=2, id=f"n1-{number}", **HEARTBEAT))
    assert len(fold.messages) == MAX_RECENT_MESSAGES
    assert f"n1-{MAX_RECENT_MESSAGES + 99}" in fold.messages
