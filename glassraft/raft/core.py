"""The state and role changes of a basic Raft server (Figure 2).

A server performs no I/O. Its caller passes in inputs, and then asks what has to be done:

    server.step(event, now)   # a message, a timer tick, a proposal, or a completed disk write
    ready = server.ready()    # what to persist, send and apply, for all inputs since the last call

The caller also supplies the time and the random number generator, so a seed reproduces a run exactly.
"""

from collections.abc import Callable, Iterable, Mapping
from random import Random
from typing import Any, ClassVar, Literal

from glassraft.raft import dispatch, election, replication
from glassraft.raft.assertions import Assertions
from glassraft.raft.inputs import Persisted, Propose, RaftInput, RequestUndelivered, TimerTick
from glassraft.raft.log import Log
from glassraft.raft.messages import AppendEntries, AppendEntriesReply, Entry, Message, RequestVote, RequestVoteReply
from glassraft.raft.progress import Progress
from glassraft.raft.ready import (
    INITIAL_HARD_STATE,
    HardState,
    ProposalAppended,
    Ready,
    RejectedClientRequest,
    TraceEvent,
)
from glassraft.raft.rules import Rules
from glassraft.raft.settings import DEFAULT_SETTINGS, Settings

APPLY_BATCH_ENTRIES = 1_000
"""Maximum number of committed entries in one `Ready`, so that a server that is far behind stays responsive."""
APPLY_BATCH_BYTES = 4 * 1024 * 1024

Role = Literal["follower", "candidate", "leader"]


