"""The link from the simple view's short list to the card with all events. It uses only space that the texts leave."""

from collections.abc import Sequence
from typing import Final

from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import ClickableArea, DisplayList, Line, Text, ZOrder
from glassraft.gui.drawing.theme import FONTS
from glassraft.gui.scene.render_context import RenderContext

TARGET: Final = ("all events",)

SMALL_FONT: Final = "label"
MIN_GAP_PX: Final = 14.0
"""The least distance from a text in the same row."""
BOTTOM_MARGIN_PX: Final = 9.0
"""The least distance of the link's centre from the bottom of the panel."""
TOUCH_HEIGHT_PX: Final = 44.0


def draw(
    context: RenderContext, texts: Sequence[Text], rows: Sequence[float], *, right: float, font: str, ink: str
) -> DisplayList:
    """Draw the link at the end of the first row in which `texts` leave room, or else in the bottom margin.

    `rows` are vertical positions, in the order of preference.
    """
    count = len(context.all_notable_events)
    label = "1 event" if count == 1 else f"All {count} events"
    lowest = context.height - BOTTOM_MARGIN_PX

    def place(y: float, font: str) -> Text:
        return Text("all events", right, y, label, ink, font, "e")

    candidates = (place(y, each) for y in rows if y <= lowest for each in (font, SMALL_FONT))
    link = next((each for each in candidates if _has_room(context, each, texts)), place(lowest, SMALL_FONT))
    left = right - context.measure(label, link.font)
    y = link.y + FONTS[link.font].size / 2
    thickness = 2 if context.view.hovered == TARGET else 1
    underline = Line("all events underline", ((left, y), (right, y)), ink, thickness, layer=ZOrder.TEXT)
    bottom = min(link.y + TOUCH_HEIGHT_PX / 2, context.height)
    area = ClickableArea(TARGET, Box(left - MIN_GAP_PX, bottom - TOUCH_HEIGHT_PX, context.width, bottom))
    return DisplayList((link, underline), (area,))


def _has_room(context: RenderContext, link: Text, texts: Sequence[Text]) -> bool:
    left = link.x - context.measure(link.text, link.font)
    neighbours = (text for text in texts if abs(text.y - link.y) < FONTS[text.font].size + 4)
    return all(text.x + context.measure(text.text, text.font) + MIN_GAP_PX <= left for text in neighbours)
