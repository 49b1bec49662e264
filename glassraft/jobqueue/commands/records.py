"""The records of a worker's requests: a claim, a lease renewal, and the three outcomes of an attempt.

This is the only module that knows the positions of their fields in an RPC (docs/wire.md) and in a log entry. Both use
the same layout. Validation (commands.py) only normalises values: in the log, a result is JSON text and a fraction is
a number of thousandths.
"""

from collections.abc import Mapping, Sequence
from dataclasses import KW_ONLY, dataclass
from enum import Enum
from typing import Any, ClassVar, Final, Self

from glassraft.errors import BadArgument
from glassraft.jobqueue.validators import bool_validator

NON_RETRYABLE_COMPLETION_ERRORS: Final = ("bad_argument", "too_large", "batch_closed")
"""Faults in response to a job's success report that make the job dead, since a retry would be rejected too."""

type ProgressReport = tuple[float | None, str | None]
"""The fraction of a task's work that is done, and a note. A value of None leaves the stored one unchanged."""


@dataclass(slots=True)
class Claim:
    """A request for up to `count` ready jobs from `queues`, in that order (the Take command)."""

    worker: str
    queues: Sequence[str]
    count: int
    lease_ms: int
    prefetch: int = 0
    """Maximum number of extra jobs for the worker's buffer. Their arguments total at most `prefetch_bytes`."""
    prefetch_bytes: int = 0
    start: bool = False
    """Whether the claim records the starts of last attempts."""
    max_attempts: Mapping[str, int] | None = None
    """The `max_attempts` that the worker's tasks declare, by task name, for jobs that have none."""
    options: Mapping[str, Mapping[str, Any]] | None = None
    """The other options that they declare, by task name, for jobs in which those are open."""
    chosen: Sequence[str] | None = None
    """IDs of jobs whose tasks the worker knows. The leader appends them to the encoded claim; `to_wire` omits them."""

    @classmethod
    def from_wire(cls, arguments: Mapping[str, Any]) -> Self:
        """Read a command's arguments. A leader of a later release may have added some, which are ignored."""
        return cls(**{name: arguments[name] for name in arguments.keys() & cls.__dataclass_fields__})

    def to_wire(self) -> dict[str, Any]:
        arguments = {"worker": self.worker, "queues": self.queues, "count": self.count, "lease_ms": self.lease_ms}
        if self.prefetch:
            arguments |= {"prefetch": self.prefetch, "prefetch_bytes": self.prefetch_bytes}
        if self.start:
            arguments["start"] = True
        if self.max_attempts:
            arguments["max_attempts"] = self.max_attempts
        if self.options:
            arguments["options"] = self.options
        return arguments


@dataclass(slots=True)
class Renewal:
    """A request to extend the lease of a running job (an item of the Extend command)."""

    job: str
    token: int
    progress: ProgressReport | None = None
    max_attempts: int | None = None
    """The `max_attempts` that the job's task declares, for a job that has none."""
    options: Mapping[str, Any] | None = None
    """The other options that it declares, for a job in which those are open."""

    @classmethod
    def from_wire(cls, item: Sequence[Any]) -> Self:
        job, token, fraction, note, max_attempts, options, *_ = *item, None, None, None, None
        return cls(job, token, (fraction, note) if len(item) > 2 else None, max_attempts, options)

    def to_wire(self) -> list[Any]:
        if self.options:
            return [self.job, self.token, *(self.progress or (None, None)), self.max_attempts, self.options]
        if self.max_attempts is not None:
            return [self.job, self.token, *(self.progress or (None, None)), self.max_attempts]
        return [self.job, self.token, *(self.progress or ())]


