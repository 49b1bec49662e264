"""Clipping of a convex polygon to a box, by the Sutherland-Hodgman algorithm."""

from collections.abc import Iterator
from functools import lru_cache
from itertools import pairwise

from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import Point


@lru_cache(maxsize=256)
def clip_polygon(corners: tuple[Point, ...], box: Box) -> tuple[Point, ...]:
    """Return the corners of the part of a convex polygon that lies inside `box`. Empty if there is no such part."""
    for axis, limit, inward in ((0, box.x0, 1), (0, box.x1, -1), (1, box.y0, 1), (1, box.y1, -1)):
        corners = tuple(_clip_at_edge(corners, axis, limit, inward))
    return corners


def _clip_at_edge(corners: tuple[Point, ...], axis: int, limit: float, inward: int) -> Iterator[Point]:
    """Keep the part whose coordinate on `axis` is above `limit` if `inward` is 1, or below it if `inward` is -1."""
    for start, end in pairwise(corners + corners[:1]):
        start_depth = (start[axis] - limit) * inward
        end_depth = (end[axis] - limit) * inward
        if start_depth > 0:
            yield start
        if (start_depth > 0) != (end_depth > 0):
            fraction = start_depth / (start_depth - end_depth)
            yield start[0] + (end[0] - start[0]) * fraction, start[1] + (end[1] - start[1]) * fraction
