"""A buffer that merges the events of all nodes in order of local time, with causes before their effects."""

import math
from collections import deque
from heapq import heappop, heappush, heapreplace
from typing import NamedTuple

from glassraft.events import Event
from glassraft.gui.event_sources.base import Batch, Standing
from glassraft.gui.event_sources.fast_scan import Skimmed

CLOCKS_DIFFER_S = 1.0
LATE_S = 10.0
"""Maximum plausible delivery delay. If events seem older on arrival, the node's clock is assumed to be behind."""

SURE_AFTER = 3
"""Number of consecutive responses that must seem late before the delay is attributed to clock skew."""


class Arrival(NamedTuple):
    """A buffered event, scanned batch or node status, with its wall-clock time in seconds."""

    at: float
    what: Event | Skimmed | Standing


class Arrivals:
    """Holds items until they are due. Preserves each node's order and converts timestamps to the local clock."""

    def __init__(self) -> None:
        self._waiting: dict[int, deque[Arrival]] = {}
        self._next: list[tuple[float, int, int]] = []
        """A heap of (time, Lamport clock, node ID) for the first buffered item of each node."""
        self._last: dict[int, float] = {}
        """The time assigned to the latest event of each node."""
        self._offsets: dict[int, float] = {}
        self._skews: dict[int, deque[float]] = {}

    @property
    def oldest(self) -> float | None:
        """The time of the oldest buffered item, or None if the buffer is empty."""
        return self._next[0][0] if self._next else None

    def put(self, item: Batch | Skimmed | Standing) -> None:
        rows = self._waiting.setdefault(item.node, deque())
        was_waiting = bool(rows)
        if isinstance(item, Standing):
            rows.append(Arrival(item.since, item))
        elif isinstance(item, Skimmed):
            rows.append(Arrival(item.ends, item))
        elif item.events:
            self._compare_clocks(item)
            latest = item.arrived + CLOCKS_DIFFER_S
            events = map(self._set_right, item.events)
            rows.extend(Arrival(self.time_of(event, latest), event) for event in events)
        if rows and not was_waiting:
            heappush(self._next, _first(rows, item.node))

    def next(self, now: float) -> tuple[Arrival, int] | None:
        """Remove the oldest item if it is due. Return it with the number of items still buffered for its node."""
        if not self._next or self._next[0][0] > now:
            return None
        id = self._next[0][2]
        rows = self._waiting[id]
        arrival = rows.popleft()
        if rows:
            heapreplace(self._next, _first(rows, id))
        else:
            heappop(self._next)
        return arrival, len(rows)

    def clock_offset(self, id: int) -> float:
        """Return the seconds to add to a node's wall clock to get the local time."""
        return self._offsets.get(id, 0.0)

    def time_of(self, event: Event, latest: float = math.inf) -> float:
        """Assign a time to a node's next event that does not precede its causes, even if the clocks disagree.

        `latest` caps the time of an event that has already arrived, since the skew of its node or its sender may
        not have been measured yet.
        """
        id = event["node"]
        at = float(event["ts"])
        if event["event"] == "receive":
            at = max(at, event["sent_ts"] + 1e-6)
        self._last[id] = at = max(min(at, latest), self._last.get(id, -math.inf))
        return at

    def _set_right(self, event: Event) -> Event:
        """Return the event with its timestamp and any send timestamp converted to the local clock."""
        is_receipt = event["event"] == "receive"
        own = self.clock_offset(event["node"])
        sender = self.clock_offset(event["from"]) if is_receipt else 0.0
        if not own and not sender:
            return event
        sent = {"sent_ts": event["sent_ts"] + sender} if is_receipt else {}
        return {**event, "ts": event["ts"] + own, **sent}

    def _compare_clocks(self, batch: Batch) -> None:
        """Update a node's clock offset from a batch. A brief delivery delay on a busy host does not change the
        offset.
        """
        skew = batch.arrived - batch.events[-1]["ts"]
        if not batch.caught_up and skew >= self.clock_offset(batch.node):
            return  # The node has newer events, so this batch says nothing about its clock.
        skews = self._skews.setdefault(batch.node, deque(maxlen=SURE_AFTER))
        skews.append(skew)
        if 0 <= skew < LATE_S:
            skew = min(skews) if len(skews) == SURE_AFTER else self.clock_offset(batch.node)
        if abs(skew - self.clock_offset(batch.node)) > CLOCKS_DIFFER_S:
            self._offsets[batch.node] = skew if abs(skew) > CLOCKS_DIFFER_S else 0.0


def _first(rows: deque[Arrival], id: int) -> tuple[float, int, int]:
    """Return the heap key of a node's first buffered item: its time, with the Lamport clock to break ties."""
    at, what = rows[0]
    return at, what["clock"] if isinstance(what, dict) else 0, id
