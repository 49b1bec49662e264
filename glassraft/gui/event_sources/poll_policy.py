"""The choice between following every event and low-rate polling, which updates the window every two seconds.

Following a busy cluster costs a third of a core. If the nodes share the window's host and no core is free, that
slows them down. The window then polls at a low rate for as long as all events are routine and the user is idle.
No events are lost, so any point in time can still be replayed. `fast_scan.py` reads the events in this mode.
"""

import math
import os
import threading
import time
from collections.abc import Collection
from contextlib import suppress
from ipaddress import ip_address
from typing import Final

from glassraft.gui.event_sources.base import wall_clock

GLANCE_S: Final = 2.0

SKIM_S: Final = GLANCE_S / 4
"""Seconds between low-rate polls. Shorter than a frame: nodes retain only a few thousand events, and kills must show.
"""

ATTENDS_S: Final = 10.0
"""Seconds for which every event is followed after a key press, a pointer movement or a non-routine event."""

BUSY_BYTES_PER_S: Final = 400_000
"""Total event data rate above which a cluster counts as busy: about 150 commits per second on three nodes."""

AVERAGED_S: Final = 1.0

CLOCK_SET_S: Final = 0.05
"""Maximum adjustment of the system clock in low-rate mode. Beyond it, each event's timestamp must be corrected."""


def is_crowded(hosts: Collection[str]) -> bool:
    """Return whether all nodes are local and there are too few CPUs for one per node, a client and the window."""
    processors = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
    return all(map(is_here, hosts)) and processors < len(hosts) + 2


def is_here(host: str) -> bool:
    """Return whether `host` is "localhost" or a loopback address. Other names are not resolved."""
    with suppress(ValueError):
        return ip_address(host).is_loopback
    return host == "localhost"


class Attention:
    """Selects full-rate or low-rate polling for one window. Shared by the window's thread and the polling threads."""

    def __init__(self, *, may_glance: bool) -> None:
        self.may_glance = may_glance
        self._rates: dict[int, tuple[float, float]] = {}
        """For each node, its event data rate in bytes per second and the wall-clock time of that estimate."""
        self._is_busy = False
        self._roused = threading.Condition()
        self.attend()

    def attend(self) -> None:
        """Follow every event for the next `FULL_RATE_DURATION_S` seconds."""
        with self._roused:
            self._attends_until = wall_clock() + ATTENDS_S
            self._roused.notify_all()

    def doze(self, seconds: float) -> None:
        """Sleep for `seconds` or until full-rate polling resumes. Needless wake-ups would take CPU time from the
        nodes.
        """
        with self._roused:
            self._roused.wait_for(lambda: wall_clock() < self._attends_until, seconds)

    def came(self, node: int, size: int) -> None:
        """Update a node's data rate with the `size` bytes of events that it wrote since the previous poll."""
        now = wall_clock()
        rate, since = self._rates.get(node, (0.0, now))
        if now > since:
            rate += (size / (now - since) - rate) * -math.expm1((since - now) / AVERAGED_S)
        self._rates[node] = rate, now
        was_busy = self._is_busy
        self._is_busy = sum(rate for rate, _ in list(self._rates.values())) > BUSY_BYTES_PER_S
        # Hysteresis: a load near the threshold would make the display flicker.
        if was_busy and not self._is_busy:
            self.attend()

    def glance(self, moment: float, every_s: float = GLANCE_S) -> float | None:
        """Round `timestamp` down to a multiple of `interval_s` during low-rate polling. Return None at full rate."""
        now = wall_clock()
        may = self.may_glance and now >= self._attends_until and abs(time.time() - now) < CLOCK_SET_S
        return moment - moment % every_s if may and self._is_busy else None
