"""The events that the simple view lists, such as kills, elections and denied votes.

Like the narrator's sentences, they are collected by the model of the present, and their positions in the history select
those of an earlier moment. The start of a cluster, failed elections and ordinary jobs are not notable.
"""

from bisect import bisect_right, insort
from collections.abc import Hashable
from operator import attrgetter
from typing import TYPE_CHECKING, Final, NamedTuple, cast, get_args

from glassraft.events import EventsMissed, records
from glassraft.events.job_changes import find_expired_leases
from glassraft.gui.state import past_statements as past
from glassraft.gui.state.fault_statements import ConnectionChanged, ProcessEnded
from glassraft.gui.state.tracker import EventContext, Tracker, after_replay
from glassraft.narration.election_records import BecameLeader
from glassraft.narration.entry_statements import FollowerCatchesUp
from glassraft.narration.history_position import HistoryPosition
from glassraft.narration.narrator import EventSentence
from glassraft.narration.node_and_job_wording import shorten_job_id
from glassraft.narration.node_records import NodeStarted, NodeStopped
from glassraft.narration.replication_records import EntriesDeleted, MembershipChanged, SnapshotInstalled

if TYPE_CHECKING:
    from glassraft.gui.state.cluster_model import ClusterModel

MAX_LISTED_EVENTS: Final = 4
MAX_RETAINED_EVENTS: Final = 1000

_get_position: Final = attrgetter("position")


class _Row(NamedTuple):
    position: HistoryPosition
    line: Hashable
    """The identity of the event's line in the list. A repetition replaces the earlier event on its line."""
    event: past.PastEvent


class NotableEvents(Tracker):
    """The latest notable events, in the order of the history."""

    def __init__(self) -> None:
        self._rows: list[_Row] = []
        self._unique_event_count = 0
        self._interrupted_nodes: set[int] = set()
        """The nodes with a listed fault. The start of any other node is part of the start of the cluster."""
        self._startup_index = 0
        """The index of the first leader's no-op, which a node may miss merely by starting last."""
        self._deniers: dict[int, dict[Hashable, set[int]]] = {}
        """The voters that have denied each candidate since it last knew a leader, by the kind of denial."""
        self._uncommitted_change: past.PastMembershipChange | None = None
        self._last_expiry_index = 0

    def list_latest(self, until: HistoryPosition | None = None) -> list[past.PastEvent]:
        """Return the last few events up to a position, or up to the present, oldest first."""
        end = len(self._rows) if until is None else bisect_right(self._rows, until, key=_get_position)
        events_by_line: dict[Hashable, past.PastEvent] = {}
        for row in reversed(self._rows[:end]):
            events_by_line.setdefault(row.line, row.event)
            if len(events_by_line) == MAX_LISTED_EVENTS:
                break
        return list(reversed(events_by_line.values()))

    def record_gap(self, event: EventsMissed, context: EventContext) -> None:
        """Keep everything, because missing events cannot change what happened before them."""

    def record_sentence(self, sentence: EventSentence, model: "ClusterModel") -> None:
        """Keep the fact in one of the narrator's sentences if it is notable. `model` is the state before its event."""
        id = sentence.node
        match fact := sentence.statement:
            case ConnectionChanged(state="closed"):
                return
            case NodeStarted() if id not in self._interrupted_nodes or not fact.is_restart:
                return
            case ConnectionChanged() | ProcessEnded() | NodeStarted() | NodeStopped():
                self._interrupted_nodes.add(id)
                self._add(past.PastProcessChange(id, sentence.ts, fact), sentence.history_position)
            case _ if not model.node(id).runs_student_code:
                self._record_raft_sentence(sentence, model)

    def _record_raft_sentence(self, sentence: EventSentence, model: "ClusterModel") -> None:
        node = model.node(sentence.node)
        position = sentence.history_position
        match fact := sentence.statement:
            case BecameLeader() if self._is_cluster_starting(model):
                self._startup_index = node.last_index + 1
            case BecameLeader():
                self._add(past.PastElection(node.id, sentence.ts, fact), position)
            case FollowerCatchesUp() if not fact.has_caught_up or fact.last <= self._startup_index:
                return
            case EntriesDeleted() | FollowerCatchesUp() | SnapshotInstalled():
                self._add(past.PastLogRepair(node.id, sentence.ts, fact), position, topic=(node.id, type(fact)))
            case MembershipChanged():
                change = past.PastMembershipChange(node.id, sentence.ts, fact, node.last_index, node.term)
                self._uncommitted_change = change

    def _is_cluster_starting(self, model: "ClusterModel") -> bool:
        return not self._rows and not model.leader_changes.leaders_by_term

    @after_replay
    def _record_committed_change(self, event: records.Commit, context: EventContext) -> None:
        change = self._uncommitted_change
        if change is not None and change.log_index <= event.index:
            self._uncommitted_change = None
            if context.node.term_at(change.log_index) == change.term:
                self._add(change, context.model.position)

    @after_replay
    def _record_step_down(self, event: records.Role, context: EventContext) -> None:
        step_down = context.model.leader_changes.step_down
        if event.was != "leader" or step_down is None:
            return
        if (step_down.at, step_down.statement.node) == (context.at, event.node):
            self._add(past.PastStepDown(event.node, context.at, step_down.statement), context.model.position)

    @after_replay
    def _record_denial(self, event: records.Vote | records.PreVote, context: EventContext) -> None:
        if event.granted or event.why not in get_args(past.DenialRule) or self._is_cluster_starting(context.model):
            return
        rule = cast(past.DenialRule, event.why)
        if rule == "leader_is_alive" and context.model.leader is None:
            return  # The voter is about to notice that its leader is gone, so this denial explains nothing.
        is_pre_vote = isinstance(event, records.PreVote)
        topic = event.candidate, rule, is_pre_vote
        voters = self._deniers.setdefault(event.candidate, {}).setdefault(topic, set())
        if event.node not in voters:
            voters.add(event.node)
            denial = past.PastDenial(event.candidate, context.at, tuple(sorted(voters)), rule, is_pre_vote)
            self._add(denial, context.model.position, topic)

    @after_replay
    def _forget_deniers(self, event: records.Leader | records.Role, context: EventContext) -> None:
        if event.leader_id is not None:
            self._deniers.pop(event.node, None)

    @after_replay
    def _record_expired_leases(self, event: records.Apply, context: EventContext) -> None:
        """Record an expiry once, although every node applies it, and a restarted node may apply it again."""
        for index, jobs in find_expired_leases(event).items():
            if index > self._last_expiry_index:
                self._last_expiry_index = index
                name = shorten_job_id(jobs[-1], context.node)
                expiry = past.PastLeaseExpiry(event.node, context.at, index, name, len(jobs))
                self._add(expiry, context.model.position, topic="leases")

    def _add(self, event: past.PastEvent, position: HistoryPosition, topic: Hashable = None) -> None:
        """Add an event. Events with the same `topic` share a line, until an event without a topic separates them."""
        if topic is None:
            self._unique_event_count += 1
        insort(self._rows, _Row(position, (self._unique_event_count, topic), event), key=_get_position)
        del self._rows[:-MAX_RETAINED_EVENTS]
