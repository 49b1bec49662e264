"""Software rendering of display lists to a PNG image. It needs an installed TrueType font, but no display."""

from collections.abc import Sequence
from typing import Final

from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.outlines import filled
from glassraft.gui.drawing.raster import Raster, fill_curves, rgb
from glassraft.gui.drawing.shapes import DisplayList, Text, fitted
from glassraft.gui.drawing.theme import FONTS
from glassraft.gui.export.typeface import Typeface, typeface

_BOLD: Final = frozenset(("semibold", "bold"))


def measure(text: str, font: str) -> float:
    """Return a string's width in logical pixels. Raise `GlassraftError` if no usable font is installed."""
    face = _face(font)
    return sum(face.width(character) for character in text) * FONTS[font].size


def png(size: tuple[int, int], ground: str, panels: Sequence[tuple[Box, DisplayList]]) -> bytes:
    """Render panels on a background colour as a PNG. Raise `GlassraftError` if no usable font is installed."""
    whole = _plain(*size, ground)
    for box, picture in panels:
        raster = _plain(round(box.width), round(box.height), ground)
        for shape in sorted(picture.shapes, key=lambda shape: shape.layer):
            if isinstance(shape, Text):
                _write(raster, shape)
            for colour, outline in filled(shape):
                fill_curves(raster, outline, rgb(colour))
        whole.paste(raster, round(box.x0), round(box.y0))
    return whole.png()


def _plain(width: int, height: int, colour: str) -> Raster:
    raster = Raster(width, height, colour)
    for y in range(height):
        raster.run(0, width, y, rgb(colour))
    return raster


def _face(font: str) -> Typeface:
    return typeface(FONTS[font].family, FONTS[font].weight in _BOLD)


def _write(raster: Raster, shape: Text) -> None:
    face, size, colour = _face(shape.font), FONTS[shape.font].size, rgb(shape.colour)
    text = fitted(shape, measure)
    width = measure(text, shape.font)
    x = shape.x - {"w": 0.0, "e": width}.get(shape.anchor, width / 2)
    y = round(shape.y + size * (face.ascent - face.descent) / 2)
    for character in text:
        curves = [[(x + size * cx, y + size * cy) for cx, cy in curve] for curve in face.outline(character)]
        fill_curves(raster, curves, colour)
        x += face.width(character) * size
