"""The state of one server (Figure 2), and what it wants done.

`Server` is a state machine without I/O. It is given events and hands back what to do:

    server.step(event, now)   a message arrived | time has come | a client proposes | the disk holds up to N
    ready = server.ready()    what must happen next, for everything stepped since the last call

Only state and role changes live here. dispatch.py says who handles an event, and what that means is in
election.py (§5.2, §5.4.1, diss. §9.6), replication.py (§5.3, §5.4.2), compaction.py and snapshot.py (§7),
reads.py (diss. §6.4), membership.py (diss. §4) and transfer.py (diss. §3.10); the paper's conditions
are in rules.py. `now` is monotonic seconds, from outside; so is all randomness.
"""

from collections.abc import Callable, Iterable
from random import Random
from typing import Any, Literal

from glassraft.raft import compaction, dispatch, election, membership, reads, replication, snapshot, transfer
from glassraft.raft.assertions import Assertions
from glassraft.raft.configuration import (
    Configuration,
    ConfigurationHistory,
    encode_configuration,
    parse_configuration,
)
from glassraft.raft.inputs import RaftInput
from glassraft.raft.log import Log
from glassraft.raft.messages import AppendEntries, Entry, Message, SnapshotMeta
from glassraft.raft.progress import Progress
from glassraft.raft.ready import (
    INITIAL_HARD_STATE,
    HardState,
    LeadershipTransferred,
    ProposalAppended,
    Ready,
    Rejected,
    SnapshotInstallation,
    TraceEvent,
)
from glassraft.raft.rules import Rules
from glassraft.raft.settings import DEFAULT_SETTINGS, Settings

APPLY_BATCH_ENTRIES = 1_000  # so that a server far behind applies in steps, and answers in between
APPLY_BATCH_BYTES = 4 * 1024 * 1024

Role = Literal["follower", "candidate", "leader"]

ChunkReader = Callable[[SnapshotMeta, int, int], bytes]
"""Reads the bytes of the snapshot that was made, from an offset on, at most so many."""


def _no_snapshot(snapshot: SnapshotMeta, offset: int, size: int) -> bytes:
    raise LookupError(f"the snapshot {snapshot.id} cannot be read: this server has no reader for one")


def _no_opening(now: float) -> str:
    return ""


def _without_addresses(configuration: Configuration, now: float) -> str:
    return encode_configuration(configuration, {}, 0)


