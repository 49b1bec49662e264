"""The facts about recent changes of leader that the nodes' states no longer show, but that the summary explains."""

from collections import Counter
from dataclasses import replace
from typing import Final, NamedTuple

from glassraft.events import EventsMissed, records
from glassraft.gui.model.tracker import EventContext, Tracker, before_replay
from glassraft.gui.statements.leader_change_statements import (
    LeaderDisrupted,
    LeaderSteppedDown,
    StepDownCause,
    VotesDeniedForLog,
)

MAX_RETAINED_TERMS: Final = 100

DISRUPTION_RULE: Final = "may_grant_pre_vote"
"""The rule that is cited for a needless election, because PreVote would have prevented it."""

STEP_DOWN_CAUSES_BY_RULE: Final[dict[str, StepDownCause]] = {
    "leads_until": "no_majority",
    "term_is_newer": "higher_term",
    "removed_leader_steps_down": "removal",
}


class StepDown(NamedTuple):
    at: float
    statement: LeaderDisrupted | LeaderSteppedDown


class Denial(NamedTuple):
    at: float
    statement: VotesDeniedForLog


class DeletedRange(NamedTuple):
    first: int
    last: int
    first_term: int
    submission: tuple[int, int] | None
    """The index and term of the first submission among the entries."""


class Deletion(NamedTuple):
    at: float
    nodes: frozenset[int]
    entries: DeletedRange


class _Disruptor(NamedTuple):
    id: int
    was_cut_off: bool


class LeaderChanges(Tracker):
    """The leaders of recent terms, and the latest deletion of entries, step-down and denial of a vote.

    Times are wall-clock seconds.
    """

    def __init__(self) -> None:
        self.leaders_by_term: dict[int, int] = {}
        self.elected_at = 0.0
        """The time of the latest victory in an election, or 0 if the events include none."""
        self.deletion: Deletion | None = None
        self.step_down: StepDown | None = None
        self.denial: Denial | None = None
        self.denials_for_leader: set[tuple[int, int]] = set()
        """Each voter and candidate of a vote that was denied since the last election because a leader was active."""
        self._transfer_term = 0
        """The term of the latest election that a leader has requested."""
        self._disruptors: dict[int, _Disruptor] = {}
        """The node that timed out while a leader was healthy, by the ID of that leader."""

    def record_gap(self, event: EventsMissed, context: EventContext) -> None:
        """Forget who timed out, because the missing events may include a real failure of the leader."""
        if event.next_event is not None:
            self._disruptors.clear()

    def forget_side_effects(self) -> None:
        """Forget the deletion, the step-down and the denial, because a later failure needs explaining instead."""
        self.deletion = self.step_down = self.denial = None

    @before_replay
    def _forget_step_down(self, event: records.Start | records.Links, context: EventContext) -> None:
        """Make room for a restart, or for a change in the links of the node that stepped down."""
        if self.step_down is None or isinstance(self.step_down.statement, LeaderDisrupted):
            return
        if isinstance(event, records.Start) or event.node == self.step_down.statement.node:
            self.step_down = None

    @before_replay
    def _record_leader(self, event: records.Role | records.State, context: EventContext) -> None:
        if event.role != "leader":
            return
        self.leaders_by_term[event.term] = event.node
        if len(self.leaders_by_term) > MAX_RETAINED_TERMS:
            del self.leaders_by_term[min(self.leaders_by_term)]
        if isinstance(event, records.Role):
            self.elected_at = context.at
            self.denials_for_leader.clear()
            if self.denial is not None and self.denial.statement.candidate == event.node:
                self.denial = None

    @before_replay
    def _record_denial(self, event: records.Vote | records.PreVote, context: EventContext) -> None:
        if event.granted or event.why != "candidate_log_is_up_to_date":
            return
        term = event.for_term if isinstance(event, records.PreVote) else event.term
        if term <= max(self.leaders_by_term, default=0):
            return  # That election is over.
        statement = VotesDeniedForLog(event.candidate, term, (), isinstance(event, records.PreVote))
        voters = {event.node}
        if self.denial is not None and replace(self.denial.statement, voters=()) == statement:
            voters.update(self.denial.statement.voters)
        self.denial = Denial(context.at, replace(statement, voters=tuple(sorted(voters))))

    @before_replay
    def _record_denial_for_leader(self, event: records.Vote, context: EventContext) -> None:
        if event.why == "leader_is_alive":
            self.denials_for_leader.add((event.node, event.candidate))

    @before_replay
    def _record_deletion(self, event: records.Truncate, context: EventContext) -> None:
        node = context.node
        if node.runs_student_code:
            return
        first, last = event.first, event.last
        submissions = (index for index in range(first, last + 1) if node.recent.get(index, ("", ""))[1] == "Submit")
        submission = next(((index, node.term_at(index)) for index in submissions), None)
        entries = DeletedRange(first, last, node.term_at(first), submission)
        nodes = frozenset([node.id])
        if self.deletion is not None and self.deletion.entries == entries:
            nodes |= self.deletion.nodes
        self.deletion = Deletion(context.at, nodes, entries)

    @before_replay
    def _record_step_down(self, event: records.Role, context: EventContext) -> None:
        if context.node.runs_student_code:
            return
        if event.why == "leader_wants_it":
            self._transfer_term = event.term
        statement = self._detect_disruption(event, context)
        if statement is not None and context.model.reaches_majority(event.node):
            self.step_down = StepDown(context.at, statement)
            context.model.add_statement(statement, event, context.at, DISRUPTION_RULE)
        elif event.was == "leader" and (cause := STEP_DOWN_CAUSES_BY_RULE.get(event.why)):
            if event.term == self._transfer_term and self.leaders_by_term.get(event.term - 1) == event.node:
                cause = "transfer"
            self.step_down = StepDown(context.at, LeaderSteppedDown(event.node, event.term, cause))
            self.deletion = None  # An earlier deletion would hide it.

    def _detect_disruption(self, event: records.Role, context: EventContext) -> LeaderDisrupted | None:
        node, model = context.node, context.model
        nodes = model.fold.nodes.values()
        if event.role == "candidate" and node.role == "follower":
            # If the leader had failed, the other followers would have missed its heartbeats too.
            halfway = node.timer_started + node.timer_duration / 2
            followed = Counter(each.leader_id for each in nodes if each.timer_started > halfway)
            for leader, count in followed.items():
                if leader and count + 1 > len(node.members) / 2:
                    self._disruptors[leader] = _Disruptor(node.id, not model.can_communicate(leader, node.id))
        disruptor = self._disruptors.pop(node.id, None)
        if disruptor is None or node.role != "leader" or event.why != "term_is_newer":
            return None
        was_replaced = self.leaders_by_term.get(max(self.leaders_by_term, default=0)) != node.id
        candidate = model.node(disruptor.id)
        if was_replaced or candidate.term != event.term or candidate.voted_for != candidate.id:
            return None
        delivered_terms = {each.heard[candidate.id].term for each in nodes if candidate.id in each.heard}
        if event.term == self._transfer_term or event.term not in delivered_terms:
            return None  # The leader saw the election of a node that began the same term for another reason.
        has_returned = disruptor.was_cut_off and model.can_communicate(node.id, candidate.id)
        return LeaderDisrupted(node.id, candidate.id, event.term, has_returned)
