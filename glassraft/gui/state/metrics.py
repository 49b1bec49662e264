"""The window's metrics: job throughput, commit latency, job counts by state and the most recent jobs.

All are derived from events. If a node has reported the queue's actual job counts, those take precedence. A job changes
its state only through an `apply` event. What the events lack is in the `JobCatalog`.
"""

from collections import Counter, defaultdict, deque
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Final, NamedTuple

from glassraft.events import Event, Fold, ReplayedNode
from glassraft.gui.event_sources.base import EntrySummary, JobQueueOverview
from glassraft.jobqueue.ids import format_job_id
from glassraft.jobqueue.states import DEAD, SUCCEEDED
from glassraft.narration.node_and_job_wording import shorten_job_id
from glassraft.util.console import escape_to_single_line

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
MAX_CATALOG_SIZE: Final = 1000
FINISHED_JOB_STATES = frozenset(("succeeded", "dead", "cancelled"))


class EntryJobs(NamedTuple):
    """The number of jobs that an entry affected, and the ID and short name of the first."""

    job_count: int
    id: str = ""
    name: str = ""


def record_entry_jobs(known: dict[tuple[int, int], EntryJobs], event: Event, node: ReplayedNode) -> None:
    """Add the entries of the node's `apply` event to `known`, which is keyed by (index, term).

    Any entry can also fire timers, such as the expiry of a lease. Only its operation's own effect counts.
    """
    changes: defaultdict[int | None, list[Any]] = defaultdict(list)
    for index, _, _, run in _split_changes_by_cause(event):
        changes[index] += run
    if "counted" in event or None in changes:
        return  # Some events were skipped, or it is unknown which entry caused which change.
    for index in range(event["first"], event["last"] + 1):
        effect = _EFFECT_BY_OPERATION.get(node.recent[index][1]) if index in node.recent else None
        if effect and (index, node.term_at(index)) not in known:
            jobs = [job for job, before, after in changes[index] if _classify_change(before, after) == effect]
            first = (str(jobs[0]), shorten_job_id(jobs[0], node)) if jobs else ()
            known[index, node.term_at(index)] = EntryJobs(len(jobs), *first)
    _discard_oldest(known, MAX_REMEMBERED_ENTRIES)


def _split_changes_by_cause(event: Event) -> Iterator[tuple[int | None, str | None, str, Sequence[Any]]]:
    """Yield the runs of an `apply` event's job state changes as (log index, cause, submitted task, changes).

    Older releases record no causes, so the index is None if the event covers several entries.
    """
    position = 0
    for index, count, cause, name in event.get("causes", ()):
        yield index, cause, name if cause == "submitted" else "", event["jobs"][position : position + count]
        position += count
    if position < len(event["jobs"]):
        yield event["last"] if event["first"] == event["last"] else None, None, "", event["jobs"][position:]


def _discard_oldest(items: dict[Any, Any], limit: int) -> None:
    while len(items) > limit:
        del items[next(iter(items))]


def _classify_change(before: str, after: str) -> str:
    if not before:
        return "created"
    return "interrupted" if before == "running" and after != "succeeded" else after


@dataclass(slots=True)
class RecentJob:
    """The latest known state of a recently changed job. Times are wall-clock seconds."""

    id: str
    state: str
    changed_at: float
    submitted_at: float | None = None
    task: str = ""
    finished_at: float | None = None
    name: str = ""
    """The name that the window shows, such as "2"."""
    result: str = ""
    """One short line with the result of a succeeded job or the error of a dead one, or "" if that is unknown."""
    cause: str | None = None
    """The cause of the latest change, such as "failed". This and the following fields are None if unknown."""
    attempt: int | None = None
    """The number of the running or latest attempt, or 0 before the first."""
    entry_index: int | None = None
    """The index of the log entry that submitted the job."""
    entry_term: int | None = None


