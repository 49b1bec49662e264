"""The outputs of `WorkerCore.step`. At most one claim, one renewal and one report are in flight at a time."""

import math
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from enum import Enum, auto
from typing import Any, Final

from glassraft.jobqueue.commands.records import Outcome, Renewal
from glassraft.worker.core.attempt import Attempt
from glassraft.worker.core.settings import ProcessId

# These are the levels of the `logging` module, which the core does not import.
INFO: Final = 20
WARNING: Final = 30
ERROR: Final = 40


class Action:
    """Something that a worker must do."""


@dataclass
class Log(Action):
    level: int
    template: str
    arguments: Sequence[object]


# For the queue


@dataclass
class SendClaim(Action):
    """Claim jobs as `JobQueue.take` does, and respond with `Claimed` or `ClaimFailed`."""

    count: int
    prefetch: int
    wait_s: float
    start: bool
    completions: Sequence[Outcome]
    max_attempts: Mapping[str, int]
    options: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)


@dataclass
class SendRenewals(Action):
    """Extend leases, and respond with `Renewed` or `RenewalFailed`."""

    renewals: Sequence[Renewal]


@dataclass
class SendOutcomes(Action):
    """Report outcomes of one type, and respond with `Reported` or `ReportFailed`."""

    outcomes: Sequence[Outcome]


@dataclass
class SendKnownTasks(Action):
    """Report the tasks that the worker can run, and ask about `task`. Respond with `Advised`, even after an error."""

    known: Collection[str]
    queue: str
    task: str


@dataclass
class SendProblem(Action):
    """Report why job processes do not start, or "" if they start again. Respond with `ProblemSent` in any case."""

    problem: str


# For the executor


class Signal(Enum):
    """A notice to a task that has started, or a way to end it."""

    WORKER_STOPPING = auto()
    CANCEL = auto()
    DROP_IF_QUEUED = auto()
    """Remove the job from the queue of an external executor, unless it is already running."""
    TIME_OUT = auto()
    ABORT = auto()
    KILL = auto()


@dataclass
class StartProcess(Action):
    """Start a job process, and respond with `ProcessReady` or `ProcessFailed`."""

    process: ProcessId


@dataclass
class AbandonStart(Action):
    """Kill a process that is starting. If it has only just reported `ProcessReady`, let it exit without a job."""

    process: ProcessId


@dataclass
class Prepare(Action):
    """Pass the attempt to a thread or to a ready process of its pool, and respond with `Prepared`."""

    attempt: Attempt


@dataclass
class AnswerStart(Action):
    """If `may_start` is true, deliver the signals and call the task. In either case, respond with `Ended`."""

    attempt: Attempt
    may_start: bool
    signals: Sequence[Signal] = ()


@dataclass
class SendSignal(Action):
    """Deliver a signal, unless the task has ended."""

    attempt: Attempt
    signal: Signal


class Poll(Action):
    """Read the status of the running tasks, and respond with `Polled` at once."""


class Step:
    """The time of the current step and its results, which the parts of the core share."""

    def __init__(self) -> None:
        self.begin(-math.inf)

    def begin(self, now: float) -> None:
        self.now = now
        self.actions: list[Action] = []
        self.wake_at = math.inf

    def emit(self, action: Action) -> None:
        self.actions.append(action)

    def log(self, level: int, template: str, *arguments: object) -> None:
        self.emit(Log(level, template, arguments))

    def log_job(self, level: int, attempt: Attempt, template: str, *arguments: object) -> None:
        self.log(level, f"%s %s {template}", attempt.job["id"], attempt.job["task"], *arguments)

    def request_tick(self, time: float) -> None:
        self.wake_at = min(self.wake_at, time)

    def has_reached(self, time: float) -> bool:
        """Return whether this time has come. If it has not, request a `Tick` for it."""
        if self.now < time < self.wake_at:
            self.wake_at = time
        return self.now >= time
