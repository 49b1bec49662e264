"""The role and term of each node over time, as drawn in the timeline panel.

A node's timeline consists of spans with a constant term, role and paused flag, and of markers for single events.
Only the last `MAX_SPANS` spans are retained.
"""

from dataclasses import dataclass
from typing import Literal

MAX_SPANS = 4000

MarkKind = Literal["candidate", "killed", "stopped"]


@dataclass(slots=True)
class Span:
    """A period with a constant term and role. Times are wall-clock seconds, and `end` is None while it lasts."""

    serial: int
    start: float
    end: float | None
    term: int
    role: str
    paused: bool = False


@dataclass(frozen=True, slots=True)
class Mark:
    """A marker on a node's timeline for the start of an election, a kill or a clean stop."""

    serial: int
    ts: float
    kind: MarkKind
    term: int


class Lane:
    """The spans and markers of one node. Updates must arrive in chronological order."""

    def __init__(self) -> None:
        self.spans: list[Span] = []
        self.marks: list[Mark] = []
        self._serial = 0

    @property
    def open(self) -> Span | None:
        """The span that has not ended yet, or None if the node is down."""
        return self.spans[-1] if self.spans and self.spans[-1].end is None else None

    def covers(self, ts: float) -> bool:
        return any(span.start <= ts and (span.end is None or ts < span.end) for span in self.spans)

    def is_now(self, ts: float, term: int, role: str, *, paused: bool = False) -> None:
        """Start a new span at time `ts`, unless the term, role and paused flag are unchanged."""
        span = self.open
        if span is not None:
            if (span.term, span.role, span.paused) == (term, role, paused):
                return
            span.end = max(ts, span.start)
        self.spans.append(Span(self._next(), ts, None, term, role, paused))
        if len(self.spans) > MAX_SPANS:
            del self.spans[0], self.marks[:-MAX_SPANS]

    def ends(self, ts: float, kind: MarkKind) -> None:
        """End the current span at time `ts`, and add a marker of the given kind."""
        span = self.open
        if span is not None:
            span.end = max(ts, span.start)
            self.mark(span.end, kind, span.term)

    def mark(self, ts: float, kind: MarkKind, term: int) -> None:
        self.marks.append(Mark(self._next(), ts, kind, term))

    def _next(self) -> int:
        self._serial += 1
        return self._serial
