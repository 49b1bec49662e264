"""The queue interface that a worker depends on, and its logger."""

import logging
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final, Protocol, TypeAlias

from glassraft.api_types import JobActionResult, UnknownTaskAdvice
from glassraft.client.job_claim_api import LeaseRenewals
from glassraft.client.worker_admin_api import ClaimedJobs
from glassraft.jobqueue.commands.records import ProgressReport

LOGGER: Final = logging.getLogger("glassraft.worker")

QueueNamesOrWeights: TypeAlias = Sequence[str] | Mapping[str, int]
"""Queue names in order of priority, or a mapping from queue names to weights."""

RunTimes: TypeAlias = Sequence[float | None]
ProgressReports: TypeAlias = Sequence[ProgressReport | None]


class WorkerQueueClient(Protocol):
    """The methods of `JobQueue` that a worker uses, as `JobQueue` documents them. They must be thread-safe."""

    def take(
        self,
        worker: str,
        queues: QueueNamesOrWeights,
        count: int,
        *,
        lease: float,
        wait: float,
        about: Mapping[str, Any],
        prefetch: int = ...,
        prefetch_bytes: int = ...,
        start: bool = ...,
        complete: Sequence[Sequence[Any]] = ...,
        run_times: RunTimes = ...,
        progress: ProgressReports = ...,
        max_attempts: Mapping[str, int] = ...,
        options: Mapping[str, Mapping[str, Any]] = ...,
    ) -> ClaimedJobs: ...

    def extend(
        self, worker: str, items: Iterable[Sequence[Any]], *, lease: float, about: Mapping[str, Any]
    ) -> LeaseRenewals: ...

    def complete_many(
        self, items: Iterable[Sequence[Any]], *, run_times: RunTimes = ..., progress: ProgressReports = ...
    ) -> Sequence[JobActionResult]: ...

    def fail_many(
        self, items: Iterable[Sequence[Any]], *, run_times: RunTimes = ..., progress: ProgressReports = ...
    ) -> Sequence[JobActionResult]: ...

    def release_many(
        self, items: Iterable[Sequence[Any]], *, run_times: RunTimes = ..., progress: ProgressReports = ...
    ) -> Sequence[JobActionResult]: ...

    def tell_unknown(self, worker: str, tasks: Iterable[str], queue: str, task: str) -> UnknownTaskAdvice: ...

    def tell_problem(self, worker: str, queues: Sequence[str], problem: str, *, about: Mapping[str, Any]) -> None: ...

    def tell_end(self, worker: str, life: str) -> None: ...
