"""What the person at the window has chosen: node, tab, what is pointed at, how far a list is scrolled.

Nothing of the cluster is here, and nothing of tkinter. Next: scene/, which draws by it.
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Literal

Tab = Literal["lesson", "story", "jobs", "messages", "node", "rules", "script"]
TABS: tuple[tuple[Tab, str], ...] = (
    ("story", "What happened and why"),
    ("jobs", "Jobs"),
    ("messages", "Messages"),
    ("node", "Node"),
    ("rules", "Rules"),
)

What = tuple[str | int, ...]
"""What a place is, as in shapes.Spot."""

STILL = 5.0
"""A pointer that moves no further while its button is down clicks, and draws nothing."""

SHIFT_S = 0.4

LEAST_S, MOST_S = 0.001, 3600.0
"""How much time the tab of messages may show."""


@dataclass(slots=True)
class LogWindow:
    """The indexes that the log grid shows, the same for every node. It moves in steps, never to and fro."""

    first: int = 1
    moved: float = float("-inf")

    def stand(self, last_index: int, columns: int) -> int:
        """The same of a moment that stands still: each moment has its own, whichever way one came there."""
        step = max(1, columns // 4)
        self.first = 1 + step * max(0, math.ceil((last_index - columns) / step))
        return self.first

    def follow(self, last_index: int, columns: int, now: float) -> int:
        """Keep the end of the longest log in sight, with room for the next; returns the first index shown."""
        fits = self.first <= max(last_index, 1) <= self.first + columns - 1
        if not fits and now - self.moved >= SHIFT_S:
            self.first = max(1, last_index - columns + 1 + columns // 4)
            self.moved = now
        return self.first


@dataclass(slots=True)
class TimeWindow:
    """The seconds that the time strip shows. They pass with the present, and stand still with a past moment."""

    start: float | None = None

    def begins(self, usual: float, span_s: float, shown: float | None) -> float:
        """The strip's left edge; `shown` is the past moment that must be in sight, None for the present."""
        if shown is None:
            self.start = None
            return usual
        if self.start is None:
            self.start = usual
        if not self.start <= shown <= self.start + span_s:
            self.start = shown - span_s / 2
        return self.start


@dataclass(slots=True)
class View:
    """The choices, changed by clicks and keys alone."""

    selected: int | None = None
    tabs: Sequence[tuple[Tab, str]] = TABS
    tab: Tab = "story"
    over: What | None = None
    line: list[tuple[float, float]] = field(default_factory=list)
    """What is being drawn around nodes, point by point."""
    story_back: int = 0
    """How many sentences the list is scrolled back from the newest."""
    logs_back: int = 0
    """How many entries the logs are scrolled back."""
    runs_down: int = 0
    """How many runs of a playground the list is scrolled on from the one that is shown; back with a negative number."""
    rules_down: int = 0
    """How many rules are above those in sight."""
    jobs_down: int = 0
    """How many jobs are above those in sight."""
    messages_s: float | None = None
    """How much time the tab of messages shows; None until it is known how thick they come."""
    cause: tuple[int, int] | None = None
    """The event whose past is lit up: its node, and its Lamport clock."""
    eyes: int | None = None
    """The node as which one sees the cluster; None sees everything."""
    notice: str = ""
    notice_until: float = 0.0
    commits: dict[int, int] = field(default_factory=dict)
    """Each node's commit index as it was when the header was drawn last: no panel is ahead of another."""
    waits_at: dict[tuple[str, int], float] = field(default_factory=dict)
    """Where on its way each message of a playground waits, by its id and which copy it is."""
    log_window: LogWindow = field(default_factory=LogWindow)
    time_window: TimeWindow = field(default_factory=TimeWindow)
    messages_window: TimeWindow = field(default_factory=TimeWindow)

    def show_less(self, by: int) -> None:
        """Let the tab of messages show half of the time, larger; with -1 twice as much."""
        if self.messages_s is not None:
            self.messages_s = min(MOST_S, max(LEAST_S, self.messages_s / 2**by))
            self.messages_window = TimeWindow()

    def ask_about(self, node: int, clock: int) -> None:
        """Light up what led to this event; again: no more."""
        self.cause = None if self.cause == (node, clock) else (node, clock)

    def say(self, text: str, now: float, for_s: float = 6.0) -> None:
        """Show a notice for a while."""
        self.notice, self.notice_until = text, now + for_s

    def forget_notice(self, now: float) -> bool:
        """Whether a notice has been shown for long enough, and is gone now."""
        if not self.notice or now < self.notice_until:
            return False
        self.notice = ""
        return True

    def draw(self, place: tuple[float, float]) -> None:
        """Go on with the line, if one was begun, to there."""
        if self.line and (len(self.line) > 1 or math.dist(self.line[0], place) > STILL):
            self.line.append(place)

    def select(self, node: int | None) -> None:
        """Choose a node, or none."""
        self.selected = node
        if node is None:
            self.cause = self.eyes = None

    def see_as(self, node: int) -> None:
        """See what this node can know; again: everything."""
        self.eyes = None if self.eyes == node else node
