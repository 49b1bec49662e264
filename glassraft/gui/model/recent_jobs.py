"""The jobs that changed last. A job changes its state only through an applied entry, never through a node's report."""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Final, NamedTuple

from glassraft.events import ReplayedNode
from glassraft.events.job_changes import LEASE_EXPIRY_CAUSES, EntriesApplied, JobChange, JobState
from glassraft.gui.event_sources.base import JobQueueOverview
from glassraft.gui.model.job_catalog import Baseline
from glassraft.jobqueue.states import FINISHED_STATES, RUNNING, SUCCEEDED
from glassraft.narration.node_and_job_wording import locate_job, shorten_job_id
from glassraft.util.console import escape_to_single_line

MAX_RECENT_JOBS: Final = 60
MIN_JOBS_PER_STATE: Final = 8
"""The number of jobs in each state that are kept however many others change, so that a delayed job keeps its card."""


class Setback(NamedTuple):
    """An attempt that the entry at `log_index` ended: its lease expired, or its worker reported a failure."""

    is_expiry: bool
    log_index: int
    at: float
    worker: str | None
    token: int | None
    attempt: int | None


@dataclass(slots=True)
class RecentJob:
    """The latest known state of a recently changed job. Times are wall-clock seconds, and an unknown fact is None."""

    id: str
    state: JobState
    changed_at: float
    """The time by which jobs are ordered. It is an estimate if the window did not see the change."""
    submitted_at: float | None = None
    task: str = ""
    entered_at: float | None = None
    """The time at which the job entered its state."""
    name: str = ""
    """The name that the window shows, such as "2"."""
    result: str = ""
    """One short line with the result of a succeeded job or the error of a dead one, or "" if that is unknown."""
    cause: str | None = None
    """The cause of the latest change, such as "came_due"."""
    attempt: int | None = None
    """The number of the running or latest attempt, or 0 before the first. A manual retry restarts the numbering."""
    token: int | None = None
    """The index of the log entry of the latest claim."""
    worker: str | None = None
    """The worker of the latest claim."""
    setback: Setback | None = None
    """The reason for the current or next attempt, if the previous one failed or lost its lease."""
    interruption: str | None = None
    """The cause that returned the job from a worker to the queue, such as "failed", for as long as it stays there."""
    entry_index: int | None = None
    """The index of the log entry that submitted the job."""
    entry_term: int | None = None
    change_index: int | None = None
    """The index of the log entry of the latest change."""

    @property
    def finished_at(self) -> float | None:
        return self.entered_at if self.state in FINISHED_STATES else None

    def record_change(self, change: JobChange, ts: float) -> None:
        self.state = change.after
        self.cause = change.cause
        self.change_index = change.log_index
        self.changed_at = ts
        if change.after == change.before:
            return
        self.entered_at = ts
        if RUNNING in (change.before, change.after):
            self.attempt = change.attempt
        elif change.before in FINISHED_STATES:
            self.attempt = 0
        if change.after == RUNNING:
            self.token = change.log_index
            self.worker = change.worker
        elif change.before in FINISHED_STATES or (change.before == RUNNING and change.after != SUCCEEDED):
            self.setback = self._make_setback(change, ts)
        if change.after == RUNNING or change.after in FINISHED_STATES:
            self.interruption = None
        elif change.before == RUNNING:
            self.interruption = change.cause

    def _make_setback(self, change: JobChange, ts: float) -> Setback | None:
        is_expiry = change.cause in LEASE_EXPIRY_CAUSES
        if change.log_index is None or not (is_expiry or change.cause == "failed"):
            return None
        return Setback(is_expiry, change.log_index, ts, self.worker, self.token, change.attempt)


