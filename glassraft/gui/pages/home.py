"""The course's home page: lessons by chapter, broken rules, the quiz, the games and tools for teachers."""

import math
from collections.abc import Collection, Iterator, Sequence
from typing import Final, Protocol

from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import Circle, DisplayList, Layer, Line, Polygon, Shape, Spot, Text, wrap
from glassraft.gui.pages.context import EDGE, PageContext, header, height, panel, paragraph
from glassraft.gui.scene import glyphs
from glassraft.gui.scene.buttons import button
from glassraft.gui.scene.rules import RULES
from glassraft.gui.state.view_state import What
from glassraft.learning import ui_strings
from glassraft.learning.broken_rules import Rule
from glassraft.learning.course import GAME, Chapter, Lesson
from glassraft.learning.progress import Progress

CARD: Final = (268.0, 104.0)
GAP: Final = 12.0
RIGHT: Final = 345.0
"""Minimum width of the sidebar next to the chapters."""

WIDE: Final = 350.0
"""Minimum width of the broken-rules list at which each row also names the violated property."""

RULES_SHOWN: Final = 5
ROW: Final = 33.0

MOTION: Final = "motion"
"""The key under which `Progress` stores whether the user has turned animations off."""

FIGURE_2: Final = "figure 2"
"""The key under which `Progress` stores the rules from Figure 2 that the user has seen applied."""


class Opens(Protocol):
    """The interface through which a page opens other pages and windows."""

    def go(self, what: What) -> None:
        """Open the page or window, or perform the action, that a clicked target represents."""


class StillPage:
    """Base class for pages that have no animation and pass every click to the navigator."""

    _opens: Opens

    def choose(self, what: What) -> None:
        self._opens.go(what)

    def advance(self, passed_s: float) -> bool:
        return False


