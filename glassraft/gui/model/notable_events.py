"""The events that the simple view lists, such as kills, network faults, elections and denied votes.

Like the narrator's sentences, they are collected by the model of the present, and their positions in the history select
those of an earlier moment. The start of a cluster and failed elections are not notable.
Submissions appear only in the complete list, and are retained separately so that they displace no other event.

If space is short, the list drops the oldest events first, but keeps the latest link fault that is in force. The card
with all events shows the newest that fit, and neither scrolls nor follows the cluster. Both have these limits:

- The card indents an event under the previous action, which may not be its cause, as with a manually fired timer. The
  list treats an event after 30 quiet seconds as unrelated.
- Similar consecutive actions share a line, and only the card shows the votes that were denied between them.
- Copies that arrive after the leader's kill are counted separately. The window notices a kill slightly late, so it may
  count such a copy as an earlier one.
- An unresponsive node is not listed if it responds within a second of being noticed.
"""

import math
from bisect import bisect_right, insort
from collections import defaultdict
from collections.abc import Hashable
from heapq import merge
from operator import attrgetter
from typing import TYPE_CHECKING, Final, NamedTuple, cast, get_args

from glassraft.events import EventsMissed, records
from glassraft.events.job_changes import find_expired_leases
from glassraft.gui.model.attempt_facts import describe_rejection
from glassraft.gui.model.link_changes import REPORT_SPREAD_S, LinkChanges, LinkLine
from glassraft.gui.model.received_messages import ReceivedMessages
from glassraft.gui.model.submission_history import condense, find_dispensable_lines
from glassraft.gui.model.tracker import EventContext, Tracker, after_replay, before_replay
from glassraft.gui.statements import past_statements as past
from glassraft.gui.statements.event_ranking import Importance, classify, rank_events, shorten
from glassraft.gui.statements.fault_statements import ConnectionChanged, ProcessEnded
from glassraft.gui.statements.leader_change_statements import LeaderSteppedDown
from glassraft.gui.statements.shared_lines import share_lines
from glassraft.gui.statements.worker_statements import PastRejection, PastWorkerChange
from glassraft.narration.election_records import BecameLeader
from glassraft.narration.entry_statements import FollowerCatchesUp
from glassraft.narration.history_position import HistoryPosition
from glassraft.narration.narrator import EventSentence
from glassraft.narration.node_and_job_wording import shorten_job_id
from glassraft.narration.node_records import NodeStarted, NodeStopped
from glassraft.narration.replication_records import EntriesDeleted, MembershipChanged, SnapshotInstalled

if TYPE_CHECKING:
    from glassraft.gui.model.cluster_model import ClusterModel

MAX_LISTED_EVENTS: Final = 4
MAX_RETAINED_EVENTS: Final = 1000
MAX_UNLISTED_SILENCE_S: Final = 1.0

_get_position: Final = attrgetter("position")


class _Row(NamedTuple):
    position: HistoryPosition
    line: Hashable
    """The identity of the event's line in the list. A repetition replaces the earlier event on its line."""
    event: past.PastEvent | None
    """None removes the line."""
    line_in_force: LinkLine | None
    """The line of the latest link fault that was in force at this point."""


class _Line(NamedTuple):
    position: HistoryPosition
    event: past.PastEvent


class _Lists(NamedTuple):
    row_count: int
    complete: list[_Line]
    short: list[past.PastEvent]


