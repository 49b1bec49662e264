"""What a scene is made of: frozen shapes with stable keys, in logical pixels of one panel.

A painter keeps one item for each key, so a shape that moves or changes must keep its key.
Nothing here draws. Next: scene/ makes shapes, painters.py paints them.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Literal, NamedTuple

from glassraft.gui.drawing.layout import Around, Box, Stretch

Measure = Callable[[str, str], float]
"""(text, name of a font) -> its width in logical pixels."""

Point = tuple[float, float]


class Layer:
    """What lies over what."""

    GROUND, LINKS, MASKS, NODES, TEXT, MESSAGES, MESSAGE_TEXT, CAPTION_MASKS, TOP = range(9)


@dataclass(frozen=True, slots=True)
class Circle:
    """A disc, a ring or both; `dash` is (on, off) along the ring. `ground` is the colour that it lies on."""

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
    """A part of a ring, `share` (0 to 1) of it, clockwise from 12 o'clock."""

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
    """Straight strokes from point to point."""

    key: str
    points: tuple[Point, ...]
    colour: str
    width: float = 1
    dash: tuple[int, int] | None = None
    layer: int = Layer.LINKS


@dataclass(frozen=True, slots=True)
class Rect:
    """A rectangle between two corners, its corners rounded by `radius`."""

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
    """A closed figure, its corners relative to (x, y), so that it moves without changing."""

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
    """One line of text; beyond `max_width` it ends in "…", and is read by pointing at it.

    `anchor` is a compass point or "center".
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
    """A place that can be pointed at: what it is, for example ("node", 3), and where."""

    what: tuple[str | int, ...]
    box: Box | Stretch | Around


class DisplayList(NamedTuple):
    """One panel at one moment: its shapes, lowest first within a layer, and its places."""

    shapes: tuple[Shape, ...]
    spots: tuple[Spot, ...] = ()


def placed(picture: DisplayList, key: str, x: float, y: float) -> DisplayList:
    """The picture as a part of another one: its corner is there, and its keys begin so."""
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
    """The text in lines of that width at most; a single word may be wider."""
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
    """The text, or as much of it as fits into the width, ending in "…"."""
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
    """What is written there: all of the text, or as much as it has room for."""
    return shape.text if shape.max_width is None else fit(shape.text, shape.font, shape.max_width, measure)
