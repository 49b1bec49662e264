"""Geometry of the strip of workers, which lies below the ring of nodes in the cluster panel.

Its height depends only on the panel's size and the number of nodes, so nothing moves when jobs come and go.
"""

from collections.abc import Sequence
from typing import Final, NamedTuple

from glassraft.gui.drawing.layout import LEGEND_MARGIN, NARROW_PANEL_WIDTH, Box, min_cluster_height

MIN_TILE_WIDTH: Final = 112.0
MAX_TILE_WIDTH: Final = 270.0
BOTTOM_MARGIN: Final = 4.0


class StripStyle(NamedTuple):
    """The vertical dimensions of a worker's tile, which has a line for its name and two for each job."""

    job_rows: int
    line_height: float
    padding: float
    gap_above: float
    """The distance from the ring's area. That includes a margin, of which a negative distance takes a part."""
    has_legend: bool
    """Whether the panel keeps its legend. If not, the strip takes its place."""

    @property
    def row_height(self) -> float:
        return 2 * self.line_height + self.padding

    @property
    def height(self) -> float:
        return self.line_height + self.job_rows * self.row_height + 2 * self.padding


_STYLES: Final = (
    (StripStyle(2, 17.0, 4.0, 8.0, has_legend=True), 60.0),
    (StripStyle(1, 17.0, 4.0, 4.0, has_legend=True), 0.0),
    (StripStyle(1, 17.0, 4.0, 2.0, has_legend=False), 0.0),
)
"""The styles in order of preference, each with the height that must remain for the ring beyond its minimum."""

_SMALLEST_STYLE: Final = StripStyle(1, 13.0, 2.0, -2.0, has_legend=False)


class WorkerStrip(NamedTuple):
    box: Box
    style: StripStyle
    is_narrow: bool

    @property
    def ring_panel_height(self) -> float:
        """The height of a panel without workers whose ring would end just above the strip."""
        return self.box.y0 - self.style.gap_above + LEGEND_MARGIN


class TileRow(NamedTuple):
    tiles: Sequence[Box]
    buttons: Box | None
    """The column for the buttons that add a worker and that show the others."""


def layout_worker_strip(width: float, height: float, nodes: int, *, needs_legend: bool = False) -> WorkerStrip:
    """Return the largest strip that leaves enough of a panel to the ring."""
    is_narrow = width < NARROW_PANEL_WIDTH
    margin = 6.0 if is_narrow else 15.0

    def place(style: StripStyle) -> WorkerStrip:
        style = style._replace(has_legend=style.has_legend or needs_legend)
        bottom = round(height) - (LEGEND_MARGIN if style.has_legend else BOTTOM_MARGIN)
        return WorkerStrip(Box(margin, bottom - style.height, width - margin, bottom), style, is_narrow)

    for style, spare in _STYLES:
        if (strip := place(style)).ring_panel_height >= min_cluster_height(nodes) + spare:
            return strip
    return place(_SMALLEST_STYLE)


def layout_tiles(strip: WorkerStrip, workers: int, *, has_add_button: bool) -> TileRow:
    """Centre as many tiles in the strip as fit. If some do not, there is a column for a button that shows them."""
    box = strip.box
    gap, buttons_width = (5.0, 58.0) if strip.is_narrow else (8.0, 74.0)
    has_buttons = has_add_button or workers * (MIN_TILE_WIDTH + gap) - gap > box.width
    available = box.width - (buttons_width if has_buttons else -gap)
    count = max(1, min(workers, int(available / (MIN_TILE_WIDTH + gap))))
    pitch = min(MAX_TILE_WIDTH + gap, available // count)
    left = round(box.x0 + (available - count * pitch) / 2)
    tiles = [box._replace(x0=left + i * pitch, x1=left + (i + 1) * pitch - gap) for i in range(count)]
    end = left + count * pitch
    return TileRow(tiles, box._replace(x0=end, x1=end + buttons_width) if has_buttons else None)
