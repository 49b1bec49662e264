"""An anti-aliasing rasterizer that renders circles, arcs, lines and polygons as PNG images.

Tk does not anti-alias its own shapes on X11 and Windows. This module blends edge pixels with a known background
colour, so every pixel is either opaque or fully transparent. Tk copies such images quickly, whereas partial
transparency costs a round trip per image. Only text pays that price, as a `Mask`, because its background is unknown.
All lengths are in screen pixels.
"""

import math
import struct
import zlib
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from functools import cache
from typing import NamedTuple

Point = tuple[float, float]
Colour = tuple[int, int, int]

_PNG_INDEXED = 3
_PNG_RGBA = 6


class Raster:
    """An RGBA pixel buffer in which partly covered pixels are blended with a fixed background colour."""

    def __init__(self, width: int, height: int, background: str) -> None:
        self.width, self.height = width, height
        self._background = parse_rgb(background)
        self._pixels: list[bytearray] = [bytearray(width * 4) for _ in range(height)]

    def blend_pixel(self, x: int, y: int, colour: Colour, coverage: float) -> None:
        """Mix a colour into one pixel. `coverage` is the fraction of the pixel that the shape covers, from 0 to 1."""
        if coverage <= 0.004 or not (0 <= x < self.width and 0 <= y < self.height):
            return
        row, offset = self._pixels[y], x * 4
        below = row[offset : offset + 3] if row[offset + 3] else self._background
        coverage = min(coverage, 1.0)
        row[offset] = round(below[0] + (colour[0] - below[0]) * coverage)
        row[offset + 1] = round(below[1] + (colour[1] - below[1]) * coverage)
        row[offset + 2] = round(below[2] + (colour[2] - below[2]) * coverage)
        row[offset + 3] = 255

    def fill_span(self, x0: int, x1: int, y: int, colour: Colour) -> None:
        """Fill the pixels of row `y` from `x0` up to, but not including, `x1`."""
        x0, x1 = max(0, x0), min(self.width, x1)
        if x1 > x0 and 0 <= y < self.height:
            self._pixels[y][x0 * 4 : x1 * 4] = bytes((*colour, 255)) * (x1 - x0)

    def paste(self, other: "Raster", left: int, top: int) -> None:
        """Copy another, fully opaque raster into this raster with its top-left corner at (`left`, `top`)."""
        for y, row in enumerate(other._pixels[: self.height - top]):
            self._pixels[top + y][left * 4 : left * 4 + len(row)] = row

    def to_png(self) -> bytes:
        return _encode_png(self.width, self._pixels, _PNG_RGBA)


class Mask(NamedTuple):
    """Rows of opacities from 0 to 255, and the offset of their top-left corner from an origin. It is never empty."""

    rows: Sequence[bytes]
    left: int
    top: int

    def paint(self, raster: Raster, x: int, y: int, colour: Colour) -> None:
        """Mix a colour into `raster`, with the mask's origin at (`x`, `y`)."""
        for row_y, row in enumerate(self.rows, y + self.top):
            for column, opacity in enumerate(row, x + self.left):
                if opacity:
                    raster.blend_pixel(column, row_y, colour, opacity / 255)

    def to_png(self, colour: Colour) -> bytes:
        """Return a partly transparent image in one colour."""
        palette = _encode_png_chunk(b"PLTE", bytes(colour) * 256) + _encode_png_chunk(b"tRNS", bytes(range(256)))
        return _encode_png(len(self.rows[0]), self.rows, _PNG_INDEXED, palette)


def _encode_png(width: int, rows: Sequence[bytes | bytearray], colour_type: int, palette: bytes = b"") -> bytes:
    raw = b"".join(b"\0" + row for row in rows)
    header = struct.pack(">IIBBBBB", width, len(rows), 8, colour_type, 0, 0, 0)
    return (
        b"\x89PNG\r\n\x1a\n"
        + _encode_png_chunk(b"IHDR", header)
        + palette
        + _encode_png_chunk(b"IDAT", zlib.compress(raw, 1))
        + _encode_png_chunk(b"IEND", b"")
    )


def _encode_png_chunk(name: bytes, data: bytes) -> bytes:
    return struct.pack(">I", len(data)) + name + data + struct.pack(">I", zlib.crc32(name + data))


@cache
def parse_rgb(colour: str) -> Colour:
    """Return the red, green and blue components of a "#RRGGBB" string."""
    return int(colour[1:3], 16), int(colour[3:5], 16), int(colour[5:7], 16)


