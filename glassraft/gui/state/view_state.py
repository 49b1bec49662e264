"""The user's view of a window, independent of tkinter: selected node, active tab, hover target and scrolling."""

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
"""The identifier of a clickable element, for example `("node", 3)`."""

STILL = 5.0
"""Pixels that the pointer must move with its button down before a click becomes a drag."""

SHIFT_S = 0.4

LEAST_S, MOST_S = 0.001, 3600.0
"""Minimum and maximum time span of the Messages tab, in seconds."""


@dataclass(slots=True)
class LogWindow:
    """The range of log indexes in the Logs panel, shared by all nodes. It scrolls in steps to avoid jitter."""

    first: int = 1
    moved: float = float("-inf")

    def stand(self, last_index: int, columns: int) -> int:
        """Scroll a paused view to `last_index`, ignoring the previous position. Return the first visible index."""
        step = max(1, columns // 4)
        self.first = 1 + step * max(0, math.ceil((last_index - columns) / step))
        return self.first

    def follow(self, last_index: int, columns: int, now: float) -> int:
        """Scroll to keep `last_index` visible, with free columns after it, and return the first visible index."""
        fits = self.first <= max(last_index, 1) <= self.first + columns - 1
        if not fits and now - self.moved >= SHIFT_S:
            self.first = max(1, last_index - columns + 1 + columns // 4)
            self.moved = now
        return self.first


@dataclass(slots=True)
class TimeWindow:
    """The visible range of a time axis. It scrolls with the present, and stays fixed while the past is shown."""

    start: float | None = None

    def begins(self, usual: float, span_s: float, shown: float | None) -> float:
        """Return the time at the left edge. `shown` is the past time that must be visible, or None for the present."""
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
    """The selections, scroll positions and current notice of one window."""

    selected: int | None = None
    tabs: Sequence[tuple[Tab, str]] = TABS
    tab: Tab = "story"
    over: What | None = None
    line: list[tuple[float, float]] = field(default_factory=list)
    """The points of the lasso that the user is drawing around nodes."""
    story_back: int = 0
    """Number of rows by which the event list or the script is scrolled back from its end."""
    logs_back: int = 0
    """Number of entries by which the Logs panel is scrolled back."""
    runs_down: int = 0
    """Number of rows by which a playground's list of runs is scrolled down from the current run; negative is up."""
    rules_down: int = 0
    """Number of rows by which the Rules tab is scrolled down."""
    jobs_down: int = 0
    """Number of rows by which the Jobs tab is scrolled down."""
    messages_s: float | None = None
    """Seconds that the Messages tab spans, or None until a span has been chosen from the message rate."""
    cause: tuple[int, int] | None = None
    """The node ID and Lamport clock of the event whose causal past is highlighted."""
    eyes: int | None = None
    """The node from whose perspective the cluster is shown, or None to show everything."""
    notice: str = ""
    notice_until: float = 0.0
    commits: dict[int, int] = field(default_factory=dict)
    """Each node's commit index when the header was last drawn. All panels use these values, so that they agree."""
    waits_at: dict[tuple[str, int], float] = field(default_factory=dict)
    """The position of each held playground message along its link, by message ID and copy number."""
    log_window: LogWindow = field(default_factory=LogWindow)
    time_window: TimeWindow = field(default_factory=TimeWindow)
    messages_window: TimeWindow = field(default_factory=TimeWindow)

    def show_less(self, by: int) -> None:
        """Halve the time span of the Messages tab if `by` is 1, or double it if `by` is -1."""
        if self.messages_s is not None:
            self.messages_s = min(MOST_S, max(LEAST_S, self.messages_s / 2**by))
            self.messages_window = TimeWindow()

    def ask_about(self, node: int, clock: int) -> None:
        """Highlight the causal past of an event, or clear the highlight if that event already has it."""
        self.cause = None if self.cause == (node, clock) else (node, clock)

    def say(self, text: str, now: float, for_s: float = 6.0) -> None:
        self.notice, self.notice_until = text, now + for_s

    def forget_notice(self, now: float) -> bool:
        """Clear the notice if it has expired, and return whether it was cleared."""
        if not self.notice or now < self.notice_until:
            return False
        self.notice = ""
        return True

    def draw(self, place: tuple[float, float]) -> None:
        """Add a point to the lasso, if one was started and the pointer has moved beyond the drag threshold."""
        if self.line and (len(self.line) > 1 or math.dist(self.line[0], place) > STILL):
            self.line.append(place)

    def select(self, node: int | None) -> None:
        """Select a node. None clears the selection, the causal highlight and the node perspective."""
        self.selected = node
        if node is None:
            self.cause = self.eyes = None

    def see_as(self, node: int) -> None:
        """Show only what `node` can know, or show everything again if that perspective is already active."""
        self.eyes = None if self.eyes == node else node
