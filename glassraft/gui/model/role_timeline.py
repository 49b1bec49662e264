"""The role and term of each node over time, as drawn in the timeline panel.

A node's timeline consists of spans with a constant term, role, paused flag and repair stage, and of markers for single
events. Beyond `MAX_ROLE_SPANS` spans, the oldest roles are forgotten first, and then the times at which the node ran.
"""

import math
from dataclasses import dataclass
from typing import Literal

MAX_ROLE_SPANS = 4000

TimelineMarkerKind = Literal["candidate", "killed", "stopped"]


@dataclass(slots=True)
class RoleSpan:
    """A period in which a node keeps its term and role. Times are wall-clock seconds; `end` is None while it lasts."""

    serial: int
    start: float
    end: float | None
    term: int
    role: str | None
    """None while events are missing, or if the role has been forgotten."""
    paused: bool = False
    repair_stage: str = ""


@dataclass(frozen=True, slots=True)
class TimelineMarker:
    """A marker on a node's timeline for the start of an election, a kill or a clean stop."""

    serial: int
    ts: float
    kind: TimelineMarkerKind
    term: int


class RoleTimeline:
    """One node's roles and terms over time, with markers for elections and kills. Update it in chronological order."""

    def __init__(self) -> None:
        self.spans: list[RoleSpan] = []
        self.markers: list[TimelineMarker] = []
        self.discarded_until = -math.inf
        """The time before which the timeline no longer knows whether the node was running."""
        self._serial = 0

    @property
    def current_span(self) -> RoleSpan | None:
        """The node's ongoing period in one role and term, or None if the node is down."""
        return self.spans[-1] if self.spans and self.spans[-1].end is None else None

    @property
    def known_spans(self) -> list[RoleSpan]:
        return [span for span in self.spans if span.role is not None]

    def was_alive_at(self, ts: float) -> bool:
        return any(span.start <= ts and (span.end is None or ts < span.end) for span in self.spans)

    def record_role(
        self, ts: float, term: int, role: str | None, *, paused: bool = False, repair_stage: str = ""
    ) -> None:
        """Record the node's role at time `ts`. A new span starts only if something has changed."""
        span = self.current_span
        if span is not None:
            if (span.term, span.role, span.paused, span.repair_stage) == (term, role, paused, repair_stage):
                return
            span.end = max(ts, span.start)
        self.spans.append(RoleSpan(self._allocate_span_or_marker_id(), ts, None, term, role, paused, repair_stage))
        if len(self.spans) > MAX_ROLE_SPANS:
            self._remove_old_span()
            del self.markers[:-MAX_ROLE_SPANS]

    def _remove_old_span(self) -> None:
        """Merge two old, adjoining spans into one without a role. If there are none, discard the oldest span."""
        for i in range(MAX_ROLE_SPANS // 2):
            first, second = self.spans[i : i + 2]
            if first.end is not None and first.end >= second.start:
                self.spans[i : i + 2] = [RoleSpan(first.serial, first.start, second.end, second.term, None)]
                return
        del self.spans[0]
        self.discarded_until = self.spans[0].start

    def end_span(self, ts: float, kind: TimelineMarkerKind) -> None:
        """End the current role span at time `ts`, with a marker that shows if the node was killed or stopped."""
        span = self.current_span
        if span is not None:
            span.end = max(ts, span.start)
            self.add_marker(span.end, kind, span.term)

    def add_marker(self, ts: float, kind: TimelineMarkerKind, term: int) -> None:
        self.markers.append(TimelineMarker(self._allocate_span_or_marker_id(), ts, kind, term))

    def _allocate_span_or_marker_id(self) -> int:
        self._serial += 1
        return self._serial
