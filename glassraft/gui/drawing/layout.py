"""Geometry of the main window: its five panels, the ring of nodes, the log grid and the timeline.

All lengths are in logical pixels. The layout is designed for `DEFAULT_WINDOW_SIZE` and shrinks proportionally
down to `MIN_WINDOW_SIZE`. The simple view has another arrangement for half a screen. A web page can be much narrower,
and then has its panels in one scrolling column. A surface magnifies a larger window by `zoom_for_size`.
"""

import math
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

DEFAULT_WINDOW_SIZE = (1360, 860)
MIN_WINDOW_SIZE = (1024, 640)
MIN_SIMPLE_WINDOW_SIZE = (640, 640)
"""The smallest size of the simple view outside lessons. It is half as wide as a 1080p screen at 150%."""
MIN_ZOOMED_WINDOW_SIZE = (1280, 640)
"""The logical size that a window keeps at least when it is magnified to fill a large screen."""
ZOOM_STEP = 0.125
"""The zoom changes in steps, because Tk has to render all fonts and shapes again for each new value."""

WINDOW_MARGIN = 16
PANEL_GAP = 11
HEADER_HEIGHT = 56

MIN_TWO_COLUMN_PAGE_SIZE = (860, 560)
"""The smallest size of the usual layout in a web page. A narrower page has one column, and a lower one scrolls."""
MIN_PAGE_HEIGHT_FOR_WIDE_HISTORY = 760
"""In a lower window, as on most laptops, a lesson's text takes the right half of the history panel's space."""
COLUMN_MARGIN = 8
"""The space around and between the panels of the one-column layout."""
NARROW_PANEL_WIDTH = 440
"""The width below which a panel rearranges its content, as on a phone or on half a screen."""

MIN_RING_HALF_WIDTH = 120.0
"""Half the width that the ring of nodes keeps in a panel of little height, so that captions do not overlap."""
WIDE_RING_ASPECT_RATIO = 1.75
"""The ratio of a panel's width to its height from which the ring is flattened, to leave room for larger nodes."""
SUMMARY_HEIGHT = 250.0
HALF_SCREEN_SUMMARY_HEIGHT = 215.0
WRAPPED_SUMMARY_HEIGHT = 290.0
MIN_UNWRAPPED_SUMMARY_WIDTH = 480.0
"""The width that the summary needs for each step of a submission to fit on one line."""
MIN_LESSON_TEXT_HEIGHT = 350.0
MIN_QUEUE_HEIGHT = 108.0
PREFERRED_QUEUE_HEIGHT = 138.0
MAX_SIMPLE_TIME_HEIGHT = 150.0
CROWN_HEIGHT = 16.0
RING_MARGINS = 84.0
"""The height of the cluster panel's title and legend."""
LEGEND_MARGIN = 44.0
"""The height that the legend takes from the bottom of the cluster panel."""
MAX_LOG_COLUMNS = 36
MIN_LOG_CELL_WIDTH, MAX_LOG_CELL_HEIGHT = 20.0, 56.0
LOG_CELL_WIDTH_BY_TEXT_LINES = {1: 94.0, 2: 70.0, 3: 64.0}
"""The least width of a log cell in which its term, its command and its job can all be read."""
MAX_LESSON_LOG_ROW_HEIGHT = 38.0
MIN_LOG_ROW_HEIGHT = 13.0
PREFERRED_LOG_ROW_HEIGHT = 54.0
"""The height of a row whose cells have a line each for the term, the command and the job."""
LOG_GRID_MARGINS = 80.0
"""The height of the logs panel without its rows."""
SIMPLE_LOG_GRID_TOP, SIMPLE_LOG_GRID_BOTTOM_MARGIN = 52.0, 3.0
MAX_SIMPLE_LOG_ROW_HEIGHT = 90.0
LARGE_TYPE_LOG_ROW_HEIGHT = 43.0
"""The height of a row of the simple view whose cells have two lines of large type."""

LOG_ROW_HEIGHT, COMPACT_LOG_ROW_HEIGHT = 29.0, 21.0
"""Height in pixels of a node's row in a comparison page's log grid: normally, and in a window of little height."""

COMPACT_LAYOUT_HEIGHT_THRESHOLD_PX = 860.0
"""Window height in pixels below which the rows of a lesson's log grid shrink, to leave room for its text."""


