"""The statements about workers and their attempts: a rejected token, a sample payment, and a worker's process."""

from dataclasses import dataclass
from typing import Final, Self, cast

from glassraft.events import records
from glassraft.events.job_changes import JobChange, JobState
from glassraft.narration.job_statements import ExpiredLease, JobChanged, format_job
from glassraft.narration.node_and_job_wording import name_job
from glassraft.narration.statement import Statement
from glassraft.util.plurals import format_count

_REQUEST_NOUNS: Final = {"Complete": "completion", "Fail": "failure report", "Release": "release", "Extend": "renewal"}

_PROCESS_PREDICATES: Final = {
    "start": "starts",
    "kill": "is killed",
    "exit": "exits",
    "pause": "is paused",
    "resume": "is resumed",
}


@dataclass(frozen=True, slots=True)
class AttemptStatement(Statement):
    """An effect of the entry `index` on one attempt of the job that is called `name`."""

    index: int
    job: str
    name: str
    shows_id: bool
    worker: str
    """The worker that had `token`, or "" if that is not known."""
    token: int
    others: int
    """The number of further such facts in the entry, which have no statement."""

    @property
    def _job_text(self) -> str:
        return f"job {format_job(self.name, self.job, shows_id=self.shows_id)}"


@dataclass(frozen=True, slots=True)
class TokenRejected(AttemptStatement):
    """The command `op` had no effect on the job, whose latest claim has `current_token`."""

    op: str
    current_token: int
    current_worker: str
    state: str

    @property
    def text(self) -> str:
        sender = f" by worker {self.worker}" if self.worker else ""
        request = f"the {_REQUEST_NOUNS[self.op]} of {self._job_text}{sender} with token {self.token}"
        others = f"; it rejects {format_count(self.others, 'more request')}" if self.others else ""
        return f"applies entry {self.index}: rejects {request}, because {self._reason}{others}"

    @property
    def _reason(self) -> str:
        if not self.state:
            return "the job does not exist"
        if self.token < self.current_token:
            return f"worker {self.current_worker} has since claimed it with token {self.current_token}"
        return "that attempt has ended" if self.token == self.current_token else "the job never had that token"


@dataclass(frozen=True, slots=True)
class PaymentReported(AttemptStatement):
    """A sample task reported that its ledger has `count` payments for the job."""

    count: int
    skipped: bool

    @property
    def text(self) -> str:
        payments = format_count(self.count, "payment")
        if self.skipped:
            fact = f"skipped its payment, because the ledger already has {payments} for it"
        else:
            fact = f"has paid, and the ledger now has {payments} for it"
        others = f"; the entry has {format_count(self.others, 'more such report')}" if self.others else ""
        reporter = f"worker {self.worker} with token {self.token}"
        return f"applies entry {self.index}: {reporter} reports that {self._job_text} {fact}{others}"


@dataclass(frozen=True, slots=True)
class WorkerChanged(Statement):
    """The launcher or a script acted on a worker, or the worker exited. The text has its own subject."""

    worker: str
    kind: str
    reason: str

    @classmethod
    def from_record(cls, event: records.WorkerProcess) -> Self:
        return cls(event.worker, event.kind, event.text)

    @property
    def text(self) -> str:
        text = f"worker {self.worker} {_PROCESS_PREDICATES[self.kind]}"
        return f"{text}: {self.reason}" if self.reason else text


def describe_attempt_event(event: records.AttemptEvent, cluster_id: str, *, shows_id: bool = True) -> Statement:
    index = event.index
    name = name_job(event.job, cluster_id, index)
    attempt = index, event.job, name, shows_id, event.worker, event.token, event.others
    match event:
        case records.Rejected():
            return TokenRejected(*attempt, event.op, event.current_token, event.current_worker, event.state)
        case records.Payment():
            return PaymentReported(*attempt, event.count, event.skipped)
        case records.LeaseExpired():
            change = JobChange(event.job, "running", cast(JobState, event.state), log_index=index)
            lease = ExpiredLease(event.worker, event.token)
            return JobChanged(index, index, change, name, shows_id=shows_id, lease=lease)
    raise TypeError(f"unknown event about an attempt: {event.event}")


class FirstReportFilter:
    """Selects the first report of each fact about an attempt. Every node writes one, and may again after a restart."""

    def __init__(self) -> None:
        self._index = 0
        self._reported: set[tuple[str, str, int]] = set()
        """The event name, job and token of the facts of the entry `_index`."""

    def is_first(self, event: records.AttemptEvent) -> bool:
        if event.index > self._index:
            self._index = event.index
            self._reported.clear()
        fact = event.event, event.job, event.token
        if event.index < self._index or fact in self._reported:
            return False
        self._reported.add(fact)
        return True