@dataclass(slots=True)
class RecentJobs:
    """The jobs that have changed since a baseline."""

    _oldest_usable_listing: int
    """The lowest log index at which a node's list of jobs lacks no change other than those in `_changed`."""
    _changed: dict[str, RecentJob] = field(default_factory=dict)
    """The jobs that changed last, in that order. A deleted job has the state ""."""
    _outdated: set[str] = field(default_factory=set)
    """The IDs of the baseline's jobs that have changed since."""
    _last_submitted: RecentJob | None = None
    """A separate record of the newest job, which changes to a backlog of older jobs may displace from `_changed`."""

    def list_jobs(self, baseline: Baseline) -> list[RecentJob]:
        """Return the recent jobs, least recently changed first."""
        unchanged = [job for job in baseline.jobs.values() if job.id not in self._outdated]
        jobs = [*sorted(unchanged, key=lambda job: job.changed_at), *self._changed.values()]
        recent = _select_recent({job.id: job.state for job in jobs})
        return [job for job in jobs if job.id in recent and job.state]

    def find_latest(self, baseline: Baseline) -> RecentJob | None:
        """Return the job that was submitted last. Among the jobs of one entry, return the one that changed last."""
        jobs = self.list_jobs(baseline)
        if self._last_submitted is not None:
            jobs.append(self._last_submitted)
        return max(reversed(jobs), key=lambda job: (job.entry_index or 0, job.changed_at), default=None)

    def record_changes(self, applied: EntriesApplied, ts: float, node: ReplayedNode, baseline: Baseline) -> None:
        self._follow_last_submitted(applied.changes, ts, node, baseline)
        for change in self._select_changes(applied.changes, baseline):
            job = self._changed.pop(change.job, None) or self._begin_tracking(change, ts, node, baseline)
            job.record_change(change, ts)
            self._changed[job.id] = job
        self._outdated.update(change.job for change in applied.changes if change.job in baseline.jobs)
        if len(self._changed) > 2 * MAX_RECENT_JOBS:  # Discarding in batches keeps the cost per change constant.
            recent = _select_recent({id: job.state for id, job in self._changed.items()})
            self._changed = {id: job for id, job in self._changed.items() if id in recent}
        if any(not change.after for change in applied.changes):
            self._oldest_usable_listing = applied.last

    def adopt_listed_jobs(self, overview: JobQueueOverview, node: ReplayedNode, baseline: Baseline) -> None:
        """Add the jobs that no event has changed to the baseline. The events must have reached the overview."""
        if overview.applied_index < self._oldest_usable_listing or not self._remembers_every_change:
            return
        for row in reversed(overview.jobs):
            if row["id"] not in self._changed:
                baseline.jobs[row["id"]] = _make_listed_job(row, node)

    @property
    def _remembers_every_change(self) -> bool:
        return len(self._changed) < MAX_RECENT_JOBS

    def _follow_last_submitted(
        self, changes: Sequence[JobChange], ts: float, node: ReplayedNode, baseline: Baseline
    ) -> None:
        if submission := next((change for change in reversed(changes) if not change.before), None):
            self._last_submitted = self._begin_tracking(submission, ts, node, baseline)
        if (job := self._last_submitted) is not None:
            for change in changes:
                if change.job == job.id:
                    job.record_change(change, ts)

    def _select_changes(self, changes: Sequence[JobChange], baseline: Baseline) -> list[JobChange]:
        """Return all changes of the jobs that are or will be recent. The deletion of old jobs displaces none."""
        states: dict[str, JobState] = {}
        for change in changes:
            states.pop(change.job, None)
            if change.after or change.job in baseline.jobs:
                states[change.job] = change.after
        recent = _select_recent(states)
        return [change for change in changes if change.job in recent or change.job in self._changed]

    def _begin_tracking(self, change: JobChange, ts: float, node: ReplayedNode, baseline: Baseline) -> RecentJob:
        """Return a job as it was before a change."""
        job = _make_job(change.job, change.before, ts, node, None if change.before else change.log_index)
        if not change.before:
            return replace(job, submitted_at=ts, task=escape_to_single_line(change.task or ""), attempt=0)
        if self._remembers_every_change:
            return replace(baseline.jobs.setdefault(job.id, job))
        return job if job.id in self._outdated else replace(baseline.jobs.get(job.id, job))


def _select_recent(states: Mapping[str, JobState]) -> set[str]:
    """Return the IDs of the last jobs in `states`, and of the last few in each state."""
    recent: set[str] = set()
    counts: Counter[JobState] = Counter()
    for id, state in reversed(list(states.items())):
        if len(recent) < MAX_RECENT_JOBS or counts[state] < MIN_JOBS_PER_STATE:
            recent.add(id)
            counts[state] += 1
    return recent


def _make_job(id: str, state: JobState, ts: float, node: ReplayedNode, index: int | None = None) -> RecentJob:
    if index is None and (origin := locate_job(id, node.cluster_id, node.last_index)):
        index, _ = origin
    term = None if index is None else node.term_at(index) or None
    return RecentJob(id, state, ts, name=shorten_job_id(id, node), entry_index=index, entry_term=term)


def _make_listed_job(row: Mapping[str, Any], node: ReplayedNode) -> RecentJob:
    changed_at = max(row.get(name, 0) for name in ("submitted_ms", "taken_ms", "finished_ms")) / 1000
    job = _make_job(row["id"], row["state"], changed_at, node)
    job.submitted_at = row["submitted_ms"] / 1000
    job.attempt = row["failures"] + (job.state in (RUNNING, SUCCEEDED))
    if job.state == RUNNING or job.state in FINISHED_STATES:  # A row has no time for the other states.
        job.entered_at = changed_at
    return job
