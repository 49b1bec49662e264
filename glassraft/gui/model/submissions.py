"""The latest log entries that submit jobs, and what became of each."""

from collections import deque
from dataclasses import dataclass, field
from typing import Final, Literal

from glassraft.events import EventsMissed, ReplayedNode, records
from glassraft.gui.model.tracker import EventContext, Tracker, after_replay

MAX_RETAINED_SUBMISSIONS: Final = 32
MAX_RETAINED_COPY_TIMES: Final = 64

EARLIEST_TIMEOUT_S: Final = 4.95
"""Seconds from an `append` event to its request's timeout. The leader's five seconds begin just before the event."""

Interruption = Literal["killed", "stopped", "deposed"]

_SubmissionStep = (
    records.Append
    | records.Submission
    | records.SlowReplication
    | records.Commit
    | records.Apply
    | records.Answer
    | records.Role
)


@dataclass(slots=True)
class Submission:
    """One attempt of a client to submit jobs: the entry that a leader appends for it, and the fate of that entry."""

    leader: int
    term: int
    log_index: int
    voter_count: int
    appended_at: float = 0.0
    holders: set[int] = field(default_factory=set)
    """The nodes that appended the entry in its own term."""
    late_holders: set[int] = field(default_factory=set)
    """The holders that appended it only after the leader's interruption."""
    request: str | None = None
    """The ID that all attempts of one request share. Nodes report it only for the window's button."""
    was_slowed: bool = False
    interruption: Interruption | None = None
    """The fate of the leader before it had applied the entry."""
    deciding_term: int | None = None
    """The term in which this entry, or one that rules it out, was committed."""
    is_committed: bool = False
    acknowledged_at: float | None = None
    """The time at which the leader applied the entry in its own term, upon which it responds."""
    may_have_failed: bool = False
    """Whether the leader has since responded to a submission with an error. That event does not name the entry."""
    has_timed_out: bool = False
    """Whether the leader has given up on the request. It can still commit the entry, but then sends no response."""

    @property
    def is_acknowledged(self) -> bool:
        return self.acknowledged_at is not None

    @property
    def is_committed_in_own_term(self) -> bool:
        return self.deciding_term == self.term

    @property
    def is_settled(self) -> bool:
        """Whether later events can add nothing to what is known."""
        if self.has_timed_out and self.is_committed_in_own_term:
            return True
        is_decided_by_successor = self.deciding_term is not None and self.deciding_term > self.term
        return self.is_acknowledged or (is_decided_by_successor and self.interruption is not None)

    def record_event(self, event: _SubmissionStep, node: ReplayedNode) -> None:
        is_own_term = event.term == self.term
        is_from_leader = node.id == self.leader
        match event:
            case records.Append() if is_own_term and node.term_at(self.log_index) == self.term:
                self._record_copy(node.id)
            case records.Submission() if is_own_term and event.index == self.log_index:
                self.request = event.request
            case records.SlowReplication() if is_own_term and event.index == self.log_index:
                self.was_slowed = True
            case records.Commit() if self.deciding_term is None:
                self._record_commit(node)
            case records.Apply() if is_from_leader and is_own_term and node.role == "leader":
                if event.last >= self.log_index and not self.has_timed_out:
                    self.acknowledged_at = event.ts
            case records.Answer() if is_from_leader and self.interruption is None and event.method.startswith("Submit"):
                self._record_response(event)
            case records.Role() if is_from_leader or (node.role == "leader" and node.term > self.term):
                self.interruption = self.interruption or "deposed"

    def _record_copy(self, id: int) -> None:
        if self.interruption is not None and id not in self.holders:
            self.late_holders.add(id)
        self.holders.add(id)

    def _record_response(self, event: records.Answer) -> None:
        self.may_have_failed |= event.outcome != "ok"
        is_due = event.ts >= self.appended_at + EARLIEST_TIMEOUT_S
        self.has_timed_out |= is_due and event.outcome == "outcome_unknown"

    def _record_commit(self, node: ReplayedNode) -> None:
        """Decide the entry's fate if possible. Terms never decrease along a log, so a later one rules the entry out."""
        term = node.term_at(min(node.commit_index, self.log_index))
        if term > self.term or (term and node.commit_index >= self.log_index):
            self.deciding_term = node.term
            self.is_committed = term == self.term


