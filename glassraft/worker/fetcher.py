"""The worker thread that claims jobs for free slots, using long polls at the leader."""

import threading
import time
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final

from glassraft.errors import GlassraftError
from glassraft.jobqueue.fields import LIMITS
from glassraft.worker.attempts import NEVER, Attempt, Holding
from glassraft.worker.queue_protocol import LOG, Queue, Queues, Retry

TAKE_WAIT_S: Final = 2.0
"""Seconds that a Take request waits for a job. A stopping worker must wait for its last request."""
QUIET_POLL_S: Final = 2.0
"""Seconds between polls by a quiet (paused) worker to learn whether it may claim jobs again."""
SLOT_WAIT_S: Final = 0.1
"""Seconds between checks for a slot that a job has lent while it waits for another job."""
STUCK_S: Final = 5.0
"""Seconds for which all held jobs must wait for other jobs before the worker warns of a deadlock."""
SAID_AGAIN_S: Final = 600.0

_STUCK: Final = (
    "all %d jobs that run here wait for other jobs, and no slot is left for those. Unless another worker runs them: "
    "give this one more slots, or let jobs come after one another instead (after=..., chain, submit_on_success)"
)


class Taking:
    """A loop that claims jobs for a worker's free slots."""

    def __init__(
        self,
        queue: Queue,
        holding: Holding,
        worker: str,
        queues: Queues,
        lease_s: float,
        about: Callable[[], Mapping[str, Any]],
        stopping: threading.Event,
    ) -> None:
        self._queue = queue
        self._holding = holding
        self._worker = worker
        self._queues = queues
        self._lease_s = lease_s
        self._about = about
        self._stopping = stopping
        self.is_quiet = False
        """Whether the leader has instructed this worker to stop claiming jobs for now."""
        self._stuck_at = NEVER

    def run(self, accept: Callable[[Sequence[Attempt]], None]) -> None:
        """Claim jobs until the worker stops, passing each batch of attempts to `accept`."""
        retry = Retry("cannot take jobs", self._stopping)
        while not self._stopping.is_set():
            free = self._holding.wait_for_free(SLOT_WAIT_S)
            if not free:
                self._look_whether_stuck()
                continue
            self._stuck_at = NEVER
            try:
                jobs = self._take(min(free, LIMITS.max_items))
            except GlassraftError as error:
                retry.wait(error)
                continue
            retry.succeeded()
            now = time.monotonic()
            attempts = [Attempt(job, now, self._lease_s) for job in jobs]
            for attempt in attempts:
                self._holding.add(attempt)
            if attempts:
                accept(attempts)
            if self.is_quiet and not jobs:
                self._stopping.wait(QUIET_POLL_S)

    def _look_whether_stuck(self) -> None:
        now = time.monotonic()
        if not self._holding.all_wait():
            self._stuck_at = NEVER
        elif self._stuck_at == NEVER:
            self._stuck_at = now + STUCK_S
        elif now >= self._stuck_at:
            LOG.warning(_STUCK, len(self._holding))
            self._stuck_at = now + SAID_AGAIN_S

    def _take(self, count: int) -> Sequence[Mapping[str, Any]]:
        taken = self._queue.take(
            self._worker, self._queues, count, lease=self._lease_s, wait=TAKE_WAIT_S, about=self._about()
        )
        is_quiet = getattr(taken, "is_quiet", False)
        if is_quiet != self.is_quiet:
            LOG.info("%s", "quiet: no more jobs are taken for now" if is_quiet else "jobs are taken again")
        self.is_quiet = is_quiet
        return taken
