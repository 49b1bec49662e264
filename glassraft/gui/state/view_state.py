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

Target = tuple[str | int, ...]
"""The identifier of a clickable element, for example `("node", 3)`."""

DRAG_THRESHOLD = 5.0
"""Pixels that the pointer must move with its button down before a click becomes a drag."""

LOG_SCROLL_INTERVAL_S = 0.4

MIN_MESSAGES_SPAN_S, MAX_MESSAGES_SPAN_S = 0.001, 3600.0
"""Minimum and maximum time span of the Messages tab, in seconds."""


@dataclass(slots=True)
class LogViewport:
    """The range of log indexes in the Logs panel, shared by all nodes. It scrolls in steps to avoid jitter."""

    first_index: int = 1
    scrolled_at: float = float("-inf")

    def snap_to_index(self, last_index: int, columns: int) -> int:
        """Scroll a paused view to `last_index`, ignoring the previous position. Return the first visible index."""
        step = max(1, columns // 4)
        self.first_index = 1 + step * max(0, math.ceil((last_index - columns) / step))
        return self.first_index

    def follow_log_end(self, last_index: int, columns: int, now: float) -> int:
        """Scroll to keep `last_index` visible, with free columns after it, and return the first visible index."""
        fits = self.first_index <= max(last_index, 1) <= self.first_index + columns - 1
        if not fits and now - self.scrolled_at >= LOG_SCROLL_INTERVAL_S:
            self.first_index = max(1, last_index - columns + 1 + columns // 4)
            self.scrolled_at = now
        return self.first_index


@dataclass(slots=True)
class TimeViewport:
    """The visible range of a time axis. It scrolls with the present, and stays fixed while the past is shown."""

    start: float | None = None

    def update_start(self, default_start: float, span_s: float, shown: float | None) -> float:
        """Return the time at the left edge. `shown` is the past time that must be visible, or None for the present."""
        if shown is None:
            self.start = None
            return default_start
        if self.start is None:
            self.start = default_start
        if not self.start <= shown <= self.start + span_s:
            self.start = shown - span_s / 2
        return self.start


@dataclass(slots=True)
class ViewState:
    """The selections, scroll positions and current notice of one window."""

    selected: int | None = None
    tabs: Sequence[tuple[Tab, str]] = TABS
    tab: Tab = "story"
    hovered: Target | None = None
    lasso: list[tuple[float, float]] = field(default_factory=list)
    """The points of the lasso that the user is drawing around nodes."""
    event_list_scroll: int = 0
    """Number of rows by which the event list or the script is scrolled back from its end."""
    logs_scroll: int = 0
    """Number of entries by which the Logs panel is scrolled back."""
    runs_scroll: int = 0
    """Number of rows by which a playground's list of runs is scrolled down from the current run; negative is up."""
    rules_scroll: int = 0
    """Number of rows by which the Rules tab is scrolled down."""
    jobs_scroll: int = 0
    """Number of rows by which the Jobs tab is scrolled down."""
    messages_span_s: float | None = None
    """Seconds that the Messages tab spans, or None until a span has been chosen from the message rate."""
    highlighted_event: tuple[int, int] | None = None
    """The node ID and Lamport clock of the event whose causal past is highlighted."""
    perspective_node: int | None = None
    """The node from whose perspective the cluster is shown, or None to show everything."""
    notice: str = ""
    notice_until: float = 0.0
    commit_indexes: dict[int, int] = field(default_factory=dict)
    """Each node's commit index when the header was last drawn. All panels use these values, so that they agree."""
    held_message_positions: dict[tuple[str, int], float] = field(default_factory=dict)
    """The position of each held playground message along its link, by message ID and copy number."""
    log_viewport: LogViewport = field(default_factory=LogViewport)
    timeline_viewport: TimeViewport = field(default_factory=TimeViewport)
    messages_viewport: TimeViewport = field(default_factory=TimeViewport)

    def zoom_messages(self, by: int) -> None:
        """Halve the time span of the Messages tab if `by` is 1, or double it if `by` is -1."""
        if self.messages_span_s is not None:
            self.messages_span_s = min(MAX_MESSAGES_SPAN_S, max(MIN_MESSAGES_SPAN_S, self.messages_span_s / 2**by))
            self.messages_viewport = TimeViewport()

    def toggle_causal_highlight(self, node: int, clock: int) -> None:
        """Highlight the causal past of an event, or clear the highlight if that event already has it."""
        self.highlighted_event = None if self.highlighted_event == (node, clock) else (node, clock)

    def show_notice(self, text: str, now: float, duration_s: float = 6.0) -> None:
        self.notice, self.notice_until = text, now + duration_s

    def expire_notice(self, now: float) -> bool:
        """Clear the notice if it has expired, and return whether it was cleared."""
        if not self.notice or now < self.notice_until:
            return False
        self.notice = ""
        return True

    def extend_lasso(self, point: tuple[float, float]) -> None:
        """Add a point to the lasso, if one was started and the pointer has moved beyond the drag threshold."""
        if self.lasso and (len(self.lasso) > 1 or math.dist(self.lasso[0], point) > DRAG_THRESHOLD):
            self.lasso.append(point)

    def select_node(self, node: int | None) -> None:
        """Select a node. None clears the selection, the causal highlight and the node perspective."""
        self.selected = node
        if node is None:
            self.highlighted_event = self.perspective_node = None

    def toggle_perspective(self, node: int) -> None:
        """Show only what `node` can know, or show everything again if that perspective is already active."""
        self.perspective_node = None if self.perspective_node == node else node
