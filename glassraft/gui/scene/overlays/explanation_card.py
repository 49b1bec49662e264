"""The popup that answers a "why" question: the question, each condition with its values, and the conclusion."""

import math
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import (
    Circle,
    ClickableArea,
    DisplayList,
    Line,
    Polygon,
    Shape,
    Text,
    TextWidthFunction,
    ZOrder,
    wrap_text,
)
from glassraft.gui.scene import glyphs
from glassraft.gui.scene.buttons import draw_button
from glassraft.gui.scene.render_context import RenderContext

if TYPE_CHECKING:
    from glassraft.explain import Answer, Condition

MIN_CARD_WIDTH = 430.0
CARD_PADDING = 16.0
CONDITION_ROW_HEIGHT = 24.0
CONCLUSION_LINE_HEIGHT = 18.0

CHECKLIST_TEXT_INDENT_PX = 36.0

BUTTON_HEIGHT = 30.0


def card_size(
    answer: "Answer", note: str, buttons: Sequence[str], measure: TextWidthFunction, max_width: float = math.inf
) -> tuple[float, float]:
    width = min(max_width, _card_width(answer, measure))
    rows = 40 + len(answer.conditions) * _condition_height(width) + 14
    conclusion = len(_wrap_conclusion(answer, note, width, measure)) * CONCLUSION_LINE_HEIGHT
    return width, rows + conclusion + (BUTTON_HEIGHT + 12 if buttons else 0) + 10


def draw(context: RenderContext, answer: "Answer", note: str = "", buttons: Sequence[str] = ()) -> DisplayList:
    """Draw the popup that answers a "why" question, with `note` last. A click on button i reports `("answer", i)`."""
    theme, width = context.theme, min(context.width, _card_width(answer, context.measure))
    shapes: list[Shape] = [
        Text("question", CARD_PADDING, 22, answer.question, theme.ink, "panel", max_width=width - 110),
        Text("section", width - CARD_PADDING, 22, answer.section, theme.muted, "mono", "e"),
    ]
    y = 48.0
    for i, condition in enumerate(answer.conditions):
        is_skipped = condition.holds is None and any(each.holds is False for each in answer.conditions[:i])
        shapes += _draw_condition(context, i, condition, y, width, theme.faint if is_skipped else theme.ink)
        y += _condition_height(width)
    shapes.append(Line("rule", ((CARD_PADDING, y - 6), (width - CARD_PADDING, y - 6)), theme.border))
    y += 12
    for i, text in enumerate(_wrap_conclusion(answer, note, width, context.measure)):
        shapes.append(Text(f"said {i}", CARD_PADDING, y, text, theme.ink, "strong"))
        y += CONCLUSION_LINE_HEIGHT
    areas: list[ClickableArea] = []
    x = CARD_PADDING
    for i, text in enumerate(buttons):
        box = Box(x, y, x + context.measure(text, "strong") + 24, y + BUTTON_HEIGHT)
        is_hovered = context.view.hovered == ("answer", i)
        shapes += draw_button(
            theme, f"button {i}", text, box, background=theme.panel, is_hovered=is_hovered, is_primary=not i
        )
        areas.append(ClickableArea(("answer", i), box))
        x = box.x1 + 8
    return DisplayList(tuple(shapes), tuple(areas))


def _card_width(answer: "Answer", measure: TextWidthFunction) -> float:
    rows = [measure(each.words, "body") + measure(each.values, "mono") for each in answer.conditions]
    question = measure(answer.question, "panel") + 90
    return min(
        MIN_CARD_WIDTH * 1.4,
        max(MIN_CARD_WIDTH, question, CHECKLIST_TEXT_INDENT_PX + 24 + CARD_PADDING + max(rows, default=0.0)),
    )


def _condition_height(width: float) -> float:
    """Return the height of a condition. On a phone, its values are on a second line."""
    return CONDITION_ROW_HEIGHT + (CONCLUSION_LINE_HEIGHT if width < MIN_CARD_WIDTH else 0)


def _wrap_conclusion(answer: "Answer", note: str, width: float, measure: TextWidthFunction) -> list[str]:
    max_width = width - 2 * CARD_PADDING
    return [
        line for text in (answer.conclusion, note) if text for line in wrap_text(text, "strong", max_width, measure)
    ]


def _draw_condition(
    context: RenderContext, i: int, condition: "Condition", y: float, width: float, ink: str
) -> Iterator[Shape]:
    """Draw one condition of an explanation: a tick if it holds, a cross if not, a dot if unknown or not evaluated."""
    theme, key = context.theme, f"condition {i}"
    match condition.holds:
        case True:
            yield Polygon(
                key,
                CARD_PADDING + 5,
                y,
                glyphs.scale_polygon(glyphs.CHECK_MARK_VERTICES, 5.5),
                theme.success,
                layer=ZOrder.NODES,
            )
        case False:
            yield Polygon(
                key, CARD_PADDING + 5, y, glyphs.scale_polygon(glyphs.CROSS_VERTICES, 5), theme.ink, layer=ZOrder.NODES
            )
        case None:
            yield Circle(key, CARD_PADDING + 5, y, 1.6, theme.faint)
    if width < MIN_CARD_WIDTH:
        x, max_width = CHECKLIST_TEXT_INDENT_PX, width - CHECKLIST_TEXT_INDENT_PX - 6
        yield Text(f"{key} words", x, y, condition.words, ink, "body", max_width=max_width)
        yield Text(
            f"{key} values", x, y + CONCLUSION_LINE_HEIGHT, condition.values, theme.muted, "mono", max_width=max_width
        )
        return
    max_width = width - CHECKLIST_TEXT_INDENT_PX - 2 * CARD_PADDING - context.measure(condition.words, "body")
    yield Text(f"{key} words", CHECKLIST_TEXT_INDENT_PX, y, condition.words, ink, "body")
    yield Text(
        f"{key} values", width - CARD_PADDING, y, condition.values, theme.muted, "mono", "e", max_width=max_width
    )
