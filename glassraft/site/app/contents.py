"""Shows the course's pages as HTML: the contents, the lists, the glossary, the search and the teaching plan.

Each page becomes a title, chapters of lesson cards, and groups of rows and buttons. The pages in `gui.pages` supply
the texts, and their window handles the clicks. The other end is `static/contents.js`.
"""

from collections.abc import Iterable
from itertools import groupby

from glassraft.gui.drawing.theme import LIGHT_THEME
from glassraft.gui.pages.clickable_list_page import ListPage, ListRow
from glassraft.gui.pages.glossary import GlossaryEntry, GlossaryPage
from glassraft.gui.pages.home import MAX_BROKEN_RAFT_RULES_SHOWN, HomePage, LessonCard
from glassraft.gui.pages.search import SearchPage, locate_match, match_target
from glassraft.gui.pages.teaching_plan import TeachingPlanPage
from glassraft.gui.view_state import ClickTarget
from glassraft.gui.windows.course import CourseWindow
from glassraft.learning import ui_strings
from glassraft.learning.translations import Translator
from glassraft.site.app.address import address_of_lesson_step
from glassraft.site.app.bridge import Message

Button = tuple[ClickTarget, str]

_DESKTOP_ONLY_TARGETS = (("playground",), ("large",), ("cluster",))
"""The navigation bar links to the playground. A browser has its own zoom, and cannot start processes."""


def describe_course_page(window: object) -> Message | None:
    """Return the content of the course's current page, or None if `window` shows something else."""
    if not isinstance(window, CourseWindow):
        return None
    translate = window.texts
    buttons: list[Button] = [
        (("home",), translate(ui_strings.SEARCH_LESSONS_HEADING)),
        (("glossary",), translate(ui_strings.GLOSSARY_TITLE)),
    ]
    search = window.page if isinstance(window.page, SearchPage) else None
    match page := (search and search.shown_home_page) or window.page:
        case HomePage():
            content, buttons = _describe_home(page, translate), buttons[1:] + page.list_header_buttons(translate)
        case ListPage():
            groups = [_group(title, rows=rows) for title, rows in page.chapters]
            name = "rules" if any(row.description for _, rows in page.chapters for row in rows) else "paper"
            content = {"name": name, "title": page.title, "description": page.description, "groups": groups}
        case GlossaryPage():
            content, buttons = _describe_glossary(page, translate), buttons[:1]
        case SearchPage():
            content = _describe_search(page, translate)
        case TeachingPlanPage():
            content = _describe_teaching_plan(page, translate)
        case _:
            return None
    return {
        "language": translate(ui_strings.LANGUAGE_TAG),
        "search_prompt": translate(ui_strings.SEARCH_PROMPT),
        "notice": window.notice,
        "buttons": _buttons(buttons),
        "description": "",
        "query": search and search.query,
        "start": None,
        "chapters": [],
        **content,
    }


def handle_contents_action(window: object, message: Message) -> None:
    if isinstance(window, CourseWindow):
        window.activate_element(tuple(message["target"]))


def handle_contents_search(window: object, message: Message) -> None:
    if not isinstance(window, CourseWindow):
        return
    if isinstance(window.page, SearchPage):
        window.page.set_query(message["query"])
        window.draw()
    else:
        window.activate_element(("search", message["query"]))


def _describe_home(page: HomePage, translate: Translator) -> Message:
    chapters = [
        {
            "title": chapter.title,
            "status": page.describe_chapter_progress(chapter, translate),
            "lessons": [_describe_card(page.describe_lesson(lesson), translate) for lesson in chapter.lessons],
        }
        for chapter in page.chapters
    ]
    rules = _group(
        translate(ui_strings.BROKEN_RULES_TITLE),
        translate(ui_strings.RULE_LESSON_COUNT_LABEL, count=len(page.rules)),
        translate(ui_strings.BROKEN_RULES_DESCRIPTION),
        rows=[
            ListRow(("rule", rule.name), rule.title, "", rule.counterexample_length)
            for rule in page.rules[:MAX_BROKEN_RAFT_RULES_SHOWN]
        ],
        buttons=[(("rules",), translate(ui_strings.LIST_RULE_LESSONS_BUTTON))],
    )
    activities = [
        _group(title, status, description, buttons=[(target, translate(label)) for target, label in buttons])
        for title, status, description, buttons in page.list_activities(translate)
    ]
    start = page.describe_start_button(translate)
    return {
        "name": "home",
        "start": start and _buttons([start])[0],
        "title": translate(ui_strings.HOME_PAGE_TITLE),
        "description": translate(ui_strings.HOME_PAGE_DESCRIPTION),
        "chapters": chapters,
        "groups": [rules, *activities],
    }