def render_circle(
    r: float,
    fill: str,
    outline: str,
    width: float,
    background: str,
    dash: tuple[float, float] | None = None,
    hatch: str = "",
) -> bytes:
    """Render a disc with an outline centred on its edge, as a square PNG of `circle_image_size` pixels."""
    size = circle_image_size(r, width)
    raster, centre = Raster(size, size, background), size / 2
    inner = r - width / 2 if outline else r
    if fill:
        _paint_disc(raster, centre, inner + (0.5 if outline else 0.0), parse_rgb(fill))
        if hatch:
            _paint_hatching(raster, centre, inner, parse_rgb(hatch))
    if outline:
        _paint_ring(raster, centre, r, width, parse_rgb(outline), _dashed_ring_opacity(r, dash))
    return raster.to_png()


def circle_image_size(r: float, width: float) -> int:
    """Return the side length of a circle's image, which is even so that the centre lies between pixels."""
    return 2 * math.ceil(r + width / 2 + 1)


def _paint_disc(raster: Raster, centre: float, r: float, colour: Colour) -> None:
    for y in range(raster.height):
        dy = y + 0.5 - centre
        if abs(dy) > r + 1:
            continue
        whole = math.sqrt(max(0.0, (r - 1) ** 2 - dy * dy)) if abs(dy) < r - 1 else 0.0
        left, right = math.ceil(centre - whole), math.floor(centre + whole)
        if whole > 0:
            raster.fill_span(left, right, y, colour)
        else:
            left = right = round(centre)
        edge = math.ceil(math.sqrt(max(0.0, (r + 1) ** 2 - dy * dy)))
        for x in (*range(int(centre) - edge, left), *range(right, int(centre) + edge)):
            raster.blend_pixel(x, y, colour, r - math.hypot(x + 0.5 - centre, dy) + 0.5)


def _paint_hatching(raster: Raster, centre: float, r: float, colour: Colour) -> None:
    for y in range(raster.height):
        for x in range(raster.width):
            dx, dy = x + 0.5 - centre, y + 0.5 - centre
            inside = r - math.hypot(dx, dy) + 0.5
            if inside > 0:
                off = abs((dx + dy) / math.sqrt(2) % 7.0 - 3.5)
                raster.blend_pixel(x, y, colour, min(1.0, inside) * min(1.0, max(0.0, 1.35 - off)))


RingOpacityByAngle = Callable[[float], float]
"""A function that returns the opacity (0 to 1) of a ring at an angle, in radians clockwise from 12 o'clock."""


def _dashed_ring_opacity(r: float, dash: tuple[float, float] | None) -> RingOpacityByAngle | None:
    if dash is None:
        return None
    circumference = 2 * math.pi * r
    count = max(4, round(circumference / (dash[0] + dash[1])))
    period, on = circumference / count, circumference / count * dash[0] / (dash[0] + dash[1])

    def coverage_at(angle: float) -> float:
        position = angle * r % period
        return (
            min(1.0, max(0.0, min(position, on - position) + 0.5))
            if position < on + 0.5
            else max(0.0, position - period + 0.5)
        )

    return coverage_at


def _paint_ring(
    raster: Raster, centre: float, r: float, width: float, colour: Colour, pattern: RingOpacityByAngle | None
) -> None:
    half = width / 2
    for x, y, coverage, angle in _ring_pixels(raster.width, centre, r, half):
        raster.blend_pixel(x, y, colour, coverage if pattern is None else coverage * pattern(angle))


@cache
def _ring_pixels(size: int, centre: float, r: float, half: float) -> tuple[tuple[int, int, float, float], ...]:
    """Return the x, y, covered fraction and angle of every pixel that a circular ring overlaps."""
    pixels = []
    outer, inner = r + half + 1, max(0.0, r - half - 1)
    for y in range(size):
        dy = y + 0.5 - centre
        if abs(dy) > outer:
            continue
        reach = math.ceil(math.sqrt(outer**2 - dy * dy))
        hole = int(math.sqrt(inner**2 - dy * dy)) - 1 if abs(dy) < inner else -1
        for x in range(int(centre) - reach, int(centre) + reach + 1):
            dx = x + 0.5 - centre
            if abs(dx) < hole:
                continue
            coverage = half - abs(math.hypot(dx, dy) - r) + 0.5
            if coverage > 0:
                pixels.append((x, y, min(1.0, coverage), math.atan2(dx, -dy) % (2 * math.pi)))
    return tuple(pixels)