@dataclass(slots=True)
class JobCatalog:
    """The facts that do not depend on the displayed time. A window's present and past models share them."""

    earlier_jobs: dict[str, RecentJob] = field(default_factory=dict)
    """The newest jobs that existed before the first event, in the states that they had then."""
    tasks: dict[str, str] = field(default_factory=dict)
    results: dict[tuple[str, str], str] = field(default_factory=dict)
    """The result or error of finished jobs, by (job ID, state). A dead job can be retried and then succeed."""
    entries: dict[tuple[int, int], EntrySummary] = field(default_factory=dict)
    """The log entries that the nodes had when the window connected to them, by (index, term)."""


@dataclass(slots=True)
class ClusterMetrics:
    """Job throughput and commit latency statistics. Record each event here before replaying it on the node states."""

    submitted: int = 0
    finished: int = 0
    counts: Counter[str] = field(default_factory=Counter)
    catalog: JobCatalog = field(default_factory=JobCatalog)
    entry_jobs: dict[tuple[int, int], EntryJobs] = field(default_factory=dict)
    """The jobs of recently applied log entries, by (index, term)."""
    _overview: JobQueueOverview | None = None
    _unreached_overview: JobQueueOverview | None = None
    """The overview, while it may list jobs in states that the events have not reached yet."""
    _changed_jobs: dict[str, RecentJob] = field(default_factory=dict)
    """The jobs that events changed last, in that order. A deleted job has the state ""."""
    _applied_before_events: int = 0
    _last_applied: int = 0
    _throughput_samples: deque[tuple[float, int, int]] = field(default_factory=deque)
    _append_times: dict[int, float] = field(default_factory=dict)
    _leader_and_term: tuple[int, int] = (0, 0)
    _commit_latencies: deque[float] = field(default_factory=lambda: deque(maxlen=MAX_LATENCY_SAMPLES))

    @property
    def jobs(self) -> Mapping[str, RecentJob]:
        """The recent jobs by ID, least recently changed first."""
        earlier = [job for id, job in self.catalog.earlier_jobs.items() if id not in self._changed_jobs]
        jobs = [*sorted(earlier, key=lambda job: job.changed_at), *self._changed_jobs.values()][-MAX_RECENT_JOBS:]
        for job in jobs:
            job.task = self.catalog.tasks.get(job.id, job.task)
            job.result = self.catalog.results.get((job.id, job.state), "")
        return {job.id: job for job in jobs if job.state}

    def record_event(self, event: Event, fold: Fold) -> None:
        match event["event"]:
            case "append":
                self._record_append_event(event, fold)
            case "commit":
                self._record_commit_event(event)
            case "state" if self._last_applied == self._applied_before_events:
                # A node that lags behind this one will apply old entries, which must not count as new.
                self._last_applied = self._applied_before_events = max(self._last_applied, event.get("last_applied", 0))
            case "apply" if "jobs" in event:
                node = fold.nodes.get(event["node"]) or ReplayedNode(event["node"])
                self._record_apply_event(event, node)
                record_entry_jobs(self.entry_jobs, event, node)
        if self._unreached_overview is not None:
            self._adopt_earlier_jobs(self._unreached_overview, fold)

    def record_queue_overview(self, overview: JobQueueOverview) -> None:
        """Store the job counts reported by a node, and the tasks and results of its jobs."""
        self._overview = self._unreached_overview = overview
        catalog = self.catalog
        tasks = [(row["id"], row["task"]) for row in overview.jobs] + [(job.id, job.task) for job in overview.details]
        catalog.tasks |= {id: escape_to_single_line(task) for id, task in tasks}
        catalog.results |= {
            (job.id, job.state): job.result for job in overview.details if job.state in (SUCCEEDED, DEAD)
        }
        catalog.entries |= {(entry.log_index, entry.term): entry for entry in overview.entries}
        for facts in (catalog.tasks, catalog.results, catalog.entries):
            _discard_oldest(facts, MAX_CATALOG_SIZE)

    @property
    def _remembers_every_change(self) -> bool:
        return len(self._changed_jobs) < MAX_RECENT_JOBS

    def _adopt_earlier_jobs(self, overview: JobQueueOverview, fold: Fold) -> None:
        """Once the events have reached the overview, add its jobs that no event has changed to the catalog."""
        if overview.applied_index > self._last_applied or not fold.nodes:
            return
        self._unreached_overview = None
        if overview.applied_index < self._applied_before_events or not self._remembers_every_change:
            return
        node = max(fold.nodes.values(), key=lambda node: node.last_index)
        for row in reversed(overview.jobs):
            if row["id"] not in self._changed_jobs:
                self.catalog.earlier_jobs[row["id"]] = _make_listed_job(row, node)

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

    def _record_apply_event(self, event: Event, node: ReplayedNode) -> None:
        """Count the job state changes in an `apply` event, skipping log indexes that another node already reported."""
        if event["last"] <= self._last_applied:
            return
        overlaps = event["first"] <= self._last_applied
        transitions: Counter[tuple[str, str]] = Counter(() if overlaps else event.get("counted", ()))
        for index, cause, task, changes in _split_changes_by_cause(event):
            if index is None and overlaps:
                states = {id: job.state for id, job in self._changed_jobs.items()}
                changes = [change for change in changes if states.get(_format_id(change[0])) != change[2]]
            if index is None or index > self._last_applied:
                transitions.update((before, after) for _, before, after in changes)
                for job, before, after in changes[-MAX_RECENT_JOBS:]:
                    self._update_recent_job(_format_id(job), before, after, event["ts"], node, task, cause)
        self._last_applied = event["last"]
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

    def _update_recent_job(
        self, id: str, before: str, after: str, ts: float, node: ReplayedNode, task: str, cause: str | None
    ) -> None:
        if not after and id not in self._changed_jobs and id not in self.catalog.earlier_jobs:
            return  # The deletion of old jobs must not displace recent ones.
        job = self._changed_jobs.pop(id, None)
        if job is None:
            job = RecentJob(
                id, before, ts, None if before else ts, escape_to_single_line(task), name=shorten_job_id(id, node)
            )
            _locate_submission(job, node)
            if before and self._remembers_every_change:
                job = replace(self.catalog.earlier_jobs.setdefault(id, job))
        job.state, job.changed_at = after, ts
        job.cause = cause
        job.attempt = None if before else 0
        job.finished_at = ts if after in FINISHED_JOB_STATES else None
        self._changed_jobs[id] = job
        _discard_oldest(self._changed_jobs, MAX_RECENT_JOBS)


