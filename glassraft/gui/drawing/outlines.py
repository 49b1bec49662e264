"""Conversion of shapes to filled outlines, which the SVG exporter writes and the PNG exporter rasterizes.

An outline is a list of closed contours, each a list of vertices in logical pixels. A contour with the opposite
winding direction is a hole. `Text` shapes have no outline; the exporters handle them separately.
"""

import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, Final

from glassraft.gui.drawing.raster import shrunk
from glassraft.gui.drawing.shapes import Arc, Circle, Line, Point, Polygon, Rect, Shape

Outline = Sequence[Sequence[Point]]
Filled = tuple[str, Outline]
"""A colour and the outline to fill with it."""

HATCH_PX: Final = 7.0
HATCH_WIDTH: Final = 1.7


def filled(shape: Shape) -> Iterator[Filled]:
    """Return the filled outlines that make up a shape, from back to front. `Text` has none."""
    way = _WAYS.get(type(shape))
    return iter(()) if way is None else way(shape)


def _circle(shape: Circle) -> Iterator[Filled]:
    middle, r = (shape.x, shape.y), shape.r
    if shape.fill:
        yield shape.fill, [_around(middle, r)]
    if shape.hatch:
        yield shape.hatch, list(_hatch(middle, r - shape.width / 2))
    if shape.outline:
        yield shape.outline, _dashed(shape) if shape.dash else _ring(middle, r, shape.width)


def _arc(shape: Arc) -> Iterator[Filled]:
    middle = shape.x, shape.y
    if shape.share >= 1:
        yield shape.colour, _ring(middle, shape.r, shape.width)
    elif shape.share > 0:
        yield shape.colour, [_band(middle, shape.r, shape.width, 0, shape.share)]


def _line(shape: Line) -> Iterator[Filled]:
    strokes: list[Sequence[Point]] = []
    for start, end in zip(shape.points, shape.points[1:], strict=False):
        if start[0] == end[0] or start[1] == end[1]:  # Snap to whole pixels to avoid blur.
            off = round(shape.width) % 2 / 2
            start, end = ((round(x) + off, round(y) + off) for x, y in (start, end))
        strokes += _strokes(start, end, shape.width, shape.dash)
    yield shape.colour, strokes


def _rect(shape: Rect) -> Iterator[Filled]:
    x0, y0, x1, y1 = (round(value) for value in (shape.x0, shape.y0, shape.x1, shape.y1))
    if shape.fill:
        yield shape.fill, [_rounded(x0, y0, x1, y1, shape.radius)]
    if shape.outline:
        line = shape.width
        inner = _rounded(x0 + line, y0 + line, x1 - line, y1 - line, max(0.0, shape.radius - line))
        yield shape.outline, [_rounded(x0, y0, x1, y1, shape.radius), inner[::-1]]


def _polygon(shape: Polygon) -> Iterator[Filled]:
    corners: Sequence[Point] = [(shape.x + x, shape.y + y) for x, y in shape.corners]
    if shape.outline:
        yield shape.outline, [corners]
        corners = shrunk(corners, shape.width)
    if shape.fill:
        yield shape.fill, [corners]


_WAYS: Final[Mapping[type, Callable[[Any], Iterator[Filled]]]] = {
    Circle: _circle,
    Arc: _arc,
    Line: _line,
    Rect: _rect,
    Polygon: _polygon,
}


def _around(middle: Point, r: float, start: float = 0.0, end: float = 1.0) -> list[Point]:
    """Return points along a circle, clockwise from `start` to `end` (fractions of a turn from 12 o'clock)."""
    steps = max(2, math.ceil(12 * math.sqrt(max(r, 0.1)) * (end - start)))
    angles = [2 * math.pi * (start + (end - start) * at / steps) for at in range(steps + 1)]
    return [(middle[0] + r * math.sin(angle), middle[1] - r * math.cos(angle)) for angle in angles]


def _ring(middle: Point, r: float, width: float) -> Outline:
    return [_around(middle, r + width / 2), _around(middle, max(0.0, r - width / 2))[::-1]]


def _band(middle: Point, r: float, width: float, start: float, end: float) -> Sequence[Point]:
    """Return the contour of the part of a ring between two fractions of a full turn."""
    outer, inner = r + width / 2, max(0.0, r - width / 2)
    return [*_around(middle, outer, start, end), *_around(middle, inner, start, end)[::-1]]


def _dashed(shape: Circle) -> Outline:
    assert shape.dash is not None
    on, off = shape.dash
    count = max(4, round(2 * math.pi * shape.r / (on + off)))
    part = on / (on + off) / count
    return [
        _band((shape.x, shape.y), shape.r, shape.width, at / count, at / count + part) for at in range(count)
    ]


def _hatch(middle: Point, r: float) -> Iterator[Sequence[Point]]:
    """Yield the contours of the diagonal lines that hatch a disc."""
    lines = int(r / HATCH_PX + 0.5)
    for at in range(-lines, lines):
        away = (at + 0.5) * HATCH_PX
        half = math.sqrt(max(0.0, r * r - away * away))
        x, y = middle[0] + away / math.sqrt(2), middle[1] + away / math.sqrt(2)
        along = half / math.sqrt(2)
        yield from _strokes((x - along, y + along), (x + along, y - along), HATCH_WIDTH, None)


def _strokes(
    start: Point, end: Point, width: float, dash: tuple[float, float] | None
) -> Iterator[Sequence[Point]]:
    """Yield the contour of a straight line, or one contour per dash, all with the same winding direction."""
    length = math.dist(start, end)
    if not length:
        return
    ux, uy = (end[0] - start[0]) / length, (end[1] - start[1]) / length
    nx, ny = -uy * width / 2, ux * width / 2
    on, off = dash or (length, 1.0)
    at = 0.0
    while at < length:
        x0, y0 = start[0] + ux * at, start[1] + uy * at
        to = min(length, at + on)
        x1, y1 = start[0] + ux * to, start[1] + uy * to
        yield (x0 + nx, y0 + ny), (x1 + nx, y1 + ny), (x1 - nx, y1 - ny), (x0 - nx, y0 - ny)
        at += on + off


def _rounded(x0: float, y0: float, x1: float, y1: float, radius: float) -> list[Point]:
    """Return the contour of a rounded rectangle, clockwise from its top-right corner."""
    r = min(radius, (x1 - x0) / 2, (y1 - y0) / 2)
    if r <= 0:
        return [(x1, y0), (x1, y1), (x0, y1), (x0, y0)]
    corners = ((x1 - r, y0 + r), (x1 - r, y1 - r), (x0 + r, y1 - r), (x0 + r, y0 + r))
    return [
        point
        for quarter, corner in enumerate(corners)
        for point in _around(corner, r, quarter / 4, (quarter + 1) / 4)
    ]