class SubmissionLog(Tracker):
    """The latest submissions, oldest first."""

    def __init__(self) -> None:
        self.recent: deque[Submission] = deque(maxlen=MAX_RETAINED_SUBMISSIONS)
        self.copy_times: deque[float] = deque(maxlen=MAX_RETAINED_COPY_TIMES)
        """The latest wall-clock times at which any node appended a submission."""
        self.accepted_at = 0.0
        """The latest wall-clock time at which a leader appended a submission."""
        self._unsettled: deque[Submission] = deque(maxlen=MAX_RETAINED_SUBMISSIONS)
        self._events_missing_until = 0.0
        self._highest_committed_term = 0
        self._highest_term_committed_at = 0.0

    def find(self, index: int | None, term: int | None) -> Submission | None:
        return next((each for each in self.recent if (each.log_index, each.term) == (index, term)), None)

    def list_attempts(self, request: str | None) -> list[Submission]:
        return [each for each in self.recent if request is not None and each.request == request]

    def find_committed_attempt(self, request: str | None) -> Submission | None:
        """Return the attempt that created a request's job. The state machine ignores later ones as duplicates."""
        return next((each for each in self.list_attempts(request) if each.is_committed), None)

    def record_gap(self, event: EventsMissed, context: EventContext) -> None:
        """Forget the submissions up to the end of the gap, unless the node was only down."""
        match event.next_event:
            case records.Start():
                return
            case records.State(leader_id=None, pid=pid) if pid != context.node.pid:
                return
        self._events_missing_until = max(self._events_missing_until, event.ts)
        self.recent.clear()
        self._unsettled.clear()

    @after_replay
    def _record_append(self, event: records.Append, context: EventContext) -> None:
        if any(entry.operation == "Submit" for entry in event.entries):
            self.copy_times.append(event.ts)
            is_complete = event.ts >= self._events_missing_until and not context.model.nodes_in_gap
            if context.node.role == "leader":
                self.accepted_at = max(self.accepted_at, event.ts)
                if is_complete:
                    self._record_new_entries(event, context.node)

    @after_replay
    def _record_commit(self, event: records.Commit, context: EventContext) -> None:
        if (term := context.node.term_at(event.index)) > self._highest_committed_term:
            self._highest_committed_term = term
            self._highest_term_committed_at = event.ts

    @after_replay
    def _record_end_of_process(self, event: records.Start | records.Stop, context: EventContext) -> None:
        self.record_exit(event.node, "stopped" if isinstance(event, records.Stop) else "killed")

    @after_replay
    def _record_step(self, event: _SubmissionStep, context: EventContext) -> None:
        if not context.is_visible:
            return
        for submission in list(self._unsettled):
            submission.record_event(event, context.node)
            if submission.is_settled:
                self._unsettled.remove(submission)

    def record_exit(self, id: int, cause: Interruption) -> None:
        for submission in self._unsettled:
            if submission.leader == id and submission.interruption is None:
                submission.interruption = cause

    def _record_new_entries(self, event: records.Append, leader: ReplayedNode) -> None:
        if leader.term < self._highest_committed_term and event.ts < self._highest_term_committed_at:
            return  # The window reached this node late, so the events that decided the entries have already passed.
        for index, term, _, operation in event.entries:
            if operation == "Submit":
                submission = Submission(leader.id, term, index, len(leader.members), event.ts)
                if term < self._highest_committed_term:  # The leader does not know that it has been replaced.
                    submission.deciding_term = self._highest_committed_term
                self.recent.append(submission)
                self._unsettled.append(submission)