def render_arc(r: float, width: float, fraction: float, colour: str, background: str) -> bytes:
    """Render `fraction` of a ring, clockwise from 12 o'clock, as a square PNG of `circle_image_size` pixels."""
    size = circle_image_size(r, width)
    raster, end = Raster(size, size, background), fraction * 2 * math.pi
    ink = parse_rgb(colour)
    for x, y, coverage, angle in _ring_pixels(size, size / 2, r, width / 2):
        if fraction >= 1:
            raster.blend_pixel(x, y, ink, coverage)
        elif angle * r < end * r + 0.5:
            raster.blend_pixel(x, y, ink, coverage * min(1.0, (end - angle) * r + 0.5))
    return raster.to_png()


def render_polygon(
    corners: Sequence[Point], fill: str, outline: str, width: float, background: str
) -> tuple[bytes, int, int]:
    """Render a polygon as a PNG, with the outline inside its edge. Also return the x and y of its origin there."""
    left, top = math.floor(min(x for x, _ in corners)) - 1, math.floor(min(y for _, y in corners)) - 1
    right, bottom = math.ceil(max(x for x, _ in corners)) + 1, math.ceil(max(y for _, y in corners)) + 1
    raster = Raster(right - left, bottom - top, background)
    moved = [(x - left, y - top) for x, y in corners]
    if outline:
        fill_contours(raster, [moved], parse_rgb(outline))
        moved = inset_polygon(moved, width)
    if fill:
        fill_contours(raster, [moved], parse_rgb(fill))
    return raster.to_png(), -left, -top


def inset_polygon(corners: Sequence[Point], width: float) -> list[Point]:
    """Scale a convex polygon towards its centre so that its nearest edge moves inwards by `width`."""
    mx, my = sum(x for x, _ in corners) / len(corners), sum(y for _, y in corners) / len(corners)
    pairs = zip(corners, [*corners[1:], corners[0]], strict=True)
    nearest = min(
        abs((x1 - x0) * (y0 - my) - (x0 - mx) * (y1 - y0)) / math.hypot(x1 - x0, y1 - y0)
        for (x0, y0), (x1, y1) in pairs
    )
    scale = max(0.0, 1 - width / nearest)
    return [(mx + (x - mx) * scale, my + (y - my) * scale) for x, y in corners]


_SCAN_LINES_PER_PIXEL = 5
"""Vertical samples per pixel row for anti-aliasing. Horizontal coverage is computed exactly."""


def fill_contours(raster: Raster, contours: Sequence[Sequence[Point]], colour: Colour) -> None:
    """Fill closed contours by the non-zero winding rule: a nested contour that winds the other way is a hole."""
    for y, x0, x1, coverage in find_covered_spans(contours, raster.width, raster.height):
        if coverage > 0.996:
            raster.fill_span(x0, x1, y, colour)
        else:
            for x in range(x0, x1):
                raster.blend_pixel(x, y, colour, coverage)


