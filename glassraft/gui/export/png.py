"""Software rendering of the window's shapes to a PNG image. It needs an installed TrueType font, but no display."""

import sys
from collections.abc import Sequence

from glassraft.errors import GlassraftError
from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.raster import Raster, fill_contours, parse_rgb
from glassraft.gui.drawing.shapes import DisplayList, Text, text_after_truncation
from glassraft.gui.drawing.shapes_to_polygons import shape_to_filled_outlines
from glassraft.gui.drawing.theme import FONTS
from glassraft.gui.drawing.typesetting import Typesetter, find_typesetter


def measure_text(text: str, font: str) -> float:
    """Return a string's width in logical pixels. Raise `GlassraftError` if no usable font is installed."""
    return _require_typesetter(font).measure(text)


def render_png(size: tuple[int, int], background: str, panels: Sequence[tuple[Box, DisplayList]]) -> bytes:
    """Render panels on a background colour as a PNG. Raise `GlassraftError` if no usable font is installed."""
    image = _make_solid_colour_raster(*size, background)
    for box, display_list in panels:
        raster = _make_solid_colour_raster(round(box.width), round(box.height), background)
        for shape in sorted(display_list.shapes, key=lambda shape: shape.layer):
            if isinstance(shape, Text):
                _draw_text(raster, shape)
            for colour, outline in shape_to_filled_outlines(shape):
                fill_contours(raster, outline, parse_rgb(colour))
        image.paste(raster, round(box.x0), round(box.y0))
    return image.to_png()


def _make_solid_colour_raster(width: int, height: int, colour: str) -> Raster:
    raster = Raster(width, height, colour)
    for y in range(height):
        raster.fill_span(0, width, y, parse_rgb(colour))
    return raster


def _require_typesetter(font: str) -> Typesetter:
    typesetter = find_typesetter(FONTS[font])
    if typesetter is None:
        remedy = "apt install fonts-dejavu-core" if sys.platform == "linux" else "install DejaVu Sans"
        raise GlassraftError(f"no font was found for PNG export: {remedy}, or export an SVG, which needs no font")
    return typesetter


def _draw_text(raster: Raster, shape: Text) -> None:
    mask = _require_typesetter(shape.font).draw(text_after_truncation(shape, measure_text), shape.anchor)
    mask.paint(raster, round(shape.x), round(shape.y), parse_rgb(shape.colour))
