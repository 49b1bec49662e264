"""A `Surface` that records what a window shows, so that tests of windows need no display and do not wait.

For example:

    surface = RecordingSurface()
    window = PlaygroundWindow(playground, surface=surface)
    window.start()
    surface.run_until(lambda: window.frame_count > 0)
    surface.send(KeyPressed("v"))
"""

import heapq
import itertools
import sys
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from pathlib import Path
from typing import NamedTuple, Protocol

import pytest

from glassraft.gui.drawing.layout import DEFAULT_WINDOW_SIZE, Box
from glassraft.gui.drawing.shapes import DisplayList, Text, text_after_truncation
from glassraft.gui.drawing.theme import LIGHT_THEME, Theme
from glassraft.gui.export import svg
from glassraft.gui.surface import Closed, InputEvent, MenuItem, Resized, WindowKind, WindowRequest

MAX_WAIT_S = 30.0
"""Seconds on the surface's clock after which `run_until` gives up."""


class Clock(Protocol):
    """The part of the `time` module that a surface needs. The module itself serves tests with real nodes."""

    def monotonic(self) -> float: ...
    def sleep(self, seconds: float, /) -> None: ...


class ManualClock:
    """A replacement for the `time` module. It starts at the real time, and advances only in `sleep`."""

    def __init__(self) -> None:
        self._now = time.monotonic()
        self._unix_offset_s = time.time() - self._now

    def monotonic(self) -> float:
        return self._now

    perf_counter = thread_time = monotonic

    def time(self) -> float:
        return self._now + self._unix_offset_s

    def sleep(self, seconds: float) -> None:
        self._now += seconds

    def install(self, monkeypatch: pytest.MonkeyPatch, *packages: str) -> None:
        """Make the GUI, and the named modules or packages, read this clock. They must have been imported."""
        for name, module in list(sys.modules.items()):
            if name.startswith(("glassraft.gui.", *packages)) and vars(module).get("time") is time:
                monkeypatch.setattr(module, "time", self)


@dataclass
class RecordedPanel:
    """The current state of a panel."""

    box: Box
    display_list: DisplayList = field(default_factory=lambda: DisplayList(()))
    scroll_top: float = 0.0
    has_hand_cursor: bool = False


class OpenRequest(NamedTuple):
    """The arguments of a call of `Surface.open`."""

    request: WindowRequest
    theme: Theme
    on_error: Callable[[str], None]


class RecordingSurface:
    """A surface without a screen. Timers run only in `run_until`, and their exceptions reach the test."""

    is_visible = True
    can_run_processes = True
    prefers_reduced_motion = False
    is_touch = False

    def __init__(self, clock: Clock = time) -> None:
        self.clock = clock
        self.size: tuple[float, float] = DEFAULT_WINDOW_SIZE
        self.title, self.theme, self.tooltip = "", LIGHT_THEME, ""
        self.panels: dict[str, RecordedPanel] = {}
        """The panels, from back to front."""
        self.menu: Sequence[MenuItem] = ()
        """The visible items of the open menu."""
        self.opened: list[OpenRequest] = []
        self.text_answer: str | None = None
        """The text that the user types into a dialog, or None to cancel."""
        self.initial_texts: list[str] = []
        """The text that each dialog suggested."""
        self.save_path: Path | None = None
        """The path to which the user saves an offered file, or None to cancel."""
        self._on_input: Callable[[InputEvent], None] | None = None
        self._timers: list[tuple[float, int, Callable[[], None]]] = []
        self._timer_numbers = itertools.count()

    # What a test does

    def send(self, event: InputEvent) -> None:
        """Send an input event to the window, unless it has been closed."""
        if self._on_input is not None:
            self._on_input(event)

    def resize(self, width: float, height: float) -> None:
        self.size = width, height
        self.send(Resized())

    def run_until(self, condition: Callable[[], object], timeout_s: float = MAX_WAIT_S) -> None:
        """Run the timers in order, sleeping on the clock until each is due, until the condition is true."""
        deadline = self.clock.monotonic() + timeout_s
        while not condition():
            assert self._timers, "the condition is false, and the window has no timer left"
            due, _, callback = heapq.heappop(self._timers)
            assert due < deadline, f"the condition is still false after {timeout_s} seconds"
            self.clock.sleep(max(0.0, due - self.clock.monotonic()))
            callback()

    def texts(self, panel: str) -> list[str]:
        """Return the strings that a panel shows, after truncation."""
        shapes = self.panels[panel].display_list.shapes
        return [text_after_truncation(shape, self.measure_text_width) for shape in shapes if isinstance(shape, Text)]

    def choose_menu_item(self, label: str) -> None:
        """Close the open menu, and call the callback of its enabled item with this label."""
        callbacks = {item.label: item.callback for item in self.menu if item.callback and not item.reason}
        assert label in callbacks, f"the enabled items are {list(callbacks)}"
        self.menu = ()
        callbacks[label]()

    # The `Surface` protocol

    def attach(self, on_input: Callable[[InputEvent], None], theme: Theme, *, is_page: bool = False) -> None:
        assert self._on_input is None, "the previous window is still open"
        self._on_input, self.theme = on_input, theme

    def set_title(self, title: str) -> None:
        self.title = title

    def set_theme(self, theme: Theme) -> None:
        self.theme = theme

    def call_later(self, delay_s: float, callback: Callable[[], None]) -> None:
        if self._on_input is not None:
            heapq.heappush(self._timers, (self.clock.monotonic() + delay_s, next(self._timer_numbers), callback))

    def run(self) -> None:
        """Return at once, because the test is the event loop."""

    def close(self) -> None:
        on_input, self._on_input = self._on_input, None
        if on_input is not None:
            on_input(Closed())
        self.panels, self.menu, self.tooltip, self._timers = {}, (), "", []

    def measure_text_width(self, text: str, font: str) -> float:
        """Estimate the width as the SVG export does, so that it does not depend on the installed fonts."""
        return _estimate_text_width(text, font)

    def place_panel(self, panel: str, box: Box, background: str, outline: str = "") -> None:
        self.panels.setdefault(panel, RecordedPanel(box)).box = box

    def paint_panel(self, panel: str, display_list: DisplayList) -> None:
        self.panels[panel].display_list = display_list

    def scroll_panel(self, panel: str, top: float) -> None:
        self.panels[panel].scroll_top = top

    def remove_panel(self, panel: str) -> None:
        del self.panels[panel]

    def set_cursor(self, panel: str, *, is_hand: bool) -> None:
        self.panels[panel].has_hand_cursor = is_hand

    def show_menu(self, items: Sequence[MenuItem], panel: str, beside: Box) -> None:
        self.menu = [item for item in items if item.callback or item.reason]

    def show_tooltip(self, text: str, panel: str, x: float, y: float) -> None:
        self.tooltip = text

    def ask_text(self, question: str, initial: str, then: Callable[[str], None]) -> None:
        self.initial_texts.append(initial)
        if self.text_answer is not None:
            then(self.text_answer)

    def offer_file(self, name: str, write: Callable[[Path], bool], then: Callable[[Path], None]) -> None:
        if self.save_path is not None and write(self.save_path):
            then(self.save_path)

    def can_open(self, kind: WindowKind) -> bool:
        return self.can_run_processes or kind not in ("cluster", "real_cluster_lesson")

    def open(self, request: WindowRequest, theme: Theme, on_error: Callable[[str], None]) -> None:
        self.opened.append(OpenRequest(request, theme, on_error))


_estimate_text_width = lru_cache(maxsize=10_000)(svg.measure_text)
