"""The lines of a node's own log about the entries that it appends, commits and applies.

A quiet node names every job at once. A busy node only counts their changes, except that it reports deaths at once.
job_load.py decides when a node is busy.
"""

import json
import math
from collections import Counter, deque
from typing import Final

from glassraft.events import ReplayedNode
from glassraft.events.heartbeat_filter import BufferedEvent
from glassraft.narration.allowance import SUMMARY_INTERVAL_S, Allowance
from glassraft.narration.entry_statements import LeaderCommitted
from glassraft.narration.job_load import MAX_LISTED, JobLoad
from glassraft.narration.job_statements import JobChanged, JobsChanged
from glassraft.narration.node_and_job_wording import BOOKKEEPING_OPERATIONS, name_job
from glassraft.narration.node_log_line import Line
from glassraft.narration.node_log_statements import CommitLearned, EntriesAppended, JobsRemoved
from glassraft.narration.records import (
    EntriesCommitted,
    EventFields,
    JobChange,
    JobChangeCounts,
    count_job_changes,
    decode_append,
    decode_apply,
    decode_commit,
)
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
        self._collected: dict[str, tuple[EventFields, EventFields]] = {}
        """The first and the latest event of the next summary, by event name."""
        self._counts: JobChangeCounts = Counter()
        self._latest_time_and_term = (0.0, 0)

    def add_replication(self, event: BufferedEvent) -> list[Line]:
        """Return the lines to write at once for an `append` or `commit` event. Bookkeeping entries have none."""
        _, _, ts, now, name, term, _, fields = event
        if name == "append":
            notable = [index for index, _, _, operation in fields["entries"] if operation not in BOOKKEEPING_OPERATIONS]
            if not notable:
                return []
            self.last_notable_index = notable[-1]
        elif fields["was"] >= self.last_notable_index:
            return []
        is_held = now < self._load.busy_until or not self._replication_lines.take(now)
        earlier = [] if is_held else self.take_summary()
        self._latest_time_and_term = ts, term
        self._collect(name, fields, now)
        return [] if is_held else earlier + self.take_summary()

    def add_apply(self, event: BufferedEvent) -> list[Line]:
        """Return the lines to write at once for an `apply` event."""
        _, _, ts, now, name, term, _, fields = event
        if isinstance(fields, str):
            fields, _ = _parse_json(fields)
        if not fields["jobs"]:
            return []
        counts = count_job_changes(fields)
        was_busy = now < self._load.busy_until
        self._load.add(counts, now)
        if now >= self._load.busy_until:
            earlier = self.take_summary()
            self._latest_time_and_term = ts, term
            return earlier + self._name_changes(fields, counts)
        self._latest_time_and_term = ts, term
        self._collect(name, fields, now)
        deaths = 0
        for (before, after), count in counts.items():
            self._counts[before, after] += count
            if after == "dead":
                deaths += count
        lines = self._report_deaths(fields, deaths, now) if deaths else []
        return lines if was_busy else lines + self.take_summary()  # The start of a burst is visible at once.

    def take_summary(self) -> list[Line]:
        """Return the lines for the collected events, and forget those."""
        self.summary_due = math.inf
        lines = []
        if appends := self._collected.pop("append", None):
            lines.append(self._make_line("replication", self._describe_appends(*appends)))
        if commits := self._collected.pop("commit", None):
            lines.append(self._make_line("replication", self._describe_commits(*commits)))
        if "apply" in self._collected:
            lines.append(self._take_counts())
        return lines

    def _collect(self, name: str, fields: EventFields, now: float) -> None:
        first, _ = self._collected.get(name, (fields, fields))
        self._collected[name] = first, fields
        self.summary_due = min(self.summary_due, now + SUMMARY_INTERVAL_S)

    def _name_changes(self, fields: EventFields, counts: JobChangeCounts) -> list[Line]:
        first, last, changes = decode_apply(fields)
        removals = sum(count for (_, after), count in counts.items() if not after)
        if removals <= MAX_LISTED:
            return [self._name_change(change, first, last) for change in changes]
        lines = [self._name_change(change, first, last) for change in changes if change.after]
        return [*lines, self._make_line("job", JobsRemoved(first, last, removals))]

    def _name_change(self, change: JobChange, first: int, last: int) -> Line:
        name = name_job(change.job, self._node.cluster_id, last)
        statement = JobChanged(change.log_index or first, change.log_index or last, change, name)
        return self._make_line("job", statement, is_warning=change.after == "dead")

    def _report_deaths(self, fields: EventFields, deaths: int, now: float) -> list[Line]:
        """Name the jobs that died on a busy node. If they are too many, count them before a kill can lose them."""
        lines = []
        if self._may_name_death(now):
            first, last, changes = decode_apply(fields)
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
        first, last = self._collected.pop("apply")
        statement = JobsChanged(first["first"], last["last"], self._counts)
        self._counts = Counter()
        return self._make_line("job", statement, is_warning=any(after == "dead" for _, after in statement.counts))

    def _describe_appends(self, first: EventFields, last: EventFields) -> EntriesAppended:
        node = self._node
        entries = decode_append(last)
        is_listed = first is last and len(entries) <= MAX_LISTED
        return EntriesAppended(
            first=decode_append(first)[0].log_index,
            last=entries[-1].log_index,
            operations=tuple(entry.operation for entry in entries) if is_listed else None,
            sender=None if node.role == "leader" else node.leader_id,
            replicates=node.role == "leader" and any(id != node.id for id in node.members + node.learners),
        )

    def _describe_commits(self, first: EventFields, last: EventFields) -> Statement:
        commit = decode_commit(last)
        if first is not last:
            commit = EntriesCommitted(decode_commit(first).first, commit.last, holders=None)
        if self._node.role == "leader":
            return LeaderCommitted.from_record(commit, self._node)
        return CommitLearned(commit.first, commit.last)

    def _make_line(self, kind: str, statement: Statement, *, is_warning: bool = False) -> Line:
        ts, term = self._latest_time_and_term
        return Line(ts, self._node.role, term, kind, statement, "warning" if is_warning else "info")
