"""`PageContext`, the input for drawing a page, and the header, panels and paragraphs that pages share."""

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
    """Everything needed to draw a page: the theme, text measurement, size and translations.

    `height` excludes the header. `hovered` is the target that is under the pointer or has keyboard focus.
    """

    theme: Theme
    measure: Measure
    width: float
    height: float
    over: What | None
    notice: str = ""
    """An error message to show in the page's header, or "" if there is none."""
    say: Texts = ENGLISH


def header(context: PageContext, title: str, buttons: Sequence[tuple[What, str]]) -> DisplayList:
    """Draw a page's header: the product name and title, which link to the home page, and right-aligned buttons."""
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
    return DisplayList(tuple(shapes), (spots[0], *reversed(spots[1:])))  # in Tab key order


def panel(
    context: PageContext, key: str, box: Box, *, is_marked: bool = False, is_over: bool = False
) -> Rect:
    """Draw a panel's background and border. The border is dark if the panel is marked or hovered."""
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
    """Draw text wrapped to `max_width`, with the first line vertically centred on `y`."""
    pitch = LINES[font]
    for at, line in enumerate(wrap(text, font, room, context.measure)):
        yield Text(f"{key} {at}", x, y + at * pitch, line, colour or context.theme.ink, font)


def height(context: PageContext, text: str, room: float, font: str = "lesson") -> float:
    return len(wrap(text, font, room, context.measure)) * LINES[font]


LINES: Final = {
    "lesson": 21.0,
    "lesson strong": 21.0,
    "body": 18.0,
    "label": 18.0,
    "strong": 18.0,
    "mono": 17.0,
}
"""Line height in logical pixels, by font name."""
