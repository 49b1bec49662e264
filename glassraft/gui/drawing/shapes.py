"""Immutable shapes and the display lists that hold them, in logical pixels relative to their panel.

The canvas keeps one item per shape key, so a shape that moves or changes between frames must keep its key. A
shape's `background` is the colour behind it, with which its anti-aliased edges are blended.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Literal, NamedTuple

from glassraft.gui.drawing.layout import Around, Box, Stretch

Measure = Callable[[str, str], float]
"""A function that takes a string and a font name and returns the string's width in logical pixels."""

Point = tuple[float, float]


class Layer:
    """The z-order of shapes, from back to front."""

    GROUND, LINKS, MASKS, NODES, TEXT, MESSAGES, MESSAGE_TEXT, CAPTION_MASKS, TOP = range(9)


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
    ground: str = ""
    layer: int = Layer.NODES


@dataclass(frozen=True, slots=True)
class Arc:
    """An arc that covers `fraction` (0 to 1) of a circle, clockwise from 12 o'clock."""

    key: str
    x: float
    y: float
    r: float
    share: float
    colour: str
    width: float
    layer: int = Layer.NODES


@dataclass(frozen=True, slots=True)
class Line:
    """A polyline through the given points."""

    key: str
    points: tuple[Point, ...]
    colour: str
    width: float = 1
    dash: tuple[int, int] | None = None
    layer: int = Layer.LINKS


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
    ground: str = ""
    layer: int = Layer.NODES


@dataclass(frozen=True, slots=True)
class Polygon:
    """A polygon whose corners are relative to (x, y), so that moving it does not change them."""

    key: str
    x: float
    y: float
    corners: tuple[Point, ...]
    fill: str = ""
    outline: str = ""
    width: float = 0
    ground: str = ""
    layer: int = Layer.NODES


@dataclass(frozen=True, slots=True)
class Text:
    """A single line of text. `anchor` is a compass point or "center".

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
    layer: int = Layer.TEXT


Shape = Circle | Arc | Line | Rect | Polygon | Text


class Spot(NamedTuple):
    """A region that responds to the pointer, and the target that it represents, such as `("node", 3)`."""

    what: tuple[str | int, ...]
    box: Box | Stretch | Around


class DisplayList(NamedTuple):
    """The shapes and hit areas of one frame of a panel. Within a layer, later shapes cover earlier ones."""

    shapes: tuple[Shape, ...]
    spots: tuple[Spot, ...] = ()


def placed(picture: DisplayList, key: str, x: float, y: float) -> DisplayList:
    """Move a display list by (x, y) and prefix its shape keys, so that it can be nested in another list."""
    return DisplayList(
        tuple(_moved(shape, f"{key} {shape.key}", x, y) for shape in picture.shapes),
        tuple(Spot(spot.what, _moved_place(spot.box, x, y)) for spot in picture.spots),
    )


def _moved(shape: Shape, key: str, x: float, y: float) -> Shape:
    match shape:
        case Line():
            return replace(shape, key=key, points=tuple((px + x, py + y) for px, py in shape.points))
        case Rect():
            x0, y0, x1, y1 = shape.x0 + x, shape.y0 + y, shape.x1 + x, shape.y1 + y
            return replace(shape, key=key, x0=x0, y0=y0, x1=x1, y1=y1)
        case _:
            return replace(shape, key=key, x=shape.x + x, y=shape.y + y)


def _moved_place(place: Box | Stretch | Around, x: float, y: float) -> Box | Stretch | Around:
    if isinstance(place, Around):
        return place._replace(x=place.x + x, y=place.y + y)
    return place._replace(x0=place.x0 + x, y0=place.y0 + y, x1=place.x1 + x, y1=place.y1 + y)


def wrap(text: str, font: str, width: float, measure: Measure) -> list[str]:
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


def fit(text: str, font: str, width: float, measure: Measure) -> str:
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


def fitted(shape: Text, measure: Measure) -> str:
    """Return the string that a `Text` shape displays, after truncation to its `max_width`."""
    return shape.text if shape.max_width is None else fit(shape.text, shape.font, shape.max_width, measure)
