"""What may happen to a server, besides a message: what `Server.step()` takes.

Only data lives here. Next: dispatch.py, who handles each; ready.py, what comes of them.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Literal, NamedTuple

from glassraft.raft.messages import LogPosition, Message, SnapshotMeta
from glassraft.raft.ready import HardState


@dataclass(frozen=True, slots=True)
class TimerTick:
    """The clock has moved: timers that are due go off."""


class Propose(NamedTuple):
    """A client's command for the log. The ticket comes back in Ready.appended or Ready.rejected."""

    completion: Any
    command: str


class Read(NamedTuple):
    """A linearizable read is asked for. The ticket comes back in Ready.reads or Ready.rejected."""

    completion: Any
    deadline: float = float("inf")
    """A leader that no majority has confirmed by then refuses it (monotonic seconds)."""


@dataclass(frozen=True, slots=True)
class ChangeMembership:
    """An operator adds or removes a server (diss. §4).

    The ticket comes back in Ready.appended with the entry by whose commit it is done: for "add" that
    is the one that makes the server a voter, once it has caught up. Or it comes back in Ready.rejected.
    """

    completion: Any
    change: Literal["add", "remove"]
    server: int


@dataclass(frozen=True, slots=True)
class TransferLeadership:
    """Another server should lead: `target`, or any. The ticket comes back in Ready.transferred or Ready.rejected."""

    completion: Any
    target: int | None = None


@dataclass(frozen=True, slots=True)
class PauseReplication:
    """A leader sends these servers no entries and no snapshots until it is told otherwise: they have no room for them.

    To a majority that is nothing but slow followers, so safety is not concerned; who says so sees to it that the
    others are enough to commit.
    """

    servers: frozenset[int]


class Persisted(NamedTuple):
    """The disk holds this hard state, and the log up to this position."""

    hard_state: HardState
    last_log: LogPosition


class PartlyApplied(NamedTuple):
    """Of the last Ready's committed entries only those up to `index` are applied: the rest comes again.

    So do its `reads`, which are answered once all of them are.
    """

    index: int  # type: ignore[assignment]  # as in LogPosition
    reads: Sequence[Any]


@dataclass(frozen=True, slots=True)
class StateMachineSynced:
    """The state machine's disk holds what came of all entries up to this one."""

    index: int


@dataclass(frozen=True, slots=True)
class SnapshotMade:
    """The snapshot that Ready.snapshot_wanted asked for is there, of what was applied then or later."""

    snapshot: SnapshotMeta


@dataclass(frozen=True, slots=True)
class SnapshotFailed:
    """The snapshot that Ready.snapshot_wanted asked for could not be made."""


@dataclass(frozen=True, slots=True)
class SnapshotVerified:
    """A received snapshot is whole, sound and on disk."""

    snapshot: SnapshotMeta


@dataclass(frozen=True, slots=True)
class SnapshotDamaged:
    """A received snapshot is not what it should be, and is forgotten."""

    snapshot: SnapshotMeta


class Undelivered(NamedTuple):
    """The transport could not deliver the AppendEntries or InstallSnapshot of this round to this peer."""

    peer: int
    round: int


@dataclass(frozen=True, slots=True)
class LeaderGone:
    """This server leads no longer, and cannot: nobody listens where it did, or it says so itself.

    A connection that broke is no such evidence: a living leader's may, too.
    """

    server: int


@dataclass(frozen=True, slots=True)
class Stopping:
    """The process ends: the tickets of reads, changes of membership and transfers come back in Ready.rejected."""


RaftInput = (
    Message
    | TimerTick
    | Propose
    | Read
    | ChangeMembership
    | TransferLeadership
    | PauseReplication
    | Persisted
    | PartlyApplied
    | StateMachineSynced
    | SnapshotMade
    | SnapshotFailed
    | SnapshotVerified
    | SnapshotDamaged
    | Undelivered
    | LeaderGone
    | Stopping
)