class Box(NamedTuple):
    """An axis-aligned rectangle, given by its top-left and bottom-right corners."""

    x0: float
    y0: float
    x1: float
    y1: float

    @property
    def width(self) -> float:
        return self.x1 - self.x0

    @property
    def height(self) -> float:
        return self.y1 - self.y0

    def shift(self, dx: float, dy: float) -> "Box":
        return Box(self.x0 + dx, self.y0 + dy, self.x1 + dx, self.y1 + dy)

    def contains(self, x: float, y: float) -> bool:
        return self.x0 <= x < self.x1 and self.y0 <= y < self.y1


class ClickableSegment(NamedTuple):
    """A line segment that can be clicked within `tolerance` pixels on either side."""

    x0: float
    y0: float
    x1: float
    y1: float
    tolerance: float

    def contains(self, x: float, y: float) -> bool:
        dx, dy = self.x1 - self.x0, self.y1 - self.y0
        along = ((x - self.x0) * dx + (y - self.y0) * dy) / (dx**2 + dy**2 or 1.0)
        fraction = min(1.0, max(0.0, along))
        return math.hypot(x - self.x0 - fraction * dx, y - self.y0 - fraction * dy) <= self.tolerance


class Annulus(NamedTuple):
    """The region between two concentric circles with the radii `inner` and `outer`."""

    x: float
    y: float
    inner: float
    outer: float

    def contains(self, x: float, y: float) -> bool:
        return self.inner <= math.hypot(x - self.x, y - self.y) <= self.outer


def position_popup(anchor: Box, width: float, height: float, bounds: Box) -> tuple[float, float]:
    """Return the top-left corner for a popup that lies next to `anchor` and within `bounds`.

    Try right, below, left and above, in that order. The popup covers `anchor` only if it fits on no side.
    """
    left = min(max(anchor.x0, bounds.x0), bounds.x1 - width)
    top = min(max(anchor.y0, bounds.y0), bounds.y1 - height)
    candidates = (
        (anchor.x1, top, anchor.x1 + width <= bounds.x1),
        (left, anchor.y1, anchor.y1 + height <= bounds.y1),
        (anchor.x0 - width, top, anchor.x0 - width >= bounds.x0),
        (left, anchor.y0 - height, anchor.y0 - height >= bounds.y0),
    )
    return next(((x, y) for x, y, fits in candidates if fits), (left, top))


def polygon_contains(vertices: Sequence[tuple[float, float]], x: float, y: float) -> bool:
    """Return whether the polygon with these vertices contains the point, by the even-odd rule."""
    is_inside = False
    for (x0, y0), (x1, y1) in zip(vertices, (*vertices[1:], *vertices[:1]), strict=True):
        if (y0 > y) != (y1 > y) and x < x0 + (x1 - x0) * (y - y0) / (y1 - y0):
            is_inside = not is_inside
    return is_inside


def zoom_for_size(width: float, height: float) -> float:
    """Return the magnification at which a window of this many pixels shows as much as it does on a laptop."""
    zoom = min(width / MIN_ZOOMED_WINDOW_SIZE[0], height / MIN_ZOOMED_WINDOW_SIZE[1])
    return zoom // ZOOM_STEP * ZOOM_STEP


PANEL_NAMES = ("header", "cluster", "logs", "tabs", "queue", "time")


def layout_panels(
    width: float, height: float, nodes: int, *, min_size: tuple[int, int] = MIN_WINDOW_SIZE
) -> dict[str, Box]:
    """Return the rectangle of each of the window's five panels, by name, for this window size and node count."""
    width, height = max(width, min_size[0]), max(height, min_size[1])
    right, bottom = width - WINDOW_MARGIN, height - WINDOW_MARGIN
    time_top = bottom - min(72 + 27 * max(nodes, 2), max(150, round(height * 0.24)))
    split = WINDOW_MARGIN + round((right - WINDOW_MARGIN - PANEL_GAP) * 0.532)
    main_bottom = time_top - PANEL_GAP
    main_height = main_bottom - HEADER_HEIGHT
    logs_bottom = HEADER_HEIGHT + min(76 + 42 * max(nodes, 2), round(main_height * (0.5 if nodes <= 5 else 0.54)))
    return {
        "header": Box(0, 0, width, HEADER_HEIGHT),
        "cluster": Box(WINDOW_MARGIN, HEADER_HEIGHT, split, main_bottom),
        "logs": Box(split + PANEL_GAP, HEADER_HEIGHT, right, logs_bottom),
        "tabs": Box(split + PANEL_GAP, logs_bottom + PANEL_GAP, right, main_bottom),
        "time": Box(WINDOW_MARGIN, time_top, right, bottom),
    }


