"""How a wait continues while the leader has no connection to spare, so that it fails only at its own timeout."""

import random
import time
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager, nullcontext, suppress
from typing import Final

from glassraft.api_types import JobOutcome
from glassraft.errors import NoQuorum
from glassraft.rpc.leader_search import ClusterBusy

MIN_BACKOFF_S: Final = 0.25
MAX_BACKOFF_S: Final = 4.0
CLOSE_CHECK_INTERVAL_S: Final = 1.0

_JITTER: Final = random.SystemRandom()  # The application may have seeded the global generator.


class BusyBackoff:
    """The pauses of one wait for jobs: the time that the leader asks for, plus a jittered exponential backoff."""

    def __init__(self, count_closes: Callable[[], int]) -> None:
        """Start a wait. `count_closes` returns how often the client has been closed."""
        self._count_closes = count_closes
        self._closes_at_last_poll = 0
        self._started_at = time.monotonic()
        self._backoff_s = MIN_BACKOFF_S
        self._resume_at = 0.0

    def poll_or_pause(self, poll: Callable[[], Sequence[JobOutcome]], wait_s: float) -> Sequence[JobOutcome]:
        """Return the outcomes of a long poll of `wait_s` seconds. During a pause, sleep for up to that long instead."""
        pause_s = self._resume_at - time.monotonic()
        if pause_s > 0:
            self._sleep(min(pause_s, wait_s))
            return ()
        self._closes_at_last_poll = self._count_closes()
        try:
            outcomes = poll()
        except ClusterBusy as busy:
            self._begin_pause(busy.retry_after_s)
            return ()
        self._backoff_s = MIN_BACKOFF_S
        return outcomes

    def _begin_pause(self, retry_after_s: float) -> None:
        now = time.monotonic()
        pause_s = min(retry_after_s, 2 * (now - self._started_at))  # A short job's result must not be long delayed.
        self._resume_at = now + pause_s + self._backoff_s * _JITTER.uniform(0.5, 1.0)
        self._backoff_s = min(2 * self._backoff_s, MAX_BACKOFF_S)

    def _sleep(self, seconds: float) -> None:
        """Sleep, but fail like a call in progress if the client is closed."""
        until = time.monotonic() + seconds
        while (remaining_s := until - time.monotonic()) > 0:
            time.sleep(min(remaining_s, CLOSE_CHECK_INTERVAL_S))
            if self._count_closes() != self._closes_at_last_poll:
                raise NoQuorum("the client was closed; nothing was read")


def skip_poll_if_busy(*, is_last: bool) -> AbstractContextManager[None]:
    """Return a context for one poll of a batch or bulk operation. Only the last poll raises `ClusterBusy`."""
    return nullcontext() if is_last else suppress(ClusterBusy)
