"""How replicas report a lost state machine and lost log entries to each other, and to the operator."""

import json
import math
from typing import Any

import pytest

from glassraft.jobqueue.machine.state_machine_versions import LATEST_STATE_MACHINE_VERSION
from glassraft.raft.inputs import SnapshotVerified
from glassraft.raft.messages import AppendEntries, AppendEntriesReply, LogPosition, Message
from glassraft.raft.ready import HardState
from glassraft.replica.disk_damage import CommittedEntriesLost, LostAcknowledgedEntries
from glassraft.replica.loop_inputs import MembershipChangeRequest, MessageArrived, RequestNotServed
from glassraft.replica.peer_status import PeerStatus
from glassraft.replica.state_divergence_check import StateMachineDiverged
from tests.raft.sample_snapshots import DATA, chunk, snapshot_meta
from tests.replica.fakes import FakeCompletion, ReplicaHarness, noop_entry, success_reply
from tests.replica.health_checks import active_warnings


def arrival(harness: ReplicaHarness, message: Message, **metadata: Any) -> MessageArrived:
    arrived = harness.incoming(message)
    return arrived._replace(metadata=arrived.metadata._replace(**metadata))


def heartbeat(term: int = 2, index: int = 2) -> AppendEntries:
    return AppendEntries(2, 1, term, LogPosition(1, index), (), index, 1)


def make_follower(**options: Any) -> ReplicaHarness:
    return ReplicaHarness(hard_state=HardState(2), entries=[noop_entry(1, 1), noop_entry(2, 1)], **options)


def make_leader() -> ReplicaHarness:
    leader = ReplicaHarness()
    leader.become_leader()
    return leader


def next_heartbeat(leader: ReplicaHarness, peer: int) -> AppendEntries:
    leader.advance_clock(0.11)
    leader.run_once()
    request: AppendEntries = leader.network.pop_sent(AppendEntries, peer)[-1]
    return request


# A lost state machine


def test_follower_reports_need_for_snapshot_and_its_end_at_once() -> None:
    follower, snapshot = make_follower(needs_snapshot=True), snapshot_meta(1, 1)
    follower.run_once(follower.incoming(heartbeat()))
    assert follower.network.sent[-1][1].status == PeerStatus(LATEST_STATE_MACHINE_VERSION, needs_snapshot=True)
    assert follower.replica.caught_up_at == -math.inf
    follower.run_once(follower.incoming(chunk(snapshot, 0, DATA)))
    follower.queue.apply_entries([noop_entry(1, 1)])  # the fake queue does not load the snapshot
    follower.run_once(SnapshotVerified(snapshot))
    follower.run_once(follower.incoming(heartbeat()))
    assert follower.network.sent[-1][1].status == PeerStatus(LATEST_STATE_MACHINE_VERSION)
    assert (follower.replica.caught_up_at, follower.queue.machine.applied_index) == (follower.clock.now, 2)
    events = map(json.loads, follower.writer.since(0, 4_000)[0])
    assert [event["stage"] for event in events if event["event"] == "repair"] == ["done"]


def test_follower_without_state_machine_redirects_commands() -> None:
    follower = make_follower(needs_snapshot=True)
    item, completion = follower.make_submit()
    follower.run_once(item._replace(op="SetSchedule"))
    assert completion.result == RequestNotServed("not_leader")


def test_leader_creates_snapshot_and_warns_while_follower_needs_one() -> None:
    leader = make_leader()
    reply = success_reply(next_heartbeat(leader, 2))
    assert "make snapshot" in leader.collect_effects(arrival(leader, reply, status=PeerStatus(3, needs_snapshot=True)))
    assert active_warnings(leader).keys() == {"queue of n2"}
    assert leader.replica.health.nodes["2"]["repair"] == "snapshot"
    leader.run_once(arrival(leader, reply, status=PeerStatus(3)))
    assert active_warnings(leader) == {}


# Lost entries


def test_leader_notifies_only_the_follower_that_lost_entries_and_warns() -> None:
    leader = make_leader()
    rejection = AppendEntriesReply(2, 1, 1, False, next_heartbeat(leader, 2).round, conflict_index=1)
    leader.network.sent.clear()
    leader.advance_clock(0.11)
    leader.run_once(leader.incoming(rejection))
    assert {message.receiver: metadata.lost_entry for message, metadata in leader.network.sent} == {2: (1, 1), 3: None}
    assert "remove 2" in active_warnings(leader)["log of n2"]


@pytest.mark.parametrize("entry", [LogPosition(1, 3), LogPosition(0, 3), LogPosition(2, 2)])
def test_follower_stops_if_it_lacks_entry_named_by_leader(entry: LogPosition) -> None:
    follower = make_follower()
    with pytest.raises(LostAcknowledgedEntries, match=f"n1 acknowledged the log entries up to index {entry.index}"):
        follower.run_once(arrival(follower, heartbeat(), lost_entry=entry))


@pytest.mark.parametrize(
    ("term", "entry", "is_rejoining"),
    [
        (2, LogPosition(1, 2), False),
        (2, LogPosition(0, 2), False),
        (1, LogPosition(1, 3), False),
        (2, LogPosition(1, 3), True),
    ],
    ids=["has the entry", "unknown term", "deposed leader", "rejoining"],
)
def test_follower_ignores_unfounded_notice(term: int, entry: LogPosition, is_rejoining: bool) -> None:
    follower = make_follower()
    follower.replica.is_rejoining = is_rejoining
    follower.run_once(arrival(follower, heartbeat(term), lost_entry=entry))
    assert follower.network.pop_sent(AppendEntriesReply)


def test_follower_with_only_copy_of_committed_entries_stops_with_advice_and_writes_nothing() -> None:
    follower = make_follower()
    follower.run_once(follower.incoming(heartbeat()))
    follower.effects.clear()
    with pytest.raises(
        CommittedEntriesLost, match=r"older copy.*Keep the files.*inspect DATA_DIRECTORY --id 1 --export$"
    ):
        follower.run_once(follower.incoming(AppendEntries(3, 1, 3, LogPosition(1, 1), (noop_entry(2, 3),), 1, 1)))
    assert follower.effects == []


def test_status_of_removed_node_does_not_apply_to_new_node_with_same_id() -> None:
    leader = make_leader()
    report = arrival(leader, success_reply(next_heartbeat(leader, 3)), status=PeerStatus(1, "its disk is full"))
    leader.run_once(report)
    leader.run_once(MembershipChangeRequest("remove", 3, FakeCompletion()))
    leader.acknowledge(2)
    leader.run_once(report)
    leader.run_once(MembershipChangeRequest("add", 3, FakeCompletion()))
    leader.run_once(report)
    assert leader.server.configuration.learners == (3,)
    assert leader.replica.as_leader().peer_statuses.get(3, leader.clock.now) is None


# A different digest


def test_leader_is_asked_to_check_itself_once_per_differing_follower_and_before_it_stops() -> None:
    leader = make_leader()
    calls: list[None] = []
    leader.replica.on_state_mismatch = lambda: calls.append(None)
    for _ in range(2):
        leader.run_once(arrival(leader, success_reply(next_heartbeat(leader, 2)), applied=1, digest="0" * 64))
    assert len(calls) == 1
    with pytest.raises(StateMachineDiverged):
        leader.run_once(arrival(leader, success_reply(next_heartbeat(leader, 3)), applied=1, digest="0" * 64))
    assert len(calls) == 2
