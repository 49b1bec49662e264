"""Geometry of the main window: its five panels, the ring of nodes, the log grid and the timeline.

All lengths are in logical pixels. The layout is designed for `DEFAULT_WINDOW_SIZE` and shrinks proportionally
down to `MIN_WINDOW_SIZE`.
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass
from typing import NamedTuple

WISHED = (1360, 860)
MINIMUM = (1024, 640)

MARGIN = 16
GAP = 11
HEADER = 56

MAX_COLUMNS = 36

LOG_ROW, LOG_ROW_LOW = 27.0, 21.0
"""Height of a node's row in a lesson's log grid. Windows lower than `COMPACT_HEIGHT` use the compact value."""

ROOMY = 740.0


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

    def holds(self, x: float, y: float) -> bool:
        return self.x0 <= x < self.x1 and self.y0 <= y < self.y1


class Stretch(NamedTuple):
    """A line segment that can be clicked within `tolerance` pixels on either side."""

    x0: float
    y0: float
    x1: float
    y1: float
    reach: float

    def holds(self, x: float, y: float) -> bool:
        across, down = self.x1 - self.x0, self.y1 - self.y0
        along = ((x - self.x0) * across + (y - self.y0) * down) / (across**2 + down**2 or 1.0)
        share = min(1.0, max(0.0, along))
        return math.hypot(x - self.x0 - share * across, y - self.y0 - share * down) <= self.reach


class Around(NamedTuple):
    """The region between two concentric circles with the radii `inner` and `outer`."""

    x: float
    y: float
    inner: float
    outer: float

    def holds(self, x: float, y: float) -> bool:
        return self.inner <= math.hypot(x - self.x, y - self.y) <= self.outer


def beside(what: Box, width: float, height: float, room: Box) -> tuple[float, float]:
    """Return the top-left corner for a popup that lies next to `anchor` and within `bounds`.

    Try right, below, left and above, in that order. The popup covers `anchor` only if it fits on no side.
    """
    left = min(max(what.x0, room.x0), room.x1 - width)
    top = min(max(what.y0, room.y0), room.y1 - height)
    places = (
        (what.x1, top, what.x1 + width <= room.x1),
        (left, what.y1, what.y1 + height <= room.y1),
        (what.x0 - width, top, what.x0 - width >= room.x0),
        (left, what.y0 - height, what.y0 - height >= room.y0),
    )
    return next(((x, y) for x, y, fits in places if fits), (left, top))


def encloses(line: Sequence[tuple[float, float]], x: float, y: float) -> bool:
    """Return whether the polygon with these vertices contains the point, by the even-odd rule."""
    is_inside = False
    for (x0, y0), (x1, y1) in zip(line, (*line[1:], *line[:1]), strict=True):
        if (y0 > y) != (y1 > y) and x < x0 + (x1 - x0) * (y - y0) / (y1 - y0):
            is_inside = not is_inside
    return is_inside


PANELS = ("header", "cluster", "logs", "tabs", "time")


def panels(width: float, height: float, nodes: int) -> dict[str, Box]:
    """Return the box of each of the five panels, by name, for the given window size and number of nodes."""
    width, height = max(width, MINIMUM[0]), max(height, MINIMUM[1])
    right, bottom = width - MARGIN, height - MARGIN
    time_top = bottom - min(72 + 27 * max(nodes, 2), max(150, round(height * 0.24)))
    split = MARGIN + round((right - MARGIN - GAP) * 0.532)
    main_bottom = time_top - GAP
    main_height = main_bottom - HEADER
    logs_bottom = HEADER + min(76 + 42 * max(nodes, 2), round(main_height * (0.5 if nodes <= 5 else 0.54)))
    return {
        "header": Box(0, 0, width, HEADER),
        "cluster": Box(MARGIN, HEADER, split, main_bottom),
        "logs": Box(split + GAP, HEADER, right, logs_bottom),
        "tabs": Box(split + GAP, logs_bottom + GAP, right, main_bottom),
        "time": Box(MARGIN, time_top, right, bottom),
    }


def lesson_panels(width: float, height: float, nodes: int, *, lowest: float = 112.0) -> dict[str, Box]:
    """Return the panel boxes of a lesson window, which enlarges the tabs panel to fit the lesson's text.

    The logs panel shrinks, and the time panel is at most `max_time_height` pixels high.
    """
    boxes = panels(width, height, nodes)
    top, bottom = boxes["time"].y0, boxes["time"].y1
    time_top = max(top, bottom - lowest)
    logs = boxes["logs"]
    row = LOG_ROW if height >= ROOMY else LOG_ROW_LOW
    logs_bottom = min(logs.y1, HEADER + 80 + row * max(nodes, 2))
    return {
        "header": boxes["header"],
        "cluster": boxes["cluster"]._replace(y1=time_top - GAP),
        "logs": logs._replace(y1=logs_bottom),
        "tabs": boxes["tabs"]._replace(y0=logs_bottom + GAP, y1=time_top - GAP),
        "time": boxes["time"]._replace(y0=time_top),
    }


@dataclass(frozen=True, slots=True)
class Ring:
    """Positions of the nodes in the cluster panel: the first at 12 o'clock, the others clockwise."""

    centres: dict[int, tuple[float, float]]
    node_radius: float

    @property
    def timer_radius(self) -> float:
        """Radius of the election timer's arc and of the leader's outer ring."""
        return self.node_radius + max(6.0, self.node_radius * 0.18)

    @property
    def caption_drop(self) -> float:
        """Vertical distance from a node's centre to the centre of its caption."""
        return self.timer_radius + 14

    @property
    def small(self) -> bool:
        """Whether the nodes are too small for the regular fonts."""
        return self.node_radius < 34


