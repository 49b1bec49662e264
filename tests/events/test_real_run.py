"""Tests that the events of real nodes match the schema, and that replaying them gives the nodes' own state."""

import json
import secrets
from typing import Any

import pytest

from glassraft.events import Fold, ReplayedNode, read_all, read_node, validate_event
from glassraft.rpc.client import Connection
from glassraft.supervisor import fetch_node_status, wait_for_leader
from glassraft.supervisor.local_cluster import LocalCluster

pytestmark = pytest.mark.thorough

TIMEOUT_S = 20.0


def submit_jobs(cluster: LocalCluster, count: int) -> None:
    """Submit `count` jobs to the current leader in a new session."""
    leader = wait_for_leader(cluster.config, TIMEOUT_S)
    address = cluster.config.node(leader.id)
    connection = Connection(address.host, address.port)
    session = secrets.token_hex(16)
    for number in range(1, count + 1):
        job = json.dumps({"task": "nothing", "args": [number]})
        connection.call("Submit", session, number, number, job, timeout_s=TIMEOUT_S)
    connection.close()


def as_state_reply(fold: ReplayedNode) -> dict[str, Any]:
    """Return a replayed node in the format of a State reply, in which 0 means no node."""
    whole = fold.whole()
    return {
        **{name: whole[name] for name in COMPARED_FIELDS},
        "voted_for": whole["voted_for"] or 0,
        "leader_id": whole["leader_id"] or 0,
        "peers": {
            str(peer): {"next_index": fold.next_index[peer], "match_index": fold.match_index[peer]}
            for peer in fold.next_index
        },
    }


COMPARED_FIELDS = (
    "role", "term", "commit_index", "last_applied", "last_log_index", "last_log_term", "first_log_index",
    "members", "pid",
)  # fmt: skip


@pytest.fixture(scope="module")
def recorded_run(tmp_path_factory):
    """Kill and restart a cluster's leader. Return its ID, the nodes' states, their events and the merged events."""
    with LocalCluster(3) as cluster:
        submit_jobs(cluster, 20)
        killed = cluster.kill_leader()
        wait_for_leader(cluster.config, TIMEOUT_S, other_than=killed)
        submit_jobs(cluster, 20)
        cluster.restart(killed)
        submit_jobs(cluster, 20)
        states = {node: fetch_node_status(cluster.config, node, TIMEOUT_S) for node in (1, 2, 3)}
        cluster.stop()
        events = {node: list(read_node(cluster.event_log_directory, node)) for node in (1, 2, 3)}
        merged = list(read_all(cluster.event_log_directory))
    return killed, states, events, merged


@pytest.mark.lengthy
def test_all_events_match_schema(recorded_run):
    _killed, _states, events, _merged = recorded_run
    found = {problem for node_events in events.values() for event in node_events for problem in validate_event(event)}
    assert found == set()


def test_replayed_state_matches_state_reply_of_each_node(recorded_run):
    _killed, states, events, _merged = recorded_run
    for node, state in states.items():
        fold = ReplayedNode(node)
        for event in events[node]:
            if event["seq"] <= state["seq"]:
                fold.apply(event)
        assert as_state_reply(fold) == {name: state[name] for name in as_state_reply(fold)}


def test_each_state_event_matches_replay_of_earlier_events(recorded_run):
    _killed, _states, events, _merged = recorded_run
    for node, node_events in events.items():
        fold = ReplayedNode(node)
        compared = 0
        for event in node_events:
            before = fold.whole()
            fold.apply(event)
            if event["event"] == "state" and fold.last_seq > 1:
                # A restarted node does not know its commit index or, after a kill, everything that it had applied.
                # It recovers both from the log.
                reset_fields = {name: event[name] for name in ("pid", "commit_index", "last_applied")}
                assert fold.whole() == {**before, **reset_fields}
                compared += 1
        assert compared >= 1


def test_seq_is_contiguous_across_kill_and_killed_process_has_no_stop_event(recorded_run):
    killed, _states, events, _merged = recorded_run
    for node_events in events.values():
        assert [event["seq"] for event in node_events] == list(range(1, len(node_events) + 1))
    names = [event["event"] for event in events[killed]]
    assert names.count("start") == 2
    assert names.count("stop") == 1
    assert names[-1] == "stop"


def test_no_message_is_received_before_it_is_sent(recorded_run):
    """The killed node is exempt: its last iteration may have sent messages without writing their events."""
    killed, _states, _events, merged = recorded_run
    sent: set[str] = set()
    fold = Fold()
    for event in merged:
        fold.apply(event)
        if event["event"] == "send":
            sent.add(event["id"])
        elif event["event"] == "receive":
            assert event["id"] in sent or event["from"] == killed
    assert len(sent) > 100
    transfer_kinds = {"TimeoutNow", "TimeoutNowReply"}  # A leader that is stopped transfers leadership.
    assert {flight.kind for flight in fold.messages.values()} - transfer_kinds == {
        "RequestVote", "RequestVoteReply", "AppendEntries", "AppendEntriesReply",
    }  # fmt: skip
