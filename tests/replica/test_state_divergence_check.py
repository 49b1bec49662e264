"""Digest comparison: diverged state machines are detected at the same applied index, and the minority stops."""

from dataclasses import replace

import pytest

from glassraft.jobqueue.machine.state_machine import StateMachine
from glassraft.raft.messages import AppendEntries, LogPosition
from glassraft.replica.loop_inputs import DeadlineReached, Input, MessageArrived
from glassraft.replica.replica import Replica
from glassraft.replica.state_divergence_check import (
    MISMATCH_GRACE_S,
    RETAINED_HASH_COUNT,
    StateHashTracker,
    StateMachineDiverged,
)
from tests.replica.fakes import SETTINGS, FakeClock, ReplicaHarness, noop_entry, submit_entry, success_reply

WRONG_DIGEST = "0" * 64


def test_diverged_follower_stops_after_grace_period() -> None:
    digests = StateHashTracker()
    digests.record_own_hash(5, "aa")
    digests.compare_with_leader(2, 5, "aa", 1.0)
    digests.compare_with_leader(2, 5, "bb", 2.0)
    digests.compare_with_leader(2, 5, "bb", 2.0 + MISMATCH_GRACE_S)
    with pytest.raises(StateMachineDiverged, match=r"after index 5 .*the leader, n2,.*replace it with a new node"):
        digests.compare_with_leader(2, 5, "bb", 2.1 + MISMATCH_GRACE_S)


def test_grace_period_restarts_with_new_leader_or_matching_digest() -> None:
    digests = StateHashTracker()
    digests.record_own_hash(5, "aa")
    digests.compare_with_leader(2, 5, "bb", 1.0)
    digests.compare_with_leader(3, 5, "bb", 9.0)
    digests.compare_with_leader(3, 5, "aa", 9.5)
    assert digests.mismatch is None
    digests.compare_with_leader(3, 5, "bb", 20.0)


def test_index_without_recorded_digest_is_not_compared() -> None:
    digests = StateHashTracker()
    digests.record_own_hash(5, "aa")
    for index in (4, 6):
        digests.compare_with_leader(2, index, "bb", 1.0)
        assert not digests.differs(index, "bb")
    assert digests.mismatch is None


def test_digest_of_unapplied_index_is_compared_when_next_digest_arrives() -> None:
    digests = StateHashTracker()
    digests.compare_with_leader(2, 5, "bb", 1.0)
    digests.record_own_hash(5, "aa")
    digests.compare_with_leader(2, 8, "cc", 1.1)
    assert digests.mismatch == (2, 5, "aa", 1.1)


def test_digest_of_previous_leader_is_not_compared() -> None:
    """That leader may have stopped because its own state was wrong."""
    digests = StateHashTracker()
    digests.compare_with_leader(2, 5, "bb", 1.0)
    digests.record_own_hash(5, "aa")
    digests.compare_with_leader(3, 8, "cc", 1.1)
    assert digests.mismatch is None


def test_digest_history_is_bounded() -> None:
    digests = StateHashTracker()
    for index in range(0, 4 * RETAINED_HASH_COUNT, 2):
        digests.record_own_hash(index, f"{index:064x}")
    oldest, newest = 2 * RETAINED_HASH_COUNT, 4 * RETAINED_HASH_COUNT - 2
    for unknown in (oldest - 2, oldest + 1, newest + 1):
        assert not digests.differs(unknown, "other")
    for known in (oldest, newest):
        assert not digests.differs(known, f"{known:064x}")
    assert digests.differs(oldest, "other")


def make_follower() -> ReplicaHarness:
    """Return a follower of n2 that has applied two entries."""
    harness = ReplicaHarness()
    entries = (noop_entry(1, 1), submit_entry(2, 1))
    harness.run_once(harness.incoming(AppendEntries(2, 1, 1, LogPosition(0, 0), entries, 2, 1)))
    return harness


def exchange_digests(harness: ReplicaHarness, digest: str) -> tuple[int, str]:
    """Deliver a heartbeat with n2's digest at index 2, and return the index and digest in the reply."""
    arrived = harness.incoming(AppendEntries(2, 1, 1, harness.server.log.last, (), 2, 2))
    harness.network.sent.clear()
    harness.run_once(arrived._replace(metadata=arrived.metadata._replace(applied=2, digest=digest)))
    [(_, metadata)] = harness.network.sent
    return metadata.applied, metadata.digest


