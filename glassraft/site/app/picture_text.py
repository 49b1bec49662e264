"""Describes a window's picture for screen readers. The other end is `static/page.js`."""

from collections.abc import Sequence
from itertools import groupby

from glassraft.gui.drawing.shapes import Text
from glassraft.gui.narration.configurations import find_voters_to_show
from glassraft.gui.narration.summary import describe_cluster
from glassraft.gui.pages.broken_rule_comparison import BrokenRuleComparisonPage
from glassraft.gui.scene.overlays.events_card import EventsCard
from glassraft.gui.scene.side_tabs.tabs import TAB_BAR_BOTTOM_Y
from glassraft.gui.windows.course import CourseWindow
from glassraft.gui.windows.lesson import LessonWindowBase
from glassraft.gui.windows.main import MainWindow
from glassraft.learning import ui_strings
from glassraft.site.app.bridge import Message


def describe_picture(window: object) -> Sequence[str]:
    """Return a line for each node and worker that the window shows and, in a lesson, for each request and job."""
    if isinstance(window, LessonWindowBase) and window.shows_queues:
        return window.describe_queues()
    if isinstance(window, LessonWindowBase):
        return [*_describe_nodes(window), *window.describe_requests_and_jobs()]
    if isinstance(window, MainWindow):
        return _describe_nodes(window)
    if isinstance(window, CourseWindow) and isinstance(window.page, BrokenRuleComparisonPage):
        titles = (ui_strings.RUN_WITH_RULE_BROKEN_TITLE, ui_strings.RUN_WITH_RULE_OBEYED_TITLE)
        sides = zip(titles, window.page.displayed_models, strict=True)
        return [line for title, model in sides for line in (f"{title}:", *describe_cluster(model))]
    return []


def _describe_nodes(window: MainWindow) -> Sequence[str]:
    model = window.playback.model
    views = find_voters_to_show(model, is_lesson=isinstance(window, LessonWindowBase))
    voters = [f"n{view.node} counts the {view.text}." for view in views]
    return [*describe_cluster(model), *voters]


def find_picture_language(window: object) -> str:
    """Return the language tag of the lines of `describe_picture`. Only a lesson's picture of queues is translated."""
    if isinstance(window, LessonWindowBase) and window.shows_queues:
        return window.guide.translate(ui_strings.LANGUAGE_TAG)
    return ui_strings.LANGUAGE_TAG


def describe_latest_change(window: object) -> str:
    """Return what to announce: an open card, a notice, or else the latest event unless a lesson explains it."""
    if not isinstance(window, MainWindow):
        return ""
    if (card := window.panels.card) is not None:
        return f"{card.answer.question} {card.answer.conclusion}"
    if window.panels.events_card is not None:
        return _describe_events_card(window.panels.events_card)
    is_explained = isinstance(window, LessonWindowBase) and not window.guide.is_learner_experimenting
    if window.view.notice or is_explained or window.playback.is_playing:
        return window.view.notice
    events = window.playback.event_descriptions()
    return events[-1].text if events else ""


def _describe_events_card(card: EventsCard) -> str:
    events = [("Action: " if event.is_action else "") + " ".join(event.lines) for event in card.events]
    return " ".join(filter(None, (f"{card.title}.", card.note, *events, "Escape closes this list.")))


def describe_events_button(window: object) -> Message | None:
    """Return the state of the HTML counterpart of the drawn link to all events, or None if it is hidden.

    It is there even if the short list is complete, because that list is only drawn.
    """
    if not isinstance(window, MainWindow) or isinstance(window, LessonWindowBase) or window.view.shows_details:
        return None
    return {"is_shown": True, "is_open": window.panels.events_card is not None}


def describe_selected_tab(window: object) -> Message | None:
    """Return the tabs that the window has drawn, the selected one, and that one's visible text. None without tabs.

    The texts of one item, such as the cells of a row or a number and its label, are drawn one after another with keys
    that begin with the same two words. Each item becomes one line.
    """
    if not isinstance(window, MainWindow) or not window.view.shows_details:
        return None
    if (drawn := window.panels.display_lists.get("tabs")) is None:
        return None
    targets = {area.target for area in drawn.clickable_areas}
    tabs = [(name, label) for name, label in window.view.tabs if ("tab", name) in targets]
    texts = (each for each in drawn.shapes if isinstance(each, Text) and each.text and each.y > TAB_BAR_BOTTOM_Y)
    items = groupby(texts, key=lambda text: text.key.split()[:2])
    return {
        "tabs": tabs,
        "selected": window.view.tab if window.view.tab in dict(tabs) else "story",
        "lines": [" ".join(text.text for text in item) for _, item in items],
    }


def handle_select_tab(window: object, message: Message) -> None:
    if isinstance(window, MainWindow):
        window.view.tab = next((name for name, _ in window.view.tabs if name == message["name"]), window.view.tab)
        window.panels.request_redraw("tabs")