def extend_header(boxes: dict[str, Box], by: float) -> dict[str, Box]:
    """Return the panels with a header that is `by` pixels higher. The logs, which need their space most, keep it."""
    rest = round(by * 0.4)
    shifts = {"header": (0, by), "cluster": (by, rest), "logs": (by, by), "tabs": (by, rest), "time": (rest, 0)}
    shifts["queue"] = shifts["logs"]
    if is_one_column(boxes):
        shifts = dict.fromkeys(boxes, (by, by)) | {"header": (0, by)}
    return {name: box._replace(y0=box.y0 + shifts[name][0], y1=box.y1 + shifts[name][1]) for name, box in boxes.items()}


def layout_lesson_panels(
    width: float,
    height: float,
    nodes: int,
    *,
    max_time_height: float = 112.0,
    min_size: tuple[int, int] = MIN_WINDOW_SIZE,
) -> dict[str, Box]:
    """Return the rectangle of each panel in a lesson window, which has more space for text than the main window.

    The tabs panel grows, the logs panel shrinks, and the time panel is at most `max_time_height` pixels high.
    """
    boxes = layout_panels(width, height, nodes, min_size=min_size)
    top, bottom = boxes["time"].y0, boxes["time"].y1
    time_top = max(top, bottom - max_time_height)
    logs = boxes["logs"]
    growth = min(
        1.0, max(0.0, (height - MIN_WINDOW_SIZE[1]) / (COMPACT_LAYOUT_HEIGHT_THRESHOLD_PX - MIN_WINDOW_SIZE[1]))
    )
    row = round(COMPACT_LOG_ROW_HEIGHT + (MAX_LESSON_LOG_ROW_HEIGHT - COMPACT_LOG_ROW_HEIGHT) * growth)
    logs_bottom = min(logs.y1, HEADER_HEIGHT + 80 + row * max(nodes, 2))
    is_low = height < MIN_PAGE_HEIGHT_FOR_WIDE_HISTORY
    return {
        "header": boxes["header"],
        "cluster": boxes["cluster"]._replace(y1=time_top - PANEL_GAP),
        "logs": logs._replace(y1=logs_bottom),
        "tabs": boxes["tabs"]._replace(y0=logs_bottom + PANEL_GAP, y1=bottom if is_low else time_top - PANEL_GAP),
        "time": boxes["time"]._replace(y0=time_top, x1=boxes["cluster" if is_low else "time"].x1),
    }


def layout_page_panels(width: float, height: float, nodes: int, *, is_lesson: bool = False) -> dict[str, Box]:
    """Return the rectangle of each panel in a web page: as on the desktop if that fits, and else in one column."""
    if width < MIN_TWO_COLUMN_PAGE_SIZE[0]:
        return layout_one_column(width, height, nodes, is_lesson=is_lesson)
    if not is_lesson:
        return layout_panels(width, height, nodes, min_size=MIN_TWO_COLUMN_PAGE_SIZE)
    return layout_lesson_panels(width, height, nodes, min_size=MIN_TWO_COLUMN_PAGE_SIZE)


def layout_one_column(width: float, height: float, nodes: int, *, is_lesson: bool = False) -> dict[str, Box]:
    """Stack the panels in a column that scrolls. The most important ones come first.

    The cluster takes the height that the header, the logs and the time panel leave. In a lesson its height is fixed,
    because the page's text below the panels changes `height` at every step.
    """
    heights: dict[str, float] = {"header": HEADER_HEIGHT, "logs": min_logs_height(nodes), "time": 150, "tabs": 340}
    free = height - sum(heights[name] + COLUMN_MARGIN for name in ("header", "logs", "time")) - 2 * COLUMN_MARGIN
    heights["cluster"] = round(max(min_cluster_height(nodes), 0.6 * width if is_lesson else min(free, width)))
    order = ("header", "cluster", "logs", *(("tabs", "time") if is_lesson else ("time", "tabs")))
    return _stack_panels(width, {name: heights[name] for name in order})


