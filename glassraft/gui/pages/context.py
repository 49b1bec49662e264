"""What every page is drawn by, and figures that pages share."""

from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import DisplayList, Layer, Measure, Rect, Shape, Spot, Text, wrap
from glassraft.gui.drawing.theme import Theme
from glassraft.gui.scene.buttons import button
from glassraft.gui.state.view_state import What
from glassraft.learning.translations import ENGLISH, Texts

EDGE: Final = 40.0
HEADER: Final = 56.0
MIDDLE: Final = 29.0


class PageContext(NamedTuple):
    """Colours, a measure and a size, the height without the header; `over` is what the pointer or the keys are on."""

    theme: Theme
    measure: Measure
    width: float
    height: float
    over: What | None
    notice: str = ""
    """What could not be done, and why."""
    say: Texts = ENGLISH


def header(context: PageContext, title: str, buttons: Sequence[tuple[What, str]]) -> DisplayList:
    """The name, which leads back to the first page, where one is, and buttons from the right."""
    theme, right = context.theme, context.width - 26
    brand = context.measure("Glassraft", "brand")
    ink = theme.ink if context.over == ("home",) else theme.muted
    shapes: list[Shape] = [
        Text("brand", 20, MIDDLE - 1, "Glassraft", theme.ink, "brand"),
        Text("where", 20 + brand + 25, MIDDLE, title, ink, "label"),
    ]
    spots = [Spot(("home",), Box(14, 10, 20 + brand + 30 + context.measure(title, "label"), 46))]
    for what, words in reversed(buttons):
        box = Box(right - context.measure(words, "strong") - 40, MIDDLE - 15, right, MIDDLE + 15)
        shapes += button(theme, f"{what}", words, box, ground=theme.window, is_over=context.over == what)
        spots.append(Spot(what, box))
        right = box.x0 - 8
    left = 20 + brand + 25 + context.measure(title, "label") + 24
    shapes.append(
        Text("notice", left, MIDDLE, context.notice, theme.ink, "strong", max_width=right - left - 16)
    )
    return DisplayList(tuple(shapes), (spots[0], *reversed(spots[1:])))  # as Tab goes through them


def panel(
    context: PageContext, key: str, box: Box, *, is_marked: bool = False, is_over: bool = False
) -> Rect:
    """A white field with a thin line around it; a dark line where it is marked or pointed at."""
    theme = context.theme
    line = theme.ink if is_marked or is_over else theme.border
    return Rect(key, *box, theme.panel, line, 1.4 if is_marked else 1, 6, theme.window, Layer.GROUND)


def paragraph(
    context: PageContext,
    key: str,
    x: float,
    y: float,
    text: str,
    room: float,
    font: str = "lesson",
    colour: str = "",
) -> Iterator[Text]:
    """A text in lines of that width at most, `y` the middle of the first."""
    pitch = LINES[font]
    for at, line in enumerate(wrap(text, font, room, context.measure)):
        yield Text(f"{key} {at}", x, y + at * pitch, line, colour or context.theme.ink, font)


def height(context: PageContext, text: str, room: float, font: str = "lesson") -> float:
    """How high the paragraph is."""
    return len(wrap(text, font, room, context.measure)) * LINES[font]


LINES: Final = {
    "lesson": 21.0,
    "lesson strong": 21.0,
    "body": 18.0,
    "label": 18.0,
    "strong": 18.0,
    "mono": 17.0,
}
"""From one line to the next, by the font."""
