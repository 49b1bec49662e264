"""The election timers of a scripted simulation, whose timestamps count events instead of measuring time.

A ring cannot be computed from those timestamps. It is interpolated between the moments at which the timer is known:
the end of each step of a playground, and each timeout.
"""

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Mapping
from operator import itemgetter
from typing import Final

from glassraft.events import EventsMissed, records
from glassraft.gui.model.tracker import EventContext, Tracker, after_replay

ABOUT_TO_EXPIRE: Final = 0.1
"""The most that is left of a timer at the start of a step that fires it, as a fraction of the longest timeout."""


class ScriptedTimers(Tracker):
    """The remainder of each node's election timer over time, as a fraction of the longest timeout."""

    def __init__(self) -> None:
        self._readings: dict[int, list[tuple[float, float]]] = defaultdict(list)
        """The (time, fraction) pairs of each node, oldest first."""
        self._step_ends: set[float] = set()

    def record_step_end(self, at: float, fractions: Mapping[int, float]) -> None:
        self._step_ends.add(at)
        for id, fraction in fractions.items():
            readings = self._readings[id]
            if readings and readings[-1][0] == at:
                readings.pop()
            readings.append((at, fraction))

    def record_gap(self, event: EventsMissed, context: EventContext) -> None:
        """Keep everything, because each reading comes from a single event."""

    @after_replay
    def _record_reset(self, event: records.Term | records.Start, context: EventContext) -> None:
        if context.model.watched_since is not None:  # The timers of a running cluster follow its clock.
            return
        if isinstance(event, records.Start):
            self._readings[event.node].append((context.at, 1.0))
        elif event.why == "election_timeout_elapsed":
            self._readings[event.node] += [(context.at, 0.0), (context.at, 1.0)]

    def remaining_fraction(self, id: int, now: float) -> float:
        readings = self._readings[id]
        position = bisect_right(readings, now, key=itemgetter(0))
        if position in (0, len(readings)):
            return readings[-1][1] if position else 1.0
        (start, before), (end, after) = readings[position - 1 : position + 1]
        if after == 0 and start in self._step_ends:
            before = min(before, ABOUT_TO_EXPIRE)
        return before + min(0.0, after - before) * (now - start) / (end - start)  # A reset is not gradual.
