"""Conversion of cluster events to sentences, each citing a section of the Raft paper.

A sentence has the time of the event that it describes. A sentence that summarises a series of events is replaced by
a new version as more events arrive.
"""

from collections import deque
from collections.abc import Iterable
from dataclasses import dataclass, field, replace

from glassraft.events import INVARIANTS, EventRecord, EventsMissed, Fold, ReplayedNode, records
from glassraft.events.invariants import Violation
from glassraft.narration import node_and_job_wording
from glassraft.narration.attempt_statements import FirstReportFilter, WorkerChanged, describe_attempt_event
from glassraft.narration.history_position import HISTORY_START_POSITION, HistoryPosition
from glassraft.narration.node_records import InvariantViolated
from glassraft.narration.repeated_event_summaries import (
    CatchUpSummariser,
    EventTimeAndHistoryPosition,
    LogCommitSummariser,
    SummarySentenceUpdate,
)
from glassraft.narration.single_event_descriptions import EventDescriber
from glassraft.narration.statement import Statement
from glassraft.narration.student_event_descriptions import StudentEventDescriber, is_student_event
from glassraft.narration.why_question_for_event import (
    EventExplainer,
    make_event_explainer,
    make_log_entry_commit_explainer,
    make_student_event_explainer,
)

MAJOR_EVENT_TYPES = (
    records.Start,
    records.Stop,
    records.Role,
    records.Install,
    records.Truncate,
    records.Links,
    records.Remark,
    records.Damage,
    records.Repair,
    records.LabVerdict,
)

DUPLICATE_SENTENCE_SEARCH_LIMIT = 100
"""Number of recent sentences that are searched for the old version when a sentence is replaced by a new one."""


@dataclass(frozen=True, slots=True)
class EventSentence:
    """A displayed sentence about an event, with its wall-clock time in seconds, node, term and Raft paper section."""

    serial_number: int
    """The ID of the sentence. A new version that replaces the sentence has the same ID."""
    ts: float
    node: int
    term: int
    statement: Statement
    section: str
    is_major_event: bool = False
    """Whether the sentence reports a major event, such as an election or a node that starts or stops."""
    violated_invariant: str = ""
    """The name of the violated safety invariant if the sentence reports a violation, and otherwise ""."""
    history_position: HistoryPosition = HISTORY_START_POSITION
    """The position of the described event in the event history."""
    raft_rule: str = ""
    """The name of the Raft rule that caused the described event, such as "term_is_newer", or "" if none."""
    explain: EventExplainer | None = field(default=None, compare=False)
    """A function that explains why the described event happened, or None if it cannot be explained."""
    summary_topic: str = ""
    """For a summary that later versions may replace: "commit", "apply" or "catch up". Otherwise ""."""

    @property
    def text(self) -> str:
        return self.statement.text

    @property
    def is_comment(self) -> bool:
        """Whether it is a comment from a scenario's script. Like a sentence about a worker, it has no node."""
        return not self.node and not isinstance(self.statement, WorkerChanged)


def insert_sentence(sentences: deque[EventSentence], sentence: EventSentence) -> None:
    """Insert a sentence in time order, and remove its previous version if there is one."""
    for i in range(len(sentences) - 1, max(-1, len(sentences) - 1 - DUPLICATE_SENTENCE_SEARCH_LIMIT), -1):
        if sentences[i].serial_number == sentence.serial_number:
            del sentences[i]
            break
    later = []
    while sentences and sentences[-1].ts > sentence.ts:
        later.append(sentences.pop())
    sentences.append(sentence)
    sentences.extend(reversed(later))


