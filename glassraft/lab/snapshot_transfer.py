"""Carrying a student's InstallSnapshot, which is one message, as the chunks of a real snapshot file.

Each time the student sends the request, the chunk that the follower needs next leaves, and each acknowledged chunk is
followed by another. So a repeated request resumes the transfer, and nothing is resent unless the student resends.

The follower's handler runs for the first chunk that arrives after the file has been verified, which is usually empty.
Only the reply to that chunk has `installed` set, and only such a reply reaches the leader's handler.
"""

from glassraft.lab.sent_requests import SentRequests
from glassraft.lab.snapshot_interface import InstallSnapshot
from glassraft.raft import messages as wire
from glassraft.raft.extensions import snapshots
from glassraft.raft.progress import SnapshotTransfer
from glassraft.raft.server import Server


def _file_to_send(server: Server) -> wire.SnapshotMeta | None:
    """Return the snapshot file, unless it is missing, being replaced or older than the log.

    A node has none after a restart or an installation. The one that it then creates may end after the snapshot in
    the student's request. To the leader, that looks like a follower that has since compacted more entries.
    """
    return snapshots.usable_snapshot(server) if server.snapshots.creating_after is None else None


def send_chunk(server: Server, requests: SentRequests, peer: int, request: InstallSnapshot) -> None:
    """Send the next chunk. While the file is being created, send an empty one, which prevents an election."""
    file = _file_to_send(server)
    progress = server.progress.get(peer) or server.new_progress()
    if progress.transfer is None or progress.transfer.snapshot != file:
        progress.transfer = SnapshotTransfer(file)
    offset = progress.transfer.offset
    if file is None:
        snapshots.request_snapshot_creation(server)
        file, data = wire.SnapshotMeta(server.log.base, "pending", 1, "", server.configuration, 0), b""
    else:
        data = server.read_chunk(file, offset, server.settings.chunk_bytes)
    is_last = offset + len(data) == file.size
    server.round = requests.add_install_snapshot(peer, request)
    server.send(wire.InstallSnapshot(server.id, peer, request.term, file, offset, data, is_last, server.round))


def on_reply(
    server: Server, requests: SentRequests, request: InstallSnapshot, reply: wire.InstallSnapshotReply
) -> None:
    """Continue or end the transfer. A duplicated reply sends nothing, or else the chunks would multiply."""
    file = _file_to_send(server)
    progress = server.progress.get(reply.sender)
    if progress is None or progress.transfer is None or request.term != server.current_term:
        return
    progress.last_reply_at, transfer = server.now, progress.transfer
    if reply.installed:
        progress.transfer = None
    elif file is None:
        return
    elif file != transfer.snapshot or reply.offset > transfer.offset:
        transfer.offset = min(reply.offset, file.size)
        send_chunk(server, requests, reply.sender, request)
    elif server.rules.snapshot_may_be_damaged(transfer.offset, file.size, reply.offset):
        server.snapshots.suspect = file
    else:
        transfer.offset = reply.offset
