"""The user's view of a window, independent of tkinter: selected node, active tab, hover target and scrolling."""

import math
from bisect import bisect_right
from collections.abc import Hashable, Sequence
from dataclasses import dataclass, field
from typing import Literal

from glassraft.gui.statements.fault_statements import ClusterMovedOn
from glassraft.gui.statements.skip_statements import EventsSkipped

SKIP_BANNER_DURATION_S = 9.0

TabName = Literal["lesson", "story", "jobs", "messages", "node", "rules", "script"]
DEFAULT_TABS: tuple[tuple[TabName, str], ...] = (
    ("story", "What happened and why"),
    ("jobs", "Jobs"),
    ("messages", "Messages"),
    ("node", "Node"),
    ("rules", "Rules"),
)

OptionalPart = Literal["details", "logs", "commit index", "progress", "vote", "append", "beat", "reply", "lost"]
"""A part of the picture that the simple view leaves out until it is needed, or always in the case of "details".

"progress" is the leader's matchIndex and nextIndex. The last five are the legend's items for messages.
"""

LEGEND_PARTS: frozenset[OptionalPart] = frozenset(("vote", "append", "beat", "reply"))
"""The legend's items for the messages that every election has."""

ClickTarget = tuple[str | int, ...]
"""The identifier of a clickable element, for example `("node", 3)`."""

DRAG_THRESHOLD_PX = 5.0
"""Pixels that the pointer must move with its button down before a click becomes a drag."""

LOG_SCROLL_INTERVAL_S = 0.4
MAX_TIMED_ANIMATIONS = 1000

MIN_MESSAGES_TAB_SPAN_S, MAX_MESSAGES_TAB_SPAN_S = 0.001, 3600.0
"""Minimum and maximum time span of the Messages tab, in seconds."""


