"""The window's metrics: job throughput, commit latency, job counts by state and the most recent jobs.

All are derived from events. If a node has reported the queue's actual job counts, those take precedence.
"""

from collections import Counter, deque
from dataclasses import dataclass, field

from glassraft.events import Event, Fold
from glassraft.gui.event_sources.base import JobQueueOverview
from glassraft.gui.state.entry_jobs import EntryJobs, record_entry_jobs
from glassraft.jobqueue.ids import format_job_id

JOB_RATE_WINDOW_S = 3.0
MAX_LATENCY_SAMPLES = 300
MAX_RECENT_JOBS = 60
FINISHED_JOB_STATES = frozenset(("succeeded", "dead", "cancelled"))


@dataclass(slots=True)
class RecentJob:
    """The latest known state of a recently changed job. Times are wall-clock seconds."""

    id: str
    state: str
    changed_at: float
    submitted_at: float | None = None
    task: str = ""
    finished_at: float | None = None


@dataclass(slots=True)
class ClusterMetrics:
    """Job throughput and commit latency statistics. Record each event here before replaying it on the node states."""

    submitted: int = 0
    finished: int = 0
    counts: Counter[str] = field(default_factory=Counter)
    jobs: dict[str, RecentJob] = field(default_factory=dict)
    entry_jobs: dict[tuple[int, int], EntryJobs] = field(default_factory=dict)
    """The jobs of recently applied log entries, by (index, term)."""
    _overview: JobQueueOverview | None = None
    _last_applied: int = 0
    _throughput_samples: deque[tuple[float, int, int]] = field(default_factory=deque)
    _append_times: dict[int, float] = field(default_factory=dict)
    _leader_and_term: tuple[int, int] = (0, 0)
    _commit_latencies: deque[float] = field(default_factory=lambda: deque(maxlen=MAX_LATENCY_SAMPLES))

    def record_event(self, event: Event, fold: Fold) -> None:
        match event["event"]:
            case "append":
                self._record_append_event(event, fold)
            case "commit":
                self._record_commit_event(event)
            case "apply":
                self._record_apply_event(event)
                if event["node"] in fold.nodes:
                    record_entry_jobs(self.entry_jobs, event, fold.nodes[event["node"]])

    def record_queue_overview(self, overview: JobQueueOverview) -> None:
        """Store the job counts reported by a node, and fill in the task names of the recent jobs."""
        self._overview = overview
        for row in overview.jobs:
            job = self.jobs.get(str(row.get("id")))
            if job is not None:
                job.task = str(row.get("task", ""))

    def job_counts_by_state(self) -> dict[str, int]:
        """Return the number of jobs in each state, preferring the counts reported by a node."""
        return dict(self._overview.counts) if self._overview else {k: n for k, n in self.counts.items() if n > 0}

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

    def _record_append_event(self, event: Event, fold: Fold) -> None:
        node = fold.nodes.get(event["node"])
        if node is None or node.role != "leader":
            return
        if self._leader_and_term != (event["node"], event["term"]):
            self._leader_and_term = (event["node"], event["term"])
            self._append_times.clear()
        for row in event["entries"]:
            self._append_times[row[0]] = event["mono"]
        while len(self._append_times) > 20_000:
            del self._append_times[next(iter(self._append_times))]

    def _record_commit_event(self, event: Event) -> None:
        if self._leader_and_term != (event["node"], event["term"]):
            return
        for index in range(event["was"] + 1, event["index"] + 1):
            appended = self._append_times.pop(index, None)
            if appended is not None:
                self._commit_latencies.append(event["mono"] - appended)

    def _record_apply_event(self, event: Event) -> None:
        """Count the job state changes in an `apply` event, skipping log indexes that another node already reported."""
        if event["last"] <= self._last_applied or "jobs" not in event:
            return
        overlaps = event["first"] <= self._last_applied
        self._last_applied = event["last"]
        transitions: Counter[tuple[str, str]] = Counter(() if overlaps else event.get("counted", ()))
        for job, before, after in event["jobs"]:
            id = format_job_id(job) if isinstance(job, int) else job
            if overlaps and id in self.jobs and self.jobs[id].state == after:
                continue
            transitions[before, after] += 1
            self._update_recent_job(id, before, after, event["ts"])
        submitted = finished = 0
        for (before, after), count in transitions.items():
            self.counts[before] -= count
            self.counts[after] += count
            submitted += count * (before == "")
            finished += count * (after in FINISHED_JOB_STATES)
        self.counts.pop("", None)
        if submitted or finished:
            self.submitted += submitted
            self.finished += finished
            self._throughput_samples.append((event["ts"], submitted, finished))

    def _update_recent_job(self, id: str, before: str, after: str, ts: float) -> None:
        job = self.jobs.pop(id, None) or RecentJob(id, after, ts, ts if before == "" else None)
        job.state, job.changed_at = after, ts
        job.finished_at = ts if after in FINISHED_JOB_STATES else None
        if after:
            self.jobs[id] = job
        if len(self.jobs) > MAX_RECENT_JOBS:
            del self.jobs[next(iter(self.jobs))]


def format_duration(seconds: float) -> str:
    """Format a duration for display, for example "3.2 ms", "0.42 s", "12 s" or "4 min"."""
    if seconds < 0.1:
        return f"{max(seconds, 0) * 1000:.1f} ms"
    if seconds < 10:
        return f"{seconds:.2f} s" if seconds < 1 else f"{seconds:.1f} s"
    if seconds < 120:
        return f"{seconds:.0f} s"
    return f"{seconds / 60:.0f} min" if seconds < 7200 else f"{seconds / 3600:.0f} h"
