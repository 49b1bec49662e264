"""A buffer that merges the events of all nodes in order of local time, with causes before their effects."""

import math
from collections import deque
from copy import copy
from heapq import heappop, heappush, heapreplace
from typing import NamedTuple

from glassraft.events import EventRecord, records
from glassraft.gui.event_sources.base import EventBatch, NodeConnectionStatus, WorkerStatus
from glassraft.gui.event_sources.routine_batches import RoutineBatch

CLOCK_SKEW_TOLERANCE_S = 1.0
MAX_EVENT_DELIVERY_DELAY_S = 10.0
"""Longest plausible delay, in seconds, in receiving a node's events. Older events imply that its clock is behind."""

CLOCK_SKEW_SAMPLE_COUNT = 3
"""Number of consecutive poll responses that must seem late before the delay is attributed to clock skew."""

_QUEUE_OF_WORKERS = 0
"""The key under which the statuses of workers are buffered. No node has this ID."""


class BufferedItem(NamedTuple):
    """A buffered event, batch of events or status, with its wall-clock time in seconds."""

    at: float
    item: EventRecord | RoutineBatch | NodeConnectionStatus | WorkerStatus


class ReorderBuffer:
    """Holds events until their display time, keeping each node's order and converting timestamps to the local clock."""

    def __init__(self) -> None:
        self._queues: dict[int, deque[BufferedItem]] = {}
        self._heap: list[tuple[float, int, int]] = []
        """A heap of (time, Lamport clock, node ID) for the first buffered item of each node."""
        self._last_times: dict[int, float] = {}
        self._offsets: dict[int, float] = {}
        self._skews: dict[int, deque[float]] = {}

    @property
    def oldest_event_time(self) -> float | None:
        """The time of the oldest buffered item, or None if the buffer is empty."""
        return self._heap[0][0] if self._heap else None

    def put(self, item: EventBatch | RoutineBatch | NodeConnectionStatus | WorkerStatus) -> None:
        id = _QUEUE_OF_WORKERS if isinstance(item, WorkerStatus) else item.node
        rows = self._queues.setdefault(id, deque())
        was_waiting = bool(rows)
        if isinstance(item, NodeConnectionStatus | WorkerStatus):
            rows.append(BufferedItem(item.since, item))
        elif isinstance(item, RoutineBatch):
            rows.append(BufferedItem(item.last_ts, item))
        elif item.events:
            self._update_clock_offset(item)
            latest = item.arrived + CLOCK_SKEW_TOLERANCE_S
            events = map(self._to_local_time, item.events)
            rows.extend(BufferedItem(self.assign_display_time(event, latest), event) for event in events)
        if rows and not was_waiting:
            heappush(self._heap, _heap_key(rows, id))

    def pop_due_event(self, now: float) -> tuple[BufferedItem, int] | None:
        """Remove the oldest event if its time has come. Return it and the number still buffered for its node."""
        if not self._heap or self._heap[0][0] > now:
            return None
        id = self._heap[0][2]
        rows = self._queues[id]
        buffered = rows.popleft()
        if rows:
            heapreplace(self._heap, _heap_key(rows, id))
        else:
            heappop(self._heap)
        return buffered, len(rows)

    def clock_offset(self, id: int) -> float:
        """Return the seconds to add to a node's wall clock to get the local time."""
        return self._offsets.get(id, 0.0)

    def assign_display_time(self, event: EventRecord, latest: float = math.inf) -> float:
        """Return the display time of a node's next event: never before its causes, even if the clocks disagree.

        `latest` caps the time of an event that has already arrived, since the skew of its node or its sender may
        not have been measured yet.
        """
        id = event.node
        at = float(event.ts)
        if isinstance(event, records.Receive):
            at = max(at, event.sent_ts + 1e-6)
        earliest = self._last_times.get(id, -math.inf)
        if not earliest <= at <= latest:
            at = max(min(at, latest), earliest)
        self._last_times[id] = at
        return at

    def _to_local_time(self, event: EventRecord) -> EventRecord:
        """Return the event with its timestamp and any send timestamp converted to the local clock."""
        node_offset = self.clock_offset(event.node)
        sender_offset = self.clock_offset(event.sender) if isinstance(event, records.Receive) else 0.0
        return shift_timestamps(event, node_offset, sender_offset) if node_offset or sender_offset else event

    def _update_clock_offset(self, batch: EventBatch) -> None:
        """Update a node's clock offset from the age of newly received events, ignoring brief delivery delays."""
        skew = batch.arrived - batch.events[-1].ts
        if not batch.caught_up and skew >= self.clock_offset(batch.node):
            return  # The node has newer events, so this batch says nothing about its clock.
        skews = self._skews.setdefault(batch.node, deque(maxlen=CLOCK_SKEW_SAMPLE_COUNT))
        skews.append(skew)
        if 0 <= skew < MAX_EVENT_DELIVERY_DELAY_S:
            skew = min(skews) if len(skews) == CLOCK_SKEW_SAMPLE_COUNT else self.clock_offset(batch.node)
        if abs(skew - self.clock_offset(batch.node)) > CLOCK_SKEW_TOLERANCE_S:
            self._offsets[batch.node] = skew if abs(skew) > CLOCK_SKEW_TOLERANCE_S else 0.0


def shift_timestamps(event: EventRecord, offset_s: float, sender_offset_s: float) -> EventRecord:
    """Return a copy of an event, with offsets added to the wall clocks of its node and of any sender."""
    shifted = copy(event)
    shifted.ts += offset_s
    if isinstance(shifted, records.Receive):
        shifted.sent_ts += sender_offset_s
    return shifted


def _heap_key(rows: deque[BufferedItem], id: int) -> tuple[float, int, int]:
    """Return the heap key of a node's first buffered item: its time, with the Lamport clock to break ties."""
    at, item = rows[0]
    return at, item.clock if isinstance(item, EventRecord) else 0, id
