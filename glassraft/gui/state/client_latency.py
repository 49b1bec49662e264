"""What clients saw of the cluster over time: how long their commands took, and when they were not served.

Only commands count, which go through the log: a stale read is answered by any node, also while nobody leads.
Next: scene/strip.py draws them under the nodes' lanes.
"""

import math
from bisect import bisect_left
from dataclasses import dataclass
from typing import Final

from glassraft.events import Event

SLOT_S: Final = 0.1
SLOTS_KEPT: Final = 36_000
"""Those of the last hour."""

OUTAGES_KEPT: Final = 1000

ASKS_AGAIN_S: Final = 2.0
"""A client that is refused asks again sooner; after so long nobody is waiting any more."""

NOT_SERVED: Final = frozenset(
    ("not_leader", "no_quorum", "outcome_unknown", "timeout", "busy", "shutting_down")
)
"""Faults that say nothing of the call, and that another node or a later moment may serve it."""


@dataclass(slots=True)
class Outage:
    """From the first refusal until a command was answered again (wall clock, seconds), or to the last refusal."""

    start: float
    end: float
    is_over: bool = False


class Calls:
    """Told of every `answer`, in order of time."""

    def __init__(self) -> None:
        self.outages: list[Outage] = []
        self._slots: list[tuple[int, float]] = []
        """By SLOT_S of time: its number, and the slowest answer, milliseconds."""

    def __bool__(self) -> bool:
        return bool(self._slots or self.outages)

    def take(self, event: Event, at: float) -> None:
        """A call was answered at that moment."""
        ms, outcome = event["ms"], event["outcome"]
        if outcome == "ok" and "index" in event:
            self._served(at, ms)
        elif outcome in NOT_SERVED:
            self._refused(at, ms / 1000)

    def _served(self, at: float, ms: float) -> None:
        slot = int(at / SLOT_S)
        if self._slots and self._slots[-1][0] >= slot:
            self._slots[-1] = self._slots[-1][0], max(ms, self._slots[-1][1])
        else:
            self._slots.append((slot, ms))
            if len(self._slots) > 2 * SLOTS_KEPT:
                del self._slots[:-SLOTS_KEPT]
        last = self.outages[-1] if self.outages else None
        if last is not None and not last.is_over:
            # Who was only sent to another node may wait there for a job, and is served.
            if at - last.end < ASKS_AGAIN_S and last.end - last.start > SLOT_S:
                last.end = at
            last.is_over = True

    def _refused(self, at: float, took_s: float) -> None:
        last = self.outages[-1] if self.outages else None
        if last is not None and not last.is_over and at - took_s - last.end < ASKS_AGAIN_S:
            last.end = at
        else:
            self.outages.append(Outage(at - took_s, at))
            del self.outages[:-OUTAGES_KEPT]

    def slowest(self, start: float, end: float, most: int) -> list[tuple[float, float]]:
        """The slowest answers between two moments: (when, milliseconds), one for each of `most` parts at most."""
        together = max(1, math.ceil((end - start) / SLOT_S / most))
        found: dict[int, float] = {}
        for at in range(bisect_left(self._slots, (int(start / SLOT_S), 0.0)), len(self._slots)):
            slot, ms = self._slots[at]
            if slot * SLOT_S > end:
                break
            part = slot // together
            found[part] = max(ms, found.get(part, 0.0))
        return [((part + 0.5) * together * SLOT_S, ms) for part, ms in found.items()]
