"""The facts about recent changes of leader that the nodes' states no longer show, but that the summary explains."""

from collections import Counter
from dataclasses import dataclass
from typing import Final, NamedTuple

from glassraft.events import EventsMissed, Fold, ReplayedNode, records
from glassraft.gui.state.tracker import EventContext, Tracker, before_replay
from glassraft.narration.statement import Statement

MAX_RETAINED_TERMS: Final = 100

DISRUPTION_RULE: Final = "may_grant_pre_vote"
"""The rule that is cited for a needless election, because PreVote would have prevented it."""


@dataclass(frozen=True, slots=True)
class LeaderDisrupted(Statement):
    """A leader that still reached a majority stepped down, because another node had begun `term` (diss. §9.6)."""

    node: int
    disruptor: int
    term: int

    @property
    def text(self) -> str:
        return (
            f"had to step down although it was healthy, because n{self.disruptor} came back with a higher term; "
            "the lesson on PreVote shows how to avoid this needless election"
        )


class Disruption(NamedTuple):
    at: float
    statement: LeaderDisrupted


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


class LeaderChanges(Tracker):
    """The leaders of recent terms, the latest deletion of entries and the latest needless election.

    Times are wall-clock seconds.
    """

    def __init__(self) -> None:
        self.leaders_by_term: dict[int, int] = {}
        self.elected_at = 0.0
        """The time of the latest victory in an election, or 0 if the events include none."""
        self.deletion: Deletion | None = None
        self.disruption: Disruption | None = None
        self._disruptors: dict[int, int] = {}
        """The node that timed out while a leader was healthy, by the ID of that leader."""

    def record_gap(self, event: EventsMissed, context: EventContext) -> None:
        """Forget who timed out, because the missing events may include a real failure of the leader."""
        if event.next_event is not None:
            self._disruptors.clear()

    def forget_side_effects(self) -> None:
        """Forget the deletion and the needless election, because a later failure needs explaining instead."""
        self.deletion = self.disruption = None

    @before_replay
    def _record_leader(self, event: records.Role | records.State, context: EventContext) -> None:
        if event.role != "leader":
            return
        self.leaders_by_term[event.term] = event.node
        if len(self.leaders_by_term) > MAX_RETAINED_TERMS:
            del self.leaders_by_term[min(self.leaders_by_term)]
        if isinstance(event, records.Role):
            self.elected_at = context.at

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
    def _record_disruption(self, event: records.Role, context: EventContext) -> None:
        if context.node.runs_student_code:
            return
        statement = self._detect_disruption(event, context.node, context.model.fold)
        if statement is not None and context.model.reaches_majority(event.node):
            self.disruption = Disruption(context.at, statement)
            context.model.add_statement(statement, event, context.at, DISRUPTION_RULE)

    def _detect_disruption(self, event: records.Role, node: ReplayedNode, fold: Fold) -> LeaderDisrupted | None:
        if event.role == "candidate" and node.role == "follower":
            # If the leader had failed, the other followers would have missed its heartbeats too.
            halfway = node.timer_started + node.timer_duration / 2
            followed = Counter(each.leader_id for each in fold.nodes.values() if each.timer_started > halfway)
            for leader, count in followed.items():
                if leader and count + 1 > len(node.members) / 2:
                    self._disruptors[leader] = node.id
        disruptor = self._disruptors.pop(node.id, 0)
        if not disruptor or node.role != "leader" or event.why != "term_is_newer":
            return None
        was_replaced = self.leaders_by_term.get(max(self.leaders_by_term, default=0)) != node.id
        candidate = fold.nodes[disruptor]
        if was_replaced or candidate.term != event.term or candidate.voted_for != disruptor:
            return None
        return LeaderDisrupted(node.id, disruptor, event.term)
