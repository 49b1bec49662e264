"""The output of a server: the work that `Server.ready` hands to its caller, and the order that makes it safe.

glassraft/replica/raft_loop.py carries the work out.
"""

from dataclasses import dataclass, field
from typing import Any, NamedTuple

from glassraft.raft.messages import Entry, LogPosition, Message, SnapshotMeta


class HardState(NamedTuple):
    """The term and vote, which must be on disk before any message that depends on them is sent (Figure 2)."""

    term: int = 0
    voted_for: int | None = None


INITIAL_HARD_STATE = HardState()


class TraceEvent(NamedTuple):
    """A state change and the rule that caused it. The structured log is written from these."""

    event: str
    why: str
    fields: dict[str, Any]
    term: int


class ProposalAppended(NamedTuple):
    """The position at which a proposal was appended. The proposal takes effect only if this entry commits."""

    completion: Any
    index: int  # type: ignore[assignment]
    term: int


class RejectedClientRequest(NamedTuple):
    """A request that the server cannot serve. `why` is one of:

    not_leader           This server is not the leader. Nothing was done.
    full                 Too many entries are uncommitted. Nothing was done.
    term_not_committed   The leader has not committed an entry of its term, so it cannot change the membership.
    change_under_way     The previous membership change is not committed yet, or a voter has had no time to reply.
    already_member       The server to add is already a voter.
    not_member           The server to remove is not a member.
    last_voter           The server to remove is the only voter.
    no_quorum_left       After the removal, the responding voters would not be a majority.
    not_caught_up        The server to add catches up too slowly. It remains a learner.
    removed              The server to add was removed before it caught up.
    deposed              The leader stepped down before the new server caught up. It may remain a learner.
    transferring         A leadership transfer is in progress. Retry shortly.
    transfer_under_way   Another leadership transfer is in progress.
    not_voter            The target of the transfer is not a voter.
    no_target            No other voter is responding, so the transfer has no target.
    target_spared        Replication to the target of the transfer is paused.
    target_in_repair     The target of the transfer has lost its state machine or entries of its log.
    transfer_failed      No other server became leader within an election timeout.
    no_quorum            No majority confirmed the read in time.
    unsupported          The server has no membership changes or leadership transfer, like a Raft from the lab.
    not_appended         The leader runs a Raft from the lab whose `on_command` appends nothing. Nothing was done.
    shutting_down        The process is shutting down.
    """

    completion: Any
    why: str


class SnapshotChunk(NamedTuple):
    """A received part of a snapshot, to be written at byte `offset`."""

    snapshot: SnapshotMeta
    offset: int
    data: bytes


class SnapshotInstallation(NamedTuple):
    """A snapshot that replaces the log up to its last entry. If `keeps_log`, later entries are retained (§7)."""

    snapshot: SnapshotMeta
    keeps_log: bool


@dataclass(frozen=True, slots=True)
class LeadershipTransferred:
    """The result of a successful leadership transfer: the new leader and its term."""

    completion: Any
    leader_id: int
    term: int


@dataclass(slots=True)
class Ready:
    """The work that a server's caller must do next, in this order.

    1. Send `messages_now`. These are a leader's AppendEntries, if its term and vote are already on disk. The
       leader may write its log in parallel with its followers (diss. §10.2.1).
    2. Persist `hard_state`, `truncate_from` and `entries` in one transaction, and then step a `Persisted` input.
    3. Send `messages_after`, which depend on step 2.
    4. Apply the `committed` entries in order. Respond to the client of an `appended` proposal when its entry is
       applied, and to that of a `rejected` request at once.

    The remaining fields belong to the extensions:

    - Before step 1, connect to the current members if `members_changed`.
    - In step 2, include `install`, a verified snapshot that replaces the state machine. Then write `chunks`,
      which belong to a later snapshot if `install` is also set.
    - After step 4, serve `reads`, report `transferred`, and delete the entries up to `compact_to` from disk (§7).
    - In the background, sync the state machine if `sync_wanted`, create a snapshot if `snapshot_wanted`, and
      verify `verify_snapshot`. Step each result as an input. Delete the local snapshot if `drop_snapshot`.
    """

    messages_now: list[Message] = field(default_factory=list)
    hard_state: HardState | None = None
    truncate_from: int | None = None
    entries: tuple[Entry, ...] = ()
    messages_after: list[Message] = field(default_factory=list)
    committed: tuple[Entry, ...] = ()
    appended: list[ProposalAppended] = field(default_factory=list)
    rejected: list[RejectedClientRequest] = field(default_factory=list)

    reads: list[Any] = field(default_factory=list)
    members_changed: bool = False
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
        """True if anything has to be written to disk."""
        return (
            self.hard_state is not None
            or self.truncate_from is not None
            or bool(self.entries)
            or self.install is not None
        )

    @property
    def may_produce_more_work(self) -> bool:
        """True if persisting or applying this `Ready` may produce more work."""
        return self.must_persist or bool(self.committed)

    @property
    def is_empty(self) -> bool:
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
