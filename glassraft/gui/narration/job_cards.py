"""The statements of the queue panel and the Jobs tab: one job's card, and the number of jobs in some states."""

from dataclasses import dataclass
from typing import Literal, NamedTuple, assert_never

from glassraft.events.job_changes import FAILURE_CAUSES, JobState
from glassraft.gui.model.recent_jobs import RecentJob
from glassraft.jobqueue.states import FINISHED_STATES
from glassraft.narration.job_statements import CAUSE_PHRASES
from glassraft.narration.statement import Statement

CardStyle = Literal["plain", "active", "held", "troubled", "dead", "cancelled"]


class Appearance(NamedTuple):
    """The look of a job's card. An ordinary job has neither a `status`, such as "failed", nor a `note` on why."""

    style: CardStyle
    status: str = ""
    note: str = ""


@dataclass(frozen=True, slots=True)
class JobCard(Statement):
    """A job's state. `task` and `result` are "" if they are unknown."""

    id: str
    name: str
    task: str
    state: JobState
    attempt: int | None
    """The number of the running or latest attempt, or 0 before the first."""
    cause: str | None
    """The cause that finished the job, or that returned it from a worker to the queue."""
    result: str
    duration_s: float | None
    """The time from submission to the end for a finished job, and otherwise the time in its state."""

    @property
    def title(self) -> str:
        return f"job {self.name}"

    @property
    def appearance(self) -> Appearance:
        later_attempt = f"attempt {self.attempt}" if self.attempt and self.attempt > 1 else ""
        match self.state:
            case "waiting":
                return Appearance("held", "blocked", "waits for other jobs")
            case "scheduled" | "ready":
                return self._queued_appearance
            case "running":
                return Appearance("active", note=later_attempt)
            case "succeeded":
                return Appearance("plain", note=later_attempt)
            case "dead":
                return Appearance("dead", "dead", self._explanation)
            case "cancelled":
                return Appearance("cancelled", "cancelled", self._explanation)
            case "":
                return Appearance("cancelled", "removed")
            case _:
                assert_never(self.state)

    @property
    def _queued_appearance(self) -> Appearance:
        if self.cause in FAILURE_CAUSES:
            return Appearance("troubled", "failed", self._explanation)
        if self.cause or self.attempt:
            return Appearance("troubled", "to retry", self._explanation)
        if self.state == "scheduled":
            return Appearance("held", "delayed", "is not due yet")
        return Appearance("plain")

    @property
    def _explanation(self) -> str:
        """The attempt and the kind of cause, as far as they are known."""
        parts = []
        if self.attempt:
            parts.append(f"attempt {self.attempt}" if self.cause in FAILURE_CAUSES else f"after attempt {self.attempt}")
        if self.cause in CAUSE_PHRASES:
            parts.append(CAUSE_PHRASES[self.cause])
        return ": ".join(parts)

    @property
    def details(self) -> tuple[str, ...]:
        """The possible texts after the title, longest first."""
        if status := self.appearance.status:
            return (f"{status}: {self.result}" if self.result else status,)
        if self.state == "succeeded":
            return (f"result: {self.result}", f"→ {self.result}") if self.result else ("succeeded",)
        if self.state == "running" and self.duration_s is not None:
            return (" · ".join(filter(None, (self.task, f"{self.duration_s:.0f} s"))),)
        return (self.task,)

    @property
    def text(self) -> str:
        return " · ".join(filter(None, (self.title, self.details[0], self.appearance.note)))


def make_job_card(job: RecentJob, now: float | None) -> JobCard:
    """Return a job's card. `now` is None if the window's time is not that of a running cluster."""
    is_finished = job.state in FINISHED_STATES
    cause = job.cause if is_finished else job.interruption
    start, end = (job.submitted_at, job.finished_at) if is_finished else (job.entered_at, now)
    duration_s = None if start is None or end is None else max(0.0, end - start)
    return JobCard(job.id, job.name, job.task, job.state, job.attempt, cause, job.result, duration_s)


@dataclass(frozen=True, slots=True)
class JobCount(Statement):
    """The number of jobs that are in any of `states`, which `label` names."""

    label: str
    states: tuple[JobState, ...]
    count: int | None
    dead_count: int = 0
    """The number of dead jobs among them, if the label would hide those."""

    @property
    def text(self) -> str:
        if self.count is None:
            return self.label
        dead = f" ({self.dead_count:,} dead)" if self.dead_count else ""
        return f"{self.label}: {self.count:,}{dead}"


def format_duration(seconds: float) -> str:
    """Format a duration for display, for example "3.2 ms", "0.42 s", "12 s" or "4 min"."""
    if seconds < 0.1:
        return f"{max(seconds, 0) * 1000:.1f} ms"
    if seconds < 10:
        return f"{seconds:.2f} s" if seconds < 1 else f"{seconds:.1f} s"
    if seconds < 120:
        return f"{seconds:.0f} s"
    return f"{seconds / 60:.0f} min" if seconds < 7200 else f"{seconds / 3600:.0f} h"
