"""The queue interface that a worker depends on, and the backoff that it uses during an outage."""

import logging
import threading
import time
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final, Protocol, TypeAlias

from glassraft.api_types import ClaimedJob, JobActionResult, LeaseRenewal, UnknownTaskAdvice
from glassraft.errors import DamagedQueue, GlassraftError

LOGGER: Final = logging.getLogger("glassraft.worker")

MIN_RETRY_DELAY_S: Final = 0.2
MAX_RETRY_DELAY_S: Final = 5.0


QueueNamesOrWeights: TypeAlias = Sequence[str] | Mapping[str, int]
"""Queue names in order of priority, or a mapping from queue names to weights."""


class WorkerQueueClient(Protocol):
    """The subset of `JobQueue` that a worker uses. Implementations must be thread-safe.

    The `about` parameters carry the worker's details for the leader's worker list.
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


class RetryBackoff:
    """Exponential backoff for calls to the cluster, which logs the first failure and the recovery once each."""

    def __init__(self, failure_message: str, urgent: threading.Event) -> None:
        self._failure_message = failure_message
        self._urgent = urgent
        self._delay_s = MIN_RETRY_DELAY_S
        self._failed = False

    def wait(self, error: GlassraftError) -> None:
        """Sleep before the next retry after `error`. The sleep is short once the `urgent` event is set.

        Raise `DamagedQueue` again instead, which stops the worker, because no retry can succeed.
        """
        if isinstance(error, DamagedQueue):
            raise error
        if not self._failed:
            LOGGER.warning("%s, retrying: %s", self._failure_message, error)
        self._failed = True
        if self._urgent.wait(self._delay_s):
            time.sleep(MIN_RETRY_DELAY_S)
        self._delay_s = min(self._delay_s * 2, MAX_RETRY_DELAY_S)

    def reset(self) -> None:
        """Reset the delay after a successful call, and log the recovery if earlier calls failed."""
        if self._failed:
            LOGGER.info("the cluster is responding again")
        self._failed = False
        self._delay_s = MIN_RETRY_DELAY_S
