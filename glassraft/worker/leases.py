"""The worker threads that renew job leases and enforce job timeouts."""

import threading
import time
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final

from glassraft.errors import GlassraftError
from glassraft.worker.attempts import Attempt, Ending, Holding
from glassraft.worker.lease_process import LeaseProcess
from glassraft.worker.queue_protocol import Queue, Retry

LOOK_EVERY_S: Final = 0.1
PROGRESS_EVERY_S: Final = 2.0
"""Minimum seconds between renewals triggered by new progress. Each renewal costs a Raft log entry."""


class Leases:
    """A loop that renews all of a worker's due job leases in one Extend request, along with their progress."""

    def __init__(
        self,
        queue: Queue,
        holding: Holding,
        worker: str,
        lease_s: float,
        about: Callable[[], Mapping[str, Any]],
        ended: threading.Event,
        keeper: LeaseProcess | None = None,
    ) -> None:
        """Create the renewer. `lease_process` is the fallback for jobs in threads, which can starve this loop."""
        self._queue = queue
        self._holding = holding
        self._worker = worker
        self._lease_s = lease_s
        self._about = about
        self._ended = ended
        self._keeper = keeper

    def tell_of(self, attempts: Sequence[Attempt]) -> None:
        """Report the start of attempts by renewing their leases, and abort them if the request fails."""
        now = time.monotonic()
        try:
            self._extend(attempts, now)
        except GlassraftError:
            for attempt in attempts:
                attempt.end(Ending.NOT_TOLD, now)

    def run(self) -> None:
        """Renew leases as they become due, until the worker has stopped."""
        retry = Retry("cannot extend leases", self._ended)
        while not self._ended.wait(LOOK_EVERY_S):
            if self._keeper is not None:
                self._keeper.tell()
            now = time.monotonic()
            due = [each for each in self._holding.all() if each.is_wanted and _is_due(each, now)]
            if not due:
                continue
            try:
                self._extend(due, now)
            except GlassraftError as error:
                retry.wait(error)
            else:
                retry.succeeded()

    def _extend(self, due: Sequence[Attempt], now: float) -> None:
        progress = [attempt.progress() for attempt in due]
        items = [
            (attempt.job["id"], attempt.job["token"], *(told or ()))
            for attempt, told in zip(due, progress, strict=True)
        ]
        answers = self._queue.extend(self._worker, items, lease=self._lease_s, about=self._about())
        for attempt, told, answer in zip(due, progress, answers, strict=True):
            if not answer["ok"]:
                attempt.end(Ending.LEASE_LOST, now)
            elif "cancel_requested" in answer:
                attempt.tell_to_stop()  # if the task ignores this, its lease expires soon
            attempt.extended_at, attempt.extend_at = now, now + attempt.extend_every_s
            attempt.told = told


def _is_due(attempt: Attempt, now: float) -> bool:
    if now >= attempt.extend_at:
        return True
    return now >= attempt.extended_at + PROGRESS_EVERY_S and attempt.progress() != attempt.told


class TimeLimits:
    """A loop that aborts timed-out attempts, even during an outage, and kills those that ignore an abort."""

    FORCE_AFTER_S: Final = 5.0
    """Seconds that a cancelled async task may take to finish before its process is killed."""

    def __init__(self, holding: Holding, ended: threading.Event) -> None:
        self._holding = holding
        self._ended = ended

    def run(self) -> None:
        """Check the attempts periodically until the worker has stopped."""
        while not self._ended.wait(LOOK_EVERY_S):
            now = time.monotonic()
            for attempt in self._holding.all():
                if now >= attempt.overdue_at:
                    attempt.end(Ending.TIMED_OUT, now)
                if now >= attempt.ended_at + self.FORCE_AFTER_S:
                    attempt.force()
