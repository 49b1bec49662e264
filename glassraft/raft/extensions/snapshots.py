"""InstallSnapshot, for followers whose next entry has been compacted out of the leader's log (§7).

The leader sends a snapshot in chunks, one at a time per follower, and continues at the offset that the follower
requests. The follower writes the chunks, verifies the whole snapshot, and then installs it in one step
(`Server.install_snapshot`). This module touches no disk: `Ready` specifies what to create, write, verify and
install.
"""

import math
from dataclasses import dataclass
from typing import TYPE_CHECKING

from glassraft.raft import election
from glassraft.raft.messages import AppendEntriesReply, InstallSnapshot, InstallSnapshotReply, SnapshotMeta
from glassraft.raft.progress import SnapshotTransfer
from glassraft.raft.ready import SnapshotChunk

if TYPE_CHECKING:
    from glassraft.raft.inputs import (
        RequestUndelivered,
        SnapshotDamaged,
        SnapshotFailed,
        SnapshotMade,
        SnapshotVerified,
    )
    from glassraft.raft.progress import Progress
    from glassraft.raft.server import Server


@dataclass(slots=True)
class IncomingSnapshot:
    """A snapshot that a follower is receiving or verifying."""

    snapshot: SnapshotMeta
    offset: int = 0
    """The number of bytes received so far."""
    is_verifying: bool = False
    """Whether all bytes have arrived and verification has been requested."""


@dataclass(slots=True)
class SnapshotTransferState:
    """The snapshot that a server has created for its followers, and the one that it is receiving."""

    local: SnapshotMeta | None = None
    suspect: SnapshotMeta | None = None
    """A local snapshot that a follower may have found damaged. It is not sent again."""
    creating_after: int | None = None
    """While a snapshot is being created: the last applied index at the time it was requested."""
    retry_at: float = -math.inf
    """The earliest time at which another snapshot may be requested."""
    incoming: IncomingSnapshot | None = None


# The leader's side


def on_append_entries_reply(server: "Server", progress: "Progress", reply: AppendEntriesReply) -> None:
    """Start, resume or finish a snapshot transfer, according to a follower's updated progress."""
    if reply.success:
        finish_transfer_if_done(server, progress)
    elif reply.sender not in server.flow_control.paused_followers:
        start_or_resume_transfer(server, progress)


def start_or_resume_transfer(server: "Server", progress: "Progress") -> None:
    """After a rejection, allow the next chunk to be sent if the follower's next entry is compacted (§7)."""
    if server.rules.needs_snapshot(server.log, progress.next_index):
        allow_next_chunk(progress)


def allow_next_chunk(progress: "Progress") -> None:
    """Let the leader send a follower its next chunk, starting a transfer if there is none."""
    if progress.transfer is None:
        progress.transfer = SnapshotTransfer()
    progress.transfer.may_send = True


def finish_transfer_if_done(server: "Server", progress: "Progress") -> None:
    """After a successful reply, end a transfer that is no longer needed, and retain the entries that follow."""
    if (
        progress.transfer is not None
        and not progress.wants_snapshot
        and not server.rules.needs_snapshot(server.log, progress.next_index)
    ):
        progress.transfer = None
        progress.retain_after = progress.match_index
    if (
        progress.retain_after is not None
        and server.log.last_index - progress.match_index
        <= server.log.scale_entry_count_by_average_size(server.settings.kept_entries) // 2
    ):
        progress.retain_after = None


def log_retention_index(server: "Server") -> int | None:
    """Return the index above which entries must be retained for a snapshot's receiver, or None."""
    needed = [progress.retain_after for _, progress in server.followers() if progress.retain_after is not None]
    if server.snapshots.creating_after is not None:
        needed.append(server.snapshots.creating_after)
    if server.snapshots.local is not None:
        needed.append(server.snapshots.local.last.index)
    return min(needed, default=None)


def send_chunk_if_due(server: "Server", peer: int, transfer: SnapshotTransfer) -> None:
    """Send the next chunk to a follower that is waiting for it, or request a snapshot if none is usable."""
    if not transfer.may_send or transfer.round_in_flight is not None:
        return
    if usable_snapshot(server) is None:
        request_snapshot_creation(server)
    else:
        _send_chunk(server, peer, transfer)