def _stack_panels(width: float, heights: Mapping[str, float]) -> dict[str, Box]:
    boxes, y = {}, float(COLUMN_MARGIN)
    for name, height in heights.items():
        if name == "header":  # It has no frame, and includes its margins.
            boxes[name] = Box(0, y - COLUMN_MARGIN, width, y - COLUMN_MARGIN + height)
            y = boxes[name].y1
        else:
            boxes[name] = Box(COLUMN_MARGIN, y, width - COLUMN_MARGIN, y + height)
            y = boxes[name].y1 + COLUMN_MARGIN
    return {name: boxes[name] for name in PANEL_NAMES if name in boxes}


def simplify_layout(
    boxes: dict[str, Box],
    nodes: int,
    window_width: float = math.inf,
    *,
    shown: Collection[str],
    is_lesson: bool,
    has_history: bool = True,
    is_about_logs: bool = False,
) -> dict[str, Box]:
    """Rearrange the five panels for the simple view, and keep those in `shown`.

    The text keeps its place when another panel appears. Without `has_history`, the time panel has room only for its
    buttons. The queue is left out if it would make the cluster or the logs unreadable. A lesson that `is_about_logs`
    gives them the full width, except while the time panel is shown.
    """
    is_half_screen = window_width < boxes["header"].width and not is_lesson
    if has_history:
        time_height = min(boxes["time"].height, MAX_SIMPLE_TIME_HEIGHT)
    else:
        time_height = 80 if is_one_column(boxes) or is_half_screen else 62
    if is_one_column(boxes):
        return _simplify_one_column(boxes, shown, time_height, is_lesson=is_lesson)
    if is_half_screen:
        simple = _layout_half_screen(window_width, boxes["time"].y1 + WINDOW_MARGIN, nodes, shown, time_height)
    elif is_about_logs and "logs" in shown and "time" not in shown:
        simple = _layout_wide_logs(boxes, nodes)
    else:
        simple = _simplify_two_columns(boxes, nodes, shown, time_height, is_lesson=is_lesson)
    return {name: box for name, box in simple.items() if name in shown}


def _simplify_one_column(
    boxes: dict[str, Box], shown: Collection[str], time_height: float, *, is_lesson: bool
) -> dict[str, Box]:
    """Stack the simple view's panels. A page shows a lesson's text below them."""
    if is_lesson:  # The cards are at the top of the cluster, so a phone shows them together with the queue.
        order: tuple[str, ...] = ("header", "queue", "cluster", "logs", "time")
    else:
        order = ("header", "cluster", "time", "tabs", "queue", "logs")
    heights = {name: box.height for name, box in boxes.items()} | {
        "tabs": summary_height(boxes["cluster"].width),
        "queue": PREFERRED_QUEUE_HEIGHT,
        "time": time_height,
    }
    return _stack_panels(boxes["header"].width, {name: heights[name] for name in order if name in shown})


def _simplify_two_columns(
    boxes: dict[str, Box], nodes: int, shown: Collection[str], time_height: float, *, is_lesson: bool
) -> dict[str, Box]:
    """Put the cluster on the left, and the text above the logs on the right.

    The queue and the time panel take their space from the logs if those can spare it, and otherwise from the cluster.
    """
    bottom = boxes["time"].y1
    right = boxes["logs"]._replace(y1=bottom)
    if is_lesson:
        logs_height = max(min_logs_height(nodes), min(boxes["logs"].height + 80, right.height - MIN_LESSON_TEXT_HEIGHT))
        text, logs = _split_off_bottom(right, logs_height)
    else:
        text, logs = _split_off_top(right, summary_height(right.width))
    simple = {"header": boxes["header"], "cluster": boxes["cluster"]._replace(y1=bottom), "logs": logs, "tabs": text}
    has_queue = "queue" in shown
    spare = logs.height - min_logs_height(nodes)
    is_queue_above_logs = has_queue and not is_lesson and spare >= MIN_QUEUE_HEIGHT + PANEL_GAP
    if is_queue_above_logs:
        spare -= MIN_QUEUE_HEIGHT + PANEL_GAP
    if "time" in shown:
        above = "logs" if spare >= time_height + PANEL_GAP else "cluster"
        simple[above], simple["time"] = _split_off_bottom(simple[above], time_height)
    if is_queue_above_logs:
        queue_height = _choose_queue_height(
            simple["logs"].height - PANEL_GAP, _large_type_logs_height(nodes), _preferred_logs_height(nodes)
        )
        simple["queue"], simple["logs"] = _split_off_top(simple["logs"], queue_height)
    elif has_queue:
        spare = simple["cluster"].height - PANEL_GAP - _min_squeezed_cluster_height(nodes)
        if spare >= MIN_QUEUE_HEIGHT:
            queue_height = min(spare, PREFERRED_QUEUE_HEIGHT)
            simple["cluster"], simple["queue"] = _split_off_bottom(simple["cluster"], queue_height)
    return simple


