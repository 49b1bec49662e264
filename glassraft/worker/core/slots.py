"""A worker's slots, and the buffer of prefetched jobs that wait for them.

The whole buffer is released if its claim took more than a second or a third of the lease, when the worker stops, and at
its next claim after it was asked to be quiet. A job that is late inside an executor or a blocked event loop does not
run either. Dask checks that with its own host's clock.
"""

import math
from collections import deque
from collections.abc import Iterable
from typing import Final

from glassraft.worker.core.actions import WARNING, Prepare, Step
from glassraft.worker.core.attempt import Attempt, Trigger
from glassraft.worker.core.prefetch_policy import HORIZON_S, PrefetchPolicy
from glassraft.worker.core.readiness import Readiness
from glassraft.worker.core.settings import WorkerSettings

MIN_EXTRA_SLOTS_FOR_WAITING_JOBS: Final = 32
"""Number of extra jobs that even a small worker may run in place of jobs that are waiting for other jobs.

The limit is this or the worker's concurrency, whichever is larger. Each extra job costs a process, and few are
usually needed because awaited jobs are claimed first. But waits can be nested, and another extra job may start
before a waiting job learns that its wait is over.
"""
DEADLOCK_WARNING_DELAY_S: Final = 5.0
"""Seconds for which all of a worker's jobs must wait for other jobs before the worker warns of a deadlock."""
DEADLOCK_WARNING_INTERVAL_S: Final = 600.0

_DEADLOCK_WARNING_MESSAGE: Final = (
    "possible deadlock: all %d running jobs are waiting for other jobs, and no slot is free to run those. Unless "
    "another worker runs them, increase this worker's concurrency, "
    "or use dependencies instead of waiting (after=..., chain, submit_on_success)"
)


class Slots:
    """The attempts that are in the executor or wait for it.

    Once the executor has an attempt, the slot stays occupied until the executor frees it, even if the job is released.
    """

    def __init__(self, settings: WorkerSettings, step: Step, readiness: Readiness) -> None:
        self.readiness = readiness
        self._step = step
        self._concurrency = settings.slots
        self._max_lent = max(settings.slots, MIN_EXTRA_SLOTS_FOR_WAITING_JOBS) if settings.can_lend_slots else 0
        self.policy = PrefetchPolicy(settings.slots, settings.prefetch)
        self._warn_of_deadlock_at = math.inf
        self.buffer: deque[Attempt] = deque()
        self.occupied: dict[Attempt, float] = {}
        """The time at which each attempt got its slot."""
        self.waiting: set[Attempt] = set()
        """The attempts whose tasks are waiting for other jobs, and so lend out their slots."""
        self.hung: set[Attempt] = set()
        """The timed-out attempts whose tasks cannot be killed. Each adds a slot, up to the limit for lent slots."""

    @property
    def _count(self) -> int:
        """The number of slots, including those that replace hung ones."""
        return self._concurrency + min(len(self.hung), self._max_lent)

    def assign(self, attempt: Attempt) -> None:
        attempt.apply(Trigger.ASSIGN)
        self.occupied[attempt] = self._step.now
        if pool := self.readiness.choose_pool(attempt):
            pool.add(attempt)
        else:
            self._step.emit(Prepare(attempt))

    def fill_from_buffer(self) -> None:
        """Assign the free slots. Lent slots are for the awaited jobs, because buffered jobs might wait as well."""
        while self.buffer and self.readiness.limit_free_slots(self._count - len(self.occupied)) > 0:
            self.assign(self.buffer.popleft())

    def free(self, attempt: Attempt) -> None:
        self.policy.record_run_time(self._step.now - self.occupied.pop(attempt))
        self.waiting.discard(attempt)
        self.hung.discard(attempt)
        if attempt.pool is not None:
            self.readiness.pools[attempt.pool].remove(attempt)

    def record_hung(self, attempt: Attempt) -> None:
        """Record that a task is still running after its timeout, and let another job have its place if possible."""
        self.hung.add(attempt)
        effect = "another job can start in its place" if len(self.hung) <= self._max_lent else "it keeps its slot"
        message = "is still running after its timeout and cannot be killed; %s (hung jobs in this worker: %d)"
        self._step.log_job(WARNING, attempt, message, effect, len(self.hung))

    def has_live_jobs(self) -> bool:
        """Return whether a job is buffered, or is in a slot and has not hung."""
        return bool(self.buffer) or len(self.occupied) > len(self.hung)

    def count_free(self) -> int:
        free = self._count - len(self.occupied)
        return free if free > 0 else max(0, free + min(len(self.waiting), self._max_lent))

    def count_jobs_to_prefetch(self, round_trip_s: float) -> int:
        if self.waiting:
            return 0  # The awaited job must not queue behind a buffer.
        slow_since = self._step.now - HORIZON_S
        slow = sum([since <= slow_since for since in self.occupied.values()])
        usable = self.readiness.limit_prefetching_slots(self._count) - slow
        return self.policy.count_jobs_to_claim(usable, len(self.buffer), round_trip_s)

    def record_waiting(self, attempts: Iterable[Attempt]) -> None:
        """Record which tasks are waiting for other jobs, and warn if they have blocked the whole worker for a while."""
        self.waiting = self.occupied.keys() & attempts
        if self.count_free() or len(self.waiting) < len(self.occupied):
            self._warn_of_deadlock_at = math.inf
        elif self._warn_of_deadlock_at == math.inf:
            self._warn_of_deadlock_at = self._step.now + DEADLOCK_WARNING_DELAY_S
        elif self._step.now >= self._warn_of_deadlock_at:
            self._step.log(WARNING, _DEADLOCK_WARNING_MESSAGE, len(self.waiting))
            self._warn_of_deadlock_at = self._step.now + DEADLOCK_WARNING_INTERVAL_S
