"""The attempts that a worker holds, from claiming a job until reporting its outcome.

Several threads may abort an attempt (on a timeout, a lost lease or shutdown) just as the task returns.
The first of these events wins.
"""

import threading
from collections.abc import Iterable, Mapping, Sequence
from enum import Enum
from typing import Any, Final, Protocol

from glassraft.tasks.job import Progress

NEVER: Final = float("inf")
FIRST_EXTEND_S: Final = 1.0
"""Seconds after an attempt starts until its first lease renewal, which shows the queue that it has started.

The renewal always precedes the job's timeout, so that an attempt that times out is counted.
"""
EXTEND_EVERY_S: Final = 10.0
"""Maximum seconds between lease renewals. The responses are how a worker learns of cancellations."""
LENT_AT_LEAST: Final = 32
"""Lower bound of the limit on lent slots. A job lends its slot while it waits for another job.

The limit is this or the slot count, whichever is larger. Each lent slot costs a process, and few are usually lent
because awaited jobs are claimed first. But waits can be nested, and a slot may be lent again before a waiting job
learns that its wait is over.
"""
STOPPING_EVERY_S: Final = 2.0
"""Seconds between lease renewals of a cancelled job, so that it is aborted soon after its lease expires."""


class Ending(Enum):
    """The reason why the worker aborted an attempt."""

    LEASE_LOST = "its lease is lost"
    WORKER_STOPS = "the worker stops"
    TIMED_OUT = "it ran too long"
    NOT_TOLD = "the queue could not be told that it begins"
    BESIDE_ANOTHER = "its process had to be ended for another job that ran in it"


class ExecutionHandle(Protocol):
    """Control over a running attempt, implemented by each executor. Methods are thread-safe and do not block."""

    def tell_to_stop(self) -> None:
        """Make `current_job().cancelled()` return True, and cancel the task if it is async."""

    def end(self) -> None:
        """Terminate the task if the executor can, because its outcome is not needed."""

    def force(self) -> None:
        """Terminate a task that has ignored `abort` for several seconds, even if that kills other jobs."""

    def progress(self) -> Progress | None:
        """Return the progress that the task last reported."""

    def is_waiting(self) -> bool:
        """Return True if the task is waiting for another job."""


class Attempt:
    """One attempt at a job that this worker has claimed and not yet reported."""

    def __init__(self, job: Mapping[str, Any], now: float, lease_s: float) -> None:
        """Track a claimed job. `lease_s` applies if the job specifies no lease. Times are monotonic seconds."""
        self._limit_s = NEVER if job["timeout_ms"] is None else job["timeout_ms"] / 1_000
        own_lease_ms = job.get("lease_ms")  # the queue prefers this to the lease that the worker requests
        self.job = job
        self.began_at = now
        own_lease_s = lease_s if own_lease_ms is None else own_lease_ms / 1_000
        self.extend_every_s = min(own_lease_s / 3, EXTEND_EVERY_S)
        self.extend_at = now + self.extend_every_s
        self._first_extend_s = min(FIRST_EXTEND_S, self.extend_every_s, self._limit_s / 2)
        self.extended_at = now
        self.overdue_at = NEVER
        self.ended_because: Ending | None = None
        self.ended_at = NEVER
        self.told: Progress | None = None
        """The progress that was last sent to the queue."""
        self._is_over = False
        self._is_to_stop = False
        self._reins: ExecutionHandle | None = None
        self._lock = threading.Lock()

    @property
    def is_last(self) -> bool:
        """Whether this is the job's last allowed attempt."""
        return bool(self.job["failures"] + 1 >= self.job["max_attempts"])

    @property
    def is_over(self) -> bool:
        """Whether the attempt's outcome is known, though possibly not yet reported."""
        return self._is_over

    @property
    def is_wanted(self) -> bool:
        """Whether the attempt is neither finished nor aborted, so that its lease must be renewed."""
        return not self._is_over and self.ended_because is None

    def progress(self) -> Progress | None:
        """Return the progress that the task last reported."""
        return self._reins.progress() if self._reins is not None else None

    def is_waiting(self) -> bool:
        """Return True if the task is running but waiting for another job."""
        return self._reins is not None and not self._is_over and self._reins.is_waiting()

    def begin(self, reins: ExecutionHandle, now: float) -> bool:
        """Mark the attempt as running and start its timeout. Return False if it is already aborted or finished."""
        with self._lock:
            if self._is_over or self.ended_because is not None:
                return False
            self._reins = reins
            self.extend_at = now + self._first_extend_s
            self.overdue_at = now + self._limit_s
            self.began_at = now
            if self._is_to_stop:
                reins.tell_to_stop()
            return True

    def tell_to_stop(self) -> None:
        """Ask the task to stop because its job was cancelled."""
        with self._lock:
            if self._is_to_stop or self._is_over:
                return
            self._is_to_stop = True
            self.extend_every_s = min(self.extend_every_s, STOPPING_EVERY_S)
            if self._reins is not None:
                self._reins.tell_to_stop()

    def end(self, why: Ending, now: float) -> None:
        """Abort the attempt, unless it has finished or is already being aborted."""
        with self._lock:
            if self._mark(why, now) and self._reins is not None:
                self._reins.end()

    def mark(self, why: Ending, now: float) -> None:
        """Record an abort reason without signalling the task, whose process is being killed anyway."""
        with self._lock:
            self._mark(why, now)

    def force(self) -> None:
        """Terminate the task even if that kills other jobs in the same process."""
        with self._lock:
            self.ended_at = NEVER  # prevents a second forced abort
            if not self._is_over and self._reins is not None:
                self._reins.force()

    def over(self) -> bool:
        """Mark the attempt as finished, after which its handle is not used. Return False if it already was."""
        with self._lock:
            first = not self._is_over
            self._is_over = True
            return first

    def _mark(self, why: Ending, now: float) -> bool:
        if self._is_over or self.ended_because is not None:
            return False
        self.ended_because, self.ended_at = why, now
        return True


class Holding:
    """The attempts that a worker holds: at most one per slot, not counting those that wait for other jobs."""

    def __init__(self, slots: int, *, lends: bool = False) -> None:
        """Create an empty set. With `lends_slots`, a waiting job lends its slot so that the awaited job can run."""
        self.slots = slots
        self._most_lent = max(slots, LENT_AT_LEAST) if lends else 0
        self._attempts: set[Attempt] = set()
        self._changed = threading.Condition()

    def wait_for_free(self, timeout_s: float) -> int:
        """Return the number of free slots, waiting up to `timeout_s` seconds if there are none."""
        with self._changed:
            self._changed.wait_for(self._free, timeout_s)
            return self._free()

    def all_wait(self) -> bool:
        """Return True if no slot is free and every held job is waiting for another job."""
        with self._changed:
            return not self._free() and all(attempt.is_waiting() for attempt in self._attempts)

    def _free(self) -> int:
        free = self.slots - len(self._attempts)
        if free <= 0 and self._most_lent:
            free += min(self._most_lent, sum([attempt.is_waiting() for attempt in self._attempts]))
        return max(0, free)

    def add(self, attempt: Attempt) -> None:
        with self._changed:
            self._attempts.add(attempt)

    def remove(self, attempts: Iterable[Attempt]) -> None:
        """Free the slots of attempts that have been reported or whose leases were lost."""
        with self._changed:
            self._attempts.difference_update(attempts)
            self._changed.notify_all()

    def all(self) -> Sequence[Attempt]:
        with self._changed:
            return tuple(self._attempts)

    def __len__(self) -> int:
        return len(self._attempts)
