"""The processes of a pool that have not finished starting, and the rule that replaces hung ones.

A hung start looks exactly like a start hook that needs minutes. The pool therefore never gives up on a start only
because of its age. It starts one *spare* process next to the oldest start, and keeps whichever finishes first.

The other becomes *surplus*. It may still finish, because its hook may hold a lock or be halfway through a migration.
"""

import math
from collections.abc import Callable
from typing import Final

from glassraft.worker.core.actions import WARNING, AbandonStart, Step
from glassraft.worker.core.attempt import MAX_START_DELAY_S
from glassraft.worker.core.settings import PoolKind, ProcessId

HUNG_START_S: Final = 30.0
"""Seconds after which a start appears hung, unless the last successful one took over half as long."""
MAX_SLOW_START_DELAY_S: Final = 600.0
"""Maximum seconds between retries while a start is unfinished, and for which a surplus start may continue."""


class PendingStarts:
    """The unfinished starts of one pool. Its length counts neither the spare nor the surplus starts."""

    def __init__(self, kind: PoolKind, step: Step) -> None:
        self._kind = kind
        self._step = step
        self._began_at: dict[ProcessId, float] = {}
        """The time at which each start began, earliest first."""
        self._last_duration_s: float | None = None
        self._spare: ProcessId | None = None
        self._spare_began_at: float | None = None
        """The time at which the oldest start got its latest spare, or None if it has had none."""
        self.surplus: dict[ProcessId, float] = {}
        """The starts for which the pool no longer waits, and the time at which each became surplus."""

    def __len__(self) -> int:
        return len(self._began_at)

    @property
    def oldest_began_at(self) -> float:
        return next(iter(self._began_at.values()), math.inf)

    @property
    def has_hung_start(self) -> bool:
        return self._spare_began_at is not None

    @property
    def hung_after_s(self) -> float:
        return max(HUNG_START_S, 2 * (self._last_duration_s or 0.0))

    def are_all_unusually_slow(self) -> bool:
        """Return whether a new start would probably finish before all of these."""
        if self._last_duration_s is None:
            return False
        newest_age_s = self._step.now - max(self._began_at.values())
        return newest_age_s > max(MAX_START_DELAY_S, 2 * self._last_duration_s)

    def add(self, process: ProcessId) -> None:
        self._began_at.pop(process, None)  # A repeated report moves it to the end.
        self._began_at[process] = self._step.now

    def start_spare_if_due(self, start_process: Callable[[], ProcessId]) -> None:
        if not self._step.has_reached(self._find_spare_time()):
            return
        message = "a process for %s has not finished starting in %.0f s, so the worker also tries a new one"
        self._step.log(WARNING, message, self._kind.value, self._step.now - self.oldest_began_at)
        if self._spare is not None:
            self._step.emit(AbandonStart(self._spare))
        self._spare = start_process()
        self._spare_began_at = self._step.now
        self._step.request_tick(self._find_spare_time())

    def _find_spare_time(self) -> float:
        """Return the time at which the next spare starts. Each spare gets twice as long as the one before it."""
        if self._spare_began_at is None:
            return self.oldest_began_at + self.hung_after_s
        earlier_delays_s = self._spare_began_at - self.oldest_began_at
        return self._spare_began_at + min(earlier_delays_s + HUNG_START_S, MAX_SLOW_START_DELAY_S)

    def kill_overdue_surplus(self) -> None:
        for process, since in list(self.surplus.items()):
            if self._step.has_reached(since + MAX_SLOW_START_DELAY_S):
                del self.surplus[process]
                self._step.log(WARNING, "the worker kills a process for %s whose start is hung", self._kind.value)
                self._step.emit(AbandonStart(process))

    def on_ready(self, process: ProcessId, *, has_empty_slot: bool) -> bool:
        """Record a successful start. Return False if the pool no longer wants the process."""
        if process in self.surplus and (has_empty_slot or self._began_at):
            del self.surplus[process]
            if not has_empty_slot:  # It has overtaken a later start, whose slot it takes.
                newest = next(reversed(self._began_at))
                self._remove(newest)
                self.surplus[newest] = self._step.now
            return True
        began_at = self._replace_overtaken_starts() if process == self._spare else self._remove(process)
        if began_at is None:
            self._step.emit(AbandonStart(process))
            return False
        self._last_duration_s = self._step.now - began_at
        return True

    def on_failed(self, process: ProcessId, reason: str) -> bool:
        """Record a failed start, and return whether it counts as a failure of the pool.

        The spare's failure does not, because the slow start may hold a lock, a port or memory that the spare needed.
        """
        if process == self._spare:
            self._spare = None
            self._step.log(WARNING, "the new process for %s did not start either: %s", self._kind.value, reason)
        return self._remove(process) is not None

    def _remove(self, process: ProcessId) -> float | None:
        """Forget a start, and return the time at which it began, or None if it is not pending."""
        if process == next(iter(self._began_at), None):
            if self._spare is not None:
                self.surplus[self._spare] = self._step.now
            self._spare = None
            self._spare_began_at = None
        self.surplus.pop(process, None)
        return self._began_at.pop(process, None)

    def _replace_overtaken_starts(self) -> float:
        """Stop waiting for the starts that were already overdue when the spare began, and return that time."""
        spare_began_at = self._spare_began_at
        assert spare_began_at is not None
        self._spare = None
        self._spare_began_at = None
        hung = [process for process, at in self._began_at.items() if at + MAX_START_DELAY_S < spare_began_at]
        message = "the new process for %s is ready, and the slower ones (%d) have %.0f s to finish starting"
        self._step.log(WARNING, message, self._kind.value, len(hung), MAX_SLOW_START_DELAY_S)
        for process in hung:
            del self._began_at[process]
            self.surplus[process] = self._step.now
        return spare_began_at
