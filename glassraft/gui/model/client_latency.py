"""The request latency and the outages that clients experienced over time, as drawn in the GUI's timeline.

Only commands that go through the log count as served, because any node can answer a stale read without a leader.
"""

import math
from bisect import bisect_left
from dataclasses import dataclass
from typing import Final

from glassraft.events import EventsMissed, records
from glassraft.gui.model.tracker import EventContext, Tracker, after_replay

LATENCY_BUCKET_WIDTH_S: Final = 0.1
MAX_LATENCY_BUCKETS: Final = 36_000
"""Number of latency buckets to retain, which covers one hour."""

MAX_RETAINED_OUTAGES: Final = 1000

MAX_CLIENT_RETRY_GAP_S: Final = 2.0
"""Seconds within which a rejected client is expected to retry. A longer gap between rejections ends an outage."""

UNAVAILABILITY_RPC_ERRORS: Final = frozenset(
    ("not_leader", "no_quorum", "outcome_unknown", "timeout", "busy", "shutting_down")
)
"""RPC errors which show that the cluster is unavailable, rather than that the request is invalid."""


@dataclass(slots=True)
class Outage:
    """A period during which the cluster rejected client commands. Times are wall-clock seconds."""

    start: float
    end: float
    is_over: bool = False


class ClientLatencyTracker(Tracker):
    """A tracker of client latencies and outages, fed in time order with the events that log responses to clients."""

    def __init__(self) -> None:
        self.outages: list[Outage] = []
        self._buckets: list[tuple[int, float]] = []
        """The peak latency of each time bucket in which a command succeeded, as (bucket number, milliseconds)."""

    def __bool__(self) -> bool:
        return bool(self._buckets or self.outages)

    def record_gap(self, event: EventsMissed, context: EventContext) -> None:
        """Keep everything, because each latency and rejection comes from a single event."""

    @after_replay
    def _record_response(self, event: records.Answer, context: EventContext) -> None:
        if event.outcome == "ok" and event.index is not None:
            self._record_success(context.at, event.ms)
        elif event.outcome in UNAVAILABILITY_RPC_ERRORS:
            self._record_rejection(context.at, event.ms / 1000)

    def _record_success(self, at: float, ms: float) -> None:
        bucket = int(at / LATENCY_BUCKET_WIDTH_S)
        if self._buckets and self._buckets[-1][0] >= bucket:
            self._buckets[-1] = self._buckets[-1][0], max(ms, self._buckets[-1][1])
        else:
            self._buckets.append((bucket, ms))
            if len(self._buckets) > 2 * MAX_LATENCY_BUCKETS:
                del self._buckets[:-MAX_LATENCY_BUCKETS]
        last = self.outages[-1] if self.outages else None
        if last is not None and not last.is_over:
            # Do not extend a brief outage: a client that was only redirected may be long-polling the leader.
            if at - last.end < MAX_CLIENT_RETRY_GAP_S and last.end - last.start > LATENCY_BUCKET_WIDTH_S:
                last.end = at
            last.is_over = True

    def _record_rejection(self, at: float, duration_s: float) -> None:
        last = self.outages[-1] if self.outages else None
        if last is not None and not last.is_over and at - duration_s - last.end < MAX_CLIENT_RETRY_GAP_S:
            last.end = at
        else:
            self.outages.append(Outage(at - duration_s, at))
            del self.outages[:-MAX_RETAINED_OUTAGES]

    def peak_latencies(self, start: float, end: float, limit: int) -> list[tuple[float, float]]:
        """Return (time, peak latency in ms) points from `start` to `end`, reduced to at most about `limit` points."""
        group_size = max(1, math.ceil((end - start) / LATENCY_BUCKET_WIDTH_S / limit))
        found: dict[int, float] = {}
        for index in range(bisect_left(self._buckets, (int(start / LATENCY_BUCKET_WIDTH_S), 0.0)), len(self._buckets)):
            bucket, ms = self._buckets[index]
            if bucket * LATENCY_BUCKET_WIDTH_S > end:
                break
            group = bucket // group_size
            found[group] = max(ms, found.get(group, 0.0))
        return [((group + 0.5) * group_size * LATENCY_BUCKET_WIDTH_S, ms) for group, ms in found.items()]
