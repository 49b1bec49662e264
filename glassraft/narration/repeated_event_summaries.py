"""Summaries of frequent events for display: committed entries, applied entries and a follower's catching up.

A series of such events is reported in one sentence, which is updated with each event and has the time of the
latest. After an interval, a new sentence starts. The interval grows while the cluster stays busy.
"""

from collections import Counter, deque
from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

from glassraft.events import EventRecord, ReplayedNode, records
from glassraft.events.job_changes import (
    LEASE_EXPIRY_CAUSES,
    JobChange,
    JobChangeCounts,
    count_job_changes,
    decode_apply,
)
from glassraft.narration.entry_statements import FollowerCatchesUp, LeaderCommitted
from glassraft.narration.history_position import HistoryPosition
from glassraft.narration.job_statements import JobChanged, JobsChanged
from glassraft.narration.node_and_job_wording import name_job
from glassraft.narration.statement import Statement

MAX_LISTED_CHANGES = 3
"""The most changes of one job that a sentence lists individually."""

MIN_SUMMARY_INTERVAL_S = 1.0
MAX_SUMMARY_INTERVAL_S = 8.0

MAX_COMMIT_REPORT_DELAY_S = 0.3
"""Maximum seconds that the text about a Raft commit waits, so that it appears together with that about applying."""


class EventTimeAndHistoryPosition(NamedTuple):
    """An event's wall-clock time in seconds, and its position in the event history."""

    ts: float
    position: HistoryPosition


class SummarySentenceUpdate(NamedTuple):
    """A new version of a sentence that summarises many events. It replaces the version with the same `summary_id`."""

    summary_id: tuple[str, int, int]
    time: EventTimeAndHistoryPosition
    node: ReplayedNode
    term: int
    statement: Statement
    rule: str
    last_log_index: int


class _CommitEventAwaitingSummary(NamedTuple):
    statement: LeaderCommitted
    node: ReplayedNode
    term: int
    time: EventTimeAndHistoryPosition


class LogCommitSummariser:
    """Condenses a leader's activity into two sentences: one for the entries committed, one for those applied.

    The two sentences are updated together, so that no entry appears to be applied before it is committed.
    """

    def __init__(self, *, shortens_job_ids: bool = False) -> None:
        self._shortens_job_ids = shortens_job_ids
        self._summary_number = 0
        self._leader_and_term = (0, 0)
        self._summary_start, self._summary_interval_s, self._is_summary_open = (
            float("-inf"),
            MIN_SUMMARY_INTERVAL_S,
            False,
        )
        self._unreported_commits: deque[_CommitEventAwaitingSummary] = deque()
        self._first_committed = self._last_committed = self._first_applied = 0
        self._change_counts: JobChangeCounts = Counter()
        self._latest_changes: deque[JobChange] = deque(maxlen=MAX_LISTED_CHANGES)
        self._expiry_count = 0
        """The number of counted changes that are not listed, because their `lease_expired` events have sentences."""

    def close_current_summary(self) -> None:
        """Close the current summary of committed entries, so that the next event starts a new sentence."""
        self._is_summary_open = False

    def on_gap(self, node: int) -> list[SummarySentenceUpdate]:
        """End a node's summary, whose range would otherwise include entries that it has not counted."""
        leader, _ = self._leader_and_term
        if node != leader:
            return []
        self.close_current_summary()
        return self.report_pending_commits()

    def on_commit(
        self, event: records.Commit, node: ReplayedNode, time: EventTimeAndHistoryPosition
    ) -> list[SummarySentenceUpdate]:
        """Handle an advance of the commit index: report it now if it starts a summary, else once it is applied."""
        if event.holders is None or _commits_only_renewals(event, node):
            return []
        updates = self._start_summary_if_due(event, node, time)
        is_first = not self._first_committed
        self._unreported_commits.append(
            _CommitEventAwaitingSummary(LeaderCommitted.from_record(event, node), node, event.term, time)
        )
        return updates + (self.report_pending_commits() if is_first else [])

    def on_apply(
        self, event: records.Apply, node: ReplayedNode, time: EventTimeAndHistoryPosition
    ) -> list[SummarySentenceUpdate]:
        """Report the entries that the leader applied.

        If their commit has not been reported yet, it is reported first.
        """
        updates, covering = self._start_summary_if_due(event, node, time, interval_factor=2), None
        while self._unreported_commits and self._last_committed < event.last:
            covering = self._unreported_commits.popleft()
            self._extend_committed_range(covering)
        if covering is not None:
            updates.append(self._describe_commit(covering))
        applied = decode_apply(event, last_changes=MAX_LISTED_CHANGES)
        changes = _omit_expiries(event, applied.changes)
        # Entries that change no job are reported only as part of an existing sentence, like their commit.
        if changes or self._first_applied:
            self._first_applied = self._first_applied or applied.first
            self._change_counts += count_job_changes(event)
            self._latest_changes += changes
            self._expiry_count += len(applied.changes) - len(changes)
            statement = self._describe_changes(node, applied.last)
            summary_id = ("apply", 0, self._summary_number)
            updates.append(
                SummarySentenceUpdate(summary_id, time, node, event.term, statement, "applied_in_order", applied.last)
            )
        return updates

    def _describe_changes(self, node: ReplayedNode, last: int) -> Statement:
        changes = list(self._latest_changes)
        if (
            self._change_counts.total() > len(changes) + self._expiry_count
            or len({change.job for change in changes}) > 1
        ):
            return JobsChanged(self._first_applied, last, self._change_counts.copy())
        *earlier, latest = (change._replace(task=None) for change in changes)  # This keeps it short.
        name = name_job(latest.job, node.cluster_id, last)
        return JobChanged(self._first_applied, last, latest, name, tuple(earlier), shows_id=not self._shortens_job_ids)

    def report_overdue_commits(self, now: float) -> list[SummarySentenceUpdate]:
        """Report all unreported commits if the oldest has waited longer than `MAX_COMMIT_REPORT_DELAY_S`."""
        return (
            self.report_pending_commits()
            if self._unreported_commits and now - self._unreported_commits[0].time.ts > MAX_COMMIT_REPORT_DELAY_S
            else []
        )

    def report_pending_commits(self) -> list[SummarySentenceUpdate]:
        """Report, in one sentence, all Raft commits whose report was postponed until their entries were applied."""
        if not self._unreported_commits:
            return []
        for commit in self._unreported_commits:
            self._extend_committed_range(commit)
        self._unreported_commits.clear()
        return [self._describe_commit(commit)]

    def _start_summary_if_due(
        self, event: EventRecord, node: ReplayedNode, time: EventTimeAndHistoryPosition, *, interval_factor: int = 1
    ) -> list[SummarySentenceUpdate]:
        """Start a new summary if the leader or term changed or the old one expired. Return its remaining updates."""
        leader, elapsed_s = (node.id, event.term), time.ts - self._summary_start
        if (
            self._is_summary_open
            and leader == self._leader_and_term
            and 0 <= elapsed_s < interval_factor * self._summary_interval_s
        ):
            return []
        updates = self.report_pending_commits() if self._is_summary_open else []
        is_quiet = not 0 <= elapsed_s <= 2 * self._summary_interval_s
        self._summary_interval_s = (
            MIN_SUMMARY_INTERVAL_S if is_quiet else min(MAX_SUMMARY_INTERVAL_S, self._summary_interval_s * 1.6)
        )
        self._summary_number += 1
        self._leader_and_term, self._summary_start, self._is_summary_open = leader, time.ts, True
        self._first_committed = self._first_applied = 0
        self._change_counts.clear()
        self._latest_changes.clear()
        self._expiry_count = 0
        return updates

    def _extend_committed_range(self, commit: _CommitEventAwaitingSummary) -> None:
        self._first_committed = self._first_committed or commit.statement.first
        self._last_committed = commit.statement.last

    def _describe_commit(self, commit: _CommitEventAwaitingSummary) -> SummarySentenceUpdate:
        statement = replace(commit.statement, first=min(self._first_committed, commit.statement.last))
        summary_id = ("commit", 0, self._summary_number)
        return SummarySentenceUpdate(
            summary_id, commit.time, commit.node, commit.term, statement, "commit_index_by_majority", statement.last
        )


