"""What a server wants done: what `Server.ready()` hands out, in the order that is safe.

Only data lives here. Next: server.py, which makes it; replica/ready_loop.py, which does it.
"""

from dataclasses import dataclass, field
from typing import Any, NamedTuple

from glassraft.raft.messages import Entry, LogPosition, Message, SnapshotMeta


class HardState(NamedTuple):
    """Figure 2's persistent state, less the log: on disk before anything that depends on it is said."""

    term: int = 0
    voted_for: int | None = None


INITIAL_HARD_STATE = HardState()


class TraceEvent(NamedTuple):
    """Something happened, and the rule that decided: the raw material of the structured log."""

    event: str
    why: str
    fields: dict[str, Any]
    term: int


class ProposalAppended(NamedTuple):
    """A proposal has its place in the leader's log. It is committed only if this entry is."""

    completion: Any
    index: int  # type: ignore[assignment]  # as in LogPosition
    term: int


class Rejected(NamedTuple):
    """What this server cannot serve. `why`:

    not_leader           nothing was done
    full                 too many proposals wait for a majority; nothing was done
    term_not_committed   a leader changes no membership before it has committed an entry of its term
    change_under_way     the change of membership before this one is not committed
    already_member       the server to be added is a voter
    not_member           the server to be removed is none
    last_voter           without the server to be removed, nobody could elect or commit
    no_quorum_left       without the server to be removed, the others that answer are no majority
    not_caught_up        the server to be added gets entries too slowly: it stays a learner
    removed              the server to be added was removed before it had caught up
    deposed              the leadership ended before the server to be added had caught up; it may stay a learner
    transferring         this leader is handing over: ask again in a moment
    transfer_under_way   a transfer, while another is
    not_voter            a transfer to a server that has no vote
    no_target            a transfer to anybody, while no other voter answers
    target_spared        a transfer to a server that is sent no entries, since it has no room
    transfer_failed      nobody else led within an election timeout
    no_quorum            a read, which no majority has let this leader answer in time
    shutting_down        the process ends
    """

    completion: Any
    why: str


class SnapshotChunk(NamedTuple):
    """A piece of a snapshot that was received: the bytes from `offset` on."""

    snapshot: SnapshotMeta
    offset: int
    data: bytes


class SnapshotInstallation(NamedTuple):
    """A snapshot takes the place of the log up to its last entry; `keeps_log`: what follows is kept (§7)."""

    snapshot: SnapshotMeta
    keeps_log: bool


@dataclass(frozen=True, slots=True)
class LeadershipTransferred:
    """A transfer is over: who leads, and in which term."""

    completion: Any
    leader_id: int
    term: int


@dataclass(slots=True)
class Ready:
    """What must happen next, in this order.

    1. `messages_now` may be sent at once: a leader's AppendEntries, and only when there is no
       new hard state (diss. §10.2.1: a leader writes its disk while its followers write theirs).
    2. `hard_state`, `truncate_from` and `entries` become durable, together; with them `install`, a
       verified snapshot, which is the state machine from then on. Then `chunks` are written, since
       those that come beside an `install` are of a later snapshot.
    3. `messages_after` may be sent: each depends on 2.
    4. `committed` entries are applied, in order; then `reads` may be answered.
    5. Entries up to `compact_to` may go from the disk, since they are gone from the log (§7).
    6. The rest takes its own time, and what comes of it is stepped: with `sync_wanted` the state
       machine's file is synced, with `snapshot_wanted` a snapshot is made, and `check` is verified.
       With `drop_snapshot`, the one that was made is not needed any longer.
    """

    messages_now: list[Message] = field(default_factory=list)
    hard_state: HardState | None = None
    truncate_from: int | None = None
    entries: tuple[Entry, ...] = ()
    messages_after: list[Message] = field(default_factory=list)
    committed: tuple[Entry, ...] = ()
    appended: list[ProposalAppended] = field(default_factory=list)
    rejected: list[Rejected] = field(default_factory=list)
    reads: list[Any] = field(default_factory=list)
    members_changed: bool = False
    """Other servers are spoken to from now on: before anything else, the network must know them."""
    compact_to: LogPosition | None = None
    sync_wanted: bool = False
    snapshot_wanted: bool = False
    drop_snapshot: bool = False
    chunks: list[SnapshotChunk] = field(default_factory=list)
    verify_snapshot: SnapshotMeta | None = None
    install: SnapshotInstallation | None = None
    transferred: list[LeadershipTransferred] = field(default_factory=list)

    @property
    def must_persist(self) -> bool:
        """Whether the disk has anything to do."""
        return (
            self.hard_state is not None
            or self.truncate_from is not None
            or bool(self.entries)
            or self.install is not None
        )

    @property
    def may_trigger_more(self) -> bool:
        """Whether the next Ready may ask for more, of what was persisted or applied for this one."""
        return self.must_persist or bool(self.committed)

    @property
    def is_empty(self) -> bool:
        """Whether there is nothing to do at all."""
        return not (
            self.must_persist
            or self.messages_now
            or self.messages_after
            or self.committed
            or self.appended
            or self.rejected
            or self.reads
            or self.members_changed
            or self.compact_to
            or self.sync_wanted
            or self.snapshot_wanted
            or self.drop_snapshot
            or self.chunks
            or self.verify_snapshot
            or self.transferred
        )
