"""The Lesson tab: the text of the current lesson step, its multiple-choice answers and the navigation buttons."""

from collections.abc import Iterator
from typing import TYPE_CHECKING, Final, NamedTuple

from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import (
    Circle,
    ClickableArea,
    DisplayList,
    Polygon,
    Rect,
    Shape,
    Text,
    ZOrder,
    wrap_text,
)
from glassraft.gui.narration.lesson_text import AnswerText, LessonText, describe_lesson, final_button_label
from glassraft.gui.scene import glyphs
from glassraft.gui.scene.buttons import draw_button
from glassraft.gui.scene.render_context import RenderContext
from glassraft.learning import ui_strings

if TYPE_CHECKING:
    from glassraft.learning.translations import Translator

CONTENT_TOP_Y: Final = 56.0
PADDING: Final = 16.0
HEADING_GAP: Final = 12.0
FOOTER_HEIGHT: Final = 44.0

MAX_PROGRESS_DOTS: Final = 24


class TextStyle(NamedTuple):
    """One size of lesson text: its fonts, its line height and the height of a multiple-choice answer."""

    regular_font: str
    bold_font: str
    line_height: float
    choice_height: float
    choice_font: str = "body"


LARGE_TEXT_STYLE: Final = TextStyle("large", "large strong", 22.0, 34.0, "large")
"""The size at which every step has to fit on a laptop."""

TEXT_STYLES_LARGEST_FIRST: Final = (
    TextStyle("larger", "larger strong", 26.0, 38.0, "large"),
    LARGE_TEXT_STYLE,
    TextStyle("lesson", "lesson strong", 20.0, 28.0),
    TextStyle("body", "strong", 16.0, 23.0),
)
"""The font sizes for a lesson's text, largest first. The first size at which the text fits is used."""


def draw(context: RenderContext) -> DisplayList:
    runner = context.lesson_runner
    if runner is None or context.view.lesson_text_placement != "drawn":
        return DisplayList(())
    is_playing = runner.is_waiting_for_picture or (context.playback is not None and context.playback.is_playing)
    lesson = describe_lesson(runner, is_playing=is_playing, has_next_lesson=context.has_next_lesson)
    return draw_lesson_text(context, lesson, runner.translate)


def draw_lesson_text(context: RenderContext, lesson: LessonText, translate: "Translator") -> DisplayList:
    """Fill a panel with a step of a lesson or of a comparison with a broken rule."""
    head, buttons = _draw_heading(context, lesson), _draw_navigation_buttons(context, lesson, translate)
    for style in TEXT_STYLES_LARGEST_FIRST:
        body, bottom = _draw_lesson_step(context, lesson, style)
        widest = max((context.measure(answer.text, style.choice_font) for answer in lesson.answers), default=0)
        if bottom <= context.height - FOOTER_HEIGHT and widest <= context.width - 2 * PADDING - 44:
            break
    shapes = (*head, *body.shapes, *_draw_progress_dots(context, lesson, buttons), *buttons.shapes)
    return DisplayList(shapes, (*body.clickable_areas, *buttons.clickable_areas))


def _heading_y(context: RenderContext) -> float:
    return CONTENT_TOP_Y if context.shows("details") else 24.0  # The simple view has no tab bar.


def _draw_heading(context: RenderContext, lesson: LessonText) -> tuple[Text, Text]:
    """Draw the title and the learner's progress, which is abbreviated if the title needs the space."""
    title, progress, width = lesson.title, lesson.progress, context.width - 2 * PADDING - HEADING_GAP
    is_finished = lesson.step_index == lesson.step_count
    if not is_finished and context.measure(title, "strong") + context.measure(progress, "label") > width:
        at, count = lesson.question or (lesson.step_index + 1, lesson.step_count)
        progress = f"{at}/{count}"
    title_width, y = width - context.measure(progress, "label"), _heading_y(context)
    return (
        Text("lesson title", PADDING, y, title, context.theme.muted, "strong", max_width=title_width),
        Text("lesson place", context.width - PADDING, y, progress, context.theme.muted, "label", "e"),
    )


