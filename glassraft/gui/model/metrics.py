"""The window's metrics: job throughput, commit latency, job counts by state and the most recent jobs.

All are derived from events. Every node applies the same entries, so this module passes each entry's changes once to
job_counts.py and recent_jobs.py. What the events lack is in the `JobCatalog`.
"""

from collections import Counter, deque
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final

from glassraft.events import EventRecord, EventsMissed, ReplayedNode, records
from glassraft.events.job_changes import EntriesApplied
from glassraft.gui.event_sources.base import JobQueueOverview
from glassraft.gui.model.entry_jobs import JobsByEntry, find_unlabelled_entries, record_entry_jobs, record_expired_jobs
from glassraft.gui.model.job_catalog import Baseline, JobCatalog
from glassraft.gui.model.job_counts import JobCounts
from glassraft.gui.model.recent_jobs import RecentJob, RecentJobs
from glassraft.gui.model.tracker import EventContext, Tracker, before_replay
from glassraft.jobqueue.states import FINISHED_STATES

JOB_RATE_WINDOW_S = 3.0
MAX_LATENCY_SAMPLES = 300

_BEFORE_ANY_EVENT: Final = -1


@dataclass(slots=True)
class ClusterMetrics(Tracker):
    """Job throughput and commit latency statistics."""

    submitted: int = 0
    last_applied: int = _BEFORE_ANY_EVENT
    """The highest log index that any node has applied."""
    catalog: JobCatalog = field(default_factory=JobCatalog)
    entry_jobs: JobsByEntry = field(default_factory=dict)
    expired_jobs: JobsByEntry = field(default_factory=dict)
    """The jobs whose leases each recent entry expired, whatever its command."""
    _baseline_index: int = _BEFORE_ANY_EVENT
    """The log index after which the events have reported every change."""
    _nodes_possibly_ahead: set[int] = field(default_factory=set)
    """The nodes that have not reported their lastApplied since a gap."""
    _counts: JobCounts = field(default_factory=JobCounts)
    _recent: RecentJobs = field(default_factory=lambda: RecentJobs(0))
    _unreached_overview: JobQueueOverview | None = None
    """The latest overview, while it may list jobs in states that the events have not reached yet."""
    _throughput_samples: deque[tuple[float, int, int]] = field(default_factory=deque)
    _append_times: dict[tuple[int, int, int], float] = field(default_factory=dict)
    """The time at which each uncommitted entry was appended, by leader, term and index."""
    _commit_latencies: deque[float] = field(default_factory=lambda: deque(maxlen=MAX_LATENCY_SAMPLES))

    @property
    def jobs(self) -> Mapping[str, RecentJob]:
        """The recent jobs by ID, least recently changed first."""
        jobs = [] if self._nodes_possibly_ahead else self._recent.list_jobs(self._baseline)
        for job in jobs:
            job.task = self.catalog.tasks.get(job.id, job.task)
            job.result = self.catalog.find_result(job, self.last_applied)
        return {job.id: job for job in jobs}

    @property
    def latest_job(self) -> RecentJob | None:
        """A job of the latest known submission."""
        return None if self._nodes_possibly_ahead else self._recent.find_latest(self._baseline)

    @property
    def _baseline(self) -> Baseline:
        return self.catalog.get_baseline(self._baseline_index)

    def record_gap(self, event: EventsMissed, context: EventContext) -> None:
        """Hide the jobs if the node may have applied entries before any other. `_skip_to` is called if it has."""
        if event.is_state_lost and context.model.leader in (None, context.node):
            self._nodes_possibly_ahead.add(event.node)

    def record_queue_overview(self, overview: JobQueueOverview) -> None:
        """Store the job counts reported by a node, and the tasks and results of its jobs."""
        self._unreached_overview = overview
        self.catalog.record_overview(overview)
        if overview.counts_index is not None:
            self._counts.record_report(overview.counts_index, overview.counts, self._baseline)

    def job_counts_by_state(self) -> Counter[str] | None:
        """Return the number of jobs in each state, or None if it is unknown because events are missing."""
        return None if self._nodes_possibly_ahead else self._counts.count_by_state(self._baseline)

    def submit_and_finish_rates(self, now: float) -> tuple[float, float]:
        """Return the recent rates at which jobs were submitted and finished, each in jobs per second."""
        while self._throughput_samples and self._throughput_samples[0][0] < now - JOB_RATE_WINDOW_S:
            self._throughput_samples.popleft()
        submitted = sum(row[1] for row in self._throughput_samples)
        finished = sum(row[2] for row in self._throughput_samples)
        return submitted / JOB_RATE_WINDOW_S, finished / JOB_RATE_WINDOW_S

    def median_commit_latency_ms(self) -> float | None:
        """Return the median time from the leader's append to the commit of recent entries, or None without samples."""
        return (
            sorted(self._commit_latencies)[len(self._commit_latencies) // 2] * 1000 if self._commit_latencies else None
        )

    def recent_jobs(self) -> list[RecentJob]:
        """Return the recent jobs, most recently changed first."""
        return sorted(self.jobs.values(), key=lambda job: (job.changed_at, job.id), reverse=True)

    @before_replay
    def _record_append_event(self, event: records.Append, context: EventContext) -> None:
        if context.node.role != "leader":
            return
        for entry in event.entries:
            self._append_times[event.node, event.term, entry.log_index] = event.mono
        while len(self._append_times) > 20_000:
            del self._append_times[next(iter(self._append_times))]

    @before_replay
    def _record_commit_event(self, event: records.Commit, context: EventContext) -> None:
        if context.node.role != "leader":
            return
        for index in range(event.was + 1, event.index + 1):
            appended = self._append_times.pop((event.node, event.term, index), None)
            if appended is not None:
                self._commit_latencies.append(event.mono - appended)

    @before_replay
    def _record_state_event(self, event: records.State, context: EventContext) -> None:
        self._nodes_possibly_ahead.discard(event.node)
        self._skip_to(event.last_applied)

    def _skip_to(self, index: int) -> None:
        """Start from a new baseline if the window has missed entries up to `index`, which may have changed any job."""
        if index > self.last_applied:
            self.last_applied = self._baseline_index = index
            self._recent = RecentJobs(index)
            self._counts.restart_at(index, self._baseline)

    @before_replay
    def _record_apply_event(self, event: records.Apply, context: EventContext) -> None:
        node = context.node
        unlabelled = find_unlabelled_entries(self.entry_jobs, node, range(event.first, event.last + 1))
        is_new = event.last > self.last_applied
        if not is_new and not unlabelled:
            return
        applied = context.decode_apply(event)
        record_entry_jobs(self.entry_jobs, node, unlabelled, applied.changes)
        if is_new:
            self._record_new_entries(applied, event.ts, node)

    @before_replay
    def _adopt_listed_jobs(self, event: EventRecord, context: EventContext) -> None:
        """Adopt an overview's jobs once the events have reached it, and a replayed node has the log to name them."""
        overview = self._unreached_overview
        if overview is None or not context.is_visible:
            return
        # A longer log may be that of a deposed leader, with other entries at the jobs' indexes.
        node = max(context.model.fold.nodes.values(), key=lambda node: (node.last_applied, node.last_index))
        if overview.applied_index <= min(node.last_index, self.last_applied):
            self._unreached_overview = None
            self._recent.adopt_listed_jobs(overview, node, self._baseline)

    def _record_new_entries(self, applied: EntriesApplied, ts: float, node: ReplayedNode) -> None:
        """Record the changes of those entries that no other node has applied before."""
        self._nodes_possibly_ahead.clear()
        self._skip_to(applied.first - 1)
        if applied.first <= self.last_applied:
            if any(change.log_index is None for change in applied.changes):  # The new ones cannot be identified.
                return self._skip_to(applied.last)
            changes = [change for change in applied.changes if (change.log_index or 0) > self.last_applied]
            applied = EntriesApplied(self.last_applied + 1, applied.last, changes)
        self.last_applied = applied.last
        self._counts.record_changes(applied, self._baseline)
        self._recent.record_changes(applied, ts, node, self._baseline)
        record_expired_jobs(self.expired_jobs, node, applied.changes)
        submitted = sum(not change.before for change in applied.changes)
        finished = sum(change.after in FINISHED_STATES for change in applied.changes)
        if submitted or finished:
            self.submitted += submitted
            self._throughput_samples.append((ts, submitted, finished))
