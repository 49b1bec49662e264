"""What has come in of several nodes and waits for its time, in one order: by this machine's clock, causes first.

Next: model.py, which takes it out again.
"""

import math
from collections import deque
from heapq import heappop, heappush, heapreplace
from typing import NamedTuple

from glassraft.events import Event
from glassraft.gui.event_sources.base import Batch, Standing
from glassraft.gui.event_sources.fast_scan import Skimmed

CLOCKS_DIFFER_S = 1.0
LATE_S = 10.0
"""What comes in later than that is not late: its node's clock is behind."""

SURE_AFTER = 3
"""So many answers in a row must seem late before it is the clock."""


class Arrival(NamedTuple):
    """What a node did, or how it was met, and when (wall clock, seconds)."""

    at: float
    what: Event | Skimmed | Standing


class Arrivals:
    """Each node's own order is kept. Events that wait have their times by this machine's clock."""

    def __init__(self) -> None:
        self._waiting: dict[int, deque[Arrival]] = {}
        self._next: list[tuple[float, int, int]] = []
        """A heap: of each node for which something waits, the time and the clock of the first."""
        self._last: dict[int, float] = {}
        """The time of each node's last event that came in."""
        self._offsets: dict[int, float] = {}
        self._skews: dict[int, deque[float]] = {}

    @property
    def oldest(self) -> float | None:
        """The time of what waits longest."""
        return self._next[0][0] if self._next else None

    def put(self, item: Batch | Skimmed | Standing) -> None:
        """This came in."""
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
        """What comes next, if its time has come, and how much of the same node waits behind it."""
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
        """What is added to the node's wall clock to get this machine's."""
        return self._offsets.get(id, 0.0)

    def time_of(self, event: Event, latest: float = math.inf) -> float:
        """When a node's next event happened: not before what it follows from, whatever the clocks say.

        Nor after `latest`, since it is here already; its clock, or that of a sender, may not have been compared yet.
        """
        id = event["node"]
        at = float(event["ts"])
        if event["event"] == "receive":
            at = max(at, event["sent_ts"] + 1e-6)
        self._last[id] = at = max(min(at, latest), self._last.get(id, -math.inf))
        return at

    def _set_right(self, event: Event) -> Event:
        """The same event, as if its node, and who sent it something, had this machine's clock."""
        is_receipt = event["event"] == "receive"
        own = self.clock_offset(event["node"])
        sender = self.clock_offset(event["from"]) if is_receipt else 0.0
        if not own and not sender:
            return event
        sent = {"sent_ts": event["sent_ts"] + sender} if is_receipt else {}
        return {**event, "ts": event["ts"] + own, **sent}

    def _compare_clocks(self, batch: Batch) -> None:
        """A busy machine takes events late; that alone moves none of them."""
        skew = batch.arrived - batch.events[-1]["ts"]
        if not batch.caught_up and skew >= self.clock_offset(batch.node):
            return  # there is more, and that is later
        skews = self._skews.setdefault(batch.node, deque(maxlen=SURE_AFTER))
        skews.append(skew)
        if 0 <= skew < LATE_S:
            skew = min(skews) if len(skews) == SURE_AFTER else self.clock_offset(batch.node)
        if abs(skew - self.clock_offset(batch.node)) > CLOCKS_DIFFER_S:
            self._offsets[batch.node] = skew if abs(skew) > CLOCKS_DIFFER_S else 0.0


def _first(rows: deque[Arrival], id: int) -> tuple[float, int, int]:
    """What decides when a node's next arrival comes: at one time, Lamport's clock."""
    at, what = rows[0]
    return at, what["clock"] if isinstance(what, dict) else 0, id
