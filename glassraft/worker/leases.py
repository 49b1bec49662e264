"""Keeps the leases of what runs: from a thread of its own, in one call for all that are due, with their progress."""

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
"""New progress brings a job's next Extend forward, to so long after the last: each is an entry of the log."""


class Leases:
    """One worker's."""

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
        """`keeper`: where jobs run in threads, which may keep this one from running."""
        self._queue = queue
        self._holding = holding
        self._worker = worker
        self._lease_s = lease_s
        self._about = about
        self._ended = ended
        self._keeper = keeper

    def tell_of(self, attempts: Sequence[Attempt]) -> None:
        """Tell the queue that these begin; where that cannot be told, they do not."""
        now = time.monotonic()
        try:
            self._extend(attempts, now)
        except GlassraftError:
            for attempt in attempts:
                attempt.end(Ending.NOT_TOLD, now)

    def run(self) -> None:
        """Extends until the worker has ended."""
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
                attempt.tell_to_stop()  # it may look; its lease ends soon if it does not
            attempt.extended_at, attempt.extend_at = now, now + attempt.extend_every_s
            attempt.told = told


def _is_due(attempt: Attempt, now: float) -> bool:
    if now >= attempt.extend_at:
        return True
    return now >= attempt.extended_at + PROGRESS_EVERY_S and attempt.progress() != attempt.told


class TimeLimits:
    """Ends what runs longer than it may, also while no node answers; and what was ended and does not end."""

    FORCE_AFTER_S: Final = 5.0
    """How long an async task may take to end once it is cancelled, before its process is ended."""

    def __init__(self, holding: Holding, ended: threading.Event) -> None:
        self._holding = holding
        self._ended = ended

    def run(self) -> None:
        """Looks until the worker has ended."""
        while not self._ended.wait(LOOK_EVERY_S):
            now = time.monotonic()
            for attempt in self._holding.all():
                if now >= attempt.overdue_at:
                    attempt.end(Ending.TIMED_OUT, now)
                if now >= attempt.ended_at + self.FORCE_AFTER_S:
                    attempt.force()
