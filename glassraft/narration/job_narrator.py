"""The life of one job as log lines, for `logs --job`: its changes, the entries that caused them, and its workers.

Only applying an entry reveals which jobs it changes. The lines about appending and committing an entry, and all
lines after them, are therefore held back until some node has applied it.
"""

import math
from collections import deque
from dataclasses import replace
from typing import Final

from glassraft.events import EventRecord, Fold, ReplayedNode, records
from glassraft.events.job_changes import JobChange, decode_apply
from glassraft.jobqueue.ids import format_job_id
from glassraft.jobqueue.states import UNFINISHED_STATES
from glassraft.narration.attempt_statements import (
    AttemptStatement,
    FirstReportFilter,
    WorkerChanged,
    describe_attempt_event,
)
from glassraft.narration.entry_statements import LeaderAppended, LeaderCommitted
from glassraft.narration.job_statements import JobChanged
from glassraft.narration.log_filter import LogFilter
from glassraft.narration.log_narrator import LogLine, describe_fault
from glassraft.narration.node_and_job_wording import name_job
from glassraft.narration.printed_log_statements import LeadershipBegan
from glassraft.narration.statement import Statement

_REPORTED_CAUSES: Final = ("completed", "failed", "released")
"""The causes with which a worker ends its own attempt."""


class JobNarrator:
    """Turns causally ordered events into the log lines about one job. It has the methods of `LogNarrator`."""

    def __init__(self, selection: LogFilter, job: int) -> None:
        self._selection = selection
        self._job = format_job_id(job)
        self._fold = Fold()
        self._held: deque[LogLine] = deque()
        self._entry_terms: dict[int, int] = {}
        """The term of each entry that changed the job, by index."""
        self._state, self._reported_up_to, self._has_begun = "", 0, False
        self._attempt_reports = FirstReportFilter()
        self._workers: list[str] = []
        """The workers that may believe that they have the job, in the order of their claims."""
        self._last_applied = 0
        self._awaited_node = 0
        """The node whose `lease_expired` event may still complete the latest line, or 0."""

    def narrate(self, event: EventRecord) -> list[LogLine]:
        """Return the lines that are complete after this event. A malformed event may raise an exception."""
        node = self._fold.add_node(event.node)
        node.apply(event)
        if event.node == self._awaited_node and not isinstance(event, records.AttemptEvent):
            self._awaited_node = 0
        if isinstance(event, records.Apply):
            self._last_applied = max(self._last_applied, event.last)
            self._hold_state_changes(event, node)
        elif isinstance(event, records.AttemptEvent):
            self._hold_attempt_event(event, node)
        elif isinstance(event, records.WorkerProcess):
            self._hold_worker_event(event)
        elif node.role == "leader":
            self._hold_leader_event(event, node)
        if self._awaited_node:
            return []
        last_applied, self._last_applied = self._last_applied, 0
        return self._release(last_applied)

    def finish_summaries(self) -> list[LogLine]:
        """Return the lines that are being held back for an entry that has not been applied."""
        return self._release(math.inf)

    def discard_incomplete_summaries(self) -> None:
        """Do nothing, because no held line can be malformed."""

    def _hold_leader_event(self, event: EventRecord, node: ReplayedNode) -> None:
        is_unfinished = self._state in UNFINISHED_STATES or not self._reported_up_to
        if isinstance(event, records.Append):
            for entry in event.entries:
                self._hold(event, "replication", LeaderAppended(entry))
        elif isinstance(event, records.Commit) and event.holders:
            self._hold(event, "replication", LeaderCommitted.from_record(event, node))
        elif isinstance(event, records.Role) and is_unfinished:
            self._hold(event, "election", LeadershipBegan(node.term))
        elif isinstance(event, records.Fault) and is_unfinished:
            self._held.append(describe_fault(event))

    def _hold_state_changes(self, event: records.Apply, node: ReplayedNode) -> None:
        """Describe each of the job's state changes once, for the first node that applies it."""
        applied = decode_apply(event)
        changes = [change for change in applied.changes if change.job == self._job]
        for change in changes:
            first = change.log_index or applied.first
            last = change.log_index or applied.last
            if last <= self._reported_up_to:
                continue
            if first <= self._reported_up_to and change.before != self._state:
                continue  # Nodes apply the same entries in different batches.
            self._state = change.after
            self._track_workers(change)
            if change.before == "running" and change.cause not in _REPORTED_CAUSES:
                self._awaited_node = node.id
            if first == last:
                self._entry_terms[last] = node.term_at(last)
            self._hold(event, "job", JobChanged(first, last, change, name_job(self._job, node.cluster_id, last)))
        if changes:
            self._reported_up_to = max(self._reported_up_to, applied.last)

    def _track_workers(self, change: JobChange) -> None:
        if change.worker is not None:
            self._workers.append(change.worker)
        elif change.cause in _REPORTED_CAUSES:
            del self._workers[-1:]

    def _hold_attempt_event(self, event: records.AttemptEvent, node: ReplayedNode) -> None:
        if event.job != self._job or not self._attempt_reports.is_first(event):
            return
        if isinstance(event, records.LeaseExpired):
            self._awaited_node = 0
            self._held = deque(
                line._replace(statement=line.statement.with_expiry(event))
                if isinstance(line.statement, JobChanged)
                else line
                for line in self._held
            )
            return
        self._hold(event, "job", describe_attempt_event(event, node.cluster_id))
        if isinstance(event, records.Rejected) and event.worker in self._workers:
            self._workers.remove(event.worker)

    def _hold_worker_event(self, event: records.WorkerProcess) -> None:
        if event.worker not in self._workers:
            return
        self._held.append(LogLine(event.ts, 0, event.term, "worker", WorkerChanged.from_record(event)))
        if event.kind in ("kill", "exit"):
            self._workers = [each for each in self._workers if each != event.worker]

    def _hold(self, event: EventRecord, kind: str, statement: Statement) -> None:
        self._held.append(LogLine(event.ts, event.node, event.term, kind, statement))

    def _release(self, last_applied: float) -> list[LogLine]:
        lines = []
        while self._held and _find_awaited_index(self._held[0].statement) <= last_applied:
            line = self._held.popleft()
            lines += [line._replace(statement=each) for each in self._narrow_to_job(line.statement)]
            self._has_begun |= bool(lines)
        return [line for line in lines if self._selection.accepts(line.term, line.kind)]

    def _narrow_to_job(self, statement: Statement) -> list[Statement]:
        """Return the parts of a statement that concern the job."""
        match statement:
            case LeaderAppended(entry):  # An entry of another term was overwritten.
                return [statement] if self._entry_terms.get(entry.log_index) == entry.term else []
            case LeaderCommitted(first=first, last=last):
                return [replace(statement, first=i, last=i) for i in self._entry_terms if first <= i <= last]
            case JobChanged() | AttemptStatement():
                return [statement]
            case _:
                return [statement] if self._has_begun else []


def _find_awaited_index(statement: Statement) -> int:
    """Return the index that must be applied before it is known whether a statement concerns the job."""
    match statement:
        case LeaderAppended(entry):
            return entry.log_index
        case LeaderCommitted(last=last):
            return last
        case _:
            return 0
