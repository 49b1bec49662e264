"""Shows the text, answers and buttons of a lesson or a broken rule as HTML. The other end is `static/lesson.js`."""

import re
from typing import Final

from glassraft.gui.drawing.layout import Box, is_one_column
from glassraft.gui.narration.lesson_text import LessonText, describe_lesson
from glassraft.gui.pages.broken_rule_comparison import BrokenRuleComparisonPage
from glassraft.gui.pages.shared_page_drawing import HEADER_HEIGHT
from glassraft.gui.scene.side_tabs.tabs import TAB_BAR_BOTTOM_Y
from glassraft.gui.windows.course import CourseWindow
from glassraft.gui.windows.lesson import LessonWindowBase
from glassraft.learning import ui_strings
from glassraft.learning.translations import Translator
from glassraft.site.app.bridge import Message

_WORDS_ABOUT_LOGS: Final = re.compile(
    r"\b(logs?|jobs|no-op)\b|\bentr[yi]|index|commit|replicat|snapshot", re.IGNORECASE
)


def take_over_lesson_text(window: object) -> None:
    """Stop a window from drawing the text that the page shows."""
    if isinstance(window, LessonWindowBase):
        is_beside = is_one_column(window.panels.boxes)
        if window.view.lesson_text_placement != ("beside panels" if is_beside else "over tab"):
            window.view.lesson_text_placement = "beside panels" if is_beside else "over tab"
            window.panels.request_redraw("tabs")
    elif isinstance(window, CourseWindow) and (page := _comparison_in(window)) and page.is_commentary_drawn:
        page.is_commentary_drawn = False
        window.draw()


def describe_lesson_content(window: object) -> Message | None:
    """Return the content of the lesson in `window`, or None if it shows no lesson."""
    if isinstance(window, LessonWindowBase):
        lesson = describe_lesson(
            window.guide, is_playing=window.playback.is_playing, has_next_lesson=window.has_next_lesson
        )
        panel = _find_discussed_panel(window, lesson)
        return {**_encode(lesson, window.guide.translate), "panel": panel}
    if isinstance(window, CourseWindow) and (page := _comparison_in(window)):
        return _encode(page.describe(window.texts), window.texts)
    return None


def describe_lesson_place(window: object) -> Message:
    """Return the box of the panel over which the text lies, if any, and whether another tab is selected there."""
    if isinstance(window, CourseWindow) and (page := _comparison_in(window)) and (box := page.commentary_box):
        inside = Box(box.x0 + 1, box.y0 + HEADER_HEIGHT + 5, box.x1 - 1, box.y1 + HEADER_HEIGHT - 1)
        return {"box": inside, "is_covered": False}
    if not isinstance(window, LessonWindowBase) or window.view.lesson_text_placement != "over tab":
        return {"box": None, "is_covered": False}
    tabs = window.panels.boxes["tabs"]
    top = tabs.y0 + (TAB_BAR_BOTTOM_Y if window.view.shows_details else 4)
    box = Box(tabs.x0 + 1, top + 1, tabs.x1 - 1, tabs.y1 - 1)  # Inside the panel's border.
    return {"box": box, "is_covered": window.view.tab != "lesson"}


def handle_lesson_action(window: object, message: Message) -> None:
    """Do what a click on the drawn answer or button would do."""
    if isinstance(window, LessonWindowBase):
        window.panels.close_overlay()
        match message:
            case {"action": "choose", "choice": int(choice)}:
                window.select_choice(choice)
            case {"action": "next"}:
                window.next_step()
            case {"action": "back"}:
                window.previous_step()
        window.panels.request_redraw()
    elif isinstance(window, CourseWindow) and _comparison_in(window):
        window.activate_element(("on",) if message["action"] == "next" else ("back",))


def _comparison_in(window: CourseWindow) -> BrokenRuleComparisonPage | None:
    return window.page if isinstance(window.page, BrokenRuleComparisonPage) else None


def _find_discussed_panel(window: LessonWindowBase, lesson: LessonText) -> str:
    """Return the panel that a phone shows above the text, where there is space for only one."""
    if "queue" in window.panels.boxes:
        return "queue"
    if window.guide.is_finished or window.guide.is_learner_experimenting:
        return "cluster"
    step = window.guide.current_step.original
    is_about_read = any(line.startswith("read ") for line in step.lines)
    if window.shows_queues or is_about_read:  # Only its card shows what a read has returned.
        return "cluster"
    texts = [step.text, *(step.choices[answer.choice].text for answer in lesson.answers)]
    if lesson.explanation:
        texts.append(step.explanation)
    return "logs" if any(map(_WORDS_ABOUT_LOGS.search, texts)) else "cluster"


def _encode(lesson: LessonText, translate: Translator) -> Message:
    return {
        **lesson._asdict(),
        "answers": [answer._asdict() for answer in lesson.answers],
        "verdict": _describe_verdict(lesson, translate),
        "language": translate(ui_strings.LANGUAGE_TAG),
    }


def _describe_verdict(lesson: LessonText, translate: Translator) -> str:
    """Put into words what the tick beside an answer shows."""
    right = next((answer for answer in lesson.answers if answer.mark == "right"), None)
    if right is None:
        return ""
    return translate(
        ui_strings.RIGHT_ANSWER_MESSAGE if right.is_chosen else ui_strings.OTHER_ANSWER_MESSAGE, letter=right.letter
    )
