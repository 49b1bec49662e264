"""The popup card for an explanation: the question, each condition with its values, and the conclusion."""

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import (
    Circle,
    DisplayList,
    Layer,
    Line,
    Measure,
    Polygon,
    Shape,
    Spot,
    Text,
    wrap,
)
from glassraft.gui.scene import glyphs
from glassraft.gui.scene.buttons import button
from glassraft.gui.scene.context import RenderContext

if TYPE_CHECKING:
    from glassraft.explain import Answer, Condition

WIDTH = 430.0
EDGE = 16.0
ROW = 24.0
LINE = 18.0
"""Vertical distance between the lines of the conclusion."""

MARK = 36.0
"""The x coordinate at which a condition's text starts, to the right of its tick or cross."""

BUTTON = 30.0


def size(answer: "Answer", also: str, buttons: Sequence[str], measure: Measure) -> tuple[float, float]:
    rows = 40 + len(answer.conditions) * ROW + 14
    return _width(answer, measure), rows + len(_said(answer, also, measure)) * LINE + (
        BUTTON + 12 if buttons else 0
    ) + 10


def picture(
    context: RenderContext, answer: "Answer", also: str = "", buttons: Sequence[str] = ()
) -> DisplayList:
    """Draw the explanation card, with `note` below the conclusion. Button i has the target `("answer", i)`."""
    theme, width = context.theme, _width(answer, context.measure)
    shapes: list[Shape] = [
        Text("question", EDGE, 22, answer.question, theme.ink, "panel", max_width=width - 110),
        Text("section", width - EDGE, 22, answer.section, theme.muted, "mono", "e"),
    ]
    y = 48.0
    for at, condition in enumerate(answer.conditions):
        shapes += _condition(context, at, condition, y, width)
        y += ROW
    shapes.append(Line("rule", ((EDGE, y - 6), (width - EDGE, y - 6)), theme.border))
    y += 12
    for at, words in enumerate(_said(answer, also, context.measure)):
        shapes.append(Text(f"said {at}", EDGE, y, words, theme.ink, "strong"))
        y += LINE
    spots: list[Spot] = []
    x = EDGE
    for at, words in enumerate(buttons):
        box = Box(x, y, x + context.measure(words, "strong") + 24, y + BUTTON)
        is_over = context.view.over == ("answer", at)
        shapes += button(
            theme, f"button {at}", words, box, ground=theme.panel, is_over=is_over, is_dark=not at
        )
        spots.append(Spot(("answer", at), box))
        x = box.x1 + 8
    return DisplayList(tuple(shapes), tuple(spots))


def _width(answer: "Answer", measure: Measure) -> float:
    rows = [measure(each.words, "body") + measure(each.values, "mono") for each in answer.conditions]
    question = measure(answer.question, "panel") + 90
    return min(WIDTH * 1.4, max(WIDTH, question, MARK + 24 + EDGE + max(rows, default=0.0)))


def _said(answer: "Answer", also: str, measure: Measure) -> list[str]:
    room = _width(answer, measure) - 2 * EDGE
    return [
        line for text in (answer.conclusion, also) if text for line in wrap(text, "strong", room, measure)
    ]


def _condition(
    context: RenderContext, at: int, condition: "Condition", y: float, width: float
) -> Iterator[Shape]:
    """Draw a condition with a tick if it holds, a cross if it does not, or a dot if it is unknown or skipped."""
    theme, key = context.theme, f"condition {at}"
    match condition.holds:
        case True:
            yield Polygon(key, EDGE + 5, y, glyphs.scaled(glyphs.TICK, 5.5), theme.live, layer=Layer.NODES)
        case False:
            yield Polygon(key, EDGE + 5, y, glyphs.scaled(glyphs.CROSS, 5), theme.ink, layer=Layer.NODES)
        case None:
            yield Circle(key, EDGE + 5, y, 1.6, theme.faint)
    ink = theme.faint if condition.holds is None else theme.ink
    room = width - MARK - 2 * EDGE - context.measure(condition.words, "body")
    yield Text(f"{key} words", MARK, y, condition.words, ink, "body")
    yield Text(f"{key} values", width - EDGE, y, condition.values, theme.muted, "mono", "e", max_width=room)
