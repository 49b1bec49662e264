"""The Lesson tab: the current step's text, its multiple-choice answers and the navigation buttons."""

import math
from collections.abc import Iterator
from typing import TYPE_CHECKING, Final, NamedTuple

from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import Circle, DisplayList, Layer, Polygon, Rect, Shape, Spot, Text, wrap
from glassraft.gui.scene import glyphs
from glassraft.gui.scene.buttons import button
from glassraft.gui.scene.context import RenderContext
from glassraft.learning import ui_strings

if TYPE_CHECKING:
    from glassraft.learning.runner import Way

TOP: Final = 56.0
EDGE: Final = 16.0
BUTTONS: Final = 44.0
"""Distance from the top of the navigation buttons to the bottom of the panel."""

MOST_DOTS: Final = 24


class Type(NamedTuple):
    """The fonts, line height and height of an answer row for one size of lesson text."""

    plain: str
    strong: str
    line: float
    row: float


SIZES: Final = (Type("lesson", "lesson strong", 20.0, 28.0), Type("body", "strong", 16.0, 23.0))
"""The sizes of lesson text, largest first. The first that fits the panel is used."""


def picture(context: RenderContext) -> DisplayList:
    guide, theme = context.guide, context.theme
    if guide is None:
        return DisplayList(())
    room, ways = context.width - 2 * EDGE, _ways(context, guide)
    title = guide.title.rpartition(": ")[2]  # The course page already shows the lesson's number and section.
    head = (
        Text("lesson title", EDGE, TOP, title, theme.ink, "panel", max_width=room - 170),
        Text("lesson place", EDGE + room, TOP, _place(guide), theme.muted, "label", "e"),
    )
    for size in SIZES:
        body, bottom = _body(context, guide, size)
        if bottom <= context.height - BUTTONS:
            break
    shapes = (*head, *body.shapes, *_dots(context, guide), *ways.shapes)
    return DisplayList(shapes, (*body.spots, *ways.spots))


def _body(context: RenderContext, guide: "Way", size: Type) -> tuple[DisplayList, float]:
    """Draw the step's text, choices and outcome. Return the display list and the y coordinate of its bottom."""
    room, ink = context.width - 2 * EDGE, context.theme.ink
    shapes: list[Shape] = []
    spots: list[Spot] = []
    y = TOP + size.line + 4
    for at, line in enumerate(wrap(_said(guide), size.plain, room, context.measure)):
        shapes.append(Text(f"said {at}", EDGE, y, line, ink, size.plain))
        y += size.line
    if guide.is_over or guide.is_off:
        return DisplayList(tuple(shapes), ()), y
    y += size.line * 0.3
    is_shown = _is_shown(context, guide)
    for at in range(len(guide.step.choices)):
        if is_shown and at not in (guide.guess, guide.right):
            continue  # Keep only the chosen and the correct answer.
        box = Box(EDGE, y - 6, EDGE + room, y - 6 + size.row - 4)
        shapes += _choice(context, guide, at, box)
        spots.append(Spot(("choice", at), box))
        y += size.row
    if is_shown and guide.step.seen:
        y += 4
        for at, line in enumerate(wrap(guide.step.seen, size.strong, room, context.measure)):
            shapes.append(Text(f"seen {at}", EDGE, y, line, ink, size.strong))
            y += size.line
    return DisplayList(tuple(shapes), tuple(spots)), y - size.line / 2


def _is_shown(context: RenderContext, guide: "Way") -> bool:
    """Return whether the step has run and its animation has finished, so that its answer can be revealed."""
    return guide.has_happened and (context.playback is None or not context.playback.plays)


def _place(guide: "Way") -> str:
    if guide.is_over:
        return guide.say(ui_strings.DONE)
    minutes = math.ceil(guide.seconds_left / 60)
    return guide.say(ui_strings.STEP, at=guide.at + 1, count=guide.count, minutes=minutes)


def _said(guide: "Way") -> str:
    if guide.is_off:
        return guide.say(ui_strings.ON_YOUR_OWN)
    if not guide.is_over:
        return guide.step.text
    right, asked = guide.score
    return (
        guide.say(ui_strings.OVER_WITH_SCORE, right=right, asked=asked)
        if asked
        else guide.say(ui_strings.OVER)
    )


def _choice(context: RenderContext, guide: "Way", at: int, box: Box) -> Iterator[Shape]:
    """Draw one multiple-choice answer. The chosen one is outlined, and the correct one is ticked once revealed."""
    theme, is_chosen = context.theme, guide.guess == at
    right = guide.right if _is_shown(context, guide) else None
    is_over = context.view.over == ("choice", at) and right is None
    fill = theme.halo if is_chosen or is_over else theme.panel
    line = theme.ink if is_chosen else theme.border
    yield Rect(f"choice {at}", *box, fill=fill, outline=line, width=1, radius=5, ground=theme.panel)
    middle = (box.y0 + box.y1) / 2
    if right is None or at not in (right, guide.guess):
        yield Text(
            f"choice {at} letter", box.x0 + 12, middle, "ABCDEF"[at], theme.muted, "mono", layer=Layer.TOP
        )
    else:
        figure, colour = (glyphs.TICK, theme.live) if at == right else (glyphs.CROSS, theme.ink)
        mark = glyphs.scaled(figure, 5.5)
        yield Polygon(f"choice {at} mark", box.x0 + 16, middle, mark, colour, ground=fill, layer=Layer.TOP)
    text = guide.step.choices[at].text
    ink = theme.ink if right in (None, at) else theme.muted
    room = box.width - 44
    yield Text(f"choice {at} words", box.x0 + 34, middle, text, ink, "body", max_width=room, layer=Layer.TOP)


def _dots(context: RenderContext, guide: "Way") -> Iterator[Shape]:
    """Draw one dot per lesson step, filled up to the current step."""
    if guide.count > MOST_DOTS:
        return
    theme, y = context.theme, context.height - BUTTONS + 14
    for at in range(guide.count):
        fill, line = (theme.ink, theme.ink) if at <= guide.at else (theme.panel, theme.faint)
        yield Circle(f"dot {at}", EDGE + 5 + at * 13, y, 4, fill, line, 1)


def _ways(context: RenderContext, guide: "Way") -> DisplayList:
    """Draw the back and continue buttons, whose positions do not depend on their current labels."""
    theme, y, say = context.theme, context.height - BUTTONS, guide.say
    on = ui_strings.TO_LESSON if guide.is_off else ui_strings.CLOSE if guide.is_over else ui_strings.GO_ON
    if guide.is_happening:
        on = ui_strings.HAPPENS
    elif context.playback is not None and context.playback.plays:
        on = ui_strings.SKIP
    elif not guide.is_off and not guide.is_over and guide.step.lines and not guide.has_happened:
        on = ui_strings.LET_IT_HAPPEN
    right = context.width - EDGE
    width = (
        max(context.measure(say(each), "strong") for each in (ui_strings.TO_LESSON, ui_strings.LET_IT_HAPPEN))
        + 24
    )
    boxes = {
        "on": Box(right - width, y, right, y + 30),
        "back": Box(right - width - 78, y, right - width - 8, y + 30),
    }
    shapes: list[Shape] = []
    for what, text in (("back", ui_strings.BACK), ("on", on)):
        is_over = context.view.over == ("lesson", what)
        shapes += button(
            theme,
            f"lesson {what}",
            say(text),
            boxes[what],
            ground=theme.panel,
            is_over=is_over,
            is_dark=what == "on",
        )
    return DisplayList(tuple(shapes), tuple(Spot(("lesson", what), box) for what, box in boxes.items()))
