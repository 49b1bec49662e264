"""The input for drawing a page of the Raft course, and the header, panels and paragraphs that all pages use."""

from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import (
    ClickableArea,
    DisplayList,
    Rect,
    Shape,
    Text,
    TextWidthFunction,
    ZOrder,
    wrap_text,
)
from glassraft.gui.drawing.theme import Theme
from glassraft.gui.scene.buttons import draw_button
from glassraft.gui.view_state import ClickTarget
from glassraft.learning import ui_strings
from glassraft.learning.translations import ENGLISH_TRANSLATOR, Translator

PAGE_MARGIN: Final = 40.0
HEADER_HEIGHT: Final = 56.0
HEADER_CENTRE_Y: Final = 29.0
SEARCH_FIELD_WIDTH: Final = 548.0


class PageRenderContext(NamedTuple):
    """Everything needed to draw a page: the theme, text measurement, size and translations.

    `height` excludes the header. `hovered` is the target that is under the pointer or has keyboard focus.
    """

    theme: Theme
    measure: TextWidthFunction
    width: float
    height: float
    hovered: ClickTarget | None
    error_message: str = ""
    """An error message to show in the page's header, or "" if there is none."""
    translate: Translator = ENGLISH_TRANSLATOR


def draw_page_header(
    context: PageRenderContext,
    title: str,
    buttons: Sequence[tuple[ClickTarget, str]],
    *,
    shows_product_name: bool = True,
) -> DisplayList:
    """Draw a page's header: the product name and title, which link to the home page, and right-aligned buttons."""
    theme, right = context.theme, context.width - 26
    brand = context.measure("Glassraft", "brand") if shows_product_name else -25
    ink = theme.ink if context.hovered == ("home",) else theme.muted
    shapes: list[Shape] = [
        Text("brand", 20, HEADER_CENTRE_Y - 1, "Glassraft" if shows_product_name else "", theme.ink, "brand"),
        Text("where", 20 + brand + 25, HEADER_CENTRE_Y, title, ink, "label"),
    ]
    areas = [ClickableArea(("home",), Box(14, 10, 20 + brand + 30 + context.measure(title, "label"), 46))]
    for target, label in reversed(buttons):
        box = Box(right - context.measure(label, "strong") - 40, HEADER_CENTRE_Y - 15, right, HEADER_CENTRE_Y + 15)
        shapes += draw_button(
            theme, f"{target}", label, box, background=theme.window, is_hovered=context.hovered == target
        )
        areas.append(ClickableArea(target, box))
        right = box.x0 - 8
    left = 20 + brand + 25 + context.measure(title, "label") + 24
    shapes.append(
        Text("notice", left, HEADER_CENTRE_Y, context.error_message, theme.ink, "strong", max_width=right - left - 16)
    )
    return DisplayList(tuple(shapes), (areas[0], *reversed(areas[1:])))  # in Tab key order


def draw_panel_frame(
    context: PageRenderContext, key: str, box: Box, *, is_marked: bool = False, is_hovered: bool = False
) -> Rect:
    """Draw a panel's background and border. The border is dark if `is_marked` or `is_hovered` is true."""
    theme = context.theme
    outline = theme.ink if is_marked or is_hovered else theme.border
    return Rect(key, *box, theme.panel, outline, 1.4 if is_marked else 1, 6, theme.window, ZOrder.BACKGROUND)


def draw_search_field(context: PageRenderContext, box: Box, query: str, *, is_active: bool) -> Iterator[Shape]:
    """Draw the search field: with a cursor if it `is_active`, and otherwise with the key that activates it."""
    theme, x, y = context.theme, box.x0 + 14, (box.y0 + box.y1) / 2
    yield draw_panel_frame(context, "search", box, is_marked=is_active, is_hovered=context.hovered == ("search", ""))
    text, ink = (query, theme.ink) if query else (context.translate(ui_strings.SEARCH_PROMPT), theme.muted)
    yield Text("search text", x, y, text, ink, "lesson", max_width=box.width - 50)
    if is_active:
        x += min(box.width - 50, context.measure(query, "lesson") + 1) if query else -3
        yield Rect("search cursor", x, y - 9, x + 1.5, y + 9, theme.ink)
    else:
        yield Text("search key", box.x1 - 14, y, "/", theme.muted, "value", "e")


def draw_paragraph(
    context: PageRenderContext,
    key: str,
    x: float,
    y: float,
    text: str,
    max_width: float,
    font: str = "lesson",
    colour: str = "",
) -> Iterator[Text]:
    """Draw text wrapped to `max_width`, with the first line vertically centred on `y`."""
    pitch = LINE_HEIGHT_PX_BY_FONT[font]
    for i, line in enumerate(wrap_text(text, font, max_width, context.measure)):
        yield Text(f"{key} {i}", x, y + i * pitch, line, colour or context.theme.ink, font)


def paragraph_height(context: PageRenderContext, text: str, max_width: float, font: str = "lesson") -> float:
    return len(wrap_text(text, font, max_width, context.measure)) * LINE_HEIGHT_PX_BY_FONT[font]


LINE_HEIGHT_PX_BY_FONT: Final = {
    "large strong": 22.0,
    "lesson": 21.0,
    "lesson strong": 21.0,
    "body": 18.0,
    "label": 18.0,
    "strong": 18.0,
    "mono": 17.0,
}
