"""The inputs of a server other than messages. `Server.step` accepts both.

A `completion` is any object by which the caller recognises a request. The server returns it in a later `Ready`.
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Literal, NamedTuple

from glassraft.raft.messages import LogPosition, Message, SnapshotMeta
from glassraft.raft.ready import HardState


@dataclass(frozen=True, slots=True)
class TimerTick:
    """A notice that time has passed, so that expired timers fire."""


class Propose(NamedTuple):
    """A client's command for the log. Its completion is returned in `Ready.appended` or `Ready.rejected`."""

    completion: Any
    command: str


class Read(NamedTuple):
    """A request for a linearizable read. Its completion is returned in `Ready.reads` or `Ready.rejected`."""

    completion: Any
    deadline: float = math.inf
    """The monotonic time at which the leader rejects the read if it is still pending."""


@dataclass(frozen=True, slots=True)
class ChangeMembership:
    """An operator's request to add or remove a server (diss. §4).

    The completion is returned in `Ready.rejected`, or in `Ready.appended` with the entry whose commitment
    completes the change. For "add", that is the entry that promotes the server to a voter after it has caught up.
    """

    completion: Any
    change: Literal["add", "remove"]
    server: int


@dataclass(frozen=True, slots=True)
class TransferLeadership:
    """A request to transfer leadership to `target`, or to any voter if `target` is None (diss. §3.10).

    The completion is returned in `Ready.transferred` or `Ready.rejected`.
    """

    completion: Any
    target: int | None = None


@dataclass(frozen=True, slots=True)
class PauseReplication:
    """The followers to which a leader sends no entries or snapshots, usually because they are low on disk space.

    Each input replaces the previous set. Nothing is committed unless the remaining servers form a majority.
    """

    servers: frozenset[int]


@dataclass(frozen=True, slots=True)
class SnapshotNeedReported:
    """A follower's report of whether it has lost its state machine, and so needs a snapshot whatever its log holds."""

    peer: int
    needs_snapshot: bool


class Persisted(NamedTuple):
    """A notice that the disk holds this term and vote, and the log up to this position."""

    hard_state: HardState
    last_log: LogPosition


class EntriesPartlyApplied(NamedTuple):
    """A notice that the caller applied the last `Ready`'s committed entries only up to `index`.

    The server returns the remaining entries again, and returns `reads` again once those are applied.
    """

    index: int  # type: ignore[assignment]
    reads: Sequence[Any]


@dataclass(frozen=True, slots=True)
class StateMachineSynced:
    """A notice that the state machine has synced the effects of all entries up to `index` to its disk."""

    index: int


@dataclass(frozen=True, slots=True)
class SnapshotMade:
    """A notice that the snapshot requested by `Ready.snapshot_wanted` exists. It may include later entries."""

    snapshot: SnapshotMeta


@dataclass(frozen=True, slots=True)
class SnapshotFailed:
    """A notice that the snapshot requested by `Ready.snapshot_wanted` could not be created."""


@dataclass(frozen=True, slots=True)
class SnapshotVerified:
    """A notice that a received snapshot is complete, has passed verification, and is on disk."""

    snapshot: SnapshotMeta


@dataclass(frozen=True, slots=True)
class SnapshotDamaged:
    """A notice that a received snapshot failed verification and was discarded."""

    snapshot: SnapshotMeta


class RequestInTransit(NamedTuple):
    """A notice that a request to `peer` may travel for longer than an election timeout, because it is large.

    The transport must end it with a reply or with `RequestUndelivered`. Until then, the leader does not resend it.
    """

    peer: int
    round: int


class RequestUndelivered(NamedTuple):
    """A notice that the transport could not deliver an AppendEntries or InstallSnapshot request to `peer`."""

    peer: int
    round: int


@dataclass(frozen=True, slots=True)
class LeaderGone:
    """A notice that `server` cannot be the leader: nothing listens at its address, or it reported that itself.

    A broken connection is not enough evidence, because the connections of a live leader can also break.
    """

    server: int


@dataclass(frozen=True, slots=True)
class ShutdownStarted:
    """A notice that the process is shutting down. Pending reads, membership changes and transfers are rejected."""


RaftInput = (
    Message
    | TimerTick
    | Propose
    | Read
    | ChangeMembership
    | TransferLeadership
    | PauseReplication
    | SnapshotNeedReported
    | Persisted
    | EntriesPartlyApplied
    | StateMachineSynced
    | SnapshotMade
    | SnapshotFailed
    | SnapshotVerified
    | SnapshotDamaged
    | RequestInTransit
    | RequestUndelivered
    | LeaderGone
    | ShutdownStarted
)
