"""What a worker needs of its queue, and how it rides out an outage."""

import logging
import threading
import time
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final, Protocol, TypeAlias

from glassraft.errors import GlassraftError

LOG: Final = logging.getLogger("glassraft.worker")

RETRY_FIRST_S: Final = 0.2
RETRY_LONGEST_S: Final = 5.0


Queues: TypeAlias = Sequence[str] | Mapping[str, int]
"""Names in the order in which they are served, or a weight for each."""


class Queue(Protocol):
    """client.JobQueue, as far as workers use it. Any of a worker's threads may call.

    `about` is what the worker tells of itself to whoever lists workers.
    """

    def take(
        self,
        worker: str,
        queues: Queues,
        count: int,
        *,
        lease: float,
        wait: float,
        about: Mapping[str, Any],
    ) -> Sequence[dict[str, Any]]:
        """Leases up to `count` jobs, waiting up to `wait` seconds for the first.

        What it returns has an attribute `is_quiet`: whether the worker is to take no more for now.
        """

    def extend(
        self, worker: str, items: Iterable[Sequence[Any]], *, lease: float, about: Mapping[str, Any]
    ) -> Sequence[Mapping[str, Any]]:
        """Keeps the leases of (job, token), or (job, token, fraction, note), alive.

        An answer for each, with "ok", and "cancel_requested" where it is to stop.
        """

    def complete_many(self, items: Iterable[Sequence[Any]]) -> Sequence[Mapping[str, Any]]:
        """The attempts (job, token, result, submit) succeeded, and the jobs in `submit` come to be with it."""

    def fail_many(self, items: Iterable[Sequence[Any]]) -> Sequence[Mapping[str, Any]]:
        """The attempts (job, token, error, traceback, retry) failed."""

    def release_many(self, items: Iterable[Sequence[Any]]) -> Sequence[Mapping[str, Any]]:
        """Gives the jobs (job, token, delay, reason, task_is_unknown, cancels_itself) back."""

    def tell_unknown(self, worker: str, tasks: Iterable[str], queue: str, task: str) -> Mapping[str, bool]:
        """The worker knows these tasks, and not `task`.

        `others`: another of this queue may know it. `at_once`: such a job is given back without a delay.
        """

    def tell_end(self, worker: str, life: str) -> None:
        """The worker ends, and need not be listed any longer."""


class Retry:
    """Waits longer and longer between tries, and says once what is wrong and once that it is over."""

    def __init__(self, trouble: str, hurry: threading.Event) -> None:
        self._trouble = trouble
        self._hurry = hurry
        self._delay_s = RETRY_FIRST_S
        self._failed = False

    def wait(self, error: GlassraftError) -> None:
        """It failed: wait before the next try, but not for long once somebody is in a hurry."""
        if not self._failed:
            LOG.warning("%s, trying again: %s", self._trouble, error)
        self._failed = True
        if self._hurry.wait(self._delay_s):
            time.sleep(RETRY_FIRST_S)
        self._delay_s = min(self._delay_s * 2, RETRY_LONGEST_S)

    def succeeded(self) -> None:
        """It worked."""
        if self._failed:
            LOG.info("the cluster answers again")
        self._failed = False
        self._delay_s = RETRY_FIRST_S