def drop_snapshot_if_unused(server: "Server") -> bool:
    """Forget the local snapshot if no follower needs it or it is unusable. Return True if it was dropped."""
    if usable_snapshot(server) and any(progress.transfer for _, progress in server.followers()):
        return False
    server.snapshots.local = None
    return True


def usable_snapshot(server: "Server") -> SnapshotMeta | None:
    """Return the local snapshot, if the log still has the entries that follow it and it is not suspect."""
    snapshot = server.snapshots.local
    if snapshot is None or snapshot == server.snapshots.suspect:
        return None
    return snapshot if snapshot.last.index >= server.log.base.index else None


def request_snapshot_creation(server: "Server") -> None:
    if server.snapshots.creating_after is None and server.now >= server.snapshots.retry_at:
        server.snapshots.creating_after = server.last_applied
        server.next_ready.snapshot_wanted = True


def _send_chunk(server: "Server", peer: int, transfer: SnapshotTransfer) -> None:
    snapshot = server.snapshots.local
    assert snapshot is not None
    if transfer.snapshot != snapshot:
        transfer.snapshot, transfer.offset = snapshot, 0
    data = server.read_chunk(snapshot, transfer.offset, server.settings.chunk_bytes)
    server.round += 1
    transfer.round_in_flight = server.round
    transfer.sent_at = server.now
    server.send(
        InstallSnapshot(
            sender=server.id,
            receiver=peer,
            term=server.current_term,
            snapshot=snapshot,
            offset=transfer.offset,
            data=data,
            done=transfer.offset + len(data) >= snapshot.size,
            round=server.round,
        )
    )


def on_install_snapshot_reply(server: "Server", reply: InstallSnapshotReply) -> None:
    """Continue at the offset that the follower requests, or resume replication if it has the snapshot."""
    if server.role != "leader" or server.rules.term_is_stale(reply.term, server.current_term):
        return
    progress = server.progress_of(reply.sender)
    transfer = progress.transfer if progress else None
    if progress is None or transfer is None or transfer.round_in_flight != reply.round:
        return
    transfer.round_in_flight = None
    assert transfer.snapshot is not None
    if reply.installed:
        # The reply to the next AppendEntries shows how far its log matches.
        progress.next_index = max(progress.next_index, transfer.snapshot.last.index + 1)
        progress.must_send = True
        # If this snapshot was too old to replace a lost state machine, the follower's next report asks for another.
        progress.wants_snapshot = False
        server.trace("progress", reply.why, peer=reply.sender, next=progress.next_index, match=progress.match_index)
    else:
        if server.rules.snapshot_may_be_damaged(transfer.offset, transfer.snapshot.size, reply.offset):
            _mark_snapshot_possibly_corrupt(server, transfer.snapshot)
        transfer.offset = min(reply.offset, transfer.snapshot.size)
        # After the last chunk the follower verifies and installs. Its heartbeat replies prompt the next request.
        transfer.may_send = transfer.offset < transfer.snapshot.size


def _mark_snapshot_possibly_corrupt(server: "Server", snapshot: SnapshotMeta) -> None:
    """Stop sending a snapshot that may be damaged, and schedule the creation of another after a delay."""
    if snapshot == server.snapshots.local and snapshot != server.snapshots.suspect:
        server.snapshots.suspect = snapshot
        server.snapshots.retry_at = server.now + server.settings.snapshot_again_s
        _trace_snapshot_event(server, "doubt", "snapshot_is_doubted", snapshot)


def expire_transfer(server: "Server", progress: "Progress") -> None:
    """Treat a chunk as lost after an election timeout without a reply. The next heartbeat reply resumes it.

    The transfer to a follower that has been silent for much longer is abandoned, and restarts if it returns.
    """
    if server.now - progress.last_reply_at >= server.settings.silent_given_up_s:
        progress.transfer = progress.retain_after = None
    transfer = progress.transfer
    if transfer is None or transfer.round_in_flight == transfer.round_without_timeout:
        return  # The transport reports the loss of a chunk that is still in transit.
    if server.now - transfer.sent_at >= server.settings.election_shortest_s:
        transfer.round_in_flight = None


