"""Linearizable reads without a log entry: ReadIndex, and leases as an option (dissertation §6.4, §6.4.1).

A leader notes its commit index when a read comes in, makes sure that it still leads by a
round of heartbeats that went out afterwards, and lets the read go once that index is applied.

With leases it need not ask again for a while: a follower that has heard it votes for nobody else for
the shortest election timeout, so a majority that answered lets it lead alone until that has passed
since the sending. This trusts the clocks to run alike (rules.CLOCK_DRIFT). Two things would break it:
a voter that starts anew and has forgotten whom it heard, so it votes for nobody at first; and a
transfer, in which voters do not wait, so a leader gives its lease up before TimeoutNow.
"""

from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from glassraft.raft.inputs import Read
    from glassraft.raft.progress import Progress
    from glassraft.raft.server import Server


@dataclass(slots=True)
class PendingRead:
    """A read that waits for a majority to confirm the leader, and for its index to be applied."""

    completion: Any
    round: int
    """Replies to this round or an earlier one prove nothing about this read."""
    read_index: int | None = None
    """None until this leader has committed an entry of its own term."""
    confirmed_by: set[int] = field(default_factory=set)
    deadline: float = float("inf")
    """When it is given up, unless it is confirmed by then."""
    is_confirmed: bool = False
    """Nobody else led when the read came in: this leader had a lease then, or a majority has said so since."""


def on_read(server: "Server", event: "Read") -> None:
    """A client wants to read what is committed now."""
    if server.role != "leader":
        return server.reject(event.completion, "not_leader")
    read = PendingRead(
        event.completion,
        server.round,
        confirmed_by={server.id},
        deadline=event.deadline,
        is_confirmed=has_lease(server),
    )
    server.waiting_reads.append(read)
    if read.is_confirmed:
        return
    for progress in server.progress.values():
        progress.must_send = True


def release_confirmed(server: "Server") -> None:
    """Let go the reads that a majority has confirmed and whose index is applied."""
    if not server.waiting_reads:
        return
    still_waiting = []
    for read in server.waiting_reads:
        if read.read_index is None and server.rules.read_may_start(
            server.log, server.commit_index, server.current_term
        ):
            read.read_index = server.commit_index
        if (
            read.read_index is not None
            and server.rules.read_is_applied(server.last_applied, read.read_index)
            and (
                read.is_confirmed
                or server.rules.read_is_confirmed(
                    read.confirmed_by, server.rules.electorate(server.configuration)
                )
            )
        ):
            server.next_ready.reads.append(read.completion)
        else:
            still_waiting.append(read)
    server.waiting_reads = still_waiting


def requeue(server: "Server", completions: Iterable[Any]) -> None:
    """These reads were let go with entries that are not applied yet: they wait for those."""
    index = server.last_applied
    server.waiting_reads += [
        PendingRead(completion, 0, index, is_confirmed=True) for completion in completions
    ]


def reject_overdue(server: "Server") -> None:
    """Without a majority nobody would ever confirm the oldest reads."""
    while server.waiting_reads and server.waiting_reads[0].deadline <= server.now:
        server.reject(server.waiting_reads.pop(0).completion, "no_quorum")


def reject_all(server: "Server", why: str) -> None:
    """No read is answered here any longer."""
    for read in server.waiting_reads:
        server.reject(read.completion, why)
    server.waiting_reads = []


# Leases


def record_round_sent(server: "Server", progress: "Progress", round: int) -> None:
    """A round goes out now: if it is answered, its receiver stands by this leader from now on."""
    if server.settings.lease_reads:
        too_old = server.now - server.settings.election_shortest_s
        while progress.unacknowledged_rounds and progress.unacknowledged_rounds[0][1] < too_old:
            progress.unacknowledged_rounds.popleft()
        progress.unacknowledged_rounds.append((round, server.now))


def record_round_acknowledged(server: "Server", progress: "Progress", round: int) -> None:
    """The receiver of this round has heard it."""
    while progress.unacknowledged_rounds and progress.unacknowledged_rounds[0][0] <= round:
        answered, sent_at = progress.unacknowledged_rounds.popleft()
        if answered == round:
            progress.lease_start = sent_at  # the receiver may have heard it as soon as that


def has_lease(server: "Server") -> bool:
    """Whether nobody else can lead now, as far as clocks can be trusted (diss. §6.4.1)."""
    if not server.settings.lease_reads or server.gave_lease_up:
        return False
    since = server.rules.time_of_majority(
        float("inf") if voter == server.id else server.progress[voter].lease_start
        for voter in server.configuration.voters
    )
    return server.now < since + server.rules.lease_lasts_s(server.settings.election_shortest_s)
