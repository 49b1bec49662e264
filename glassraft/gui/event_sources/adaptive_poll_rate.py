"""The policy for how often the GUI polls nodes: continuously, or at a low rate to save CPU time under load.

Following a busy cluster costs a third of a core. If the nodes share the window's host and no core is free, that
slows them down. The window then updates every two seconds for as long as all events are routine and the user is
idle. No events are lost, so any point in time can still be replayed. `routine_batches.py` reads the
events in this mode.

A lower priority would not help: on a small host, any process that uses a third of a core slows clients by a fifth.
Drawing accounts for half of the window's share.
"""

import math
import os
import threading
import time
from collections.abc import Collection
from typing import Final

from glassraft.gui.event_sources.base import wall_clock
from glassraft.util.host_port import is_loopback

LOW_RATE_REDRAW_INTERVAL_S: Final = 2.0

LOW_RATE_POLL_INTERVAL_S: Final = LOW_RATE_REDRAW_INTERVAL_S / 4
"""Seconds between low-rate polls: short, so that kills show soon and the nodes' small event buffers do not wrap."""

FULL_RATE_POLLING_DURATION_S: Final = 10.0
"""Seconds for which the GUI polls at full rate after user input or an unusual event, such as a vote."""

BUSY_CLUSTER_EVENT_BYTES_PER_S: Final = 400_000
"""Total event data rate above which a cluster counts as busy: about 150 commits per second on three nodes."""

DATA_RATE_SMOOTHING_TIME_S: Final = 1.0

WALL_CLOCK_JUMP_TOLERANCE_S: Final = 0.05
"""Largest change of the system clock, in seconds, at which low-rate polling can skip correcting timestamps."""


def has_too_few_cpus(hosts: Collection[str]) -> bool:
    """Return whether all nodes run on this host, with less than one CPU each for them, a client and the GUI."""
    processors = os.process_cpu_count() or 1
    return all(map(is_loopback, hosts)) and processors < len(hosts) + 2


class PollPolicy:
    """Decides whether a window polls the nodes at full rate or at a low rate. Shared with the polling threads."""

    def __init__(self, *, allow_low_rate: bool) -> None:
        self.allow_low_rate = allow_low_rate
        self._rates: dict[int, tuple[float, float]] = {}
        """For each node, its event data rate in bytes per second and the wall-clock time of that estimate."""
        self._is_busy = False
        self._wakeup = threading.Condition()
        self.request_full_rate_polling()

    def request_full_rate_polling(self) -> None:
        """Poll at full rate for the next `FULL_RATE_POLLING_DURATION_S` seconds, waking any sleeping pollers."""
        with self._wakeup:
            self._full_rate_until = wall_clock() + FULL_RATE_POLLING_DURATION_S
            self._wakeup.notify_all()

    def sleep(self, seconds: float) -> None:
        """Sleep for `seconds` or until full-rate polling resumes, without waking up and using the nodes' CPU time."""
        with self._wakeup:
            self._wakeup.wait_for(lambda: wall_clock() < self._full_rate_until, seconds)

    def record_event_bytes(self, node: int, size: int) -> None:
        """Update a node's data rate with the `size` bytes of events that it wrote since the previous poll."""
        now = wall_clock()
        rate, since = self._rates.get(node, (0.0, now))
        if now > since:
            rate += (size / (now - since) - rate) * -math.expm1((since - now) / DATA_RATE_SMOOTHING_TIME_S)
        self._rates[node] = rate, now
        was_busy = self._is_busy
        self._is_busy = sum(rate for rate, _ in list(self._rates.values())) > BUSY_CLUSTER_EVENT_BYTES_PER_S
        # Hysteresis: a load near the threshold would make the display flicker.
        if was_busy and not self._is_busy:
            self.request_full_rate_polling()

    def align_timestamp_if_polling_slowly(
        self, timestamp: float, interval_s: float = LOW_RATE_REDRAW_INTERVAL_S
    ) -> float | None:
        """Round `timestamp` down to a multiple of `interval_s` during low-rate polling. Return None at full rate."""
        now = wall_clock()
        is_allowed = (
            self.allow_low_rate
            and now >= self._full_rate_until
            and abs(time.time() - now) < WALL_CLOCK_JUMP_TOLERANCE_S
        )
        return timestamp - timestamp % interval_s if is_allowed and self._is_busy else None
