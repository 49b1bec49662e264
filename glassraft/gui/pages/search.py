"""The page that finds lessons by number, their steps by text, and glossary entries by term, as the user types."""

import re
from collections.abc import Iterable, Sequence
from typing import Final

from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import ClickableArea, DisplayList, Line, Rect, Shape, Text, ZOrder
from glassraft.gui.pages.glossary import GlossaryEntry, draw_glossary_entries
from glassraft.gui.pages.home import HomePage, PageNavigator, StaticPage
from glassraft.gui.pages.shared_page_drawing import (
    PAGE_MARGIN,
    SEARCH_FIELD_WIDTH,
    PageRenderContext,
    draw_page_header,
    draw_search_field,
)
from glassraft.gui.view_state import ClickTarget
from glassraft.learning import ui_strings
from glassraft.learning.course import Lesson
from glassraft.learning.search import LessonIndex, LessonMatch
from glassraft.learning.translations import Translator

MAX_CONTENT_WIDTH: Final = 1000.0
RESULT_HEIGHT: Final = 50.0
MAX_GLOSSARY_RESULTS: Final = 3
BACKSPACE_CHARACTERS: Final = ("\b", "\x7f")
"""The characters that the Backspace key sends. macOS uses the second."""


def match_target(match: LessonMatch) -> ClickTarget:
    """Return the target that opens a search result: its step, or else the step at which the learner left the lesson."""
    return ("lesson", match.lesson.number) if match.step is None else ("lesson", match.lesson.number, match.step)


def locate_match(match: LessonMatch, translate: Translator) -> str:
    """Return the note next to a search result, such as "§5.2 · step 3"."""
    step = "" if match.step is None else translate(ui_strings.SEARCH_STEP_LABEL, at=match.step + 1)
    return " · ".join(filter(None, (match.lesson.section, step)))


def _word_pattern(text: str) -> re.Pattern[str]:
    """Return a pattern for `text` at the start of a word, ignoring case, and spaces or hyphens between words."""
    return re.compile(r"(?<!\w)" + r"[ -]?".join(map(re.escape, text.replace("-", " ").split())), re.IGNORECASE)


class SearchPage(StaticPage):
    """A page with a search field, which receives all typed characters, above the matching terms and steps."""

    accepts_text = True

    def __init__(
        self,
        lessons: Sequence[Lesson],
        glossary: Sequence[GlossaryEntry],
        navigator: PageNavigator,
        query: str = "",
        *,
        home: HomePage | None = None,
    ) -> None:
        """Create the page. It shows `home` in place of the results while the query is empty."""
        self._index, self._glossary, self._navigator, self._home = LessonIndex(lessons), glossary, navigator, home
        self.set_query(query)

    @property
    def shown_home_page(self) -> HomePage | None:
        return None if self.query.strip() else self._home

    def set_query(self, query: str) -> None:
        self.query, self.matches = query, self._index.search(query)
        pattern = _word_pattern(query)
        terms = [entry for entry in self._glossary if query.strip() and pattern.search(entry.term)]
        self.terms = sorted(terms, key=lambda entry: len(entry.term))[:MAX_GLOSSARY_RESULTS]

    def handle_click_or_key(self, target: ClickTarget) -> None:
        """Edit the query, open the first result on Enter, or pass the target on to the window."""
        match target:
            case ("key", "\r") if self.matches:
                self._navigator.navigate(match_target(self.matches[0]))
            case ("key", str(key)) if key in BACKSPACE_CHARACTERS:
                self.set_query(self.query[:-1])
            case ("key", str(key)) if len(key) == 1 and key.isprintable():
                self.set_query(self.query + key)
            case _:
                self._navigator.navigate(target)

    def draw_header(self, context: PageRenderContext) -> DisplayList:
        if home := self.shown_home_page:
            return home.draw_header(context)
        translate = context.translate
        title = f"{translate(ui_strings.LEARN_PAGE_HEADING)}  /  {translate(ui_strings.SEARCH_TITLE)}"
        return draw_page_header(context, title, ((("glossary",), translate(ui_strings.GLOSSARY_TITLE)),))

    def draw_body(self, context: PageRenderContext) -> tuple[DisplayList, float]:
        if home := self.shown_home_page:
            return home.draw_body(context, is_searching=True)
        theme, right = context.theme, min(context.width - PAGE_MARGIN, PAGE_MARGIN + MAX_CONTENT_WIDTH)
        field = Box(PAGE_MARGIN, 10, min(right, PAGE_MARGIN + SEARCH_FIELD_WIDTH), 44)
        terms, y = draw_glossary_entries(context, self.terms, Box(PAGE_MARGIN, 60, right, 60))
        shapes: list[Shape] = [*draw_search_field(context, field, self.query, is_active=True), *terms.shapes]
        areas: list[ClickableArea] = []
        if self.matches or not self.terms:
            heading = ui_strings.SEARCH_LESSONS_HEADING if self.matches else ui_strings.SEARCH_NO_RESULTS_MESSAGE
            text = context.translate(heading)
            shapes.append(Text("results", PAGE_MARGIN, y + 18, text, theme.ink, "panel", max_width=right - PAGE_MARGIN))
        y += 36
        for match in self.matches:
            box = Box(PAGE_MARGIN - 8, y, right + 8, y + RESULT_HEIGHT)
            shapes += _draw_lesson_match(context, match, box)
            areas.append(ClickableArea(match_target(match), box))
            y = box.y1
        return DisplayList(tuple(shapes), tuple(areas)), y + 20


def _draw_lesson_match(context: PageRenderContext, match: LessonMatch, box: Box) -> Iterable[Shape]:
    theme, lesson, key = context.theme, match.lesson, f"result {match.lesson.number} {match.step}"
    x, right, y, place = box.x0 + 48, box.x1 - 8, box.y0 + 16, locate_match(match, context.translate)
    if context.hovered == match_target(match):
        yield Rect(f"{key} over", *box, theme.highlight, layer=ZOrder.BACKGROUND)
    yield Line(f"{key} line", ((box.x0 + 8, box.y0), (right, box.y0)), theme.border)
    yield Text(f"{key} number", box.x0 + 8, y, str(lesson.position), theme.ink, "node small")
    title_width = right - x - context.measure(place, "mono") - 12
    yield Text(key, x, y, lesson.title, theme.ink, "lesson strong", max_width=title_width)
    yield Text(f"{key} section", right, y, place, theme.muted, "mono", "e")
    yield Text(f"{key} excerpt", x, y + 19, match.excerpt, theme.muted, "label", max_width=right - x)
