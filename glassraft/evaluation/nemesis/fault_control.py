"""What a test node is told of its clock and its disk: a small file, which it reads again all the time."""

import json
import os
import time
from pathlib import Path
from typing import Final, Literal, NamedTuple

GIB: Final = 1024**3
LOOK_EVERY_S: Final = 0.02

Failure = Literal["", "full", "fsync"]


class Conditions(NamedTuple):
    """How a node's machine is. As it begins, all is well."""

    ahead_ms: int = 0
    """Its wall clock is so much ahead of the right time."""
    rate: float = 1.0
    """Its clocks show so many seconds in one."""
    free_bytes: int = 100 * GIB
    failure: Failure = ""
    """Writes find the disk full, or cannot be synced."""


WELL: Final = Conditions()


def tell(path: Path, conditions: Conditions) -> None:
    """From now on the node is under these: it reads them whole, or the ones before."""
    new = path.with_suffix(".new")
    new.write_text(json.dumps(conditions), encoding="utf-8")
    os.replace(new, path)


class Control:
    """The node's side of the file. Any thread may ask."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._look_at = 0.0
        self._conditions = WELL

    @property
    def conditions(self) -> Conditions:
        """As they are now; where there is no file, all is well."""
        now = time.monotonic()
        if now >= self._look_at:
            self._look_at = now + LOOK_EVERY_S
            if self._path.exists():
                self._conditions = Conditions(*json.loads(self._path.read_text(encoding="utf-8")))
        return self._conditions


class SkewedClock:
    """A node's clocks, as its conditions have them. They never jump but by `ahead_ms`."""

    def __init__(self, control: Control) -> None:
        self._control = control
        self._rate = 1.0
        self._gained_s = 0.0
        """By how much it has gone too fast until `_since`."""
        self._since = time.monotonic()

    def monotonic(self) -> float:
        """Seconds, at the rate that this clock has."""
        return time.monotonic() + self._gained()

    def wall_ms(self) -> int:
        """What it takes for UTC, in whole milliseconds."""
        return int((time.time() + self._gained()) * 1000) + self._control.conditions.ahead_ms

    def _gained(self) -> float:
        now, rate = time.monotonic(), self._control.conditions.rate
        gained_s = self._gained_s + (now - self._since) * (self._rate - 1)
        if rate != self._rate:
            self._rate, self._gained_s, self._since = rate, gained_s, now
        return gained_s
