"""The decoding of the changes that applied entries made to jobs. It is done on demand, because they can be many.

Only this module and leases.py know the positional lists of an `apply` event, and what the events of older releases
lack. A fact that an event does not record is None.
"""

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from operator import itemgetter
from typing import Final, Literal, NamedTuple, cast

from glassraft.events import records
from glassraft.jobqueue.ids import format_job_id

JobState = Literal["", "waiting", "scheduled", "ready", "running", "succeeded", "dead", "cancelled"]
"""The state of a job, which is "" before its submission and after its deletion."""

JobChangeCounts = Counter[tuple[JobState, JobState]]
"""The number of changes for each (old state, new state)."""

FAILURE_CAUSES: Final = frozenset(("failed", "lease_expired", "timed_out"))
"""The causes that end an attempt as a failure."""

_ATTEMPT_CAUSES: Final = FAILURE_CAUSES | {"taken", "completed"}

LEASE_EXPIRY_CAUSES: Final = frozenset(("lease_expired", "never_started"))

_MoveRows = Sequence[tuple[int | str, JobState, JobState]]

_get_states: Final = itemgetter(1, 2)


class JobChange(NamedTuple):
    """A change that an applied entry made to one job."""

    job: str
    """The job's ID, or its name in a scenario."""
    before: JobState
    after: JobState
    cause: str | None = None
    """A key of `jobqueue.states.TRANSITIONS`, or "deleted"."""
    log_index: int | None = None
    """The index of the entry that made the change."""
    task: str | None = None
    """The job's task, if the change is its submission."""
    worker: str | None = None
    """The worker, if the change is its claim."""
    attempt: int | None = None
    """The number of the attempt that starts, succeeds or fails. A release does not use up an attempt."""
    failure_kind: str | None = None
    """Either "timeout" or "crash", if the change is a worker's report of one."""


class EntriesApplied(NamedTuple):
    """The entries that a node applied in one step, and their changes to jobs in order."""

    first: int
    last: int
    changes: Sequence[JobChange]


def decode_apply(event: records.Apply, *, last_changes: int | None = None) -> EntriesApplied:
    """Decode an `apply` event. With `last_changes`, decode only that many of its final changes."""
    skipped = 0 if last_changes is None else len(event.jobs) - last_changes
    return EntriesApplied(event.first, event.last, list(_decode_job_changes(event, skipped)))


def count_job_changes(event: records.Apply) -> JobChangeCounts:
    """Count the changes of an `apply` event. This is much cheaper than a record per job."""
    return Counter(map(_get_states, event.jobs))


def find_expired_leases(event: records.Apply) -> dict[int, list[str]]:
    """Return the jobs whose leases expired, by the index of the entry. An event without any is not decoded."""
    jobs_by_index: dict[int, list[str]] = {}
    if any(cause in LEASE_EXPIRY_CAUSES for _, _, cause, _ in event.causes):
        for change in decode_apply(event).changes:
            if change.cause in LEASE_EXPIRY_CAUSES and change.log_index is not None:
                jobs_by_index.setdefault(change.log_index, []).append(change.job)
    return jobs_by_index


def merge_apply_events(events: Sequence[records.Apply]) -> records.Apply:
    """Return one `apply` event that is equivalent to a node's consecutive `events`."""
    merged = {**vars(events[-1]), "first": events[0].first, "jobs": [], "causes": []}
    attempts = []
    for event in events:
        attempts += [(len(merged["jobs"]) + position, attempt) for position, attempt in event.attempts or ()]
        merged["jobs"] += event.jobs
        merged["causes"] += _read_causes(event)
        if event.lease_clock_ms is not None:
            merged["lease_clock_ms"] = event.lease_clock_ms
    if claims := [row for event in events for row in event.claims]:
        merged["claims"] = claims
    if renewals := [row for event in events for row in event.renewals]:
        merged["renewals"] = renewals
    if "attempts" in merged:
        merged["attempts"] = attempts
    return records.Apply.wrap(merged)


def rename_jobs(event: records.Apply | records.AttemptEvent, rename: Callable[[str], str]) -> None:
    """Replace each job ID in an event with the name that `rename` returns for it."""
    if isinstance(event, records.AttemptEvent):
        event.job = rename(event.job)
        return
    vars(event)["jobs"] = [[rename(str(job)), before, after] for job, before, after in event.jobs]
    if event.renewals:
        vars(event)["renewals"] = [[*lease, list(map(rename, jobs))] for *lease, jobs in event.renewals]


def _decode_job_changes(event: records.Apply, skipped: int) -> Iterator[JobChange]:
    rows = cast(_MoveRows, event.jobs)
    later_attempts = dict(event.attempts or ())
    start = 0
    for index, count, cause, name in _read_causes(event):
        task = name if cause == "submitted" else None
        worker = name if cause == "taken" else None
        failure_kind = name if cause == "failed" and name else None
        has_attempt = cause in _ATTEMPT_CAUSES and event.attempts is not None
        for position in range(max(start, skipped), start + count):
            job, before, after = rows[position]
            id = format_job_id(job) if isinstance(job, int) else job  # Older releases record a number.
            attempt = later_attempts.get(position, 1) if has_attempt else None
            yield JobChange(id, before, after, cause, index, task, worker, attempt, failure_kind)
        start += count


def _read_causes(event: records.Apply) -> Sequence[tuple[int | None, int, str | None, str]]:
    """Return (log index, number of changes, cause, task or worker or kind of failure) for each run of changes.

    Older releases record no causes. The index is then known only if the event covers a single entry.
    """
    index = event.last if event.first == event.last else None
    return event.causes or [(index, len(event.jobs), None, "")]