class LearnPage(StillPage):
    """The course's home page, which lists the lessons and exercises and shows the user's progress."""

    def __init__(
        self,
        chapters: Sequence[Chapter],
        rules: Sequence[Rule],
        progress: Progress,
        opens: Opens,
        *,
        live: Collection[int] = (),
        languages: Sequence[str] = (),
    ) -> None:
        """`live` lists the lessons that can also run on real processes. `languages` excludes the current one."""
        self._chapters, self._rules, self._progress = chapters, rules, progress
        self._live, self._languages, self._opens = live, languages, opens

    def header(self, context: PageContext) -> DisplayList:
        buttons: list[tuple[What, str]] = [(("language", name), name) for name in self._languages]
        buttons.append((("cluster",), context.say(ui_strings.MY_CLUSTER)))
        buttons.append((("playground",), context.say(ui_strings.PLAYGROUND)))
        return header(context, context.say(ui_strings.LEARN), buttons)

    def body(self, context: PageContext) -> tuple[DisplayList, float]:
        """Draw the chapters on the left and the sidebar on the right. Return the display list and its height."""
        theme, say, room = context.theme, context.say, context.width - 2 * EDGE
        shapes: list[Shape] = [
            Text("title", EDGE, 26, say(ui_strings.TITLE), theme.ink, "title"),
            *paragraph(context, "about", EDGE, 56, say(ui_strings.ABOUT), room, colour=theme.muted),
        ]
        spots: list[Spot] = []
        columns = max(1, int((room - RIGHT - 20) / (CARD[0] + GAP)))
        left_edge = EDGE + columns * (CARD[0] + GAP) - GAP
        y = top = 75 + height(context, say(ui_strings.ABOUT), room)
        for chapter in self._chapters:
            picture, y = self._chapter(context, chapter, Box(EDGE, y, left_edge, y), columns)
            shapes += picture.shapes
            spots += picture.spots
        others = self._others(context, Box(left_edge + 32, top, context.width - EDGE, 0))
        bottom = max(y, others[1]) + 10
        return DisplayList((*shapes, *others[0].shapes), (*spots, *others[0].spots)), bottom

    def _chapter(
        self, context: PageContext, chapter: Chapter, at: Box, columns: int
    ) -> tuple[DisplayList, float]:
        """Draw a chapter's title, progress and lesson cards. Return the display list and the next chapter's y."""
        theme, say, key = context.theme, context.say, f"chapter {chapter.title}"
        done = sum(self._is_done(lesson) for lesson in chapter.lessons)
        minutes = sum(lesson.minutes for lesson in chapter.lessons if not self._is_done(lesson))
        left = say(ui_strings.ALL_DONE)
        if minutes:
            left = say(ui_strings.SOME_DONE, done=done, count=len(chapter.lessons), minutes=minutes)
        free = at.width - context.measure(chapter.title, "panel") - 12
        shapes: list[Shape] = [
            Text(key, at.x0, at.y0, chapter.title, theme.ink, "panel"),
            Text(f"{key} done", at.x1, at.y0, left, theme.muted, "label", "e", free),
        ]
        spots: list[Spot] = []
        top = at.y0 + 20
        for place, lesson in enumerate(chapter.lessons):
            x = at.x0 + place % columns * (CARD[0] + GAP)
            y = top + place // columns * (CARD[1] + GAP)
            box = Box(x, y, x + CARD[0], y + CARD[1])
            shapes += self._card(context, lesson, box)
            if lesson.number in self._live:
                what, corner = ("live", lesson.number), Box(x + 8, box.y1 - 30, x + 66, box.y1 - 8)
                ink = theme.ink if context.over == what else theme.live
                middle = (corner.x0 + corner.x1) / 2, (corner.y0 + corner.y1) / 2
                shapes.append(
                    Text(f"live {lesson.number}", *middle, say(ui_strings.LIVE), ink, "strong", "center")
                )
                spots.append(Spot(what, corner))
            spots.append(Spot(("lesson", lesson.number), box))
        rows = math.ceil(len(chapter.lessons) / columns)
        return DisplayList(tuple(shapes), tuple(spots)), top + rows * (CARD[1] + GAP) + 22

    def _is_done(self, lesson: Lesson) -> bool:
        return self._progress.is_done(f"lesson {lesson.number}")

    def _card(self, context: PageContext, lesson: Lesson, box: Box) -> Iterator[Shape]:
        """Draw a lesson's card: a thumbnail of its cluster, its title, its section of the paper and its progress."""
        theme, key = context.theme, f"lesson {lesson.number}"
        begun = self._progress.step(key) and not self._is_done(lesson)
        yield panel(
            context, key, box, is_marked=bool(begun), is_over=context.over == ("lesson", lesson.number)
        )
        yield from _ring(context, key, lesson, box.x0 + 42, box.y0 + 42)
        for at, line in enumerate(wrap(lesson.title, "panel", CARD[0] - 96, context.measure)[:3]):
            yield Text(f"{key} title {at}", box.x0 + 82, box.y0 + 28 + at * 18, line, theme.ink, "panel")
        place = lesson.section.split(", ")[0]
        about = f"{place} · {lesson.minutes} min" if place else f"{lesson.minutes} min"
        yield Text(f"{key} place", box.x0 + 82, box.y1 - 20, about, theme.muted, "label")
        if self._is_done(lesson):
            x, y = box.x1 - 18, box.y1 - 20
            yield Circle(f"{key} done", x, y, 8, theme.live, ground=theme.panel)
            mark = glyphs.scaled(glyphs.TICK, 5)
            yield Polygon(f"{key} tick", x, y, mark, theme.panel, ground=theme.live, layer=Layer.TOP)
        elif begun:
            yield Text(
                f"{key} on",
                box.x1 - 14,
                box.y1 - 20,
                context.say(ui_strings.GO_ON_THERE),
                theme.ink,
                "strong",
                "e",
            )

    # Sidebar

    def _others(self, context: PageContext, column: Box) -> tuple[DisplayList, float]:
        shapes: list[Shape] = []
        spots: list[Spot] = []
        y = column.y0
        for draw in (self._rules_panel, self._test, self._game, self._paper, self._teachers):
            box = Box(column.x0, y, column.x1, y)
            picture, y = draw(context, box)
            shapes += picture.shapes
            spots += picture.spots
            y += 16
        return DisplayList(tuple(shapes), tuple(spots)), y

    def _rules_panel(self, context: PageContext, at: Box) -> tuple[DisplayList, float]:
        theme, x, right = context.theme, at.x0 + 18, at.x1 - 18
        shown = self._rules[:RULES_SHOWN]
        bottom = at.y0 + 66 + len(shown) * ROW + 34
        box = at._replace(y1=bottom)
        count, say = len(self._rules), context.say
        shapes: list[Shape] = [
            panel(context, "rules", box),
            Text("rules title", x, at.y0 + 24, say(ui_strings.BREAK), theme.ink, "panel"),
            Text(
                "rules count",
                right,
                at.y0 + 24,
                say(ui_strings.RULES, count=count),
                theme.muted,
                "label",
                "e",
            ),
            Text(
                "rules about",
                x,
                at.y0 + 46,
                say(ui_strings.BREAK_ABOUT),
                theme.muted,
                "label",
                max_width=right - x,
            ),
        ]
        spots: list[Spot] = []
        y = at.y0 + 63
        for rule in shown:
            what, key, middle = ("rule", rule.name), f"rule {rule.name}", y + ROW / 2
            ink = theme.muted if context.over == what else theme.ink
            half = (right - x) * 0.56 if right - x >= WIDE else right - x - 62
            breaks, left = rule.breaks if right - x >= WIDE else "", max(0.0, right - x - half - 72)
            shapes += [
                Line(f"{key} line", ((x, y), (right, y)), theme.border),
                Text(key, x, middle, rule.title, ink, "label", max_width=half),
                Text(f"{key} breaks", right - 62, middle, breaks, theme.muted, "label", "e", left),
                Text(f"{key} length", right, middle, rule.length, theme.faint, "mono", "e"),
            ]
            spots.append(Spot(what, Box(x - 8, y, right + 8, y + ROW)))
            y += ROW
        ink = theme.muted if context.over == ("rules",) else theme.ink
        shapes.append(Text("rules all", x, y + 16, say(ui_strings.ALL_RULES, count=count), ink, "strong"))
        spots.append(Spot(("rules",), Box(x - 8, y + 2, x + 80, y + 30)))
        return DisplayList(tuple(shapes), tuple(spots)), bottom

    def _test(self, context: PageContext, at: Box) -> tuple[DisplayList, float]:
        say, best = context.say, self._progress.best("quiz")
        right = say(ui_strings.TEST_SIZE) if best is None else say(ui_strings.TEST_BEST, best=f"{best:g}")
        buttons: list[tuple[What, str]] = [(("quiz",), ui_strings.BEGIN)]
        return _invitation(context, at, ui_strings.TEST, right, say(ui_strings.TEST_ABOUT), buttons)

    def _game(self, context: PageContext, at: Box) -> tuple[DisplayList, float]:
        games = (ui_strings.BEAT_SAFETY, ui_strings.BEAT_LIVENESS, ui_strings.BEAT_BROKEN)
        buttons: list[tuple[What, str]] = [(("game", part), name) for part, name in enumerate(games, start=1)]
        bests = [self._progress.best(f"{GAME} {part}") for part in range(1, len(games) + 1)]
        told = " · ".join("-" if best is None else f"{best:g}" for best in bests)
        right = (
            context.say(ui_strings.BEAT_BEST, moves=told) if any(best is not None for best in bests) else ""
        )
        return _invitation(context, at, ui_strings.BEAT, right, context.say(ui_strings.BEAT_ABOUT), buttons)

    def _paper(self, context: PageContext, at: Box) -> tuple[DisplayList, float]:
        say, seen = context.say, self._progress.seen(FIGURE_2)
        left = [rule.words for rule in RULES if rule.name not in seen]
        about = say(ui_strings.PAPER_ABOUT)
        if seen and left:
            about = say(ui_strings.PAPER_SEEN, count=len(RULES), seen=len(seen), next=left[0])
        return _invitation(context, at, ui_strings.PAPER, "", about, [(("paper",), ui_strings.OPEN)])

    def _teachers(self, context: PageContext, at: Box) -> tuple[DisplayList, float]:
        motion = ui_strings.MOVING if self._progress.chosen(MOTION) else ui_strings.STILL
        buttons: list[tuple[What, str]] = [
            (("large",), ui_strings.LARGE),
            (("plan",), ui_strings.PLAN),
            (("motion",), motion),
        ]
        return _invitation(
            context, at, ui_strings.TEACHERS, "", context.say(ui_strings.TEACHERS_ABOUT), buttons
        )