def on_chunk_undelivered(server: "Server", event: "RequestUndelivered") -> None:
    """Pause a transfer whose chunk the transport could not deliver, until the follower replies again."""
    progress = server.progress_of(event.peer)
    transfer = progress.transfer if progress else None
    if transfer and transfer.round_in_flight == event.round:
        transfer.round_in_flight = None
        transfer.may_send = False


# Creating a snapshot


def on_snapshot_made(server: "Server", event: "SnapshotMade") -> None:
    """Record a new local snapshot. It is not suspect, even if it is identical to the previous one."""
    server.snapshots.creating_after = None
    server.snapshots.local, server.snapshots.suspect = event.snapshot, None
    _trace_snapshot_event(server, "snapshot", "needs_snapshot", event.snapshot)


def on_snapshot_failed(server: "Server", event: "SnapshotFailed") -> None:
    """Schedule another attempt to create the snapshot after a delay."""
    server.snapshots.creating_after = None
    server.snapshots.retry_at = server.now + server.settings.snapshot_again_s


# The follower's side


def on_install_snapshot(server: "Server", request: InstallSnapshot) -> None:
    """Accept one chunk of a snapshot from the leader (Figure 13, InstallSnapshot RPC)."""
    if server.rules.term_is_stale(request.term, server.current_term):
        return _send_install_snapshot_reply(server, request, 0, "term_is_stale")
    election.follow_leader(server, request.term, request.sender)
    snapshot = request.snapshot
    if not _is_useful(server, snapshot, server.commit_index):
        return _send_install_snapshot_reply(server, request, snapshot.size, "snapshot_is_ahead", installed=True)
    _send_install_snapshot_reply(server, request, store_chunk(server, request), "chunk_follows")


def store_chunk(server: "Server", request: InstallSnapshot) -> int:
    """Write a chunk if it is the next one, verify the snapshot once it is complete, and return the next offset."""
    snapshot, incoming = request.snapshot, server.snapshots.incoming
    if incoming is None or not server.rules.is_same_snapshot(incoming.snapshot, snapshot):
        incoming = server.snapshots.incoming = IncomingSnapshot(snapshot)
        server.next_ready.verify_snapshot = None  # The new chunks will discard the file that was to be verified.
    if request.data and server.rules.is_next_chunk(incoming.offset, request.offset):
        server.next_ready.chunks.append(SnapshotChunk(snapshot, request.offset, request.data))
        incoming.offset += len(request.data)
    if incoming.offset >= snapshot.size and not incoming.is_verifying:
        incoming.is_verifying = True
        server.next_ready.verify_snapshot = snapshot
    return incoming.offset


def _is_useful(server: "Server", snapshot: SnapshotMeta, known_index: int) -> bool:
    """Return True if the snapshot is ahead of `known_index`, or can replace a lost state machine."""
    if server.needs_snapshot:
        return server.rules.snapshot_reaches_log(snapshot.last, server.log)
    return server.rules.snapshot_is_ahead(snapshot.last, known_index)


def _send_install_snapshot_reply(
    server: "Server", request: InstallSnapshot, offset: int, why: str, installed: bool = False
) -> None:
    server.send(
        InstallSnapshotReply(
            sender=server.id,
            receiver=request.sender,
            term=server.current_term,
            round=request.round,
            offset=offset,
            installed=installed,
            why=why,
        )
    )


def on_snapshot_verified(server: "Server", event: "SnapshotVerified") -> None:
    """Install a verified snapshot, if it is still ahead of the state machine (§7)."""
    incoming = server.snapshots.incoming
    if incoming is None or incoming.snapshot != event.snapshot or not incoming.is_verifying:
        return  # A transfer has started again in the meantime.
    server.snapshots.incoming = None
    if _is_useful(server, event.snapshot, server.last_applied):
        server.install_snapshot(event.snapshot)


def on_snapshot_damaged(server: "Server", event: "SnapshotDamaged") -> None:
    """Forget a snapshot that failed verification, so that it is received again from the start."""
    if server.snapshots.incoming is not None and server.snapshots.incoming.snapshot == event.snapshot:
        server.snapshots.incoming = None


def _trace_snapshot_event(server: "Server", event: str, why: str, snapshot: SnapshotMeta) -> None:
    last = snapshot.last
    server.trace(event, why, index=last.index, base_term=last.term, id=snapshot.id, size=snapshot.size)