class NotableEvents(Tracker):
    """The latest notable events, in the order of the history."""

    def __init__(self) -> None:
        self._rows: list[_Row] = []
        self._submissions: list[_Line] = []
        self._cached_card: tuple[_Lists, int, list[past.PastEvent]] | None = None
        self._unique_event_count = 0
        self._interrupted_nodes: set[int] = set()
        """The nodes with a listed fault. The start of any other node is part of the start of the cluster."""
        self._startup_index = 0
        """The index of the first leader's no-op, which a node may miss merely by starting last."""
        self._deniers: dict[int, dict[Hashable, dict[int, str]]] = {}
        """The role of each voter that has denied a candidate since it last knew a leader, by kind of denial."""
        self._uncommitted_change: past.PastMembershipChange | None = None
        self._last_expiry_index = 0
        self._last_rejection_index = 0
        self._link_changes = LinkChanges()
        self._catch_ups: dict[int, dict[int, past.PastLogRepair]] = {}
        """The repairs that share a line, by leader and follower."""
        self._silences: dict[int, tuple[float, Hashable]] = {}
        """The time and the line of each node's silence, as long as it may be merely a late response to a poll."""
        self._received: defaultdict[int, ReceivedMessages] = defaultdict(ReceivedMessages)
        self._cached_lists: _Lists | None = None

    def list_all(self, until: HistoryPosition | None = None) -> list[past.PastEvent]:
        """Return all retained lines up to a position, or up to the present, oldest first."""
        lists = self._list_until(until)
        end = len(self._submissions) if until is None else bisect_right(self._submissions, until, key=_get_position)
        if self._cached_card is None or self._cached_card[:2] != (lists, end):
            lines = merge(lists.complete, self._submissions[:end], key=_get_position)
            self._cached_card = lists, end, list(condense([line.event for line in lines]))
        return list(self._cached_card[2])

    def add_submission(self, event: past.PastSubmission, position: HistoryPosition) -> None:
        """Add a line that only `list_all` returns."""
        insort(self._submissions, _Line(position, event), key=_get_position)
        start = bisect_right(self._submissions, self._rows[-1].position, key=_get_position) if self._rows else 0
        run = [cast(past.PastSubmission, line.event) for line in self._submissions[start:]]
        for i in reversed(find_dispensable_lines(run)):  # Otherwise a busy producer would displace every earlier job.
            del self._submissions[start + i]
        del self._submissions[:-MAX_RETAINED_EVENTS]
        self._cached_card = None

    def add_worker_change(self, change: PastWorkerChange, model: "ClusterModel") -> None:
        self._add(change, model.position, model)

    def withdraw_loss(self, entry: tuple[int, int]) -> None:
        """Remove the line about the loss of the submission with this index and term."""
        for line in list(self._submissions):
            event = cast(past.PastSubmission, line.event)
            if event.stage == "lost" and event.entry == entry:
                self._submissions.remove(line)
        self._cached_card = None

    def list_latest(self, until: HistoryPosition | None = None) -> list[past.PastEvent]:
        """Return the few lines of `list_all` with the highest ranks, after merging repeated actions."""
        return list(self._list_until(until).short)

    def _list_until(self, until: HistoryPosition | None) -> _Lists:
        end = len(self._rows) if until is None else bisect_right(self._rows, until, key=_get_position)
        if self._cached_lists is None or self._cached_lists.row_count != end:
            self._cached_lists = _list_rows(self._rows[:end])
        return self._cached_lists

    def record_gap(self, event: EventsMissed, context: EventContext) -> None:
        """Keep all lines, because missing events cannot change what happened before them."""
        if event.next_event is not None:  # The summary of a routine batch includes each peer's last message.
            self._received.pop(event.node, None)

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
                change = past.PastProcessChange(id, sentence.ts, fact, _find_stored_term(sentence, model))
                self._record_process_change(change, sentence.history_position, model)
            case _ if not model.node(id).runs_student_code:
                self._record_raft_sentence(sentence, model)

    def _record_process_change(
        self, change: past.PastProcessChange, position: HistoryPosition, model: "ClusterModel"
    ) -> None:
        state = change.fact.state if isinstance(change.fact, ConnectionChanged) else None
        silent_at, line = self._silences.pop(change.node, (-math.inf, None))
        if state == "running" and change.at <= silent_at + MAX_UNLISTED_SILENCE_S:
            self._insert_row(position, line, None, model)
            return
        line = self._add(change, position, model)
        if state == "silent":
            self._silences[change.node] = change.at, line

    def _record_raft_sentence(self, sentence: EventSentence, model: "ClusterModel") -> None:
        node = model.node(sentence.node)
        position = sentence.history_position
        match fact := sentence.statement:
            case BecameLeader() if self._is_cluster_starting(model):
                self._startup_index = node.last_index + 1
            case BecameLeader():
                predecessor = model.leader_changes.leaders_by_term.get(fact.term - 1)
                self._add(past.PastElection(node.id, sentence.ts, fact, predecessor), position, model)
            case FollowerCatchesUp() if not fact.has_caught_up or fact.last <= self._startup_index:
                return
            case FollowerCatchesUp():
                repair = past.PastLogRepair(node.id, sentence.ts, fact)
                repairs = self._catch_ups.setdefault(fact.leader, {})
                repairs[node.id] = repair
                shared = past.PastCatchUps(fact.leader, sentence.ts, tuple(repairs.values()))
                self._add(shared if len(repairs) > 1 else repair, position, model, topic=(fact.leader, type(fact)))
            case EntriesDeleted() | SnapshotInstalled():
                self._add(past.PastLogRepair(node.id, sentence.ts, fact), position, model, topic=(node.id, type(fact)))
            case MembershipChanged():
                change = past.PastMembershipChange(node.id, sentence.ts, fact, node.last_index, node.term)
                self._uncommitted_change = change

    def _is_cluster_starting(self, model: "ClusterModel") -> bool:
        return not self._rows and not model.leader_changes.leaders_by_term

    @after_replay
    def _keep_deliberate_pause(self, event: records.Fault, context: EventContext) -> None:
        self._silences.pop(event.node, None)

    @before_replay
    def _prepare_for_link_report(self, event: records.Links, context: EventContext) -> None:
        self._link_changes.prepare_for_report(context.model)

    @after_replay
    def _record_link_report(self, event: records.Links, context: EventContext) -> None:
        model = context.model
        for line in self._link_changes.record_report(context.node, context.at, model):
            positions = [row.position for row in self._rows if row.line is line]
            if not positions:
                self._end_topics()
            position = max([model.position, *positions])  # A report that arrives late must still update its line.
            self._insert_row(position, line, line.describe(event.node, model), model)

    @after_replay
    def _record_transfer(self, event: records.Transfer, context: EventContext) -> None:
        if event.state == "begun" or (event.state == "given up" and context.node.role == "leader"):
            transfer = past.PastTransfer(event.node, context.at, event.target, is_abandoned=event.state != "begun")
            self._add(transfer, context.model.position, context.model)

    @after_replay
    def _record_committed_change(self, event: records.Commit, context: EventContext) -> None:
        change = self._uncommitted_change
        if change is not None and change.log_index <= event.index:
            self._uncommitted_change = None
            if context.node.term_at(change.log_index) == change.term:
                self._add(change, context.model.position, context.model)

    @after_replay
    def _record_message(self, event: records.Receive, context: EventContext) -> None:
        self._received[event.node].record(event)

    @after_replay
    def _forget_messages(self, event: records.Start, context: EventContext) -> None:
        self._received.pop(event.node, None)

    @after_replay
    def _record_step_down(self, event: records.Role, context: EventContext) -> None:
        step_down = context.model.leader_changes.step_down
        if event.was != "leader" or step_down is None:
            return
        if (step_down.at, step_down.statement.node) != (context.at, event.node):
            return
        received = self._received[event.node]
        fact = step_down.statement
        cause = fact.cause if isinstance(fact, LeaderSteppedDown) else None
        silent_voters = received.find_silent_voters(context.node, event.mono) if cause == "no_majority" else ()
        sender = received.find_sender_of_term(event.term) if cause == "higher_term" else None
        line = past.PastStepDown(event.node, context.at, fact, silent_voters, sender)
        self._add(line, context.model.position, context.model)

    @after_replay
    def _record_denial(self, event: records.Vote | records.PreVote, context: EventContext) -> None:
        if event.granted or event.why not in get_args(past.DenialRule) or self._is_cluster_starting(context.model):
            return
        rule = cast(past.DenialRule, event.why)
        if rule == "leader_is_alive" and context.model.leader is None:
            return  # The voter is about to notice that its leader is gone, so this denial explains nothing.
        is_pre_vote = isinstance(event, records.PreVote)
        topic = event.candidate, rule, is_pre_vote
        voters = self._deniers.setdefault(event.candidate, {}).setdefault(topic, {})
        if event.node not in voters:
            voters[event.node] = context.node.role
            includes_leader = "leader" in voters.values()
            denial = past.PastDenial(
                event.candidate, context.at, tuple(sorted(voters)), rule, is_pre_vote, includes_leader
            )
            self._add(denial, context.model.position, context.model, topic)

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
                self._add(expiry, context.model.position, context.model, topic="leases")

    @after_replay
    def _record_rejection(self, event: records.Rejected, context: EventContext) -> None:
        """Record an entry's first rejection, once."""
        if event.index > self._last_rejection_index:
            self._last_rejection_index = event.index
            rejection = PastRejection(event.node, context.at, describe_rejection(context.model, event))
            self._add(rejection, context.model.position, context.model, topic="rejections")

    def _add(
        self, event: past.PastEvent, position: HistoryPosition, model: "ClusterModel", topic: Hashable = None
    ) -> Hashable:
        """Add an event and return its line. Events with one `topic` share a line until one without a topic follows."""
        if topic is None:
            self._end_topics()
        if isinstance(event, past.PastElection | past.PastStepDown):
            self._silences.clear()  # A silence may be the cause, however brief it is.
        may_precede_reports = classify(event) is not Importance.ACTION and not model.node(event.node).is_simulated
        self._link_changes.close_lines(event.at - REPORT_SPREAD_S if may_precede_reports else math.inf)
        line = self._unique_event_count, topic
        self._insert_row(position, line, event, model)
        return line

    def _end_topics(self) -> None:
        self._unique_event_count += 1
        self._catch_ups.clear()

    def _insert_row(
        self, position: HistoryPosition, line: Hashable, event: past.PastEvent | None, model: "ClusterModel"
    ) -> None:
        insort(self._rows, _Row(position, line, event, self._link_changes.find_line_in_force(model)), key=_get_position)
        del self._rows[:-MAX_RETAINED_EVENTS]
        self._cached_lists = None