def _commits_only_renewals(event: records.Commit, node: ReplayedNode) -> bool:
    """Return whether a commit is too routine for a sentence. Every running job causes one every few seconds."""
    return all(node.recent.get(index, ("", ""))[1] == "Extend" for index in range(event.was + 1, event.index + 1))


def _omit_expiries(event: records.Apply, changes: Sequence[JobChange]) -> Sequence[JobChange]:
    """Omit the expiries of a small event, which have their own sentences unless an older release wrote it."""
    if event.lease_clock_ms is None or len(event.jobs) > MAX_LISTED_CHANGES:
        return changes
    return [change for change in changes if change.cause not in LEASE_EXPIRY_CAUSES]


@dataclass(slots=True)
class _CatchUpProgress:
    """The progress of a follower that may have missed entries. `is_confirmed` is true once it is known to lag."""

    summary_number: int
    is_confirmed: bool
    term: int | None = None
    first_index: int = 0
    target_index: int | None = None
    """The index that the next AppendEntries must reach for the node to count as caught up: the earlier commit index."""


class CatchUpSummariser:
    """Condenses into one sentence the entries that a lagging follower receives until it has caught up."""

    def __init__(self) -> None:
        self._lagging_nodes: dict[int, _CatchUpProgress] = {}
        self._summary_count = 0

    def track_lagging_node(self, node: int, *, confirmed: bool = False) -> None:
        """Start following the catch-up of a node that was unavailable. Pass `confirmed` if it is known to lag."""
        if node not in self._lagging_nodes:
            self._summary_count += 1
            self._lagging_nodes[node] = _CatchUpProgress(self._summary_count, confirmed)
        self._lagging_nodes[node].is_confirmed |= confirmed

    def on_gap(self, node: int) -> None:
        self._lagging_nodes.pop(node, None)

    def on_entries_appended(
        self, event: records.Append, node: ReplayedNode, leader: ReplayedNode | None, time: EventTimeAndHistoryPosition
    ) -> list[SummarySentenceUpdate]:
        """Report the entries that a follower appended, if it is catching up."""
        progress = self._lagging_nodes.get(node.id)
        if progress is None or leader is None or leader.has_missed_events or not (entries := event.entries):
            return []
        first, last = entries[0].log_index, entries[-1].log_index
        if not progress.is_confirmed and first > leader.commit_index:
            del self._lagging_nodes[node.id]  # The node had not missed any entries.
            return []
        if progress.term not in (None, node.term):  # The earlier entries came from another leader.
            self._summary_count += 1
            progress = self._lagging_nodes[node.id] = _CatchUpProgress(self._summary_count, is_confirmed=True)
        progress.term = node.term
        progress.first_index = progress.first_index or first
        progress.is_confirmed = True
        has_caught_up = last >= (leader.commit_index if progress.target_index is None else progress.target_index)
        statement = FollowerCatchesUp(progress.first_index, last, leader.id, has_caught_up)
        if has_caught_up:
            del self._lagging_nodes[node.id]
        progress.target_index = leader.commit_index
        summary_id = ("catch up", node.id, progress.summary_number)
        return [SummarySentenceUpdate(summary_id, time, node, event.term, statement, "log_holds_previous_entry", last)]
