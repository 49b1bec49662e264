"""Keeps the parts of the page that are HTML up to date with the current window, and forwards their input to it.

`lesson_text.py` and `contents.py` describe those parts. They import the lessons and their windows, so they are not
imported for the landing page, which must start quickly.
"""

from functools import partial
from typing import Final

from glassraft.gui.state.summary import describe_cluster
from glassraft.gui.windows.frame_loop import ClusterWindowBase
from glassraft.site.app.bridge import Bridge, ChangeSender, Message
from glassraft.site.app.router import Router

_NO_TABS: Final[Message] = {"tabs": [], "selected": "", "lines": []}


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
        self._send_landing(is_paused=getattr(window, "is_paused", False))  # Importing `LandingWindow` is slow.
        if window is None or self._router.address.view == "landing":
            self._send_contents(page=None)
            self._send_lesson(content=None)
            self._send_picture_text(
                lines=describe_cluster(window.model) if isinstance(window, ClusterWindowBase) else []
            )
            self._send_picture_notice(text="")
            self._send_tab_text(**_NO_TABS)
            return
        from glassraft.site.app import contents, lesson_text, picture_text

        lesson_text.take_over_lesson_text(window)
        self._send_contents(page=contents.describe_course_page(window))
        self._send_lesson_place(**lesson_text.describe_lesson_place(window))
        self._send_lesson(content=lesson_text.describe_lesson_content(window))
        self._send_picture_text(lines=picture_text.describe_picture(window))
        self._send_picture_notice(text=picture_text.describe_latest_change(window))
        self._send_tab_text(**(picture_text.describe_selected_tab(window) or _NO_TABS))