def ring(width: float, height: float, ids: tuple[int, ...]) -> Ring:
    """Arrange the given nodes on a ring that fits a cluster panel of the given size."""
    count = max(len(ids), 1)
    top, bottom = 40.0, height - 44.0  # Leave space for the title and the legend.
    shares = [
        (-math.cos(2 * math.pi * at / count), math.sin(2 * math.pi * at / count)) for at in range(count)
    ]
    highest, lowest = min(share[0] for share in shares), max(share[0] for share in shares)
    room = bottom - top
    node = max(22.0, min(60.0, room * 0.088, 480.0 / count))
    reach = node + max(6.0, node * 0.18)
    above, below = reach + 14, reach + 24  # Space for a crown and for a caption.
    spread = max(lowest - highest, 0.001)
    vertical = max(20.0, (room - above - below) / spread) if count > 1 else 0.0
    horizontal_room = width / 2 - reach - 34
    vertical = min(vertical, 400.0, horizontal_room)
    horizontal = min(horizontal_room, vertical * (1.0 if count <= 5 else 1.6))
    used = vertical * spread + above + below if count > 1 else above + below
    centre_y = top + (room - used) / 2 + above - vertical * highest
    return Ring(
        {
            id: (width / 2 + horizontal * across, centre_y + vertical * down)
            for id, (down, across) in zip(ids, shares, strict=False)
        },
        node,
    )


@dataclass(frozen=True, slots=True)
class Grid:
    """Geometry of the log grid, which has one row per node and one column per log index."""

    left: float
    top: float
    pitch: float
    cell: float
    columns: int

    @property
    def step(self) -> float:
        """Horizontal distance from one column to the next."""
        return self.cell + 2

    def column(self, at: int) -> float:
        """Return the x coordinate of a column's left edge."""
        return self.left + at * self.step

    def row(self, at: int) -> float:
        """Return the y coordinate of the top edge of a row's cells."""
        return self.top + at * self.pitch


def grid(width: float, height: float, rows: int) -> Grid:
    """Lay out the log grid for a panel of the given size, with one row per node."""
    top, bottom = 49.0, height - 32.0
    pitch = min(42.0, (bottom - top) / max(rows, 1))
    cell = float(int(max(11.0, min(28.0, pitch * 0.7))))
    left = 73.0
    columns = int((width - left - 44) / (cell + 2))
    return Grid(left, top, pitch, cell, max(4, min(MAX_COLUMNS, columns)))


@dataclass(frozen=True, slots=True)
class Strip:
    """Geometry of the timeline: one horizontal lane per row, above a time axis."""

    left: float
    right: float
    top: float
    rows: int
    pitch: float
    lane: float
    axis: float

    def lane_middle(self, row: int) -> float:
        return self.top + row * self.pitch + self.pitch / 2

    def x(self, time: float, start: float, end: float) -> float:
        """Return the x coordinate of `time` on an axis from `start` to `end`, clamped to the timeline's edges."""
        share = (time - start) / max(end - start, 1e-9)
        return self.left + (self.right - self.left) * min(1.0, max(0.0, share))


def strip(width: float, height: float, rows: int) -> Strip:
    """Lay out a timeline with `rows` lanes in a panel of the given size."""
    top, axis = 42.0, height - 13.0
    pitch = min(27.0, (axis - 14 - top) / max(rows, 1))
    lane = max(5.0, min(10.0, pitch * 0.45))
    return Strip(80.0, width - 24.0, top, rows, pitch, lane, axis)
