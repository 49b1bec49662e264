"""Time sources for an embedded queue: the system clock, and a manual clock for tests.

A cluster derives its time from its nodes' clocks instead, and that time cannot be moved.
"""

import time
from collections.abc import Callable

from glassraft.errors import BadArgument
from glassraft.tasks.times import Duration, duration_to_ms


class Clock:
    """The system clock, which is the default time source of an embedded queue."""

    runs = True
    """True if the clock advances automatically, and False if it advances only when a test moves it."""

    def now_ms(self) -> int:
        """Return the current time in milliseconds since the epoch."""
        return time.time_ns() // 1_000_000

    def watch(self, moved: Callable[[], None]) -> None:
        """Register a callback for when a test moves the clock. The system clock never calls it."""


class ManualClock(Clock):
    """A clock for tests that advances only when `move` is called. Pass it to `JobQueue.embedded`."""

    runs = False

    def __init__(self, start: float | None = None) -> None:
        """Create a stopped clock.

        Args:
            start: Initial time in seconds since the epoch, or None for the current time.
        """
        self._now_ms = super().now_ms() if start is None else round(start * 1_000)
        self._watchers: list[Callable[[], None]] = []

    def now_ms(self) -> int:
        """Return the clock's time in milliseconds since the epoch."""
        return self._now_ms

    def move(self, seconds: Duration) -> None:
        """Advance the clock.

        Before this method returns, each queue that uses the clock processes the delays, deadlines, job leases and
        schedules that have become due. It does not run jobs; use `glassraft.testing.drain` for that.

        Args:
            seconds: Seconds or another duration, such as `"1h"`.

        Raises:
            BadArgument: The duration is negative or invalid.
        """
        if isinstance(seconds, int | float) and seconds < 0:
            raise BadArgument(f"cannot move the clock back by {-seconds:g} s: it only moves forward")
        self._now_ms += duration_to_ms(seconds)
        for moved in self._watchers:
            moved()

    def watch(self, moved: Callable[[], None]) -> None:
        """Register a callback for clock changes.

        Args:
            moved: A function without parameters that is called after each `move`.
        """
        self._watchers.append(moved)
