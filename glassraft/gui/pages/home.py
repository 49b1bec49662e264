"""The Raft course's home page: lessons by chapter, demos of broken Raft rules, a quiz, games and teaching aids."""

import math
from collections.abc import Collection, Iterator, Sequence
from typing import Final, NamedTuple, Protocol

from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import (
    Circle,
    ClickableArea,
    DisplayList,
    Line,
    Polygon,
    Shape,
    Text,
    ZOrder,
    wrap_text,
)
from glassraft.gui.pages.shared_page_drawing import (
    PAGE_MARGIN,
    SEARCH_FIELD_WIDTH,
    PageRenderContext,
    draw_page_header,
    draw_panel_frame,
    draw_paragraph,
    draw_search_field,
    paragraph_height,
)
from glassraft.gui.scene import glyphs
from glassraft.gui.scene.buttons import draw_button
from glassraft.gui.scene.side_tabs.figure_2_rules import FIGURE_2_RULES
from glassraft.gui.view_state import ClickTarget
from glassraft.learning import ui_strings
from glassraft.learning.broken_rule_lessons import BrokenRuleLesson
from glassraft.learning.course import CHALLENGE_LESSON_FILE_STEM, MAX_QUIZ_POINTS, QUIZ_QUESTION_COUNT, Chapter, Lesson
from glassraft.learning.progress import LearnerProgress
from glassraft.learning.translations import Translator

LESSON_CARD_SIZE: Final = (268.0, 96.0)
LESSON_CARD_GAP: Final = 12.0
MIN_SIDEBAR_WIDTH: Final = 345.0

MIN_WIDTH_FOR_RAFT_RULE_DETAILS: Final = 560.0
"""Width in pixels that the list of broken Raft rules needs in order to also show the property that each violates."""

MAX_BROKEN_RAFT_RULES_SHOWN: Final = 5
RULE_ROW_HEIGHT: Final = 33.0

ANIMATION_PREFERENCE_KEY: Final = "motion"
"""The key in the user's saved course progress that records whether animations are turned off."""

SEEN_RAFT_RULES_STORAGE_KEY: Final = "figure 2"
"""The key in the user's saved course progress that lists the Raft rules (Figure 2) seen in action so far."""


class PageNavigator(Protocol):
    """The interface through which a page opens other pages and windows."""

    def navigate(self, target: ClickTarget) -> None:
        """Open the page or window that the user clicked on, or run the clicked action."""


class StaticPage:
    """Base class for pages that have no animation and whose clicks are all handled by the enclosing window."""

    accepts_text = False
    _navigator: PageNavigator

    def handle_click_or_key(self, target: ClickTarget) -> None:
        self._navigator.navigate(target)

    def advance_animation(self, elapsed_s: float) -> bool:
        return False


class LessonCard(NamedTuple):
    """The content of a lesson's card. Its thumbnail has a node in the colour of each of `node_terms`."""

    number: int
    title: str
    subtitle: str
    is_done: bool
    is_in_progress: bool
    has_live_variant: bool
    node_terms: Sequence[int]
    position: int = 0
    """The number on the card. `number` is the lesson's ID."""


class Activity(NamedTuple):
    """The content of a panel in the sidebar, such as the quiz. The texts are translated, except the buttons' labels."""

    title: str
    status: str
    description: str
    buttons: Sequence[tuple[ClickTarget, str]]


