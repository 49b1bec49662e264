"""Fits each window into the page: chooses its layout, and keeps its theme and the page's colours the same."""

from dataclasses import replace
from functools import partial

from glassraft.gui.drawing import layout
from glassraft.site.app.bridge import Bridge, ChangeSender
from glassraft.site.app.router import Router
from glassraft.site.app.surface import BrowserSurface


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
