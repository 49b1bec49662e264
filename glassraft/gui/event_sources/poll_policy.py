"""When a window follows each event, and when it only glances at its cluster, every two seconds.

To follow a busy cluster takes a third of a core. Where the nodes run on the window's own machine, which has none to
spare, that is taken from them. So there it glances for as long as nothing but routine passes and nobody has a hand on
it. Nothing is lost by that: any moment can be seen again. Next: skimming.py, what is read at a glance.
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
"""Nodes are asked more often: they remember some thousand events, and a kill is to be seen soon."""

ATTENDS_S: Final = 10.0
"""So long each event is followed after a key, a move of the pointer, or anything that is no routine."""

BUSY_BYTES_PER_S: Final = 400_000
"""Of all nodes' events: some 150 commits a second on three nodes."""

AVERAGED_S: Final = 1.0

CLOCK_SET_S: Final = 0.05
"""Once this machine's clock was set by more, events have to be set right one by one (arrivals.py)."""


def is_crowded(hosts: Collection[str]) -> bool:
    """Whether these nodes run here, with fewer processors than one for each, for a client and for the window."""
    processors = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
    return all(map(is_here, hosts)) and processors < len(hosts) + 2


def is_here(host: str) -> bool:
    """Whether it is this machine for sure: no name is looked up."""
    with suppress(ValueError):
        return ip_address(host).is_loopback
    return host == "localhost"


class Attention:
    """One window's, for its own thread and those that poll. Times by the wall clock, seconds."""

    def __init__(self, *, may_glance: bool) -> None:
        self.may_glance = may_glance
        self._rates: dict[int, tuple[float, float]] = {}
        """By node: how many bytes of events it writes a second, and when that was known."""
        self._is_busy = False
        self._roused = threading.Condition()
        self.attend()

    def attend(self) -> None:
        """Follow each event for a while."""
        with self._roused:
            self._attends_until = wall_clock() + ATTENDS_S
            self._roused.notify_all()

    def doze(self, seconds: float) -> None:
        """Wait so long, or until each event is to be followed: whoever wakes takes a processor from a node."""
        with self._roused:
            self._roused.wait_for(lambda: wall_clock() < self._attends_until, seconds)

    def came(self, node: int, size: int) -> None:
        """So many bytes of events are what this node wrote since it was asked last."""
        now = wall_clock()
        rate, since = self._rates.get(node, (0.0, now))
        if now > since:
            rate += (size / (now - since) - rate) * -math.expm1((since - now) / AVERAGED_S)
        self._rates[node] = rate, now
        was_busy = self._is_busy
        self._is_busy = sum(rate for rate, _ in list(self._rates.values())) > BUSY_BYTES_PER_S
        if was_busy and not self._is_busy:  # or a load that is near the limit would make the picture flicker
            self.attend()

    def glance(self, moment: float, every_s: float = GLANCE_S) -> float | None:
        """The last moment up to this one at which the window looks; None where it follows each event."""
        now = wall_clock()
        may = self.may_glance and now >= self._attends_until and abs(time.time() - now) < CLOCK_SET_S
        return moment - moment % every_s if may and self._is_busy else None
