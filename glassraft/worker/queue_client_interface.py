"""The queue interface that a worker depends on, and its logger."""

import logging
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final, Protocol, TypeAlias

from glassraft.api_types import ClaimedJob, JobActionResult, LeaseRenewal, UnknownTaskAdvice

LOGGER: Final = logging.getLogger("glassraft.worker")

QueueNamesOrWeights: TypeAlias = Sequence[str] | Mapping[str, int]
"""Queue names in order of priority, or a mapping from queue names to weights."""


class WorkerQueueClient(Protocol):
    """The subset of `JobQueue` that a worker uses. Implementations must be thread-safe.

    The `about` parameters carry the worker's details for the leader's worker list. If the object also has
    `tell_problem`, as `JobQueue` does, the worker reports job processes that do not start.
    """

    def take(
        self,
        worker: str,
        queues: QueueNamesOrWeights,
        count: int,
        *,
        lease: float,
        wait: float,
        about: Mapping[str, Any],
    ) -> Sequence[ClaimedJob]:
        """Claim up to `count` jobs, waiting up to `wait` seconds for the first.

        The result has an attribute `is_quiet`, which is true if the worker should stop claiming jobs for now.

        If the method also accepts `prefetch` and `prefetch_bytes`, as `JobQueue.take` does, the worker prefetches.
        The worker uses `start`, `complete` and `run_times` only if all methods accept them as those of `JobQueue` do.
        """

    def extend(
        self, worker: str, items: Iterable[Sequence[Any]], *, lease: float, about: Mapping[str, Any]
    ) -> Sequence[LeaseRenewal]:
        """Renew job leases, given as (job, token) or (job, token, fraction, note).

        Return one response per item, with the key "ok", and "cancel_requested" if the job should stop.
        """

    def complete_many(self, items: Iterable[Sequence[Any]]) -> Sequence[JobActionResult]:
        """Report successful attempts as (job, token, result, submit), where `submit` lists follow-up jobs."""

    def fail_many(self, items: Iterable[Sequence[Any]]) -> Sequence[JobActionResult]:
        """Report failed attempts as (job, token, error, traceback, retry)."""

    def release_many(self, items: Iterable[Sequence[Any]]) -> Sequence[JobActionResult]:
        """Return claimed jobs to the queue, given as (job, token, delay, reason, task_is_unknown, cancels_itself).

        The item of a prefetched job that never started has a seventh field, which is True.
        """

    def tell_unknown(self, worker: str, tasks: Iterable[str], queue: str, task: str) -> UnknownTaskAdvice:
        """Tell the leader that the worker claimed a job of the unknown `task`, and that it can run only `tasks`.

        In the response, `others` is true if another worker of `queue` may know the task, and `at_once` is true if
        the job should be released without a delay.
        """

    def tell_end(self, worker: str, life: str) -> None:
        """Remove a stopping worker from the leader's worker list. `life` is a random ID of this run of the worker."""
