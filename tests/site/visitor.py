"""A visitor of the site on CPython, who opens addresses, presses keys and clicks through a `FakePage`."""

import base64
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any

from glassraft.site.app.playground_links import encode_steps
from tests.support.fake_page import FakePage

PAUSED_PLAYGROUND = "playground=" + encode_steps(["cluster 5 batch=1 heartbeat=0.25\nhold * -> *"])
"""The address of a new playground that does not start to run, so that a test controls every step."""


class Visitor:
    def __init__(self, fragment: str | None = None, stored_progress: str = "{}") -> None:
        self.page = FakePage()
        self.app = self.page.start()
        self.page.send("stored_progress", text=stored_progress)
        if fragment is not None:
            self.open(fragment)

    @property
    def window(self) -> Any:
        return self.app.router.window

    @property
    def fragment(self) -> str:
        return str(self.page.last("route")["fragment"])

    @property
    def history_actions(self) -> list[str]:
        return [route["history"] for route in self.page.received("route")]

    @property
    def message(self) -> str:
        """The latest message above the page and its command, or "" if there has been none."""
        return "".join(f"{each['text']} {each['command']}".strip() for each in self.page.received("message")[-1:])

    @property
    def history_entry(self) -> tuple[str, Any]:
        """The arguments with which `open` returns here, as the browser's Back button or a reload does."""
        return self.fragment, self.page.last("route").get("entry_state")

    def open(self, fragment: str, entry_state: Any = None) -> None:
        self.page.messages.clear()
        self.page.send("address", fragment=fragment, entry_state=entry_state, visit=1)
        self.page.send("tick")

    def press(self, *keys: str) -> None:
        for key in keys:
            self.page.send("key", key=key)
            self.page.send("tick")

    def wait_for_frame(self) -> None:
        count = self.window.frame_count
        self.page.run_frames(lambda: self.window.frame_count > count)

    def navigate(self, *target: object) -> None:
        """Activate an element of the course's current page."""
        self.window.navigate(target)
        self.page.send("tick")

    def click_node(self, id: int, action: str = "press") -> None:
        self.page.run_frames(lambda: self.window.panels.clickable_areas.get("cluster"))
        box = next(area.region for area in self.window.panels.clickable_areas["cluster"] if area.target == ("node", id))
        self.page.send("pointer", action=action, panel="cluster", x=(box.x0 + box.x1) / 2, y=(box.y0 + box.y1) / 2)

    def choose_files(self, files: Mapping[str, bytes]) -> None:
        contents = [base64.b64encode(data).decode() for data in files.values()]
        self.page.send("run_files", names=list(files), contents=contents)


@contextmanager
def visit(fragment: str | None = None, stored_progress: str = "{}") -> Iterator[Visitor]:
    """Yield a visitor with a new profile, and close its window afterwards."""
    visitor = Visitor(fragment, stored_progress)
    try:
        yield visitor
    finally:
        visitor.app.router.close_window()
