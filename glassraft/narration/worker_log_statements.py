"""The sentences of a worker's log, launcher-wN.log. Like the nodes' logs, it has no arguments, results or errors."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

from glassraft.jobqueue.states import FINISHED_STATES
from glassraft.narration.statement import Statement
from glassraft.util.plurals import format_count

_REPORTED_ENDING_BY_OPERATION: Final[Mapping[str, str]] = {
    "Complete": "as done",
    "Fail": "as failed",
    "Release": "as released",
}


@dataclass(frozen=True, slots=True)
class WorkerStarted(Statement):
    worker: str
    pid: int
    slots: int

    @property
    def text(self) -> str:
        return f"{self.worker} starts as process {self.pid}, and runs {format_count(self.slots, 'job')} at a time"


@dataclass(frozen=True, slots=True)
class WorkerStopped(Statement):
    worker: str

    @property
    def text(self) -> str:
        return f"{self.worker} shuts down"


@dataclass(frozen=True, slots=True)
class WorkerClaimed(Statement):
    worker: str
    job: str
    task: str
    token: int
    attempt: int

    @property
    def text(self) -> str:
        return f"{self.worker} claims job {self.job} ({self.task}) with token {self.token}, for attempt {self.attempt}"


@dataclass(frozen=True, slots=True)
class WorkerReported(Statement):
    """An outcome that the cluster has accepted. `state` is the job's state afterwards, or "" if it is unknown."""

    worker: str
    job: str
    token: int
    operation: str
    state: str

    @property
    def text(self) -> str:
        ending = _REPORTED_ENDING_BY_OPERATION[self.operation]
        report = f"{self.worker} reports job {self.job} {ending} with token {self.token}"
        if self.state in FINISHED_STATES:
            return f"{report}, and its state is now {self.state}"
        return f"{report}, and it will run again" if self.state else report


@dataclass(frozen=True, slots=True)
class WorkerRejected(Statement):
    """A rejected renewal ("Extend") or outcome. `why` is the name of the fault."""

    worker: str
    job: str
    token: int
    operation: str
    why: str

    @property
    def text(self) -> str:
        if self.operation == "Extend":
            request, effect = f"renewal of job {self.job}", "it stops the task"
        else:
            request = f"report of job {self.job} {_REPORTED_ENDING_BY_OPERATION[self.operation]}"
            effect = "the report has no effect"
        rejection = f"the leader rejects {self.worker}'s {request}"
        if self.why != "stale_token":
            return f"{rejection} with token {self.token} ({self.why})"
        return f"{rejection}: token {self.token} is stale, so {self.worker} has lost the lease, and {effect}"


@dataclass(frozen=True, slots=True)
class WorkerRequestFailed(Statement):
    """A request that ended with an error. `error` is the exception's class, or the name of the fault."""

    worker: str
    purpose: str
    error: str

    @property
    def text(self) -> str:
        return f"{self.worker} cannot {self.purpose} ({self.error})"