def _layout_wide_logs(boxes: dict[str, Box], nodes: int) -> dict[str, Box]:
    """Put the cluster next to a lesson's text, and the logs below both."""
    whole = boxes["cluster"]._replace(x1=boxes["logs"].x1, y1=boxes["time"].y1)
    logs_height = max(min_logs_height(nodes), min(whole.height / 2, whole.height - MIN_LESSON_TEXT_HEIGHT))
    upper, logs = _split_off_bottom(whole, round(logs_height))
    return {
        "header": boxes["header"],
        "cluster": upper._replace(x1=boxes["cluster"].x1),
        "logs": logs,
        "tabs": upper._replace(x0=boxes["logs"].x0),
    }


def _layout_half_screen(
    width: float, height: float, nodes: int, shown: Collection[str], time_height: float
) -> dict[str, Box]:
    """Put the text at the top, and the cluster next to the logs and the time panel.

    The queue spans the bottom if the cluster can spare the space, and is otherwise above the logs.
    """
    width = max(width, MIN_SIMPLE_WINDOW_SIZE[0])
    gap = COLUMN_MARGIN
    boxes = {"header": Box(0, 0, width, HEADER_HEIGHT)}
    rest = Box(gap, HEADER_HEIGHT, width - gap, height - gap)
    boxes["tabs"], rest = _split_off_top(rest, HALF_SCREEN_SUMMARY_HEIGHT, gap)
    right_height = LOG_GRID_MARGINS + MIN_LOG_ROW_HEIGHT * nodes
    if "time" in shown:
        right_height += gap + time_height
    has_queue = "queue" in shown and rest.height - gap - right_height >= MIN_QUEUE_HEIGHT
    middle = round(width / 2)
    min_height = max(right_height, _min_squeezed_cluster_height(nodes))
    if has_queue and rest.height - gap - min_height >= MIN_QUEUE_HEIGHT:
        preferred_height = max(middle + RING_MARGINS, _preferred_logs_height(nodes))
        queue_height = _choose_queue_height(rest.height - gap, min_height, preferred_height)
        rest, boxes["queue"] = _split_off_bottom(rest, queue_height, gap)
    boxes["cluster"] = rest._replace(x1=middle)
    boxes["logs"] = rest._replace(x0=middle + gap)
    if "time" in shown:
        boxes["logs"], boxes["time"] = _split_off_bottom(boxes["logs"], time_height, gap)
    if has_queue and "queue" not in boxes:
        min_height = LOG_GRID_MARGINS + COMPACT_LOG_ROW_HEIGHT * nodes
        queue_height = _choose_queue_height(boxes["logs"].height - gap, min_height, _preferred_logs_height(nodes))
        boxes["queue"], boxes["logs"] = _split_off_top(boxes["logs"], queue_height, gap)
    return boxes


def _split_off_top(box: Box, height: float, gap: float = PANEL_GAP) -> tuple[Box, Box]:
    """Divide a box into an upper one of the given height, and a lower one."""
    return box._replace(y1=box.y0 + height), box._replace(y0=box.y0 + height + gap)


def _split_off_bottom(box: Box, height: float, gap: float = PANEL_GAP) -> tuple[Box, Box]:
    """Divide a box into an upper one, and a lower one of the given height."""
    return _split_off_top(box, box.height - gap - height, gap)


def _choose_queue_height(total: float, neighbour_min: float, neighbour_preferred: float) -> float:
    """Return the queue's share of a height. It exceeds its preferred height only once its neighbour has its own."""
    wanted = max(PREFERRED_QUEUE_HEIGHT, total - neighbour_preferred)
    return max(MIN_QUEUE_HEIGHT, min(wanted, total - neighbour_min))