def _format_id(job: int | str) -> str:
    """Return the ID of a job in an event. Older releases record it as a number."""
    return format_job_id(job) if isinstance(job, int) else job


def _make_listed_job(row: Mapping[str, Any], node: ReplayedNode) -> RecentJob:
    changed_at = max(row.get(name, 0) for name in ("submitted_ms", "taken_ms", "finished_ms")) / 1000
    finished_at = changed_at if row["state"] in FINISHED_JOB_STATES else None
    job = RecentJob(
        row["id"],
        row["state"],
        changed_at,
        row["submitted_ms"] / 1000,
        "",
        finished_at,
        shorten_job_id(row["id"], node),
        attempt=row.get("attempt"),
    )
    _locate_submission(job, node)
    return job


def _locate_submission(job: RecentJob, node: ReplayedNode) -> None:
    if job.name != job.id:
        job.entry_index = int(job.name.partition(".")[0])
        job.entry_term = node.term_at(job.entry_index) or None


def format_duration(seconds: float) -> str:
    """Format a duration for display, for example "3.2 ms", "0.42 s", "12 s" or "4 min"."""
    if seconds < 0.1:
        return f"{max(seconds, 0) * 1000:.1f} ms"
    if seconds < 10:
        return f"{seconds:.2f} s" if seconds < 1 else f"{seconds:.1f} s"
    if seconds < 120:
        return f"{seconds:.0f} s"
    return f"{seconds / 60:.0f} min" if seconds < 7200 else f"{seconds / 3600:.0f} h"
