"""The leader's handling of nodes whose disks are nearly full.

A majority with free space is enough to commit, so the leader pauses replication to the others: they receive
heartbeats but no entries until they have space again. A leader that is low on space transfers leadership. If too
few nodes have space, every replica is needed, so entries go to all nodes and new submissions are rejected.
"""

from collections.abc import Mapping
from typing import TYPE_CHECKING, Final

from glassraft.raft.inputs import PauseReplication, TransferLeadership
from glassraft.replica.loop_inputs import NULL_REQUEST_FUTURE
from glassraft.replica.peer_status import STATUS_TTL_S

if TYPE_CHECKING:
    from glassraft.replica.replica import Replica

LEADERSHIP_TRANSFER_RETRY_S: Final = 10.0
"""Minimum seconds between two leadership transfers that a leader starts automatically."""


def low_disk_nodes(replica: "Replica", now: float) -> Mapping[int, str]:
    """Return the reason for each node that is low on disk space, from the local check and recent reports."""
    own = replica.disk_monitor.low_disk_reason(now)
    others = replica.as_leader().peer_statuses.low_disk_reasons(now)
    return {replica.server.id: own, **others} if own else others


def majority_has_space(replica: "Replica", low_nodes: Mapping[int, str], now: float, *, strict: bool = False) -> bool:
    """Return True if the voters that are responsive and have free disk space form a majority.

    A new leader assumes that a voter that has not yet reported its status has space, unless `strict` is set.
    """
    server = replica.server
    contact_cutoff = now - server.settings.election_longest_s
    is_new_leader = not strict and replica.health.leadership_duration_s(now) < STATUS_TTL_S

    def is_healthy(voter: int) -> bool:
        if voter in low_nodes or voter == server.id:
            return voter not in low_nodes
        is_known = is_new_leader or replica.as_leader().peer_statuses.get(voter, now) is not None
        return is_known and server.progress[voter].last_reply_at > contact_cutoff

    voters = server.configuration.voters
    return server.rules.is_majority(list(filter(is_healthy, voters)), voters)


def handle_low_disk(replica: "Replica", now: float) -> None:
    """If a majority has disk space, stop replicating to nodes without it, and transfer leadership if needed."""
    server = replica.server
    low_nodes = low_disk_nodes(replica, now)
    if not low_nodes and not server.flow_control.paused_followers:
        return
    update_paused_followers(replica, now)
    if server.id in low_nodes and majority_has_space(replica, low_nodes, now, strict=True):
        try_transfer_leadership(replica, now)


def update_paused_followers(replica: "Replica", now: float) -> None:
    """Pause the followers that are low on disk space and not needed, and those that slow_replication.py holds."""
    server = replica.server
    low_nodes = low_disk_nodes(replica, now)
    has_majority = majority_has_space(replica, low_nodes, now, strict=True)
    paused = frozenset(low_nodes) - {server.id} if has_majority else frozenset[int]()
    if replica.slow_replication is not None:
        paused |= replica.slow_replication.held_followers
    if paused != server.flow_control.paused_followers:
        server.step(PauseReplication(paused), now)


def try_transfer_leadership(replica: "Replica", now: float) -> None:
    """Start a leadership transfer to any suitable node, unless one is in progress or was tried recently."""
    if replica.server.transfer is None and now >= replica.next_transfer_at:
        replica.next_transfer_at = now + LEADERSHIP_TRANSFER_RETRY_S
        if replica.slow_replication is not None:
            replica.slow_replication.end("transfer", now)
        replica.server.step(TransferLeadership(NULL_REQUEST_FUTURE), now)


def submit_rejection_reason(replica: "Replica", now: float) -> str:
    """Return why the leader must reject new jobs for lack of space, or an empty string if it accepts them.

    A leader that is about to transfer leadership to a node with free space still accepts them.
    """
    id, max_bytes = replica.server.id, replica.queue.machine.current_cluster_settings.max_bytes
    size_limit_reason = replica.disk_monitor.database_too_large_message(now, max_bytes)
    if size_limit_reason:
        return disk_full_message(id, size_limit_reason)
    low_nodes = low_disk_nodes(replica, now)
    remains_leader = id in low_nodes and now < replica.next_transfer_at
    if not low_nodes or (not remains_leader and majority_has_space(replica, low_nodes, now)):
        return ""
    node = id if id in low_nodes else min(low_nodes)
    return disk_full_message(node, low_nodes[node])


def disk_full_message(node: int, reason: str) -> str:
    return f"n{node} is low on storage, so new submissions are rejected; {reason}"