def summary_height(width: float) -> float:
    return SUMMARY_HEIGHT if width >= MIN_UNWRAPPED_SUMMARY_WIDTH else WRAPPED_SUMMARY_HEIGHT


def min_cluster_height(nodes: int) -> float:
    """Return the height that the cluster panel needs at a phone's width, so that no caption covers a node."""
    return 260 if nodes <= 3 else 310 if nodes <= 5 else 370


def _min_squeezed_cluster_height(nodes: int) -> float:
    """Return the height to which the cluster panel may shrink in favour of the queue."""
    return min_cluster_height(nodes) - 15


def min_logs_height(nodes: int) -> float:
    return LOG_GRID_MARGINS + (LOG_ROW_HEIGHT if nodes <= 5 else COMPACT_LOG_ROW_HEIGHT) * max(nodes, 2)


def _large_type_logs_height(nodes: int) -> float:
    return SIMPLE_LOG_GRID_TOP + LARGE_TYPE_LOG_ROW_HEIGHT * nodes + SIMPLE_LOG_GRID_BOTTOM_MARGIN


def _preferred_logs_height(nodes: int) -> float:
    return LOG_GRID_MARGINS + PREFERRED_LOG_ROW_HEIGHT * nodes


def is_one_column(boxes: dict[str, Box]) -> bool:
    return len({box.x0 for name, box in boxes.items() if name != "header"}) == 1


@dataclass(frozen=True, slots=True)
class NodeRingLayout:
    """Positions of the nodes in the cluster panel: the first at 12 o'clock, the others clockwise."""

    centres: dict[int, tuple[float, float]]
    node_radius: float
    is_narrow: bool = False
    """Whether the clients' cards in the top corners leave no space for a caption above the nodes at the sides."""

    @property
    def timer_arc_radius(self) -> float:
        """Radius of the arc that shows a node's election timer, and of the outer ring drawn around the leader."""
        return self.node_radius + max(6.0, self.node_radius * 0.18)

    def caption_centre(self, id: int, width: float, *, has_crown: bool = False) -> tuple[float, float]:
        """Return the centre of a node's caption. It lies outside the ring, where no link or message crosses it."""
        angle = 2 * math.pi * list(self.centres).index(id) / len(self.centres)
        (x, y), offset = self.centres[id], self.timer_arc_radius + 14
        is_above = math.cos(angle) > (0.7 if self.is_narrow else 0.01)
        x += math.sin(angle) * max(0.0, width / 2 - self.node_radius / 2)
        return x, round(y - offset - CROWN_HEIGHT * has_crown if is_above else y + offset)

    @property
    def needs_small_fonts(self) -> bool:
        """Whether the circles that represent the nodes are too small for the regular fonts."""
        return self.node_radius < 34


def is_ring_crowded(width: float, nodes: int) -> bool:
    """Return whether a panel is so narrow that its nodes need the smallest circles."""
    return nodes > 5 and width < NARROW_PANEL_WIDTH