def _find_stored_term(sentence: EventSentence, model: "ClusterModel") -> int:
    """Return the term of a restart, or 0 if the disk may not be its source.

    A restart that only a later `state` event reveals has no version, and its term may have risen since.
    """
    fact = sentence.statement
    node = model.node(sentence.node)
    is_start_event = isinstance(fact, NodeStarted) and (fact.pid is None or fact.version is not None)
    is_disk_unusual = node.runs_student_code or node.repair is not None or node.id in model.damaged_entries
    return sentence.term if is_start_event and not is_disk_unusual else 0


def _list_rows(rows: list[_Row]) -> _Lists:
    events_by_line: dict[Hashable, past.PastEvent] = {}
    positions: dict[Hashable, HistoryPosition] = {}
    for row in rows:
        if not isinstance(row.line, LinkLine):  # A change of links stays before its first effect.
            events_by_line.pop(row.line, None)
        if row.line not in events_by_line:
            positions[row.line] = row.position
        if row.event is not None:
            events_by_line[row.line] = row.event
    fault_in_force = events_by_line.get(rows[-1].line_in_force) if rows else None
    events = list(events_by_line.values())
    lines = share_lines(events)
    shared_fault = next((line.event for line in reversed(lines) if fault_in_force in line.parts), None)
    ranked = rank_events([line.event for line in lines], shared_fault)
    complete = [_Line(positions[line], event) for line, event in events_by_line.items()]
    return _Lists(len(rows), complete, shorten(ranked, MAX_LISTED_EVENTS))
