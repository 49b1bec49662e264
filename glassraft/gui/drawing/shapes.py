"""Immutable descriptions of the shapes to draw, with coordinates in logical pixels relative to their panel.

The canvas keeps one item per shape key, so a shape that moves or changes between frames must keep its key. A
shape's `background` is the colour behind it, with which its anti-aliased edges are blended.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Literal, NamedTuple

from glassraft.gui.drawing.layout import Annulus, Box, ClickableSegment

TextWidthFunction = Callable[[str, str], float]
"""A function that takes a string and a font name and returns the string's width in logical pixels."""

Point = tuple[float, float]


class ZOrder:
    """The levels at which shapes are stacked on the canvas, from back to front."""

    BACKGROUND, LINKS, MASKS, NODES, TEXT, MESSAGES, MESSAGE_TEXT, MARKS, TOP = range(9)


@dataclass(frozen=True, slots=True)
class Circle:
    """A filled disc, a ring, or both. `dash` gives the lengths of the ring's dashes and gaps."""

    key: str
    x: float
    y: float
    r: float
    fill: str = ""
    outline: str = ""
    width: float = 0
    dash: tuple[float, float] | None = None
    hatch: str = ""
    background: str = ""
    layer: int = ZOrder.NODES


@dataclass(frozen=True, slots=True)
class Arc:
    """An arc that covers `fraction` (0 to 1) of a circle, clockwise from 12 o'clock."""

    key: str
    x: float
    y: float
    r: float
    fraction: float
    colour: str
    width: float
    layer: int = ZOrder.NODES


@dataclass(frozen=True, slots=True)
class Line:
    """A polyline through the given points."""

    key: str
    points: tuple[Point, ...]
    colour: str
    width: float = 1
    dash: tuple[int, int] | None = None
    layer: int = ZOrder.LINKS


@dataclass(frozen=True, slots=True)
class Rect:
    """A rectangle between two opposite corners, with an optional corner radius."""

    key: str
    x0: float
    y0: float
    x1: float
    y1: float
    fill: str = ""
    outline: str = ""
    width: float = 0
    radius: float = 0
    background: str = ""
    layer: int = ZOrder.NODES


@dataclass(frozen=True, slots=True)
class Polygon:
    """A polygon whose corners are offsets from (x, y), so that it can be moved by changing only `x` and `y`."""

    key: str
    x: float
    y: float
    corners: tuple[Point, ...]
    fill: str = ""
    outline: str = ""
    width: float = 0
    background: str = ""
    layer: int = ZOrder.NODES


@dataclass(frozen=True, slots=True)
class Text:
    """A single line of text. `anchor` selects the side that is placed at (x, y): "w", "e", "n", "s" or "center".

    Text wider than `max_width` is truncated with "…", and is shown in full when the pointer hovers over it.
    """

    key: str
    x: float
    y: float
    text: str
    colour: str
    font: str = "body"
    anchor: Literal["w", "e", "center", "n", "s"] = "w"
    max_width: float | None = None
    layer: int = ZOrder.TEXT


Shape = Circle | Arc | Line | Rect | Polygon | Text


class ClickableArea(NamedTuple):
    """A region of a panel that can be clicked or hovered, and the item that it shows, such as `("node", 3)`."""

    target: tuple[str | int, ...]
    region: Box | ClickableSegment | Annulus


class DisplayList(NamedTuple):
    """The shapes to draw for a panel, and its clickable areas. At equal z-order, later shapes cover earlier ones."""

    shapes: tuple[Shape, ...]
    clickable_areas: tuple[ClickableArea, ...] = ()


def move_display_list(display_list: DisplayList, key_prefix: str, x: float, y: float) -> DisplayList:
    """Shift a drawing by (x, y) and add a prefix to the keys of its shapes.

    The result can be embedded in another drawing.
    """
    return DisplayList(
        tuple(_move_shape(shape, f"{key_prefix} {shape.key}", x, y) for shape in display_list.shapes),
        tuple(
            ClickableArea(area.target, _move_clickable_region(area.region, x, y))
            for area in display_list.clickable_areas
        ),
    )


def _move_shape(shape: Shape, key: str, x: float, y: float) -> Shape:
    match shape:
        case Line():
            return replace(shape, key=key, points=tuple((px + x, py + y) for px, py in shape.points))
        case Rect():
            x0, y0, x1, y1 = shape.x0 + x, shape.y0 + y, shape.x1 + x, shape.y1 + y
            return replace(shape, key=key, x0=x0, y0=y0, x1=x1, y1=y1)
        case _:
            return replace(shape, key=key, x=shape.x + x, y=shape.y + y)


def _move_clickable_region(
    region: Box | ClickableSegment | Annulus, x: float, y: float
) -> Box | ClickableSegment | Annulus:
    if isinstance(region, Annulus):
        return region._replace(x=region.x + x, y=region.y + y)
    return region._replace(x0=region.x0 + x, y0=region.y0 + y, x1=region.x1 + x, y1=region.y1 + y)


def wrap_text(text: str, font: str, width: float, measure: TextWidthFunction) -> list[str]:
    """Split text into lines no wider than `width`. A single word is never split, so it may be wider."""
    if measure(text, font) <= width:
        return [text]
    lines = [""]
    for word in text.split():
        longer = f"{lines[-1]} {word}".lstrip()
        if not lines[-1] or measure(longer, font) <= width:
            lines[-1] = longer
        else:
            lines.append(word)
    return lines


def truncate_text(text: str, font: str, width: float, measure: TextWidthFunction) -> str:
    """Return the text, truncated with "…" if it is wider than `width`."""
    if measure(text, font) <= width:
        return text
    low, high = 0, len(text)
    while low < high:
        middle = (low + high + 1) // 2
        if measure(text[:middle].rstrip() + "…", font) <= width:
            low = middle
        else:
            high = middle - 1
    return text[:low].rstrip() + "…" if low else ""


def text_after_truncation(shape: Text, measure: TextWidthFunction) -> str:
    """Return the string that a `Text` shape displays, after truncation to its `max_width`."""
    return shape.text if shape.max_width is None else truncate_text(shape.text, shape.font, shape.max_width, measure)
