"""Linearizable reads without a log entry: ReadIndex and, optionally, leases (diss. §6.4, §6.4.1).

When a read arrives, the leader records its commit index as the read index. It confirms its leadership with a
later round of heartbeats, and releases the read once the read index is applied.

A lease saves that round. A follower votes for no other server for the shortest election timeout after a request,
so no other leader can be elected within that time of sending a request that a majority acknowledged. This assumes
bounded clock drift (`rules.MAX_CLOCK_DRIFT_FACTOR`), and needs two precautions. A restarted voter has forgotten
its last
contact, so it grants no votes at first. Voters do not wait during a leadership transfer, so the leader revokes
its lease before it sends TimeoutNow.
"""

import math
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from glassraft.raft.inputs import Read
    from glassraft.raft.messages import AppendEntriesReply
    from glassraft.raft.progress import Progress
    from glassraft.raft.server import Server


@dataclass(slots=True)
class PendingRead:
    """A read that waits for a majority to confirm the leader, and for its read index to be applied."""

    completion: Any
    round: int
    """The leader's last sequence number when the read arrived. Only replies to later requests confirm it."""
    read_index: int | None = None
    """The index that must be applied first. None until the leader has committed an entry of its own term."""
    confirmed_by: set[int] = field(default_factory=set)
    deadline: float = math.inf
    """The monotonic time at which the read is rejected if it is still pending."""
    is_confirmed: bool = False
    """Whether leadership is already established for this read, by a lease or by an earlier confirmation."""


@dataclass(slots=True)
class PendingReadQueue:
    """A leader's pending reads, oldest first, and whether it has revoked its lease to transfer leadership."""

    pending: list[PendingRead] = field(default_factory=list)
    lease_revoked: bool = False


def on_read(server: "Server", event: "Read") -> None:
    """Queue a linearizable read. Unless the leader holds a lease, schedule heartbeats to confirm it."""
    if server.role != "leader":
        return server.reject(event.completion, "not_leader")
    read = PendingRead(
        event.completion,
        server.round,
        confirmed_by={server.id},
        deadline=event.deadline,
        is_confirmed=has_lease(server),
    )
    server.reads.pending.append(read)
    if read.is_confirmed:
        return
    for progress in server.progress.values():
        progress.must_send = True


def record_leadership_confirmation(server: "Server", reply: "AppendEntriesReply") -> None:
    """Count a follower's reply as a confirmation of the reads that arrived before its request was sent."""
    for read in server.reads.pending:
        if server.rules.reply_confirms_read(reply.round, read.round):
            read.confirmed_by.add(reply.sender)


def take_reads_ready_to_serve(server: "Server") -> list[Any]:
    """Remove the reads that are confirmed and whose read index is applied, and return their completions."""
    rules = server.rules
    released, remaining = [], []
    for read in server.reads.pending:
        if read.read_index is None and rules.read_may_start(server.log, server.commit_index, server.current_term):
            read.read_index = server.commit_index
        if (
            read.read_index is not None
            and rules.read_is_applied(server.last_applied, read.read_index)
            and (read.is_confirmed or rules.read_is_confirmed(read.confirmed_by, server.voters))
        ):
            released.append(read.completion)
        else:
            remaining.append(read)
    server.reads.pending = remaining
    return released


def requeue_unserved_reads(server: "Server", completions: Iterable[Any]) -> None:
    """Queue released reads again, because the entries that were released with them are not all applied yet."""
    index = server.last_applied
    server.reads.pending += [PendingRead(completion, 0, index, is_confirmed=True) for completion in completions]


def reject_overdue_reads(server: "Server") -> None:
    """Reject the reads whose deadline has passed. Without a majority they would wait for ever."""
    while server.reads.pending and server.reads.pending[0].deadline <= server.now:
        server.reject(server.reads.pending.pop(0).completion, "no_quorum")


def reject_all_pending_reads(server: "Server", why: str) -> None:
    for read in server.reads.pending:
        server.reject(read.completion, why)
    server.reads.pending = []


# Leases


def record_lease_renewal_sent(server: "Server", progress: "Progress", round: int) -> None:
    """Record when a request is sent. If it is acknowledged, the lease counts from that time."""
    if server.settings.lease_reads:
        too_old = server.now - server.settings.election_shortest_s
        while progress.unacknowledged_rounds and progress.unacknowledged_rounds[0][1] < too_old:
            progress.unacknowledged_rounds.popleft()
        progress.unacknowledged_rounds.append((round, server.now))


def record_lease_renewal_acknowledged(progress: "Progress", round: int) -> None:
    """Extend the follower's part of the lease, because it has acknowledged the request `round`."""
    while progress.unacknowledged_rounds and progress.unacknowledged_rounds[0][0] <= round:
        answered, sent_at = progress.unacknowledged_rounds.popleft()
        if answered == round:
            progress.lease_start = sent_at  # The follower may have received it that early.


def has_lease(server: "Server") -> bool:
    """Return True if no other server can be leader now, given bounded clock drift (diss. §6.4.1)."""
    if not server.settings.lease_reads or server.reads.lease_revoked:
        return False
    since = server.rules.time_of_majority(
        math.inf if voter == server.id else server.progress[voter].lease_start for voter in server.configuration.voters
    )
    return server.now < since + server.rules.lease_duration_s(server.settings.election_shortest_s)