class HomePage(StaticPage):
    """The course's home page, which lists the lessons and exercises and shows the user's progress."""

    def __init__(
        self,
        chapters: Sequence[Chapter],
        rules: Sequence[BrokenRuleLesson],
        progress: LearnerProgress,
        navigator: PageNavigator,
        *,
        live: Collection[int] = (),
        starting: Collection[int] = (),
        languages: Sequence[str] = (),
    ) -> None:
        """Create the page. `live` lists lessons that can run on real processes, `languages` the other languages.

        `starting` holds the lessons whose clusters are starting. The caller keeps it up to date.
        """
        self.chapters, self.rules, self._progress = chapters, rules, progress
        self._live_lessons, self._languages, self._navigator = live, languages, navigator
        self._starting_lessons = starting

    # Content, which the website shows as HTML

    def list_header_buttons(self, translate: Translator) -> list[tuple[ClickTarget, str]]:
        return [
            *((("language", name), name) for name in self._languages),
            (("cluster",), translate(ui_strings.OPEN_MY_CLUSTER_BUTTON)),
            (("playground",), translate(ui_strings.OPEN_PLAYGROUND_BUTTON)),
        ]

    def describe_chapter_progress(self, chapter: Chapter, translate: Translator) -> str:
        remaining = [lesson for lesson in chapter.lessons if not self.describe_lesson(lesson).is_done]
        count, minutes = len(chapter.lessons), sum(lesson.estimated_minutes for lesson in remaining)
        if not minutes:
            return translate(ui_strings.CHAPTER_COMPLETE_LABEL)
        return translate(ui_strings.CHAPTER_PROGRESS_LABEL, done=count - len(remaining), count=count, minutes=minutes)

    def describe_lesson(self, lesson: Lesson) -> LessonCard:
        name, section = f"lesson {lesson.number}", lesson.section.split(", ")[0]
        is_done = self._progress.is_lesson_done(name)
        nodes = int(next((word for word in lesson.parts[0].setup_lines[0].split()[1:] if word.isdecimal()), "3"))
        return LessonCard(
            lesson.number,
            lesson.title,
            f"{section} · {lesson.estimated_minutes} min" if section else f"{lesson.estimated_minutes} min",
            is_done,
            bool(self._progress.saved_lesson_step(name)) and not is_done,
            lesson.number in self._live_lessons,
            [lesson.position + (i * 2 >= nodes) for i in range(nodes)],
            lesson.position,
        )

    def describe_start_button(self, translate: Translator) -> tuple[ClickTarget, str] | None:
        """Return the target and label of the button for the first unfinished lesson, or None if all are done."""
        cards = (self.describe_lesson(lesson) for chapter in self.chapters for lesson in chapter.lessons)
        card = next((each for each in cards if not each.is_done), None)
        if card is None:
            return None
        label = ui_strings.RESUME_LESSON_BUTTON if card.is_in_progress else ui_strings.START_LESSON_BUTTON
        return ("lesson", card.number, "start"), translate(label, number=card.position)

    def list_activities(self, translate: Translator) -> Sequence[Activity]:
        describers = (
            self._describe_quiz,
            self._describe_games,
            self._describe_raft_paper,
            self._describe_teaching_aids,
        )
        return [describe(translate) for describe in describers]

    def _describe_quiz(self, translate: Translator) -> Activity:
        best = self._progress.best_score("quiz")
        status = translate(ui_strings.QUIZ_LENGTH_LABEL, count=QUIZ_QUESTION_COUNT)
        if best is not None:
            right = f"{best * QUIZ_QUESTION_COUNT / MAX_QUIZ_POINTS:.0f}"
            status = translate(ui_strings.QUIZ_BEST_SCORE_LABEL, best=right, count=QUIZ_QUESTION_COUNT)
        is_begun = self._progress.saved_lesson_step("quiz") > 0
        buttons = [(("quiz",), ui_strings.CONTINUE_BUTTON if is_begun else ui_strings.START_QUIZ_BUTTON)]
        return Activity(translate(ui_strings.QUIZ_TITLE), status, translate(ui_strings.QUIZ_DESCRIPTION), buttons)

    def _describe_games(self, translate: Translator) -> Activity:
        games = (
            ui_strings.SAFETY_CHALLENGE_BUTTON,
            ui_strings.LIVENESS_CHALLENGE_BUTTON,
            ui_strings.BROKEN_RULE_CHALLENGE_BUTTON,
        )
        buttons = [(("game", part), name) for part, name in enumerate(games, start=1)]
        bests = [self._progress.best_score(f"{CHALLENGE_LESSON_FILE_STEM} {part}") for part in range(1, len(games) + 1)]
        scores = " · ".join("-" if best is None else f"{best:g}" for best in bests)
        has_played = any(best is not None for best in bests)
        status = translate(ui_strings.CHALLENGE_BEST_SCORE_LABEL, moves=scores) if has_played else ""
        return Activity(
            translate(ui_strings.CHALLENGE_TITLE), status, translate(ui_strings.CHALLENGE_DESCRIPTION), buttons
        )

    def _describe_raft_paper(self, translate: Translator) -> Activity:
        seen = self._progress.topics_seen_in_category(SEEN_RAFT_RULES_STORAGE_KEY)
        unseen = [rule.description for rule in FIGURE_2_RULES if rule.name not in seen]
        description = translate(ui_strings.RAFT_PAPER_CARD_DESCRIPTION)
        if seen and unseen:
            description = translate(
                ui_strings.FIGURE_2_RULES_SEEN_MESSAGE, count=len(FIGURE_2_RULES), seen=len(seen), next=unseen[0]
            )
        return Activity(translate(ui_strings.RAFT_PAPER_TITLE), "", description, [(("paper",), ui_strings.OPEN_BUTTON)])

    def _describe_teaching_aids(self, translate: Translator) -> Activity:
        motion = (
            ui_strings.ENABLE_ANIMATIONS_BUTTON
            if self._progress.preference(ANIMATION_PREFERENCE_KEY)
            else ui_strings.DISABLE_ANIMATIONS_BUTTON
        )
        buttons = [
            (("large",), ui_strings.LARGE_TEXT_BUTTON),
            (("plan",), ui_strings.TEACHING_PLAN_BUTTON),
            (("motion",), motion),
        ]
        description = translate(ui_strings.TEACHERS_SECTION_DESCRIPTION)
        return Activity(translate(ui_strings.TEACHERS_SECTION_TITLE), "", description, buttons)

    # Drawing

    def draw_header(self, context: PageRenderContext) -> DisplayList:
        buttons = self.list_header_buttons(context.translate)
        return draw_page_header(context, context.translate(ui_strings.LEARN_PAGE_HEADING), buttons)

    def draw_body(self, context: PageRenderContext, *, is_searching: bool = False) -> tuple[DisplayList, float]:
        """Draw the chapters on the left and the sidebar on the right. Return the drawing and its height."""
        theme, translate, max_width = context.theme, context.translate, context.width - 2 * PAGE_MARGIN
        shapes: list[Shape] = [
            Text("title", PAGE_MARGIN, 26, translate(ui_strings.HOME_PAGE_TITLE), theme.ink, "title"),
            *draw_paragraph(
                context,
                "about",
                PAGE_MARGIN,
                56,
                translate(ui_strings.HOME_PAGE_DESCRIPTION),
                max_width,
                colour=theme.muted,
            ),
        ]
        areas: list[ClickableArea] = []
        columns = max(1, int((max_width - MIN_SIDEBAR_WIDTH - 20) / (LESSON_CARD_SIZE[0] + LESSON_CARD_GAP)))
        left_edge = PAGE_MARGIN + columns * (LESSON_CARD_SIZE[0] + LESSON_CARD_GAP) - LESSON_CARD_GAP
        y = 55 + paragraph_height(context, translate(ui_strings.HOME_PAGE_DESCRIPTION), max_width)
        row = Box(PAGE_MARGIN, y, context.width - PAGE_MARGIN, y + 34)
        if start := self.describe_start_button(translate):
            target, label = start
            box, is_hovered = row._replace(x1=row.x0 + LESSON_CARD_SIZE[0]), context.hovered == target
            shapes += draw_button(
                theme, "start", label, box, background=theme.window, is_hovered=is_hovered, is_primary=True
            )
            areas.append(ClickableArea(target, box))
            row = row._replace(x0=box.x1 + LESSON_CARD_GAP)
        search_row = _draw_search_row(context, row, is_active=is_searching)
        shapes += search_row.shapes
        areas += search_row.clickable_areas
        y = top = y + 60
        for chapter in self.chapters:
            content, y = self._draw_chapter(context, chapter, Box(PAGE_MARGIN, y, left_edge, y), columns)
            shapes += content.shapes
            areas += content.clickable_areas
        sidebar = self._draw_sidebar(context, Box(left_edge + 32, top, context.width - PAGE_MARGIN, 0))
        bottom = max(y, sidebar[1]) + 10
        return DisplayList((*shapes, *sidebar[0].shapes), (*areas, *sidebar[0].clickable_areas)), bottom

    def _draw_chapter(
        self, context: PageRenderContext, chapter: Chapter, bounds: Box, columns: int
    ) -> tuple[DisplayList, float]:
        """Draw a chapter's title, progress and lesson cards. Return the drawing and the y of the next chapter."""
        theme, translate, key = context.theme, context.translate, f"chapter {chapter.title}"
        status = self.describe_chapter_progress(chapter, translate)
        free = bounds.width - context.measure(chapter.title, "panel") - 12
        shapes: list[Shape] = [
            Text(key, bounds.x0, bounds.y0, chapter.title, theme.ink, "panel"),
            Text(f"{key} done", bounds.x1, bounds.y0, status, theme.muted, "label", "e", free),
        ]
        areas: list[ClickableArea] = []
        top = bounds.y0 + 20
        for i, lesson in enumerate(map(self.describe_lesson, chapter.lessons)):
            x = bounds.x0 + i % columns * (LESSON_CARD_SIZE[0] + LESSON_CARD_GAP)
            y = top + i // columns * (LESSON_CARD_SIZE[1] + LESSON_CARD_GAP)
            box = Box(x, y, x + LESSON_CARD_SIZE[0], y + LESSON_CARD_SIZE[1])
            shapes += self._draw_lesson_card(context, lesson, box)
            if lesson.has_live_variant:
                target, corner = ("live", lesson.number), Box(x + 11, box.y1 - 27, x + 69, box.y1 - 5)
                ink = theme.ink if context.hovered == target else theme.success
                middle = (corner.x0 + corner.x1) / 2, (corner.y0 + corner.y1) / 2
                is_starting = lesson.number in self._starting_lessons
                label = ui_strings.CLUSTER_STARTING_LABEL if is_starting else ui_strings.REAL_CLUSTER_LESSON_LABEL
                shapes.append(Text(f"live {lesson.number}", *middle, translate(label), ink, "strong", "center"))
                areas.append(ClickableArea(target, corner))
            areas.append(ClickableArea(("lesson", lesson.number), box))
        rows = math.ceil(len(chapter.lessons) / columns)
        return DisplayList(tuple(shapes), tuple(areas)), top + rows * (LESSON_CARD_SIZE[1] + LESSON_CARD_GAP) + 22

    def _draw_lesson_card(self, context: PageRenderContext, lesson: LessonCard, box: Box) -> Iterator[Shape]:
        theme, key, in_progress = context.theme, f"lesson {lesson.number}", lesson.is_in_progress
        yield draw_panel_frame(
            context, key, box, is_marked=in_progress, is_hovered=context.hovered == ("lesson", lesson.number)
        )
        yield from _draw_cluster_thumbnail(context, key, lesson, box.x0 + 40, box.y0 + 38)
        yield Text(f"{key} number", box.x0 + 40, box.y0 + 38, str(lesson.position), theme.ink, "node small", "center")
        title_width = box.width - 96
        for i, line in enumerate(wrap_text(lesson.title, "panel", title_width, context.measure)[:3]):
            yield Text(
                f"{key} title {i}", box.x0 + 82, box.y0 + 20 + i * 17, line, theme.ink, "panel", max_width=title_width
            )
        resume = context.translate(ui_strings.RESUME_LESSON_LABEL)
        width = box.width - 102 - (context.measure(resume, "strong") if in_progress else 12)
        yield Text(f"{key} place", box.x0 + 82, box.y1 - 16, lesson.subtitle, theme.muted, "label", max_width=width)
        if lesson.is_done:
            x, y = box.x1 - 18, box.y1 - 16
            yield Circle(f"{key} done", x, y, 8, theme.success, background=theme.panel)
            mark = glyphs.scale_polygon(glyphs.CHECK_MARK_VERTICES, 5)
            yield Polygon(f"{key} tick", x, y, mark, theme.panel, background=theme.success, layer=ZOrder.TOP)
        elif in_progress:
            yield Text(f"{key} on", box.x1 - 14, box.y1 - 16, resume, theme.ink, "strong", "e")

    # Sidebar

    def _draw_sidebar(self, context: PageRenderContext, column: Box) -> tuple[DisplayList, float]:
        rules, y = self._draw_broken_rules_panel(context, column)
        shapes, areas = list(rules.shapes), list(rules.clickable_areas)
        for activity in self.list_activities(context.translate):
            content, y = _draw_sidebar_panel(context, column._replace(y0=y + 16), activity)
            shapes += content.shapes
            areas += content.clickable_areas
        return DisplayList(tuple(shapes), tuple(areas)), y + 16

    def _draw_broken_rules_panel(self, context: PageRenderContext, bounds: Box) -> tuple[DisplayList, float]:
        theme, x, right = context.theme, bounds.x0 + 18, bounds.x1 - 18
        shown = self.rules[:MAX_BROKEN_RAFT_RULES_SHOWN]
        bottom = bounds.y0 + 66 + len(shown) * RULE_ROW_HEIGHT + 34
        box = bounds._replace(y1=bottom)
        count, translate = len(self.rules), context.translate
        shapes: list[Shape] = [
            draw_panel_frame(context, "rules", box),
            Text("rules title", x, bounds.y0 + 24, translate(ui_strings.BROKEN_RULES_TITLE), theme.ink, "panel"),
            Text(
                "rules count",
                right,
                bounds.y0 + 24,
                translate(ui_strings.RULE_LESSON_COUNT_LABEL, count=count),
                theme.muted,
                "label",
                "e",
            ),
            Text(
                "rules about",
                x,
                bounds.y0 + 46,
                translate(ui_strings.BROKEN_RULES_DESCRIPTION),
                theme.muted,
                "label",
                max_width=right - x,
            ),
        ]
        areas: list[ClickableArea] = []
        y = bounds.y0 + 63
        for rule in shown:
            target, key, middle = ("rule", rule.name), f"rule {rule.name}", y + RULE_ROW_HEIGHT / 2
            ink = theme.muted if context.hovered == target else theme.ink
            title_width = (right - x) * 0.56 if right - x >= MIN_WIDTH_FOR_RAFT_RULE_DETAILS else right - x - 62
            breaks, breaks_width = (
                rule.violated_property if right - x >= MIN_WIDTH_FOR_RAFT_RULE_DETAILS else "",
                max(0.0, right - x - title_width - 72),
            )
            shapes += [
                Line(f"{key} line", ((x, y), (right, y)), theme.border),
                Text(key, x, middle, rule.title, ink, "label", max_width=title_width),
                Text(f"{key} breaks", right - 62, middle, breaks, theme.muted, "label", "e", breaks_width),
                Text(f"{key} length", right, middle, rule.counterexample_length, theme.faint, "mono", "e"),
            ]
            areas.append(ClickableArea(target, Box(x - 8, y, right + 8, y + RULE_ROW_HEIGHT)))
            y += RULE_ROW_HEIGHT
        ink = theme.muted if context.hovered == ("rules",) else theme.ink
        shapes.append(
            Text("rules all", x, y + 16, translate(ui_strings.LIST_RULE_LESSONS_LINK_TEXT, count=count), ink, "strong")
        )
        areas.append(ClickableArea(("rules",), Box(x - 8, y + 2, x + 80, y + 30)))
        return DisplayList(tuple(shapes), tuple(areas)), bottom