def _describe_card(card: LessonCard, translate: Translator) -> Message:
    state = ui_strings.LESSON_DONE_LABEL if card.is_done else ui_strings.RESUME_LESSON_LABEL
    return {
        **_destination(("lesson", card.number)),
        "number": card.position,
        "title": card.title,
        "subtitle": card.subtitle,
        "is_done": card.is_done,
        "state": translate(state) if card.is_done or card.is_in_progress else "",
        "node_colours": [LIGHT_THEME.term_colour(term) for term in card.node_terms],  # The dark theme has the same.
    }


def _describe_glossary(page: GlossaryPage, translate: Translator) -> Message:
    return {
        "name": "glossary",
        "title": translate(ui_strings.GLOSSARY_TITLE),
        "description": translate(ui_strings.GLOSSARY_DESCRIPTION),
        "groups": [
            _group(heading, rows=map(_glossary_row, entries))
            for heading, entries in groupby(page.entries, key=lambda entry: entry.heading)
        ],
    }


def _glossary_row(entry: GlossaryEntry) -> ListRow:
    return ListRow(("search", entry.search_query), entry.term, entry.meaning)


def _describe_search(page: SearchPage, translate: Translator) -> Message:
    lessons = [
        ListRow(
            match_target(each),
            f"{each.lesson.position}. {each.lesson.title}",
            each.excerpt,
            locate_match(each, translate),
        )
        for each in page.matches
    ]
    terms = [_glossary_row(entry) for entry in page.terms]
    results = ((ui_strings.GLOSSARY_TITLE, terms), (ui_strings.SEARCH_LESSONS_HEADING, lessons))
    return {
        "name": "search",
        "title": translate(ui_strings.SEARCH_TITLE),
        "groups": [_group(translate(title), rows=rows) for title, rows in results if rows]
        or [_group("", description=translate(ui_strings.SEARCH_NO_RESULTS_MESSAGE))],
    }


def _describe_teaching_plan(page: TeachingPlanPage, translate: Translator) -> Message:
    groups = []
    for activity in page.segments:
        question, *rest = (text for text, _ in activity.paragraphs)
        label = ", ".join(filter(None, (translate.name_lesson(activity.lesson), activity.lesson_part)))
        buttons: list[Button] = [(("lesson", activity.lesson), label)] if activity.lesson else []
        groups.append(_group(question, f"{activity.minutes} min", "\n".join(rest), buttons=buttons))
    return {"name": "plan", "title": translate(ui_strings.TEACHING_PLAN_BUTTON), "groups": groups}


def _group(
    title: str, status: str = "", description: str = "", *, rows: Iterable[ListRow] = (), buttons: Iterable[Button] = ()
) -> Message:
    return {
        "title": title,
        "status": status,
        "description": description,
        "rows": [row._asdict() | _destination(row.target) for row in rows],
        "buttons": _buttons(buttons),
    }


def _buttons(buttons: Iterable[Button]) -> list[Message]:
    return [
        {"label": label, **_destination(target)} for target, label in buttons if target not in _DESKTOP_ONLY_TARGETS
    ]


def _destination(target: ClickTarget) -> Message:
    """Return what a click opens. A lesson is a link, so that it can be copied or opened in another tab."""
    match target:
        case ("lesson", number, int(step)):
            return {"href": f"#{address_of_lesson_step(int(number), step + 1).fragment}"}
        case ("lesson", number, *_):
            return {"href": f"#lesson={number}"}
    return {"target": target}
