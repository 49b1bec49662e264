"""The banner below the header that shows the lab's verdict: the rule, the explanation and the student's line.

It stays in view while the student steps backwards. A click opens the whole text, in case the banner shortened it.
"""

from typing import Final

from glassraft.events.records import Verdict
from glassraft.gui.drawing.layout import (
    HEADER_HEIGHT,
    MIN_TWO_COLUMN_PAGE_SIZE,
    MIN_WINDOW_SIZE,
    PANEL_GAP,
    WINDOW_MARGIN,
    Box,
)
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
from glassraft.gui.drawing.theme import blend_colours
from glassraft.gui.scene.render_context import RenderContext

LINE_HEIGHT: Final = 18
PADDING_X, PADDING_Y = 15, 6
MIN_EXPLANATION_LINES, MAX_EXPLANATION_LINES = 2, 4
WINDOW_HEIGHT_PER_EXTRA_LINE: Final = 100


def measure_height(verdict: Verdict | None, width: float, height: float, measure: TextWidthFunction) -> float:
    """Return the pixels by which the banner extends the header in a window of the given size."""
    if verdict is None:
        return 0
    extra_lines = max(0, int(height - MIN_WINDOW_SIZE[1]) // WINDOW_HEIGHT_PER_EXTRA_LINE)
    max_lines = min(MAX_EXPLANATION_LINES, MIN_EXPLANATION_LINES + extra_lines)
    if width < MIN_TWO_COLUMN_PAGE_SIZE[0]:  # The lines are short there, and the panels scroll.
        max_lines = MAX_EXPLANATION_LINES
    lines = min(max_lines, len(_wrap_explanation(verdict, width, measure)))
    return (lines + 2) * LINE_HEIGHT + 2 * PADDING_Y + PANEL_GAP


def draw(context: RenderContext) -> DisplayList:
    """Draw the banner in the part of the header panel that `measure_height` added."""
    verdict, theme = context.latest_cluster_model.verdict, context.theme
    box = Box(WINDOW_MARGIN, HEADER_HEIGHT, context.width - WINDOW_MARGIN, context.height - PANEL_GAP)
    rows = round((box.height - 2 * PADDING_Y) / LINE_HEIGHT) - 2
    if verdict is None or rows < 1:
        return DisplayList(())
    red, left, right = theme.violation_colour, box.x0 + PADDING_X, box.x1 - PADDING_X
    fill = blend_colours(red, theme.panel, 0.08)
    shapes: list[Shape] = [Rect("verdict", *box, fill, red, 1, 5, theme.window, ZOrder.BACKGROUND)]
    lines = _wrap_explanation(verdict, context.width, context.measure)
    lines = [*lines[: rows - 1], " ".join(lines[rows - 1 :])]
    table = [
        (f"Broken rule: {verdict.rule}" if verdict.check else verdict.rule, red, "strong", verdict.section, red),
        *((line, theme.ink, "body", "", "") for line in lines),
        (verdict.source_location, theme.ink, "mono", context.word_hint(_navigation_hint(context)), theme.muted),
    ]
    for row, (text, colour, font, aside, aside_colour) in enumerate(table):
        y = box.y0 + PADDING_Y + (row + 0.5) * LINE_HEIGHT
        aside_width = context.measure(aside, "label") + 20 if aside else 0
        shapes.append(Text(f"verdict {row}", left, y, text, colour, font, max_width=right - left - aside_width))
        if aside:
            shapes.append(Text(f"verdict {row} aside", right, y, aside, aside_colour, "label", "e"))
    return DisplayList(tuple(shapes), (ClickableArea(("verdict",), box),))


def _wrap_explanation(verdict: Verdict, window_width: float, measure: TextWidthFunction) -> list[str]:
    width = window_width - 2 * (WINDOW_MARGIN + PADDING_X)
    return list(wrap_text(" ".join(verdict.explanation.split()), "body", width, measure)) or [""]


def _navigation_hint(context: RenderContext) -> str:
    if context.width < MIN_TWO_COLUMN_PAGE_SIZE[0]:
        return ""  # The student's line needs the space.
    if context.playground_step is not None:
        return "click ◀ or press the comma key to undo"
    if context.shows_latest_state:
        return "the failing step; click ◀ or press the comma key to step back"
    return "before the failure; click ◀ or ▶ to step, or press N to return"
