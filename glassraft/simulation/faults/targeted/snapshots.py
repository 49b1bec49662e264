"""Fault scripts that keep a node down until it needs a snapshot, and then disturb the transfer (§7)."""

from collections.abc import Sequence
from random import Random
from typing import Final

from glassraft.raft.messages import AppendEntriesReply, Message
from glassraft.simulation.faults.targeted.base import FaultScript, FaultScriptRunner
from glassraft.simulation.world.node import CrashPoint, Node

MAX_LAGGING_NODE_DOWNTIME_S: Final = 3.5
"""Maximum seconds for which a node is kept down so that it needs a snapshot: the length of one period of faults."""

MAX_KEPT_LOG_ENTRIES: Final = 100
"""Largest number of log entries kept after compaction at which a node can still lag enough to need a snapshot."""

RESTART_DELAY_S: Final = 0.001
"""Downtime in seconds of a node that is restarted immediately."""

RECEIVER_CRASH_POINTS: Final = ("chunk", "chunk", "place", "install", "installed", "installed")
"""The steps of receiving a snapshot before which a node can be crashed. Steps listed twice are twice as likely."""

DELAYED_REPLIES_PROBABILITY: Final = 0.6
"""Probability that replies to a new leader are delayed, so that it commits nothing while a snapshot is verified."""


def crash_voter_receiving_snapshot(fault: FaultScriptRunner) -> FaultScript:
    """Make a lagging node vote and receive a snapshot in the same term, and crash it during the transfer."""
    if fault.world.settings.raft.kept_entries > MAX_KEPT_LOG_ENTRIES:
        return
    returning, *rest = fault.others
    voters = [fault.leader, *rest]
    fault.crash_node(returning, MAX_LAGGING_NODE_DOWNTIME_S)
    yield lambda: all(_must_send_snapshot(node, returning) for node in voters)
    fault.world.restart_node(returning)
    returning.crash_points.append(random_receiver_crash_point(fault.random))
    for node in voters:
        if node.server.role == "leader":
            fault.crash_node(node, RESTART_DELAY_S)
    yield lambda: returning.replica is None


def random_receiver_crash_point(random: Random) -> CrashPoint:
    """Choose at random when a snapshot's receiver crashes, from the first chunk until just after installation."""
    effect = random.choice(RECEIVER_CRASH_POINTS)
    effects_left = random.choice((0, 0, 2)) if effect == "chunk" else 0
    return CrashPoint(effect, effects_left, round(random.uniform(0.05, 0.5), 3), is_power_failure=random.random() < 0.5)


def replicate_past_pending_snapshot(fault: FaultScriptRunner) -> FaultScript:
    """Let a new leader send the entries that a snapshot covers while the follower is still verifying it.

    The new leader still has those entries because its queue I/O is stalled, which prevents compaction. In one
    variant, the follower applies them all before the verification finishes. In the other, replies to the new
    leader are delayed so that it commits nothing. The snapshot is then ahead of lastApplied, and the log extends
    beyond it.
    """
    if fault.world.settings.raft.kept_entries > MAX_KEPT_LOG_ENTRIES:
        return
    leader, (returning, *rest) = fault.leader, fault.others
    fault.stall_queue_database_io([returning, *rest])
    fault.crash_node(returning, MAX_LAGGING_NODE_DOWNTIME_S)
    yield lambda: _must_send_snapshot(leader, returning) and _all_follower_commit_indexes_lag(rest, leader)
    fault.partition_network([leader, returning])
    fault.restart_node(returning)
    yield lambda: _is_verifying_snapshot(returning)
    incoming = returning.server.snapshots.incoming
    assert incoming is not None
    last_index = incoming.snapshot.last.index
    fault.partition_network([returning, *rest])
    successor = yield from fault.wait_for_leader(rest, leader.server.current_term)
    if fault.random.random() < DELAYED_REPLIES_PROBABILITY:
        fault.withhold_messages(
            lambda message: _reply_could_advance_commit_index(message, successor, returning, last_index)
        )
        yield lambda: returning.server.log.last_index > last_index
    else:
        yield lambda: returning.server.last_applied >= last_index
    returning.is_queue_disk_stalled = False
    yield lambda: returning.server.snapshots.incoming is None


def _must_send_snapshot(node: Node, returning: Node) -> bool:
    """Return True if `node` has compacted entries that the stopped node `returning` still needs."""
    return node.server.log.base.index > returning.disk.last_index


def _all_follower_commit_indexes_lag(followers: Sequence[Node], leader: Node) -> bool:
    """Return True if the leader has applied an entry that no follower knows to be committed."""
    return all(node.server.commit_index < leader.server.last_applied for node in followers)


def _is_verifying_snapshot(node: Node) -> bool:
    incoming = node.server.snapshots.incoming
    return incoming is not None and incoming.is_verifying


def _reply_could_advance_commit_index(message: Message, leader: Node, returning: Node, last_index: int) -> bool:
    """Return True if a reply could advance the commit index.

    It counts only if the restarted follower can catch up without it.
    """
    if not isinstance(message, AppendEntriesReply) or message.receiver != leader.id:
        return False
    return message.sender != returning.id or message.match_index > last_index
