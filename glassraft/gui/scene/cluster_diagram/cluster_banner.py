"""A banner in place of the Cluster panel's legend or title, for what the picture has skipped or for a long notice."""

from collections.abc import Iterator, Sequence
from typing import Final

from glassraft.gui.drawing.shapes import Rect, Shape, Text, ZOrder, wrap_text
from glassraft.gui.scene.render_context import RenderContext

FONT: Final = "lesson strong"
LINE_HEIGHT: Final = 18.0
MARGIN: Final = 3.0
PADDING: Final = 3.0


def draw(context: RenderContext, texts: Sequence[str], *, is_at_top: bool = False) -> Iterator[Shape]:
    theme = context.theme
    width = context.width - 2 * (MARGIN + PADDING)
    lines = [line for text in texts for line in wrap_text(text, FONT, width, context.measure)]
    height = len(lines) * LINE_HEIGHT + 2 * PADDING
    top = MARGIN if is_at_top else context.height - MARGIN - height
    bottom = top + height
    yield Rect("banner", MARGIN, top, context.width - MARGIN, bottom, theme.button, radius=5, layer=ZOrder.MARKS)
    x = context.width / 2
    for i, line in enumerate(lines):
        y = top + PADDING + (i + 0.5) * LINE_HEIGHT
        yield Text(f"banner {i}", x, y, line, theme.button_text, FONT, "center", max_width=width, layer=ZOrder.TOP)