def _invitation(
    context: PageContext, at: Box, title: str, right: str, about: str, buttons: Sequence[tuple[What, str]]
) -> tuple[DisplayList, float]:
    """Draw a sidebar panel with a title, a description and buttons. Return the display list and its bottom y."""
    theme, x, room = context.theme, at.x0 + 18, at.width - 36
    y = at.y0 + 44 + height(context, about, room, "label")
    texts = [context.say(name) for _, name in buttons]
    places = _rows(x, y, room, [max(92.0, context.measure(text, "strong") + 32) for text in texts])
    box = at._replace(y1=places[-1].y1 + 16)
    shapes: list[Shape] = [
        panel(context, title, box),
        Text(f"{title} title", x, at.y0 + 24, context.say(title), theme.ink, "panel"),
        Text(f"{title} right", at.x1 - 18, at.y0 + 24, right, theme.muted, "label", "e"),
        *paragraph(context, f"{title} about", x, at.y0 + 48, about, room, "label", theme.muted),
    ]
    spots = []
    for number, ((what, _), text, place) in enumerate(zip(buttons, texts, places, strict=True)):
        key, is_over, is_dark = f"{title} {number}", context.over == what, len(buttons) == 1
        shapes += button(theme, key, text, place, ground=theme.panel, is_over=is_over, is_dark=is_dark)
        spots.append(Spot(what, place))
    return DisplayList(tuple(shapes), tuple(spots)), box.y1


def _rows(x: float, y: float, room: float, widths: Sequence[float]) -> list[Box]:
    """Return boxes for buttons of the given widths, from left to right, wrapping to a new row at `max_width`."""
    places: list[Box] = []
    left = x
    for width in widths:
        if places and left + width > x + room:
            left, y = x, y + 38
        places.append(Box(left, y, left + width, y + 30))
        left += width + 8
    return places


def _ring(context: PageContext, key: str, lesson: Lesson, x: float, y: float) -> Iterator[Shape]:
    """Draw a thumbnail of a lesson's first cluster, with its nodes in the colours of two consecutive terms."""
    theme = context.theme
    count = int(next((word for word in lesson.parts[0].scene[0].split()[1:] if word.isdecimal()), "3"))
    for at in range(count):
        angle = 2 * math.pi * at / count
        term = lesson.number + (at * 2 >= count)
        place = x + 23 * math.sin(angle), y - 23 * math.cos(angle)
        size = 7.0 if count <= 5 else 5.5
        yield Circle(
            f"{key} node {at}", *place, size, theme.tint(term, 0.25), theme.term(term), 2, ground=theme.panel
        )