@dataclass(slots=True)
class Outcome:
    """The end of an attempt, which is an item of the command `op`.

    The keyword-only fields are not part of the item. The command has a list for each, with one value per item.
    """

    op: ClassVar[str]
    job: str
    token: int
    _: KW_ONLY
    run_ms: int | None = None
    """Milliseconds for which the task ran, or None if that is unknown."""
    progress: ProgressReport | None = None
    """The task's last progress report. A cluster that is too old to store it accepts the outcome without it."""

    @classmethod
    def from_wire(cls, item: Sequence[Any]) -> Self:
        return cls(*item)

    def to_wire(self) -> list[Any]:
        raise NotImplementedError

    @classmethod
    def all_from_command(cls, arguments: Mapping[str, Any]) -> list[Self]:
        outcomes = [cls.from_wire(item) for item in arguments["items"]]
        for outcome, run_ms in zip(outcomes, arguments.get("run_ms", ()), strict=False):
            outcome.run_ms = run_ms
        for outcome, progress in zip(outcomes, arguments.get("progress", ()), strict=False):
            outcome.progress = progress and tuple(progress)
        return outcomes


@dataclass(slots=True)
class Completion(Outcome):
    """A successful attempt, and the follow-up jobs to submit atomically with it."""

    op = "Complete"
    result: Any
    submit: Sequence[Any] = ()

    def to_wire(self) -> list[Any]:
        item = [self.job, self.token, self.result]
        return [*item, self.submit] if self.submit else item


@dataclass(slots=True)
class Failure(Outcome):
    """A failed attempt. Unless `retry` is true, the job is dead even if it has attempts left."""

    op = "Fail"
    error: str
    traceback: str = ""
    retry: bool = True

    def to_wire(self) -> list[Any]:
        return [self.job, self.token, self.error, self.traceback, self.retry]


_FLAG_CHECKS: Final = tuple(map(bool_validator, ("task_is_unknown", "cancels_itself", "never_started", "lost")))


MAX_PENDING_CALLS: Final = 100


class ReleaseKind(Enum):
    """Why a worker releases a job. Each value is the flags with which the item ends, without trailing false ones."""

    ORDINARY = ()
    """The task snoozed or was interrupted, or another worker should run it."""
    UNKNOWN_TASK = (True,)
    CANCEL = (False, True)
    """The task cancels its own job."""
    CANCEL_UNKNOWN_TASK = (True, True)
    """The combination of the previous two, which the protocol allows but no worker sends."""
    NEVER_STARTED = (False, False, True)
    """The task was not called, so the claim is undone."""
    LOST = (False, False, False, True)
    """The job was running in a process that died with several jobs, and becomes suspect."""

    @classmethod
    def from_wire(cls, given: Sequence[Any]) -> Self:
        """Return the kind with these flags, or raise `BadArgument` if there is none."""
        flags = [check(flag) for check, flag in zip(_FLAG_CHECKS, given, strict=False)]
        while flags and not flags[-1]:
            flags.pop()
        try:
            return cls(tuple(flags))
        except ValueError:
            raise BadArgument("never_started and lost cannot be combined with another flag") from None

    @property
    def is_task_unknown(self) -> bool:
        return self in (ReleaseKind.UNKNOWN_TASK, ReleaseKind.CANCEL_UNKNOWN_TASK)

    @property
    def cancels_job(self) -> bool:
        return self in (ReleaseKind.CANCEL, ReleaseKind.CANCEL_UNKNOWN_TASK)


@dataclass(slots=True)
class Release(Outcome):
    """The return of a claimed job to its queue, which does not use up an attempt."""

    op = "Release"
    delay_ms: int = 0
    reason: str = ""
    kind: ReleaseKind = ReleaseKind.ORDINARY
    pending_calls: Sequence[int] = ()
    """Fingerprints of the follow-up jobs that the job must request again (attempts/pending_calls.py)."""

    @classmethod
    def from_wire(cls, item: Sequence[Any]) -> Self:
        fields: Sequence[Any] = item if len(item) > 3 else (*item, "")
        job, token, delay_ms, reason, *flags = fields
        return cls(job, token, delay_ms, reason, ReleaseKind.from_wire(flags), *flags[len(_FLAG_CHECKS) :])

    def to_wire(self) -> list[Any]:
        return [self.job, self.token, self.delay_ms, self.reason, *self.list_optional_fields()]

    def list_optional_fields(self) -> Sequence[Any]:
        flags = self.kind.value
        return (
            (*flags, *[False] * (len(_FLAG_CHECKS) - len(flags)), self.pending_calls) if self.pending_calls else flags
        )