def test_follower_reports_mismatch_and_stops_if_it_persists() -> None:
    harness = make_follower()
    own_digest = harness.queue.machine.state_digest
    assert exchange_digests(harness, own_digest) == (0, "")
    assert exchange_digests(harness, WRONG_DIGEST) == (2, own_digest)
    harness.advance_clock(MISMATCH_GRACE_S + 0.1)
    with pytest.raises(StateMachineDiverged, match="the leader, n2, is 000000000000"):
        exchange_digests(harness, WRONG_DIGEST)


def report_mismatch(harness: ReplicaHarness, *followers: int) -> None:
    """Let `followers` reply to a heartbeat with a digest that differs from the leader's."""
    harness.clock.now = harness.server.heartbeat_due
    harness.run_once(DeadlineReached())
    for follower in followers:
        request = harness.network.pop_sent(AppendEntries, follower)[-1]
        arrived = harness.incoming(success_reply(request))
        applied = harness.queue.machine.applied_index
        harness.run_once(arrived._replace(metadata=arrived.metadata._replace(applied=applied, digest=WRONG_DIGEST)))


def test_leader_stops_if_majority_has_different_digest() -> None:
    """Otherwise, all the correct followers would stop, one after another."""
    harness = ReplicaHarness(size=5)
    harness.become_leader()
    harness.submit()
    report_mismatch(harness, 2, 3)
    with pytest.raises(
        StateMachineDiverged, match=r"this leader's state machine has diverged from that of a majority \(n2, n3, n4\)"
    ):
        report_mismatch(harness, 4)


def test_digest_mismatch_is_cleared_when_follower_agrees_again(leader: ReplicaHarness) -> None:
    """This happens when a new server reuses a replaced one's ID. A later mismatch on n3 alone is not a majority."""
    leader.submit()
    report_mismatch(leader, 2)
    leader.clock.now = leader.server.heartbeat_due
    leader.run_once(DeadlineReached())
    leader.acknowledge()
    report_mismatch(leader, 3)


def test_digest_is_recorded_at_startup() -> None:
    """The digest is needed before any entry is applied, since the node's files may have been replaced."""
    harness = ReplicaHarness(size=1)
    harness.become_leader()
    harness.submit()
    assert harness.replica.digests.differs(2, "other")
    again = Replica(
        make_server=lambda **_: harness.server,
        disk=harness.disk,
        queue=harness.queue,
        network=harness.network,
        clock=harness.clock,
        cluster_clock=harness.replica.cluster_clock,
        make_recorder=lambda replica: harness.replica.recorder,
        job_notifier=harness.job_waiters,
        snapshots=harness.snapshots,
    )
    assert again.digests.differs(2, "other")


def run_until_quiet(nodes: dict[int, ReplicaHarness], *inputs: Input) -> None:
    """Pass the inputs to n1, and deliver all messages that result."""
    nodes[1].run_once(*inputs)
    while senders := [node for node in nodes.values() if node.network.sent]:
        message, metadata = senders[0].network.sent.pop(0)
        nodes[message.receiver].run_once(MessageArrived(message, metadata))


@pytest.mark.parametrize("diverged", [1, 2, 3], ids=["leader", "follower", "deferred follower"])
def test_diverged_node_stops_under_steady_load(diverged: int, monkeypatch: pytest.MonkeyPatch) -> None:
    """Every heartbeat then names an index that its receiver has not applied yet."""
    clock = FakeClock()
    settings = replace(SETTINGS, rest_every_s=SETTINGS.heartbeat_s)
    nodes = {id: ReplicaHarness(id=id, clock=clock, settings=settings) for id in (1, 2, 3)}
    clock.now = nodes[1].server.next_deadline
    run_until_quiet(nodes)
    wrong_machine = nodes[diverged].queue.machine
    true_digest = vars(StateMachine)["state_digest"].fget
    digest = property(lambda machine: WRONG_DIGEST if machine is wrong_machine else true_digest(machine))
    monkeypatch.setattr(StateMachine, "state_digest", digest)

    def submit_between_heartbeats() -> None:
        deadline = clock.now + 2 * MISMATCH_GRACE_S
        while clock.now < deadline:
            run_until_quiet(nodes, nodes[1].make_submit()[0])
            clock.now = nodes[1].server.heartbeat_due
            run_until_quiet(nodes)

    with pytest.raises(StateMachineDiverged, match="this leader's" if diverged == 1 else "this node's"):
        submit_between_heartbeats()
    assert [id for id in (2, 3) if nodes[id].replica.digests.mismatch] == ([2, 3] if diverged == 1 else [diverged])
