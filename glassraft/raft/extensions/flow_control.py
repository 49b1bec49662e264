"""Flow control: limits on what a leader accepts, and on what it sends to each follower.

A leader rejects proposals while too many entries are uncommitted. It sends only heartbeats to a *paused* follower,
whose disk is nearly full. It may also *defer* a follower that the majority does not need: that follower receives
larger batches less often (`Settings.rest_every_s`), which saves messages and disk syncs. None of this affects safety,
because Raft tolerates slow followers.
"""

import math
from collections.abc import Iterable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from glassraft.raft import replication
from glassraft.raft.extensions import membership, pipelining, reads, snapshots
from glassraft.raft.inputs import PauseReplication, RequestInTransit
from glassraft.raft.messages import AppendEntries
from glassraft.raft.progress import Progress

if TYPE_CHECKING:
    from glassraft.raft.server import Server

FOLLOWER_REPLY_TIMEOUT_FRACTION: Final = 1 / 3
"""How long the leader relies on a follower that has not replied, as a fraction of `Settings.rest_every_s`."""

MAX_DEFERRED_BYTES_PER_FOLLOWER: Final = 64 * 1024
"""Maximum number of bytes to accumulate for a deferred follower. A larger batch would cost more than it saves."""


@dataclass(slots=True)
class FlowControlState:
    """A leader's state for pausing and deferring followers."""

    paused_followers: frozenset[int] = frozenset()
    """The followers that are sent no entries, usually because they are low on disk space."""
    entries_due: float = math.inf
    """The time at which the next deferred follower must be sent its entries, or the next pipelined batch is due."""
    is_pipelining: bool = False
    """Whether commits wait for a slow link, so that new entries are sent without waiting for replies."""
    proposed_bytes: int = 0
    """The total size of the commands that this server has appended as leader."""


def has_too_many_uncommitted_entries(server: "Server") -> bool:
    return server.log.last_index - server.commit_index >= server.settings.uncommitted_entries


def on_pause_replication(server: "Server", event: PauseReplication) -> None:
    """Replace the set of paused followers. One that resumes catches up from the log or from a snapshot (§7)."""
    server.flow_control.paused_followers = event.servers
    for peer in event.servers & server.progress.keys():
        server.progress[peer].transfer = server.progress[peer].retain_after = None


def on_request_in_transit(server: "Server", event: RequestInTransit) -> None:
    """Exempt a large batch or chunk from the timeout. On a slow link, its resends would displace the heartbeats."""
    progress = server.progress_of(event.peer)
    if progress is None:
        return
    if progress.round_in_flight == event.round:
        progress.round_without_timeout = event.round
    elif progress.transfer is not None and progress.transfer.round_in_flight == event.round:
        progress.transfer.round_without_timeout = event.round


def send_to_followers(server: "Server") -> None:
    """Send the requests that are due, like `replication.send_to_followers`, but with flow control and pipelining.

    A follower that needs a snapshot is sent its chunks, and heartbeats without entries.
    """
    state = server.flow_control
    state.entries_due = math.inf
    is_pipelining = False
    for peer, progress in _fastest_followers_first(server):
        may_pipeline = (
            pipelining.has_slow_link(server, progress)
            and pipelining.is_worthwhile(server, peer, progress)
            and _may_receive_entries(server, peer, progress)
        )
        if may_pipeline and server.now >= pipelining.next_batch_due(server, progress):
            _send_pipelined_batch(server, peer, progress)
        with_entries = replication.can_send_entries(server, progress) and _may_receive_entries(server, peer, progress)
        deferred_until = _replication_deferred_until(server, progress) if with_entries else 0.0
        if server.now < deferred_until:
            state.entries_due = min(state.entries_due, deferred_until)
        elif with_entries or progress.must_send:
            _send_append_entries(server, peer, progress, with_entries)
        if may_pipeline:
            is_pipelining = True
            state.entries_due = min(state.entries_due, pipelining.next_batch_due(server, progress))
        if progress.transfer is not None:
            snapshots.send_chunk_if_due(server, peer, progress.transfer)
    state.is_pipelining = is_pipelining


def _may_receive_entries(server: "Server", peer: int, progress: Progress) -> bool:
    return (
        peer not in server.flow_control.paused_followers
        and progress.lost_entry is None
        and not server.rules.needs_snapshot(server.log, progress.next_index)
    )


def _send_pipelined_batch(server: "Server", peer: int, progress: Progress) -> None:
    request = pipelining.send_next_batch(server, peer, progress)
    if request is not None:
        _record_request(server, progress, request)


def _fastest_followers_first(server: "Server") -> Iterable[tuple[int, Progress]]:
    """Return the followers in order of round-trip time, so that the slowest are the ones that are deferred."""
    followers = server.followers()
    if not server.settings.rest_every_s:
        return followers
    return sorted(followers, key=lambda follower: follower[1].round_trip_s)


def _replication_deferred_until(server: "Server", progress: Progress) -> float:
    """Return the time until which a follower's entries can wait, or 0 if they must be sent now.

    They can wait only while enough other voters to commit the last entry have it, or are expected to acknowledge it
    soon.
    """
    is_due = server.now >= progress.deferred_until
    if is_due or progress.must_send or server.flow_control.proposed_bytes > progress.deferred_until_bytes:
        return 0.0
    voters, last = server.voters, server.log.last_index
    holders, oldest_sent_at = 0, math.inf
    for voter in voters:
        if voter == server.id:
            holders += 1
        elif (other := server.progress[voter]).optimistic_match_index >= last:
            holders += 1
            if other.match_index < last:
                oldest_sent_at = min(oldest_sent_at, other.sent_at)
    if holders <= len(voters) // 2:
        return 0.0
    reply_deadline = oldest_sent_at + server.settings.rest_every_s * FOLLOWER_REPLY_TIMEOUT_FRACTION
    return min(progress.deferred_until, reply_deadline)


def _send_append_entries(server: "Server", peer: int, progress: Progress, with_entries: bool) -> None:
    request = replication.send_append_entries(server, peer, progress, with_entries)
    pipelining.record_basic_request(server, progress, request)
    _record_request(server, progress, request)


def _record_request(server: "Server", progress: Progress, request: AppendEntries) -> None:
    if request.entries:
        progress.sent_index = request.entries[-1].index
        has_all = progress.sent_index == server.log.last_index
        progress.deferred_until = server.now + server.settings.rest_every_s if has_all else 0.0
        progress.deferred_until_bytes = server.flow_control.proposed_bytes + MAX_DEFERRED_BYTES_PER_FOLLOWER
    reads.record_lease_renewal_sent(server, progress, request.round)
    if request.receiver in server.membership.removed_peers:
        membership.record_removal_notice_sent(server, request)
