"""Rendering of an animation's panels with Pillow. The PNG export would take about a second for each frame."""

import io
import math
from functools import cache, lru_cache
from typing import NamedTuple

from PIL import Image, ImageChops, ImageDraw

from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import DisplayList, Shape, Text, text_after_truncation
from glassraft.gui.drawing.shapes_to_polygons import Outline, shape_to_filled_outlines
from glassraft.gui.drawing.theme import FONTS
from glassraft.gui.export import png

SAMPLES_PER_PIXEL = 4
"""The factor by which an outline is enlarged in each direction for antialiasing."""

measure_text = cache(png.measure_text)


class Stamp(NamedTuple):
    """The arguments of `Image.paste` that paint one colour of a shape."""

    colour: str
    corner: tuple[int, int]
    mask: Image.Image


def render_panel(box: Box, background: str, display_list: DisplayList) -> Image.Image:
    image = Image.new("RGB", (round(box.width), round(box.height)), background)
    for shape in sorted(display_list.shapes, key=lambda shape: shape.layer):
        for stamp in _make_stamps(shape):
            image.paste(*stamp)
    return image


@lru_cache(maxsize=2000)
def _make_stamps(shape: Shape) -> list[Stamp]:
    if isinstance(shape, Text):
        return [_stamp_text(shape)]
    return [_stamp_outline(colour, outline) for colour, outline in shape_to_filled_outlines(shape) if outline]


def _stamp_outline(colour: str, outline: Outline) -> Stamp:
    xs, ys = zip(*(point for contour in outline for point in contour), strict=True)
    left = math.floor(min(xs))
    top = math.floor(min(ys))
    size = int(max(xs) - left + 1) * SAMPLES_PER_PIXEL, int(max(ys) - top + 1) * SAMPLES_PER_PIXEL
    mask = Image.new("1", size)
    for contour in outline:
        filled = Image.new("1", size)
        points = [((x - left) * SAMPLES_PER_PIXEL, (y - top) * SAMPLES_PER_PIXEL) for x, y in contour]
        ImageDraw.Draw(filled).polygon(points, fill=1)
        mask = ImageChops.logical_xor(mask, filled)  # An inner contour is a hole.
    return Stamp(colour, (left, top), mask.convert("L").reduce(SAMPLES_PER_PIXEL))


def _stamp_text(shape: Text) -> Stamp:
    mask = _render_text_mask(text_after_truncation(shape, measure_text), shape.font)
    left = shape.x - {"w": 0, "e": mask.width}.get(shape.anchor, mask.width / 2)
    return Stamp(shape.colour, (round(left), round(shape.y - mask.height / 2)), mask)


@cache
def _render_text_mask(text: str, font: str) -> Image.Image:
    width = int(measure_text(text, font)) + 1
    height = 2 * round(FONTS[font].size)
    shapes = DisplayList((Text("", 0, height / 2, text, "#ffffff", font),))
    data = png.render_png((width, height), "#000000", [(Box(0, 0, width, height), shapes)])
    return Image.open(io.BytesIO(data)).convert("L")