class Narrator:
    """Turns cluster events into sentences for display. Pass every event in order, before it updates the node states."""

    def __init__(self, *, shortens_job_ids: bool = False) -> None:
        """With `shortens_job_ids`, the sentences use the short job names that the window's log cells show."""
        self._last_serial = 0
        self._shortens_job_ids = shortens_job_ids
        self._attempt_reports = FirstReportFilter()
        self._describer, self._commit_summariser, self._catch_up_summariser = (
            EventDescriber(),
            LogCommitSummariser(shortens_job_ids=shortens_job_ids),
            CatchUpSummariser(),
        )
        self._student_describer = StudentEventDescriber(self._describer)
        self._sentence_ids_by_summary: dict[tuple[str, int], tuple[int, int]] = {}
        """The summary number and sentence ID of each summary that can still be updated, by (topic, node ID)."""
        self._last_vote_request: tuple[int, int, EventSentence] | None = None
        """The node ID, term and sentence of the most recently described vote request."""

    def narrate(
        self,
        event: EventRecord,
        fold: Fold,
        ts: float | None = None,
        position: HistoryPosition = HISTORY_START_POSITION,
    ) -> list[EventSentence]:
        """Return the sentences that an event adds or updates. `ts` is the event's time on this host's clock."""
        if isinstance(event, records.Timer):  # Fast path for a frequent event.
            return []
        id = event.node
        node = fold.nodes.get(id) or ReplayedNode(id)
        is_student = is_student_event(event, node)
        is_step_by_step = is_student and node.is_simulated
        if isinstance(event, records.Receive):  # Fast path for the most frequent event.
            self._describer.on_message_received(event)
            if not is_step_by_step:
                return []
        elif isinstance(event, records.Send) and event.kind == "AppendEntries" and not is_student:
            return []
        time = EventTimeAndHistoryPosition(event.ts if ts is None else ts, position)
        if isinstance(event, records.AttemptEvent | records.WorkerProcess):
            return self._narrate_worker_event(event, node, time)
        if isinstance(event, EventsMissed) and event.begins_new_run:
            self._attempt_reports = FirstReportFilter()
        updates = [] if is_step_by_step else self._update_summaries(event, node, fold, time)
        description = (
            self._student_describer.describe(event, node, fold) if is_student else self._describer.describe(event, node)
        )
        if description is None:
            return self._summaries_to_sentences(updates) + self._update_vote_request_sentence(event, position)
        subject = 0 if isinstance(event, records.Remark) else id
        explain = (make_student_event_explainer if is_student else make_event_explainer)(event, node)
        sentence = self.create_sentence(
            time.ts,
            subject,
            event.term,
            description,
            description.rule,
            is_major_event=isinstance(event, MAJOR_EVENT_TYPES),
            position=position,
            explain=explain,
        )
        if isinstance(event, records.LabVerdict):
            sentence = replace(sentence, section=event.section, violated_invariant=event.rule)
        elif isinstance(event, records.Send) and event.kind == "RequestVote" and not is_student:
            self._last_vote_request = id, event.term, sentence
        return [*self._summaries_to_sentences(updates), sentence]

    def _narrate_worker_event(
        self, event: records.AttemptEvent | records.WorkerProcess, node: ReplayedNode, time: EventTimeAndHistoryPosition
    ) -> list[EventSentence]:
        if isinstance(event, records.WorkerProcess):
            change = WorkerChanged.from_record(event)
            return [self.create_sentence(time.ts, 0, event.term, change, is_major_event=True, position=time.position)]
        if not self._attempt_reports.is_first(event):
            return []
        statement = describe_attempt_event(event, node.cluster_id, shows_id=not self._shortens_job_ids)
        explain = make_log_entry_commit_explainer(node.id, event.index)
        return [self.create_sentence(time.ts, node.id, event.term, statement, position=time.position, explain=explain)]

    def _update_summaries(
        self, event: EventRecord, node: ReplayedNode, fold: Fold, time: EventTimeAndHistoryPosition
    ) -> list[SummarySentenceUpdate]:
        updates = self._commit_summariser.report_overdue_commits(time.ts)
        if isinstance(event, records.Commit):
            updates += self._commit_summariser.on_commit(event, node, time)
        elif isinstance(event, records.Apply) and node.role == "leader":
            updates += self._commit_summariser.on_apply(event, node, time)
        elif isinstance(event, records.Append) and node.role != "leader":
            leader = fold.nodes.get(node.leader_id or 0)
            updates += self._catch_up_summariser.on_entries_appended(event, node, leader, time)
        elif isinstance(event, records.Start) and any(each.commit_index for each in fold.nodes.values()):
            self.on_node_back_online(node.id)
        elif isinstance(event, records.Membership):  # Earlier commits were decided by a different majority.
            updates += self._commit_summariser.report_pending_commits()
            self._commit_summariser.close_current_summary()
        elif isinstance(event, EventsMissed) and event.next_event is not None:
            updates += self._commit_summariser.on_gap(node.id)
            self._catch_up_summariser.on_gap(node.id)
        elif isinstance(event, records.Links):
            self._catch_up_summariser.track_lagging_node(node.id)
        elif isinstance(event, records.Send) and event.why == "log_holds_previous_entry":
            self._catch_up_summariser.track_lagging_node(node.id, confirmed=True)
        return updates

    def on_node_back_online(self, node: int) -> None:
        """Record that a node is available again, so that a sentence reports how its log catches up."""
        self._catch_up_summariser.track_lagging_node(node)

    def end_commit_summary(self) -> None:
        """Close the current summary of committed entries, so that later events start new sentences."""
        self._commit_summariser.close_current_summary()

    def report_overdue_commits(self, now: float) -> list[EventSentence]:
        """Return sentences for the unreported Raft commits if their entries are taking too long to be applied."""
        return self._summaries_to_sentences(self._commit_summariser.report_overdue_commits(now))

    def report_pending_commits(self) -> list[EventSentence]:
        """Return sentences for all Raft commits whose report was postponed until their entries were applied."""
        return self._summaries_to_sentences(self._commit_summariser.report_pending_commits())

    def create_sentence(
        self,
        ts: float,
        node: int,
        term: int,
        statement: Statement,
        rule: str = "",
        *,
        is_major_event: bool = False,
        position: HistoryPosition = HISTORY_START_POSITION,
        explain: EventExplainer | None = None,
        serial: int = 0,
        summary_topic: str = "",
    ) -> EventSentence:
        """Create a sentence that cites the Raft paper's section for `rule`. Pass `serial` to replace an earlier one."""
        if not serial:
            self._last_serial = serial = self._last_serial + 1
        section = node_and_job_wording.PAPER_SECTIONS_BY_RULE.get(rule, "")
        return EventSentence(
            serial, ts, node, term, statement, section, is_major_event, "", position, rule, explain, summary_topic
        )

    def describe_violation(
        self, event: EventRecord, violation: Violation, local_ts: float | None = None
    ) -> EventSentence:
        name, ts = violation.invariant, event.ts if local_ts is None else local_ts
        statement = InvariantViolated(event.node, name, violation.text)
        sentence = self.create_sentence(ts, event.node, event.term, statement, is_major_event=True)
        return replace(sentence, section=INVARIANTS[name].section, violated_invariant=name)

    def _summaries_to_sentences(self, updates: Iterable[SummarySentenceUpdate]) -> list[EventSentence]:
        """Convert summaries of events to sentences. A new version of a summary keeps the earlier sentence's ID."""
        sentences = []
        for (topic, node_id, summary_number), time, node, term, statement, rule, entry in updates:
            last_summary_number, serial = self._sentence_ids_by_summary.get((topic, node_id), (summary_number, 0))
            sentence = self.create_sentence(
                time.ts,
                node.id,
                term,
                statement,
                "" if node.runs_student_code else rule,
                position=time.position,
                explain=make_log_entry_commit_explainer(node.id, entry),
                serial=serial if last_summary_number == summary_number else 0,
                summary_topic=topic,
            )
            self._sentence_ids_by_summary[topic, node_id] = summary_number, sentence.serial_number
            sentences.append(sentence)
        return sentences

    def _update_vote_request_sentence(self, event: EventRecord, position: HistoryPosition) -> list[EventSentence]:
        """Attach the sentence "sends RequestVote" to a candidate's latest request, since it covers all of them."""
        if not isinstance(event, records.Send) or event.kind != "RequestVote" or self._last_vote_request is None:
            return []
        node, term, sentence = self._last_vote_request
        if (node, term, sentence.serial_number) != (event.node, event.term, self._last_serial):
            return []
        return [replace(sentence, history_position=position)]
