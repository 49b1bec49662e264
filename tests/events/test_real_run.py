"""Tests that the events of real nodes match the schema, and that replaying them gives the nodes' own state."""

import json
import secrets
from typing import Any

import pytest

from glassraft.events import Fold, ReplayedNode, read_all, read_node, validate_event
from glassraft.rpc.client import Connection
from glassraft.supervisor import ask_state, wait_for_leader
from glassraft.supervisor.local_cluster import LocalCluster

TIMEOUT_S = 20.0


def submit(cluster: LocalCluster, count: int) -> None:
    """Submit `count` jobs to the current leader in a new session."""
    leader = wait_for_leader(cluster.config, TIMEOUT_S)
    address = cluster.config.node(leader.id)
    connection = Connection(address.host, address.port)
    session = secrets.token_hex(16)
    for number in range(1, count + 1):
        job = json.dumps({"task": "nothing", "args": [number]})
        connection.call("Submit", session, number, number, job, timeout_s=TIMEOUT_S)
    connection.close()


def as_state_says(fold: ReplayedNode) -> dict[str, Any]:
    """Return a replayed node in the format of a State reply, in which 0 means no node."""
    whole = fold.whole()
    return {
        **{name: whole[name] for name in COMPARED},
        "voted_for": whole["voted_for"] or 0,
        "leader_id": whole["leader_id"] or 0,
        "peers": {
            str(peer): {"next_index": fold.next_index[peer], "match_index": fold.match_index[peer]}
            for peer in fold.next_index
        },
    }


COMPARED = (
    "role", "term", "commit_index", "last_applied", "last_log_index", "last_log_term", "first_log_index",
    "members", "pid",
)  # fmt: skip


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    """Kill and restart a cluster's leader. Return its ID, the nodes' states, their events and the merged events."""
    with LocalCluster(3) as cluster:
        submit(cluster, 20)
        killed = cluster.kill_leader()
        wait_for_leader(cluster.config, TIMEOUT_S, other_than=killed)
        submit(cluster, 20)
        cluster.restart(killed)
        submit(cluster, 20)
        states = {node: ask_state(cluster.config, node, TIMEOUT_S) for node in (1, 2, 3)}
        cluster.stop()
        events = {node: list(read_node(cluster.log_directory, node)) for node in (1, 2, 3)}
        merged = list(read_all(cluster.log_directory))
    return killed, states, events, merged


def test_everything_fits_the_schema(run):
    _killed, _states, events, _merged = run
    found = {problem for each in events.values() for event in each for problem in validate_event(event)}
    assert found == set()


def test_the_fold_is_what_each_node_says_of_itself(run):
    _killed, states, events, _merged = run
    for node, state in states.items():
        fold = ReplayedNode(node)
        for event in events[node]:
            if event["seq"] <= state["seq"]:
                fold.apply(event)
        assert as_state_says(fold) == {name: state[name] for name in as_state_says(fold)}


def test_each_state_line_is_what_was_folded_so_far(run):
    _killed, _states, events, _merged = run
    for node, each in events.items():
        fold = ReplayedNode(node)
        compared = 0
        for event in each:
            before = fold.whole()
            fold.apply(event)
            if event["event"] == "state" and fold.last_seq > 1:
                # A restarted node does not know its commit index or, after a kill, everything that it had applied.
                # It recovers both from the log.
                anew = {name: event[name] for name in ("pid", "commit_index", "last_applied")}
                assert fold.whole() == {**before, **anew}
                compared += 1
        assert compared >= 1


def test_numbers_rise_by_one_over_the_kill_and_the_kill_can_be_seen(run):
    killed, _states, events, _merged = run
    for each in events.values():
        assert [event["seq"] for event in each] == list(range(1, len(each) + 1))
    names = [event["event"] for event in events[killed]]
    assert names.count("start") == 2
    assert names.count("stop") == 1
    assert names[-1] == "stop"


def test_no_message_is_received_before_it_is_sent(run):
    """The killed node is exempt: its last iteration may have sent messages without writing their events."""
    killed, _states, _events, merged = run
    sent: set[str] = set()
    fold = Fold()
    for event in merged:
        fold.apply(event)
        if event["event"] == "send":
            sent.add(event["id"])
        elif event["event"] == "receive":
            assert event["id"] in sent or event["from"] == killed
    assert len(sent) > 100
    handing_over = {"TimeoutNow", "TimeoutNowReply"}  # A leader that is stopped transfers leadership.
    assert {flight.kind for flight in fold.messages.values()} - handing_over == {
        "RequestVote", "RequestVoteReply", "AppendEntries", "AppendEntriesReply",
    }  # fmt: skip
