"""The latency and the outages that clients experienced over time, for the bottom row of the timeline.

Only commands that go through the log count as served, because any node can answer a stale read without a leader.
"""

import math
from bisect import bisect_left
from dataclasses import dataclass
from typing import Final

from glassraft.events import Event

SLOT_S: Final = 0.1
SLOTS_KEPT: Final = 36_000
"""Number of latency buckets to retain, which covers one hour."""

OUTAGES_KEPT: Final = 1000

ASKS_AGAIN_S: Final = 2.0
"""Upper bound on a rejected client's retry delay. After a longer gap, no client is assumed to be waiting."""

NOT_SERVED: Final = frozenset(
    ("not_leader", "no_quorum", "outcome_unknown", "timeout", "busy", "shutting_down")
)
"""RPC faults that reflect the cluster's state rather than the request, so that a retry may succeed."""


@dataclass(slots=True)
class Outage:
    """A period from the first rejection to the next served command or the last rejection, in wall-clock seconds."""

    start: float
    end: float
    is_over: bool = False


class Calls:
    """Command latencies and outages, computed from `answer` events in chronological order."""

    def __init__(self) -> None:
        self.outages: list[Outage] = []
        self._slots: list[tuple[int, float]] = []
        """The pairs (bucket number, maximum latency in milliseconds), one for each `BUCKET_S` with a served command."""

    def __bool__(self) -> bool:
        return bool(self._slots or self.outages)

    def take(self, event: Event, at: float) -> None:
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
            # Do not extend a brief outage: a client that was only redirected may be long-polling the leader.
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
        """Return the peak latencies from `start` to `end` as about `limit` or fewer (time, milliseconds) pairs."""
        together = max(1, math.ceil((end - start) / SLOT_S / most))
        found: dict[int, float] = {}
        for at in range(bisect_left(self._slots, (int(start / SLOT_S), 0.0)), len(self._slots)):
            slot, ms = self._slots[at]
            if slot * SLOT_S > end:
                break
            part = slot // together
            found[part] = max(ms, found.get(part, 0.0))
        return [((part + 0.5) * together * SLOT_S, ms) for part, ms in found.items()]
