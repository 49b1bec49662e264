"""What a worker holds: attempts, from when a job is taken until its end is reported.

One job's attempt is told things by several threads (a time limit, a lost lease, a stopping worker) while the
task may end by itself: whatever comes first counts. Next: taking.py, which begins them; reporting.py, which
ends them.
"""

import threading
from collections.abc import Iterable, Mapping, Sequence
from enum import Enum
from typing import Any, Final, Protocol

from glassraft.tasks.job import Progress

NEVER: Final = float("inf")
FIRST_EXTEND_S: Final = 1.0
"""A job that still runs so long after it began is extended, which tells that it was started.

It is told before the job's time limit in any case: an attempt that is over then is to count.
"""
EXTEND_EVERY_S: Final = 10.0
"""At least so often, however long the lease is: that is how a worker learns that somebody cancelled the job."""
LENT_AT_LEAST: Final = 32
"""So many slots can be lent, or as many as there are. Far fewer are, since what is waited for comes first: a process
each. But jobs may wait for jobs that wait, and while one learns that its job is done, its slot may go to another."""
STOPPING_EVERY_S: Final = 2.0
"""One that was told to stop is extended so often, so that it is ended soon after its lease if it does not listen."""


class Ending(Enum):
    """Why an attempt is ended from outside."""

    LEASE_LOST = "its lease is lost"
    WORKER_STOPS = "the worker stops"
    TIMED_OUT = "it ran too long"
    NOT_TOLD = "the queue could not be told that it begins"
    BESIDE_ANOTHER = "its process had to be ended for another job that ran in it"


class ExecutionHandle(Protocol):
    """How a run is influenced from outside: another for each kind of executor. Any thread may call; none waits."""

    def tell_to_stop(self) -> None:
        """current_job().cancelled() is true from now on; an async task is cancelled, too."""

    def end(self) -> None:
        """Its outcome is wanted no more: end it, where that can be done."""

    def force(self) -> None:
        """It did not end for seconds: end it, whatever else that ends."""

    def progress(self) -> Progress | None:
        """What the task told last."""

    def is_waiting(self) -> bool:
        """Whether the task waits for another job."""


class Attempt:
    """One job that this worker runs, has yet to begin, or has yet to report."""

    def __init__(self, job: Mapping[str, Any], now: float, lease_s: float) -> None:
        """`lease_s` is for jobs without a lease of their own. `now` and all times here are monotonic seconds."""
        self._limit_s = NEVER if job["timeout_ms"] is None else job["timeout_ms"] / 1_000
        own_lease_ms = job.get("lease_ms")  # which the queue goes by, whatever its worker asks for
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
        """The progress that the queue knows of."""
        self._is_over = False
        self._is_to_stop = False
        self._reins: ExecutionHandle | None = None
        self._lock = threading.Lock()

    @property
    def is_last(self) -> bool:
        """Whether the job is not tried again if this one fails."""
        return bool(self.job["failures"] + 1 >= self.job["max_attempts"])

    @property
    def is_over(self) -> bool:
        """Whether it is known what came of it; reporting that may take a while."""
        return self._is_over

    @property
    def is_wanted(self) -> bool:
        """Whether it is to go on: its lease is kept."""
        return not self._is_over and self.ended_because is None

    def progress(self) -> Progress | None:
        """What the task told last."""
        return self._reins.progress() if self._reins is not None else None

    def is_waiting(self) -> bool:
        """Whether it does nothing but wait for another job."""
        return self._reins is not None and not self._is_over and self._reins.is_waiting()

    def begin(self, reins: ExecutionHandle, now: float) -> bool:
        """It begins to run; its time limit counts from now. False where it was ended before that."""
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
        """Somebody wants its job cancelled."""
        with self._lock:
            if self._is_to_stop or self._is_over:
                return
            self._is_to_stop = True
            self.extend_every_s = min(self.extend_every_s, STOPPING_EVERY_S)
            if self._reins is not None:
                self._reins.tell_to_stop()

    def end(self, why: Ending, now: float) -> None:
        """End it, unless it is over or being ended already."""
        with self._lock:
            if self._mark(why, now) and self._reins is not None:
                self._reins.end()

    def mark(self, why: Ending, now: float) -> None:
        """What runs it is being ended anyhow, for this reason."""
        with self._lock:
            self._mark(why, now)

    def force(self) -> None:
        """End it, whatever that takes."""
        with self._lock:
            self.ended_at = NEVER  # once
            if not self._is_over and self._reins is not None:
                self._reins.force()

    def over(self) -> bool:
        """It has ended; nothing is told to whatever ran it any more. False where that was known."""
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
    """All attempts of one worker: never more than it has slots, but for those that wait for other jobs."""

    def __init__(self, slots: int, *, lends: bool = False) -> None:
        """`lends`: one more can run while another waits for a job, which may be the very one."""
        self.slots = slots
        self._most_lent = max(slots, LENT_AT_LEAST) if lends else 0
        self._attempts: set[Attempt] = set()
        self._changed = threading.Condition()

    def wait_for_free(self, timeout_s: float) -> int:
        """How many slots are free; waits up to `timeout_s` seconds where none is."""
        with self._changed:
            self._changed.wait_for(self._free, timeout_s)
            return self._free()

    def all_wait(self) -> bool:
        """Whether every slot is held by a job that waits for another."""
        with self._changed:
            return not self._free() and all(attempt.is_waiting() for attempt in self._attempts)

    def _free(self) -> int:
        free = self.slots - len(self._attempts)
        if free <= 0 and self._most_lent:
            free += min(self._most_lent, sum([attempt.is_waiting() for attempt in self._attempts]))
        return max(0, free)

    def add(self, attempt: Attempt) -> None:
        """A job was taken."""
        with self._changed:
            self._attempts.add(attempt)

    def remove(self, attempts: Iterable[Attempt]) -> None:
        """They are reported, or no longer this worker's."""
        with self._changed:
            self._attempts.difference_update(attempts)
            self._changed.notify_all()

    def all(self) -> Sequence[Attempt]:
        """Those held now."""
        with self._changed:
            return tuple(self._attempts)

    def __len__(self) -> int:
        return len(self._attempts)
