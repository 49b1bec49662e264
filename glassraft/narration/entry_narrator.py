"""The lines of a node's own log about the entries that it appends, commits and applies.

A quiet node names every job at once. A busy node only counts their changes, except that it reports deaths at once.
job_load.py decides when a node is busy.
"""

import json
import math
from collections import Counter, deque
from dataclasses import replace
from typing import Final

from glassraft.events import EventRecord, ReplayedNode, records
from glassraft.events.heartbeat_filter import BufferedEvent
from glassraft.events.job_changes import JobChange, JobChangeCounts, count_job_changes, decode_apply
from glassraft.narration.allowance import SUMMARY_INTERVAL_S, Allowance
from glassraft.narration.entry_statements import LeaderCommitted
from glassraft.narration.job_load import MAX_LISTED, JobLoad
from glassraft.narration.job_statements import JobChanged, JobsChanged
from glassraft.narration.node_and_job_wording import BOOKKEEPING_OPERATIONS, name_job
from glassraft.narration.node_log_line import Line
from glassraft.narration.node_log_statements import CommitLearned, EntriesAppended, JobsRemoved
from glassraft.narration.statement import Statement

NAMED_DEATHS_PER_MINUTE: Final = 60
DEATH_COUNTS_BURST: Final = 1000
"""The number of lines that count further deaths at once. A longer flood must not rotate the rest of the log away."""
DEATH_COUNT_INTERVAL_S: Final = 0.5


_parse_json: Final = json.JSONDecoder().raw_decode


