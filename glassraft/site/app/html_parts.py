"""Keeps the parts of the page that are HTML up to date with the current window, and forwards their input to it.

`lesson_text.py` and `contents.py` describe those parts. They import the lessons and their windows, so they are not
imported for the landing page, which must start quickly.

This module also fits each window into the page: it chooses the layout, and keeps the window's theme and the page's
colours the same.
"""

from dataclasses import replace
from functools import partial
from typing import Final

from glassraft.gui.drawing import layout
from glassraft.gui.narration.summary import describe_cluster
from glassraft.site.app.bridge import Bridge, ChangeSender, Message
from glassraft.site.app.router import Router
from glassraft.site.app.surface import BrowserSurface

_NO_TABS: Final[Message] = {"tabs": [], "selected": "", "lines": []}
_NO_EVENTS_BUTTON: Final[Message] = {"is_shown": False, "is_open": False}


class HtmlParts:
    """Sends the lesson's text, the course's pages and the picture's text alternative whenever they change."""

    def __init__(self, bridge: Bridge, router: Router) -> None:
        self._router = router
        self._send_lesson = ChangeSender(bridge, "lesson", content=None)
        self._send_lesson_place = ChangeSender(bridge, "lesson_place", box=None, is_covered=False)
        self._send_contents = ChangeSender(bridge, "contents", page=None)
        self._send_picture_text = ChangeSender(bridge, "picture_text", lines=[])
        self._send_picture_notice = ChangeSender(bridge, "picture_notice", text="")
        self._send_tab_text = ChangeSender(bridge, "tab_text", **_NO_TABS)
        self._send_events_button = ChangeSender(bridge, "events_button", **_NO_EVENTS_BUTTON)
        self._send_landing = ChangeSender(bridge, "landing", is_paused=False)
        for kind in ("lesson_action", "contents_action", "contents_search", "select_tab"):
            bridge.on(kind, self._forward)
        router.on_change(lambda _: self._adopt_window())
        bridge.after_batch(self._send_changes)

    def _adopt_window(self) -> None:
        if (window := self._router.window) is not None and self._router.address.view != "landing":
            from glassraft.site.app.lesson_text import take_over_lesson_text

            take_over_lesson_text(window)
            window.on_change(partial(take_over_lesson_text, window))

    def _forward(self, message: Message) -> None:
        from glassraft.site.app import contents, lesson_text, picture_text

        handlers = {
            "lesson_action": lesson_text.handle_lesson_action,
            "contents_action": contents.handle_contents_action,
            "contents_search": contents.handle_contents_search,
            "select_tab": picture_text.handle_select_tab,
        }
        handlers[message["kind"]](self._router.window, message)

    def _send_changes(self) -> None:
        window = self._router.window
        if window is None or self._router.address.view == "landing":
            self._send_contents(page=None)
            self._send_lesson(content=None)
            self._send_tab_text(**_NO_TABS)
            self._send_events_button(**_NO_EVENTS_BUTTON)
            if window is None:
                self._send_picture_text(lines=[])
                self._send_picture_notice(text="")
            else:
                self._send_landing_page(window)
            return
        from glassraft.site.app import contents, lesson_text, picture_text

        lesson_text.take_over_lesson_text(window)
        self._send_contents(page=contents.describe_course_page(window))
        self._send_lesson_place(**lesson_text.describe_lesson_place(window))
        self._send_lesson(content=lesson_text.describe_lesson_content(window))
        self._send_picture_text(
            lines=picture_text.describe_picture(window), language=picture_text.find_picture_language(window)
        )
        self._send_picture_notice(text=picture_text.describe_latest_change(window))
        self._send_tab_text(**(picture_text.describe_selected_tab(window) or _NO_TABS))
        self._send_events_button(**(picture_text.describe_events_button(window) or _NO_EVENTS_BUTTON))

    def _send_landing_page(self, window: object) -> None:
        from glassraft.site.app.landing_window import LandingWindow  # A link to a lesson opens faster without it.

        if not isinstance(window, LandingWindow):
            return
        self._send_landing(is_paused=window.is_paused)
        self._send_picture_text(lines=[*window.summary_text.lines, *describe_cluster(window.playback.model)])
        self._send_picture_notice(text=window.summary_text.announcement)


class Appearance:
    """Applies the page's layout to every cluster window, and follows changes of the system's preferences."""

    def __init__(self, bridge: Bridge, surface: BrowserSurface, router: Router) -> None:
        self._surface, self._router = surface, router
        self._prefers_dark = surface.prefers_dark
        self._send_theme = ChangeSender(bridge, "theme", override="")
        router.on_change(lambda _: self._apply_layout())
        router.on_change(lambda _: bridge.send("new_window"))
        bridge.on("preferences", lambda _: self._follow_system_theme())
        bridge.on("preferences", lambda _: self._follow_reduced_motion())
        bridge.after_batch(self._report_theme)

    def _apply_layout(self) -> None:
        if (window := self._router.window) is None or self._router.address.view == "landing":
            return
        from glassraft.gui.windows.lesson import LessonWindowBase  # The landing page starts faster without these.
        from glassraft.gui.windows.main import MainWindow

        if isinstance(window, MainWindow):
            is_lesson = isinstance(window, LessonWindowBase)
            window.view.shows_product_name = False
            window.set_layout(partial(layout.layout_page_panels, is_lesson=is_lesson))
            if isinstance(window, LessonWindowBase):
                window.use_simple_view()
            else:
                window.use_saved_view(self._router.progress)

    def _follow_system_theme(self) -> None:
        has_changed, self._prefers_dark = self._prefers_dark != self._surface.prefers_dark, self._surface.prefers_dark
        if has_changed and (window := self._router.window) is not None:
            window.set_theme(replace(self._surface.system_theme, zoom=window.theme.zoom))

    def _follow_reduced_motion(self) -> None:
        """Update an open comparison with a broken rule. Other windows check the preference at each step."""
        if self._router.address.view != "page":
            return
        from glassraft.gui.pages.broken_rule_comparison import BrokenRuleComparisonPage
        from glassraft.gui.windows.course import CourseWindow

        if isinstance(window := self._router.window, CourseWindow) and isinstance(
            window.page, BrokenRuleComparisonPage
        ):
            is_unwanted = window.course.are_animations_disabled or self._surface.prefers_reduced_motion
            window.page.is_animated = not is_unwanted

    def _report_theme(self) -> None:
        """Make the page follow the window if the user has switched its theme with a key."""
        name = self._router.theme.name
        self._send_theme(override="" if name == self._surface.system_theme.name else name)