def find_covered_spans(
    contours: Sequence[Sequence[Point]], width: int, height: int
) -> Iterator[tuple[int, int, int, float]]:
    """Yield (y, first x, x after the last, covered fraction) for each run of pixels that contours cover equally."""
    changes_by_row: defaultdict[int, dict[int, float]] = defaultdict(dict)
    for line, crossings in _find_scan_line_crossings(contours, height).items():
        _add_scan_line_coverage(crossings, width, changes_by_row[line // _SCAN_LINES_PER_PIXEL])
    for y, changes in changes_by_row.items():
        coverage, span_start = 0.0, 0
        for x in sorted(changes):
            if coverage > 0.004:
                yield y, span_start, x, coverage
            coverage, span_start = coverage + changes[x], x


def _find_scan_line_crossings(contours: Sequence[Sequence[Point]], height: int) -> dict[int, list[tuple[float, int]]]:
    """Return, by scan line, the x of each edge that crosses it, with 1 if the edge runs down and -1 if it runs up."""
    crossings: defaultdict[int, list[tuple[float, int]]] = defaultdict(list)
    line_count = height * _SCAN_LINES_PER_PIXEL
    for corners in contours:
        x0, y0 = corners[-1]
        line0 = math.ceil(y0 * _SCAN_LINES_PER_PIXEL - 0.5)
        for x1, y1 in corners:
            line1 = math.ceil(y1 * _SCAN_LINES_PER_PIXEL - 0.5)
            if line0 != line1:
                first, end, direction = (line0, line1, 1) if line0 < line1 else (line1, line0, -1)
                slope = (x1 - x0) / (y1 - y0)
                for line in range(max(first, 0), min(end, line_count)):
                    crossings[line].append((x0 + ((line + 0.5) / _SCAN_LINES_PER_PIXEL - y0) * slope, direction))
            x0, y0, line0 = x1, y1, line1
    return crossings


def _add_scan_line_coverage(crossings: Sequence[tuple[float, int]], width: int, changes: dict[int, float]) -> None:
    """Add to `changes`, by pixel column, how the filled fraction rises or falls at the crossings of one scan line."""
    winding = 0
    for x, direction in sorted(crossings):
        previous, winding = winding, winding + direction
        if not previous or not winding:  # An outer edge covers only part of its pixel.
            weight = 1 / _SCAN_LINES_PER_PIXEL if winding else -1 / _SCAN_LINES_PER_PIXEL
            if not 0 <= x <= width:
                x = 0 if x < 0 else width
            pixel = int(x)
            changes[pixel] = changes.get(pixel, 0.0) + weight * (pixel + 1 - x)
            changes[pixel + 1] = changes.get(pixel + 1, 0.0) + weight * (x - pixel)


def render_rounded_rect(
    width: int, height: int, radius: float, fill: str, outline: str, line_width: float, background: str
) -> bytes:
    """Render a rounded rectangle as a PNG, with the outline inside its edge."""
    raster = Raster(width, height, background)
    if outline:
        _paint_rounded_rect(raster, 0.0, radius, parse_rgb(outline))
        _paint_rounded_rect(raster, line_width, max(0.0, radius - line_width), parse_rgb(fill or background))
    elif fill:
        _paint_rounded_rect(raster, 0.0, radius, parse_rgb(fill))
    return raster.to_png()


def _paint_rounded_rect(raster: Raster, inset: float, radius: float, colour: Colour) -> None:
    left, top, right, bottom = inset, inset, raster.width - inset, raster.height - inset
    for y in range(raster.height):
        cy = min(max(y + 0.5, top + radius), bottom - radius)
        dy = y + 0.5 - cy
        edge = min(1.0, y + 1 - top, bottom - y) if radius == 0 else 1.0
        whole0, whole1 = math.ceil(left + radius), math.floor(right - radius)
        if dy == 0 or radius == 0:
            whole0, whole1 = math.ceil(left), math.floor(right)
        middle = min(edge, radius - abs(dy) + 0.5) if radius else edge
        if middle >= 1:
            raster.fill_span(whole0, whole1, y, colour)
        else:
            for x in range(whole0, whole1):
                raster.blend_pixel(x, y, colour, middle)
        for x in (*range(int(left), whole0), *range(whole1, math.ceil(right))):
            dx = x + 0.5 - min(max(x + 0.5, left + radius), right - radius)
            raster.blend_pixel(x, y, colour, radius - math.hypot(dx, dy) + 0.5)


def render_line(
    x0: float, y0: float, x1: float, y1: float, width: float, colour: str, background: str
) -> tuple[bytes, int, int]:
    """Render a straight line. Return the PNG and the x and y of its top-left corner."""
    half = width / 2
    left, top = math.floor(min(x0, x1) - half - 1), math.floor(min(y0, y1) - half - 1)
    raster = Raster(math.ceil(max(x0, x1) + half + 1) - left, math.ceil(max(y0, y1) + half + 1) - top, background)
    length = math.hypot(x1 - x0, y1 - y0) or 1.0
    ux, uy, ink = (x1 - x0) / length, (y1 - y0) / length, parse_rgb(colour)
    for y in range(raster.height):
        dy = y + top + 0.5 - y0
        if abs(uy) < 0.01:
            columns = range(raster.width)
        else:  # Visit only the columns in which the line crosses this row.
            middle, reach = x0 + dy * ux / uy - left, (half + 1) / abs(uy) + 1
            columns = range(max(0, int(middle - reach)), min(raster.width, int(middle + reach) + 1))
        for x in columns:
            dx = x + left + 0.5 - x0
            along = dx * ux + dy * uy
            coverage = half - abs(dx * uy - dy * ux) + 0.5
            raster.blend_pixel(x, y, ink, min(coverage, 1.0) * min(1.0, max(0.0, min(along, length - along) + 0.5)))
    return raster.to_png(), left, top