@dataclass(slots=True)
class LogViewport:
    """The columns that the Logs panel shows for all nodes. Its methods take the first log index of each column."""

    first_index: int = 1
    """The first visible index. Unlike its column's number, it stays the same if earlier columns merge or split."""
    scrolled_at: float = float("-inf")
    first_column: int = 0

    def scroll_to_end(self, starts: Sequence[int], count: int) -> None:
        """Scroll so that the last column is among the `count` visible ones, regardless of earlier scrolling."""
        step = max(1, count // 4)
        self.first_column = step * max(0, math.ceil((len(starts) - count) / step))
        self.first_index = starts[self.first_column] if starts else 1

    def follow_log_end(self, starts: Sequence[int], count: int, now: float) -> None:
        """Scroll to keep the last column visible: at once for one new column, and in jumps if the log grows faster."""
        self.first_column = bisect_right(starts, self.first_index) - 1
        hidden = len(starts) - count - self.first_column
        is_outside = hidden > 0 or self.first_index > starts[-1]
        if hidden == 1 or (is_outside and now - self.scrolled_at >= LOG_SCROLL_INTERVAL_S):
            self.first_column = len(starts) - count + (0 if hidden == 1 else count // 4)
            self.first_index, self.scrolled_at = starts[self.first_column], now
        elif -hidden > max(1, count // 4) and not is_outside:  # The panel has grown.
            self.first_column = max(0, len(starts) - count)
            self.first_index = starts[self.first_column]


@dataclass(slots=True)
class TimeViewport:
    """The visible range of a time axis. It scrolls with the present, and stays fixed while the past is shown."""

    start: float | None = None

    def scroll_to_show_time(self, default_start: float, span_s: float, shown: float | None) -> float:
        """Scroll so that the past time `shown` (None for the present) is visible. Return the time at the left edge."""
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
    """The interface state of one window: selections, scroll positions and the temporary status message."""

    selected: int | None = None
    shows_details: bool = True
    """Whether the window shows everything, or else the simple view."""
    revealed: set[OptionalPart] = field(default_factory=set)
    """The optional parts that are shown even in the simple view."""
    tabs: Sequence[tuple[TabName, str]] = DEFAULT_TABS
    tab: TabName = "story"
    lesson_text_placement: Literal["drawn", "over tab", "beside panels"] = "drawn"
    """Whether the Lesson tab is drawn, is left blank beneath a web page's HTML, or is left out in favour of it."""
    shows_product_name: bool = True
    """Whether the header begins with "Glassraft". A web page has the name in its own header."""
    hovered: ClickTarget | None = None
    lasso: list[tuple[float, float]] = field(default_factory=list)
    """The points of the lasso that the user is drawing around nodes."""
    event_list_scroll: int = 0
    """Number of rows by which the event list or the script is scrolled back from its end."""
    logs_scroll: int = 0
    """Number of columns by which the Logs panel is scrolled back."""
    branch_list_scroll: int = 0
    """Number of rows by which the playground's branch list is scrolled down from the current branch; negative is up."""
    rules_scroll: int = 0
    jobs_scroll: int = 0
    worker_page: int = 0
    """How often the user has turned to the next workers, if not all of them fit. It wraps around."""
    messages_span_s: float | None = None
    """Seconds on the Messages tab's time axis, or None until a default has been derived from the message rate."""
    highlighted_event: tuple[int, int] | None = None
    """The node ID and Lamport clock of the event whose causal past is highlighted."""
    perspective_node: int | None = None
    """The node from whose perspective the cluster is shown, or None to show everything."""
    notice: str = ""
    notice_until: float = 0.0
    warning: str = ""
    """A message about the whole picture. Unlike a notice, it neither expires nor gives way to the next."""
    skipped_events: EventsSkipped | None = None
    """The events that the picture last skipped, for as long as they are reported."""
    skipped_events_until: float = 0.0
    shows_held_entry: bool = False
    """Whether the picture is paused and the leader holds its entry, so that the user can still act on it."""
    can_hold_next_job: bool = False
    """Whether the picture is paused, and a job that the user submits now would be held at one copy."""
    is_looking_back_from_hold: bool = False
    """Whether the leader holds its entry while an earlier time is shown, so that the user can return to it."""
    moved_on: ClusterMovedOn | None = None
    """The reason why the leader no longer holds the entry of the paused picture."""
    commit_indexes: dict[int, int] = field(default_factory=dict)
    """Each node's commit index, sampled when the header was last drawn, so that all panels show the same values."""
    held_message_positions: dict[tuple[str, int], float] = field(default_factory=dict)
    """How far between sender and receiver each undelivered playground message is drawn, by ID and copy number."""
    travelling_commands: Sequence[str] = ()
    """The commands of a running playground that are not shown yet, because a client's request is still travelling."""
    request_progress: float = 0.0
    """The fraction of the way to its node that this request has covered."""
    _first_drawn_at: dict[Hashable, float] = field(default_factory=dict)
    log_viewport: LogViewport = field(default_factory=LogViewport)
    timeline_viewport: TimeViewport = field(default_factory=TimeViewport)
    messages_viewport: TimeViewport = field(default_factory=TimeViewport)

    def seconds_since_first_drawn(self, key: Hashable, now: float, *, is_new: bool = True) -> float:
        """Return the age of a short animation, which begins with the first call. If it is not new then, it is over."""
        if len(self._first_drawn_at) > MAX_TIMED_ANIMATIONS:
            del self._first_drawn_at[next(iter(self._first_drawn_at))]
        return now - self._first_drawn_at.setdefault(key, now if is_new else -math.inf)

    def zoom_messages_tab(self, by: int) -> None:
        """Halve the time span of the Messages tab if `by` is 1, or double it if `by` is -1."""
        if self.messages_span_s is not None:
            self.messages_span_s = min(
                MAX_MESSAGES_TAB_SPAN_S, max(MIN_MESSAGES_TAB_SPAN_S, self.messages_span_s / 2**by)
            )
            self.messages_viewport = TimeViewport()

    def toggle_causal_highlight(self, node: int, clock: int) -> None:
        """Highlight the events that causally precede an event, or clear the highlight if that event is chosen again."""
        self.highlighted_event = None if self.highlighted_event == (node, clock) else (node, clock)

    def show_notice(self, text: str, now: float, duration_s: float = 6.0) -> None:
        self.notice, self.notice_until = text, now + duration_s

    def expire_notice(self, now: float) -> bool:
        """Clear the temporary status message if it has expired, and return whether it was cleared."""
        if not self.notice or now < self.notice_until:
            return False
        self.notice = ""
        return True

    def update_skip_banner(self, skipped: EventsSkipped | None, now: float) -> bool:
        """Show any newly skipped events, or hide those that have expired. Return whether the banner has changed."""
        before = self.skipped_events
        if skipped is not None:
            self.skipped_events = skipped
            self.skipped_events_until = now + SKIP_BANNER_DURATION_S
        elif now >= self.skipped_events_until:
            self.skipped_events = None
        return self.skipped_events is not before

    def extend_selection_lasso(self, point: tuple[float, float]) -> None:
        """Add a point to the loop that the user is drawing around nodes, once the pointer has moved far enough."""
        if self.lasso and (len(self.lasso) > 1 or math.dist(self.lasso[0], point) > DRAG_THRESHOLD_PX):
            self.lasso.append(point)

    def select_node(self, node: int | None) -> None:
        """Select a node. None clears the selection, any highlighted events and the single-node view."""
        self.selected = node
        if node is None:
            self.highlighted_event = self.perspective_node = None

    def toggle_node_perspective(self, node: int) -> None:
        """Switch between showing only what `node` knows about the cluster and showing everything."""
        self.perspective_node = None if self.perspective_node == node else node
