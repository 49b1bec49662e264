"""The statements about the changes that a node makes to jobs when it applies entries."""

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Final, NamedTuple, Self, assert_never

from glassraft.events import records
from glassraft.events.job_changes import LEASE_EXPIRY_CAUSES, JobChange, JobState
from glassraft.narration.node_and_job_wording import format_entry_range
from glassraft.narration.statement import Statement
from glassraft.util.plurals import format_count, format_list

CAUSE_PHRASES: Final[Mapping[str | None, str]] = {
    "failed": "its worker reported a failure",
    "released": "its worker released it",
    "lease_expired": "its lease expired",
    "never_started": "its lease expired without a renewal",
    "timed_out": "the attempt timed out",
    "deadline_passed": "its deadline passed",
    "dependency_ended": "a dependency did not succeed",
    "updated": "at a client's request",
    "moved": "it moves to its task's queue",
    "move_refused": "it cannot move to its task's queue",
}
"""The words for each cause that the change of state does not imply."""

_FAILURE_KIND_PHRASES: Final[Mapping[str | None, str]] = {
    "timeout": "its worker reported a timeout",
    "crash": "its worker reported that its process died",
}


class ExpiredLease(NamedTuple):
    worker: str
    token: int


@dataclass(frozen=True, slots=True)
class JobChanged(Statement):
    """A node applied the entries `first` to `last`, one of which changed the job that the window calls `name`."""

    first: int
    last: int
    change: JobChange
    name: str
    earlier_changes: tuple[JobChange, ...] = ()
    """The changes that those entries made to the same job before `change`."""
    shows_id: bool = True
    lease: ExpiredLease | None = None
    """The lease whose expiry caused `change`."""

    def with_expiry(self, event: records.LeaseExpired) -> Self:
        """Return this statement with the event's worker and token if it is about that expiry, or else unchanged."""
        change = self.change
        if (change.log_index, change.job, change.before) != (event.index, event.job, "running"):
            return self
        return replace(self, lease=ExpiredLease(event.worker, event.token)) if change.after == event.state else self

    @property
    def text(self) -> str:
        job = format_job(self.name, self.change.job, shows_id=self.shows_id)
        predicates = [*map(describe_change, self.earlier_changes), describe_change(self.change, self.lease)]
        return f"applies {format_entry_range(self.first, self.last)}: job {job} {format_list(predicates)}"


@dataclass(frozen=True, slots=True)
class JobsChanged(Statement):
    """A node applied the entries `first` to `last`. `counts` has all their changes, by (old state, new state)."""

    first: int
    last: int
    counts: Mapping[tuple[JobState, JobState], int]

    @property
    def text(self) -> str:
        totals: Counter[str] = Counter()
        for (before, after), count in self.counts.items():
            totals[_choose_wording(before, after).for_many] += count
        (first_label, first_count), *others = totals.most_common()
        parts = [f"{format_count(first_count, 'job')} {first_label}"]
        parts += [f"{count:,} {label}" for label, count in others]
        return f"applies {format_entry_range(self.first, self.last)}: {', '.join(parts)}"


def format_job(name: str, id: str, *, shows_id: bool) -> str:
    return f"{name} ({id})" if shows_id and name != id else name


def describe_change(change: JobChange, lease: ExpiredLease | None = None) -> str:
    """Return the words that follow a job's name, such as "is dead (attempt 3, its lease expired)"."""
    predicate = _choose_wording(change.before, change.after).for_one
    if change.worker is not None:
        predicate += f" by worker {change.worker} with token {change.log_index}"
    details = []
    if change.task is not None:
        details.append(f"task {change.task}")
    if change.attempt is not None and (change.attempt > 1 or change.cause in CAUSE_PHRASES):
        details.append(f"attempt {change.attempt}")
    if change.failure_kind in _FAILURE_KIND_PHRASES:
        details.append(_FAILURE_KIND_PHRASES[change.failure_kind])
    elif change.cause in CAUSE_PHRASES and not (lease and change.cause in LEASE_EXPIRY_CAUSES):
        details.append(CAUSE_PHRASES[change.cause])
    if lease is not None:
        expired = "expired without a renewal" if change.cause == "never_started" else "expired"
        details.append(f"the lease of worker {lease.worker} with token {lease.token} {expired}")
    return f"{predicate} ({', '.join(details)})" if details else predicate


class _Wording(NamedTuple):
    for_one: str
    for_many: str


def _choose_wording(before: JobState, after: JobState) -> _Wording:
    match after:
        case "waiting" | "scheduled" | "ready":
            return _choose_queued_wording(before, after)
        case "running" if before == "running":
            return _Wording("is asked to stop", "asked to stop")
        case "running":
            return _Wording("is claimed", "claimed")
        case "succeeded":
            return _Wording("has succeeded", "succeeded")
        case "dead":
            return _Wording("is dead", "dead")
        case "cancelled":
            return _Wording("is cancelled", "cancelled")
        case "":
            return _Wording("is removed", "removed")
        case _:
            assert_never(after)


def _choose_queued_wording(before: JobState, after: JobState) -> _Wording:
    """Choose the words for a job that has yet to run after the change."""
    match before:
        case "" if after == "waiting":
            return _Wording("is submitted and waits for other jobs", "submitted with dependencies")
        case "" if after == "scheduled":
            return _Wording("is submitted and scheduled for later", "submitted for later")
        case "":
            return _Wording("is submitted", "submitted")
        case "running" if after == "scheduled":
            return _Wording("is scheduled for a retry", "to be retried")
        case "running":
            return _Wording("is returned to the queue", "returned to the queue")
        case "waiting" if after != "waiting":
            return _Wording("no longer waits for other jobs", "no longer waiting")
        case "scheduled" if after == "ready":
            return _Wording("is due", "due")
        case "waiting" | "scheduled" | "ready":
            return _Wording("is edited", "edited")
        case "succeeded" | "dead" | "cancelled":
            return _Wording("is retried on request", "retried on request")
        case _:
            assert_never(before)