def layout_node_ring(width: float, height: float, ids: tuple[int, ...]) -> NodeRingLayout:
    """Position the given nodes in a circle that fits a panel of the given size."""
    count = max(len(ids), 1)
    top, bottom = 40.0, height - LEGEND_MARGIN  # Leave space for the title and the legend.
    directions = [(-math.cos(2 * math.pi * i / count), math.sin(2 * math.pi * i / count)) for i in range(count)]
    highest, lowest = (min(direction[0] for direction in directions), max(direction[0] for direction in directions))
    available = bottom - top
    is_wide = width >= WIDE_RING_ASPECT_RATIO * height
    share = 0.135 if is_wide else 0.088
    radius = max(22.0, min(60.0, available * share, width * 0.115, available * 0.57 // count, 480.0 / count))
    if is_ring_crowded(width, count):
        radius = 22.0
    outer_radius = radius + max(6.0, radius * 0.18)
    above, below = outer_radius + CROWN_HEIGHT + 12, outer_radius + 24  # Space for the captions and a crown.
    spread = max(lowest - highest, 0.001)
    vertical = max(20.0, (available - above - below) / spread) if count > 1 else 0.0
    max_horizontal = width / 2 - outer_radius - 34
    vertical = min(vertical, 400.0, max_horizontal)
    stretch = 2.4 if is_wide else 1.0 if count <= 5 else 1.6
    horizontal = min(max_horizontal, max(MIN_RING_HALF_WIDTH, vertical * stretch))
    used = vertical * spread + above + below if count > 1 else above + below
    centre_y = top + (available - used) / 2 + above - vertical * highest
    return NodeRingLayout(
        {
            id: (width / 2 + horizontal * across, centre_y + vertical * down)
            for id, (down, across) in zip(ids, directions, strict=False)
        },
        radius,
        width < NARROW_PANEL_WIDTH,
    )


@dataclass(frozen=True, slots=True)
class LogGrid:
    """Geometry of the log grid, which has one row per node and one column per log index."""

    left: float
    top: float
    row_pitch: float
    cell_size: float
    """The height of a cell."""
    columns: int
    cell_width: float
    text_lines: int = 1
    """The number of lines of text that fit into a cell, from 1 to 3."""

    @property
    def column_spacing(self) -> float:
        return self.cell_width + 2

    def column_x(self, column: int) -> float:
        """Return the x coordinate of a column's left edge."""
        return self.left + column * self.column_spacing

    def row_y(self, row: int) -> float:
        """Return the y coordinate of the top edge of a row's cells."""
        return self.top + row * self.row_pitch


def layout_log_grid(width: float, height: float, rows: int, last_index: int = 0, job_width: float = 0.0) -> LogGrid:
    """Lay out the log grid with one row per node, in cells that can be read. `job_width` is that of a job's name.

    The cells are narrower only if that makes all entries up to `last_index` visible at once.
    """
    left, top, bottom = 73.0, 49.0, height - 30.0
    pitch = min(MAX_LOG_CELL_HEIGHT + 6, (bottom - top) / max(rows, 1))
    cell_height = float(int(max(11.0, pitch - max(2.0, pitch * 0.09))))
    available = width - left - 30  # Leave space for the number of entries that do not fit.
    text_lines = 3 if cell_height >= 42 else 2 if cell_height >= 24 else 1
    readable_width = LOG_CELL_WIDTH_BY_TEXT_LINES[text_lines] + max(0.0, job_width - 40)
    columns = max(4, min(MAX_LOG_COLUMNS, int(available / (readable_width + 2))))
    needed = last_index + 1  # Add a column for nextIndex.
    if columns < needed <= available / (MIN_LOG_CELL_WIDTH + 2):
        columns = needed
    return LogGrid(left, top, pitch, cell_height, columns, available // columns - 2, text_lines)


def layout_simple_log_rows(height: float, rows: int) -> LogGrid:
    """Lay out the rows of the simple view's log grid. Its columns depend on the type, so it has none yet."""
    rows_height = height - SIMPLE_LOG_GRID_TOP - SIMPLE_LOG_GRID_BOTTOM_MARGIN
    pitch = min(MAX_SIMPLE_LOG_ROW_HEIGHT, rows_height / max(rows, 1))
    cell_height = float(int(max(11.0, pitch - max(2.0, pitch * 0.08))))
    return LogGrid(66.0, SIMPLE_LOG_GRID_TOP, pitch, cell_height, columns=0, cell_width=0.0)


@dataclass(frozen=True, slots=True)
class TimelineLayout:
    """Geometry of the timeline: a horizontal lane for each node and for the clients, above a time axis."""

    left: float
    right: float
    top: float
    rows: int
    row_pitch: float
    lane_height: float
    axis_y: float

    def lane_centre_y(self, row: int) -> float:
        return self.top + row * self.row_pitch + self.row_pitch / 2

    def time_to_x(self, time: float, start: float, end: float) -> float:
        """Return the x coordinate of `time` on an axis from `start` to `end`, clamped to the timeline's edges."""
        fraction = (time - start) / max(end - start, 1e-9)
        return self.left + (self.right - self.left) * min(1.0, max(0.0, fraction))


def layout_timeline(width: float, height: float, rows: int) -> TimelineLayout:
    """Lay out a timeline with `rows` lanes in a panel of the given size."""
    top, axis = 42.0, height - 13.0
    pitch = min(27.0, (axis - 14 - top) / max(rows, 1))
    lane = max(5.0, min(10.0, pitch * 0.45))
    return TimelineLayout(80.0, width - 24.0, top, rows, pitch, lane, axis)