def _draw_lesson_step(context: RenderContext, lesson: LessonText, style: TextStyle) -> tuple[DisplayList, float]:
    """Draw a lesson step's text, answer choices and explanation. Return the drawing and the y of its bottom."""
    max_width, ink = context.width - 2 * PADDING, context.theme.ink
    shapes: list[Shape] = []
    areas: list[ClickableArea] = []
    y = _heading_y(context) + style.line_height + 4
    for i, line in enumerate(wrap_text(lesson.text, style.regular_font, max_width, context.measure)):
        shapes.append(Text(f"said {i}", PADDING, y, line, ink, style.regular_font))
        y += style.line_height
    y += style.line_height * 0.3
    for answer in lesson.answers:
        box = Box(PADDING, y - 6, PADDING + max_width, y - 6 + style.choice_height - 4)
        shapes += _draw_answer_choice(context, answer, box, style.choice_font)
        if not answer.is_locked:
            areas.append(ClickableArea(("choice", answer.choice), box))
        y += style.choice_height
    if result := lesson.explanation or lesson.violation:
        y += 4
        colour = context.theme.violation_colour if lesson.violation else ink
        for i, line in enumerate(wrap_text(result, style.bold_font, max_width, context.measure)):
            shapes.append(Text(f"seen {i}", PADDING, y, line, colour, style.bold_font, max_width=max_width))
            y += style.line_height
    return DisplayList(tuple(shapes), tuple(areas)), y - style.line_height / 2


def _draw_answer_choice(context: RenderContext, answer: AnswerText, box: Box, font: str) -> Iterator[Shape]:
    """Draw one multiple-choice answer. The chosen one is outlined, and the correct one is ticked once revealed."""
    theme, key = context.theme, f"choice {answer.choice}"
    is_hovered = context.view.hovered == ("choice", answer.choice) and not answer.mark
    fill = theme.highlight if answer.is_chosen or is_hovered else theme.panel
    outline = theme.ink if answer.is_chosen else theme.border
    yield Rect(key, *box, fill=fill, outline=outline, width=1, radius=5, background=theme.panel)
    middle = (box.y0 + box.y1) / 2
    if not answer.mark:
        yield Text(f"{key} letter", box.x0 + 12, middle, answer.letter, theme.muted, "mono", layer=ZOrder.TOP)
    else:
        figure, colour = (
            (glyphs.CHECK_MARK_VERTICES, theme.success)
            if answer.mark == "right"
            else (glyphs.CROSS_VERTICES, theme.ink)
        )
        mark = glyphs.scale_polygon(figure, 5.5)
        yield Polygon(f"{key} mark", box.x0 + 16, middle, mark, colour, background=fill, layer=ZOrder.TOP)
    ink = theme.muted if answer.mark == "wrong" or answer.is_locked else theme.ink
    yield Text(f"{key} words", box.x0 + 34, middle, answer.text, ink, font, max_width=box.width - 44, layer=ZOrder.TOP)


def _draw_progress_dots(context: RenderContext, lesson: LessonText, buttons: DisplayList) -> Iterator[Shape]:
    """Draw one dot per step to the left of the `buttons`, unless there are too many to fit."""
    right = min(shape.x0 for shape in buttons.shapes if isinstance(shape, Rect))
    pitch = min(13.0, (right - PADDING - 10) / lesson.step_count)
    if lesson.step_count > MAX_PROGRESS_DOTS or pitch < 7:
        return
    theme, y = context.theme, context.height - FOOTER_HEIGHT + 14
    for i in range(lesson.step_count):
        fill, line = (theme.ink, theme.ink) if i <= lesson.step_index else (theme.panel, theme.faint)
        yield Circle(f"dot {i}", PADDING + 5 + i * pitch, y, min(4.0, pitch / 2 - 1), fill, line, 1)


def _draw_navigation_buttons(context: RenderContext, lesson: LessonText, translate: "Translator") -> DisplayList:
    """Draw the back and continue buttons, at fixed positions so that they do not move when a label changes."""
    theme, y, right = context.theme, context.height - FOOTER_HEIGHT, context.width - PADDING
    final_label = final_button_label(has_next_lesson=context.has_next_lesson)
    longest_labels = (ui_strings.RETURN_TO_LESSON_BUTTON, ui_strings.RUN_LESSON_STEP_BUTTON, final_label)
    width = max(context.measure(translate(label), "strong") for label in longest_labels) + 24
    boxes = {"on": Box(right - width, y, right, y + 30), "back": Box(right - width - 78, y, right - width - 8, y + 30)}
    shapes: list[Shape] = []
    if lesson.step_index == 0:
        del boxes["back"]
    for name, box in boxes.items():
        text = lesson.next_label if name == "on" else lesson.back_label
        is_hovered = context.view.hovered == ("lesson", name)
        shapes += draw_button(
            theme, f"lesson {name}", text, box, background=theme.panel, is_hovered=is_hovered, is_primary=name == "on"
        )
    return DisplayList(tuple(shapes), tuple(ClickableArea(("lesson", name), box) for name, box in boxes.items()))