class EntryNarrator:
    """Turns a node's `append`, `commit` and `apply` events into lines, or collects them for a summary."""

    def __init__(self, node: ReplayedNode) -> None:
        self._node = node
        self.last_notable_index = 0
        """The index of the last entry that is not bookkeeping, or that was stored before the node started."""
        self.summary_due = math.inf
        """The monotonic time at which `take_summary` must be called."""
        self._load = JobLoad()
        self._replication_lines = Allowance(burst=600, per_s=20)
        self._death_counts = Allowance(DEATH_COUNTS_BURST, 1 / DEATH_COUNT_INTERVAL_S)
        self._named_death_times = deque([-math.inf] * NAMED_DEATHS_PER_MINUTE, maxlen=NAMED_DEATHS_PER_MINUTE)
        self._appends: list[records.Append] = []
        """The first event of the next summary, and the latest if there are several."""
        self._commits: list[records.Commit] = []
        self._applies: list[records.Apply] = []
        self._counts: JobChangeCounts = Counter()
        self._latest_time_and_term = (0.0, 0)

    def add_append(self, event: BufferedEvent) -> list[Line]:
        """Return the lines to write at once for an `append` event. Bookkeeping entries have none."""
        append = records.Append.wrap(event[-1])
        notable = [entry.log_index for entry in append.entries if entry.operation not in BOOKKEEPING_OPERATIONS]
        if not notable:
            return []
        self.last_notable_index = notable[-1]
        return self._add_replication(self._appends, append, event)

    def add_commit(self, event: BufferedEvent) -> list[Line]:
        """Return the lines to write at once for a `commit` event. Bookkeeping entries have none."""
        commit = records.Commit.wrap(event[-1])
        return [] if commit.was >= self.last_notable_index else self._add_replication(self._commits, commit, event)

    def _add_replication[RecordT: EventRecord](
        self, collected: list[RecordT], record: RecordT, event: BufferedEvent
    ) -> list[Line]:
        _, _, ts, now, _, term, _, _ = event
        is_held = now < self._load.busy_until or not self._replication_lines.take(now)
        earlier = [] if is_held else self.take_summary()
        self._latest_time_and_term = ts, term
        self._collect(collected, record, now)
        return [] if is_held else earlier + self.take_summary()

    def add_apply(self, event: BufferedEvent) -> list[Line]:
        """Return the lines to write at once for an `apply` event."""
        _, _, ts, now, _, term, _, fields = event
        if isinstance(fields, str):
            fields, _ = _parse_json(fields)
        applied = records.Apply.wrap(fields)
        if not applied.jobs:
            return []
        counts = count_job_changes(applied)
        was_busy = now < self._load.busy_until
        self._load.add(counts, now)
        if now >= self._load.busy_until:
            earlier = self.take_summary()
            self._latest_time_and_term = ts, term
            return earlier + self._name_changes(applied, counts)
        self._latest_time_and_term = ts, term
        self._collect(self._applies, applied, now)
        deaths = 0
        for (before, after), count in counts.items():
            self._counts[before, after] += count
            if after == "dead":
                deaths += count
        lines = self._report_deaths(applied, deaths, now) if deaths else []
        return lines if was_busy else lines + self.take_summary()  # The start of a burst is visible at once.

    def take_summary(self) -> list[Line]:
        """Return the lines for the collected events, and forget those."""
        self.summary_due = math.inf
        lines = []
        if self._appends:
            lines.append(self._make_line("replication", self._describe_appends(self._appends[0], self._appends[-1])))
            self._appends.clear()
        if self._commits:
            lines.append(self._make_line("replication", self._describe_commits(self._commits[0], self._commits[-1])))
            self._commits.clear()
        if self._applies:
            lines.append(self._take_counts())
        return lines

    def _collect[RecordT: EventRecord](self, collected: list[RecordT], record: RecordT, now: float) -> None:
        collected[1:] = [record]
        self.summary_due = min(self.summary_due, now + SUMMARY_INTERVAL_S)

    def _name_changes(self, applied: records.Apply, counts: JobChangeCounts) -> list[Line]:
        first, last, changes = decode_apply(applied)
        removals = sum(count for (_, after), count in counts.items() if not after)
        if removals <= MAX_LISTED:
            return [self._name_change(change, first, last) for change in changes]
        lines = [self._name_change(change, first, last) for change in changes if change.after]
        return [*lines, self._make_line("job", JobsRemoved(first, last, removals))]

    def _name_change(self, change: JobChange, first: int, last: int) -> Line:
        name = name_job(change.job, self._node.cluster_id, last)
        statement = JobChanged(change.log_index or first, change.log_index or last, change, name)
        return self._make_line("job", statement, is_warning=change.after == "dead")

    def _report_deaths(self, applied: records.Apply, deaths: int, now: float) -> list[Line]:
        """Name the jobs that died on a busy node. If they are too many, count them before a kill can lose them."""
        lines = []
        if self._may_name_death(now):
            first, last, changes = decode_apply(applied)
            for change in changes:
                if change.after == "dead" and self._may_name_death(now):
                    if now < self._load.flooded_until:
                        self._named_death_times.append(now)
                    lines.append(self._name_change(change, first, last))
        if len(lines) == deaths:
            return lines
        if self._death_counts.take(now):
            return [*lines, self._take_counts()]
        self.summary_due = min(self.summary_due, now + DEATH_COUNT_INTERVAL_S)
        return lines

    def _may_name_death(self, now: float) -> bool:
        return now >= self._load.flooded_until or now - self._named_death_times[0] >= 60

    def _take_counts(self) -> Line:
        statement = JobsChanged(self._applies[0].first, self._applies[-1].last, self._counts)
        self._applies.clear()
        self._counts = Counter()
        return self._make_line("job", statement, is_warning=any(after == "dead" for _, after in statement.counts))

    def _describe_appends(self, first: records.Append, last: records.Append) -> EntriesAppended:
        node = self._node
        entries = last.entries
        is_listed = first is last and len(entries) <= MAX_LISTED
        return EntriesAppended(
            first=first.entries[0].log_index,
            last=entries[-1].log_index,
            operations=tuple(entry.operation for entry in entries) if is_listed else None,
            sender=None if node.role == "leader" else node.leader_id,
            replicates=node.role == "leader" and any(id != node.id for id in node.members + node.learners),
        )

    def _describe_commits(self, first: records.Commit, last: records.Commit) -> Statement:
        if self._node.role != "leader":
            return CommitLearned(first.was + 1, last.index)
        statement = LeaderCommitted.from_record(last, self._node)
        return statement if first is last else replace(statement, first=first.was + 1, holders=None)

    def _make_line(self, kind: str, statement: Statement, *, is_warning: bool = False) -> Line:
        ts, term = self._latest_time_and_term
        return Line(ts, self._node.role, term, kind, statement, "warning" if is_warning else "info")
