"""The page with a plan for a class: which lessons to show, what to ask, likely answers and how to respond.

The plan is read from the table in docs/lessons.md, so the page and the manual always agree.
"""

import re
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final, NamedTuple

from glassraft.errors import GlassraftError
from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import DisplayList, Shape, Spot, Text
from glassraft.gui.pages.context import EDGE, PageContext, header, height, panel, paragraph
from glassraft.gui.pages.home import Opens, StillPage
from glassraft.gui.scene.buttons import button
from glassraft.learning import ui_strings

LINK: Final = re.compile(r"\[([^]]*)\]\(([^)]*)\)")
NUMBER: Final = re.compile(r"\[(\d+)\]")
WIDEST: Final = 1000.0
MINUTES: Final = 110.0


class Act(NamedTuple):
    """A segment of the teaching plan: its time, lesson (0 for none), question, likely answer and response."""

    minutes: str
    lesson: int
    part: str
    """The part of the lesson to show, such as "first part", or "" for the whole lesson."""
    ask: str
    expect: str
    reply: str

    @property
    def texts(self) -> Sequence[tuple[str, str]]:
        """The question, the likely answer and the teacher's response, each with its font."""
        return (self.ask, "lesson strong"), (f"“{self.expect}”", "lesson"), (self.reply, "lesson")


def read_plan(file: Path) -> Sequence[Act]:
    """Parse the teaching plan from the Markdown table whose first column is headed "minutes".

    Raise `GlassraftError` if the file cannot be read or has no such table.
    """
    try:
        lines = file.read_text(encoding="utf-8").splitlines()
    except OSError as error:
        raise GlassraftError(
            f"the plan is in docs/lessons.md, which is not here: {error.strerror}"
        ) from error
    at = next((at for at, line in enumerate(lines) if line.startswith("| minutes |")), len(lines))
    acts = []
    for line in lines[at + 2 :]:
        if not line.startswith("|"):
            break
        minutes, lesson, *texts = [cell.strip() for cell in line.strip("|").split("|")]
        number = NUMBER.search(lesson)
        part = LINK.sub("", lesson).strip(", ") if number else ""
        said = [LINK.sub(r"\1", text) for text in texts]
        acts.append(Act(minutes, int(number[1]) if number else 0, part, *said))
    if not acts:
        raise GlassraftError(f"{file} has no plan")
    return acts


class PlanPage(StillPage):
    """A page that shows the teaching plan, with one panel per segment of the class."""

    def __init__(self, acts: Sequence[Act], opens: Opens) -> None:
        self._acts, self._opens = acts, opens

    def header(self, context: PageContext) -> DisplayList:
        return header(context, f"{context.say(ui_strings.LEARN)}  /  {context.say(ui_strings.PLAN)}", ())

    def body(self, context: PageContext) -> tuple[DisplayList, float]:
        shapes: list[Shape] = [
            Text("title", EDGE, 26, context.say(ui_strings.PLAN), context.theme.ink, "title")
        ]
        spots: list[Spot] = []
        right = min(context.width - EDGE, EDGE + WIDEST)
        y = 62.0
        for at, act in enumerate(self._acts):
            box = Box(EDGE, y, right, y + self._height(context, act, right - EDGE))
            shapes.append(panel(context, f"act {at}", box))
            shapes += self._texts(context, at, act, box)
            if act.lesson:
                what = ("lesson", act.lesson)
                place = Box(box.x0 + 18, box.y0 + 44, box.x0 + MINUTES + 4, box.y0 + 74)
                name = context.say(ui_strings.LESSON, number=act.lesson)
                is_over = context.over == what
                shapes += button(
                    context.theme, f"open {at}", name, place, ground=context.theme.panel, is_over=is_over
                )
                spots.append(Spot(what, place))
            y = box.y1 + 12
        return DisplayList(tuple(shapes), tuple(spots)), y + 20

    def _texts(self, context: PageContext, at: int, act: Act, box: Box) -> Iterator[Shape]:
        theme, x = context.theme, box.x0 + 18 + MINUTES
        room, y = box.x1 - 18 - x, box.y0 + 24
        yield Text(f"minutes {at}", box.x0 + 18, y, f"{act.minutes} min", theme.muted, "label")
        yield Text(f"part {at}", box.x0 + 18, box.y0 + 88, act.part, theme.muted, "label")
        inks = {"ask": theme.ink, "expect": theme.muted, "reply": theme.ink}
        for (key, ink), (text, font) in zip(inks.items(), act.texts, strict=True):
            yield from paragraph(context, f"{key} {at}", x, y, text, room, font, ink)
            y += height(context, text, room, font) + 4

    def _height(self, context: PageContext, act: Act, width: float) -> float:
        room = width - 36 - MINUTES
        return max(88.0, 30 + sum(height(context, text, room, font) + 4 for text, font in act.texts))
