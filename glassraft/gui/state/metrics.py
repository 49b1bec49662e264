"""The window's metrics: job throughput, commit latency, job counts by state and the most recent jobs.

All are derived from events. If a node has reported the queue's actual job counts, those take precedence.
"""

from collections import Counter, defaultdict, deque
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from glassraft.events import Event, Fold, ReplayedNode
from glassraft.gui.event_sources.base import JobQueueOverview
from glassraft.jobqueue.ids import format_job_id
from glassraft.narration.node_and_job_wording import shorten_job_id

MAX_REMEMBERED_ENTRIES: Final = 256
"""Number of recent entries whose jobs are remembered. It is small because every history checkpoint copies them."""

_EFFECT_BY_OPERATION: Final = {
    "Submit": "created",
    "FireSchedule": "created",
    "RunSchedule": "created",
    "Take": "running",
    "Complete": "succeeded",
    "Fail": "interrupted",
    "Release": "interrupted",
}


JOB_RATE_WINDOW_S = 3.0
MAX_LATENCY_SAMPLES = 300
MAX_RECENT_JOBS = 60
FINISHED_JOB_STATES = frozenset(("succeeded", "dead", "cancelled"))


class EntryJobs(NamedTuple):
    """The number of jobs that an entry affected, and the ID and short name of the first."""

    job_count: int
    id: str = ""
    name: str = ""


def record_entry_jobs(known: dict[tuple[int, int], EntryJobs], event: Event, node: ReplayedNode) -> None:
    """Add the entries of the node's `apply` event to `known`, which is keyed by (index, term).

    An `apply` event lists the job state changes of a range of entries, but not which entry caused which change. The
    entries' operations show that: only a claim starts a job, for example. If two entries could have caused a change,
    their jobs stay unknown, unless another node applied them separately.
    """
    indexes = range(event["first"], event["last"] + 1)
    if "jobs" not in event or "counted" in event or not all(index in node.recent for index in indexes):
        return  # Some events were skipped.
    indexes_by_effect = defaultdict(list)
    for index in indexes:
        if effect := _EFFECT_BY_OPERATION.get(node.recent[index][1]):
            indexes_by_effect[effect].append(index)
    for effect, candidates in indexes_by_effect.items():
        if not all((index, node.term_at(index)) in known for index in candidates):
            jobs = [job for job, before, after in event["jobs"] if _classify_change(before, after) == effect]
            for index, own in _assign_jobs(jobs, candidates, node, are_new=effect == "created").items():
                first = (str(own[0]), shorten_job_id(own[0], node)) if own else ()
                known[index, node.term_at(index)] = EntryJobs(len(own), *first)
    while len(known) > MAX_REMEMBERED_ENTRIES:
        del known[next(iter(known))]


def _classify_change(before: str, after: str) -> str:
    if not before:
        return "created"
    return "interrupted" if before == "running" and after != "succeeded" else after


def _assign_jobs(
    jobs: Sequence[str], indexes: Sequence[int], node: ReplayedNode, *, are_new: bool
) -> Mapping[int, Sequence[str]]:
    """Divide jobs among the entries at `indexes`, which have the same effect. Return {} if that is ambiguous."""
    if len(indexes) == 1 or not jobs:
        return dict.fromkeys(indexes, jobs)
    jobs_by_index = defaultdict(list)
    for job in jobs if are_new else ():  # A job is named after the entry that created it.
        jobs_by_index[shorten_job_id(job, node).partition(".")[0]].append(job)
    return {index: jobs_by_index[str(index)] for index in indexes if str(index) in jobs_by_index}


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