class Server:
    """One member of a cluster.

    `members` are the voters that its cluster was made of, its own id among them; `history` has the
    configurations that the log holds or a snapshot stands under, oldest first, each with its entry's
    index, and counts instead of `members` where it is given. `applied` is the index up to which the
    state machine has applied: commit starts there. `opening(now)` makes the command of the
    empty entry that begins a leader's term, `write_configuration` that of a new configuration's entry.
    """

    def __init__(
        self,
        id: int,
        members: Iterable[int],
        *,
        random: Random,
        now: float = 0.0,
        hard_state: HardState = INITIAL_HARD_STATE,
        log: Log | None = None,
        applied: int = 0,
        history: Iterable[tuple[int, Configuration]] = (),
        settings: Settings = DEFAULT_SETTINGS,
        rules: Rules | None = None,
        assertions: Assertions | None = None,
        noop_command: Callable[[float], str] = _no_opening,
        write_configuration: Callable[[Configuration, float], str] = _without_addresses,
        read_chunk: ChunkReader = _no_snapshot,
    ) -> None:
        self.id = id
        self.settings = settings
        self.rules = rules or Rules()
        self.assertions = assertions or Assertions()
        self.random = random
        self.noop_command = noop_command
        self.write_configuration = write_configuration
        self.read_chunk = read_chunk
        self.now = now

        # Persistent state on all servers (Figure 2).
        self.current_term = hard_state.term
        self.voted_for = hard_state.voted_for
        self.log = log or Log()
        self.configurations = ConfigurationHistory(history or [(0, Configuration(tuple(sorted(members))))])
        self.members = self.configuration.members
        self.peers = tuple(member for member in self.members if member != id)

        # Volatile state on all servers.
        self.commit_index = applied
        self.last_applied = applied
        self.role: Role = "follower"
        self.leader_id: int | None = None
        # A leader that it heard right before it was started anew may still count on it for a lease (diss. §6.4.1).
        self.leader_heard_at = now if settings.lease_reads else float("-inf")
        self.hurries_until = -election.NEVER
        """Until then it waits for no election timeout, since its leader is gone."""
        self.pre_vote: election.PreVote | None = None
        self.pre_vote_round = 0

        # Volatile state on candidates and leaders.
        self.votes: dict[int, bool] = {}
        self.progress: dict[int, Progress] = {}
        self.round = 0
        self.heartbeat_due = 0.0
        self.entries_due = election.NEVER
        """When a follower that no majority needs gets those that have gathered for it."""
        self.proposed_bytes = 0
        """Of all commands that it put into its log."""
        self.quorum_due = 0.0
        self.waiting_reads: list[reads.PendingRead] = []
        self.catch_ups: dict[int, membership.CatchUp] = {}
        self.leavers: dict[int, membership.RemovedPeer] = {}
        self.waiting_adds: list[membership.PendingAdd] = []
        self.transfer: transfer.LeadershipTransfer | None = None
        self.gave_lease_up = False
        self.spared: frozenset[int] = frozenset()
        """Followers that are sent no entries, since they have no room."""
        self.is_stopping = False

        # What the disk has, and what waits for the next ready().
        self.durable_state = hard_state
        self.durable_index = self.log.last_index
        self.synced_index = self.log.base.index
        """The state machine's own disk holds what came of all up to here (§7)."""
        self.sync_under_way = False
        self.compacted_at = float("-inf")

        # Snapshots (§7): the one made here, and the one being received.
        self.snapshot: SnapshotMeta | None = None
        self.doubted_snapshot: SnapshotMeta | None = None
        """One made here that a follower may have found damaged: it is not sent any more."""
        self.making_snapshot_after: int | None = None
        """What was applied when the one under way was asked for."""
        self.next_snapshot_at = float("-inf")
        self.incoming: snapshot.IncomingSnapshot | None = None

        self._unsaved_from: int | None = None
        self._outbox: list[Message] = []
        self.next_ready = Ready()
        """What ready() hands out next, as far as it is known."""
        self.trace_events: list[TraceEvent] = []
        """What happened since take_notes() was called, in order."""

        self.election_timeout_s = 0.0
        self.election_deadline = 0.0
        self._timer_noted_at = float("-inf")
        self.start_election_timer("started")

    # Who belongs to the cluster: whatever the newest configuration in the log says (diss. §4.1)

    @property
    def configuration(self) -> Configuration:
        """The newest in the log, committed or not."""
        return self.configurations.newest

    @property
    def accepts_proposals(self) -> bool:
        """Whether it leads, and is not about to hand over."""
        return self.role == "leader" and self.transfer is None

    # Events in

    def step(self, event: RaftInput, now: float) -> None:
        """Take in one event. `now` (monotonic seconds) never goes back."""
        if now > self.now:
            self.now = now
        dispatch.HANDLERS[type(event)](self, event)

    @property
    def next_deadline(self) -> float:
        """When TimerTick must be stepped at the latest (monotonic seconds)."""
        if self.role == "leader":
            deadline = min(self.heartbeat_due, self.entries_due, election.quorum_deadline(self))
        else:
            deadline = self.election_deadline
        return min(deadline, transfer.deadline(self))

    # What to do, out

    @property
    def hard_state(self) -> HardState:
        """Term and vote as the disk must have them."""
        return HardState(self.current_term, self.voted_for)

    def ready(self) -> Ready:
        """Hand over what must happen next; each thing is handed over once."""
        if self.role == "leader":
            is_removed = membership.is_removed(self)
            if is_removed:
                replication.heartbeat(self)  # the others learn from it that the removal is committed
            replication.send_to_followers(self)
            transfer.send_timeout_now(self)
            if is_removed:
                transfer.nominate_successor(self)
                self.become_follower(self.current_term, None, "removed_leader_steps_down")
        committed = self._take_committed() if self.durable_index > self.last_applied else ()
        reads.release_confirmed(self)
        ready, self.next_ready = self.next_ready, Ready()
        ready.committed = committed
        hard_state = self.hard_state
        if hard_state != self.durable_state:
            ready.hard_state = hard_state
        if self._unsaved_from is not None:
            ready.entries = self.log.slice(self._unsaved_from, max_entries=1 << 62, max_bytes=1 << 62)
            self._unsaved_from = None
        for message in self._outbox:
            may_go_now = isinstance(message, AppendEntries) and ready.hard_state is None
            (ready.messages_now if may_go_now else ready.messages_after).append(message)
        self._outbox.clear()
        ready.compact_to = compaction.compact_batch(self)
        ready.sync_wanted = compaction.wants_sync(self)
        ready.drop_snapshot = snapshot.drop_if_unused(self)
        return ready

    def take_trace_events(self) -> list[TraceEvent]:
        """What happened since the last call, in order."""
        notes, self.trace_events = self.trace_events, []
        return notes

    def _take_committed(self) -> tuple[Entry, ...]:
        """Committed entries not yet handed out; only what this server's own disk has."""
        last = self.rules.may_apply_up_to(self.commit_index, self.durable_index)
        if last <= self.last_applied:
            return ()
        entries = self.log.slice(
            self.last_applied + 1,
            max_entries=min(last - self.last_applied, APPLY_BATCH_ENTRIES),
            max_bytes=APPLY_BATCH_BYTES,
        )
        self.last_applied = entries[-1].index
        return entries

    # Role changes: the only places that change role, term and vote

    def become_follower(self, term: int, leader_id: int | None, why: str) -> None:
        """Step down, or follow another: on a newer term, or on hearing this one's leader (§5.1, §5.2)."""
        self.assertions.term_never_decreases(self.current_term, term)
        was, self.role = self.role, "follower"
        self.pre_vote = None
        self._enter_term(term, why)
        if self.leader_id != leader_id:
            self.leader_id = leader_id
            if leader_id is not None:
                self.trace("leader", why, leader_id=leader_id)
                transfer.finish(self)
        if was != "follower":
            self.votes.clear()
            self.progress.clear()
            self.catch_ups.clear()
            self.leavers.clear()
            membership.reject_pending_adds(self, "deposed")
            reads.reject_all(self, "not_leader")
            self.trace("role", why, role="follower", was=was, leader_id=leader_id)
            self.start_election_timer(why)

    def become_candidate(self, why: str) -> None:
        """Begin an election: a new term, a vote for itself, a new timer (§5.2)."""
        was, self.role = self.role, "candidate"
        self.leader_id = None
        self._enter_term(self.rules.next_term(self.current_term), why)
        self.votes = {}
        self.trace("role", why, role="candidate", was=was, leader_id=None)
        self.vote_for(self.id, "votes_for_itself")
        self.start_election_timer(why)

    def become_leader(self, why: str) -> None:
        """Lead this term: nextIndex after the last entry, a heartbeat to all, the term's empty entry (§5.2, §8)."""
        transfer.abort(self, "elected_again")
        self.role = "leader"
        self.leader_id = self.id
        self.votes = {}
        self.pre_vote = None
        self.progress = {peer: self.new_progress() for peer in self.peers}
        self.quorum_due = 0.0
        self.spared = frozenset()
        membership.track_learners(self)
        self.gave_lease_up = False
        self.trace("role", why, role="leader", was="candidate", leader_id=self.id)
        replication.heartbeat(self)
        self.append_noop()

    def append_noop(self) -> None:
        """A leader begins its term by committing an empty entry (§8)."""
        self.append(Entry(self.log.last_index + 1, self.current_term, "noop", self.noop_command(self.now)))

    def new_progress(self) -> Progress:
        """What a leader assumes of a follower at first; it has an election timeout to answer."""
        return Progress(next_index=self.log.last_index + 1, last_reply_at=self.now)

    def forget_leader(self, why: str) -> None:
        """Nobody is heard any longer who leads this term."""
        if self.leader_id is not None:
            self.leader_id = None
            self.trace("leader", why, leader_id=None)

    def vote_for(self, candidate: int, why: str) -> None:
        """Cast this term's vote. It counts, and is told, once it is on disk."""
        self.assertions.one_vote_per_term(self.voted_for, candidate, self.current_term)
        self.voted_for = candidate
        self.pre_vote = None
        self.trace("vote", why, candidate=candidate, granted=True)

    def _enter_term(self, term: int, why: str) -> None:
        if term != self.current_term:
            self.voted_for = None  # a vote is for a term: stepping down within it does not clear it (§5.2)
            was, self.current_term = self.current_term, term
            self.trace("term", why, was=was)

    # The log

    def append(self, *entries: Entry) -> None:
        """Put entries at the log's end; the disk gets them with the next ready()."""
        for entry in entries:
            self.log.append(entry)
        if self._unsaved_from is None:
            self._unsaved_from = entries[0].index
        if self.trace_events and self.trace_events[-1].event == "append":
            self.trace_events[-1].fields["entries"].extend(entries)
        else:
            self.trace("append", "", entries=list(entries))
        for entry in entries:
            if entry.kind == "configuration":
                self.configurations.append(entry.index, parse_configuration(entry.command))
                membership.use_newest_configuration(self, "appended")

    def truncate(self, first: int, why: str) -> None:
        """Remove the entry at `first` and all that follow it (§5.3)."""
        self.assertions.leader_only_appends(self.role == "leader", first)
        self.assertions.committed_entries_stay(self.commit_index, first)
        self.trace("truncate", why, first=first, last=self.log.last_index)
        self.log.truncate(first)
        self.durable_index = min(self.durable_index, first - 1)
        if self._unsaved_from is not None and self._unsaved_from >= first:
            self._unsaved_from = None
        if self.configurations.truncate(first):
            membership.use_newest_configuration(self, why)
        before = self.next_ready.truncate_from
        self.next_ready.truncate_from = first if before is None else min(before, first)

    def install(self, meta: SnapshotMeta) -> None:
        """A verified snapshot stands for everything up to its last entry (§7).

        If the log has that entry, what follows it is kept; else nothing of the log is.
        """
        last = meta.last
        keeps_log = self.rules.log_goes_on_after_snapshot(self.log, last)
        if keeps_log:
            self.log.compact(last.index)
            if self._unsaved_from is not None:
                first = max(self._unsaved_from, self.log.first_index)
                self._unsaved_from = first if first <= self.log.last_index else None
        else:
            self.assertions.leader_only_appends(self.role == "leader", self.log.first_index)
            self.log.reset(last)
            self._unsaved_from = self.next_ready.truncate_from = None
            self.durable_index = last.index
        self.durable_index = max(self.durable_index, last.index)
        self.commit_index = max(self.commit_index, last.index)
        self.last_applied = self.synced_index = last.index
        self.next_ready.install = SnapshotInstallation(meta, keeps_log)
        self.trace(
            "install",
            "log_goes_on_after_snapshot" if keeps_log else "snapshot_is_ahead",
            index=last.index,
            base_term=last.term,
            id=meta.id,
            size=meta.size,
            keeps_log=keeps_log,
        )
        self._take_over_configuration(meta, keeps_log)

    def _take_over_configuration(self, meta: SnapshotMeta, keeps_log: bool) -> None:
        if keeps_log:
            self.configurations.compact(meta.last.index)
        else:
            self.configurations.reset(meta.configuration_index, meta.configuration)
            membership.use_newest_configuration(self, "snapshot_is_ahead")

    def commit(self, index: int, why: str, holders: list[int] | None = None) -> None:
        """Everything up to `index` is committed."""
        self.assertions.commit_index_never_decreases(self.commit_index, index, self.log.last_index)
        was, self.commit_index = self.commit_index, index
        fields: dict[str, Any] = {"index": index, "was": was}
        if holders is not None:
            fields["holders"] = holders
        self.trace("commit", why, **fields)

    # Whom a leader sends entries

    def followers(self) -> Iterable[tuple[int, Progress]]:
        """All members but itself, and who was removed and does not know it yet."""
        if not self.leavers:
            return self.progress.items()
        return [*self.progress.items(), *((id, leaver.progress) for id, leaver in self.leavers.items())]

    def progress_of(self, peer: int) -> Progress | None:
        """What this leader knows of a follower's log; None where it is none of its followers."""
        if peer in self.leavers:
            return self.leavers[peer].progress
        return self.progress.get(peer)

    # Timers, messages, notes

    def start_election_timer(self, why: str) -> None:
        """Start waiting for a leader, with a newly drawn timeout (§5.2)."""
        settings = self.settings
        between_s = settings.election_shortest_s, settings.election_longest_s
        if self.now < self.hurries_until:
            between_s = settings.hurry_shortest_s, settings.hurry_longest_s
        self.election_timeout_s = self.rules.election_timeout_s(*between_s, self.random)
        self._timer_noted_at = self.now
        self.election_deadline = self.now + self.election_timeout_s
        self.trace("timer", why, kind="election", duration=round(self.election_timeout_s, 4))

    def restart_election_timer(self, why: str) -> None:
        """The leader was heard, or a vote granted: start waiting anew (§5.2).

        Under load that is thousands of times a second, so within half a heartbeat of the last
        draw the deadline moves along with the same timeout, and nothing is noted.
        """
        if self.now - self._timer_noted_at >= self.settings.heartbeat_s / 2:
            self.start_election_timer(why)
        else:
            self.election_deadline = self.now + self.election_timeout_s

    def send(self, message: Message) -> None:
        """Hand a message to the next ready()."""
        self._outbox.append(message)

    def trace(self, event: str, why: str, /, **fields: Any) -> None:
        """Record what happened and the rule that decided."""
        self.trace_events.append(TraceEvent(event, why, fields, self.current_term))

    def reject(self, completion: Any, why: str) -> None:
        """A proposal or read cannot be served here."""
        self.next_ready.rejected.append(Rejected(completion, why))

    def report_transferred(self, completion: Any) -> None:
        """A transfer is over: this term's leader is known."""
        assert self.leader_id is not None
        self.next_ready.transferred.append(
            LeadershipTransferred(completion, self.leader_id, self.current_term)
        )

    def report_appended(self, completion: Any, index: int) -> None:
        """A proposal has got its place in the log."""
        self.next_ready.appended.append(ProposalAppended(completion, index, self.current_term))