def _draw_search_row(context: PageRenderContext, bounds: Box, *, is_active: bool) -> DisplayList:
    """Draw the field that opens the search page, and the button for the glossary."""
    label, theme = context.translate(ui_strings.GLOSSARY_TITLE), context.theme
    width = context.measure(label, "strong") + 40
    field = bounds._replace(x1=min(bounds.x0 + SEARCH_FIELD_WIDTH, bounds.x1 - width - 8))
    button = bounds._replace(x0=field.x1 + 8, x1=field.x1 + 8 + width)
    is_hovered = context.hovered == ("glossary",)
    shapes = (
        *draw_search_field(context, field, "", is_active=is_active),
        *draw_button(theme, "glossary", label, button, background=theme.window, is_hovered=is_hovered),
    )
    return DisplayList(shapes, (ClickableArea(("search", ""), field), ClickableArea(("glossary",), button)))


def _draw_sidebar_panel(context: PageRenderContext, bounds: Box, activity: Activity) -> tuple[DisplayList, float]:
    """Draw a sidebar panel with a title, a description and buttons. Return the drawing and the y of its bottom."""
    title, status, description, buttons = activity
    theme, x, max_width = context.theme, bounds.x0 + 18, bounds.width - 36
    y = bounds.y0 + 44 + paragraph_height(context, description, max_width, "label")
    texts = [context.translate(name) for _, name in buttons]
    boxes = _layout_buttons(x, y, max_width, [max(92.0, context.measure(text, "strong") + 32) for text in texts])
    box = bounds._replace(y1=boxes[-1].y1 + 16)
    shapes: list[Shape] = [
        draw_panel_frame(context, title, box),
        Text(f"{title} title", x, bounds.y0 + 24, title, theme.ink, "panel"),
        Text(f"{title} right", bounds.x1 - 18, bounds.y0 + 24, status, theme.muted, "label", "e"),
        *draw_paragraph(context, f"{title} about", x, bounds.y0 + 48, description, max_width, "label", theme.muted),
    ]
    areas = []
    for number, ((target, _), text, button_box) in enumerate(zip(buttons, texts, boxes, strict=True)):
        key, is_hovered = f"{title} {number}", context.hovered == target
        shapes += draw_button(theme, key, text, button_box, background=theme.panel, is_hovered=is_hovered)
        areas.append(ClickableArea(target, button_box))
    return DisplayList(tuple(shapes), tuple(areas)), box.y1


def _layout_buttons(x: float, y: float, max_width: float, widths: Sequence[float]) -> list[Box]:
    """Return boxes for buttons of the given widths, from left to right, wrapping to a new row at `max_width`."""
    boxes: list[Box] = []
    left = x
    for width in widths:
        if boxes and left + width > x + max_width:
            left, y = x, y + 38
        boxes.append(Box(left, y, left + width, y + 30))
        left += width + 8
    return boxes


def _draw_cluster_thumbnail(
    context: PageRenderContext, key: str, lesson: LessonCard, x: float, y: float
) -> Iterator[Shape]:
    """Draw a thumbnail of a lesson's first cluster, with its nodes in the colours of two consecutive terms."""
    theme, count = context.theme, len(lesson.node_terms)
    for i, term in enumerate(lesson.node_terms):
        angle = 2 * math.pi * i / count
        centre = x + 23 * math.sin(angle), y - 23 * math.cos(angle)
        size = 5.5 if count <= 5 else 4.5
        yield Circle(
            f"{key} node {i}",
            *centre,
            size,
            theme.pale_term_colour(term, 0.25),
            theme.term_colour(term),
            2,
            background=theme.panel,
        )
