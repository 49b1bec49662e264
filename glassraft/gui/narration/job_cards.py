"""The statements of the queue panel and the Jobs tab: one job's card, and the number of jobs in some states."""

from dataclasses import dataclass
from typing import Final, Literal, NamedTuple, assert_never

from glassraft.events.job_changes import FAILURE_CAUSES, JobState
from glassraft.gui.model.attempt_facts import name_owner
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.model.recent_jobs import RecentJob
from glassraft.gui.statements.worker_statements import describe_payments
from glassraft.jobqueue.states import FINISHED_STATES
from glassraft.narration.job_statements import CAUSE_PHRASES
from glassraft.narration.statement import Statement

CardStyle = Literal["plain", "active", "held", "troubled", "dead", "cancelled"]

SHORT_NAMES_BY_PAYMENT_TASK: Final = {"demo_payment": "payment", "demo_idempotent_payment": "idempotent"}
"""A card has room only for the start of a task's name, which these two sample tasks share."""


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
    worker: str | None = None
    """The worker that holds the job's lease."""
    payment_count: int | None = None
    """The number of payments that a sample task has last reported for the job."""
    follows_failure: bool = False
    """Whether the latest attempt that did not succeed ended with a failure report."""

    @property
    def short_task(self) -> str:
        return SHORT_NAMES_BY_PAYMENT_TASK.get(self.task, self.task)

    @property
    def payments(self) -> str:
        return "" if self.payment_count is None else describe_payments(self.payment_count)

    @property
    def title(self) -> str:
        return f"job {self.name}"

    @property
    def appearance(self) -> Appearance:
        has_overpaid = (self.payment_count or 0) > 1
        match self.state:
            case "waiting":
                return Appearance("held", "blocked", "waits for other jobs")
            case "scheduled" | "ready":
                return self._queued_appearance
            case "running":
                return Appearance("troubled" if has_overpaid else "active", note=self._attempt_note)
            case "succeeded":
                return Appearance("troubled" if has_overpaid else "plain", note=self._attempt_note)
            case "dead":
                return Appearance("dead", "dead", self._explanation)
            case "cancelled":
                return Appearance("cancelled", "cancelled", self._explanation)
            case "":
                return Appearance("cancelled", "removed")
            case _:
                assert_never(self.state)

    @property
    def _attempt_note(self) -> str:
        """A later attempt, and the task if the payments have taken its place."""
        attempt = f"attempt {self.attempt}" if self.attempt and self.attempt > 1 else ""
        if attempt and self.follows_failure:
            attempt += ", after a failure"
        return _join(self._distinct_task if self.payments else "", attempt)

    @property
    def _distinct_task(self) -> str:
        """The task, unless the job is named after it, as in a script."""
        return "" if self.task == self.name else self.short_task

    @property
    def _queued_appearance(self) -> Appearance:
        if self.cause in FAILURE_CAUSES - {"lease_expired"}:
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
        status = self.appearance.status
        if self.payments:
            return _join(self.worker or status, self.payments), self.payments
        if status:
            return (f"{status}: {self.result}" if self.result else status,)
        if self.state == "succeeded":
            return (f"result: {self.result}", f"→ {self.result}") if self.result else ("succeeded",)
        duration = f"{self.duration_s:.0f} s" if self.state == "running" and self.duration_s is not None else ""
        if self.worker is None:
            return (_join(self.short_task, duration),)
        return _join(self.worker, self._distinct_task, duration), _join(self.worker, self._distinct_task)

    @property
    def text(self) -> str:
        return _join(self.title, self.details[0], self.appearance.note)

    @property
    def owner_and_payments(self) -> str:
        """The words after the job's state in a list, such as "on w2 · paid twice"."""
        return _join(f"on {self.worker}" if self.worker else "", self.payments)


def _join(*parts: str) -> str:
    return " · ".join(filter(None, parts))


def make_job_card(model: ClusterModel, job: RecentJob, now: float | None) -> JobCard:
    """Return a job's card. `now` is None if the window's time is not that of a running cluster."""
    is_finished = job.state in FINISHED_STATES
    cause = job.cause if is_finished else job.interruption
    start, end = (job.submitted_at, job.finished_at) if is_finished else (job.entered_at, now)
    duration_s = None if start is None or end is None else max(0.0, end - start)
    payment = model.workers.payments.get(job.id)
    return JobCard(
        job.id,
        job.name,
        job.task,
        job.state,
        job.attempt,
        cause,
        job.result,
        duration_s,
        worker=name_owner(model, job),
        payment_count=None if payment is None else payment.count,
        follows_failure=job.setback is not None and not job.setback.is_expiry,
    )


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
