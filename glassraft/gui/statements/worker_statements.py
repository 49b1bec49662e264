"""The statements about workers, leases, fencing tokens and the payments of the sample tasks.

Workers and jobs have their short names. A worker that the window does not know is None.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final, Literal

from glassraft.gui.statements.past_statements import PastEvent
from glassraft.narration.statement import Statement

WorkerChangeKind = Literal["kill", "exit", "pause", "resume", "restart"]

CHANGE_PHRASES: Final[Mapping[WorkerChangeKind, str]] = {
    "kill": "was killed",
    "exit": "exited",
    "pause": "was paused",
    "resume": "was resumed",
    "restart": "was restarted",
}

_CHANGE_CONSEQUENCES: Final[Mapping[WorkerChangeKind, str]] = {
    "kill": "It is not a node, so Raft is unaffected.",
    "exit": "It is not a node, so Raft is unaffected.",
    "pause": "It claims and renews nothing until it is resumed.",
    "resume": "It continues where it stopped.",
    "restart": "It remembers none of its earlier jobs.",
}

_REQUEST_VERBS: Final = {"Complete": "complete", "Fail": "fail", "Release": "release", "Extend": "renew"}


def describe_payments(count: int) -> str:
    """Return "paid once", "paid twice" or, for example, "paid 3 times"."""
    return {1: "paid once", 2: "paid twice"}.get(count, f"paid {count:,} times")


@dataclass(frozen=True, slots=True)
class PastWorkerChange(PastEvent):
    """A change of a worker's process. It concerns no node, so `node` is 0."""

    worker: str
    kind: WorkerChangeKind

    @property
    def text(self) -> str:
        return f"Worker {self.worker} {CHANGE_PHRASES[self.kind]}."


@dataclass(frozen=True, slots=True)
class WorkerNews(Statement):
    change: PastWorkerChange

    @property
    def text(self) -> str:
        return f"{self.change.text} {_CHANGE_CONSEQUENCES[self.change.kind]}"


@dataclass(frozen=True, slots=True)
class LeaseDraining(Statement):
    """A worker no longer renews the leases of `job_count` jobs, of which `job` is the oldest."""

    worker: str
    cause: WorkerChangeKind
    job: str
    job_count: int

    @property
    def text(self) -> str:
        leases = f"lease on job {self.job}" if self.job_count == 1 else f"leases on {self.job_count:,} jobs"
        start = f"Worker {self.worker} {CHANGE_PHRASES[self.cause]}, so it no longer renews its {leases}."
        end = "the lease to expire" if self.job_count == 1 else "the leases to expire"
        return f"{start} The nodes cannot tell a dead worker from a slow one, so they wait for {end}."


@dataclass(frozen=True, slots=True)
class LeaseTimeStopped(Statement):
    """Jobs are leased, but no leader can commit. `job` names the job if the window knows of only one."""

    job: str | None
    has_leader: bool

    @property
    def text(self) -> str:
        lack = "a majority" if self.has_leader else "a leader"
        lease = "no lease can expire" if self.job is None else f"job {self.job}'s lease cannot expire"
        return f"Lease time stops without {lack}, so {lease}."


@dataclass(frozen=True, slots=True)
class LeaseLost(Statement):
    """The entry at `log_index` has expired a job's lease, and the job waits for its next claim."""

    job: str
    worker: str | None
    log_index: int

    @property
    def text(self) -> str:
        start = f"{self.worker or 'A worker'} did not renew its lease on job {self.job} in time"
        return f"{start}, so entry {self.log_index} expired it on every node. The job waits to run again."


@dataclass(frozen=True, slots=True)
class JobMoved(Statement):
    """A job was claimed again after the entry at `log_index` had expired its lease."""

    job: str
    old_worker: str | None
    log_index: int
    worker: str | None
    token: int
    is_done: bool

    @property
    def text(self) -> str:
        start = f"{self.old_worker or 'A worker'} stopped renewing job {self.job}'s lease"
        action = "ran the job again and finished it" if self.is_done else "runs the job again"
        rerun = f"{self.worker or 'A worker'} {action}, with the higher token {self.token}."
        return f"{start}, so entry {self.log_index} expired it. {rerun}"


