"""The settings of a worker's core."""

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Any, Final, NamedTuple

from glassraft.attempts.attempt_outcome import AttemptOutcome

LEASE_S: Final = 30.0
SHUTDOWN_GRACE_PERIOD_S: Final = 25.0
"""Seconds that a stopping worker lets jobs finish. Kubernetes kills a process after 30 s."""


class PoolKind(StrEnum):
    """A kind of job process. The value names its jobs in the log."""

    SYNC = "sync jobs"
    ASYNC = "async jobs"
    SUSPECT_ASYNC = "suspect async jobs"
    EXTERNAL = "jobs"
    """Dask or the application's own executor, which counts as one process."""

    @property
    def is_shared(self) -> bool:
        """Whether one process runs any number of jobs at a time."""
        return self is not PoolKind.SYNC


class ProcessId(NamedTuple):
    pool: PoolKind
    number: int


@dataclass
class PoolSettings:
    """The tasks that run in one kind of process, and the number of such processes that start before any job."""

    kind: PoolKind
    tasks: Collection[str]
    initial_size: int = 0


@dataclass
class WorkerSettings:
    """The arguments of `Worker` on which decisions depend, and the abilities of its executor and its queue client."""

    name: str
    tasks: Collection[str]
    slots: int
    lease_s: float = LEASE_S
    grace_s: float = SHUTDOWN_GRACE_PERIOD_S
    prefetch: int | None = None
    can_kill: bool = True
    can_lend_slots: bool = True
    """Whether the executor can run an extra job in place of one that is waiting for other jobs."""
    may_retry_after_timeout: Callable[[str, AttemptOutcome], bool] = lambda task, done: True
    pools: Sequence[PoolSettings] = ()
    """The executor's kinds of processes. A task that is in no pool runs in a thread, which is always ready."""
    max_attempts: Mapping[str, int] = field(default_factory=dict)
    """The `max_attempts` that tasks declare, by task name."""
    options: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    """The other declared options that a worker can supply, in wire format, by task name."""
    is_burst: bool = False
    """Whether the worker stops once no job is ready."""
