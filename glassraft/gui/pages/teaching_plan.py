"""The page with a plan for a class: which lessons to show, what to ask, likely answers and how to respond.

The plan is read from the table in docs/lessons.md, so the page and the manual always agree.
"""

import re
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final, NamedTuple

from glassraft.errors import GlassraftError
from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import ClickableArea, DisplayList, Shape, Text
from glassraft.gui.pages.home import PageNavigator, StaticPage
from glassraft.gui.pages.shared_page_drawing import (
    PAGE_MARGIN,
    PageRenderContext,
    draw_page_header,
    draw_panel_frame,
    draw_paragraph,
    paragraph_height,
)
from glassraft.gui.scene.buttons import draw_button
from glassraft.learning import ui_strings

MARKDOWN_LINK_PATTERN: Final = re.compile(r"\[([^]]*)\]\(([^)]*)\)")
LESSON_NUMBER_PATTERN: Final = re.compile(r"(?:\[(?=\d+\])|/(?=\d+_))(\d+)")
"""Pattern for a lesson's ID in a link: the whole text of the link, or else the start of the file name."""
MAX_CONTENT_WIDTH: Final = 1000.0
TIME_COLUMN_WIDTH: Final = 110.0


class ClassroomActivity(NamedTuple):
    """One activity in a teacher's plan for a class: minutes, lesson ID or 0, question, likely answer and reply."""

    minutes: str
    lesson: int
    lesson_part: str
    """The portion of the lesson that the teacher should show, such as "first part", or "" for the whole lesson."""
    question: str
    likely_answer: str
    reply: str

    @property
    def paragraphs(self) -> Sequence[tuple[str, str]]:
        """The question, the likely answer and the teacher's response, each with its font."""
        return (self.question, "lesson strong"), (f"“{self.likely_answer}”", "lesson"), (self.reply, "lesson")


def read_teaching_plan(file: Path) -> Sequence[ClassroomActivity]:
    """Parse the teaching plan from the Markdown table whose first column is headed "minutes".

    Raise `GlassraftError` if the file cannot be read or has no such table.
    """
    try:
        lines = file.read_text(encoding="utf-8").splitlines()
    except OSError as error:
        raise GlassraftError(f"cannot read the teaching plan from {file}: {error.strerror}") from error
    i = next((i for i, line in enumerate(lines) if line.startswith("| minutes |")), len(lines))
    segments = []
    for line in lines[i + 2 :]:
        if not line.startswith("|"):
            break
        minutes, lesson, *texts = [cell.strip() for cell in line.strip("|").split("|")]
        number = LESSON_NUMBER_PATTERN.search(lesson)
        part = MARKDOWN_LINK_PATTERN.sub("", lesson).strip(", ") if number else ""
        plain_texts = [MARKDOWN_LINK_PATTERN.sub(r"\1", text) for text in texts]
        segments.append(ClassroomActivity(minutes, int(number[1]) if number else 0, part, *plain_texts))
    if not segments:
        raise GlassraftError(f"{file} has no teaching plan: a table whose first column is 'minutes'")
    return segments


class TeachingPlanPage(StaticPage):
    """A page that shows teachers a plan for a class on Raft, with one panel per activity."""

    def __init__(self, segments: Sequence[ClassroomActivity], navigator: PageNavigator) -> None:
        self.segments, self._navigator = segments, navigator

    def draw_header(self, context: PageRenderContext) -> DisplayList:
        return draw_page_header(
            context,
            f"{context.translate(ui_strings.LEARN_PAGE_HEADING)}  /  "
            f"{context.translate(ui_strings.TEACHING_PLAN_BUTTON)}",
            (),
        )

    def draw_body(self, context: PageRenderContext) -> tuple[DisplayList, float]:
        shapes: list[Shape] = [
            Text(
                "title", PAGE_MARGIN, 26, context.translate(ui_strings.TEACHING_PLAN_BUTTON), context.theme.ink, "title"
            )
        ]
        areas: list[ClickableArea] = []
        right = min(context.width - PAGE_MARGIN, PAGE_MARGIN + MAX_CONTENT_WIDTH)
        y = 62.0
        for i, segment in enumerate(self.segments):
            box = Box(PAGE_MARGIN, y, right, y + self._activity_panel_height(context, segment, right - PAGE_MARGIN))
            shapes.append(draw_panel_frame(context, f"act {i}", box))
            shapes += self._draw_activity_text(context, i, segment, box)
            if segment.lesson:
                target = ("lesson", segment.lesson)
                button_box = Box(box.x0 + 18, box.y0 + 44, box.x0 + TIME_COLUMN_WIDTH + 4, box.y0 + 74)
                name = context.translate.name_lesson(segment.lesson)
                is_hovered = context.hovered == target
                shapes += draw_button(
                    context.theme, f"open {i}", name, button_box, background=context.theme.panel, is_hovered=is_hovered
                )
                areas.append(ClickableArea(target, button_box))
            y = box.y1 + 12
        return DisplayList(tuple(shapes), tuple(areas)), y + 20

    def _draw_activity_text(
        self, context: PageRenderContext, i: int, segment: ClassroomActivity, box: Box
    ) -> Iterator[Shape]:
        theme, x = context.theme, box.x0 + 18 + TIME_COLUMN_WIDTH
        max_width, y = box.x1 - 18 - x, box.y0 + 24
        yield Text(f"minutes {i}", box.x0 + 18, y, f"{segment.minutes} min", theme.muted, "label")
        yield Text(f"part {i}", box.x0 + 18, box.y0 + 88, segment.lesson_part, theme.muted, "label")
        inks = {"ask": theme.ink, "expect": theme.muted, "reply": theme.ink}
        for (key, ink), (text, font) in zip(inks.items(), segment.paragraphs, strict=True):
            yield from draw_paragraph(context, f"{key} {i}", x, y, text, max_width, font, ink)
            y += paragraph_height(context, text, max_width, font) + 4

    def _activity_panel_height(self, context: PageRenderContext, segment: ClassroomActivity, width: float) -> float:
        max_width = width - 36 - TIME_COLUMN_WIDTH
        return max(
            88.0, 30 + sum(paragraph_height(context, text, max_width, font) + 4 for text, font in segment.paragraphs)
        )