@dataclass(frozen=True, slots=True)
class JobRetried(Statement):
    """A job is running again, or has succeeded, after its worker reported the failure of `failed_attempt`."""

    job: str
    failed_attempt: int
    attempt: int
    worker: str | None
    is_done: bool

    @property
    def text(self) -> str:
        start = f"Job {self.job} failed in attempt {self.failed_attempt}, so the queue retried it."
        if self.is_done:
            return f"{start} Attempt {self.attempt} succeeded."
        return f"{start} {self.worker or 'A worker'} runs attempt {self.attempt}."


@dataclass(frozen=True, slots=True)
class WorkerFenced(Statement):
    """The entry at `log_index` had a worker's `operation` with a stale `token`. A later claim has `new_token`."""

    log_index: int
    operation: str
    job: str
    worker: str | None
    token: int
    has_expired: bool
    """Whether the lease of that token is known to have expired."""
    new_token: int | None
    new_worker: str | None

    @property
    def request(self) -> str:
        return f"{_REQUEST_VERBS.get(self.operation, 'change')} job {self.job} with token {self.token}"

    @property
    def text(self) -> str:
        reasons = ["its lease had expired"] if self.has_expired else []
        if self.new_token is not None:
            reasons.append(f"{self.new_worker or 'a worker'} had claimed the job with token {self.new_token}")
        reason = ", and ".join(reasons) or "that token was not valid"
        start = f"{self.worker or 'A worker'} is fenced off"
        return f"{start}: it tried to {self.request}, but {reason}. The request was rejected."


@dataclass(frozen=True, slots=True)
class PastRejection(PastEvent):
    fact: WorkerFenced

    @property
    def text(self) -> str:
        fact = self.fact
        reason = "was not valid" if fact.new_token is None else f"is older than {fact.new_token}"
        request = "renewal of" if fact.operation == "Extend" else "report on"
        return f"{fact.worker or 'A worker'}'s {request} job {fact.job} was rejected: token {fact.token} {reason}."


@dataclass(frozen=True, slots=True)
class PaymentMade(Statement):
    """A running job has made its first payment."""

    job: str
    worker: str

    @property
    def text(self) -> str:
        start = f"Job {self.job} has paid once, but {self.worker} has not finished it."
        return f"{start} If that worker dies now, the job can run again from the start."


@dataclass(frozen=True, slots=True)
class PaymentRepeated(Statement):
    """A job ran again after its lease had expired, and either paid again or skipped its payment."""

    job: str
    count: int
    is_skipped: bool
    attempt: int | None
    """None if it is unknown, or if the lost run did not count as an attempt."""

    @property
    def text(self) -> str:
        start = f"Job {self.job} {describe_payments(self.count)}. Its lease expired after a payment, so it ran again"
        run = "that run" if self.attempt is None else f"attempt {self.attempt}"
        if self.is_skipped:
            return f"{start}, but {run} found the payment and skipped it: the task is idempotent."
        return f"{start}, and {run} paid again: the task is not idempotent."


@dataclass(frozen=True, slots=True)
class PaymentsCompared(Statement):
    repeated: PaymentRepeated
    skipped: PaymentRepeated

    @property
    def text(self) -> str:
        one, other = self.repeated.job, self.skipped.job
        start = f"Jobs {one} and {other} ran again after their leases expired."
        return f"{start} Job {one} paid again. Job {other} found its payment and skipped it: its task is idempotent."


@dataclass(frozen=True, slots=True)
class JobsShared(Statement):
    """Several workers hold leases, or have just claimed jobs."""

    worker_count: int

    @property
    def text(self) -> str:
        start = f"{self.worker_count:,} workers share the jobs."
        return f"{start} Each claim is a log entry, so no job is leased to two of them at once."