class CoreServer:
    """One member of a fixed cluster, running Raft without any extension.

    It accepts only the inputs in its `INPUT_HANDLERS`, and ignores the settings of the extensions, so its peers
    must also be `CoreServer`s. Many methods take `why`, the name of the rule that decided. The algorithm never reads
    it: it goes into the trace, into replies, and into the rejections that clients see.

    Args:
        id: This server's ID.
        members: The IDs of all servers, including this one.
        random: The source of election timeouts.
        now: The current monotonic time, in seconds.
        hard_state: The term and vote that were read from disk.
        log: The log that was read from disk. The default is an empty log.
        applied: The last index that the state machine has applied. The commit index starts there.
        settings: Timeouts and batch sizes.
        rules: The paper's conditions. The simulator passes subclasses that break one of them.
        assertions: The invariant checks.
        noop_command: Given the time, returns the command of the no-op entry that starts a leader's term.
    """

    INPUT_HANDLERS: ClassVar[Mapping[type, dispatch.Handler]] = {
        TimerTick: dispatch.on_tick,
        Persisted: dispatch.on_persisted,
        Propose: replication.on_propose,
        RequestUndelivered: replication.on_request_undelivered,
        RequestVote: dispatch.with_term_check(election.on_request_vote),
        RequestVoteReply: dispatch.with_term_check(election.on_request_vote_reply),
        AppendEntries: dispatch.with_term_check(replication.on_append_entries),
        AppendEntriesReply: dispatch.with_term_check(replication.on_append_entries_reply),
    }
    """The handlers of a server without extensions. A node uses the table in server.py instead."""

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
        settings: Settings = DEFAULT_SETTINGS,
        rules: Rules | None = None,
        assertions: Assertions | None = None,
        noop_command: Callable[[float], str] = lambda now: "",
    ) -> None:
        self.id = id
        self.members = tuple(sorted(members))
        self.peers = tuple(member for member in self.members if member != id)
        self.settings = settings
        self.rules = rules or Rules()
        self.assertions = assertions or Assertions()
        self.random = random
        self.noop_command = noop_command
        self.now = now

        # Persistent state on all servers (Figure 2).
        self.current_term = hard_state.term
        self.voted_for = hard_state.voted_for
        self.log = log or Log()

        # Volatile state on all servers.
        self.commit_index = applied
        self.last_applied = applied
        self.role: Role = "follower"
        self.leader_id: int | None = None

        # Volatile state on candidates and leaders.
        self.votes: dict[int, bool] = {}
        self.progress: dict[int, Progress] = {}
        """The `nextIndex` and `matchIndex` of each follower."""
        self.round = 0
        """The sequence number of the last request that this server sent as leader."""
        self.heartbeat_due = 0.0

        # What the disk is known to hold.
        self.durable_state = hard_state
        self.durable_index = self.log.last_index

        # Output that accumulates until the caller collects it.
        self.next_ready = Ready()
        self.trace_events: list[TraceEvent] = []
        self._unsaved_from: int | None = None
        self._outbox: list[Message] = []

        self.election_timeout_s = 0.0
        self.election_deadline = 0.0
        self._timeout_drawn_at = now
        self.start_election_timer("started")

    @property
    def voters(self) -> tuple[int, ...]:
        """The servers that count towards a majority."""
        return self.members

    @property
    def hard_state(self) -> HardState:
        """The current term and vote, which must be on disk before the server responds to an RPC."""
        return HardState(self.current_term, self.voted_for)

    # Input and output

    def step(self, event: RaftInput, now: float) -> None:
        """Process one input at the monotonic time `now`, in seconds."""
        if now > self.now:
            self.now = now
        self.INPUT_HANDLERS[type(event)](self, event)

    @property
    def next_deadline(self) -> float:
        """The monotonic time by which the caller must step a `TimerTick`."""
        return self.heartbeat_due if self.role == "leader" else self.election_deadline

    def ready(self) -> Ready:
        """Return the work that has accumulated since the last call."""
        if self.role == "leader":
            self.replicate()
        ready, self.next_ready = self.next_ready, Ready()
        if self.durable_index > self.last_applied:
            ready.committed = self._take_next_entries_to_apply()
        hard_state = self.hard_state
        if hard_state != self.durable_state:
            ready.hard_state = hard_state
        if self._unsaved_from is not None:
            ready.entries = self.log.slice(self._unsaved_from, max_entries=1 << 62, max_bytes=1 << 62)
            self._unsaved_from = None
        for message in self._outbox:
            # Votes and replies wait for the disk (Figure 2). A leader's own entries need not (diss. §10.2.1).
            may_send_now = isinstance(message, AppendEntries) and ready.hard_state is None
            (ready.messages_now if may_send_now else ready.messages_after).append(message)
        self._outbox.clear()
        return ready

    def _take_next_entries_to_apply(self) -> tuple[Entry, ...]:
        """Return the next committed entries to apply, limited to those that are on this server's disk."""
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

    def send(self, message: Message) -> None:
        """Queue a message for the next `Ready`."""
        self._outbox.append(message)

    def reject(self, completion: Any, why: str) -> None:
        """Report in the next `Ready` that this server cannot serve a client's request."""
        self.next_ready.rejected.append(RejectedClientRequest(completion, why))

    def report_appended(self, completion: Any, index: int) -> None:
        """Report in the next `Ready` that a proposal was appended at `index`."""
        self.next_ready.appended.append(ProposalAppended(completion, index, self.current_term))

    def trace(self, event: str, why: str, /, **fields: Any) -> None:
        """Record a state change, and the rule that caused it, for the structured log."""
        self.trace_events.append(TraceEvent(event, why, fields, self.current_term))

    def take_trace_events(self) -> list[TraceEvent]:
        """Return the trace events since the last call, in order."""
        events, self.trace_events = self.trace_events, []
        return events

    # Role changes. No other code changes the role, the term or the vote.

    def become_follower(self, term: int, leader_id: int | None, why: str) -> None:
        """Become a follower in `term`, after seeing a higher term or the current leader (§5.1, §5.2)."""
        self.assertions.check_term_never_decreases(self.current_term, term)
        was, self.role = self.role, "follower"
        self._enter_term(term, why)
        if self.leader_id != leader_id:
            self.leader_id = leader_id
            if leader_id is not None:
                self._on_new_leader(why)
        if was != "follower":
            self.votes.clear()
            self.progress.clear()
            self.trace("role", why, role="follower", was=was, leader_id=leader_id)
            self.start_election_timer(why)

    def become_candidate(self, why: str) -> None:
        """Increment the term, vote for this server, and reset the election timer (§5.2)."""
        was, self.role = self.role, "candidate"
        self.leader_id = None
        self._enter_term(self.rules.next_term(self.current_term), why)
        self.votes = {}
        self.trace("role", why, role="candidate", was=was, leader_id=None)
        self.vote_for(self.id, "votes_for_itself")
        self.start_election_timer(why)

    def become_leader(self, why: str) -> None:
        """Initialise `nextIndex` and `matchIndex`, schedule a heartbeat, and append a no-op entry (§5.2, §8)."""
        self.role = "leader"
        self.leader_id = self.id
        self.votes = {}
        self.progress = {peer: self.new_progress() for peer in self.peers}
        self.trace("role", why, role="leader", was="candidate", leader_id=self.id)
        replication.heartbeat(self)
        self.append_noop()

    def vote_for(self, candidate: int, why: str) -> None:
        """Cast this term's vote. It is neither counted nor sent until it is on disk."""
        self.assertions.check_one_vote_per_term(self.voted_for, candidate, self.current_term)
        self.voted_for = candidate
        self.trace("vote", why, candidate=candidate, granted=True)

    def _enter_term(self, term: int, why: str) -> None:
        if term != self.current_term:
            self.voted_for = None  # Only a new term clears the vote. Stepping down does not (§5.2).
            was, self.current_term = self.current_term, term
            self.trace("term", why, was=was)

    def _on_new_leader(self, why: str) -> None:
        self.trace("leader", why, leader_id=self.leader_id)

    # The leader's view of its followers

    def new_progress(self) -> Progress:
        """Return the initial `Progress` of a follower, which assumes that its log is up to date (§5.3)."""
        return Progress(next_index=self.log.last_index + 1)

    def followers(self) -> Iterable[tuple[int, Progress]]:
        """Return the ID and the progress of each server to which this leader replicates."""
        return self.progress.items()

    def progress_of(self, peer: int) -> Progress | None:
        """Return the progress of `peer`, or None if this server does not replicate to it."""
        return self.progress.get(peer)

    def replicate(self) -> None:
        """Send the AppendEntries requests that are due."""
        replication.send_to_followers(self)

    # The log

    def append(self, *entries: Entry) -> None:
        """Append entries to the log. The next `Ready` asks the caller to persist them."""
        for entry in entries:
            self.log.append(entry)
        if self._unsaved_from is None:
            self._unsaved_from = entries[0].index
        if self.trace_events and self.trace_events[-1].event == "append":
            self.trace_events[-1].fields["entries"].extend(entries)
        else:
            self.trace("append", "", entries=list(entries))

    def append_noop(self) -> None:
        """Append the no-op entry whose commitment also commits the entries of earlier terms (§8)."""
        self.append(Entry(self.log.last_index + 1, self.current_term, "noop", self.noop_command(self.now)))

    def truncate(self, first: int, why: str) -> None:
        """Delete the entry at index `first` and all that follow it (§5.3)."""
        self.assertions.check_leader_never_truncates_log(self.role == "leader", first)
        self.assertions.check_no_committed_entry_deleted(self.commit_index, first)
        self.trace("truncate", why, first=first, last=self.log.last_index)
        self.log.truncate(first)
        self.durable_index = min(self.durable_index, first - 1)
        if self._unsaved_from is not None and self._unsaved_from >= first:
            self._unsaved_from = None
        before = self.next_ready.truncate_from
        self.next_ready.truncate_from = first if before is None else min(before, first)

    def commit(self, index: int, why: str, holders: list[int] | None = None) -> None:
        """Advance the commit index. `holders` are the servers that store the entry, for the trace."""
        self.assertions.check_commit_index_never_decreases(self.commit_index, index, self.log.last_index)
        was, self.commit_index = self.commit_index, index
        fields: dict[str, Any] = {"index": index, "was": was}
        if holders is not None:
            fields["holders"] = holders
        self.trace("commit", why, **fields)

    # Timers

    def on_heartbeat_timeout(self) -> None:
        replication.heartbeat(self)

    def on_election_timeout(self) -> None:
        election.start_election(self, "election_timeout_elapsed")

    def election_timeout_range(self) -> tuple[float, float]:
        """Return the shortest and the longest election timeout, in seconds."""
        return self.settings.election_shortest_s, self.settings.election_longest_s

    def start_election_timer(self, why: str) -> None:
        """Start the election timer with a new random timeout (§5.2)."""
        self.election_timeout_s = self.rules.election_timeout_s(*self.election_timeout_range(), self.random)
        self._timeout_drawn_at = self.now
        self.election_deadline = self.now + self.election_timeout_s
        self.trace("timer", why, kind="election", duration=round(self.election_timeout_s, 4))

    def restart_election_timer(self, why: str) -> None:
        """Reset the election timer, after a message from the leader or after granting a vote (§5.2).

        Under load this happens thousands of times per second. Within half a heartbeat interval of the last draw,
        the timer therefore reuses its timeout and records no trace event.
        """
        if self.now - self._timeout_drawn_at >= self.settings.heartbeat_s / 2:
            self.start_election_timer(why)
        else:
            self.election_deadline = self.now + self.election_timeout_s

    def record_leader_contact(self) -> None:
        """Postpone the next election, because the current leader has just sent a request (§5.2)."""
        self.restart_election_timer("heard_leader")
