"""The two ways in which a test operates a window: on a recording surface, or on Tk with real input from xdotool.

Positions are in logical pixels relative to a panel, and keys are named as in `KeyPressed`.
"""

import os
import subprocess
import sys
import threading
import time
from collections import Counter
from collections.abc import Callable
from typing import Any, Literal

import pytest

from glassraft.gui.drawing.shapes import Point, Text, text_after_truncation
from glassraft.gui.surface import KeyPressed, PointerMoved, PointerPressed, PointerReleased
from tests.support.recording_surface import MAX_WAIT_S, ManualClock, RecordingSurface

Button = Literal["left", "right"]

KEYSYMS = {" ": "space", ",": "comma", ".": "period", "/": "slash", "?": "question", "[": "bracketleft"}


class RecordingScreen:
    """Operates a window on a `RecordingSurface`. Input is handled before the method that sends it returns."""

    surface: RecordingSurface

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self._monkeypatch = monkeypatch
        self._clock = ManualClock()

    def create_surface(self, *, real_time: bool = False) -> RecordingSurface:
        """Return a surface for a new window. It has a manual clock, unless real nodes need `real_time`."""
        if not real_time:
            self._clock.install(self._monkeypatch, "tests.gui.event_streams")
        self.surface = RecordingSurface(time if real_time else self._clock)
        return self.surface

    def focus(self, window: Any) -> None:
        """Direct input to a window."""
        self.surface = window.surface

    def wait_until(self, condition: Callable[[], object], timeout_s: float = MAX_WAIT_S) -> None:
        self.surface.run_until(condition, timeout_s)

    def _act(self, action: Callable[..., None], *arguments: Any) -> None:
        """Perform an action, and wait for the threads that it starts, which a manual clock would leave behind."""
        before = set(threading.enumerate())
        action(*arguments)
        for thread in set(threading.enumerate()) - before if self.surface.clock is self._clock else ():
            thread.join()

    def move_pointer(self, panel: str, x: float, y: float) -> None:
        self.surface.send(PointerMoved(panel, x, y))

    def click(self, panel: str, x: float, y: float, button: Button = "left") -> None:
        self.move_pointer(panel, x, y)
        self._act(self.surface.send, PointerPressed(panel, x, y, button))
        if button == "left" and panel in self.surface.panels:
            self._act(self.surface.send, PointerReleased(panel, x, y))

    def drag(self, panel: str, first: Point, *others: Point) -> None:
        self.move_pointer(panel, *first)
        self.surface.send(PointerPressed(panel, *first))
        for point in others:
            self.surface.send(PointerMoved(panel, *point, is_dragging=True))
        self._act(self.surface.send, PointerReleased(panel, *others[-1]))

    def press(self, *keys: str) -> None:
        for key in keys:
            self.surface.menu = ()
            self._act(self.surface.send, KeyPressed(key, shift=key.isupper() and len(key) == 1))

    def resize(self, width: int, height: int) -> None:
        self.surface.resize(width, height)

    def texts(self, panel: str) -> list[str]:
        return self.surface.texts(panel)

    def menu_items(self) -> dict[str, bool]:
        """Return the labels in the open menu, and whether each item is enabled."""
        items = self.surface.menu
        return {f"{item.label}: {item.reason}" if item.reason else item.label: not item.reason for item in items}

    def choose_menu_item(self, label: str) -> None:
        self._act(self.surface.choose_menu_item, label)


class TkScreen:
    """Operates a Tk window with real input. Its event loop runs only while the test waits."""

    surface: Any

    def __init__(self, display: str) -> None:
        self._environment = {**os.environ, "DISPLAY": display}

    def create_surface(self, *, real_time: bool = True) -> None:
        """Return None, so that the window creates its own Tk surface, as it does for a user."""

    def focus(self, window: Any) -> None:
        """Put the pointer on the top left corner of a window, because key events go to where it is."""
        self.surface = window.surface
        self.wait_until(self.surface.root.winfo_viewable)
        self.xdotool("mousemove", self.surface.root.winfo_rootx() + 1, self.surface.root.winfo_rooty() + 1)

    def wait_until(self, condition: Callable[[], object], timeout_s: float = MAX_WAIT_S) -> None:
        deadline = time.monotonic() + timeout_s
        while not condition():
            assert time.monotonic() < deadline, f"the condition is still false after {timeout_s} seconds"
            self.surface.root.update()
            time.sleep(0.002)

    def xdotool(self, *arguments: object) -> None:
        subprocess.run(["xdotool", *map(str, arguments)], env=self._environment, check=True)

    def move_pointer(self, panel: str, x: float, y: float) -> None:
        canvas = self.surface.painters[panel].canvas
        self.wait_until(canvas.winfo_viewable)
        self.xdotool("mousemove", canvas.winfo_rootx() + round(x), canvas.winfo_rooty() + round(y))

    def click(self, panel: str, x: float, y: float, button: Button = "left") -> None:
        self.move_pointer(panel, x, y)
        self.xdotool("click", 1 if button == "left" else 3)

    def drag(self, panel: str, first: Point, *others: Point) -> None:
        self.move_pointer(panel, *first)
        self.xdotool("mousedown", 1)
        for point in others:
            self.move_pointer(panel, *point)
            self.surface.root.update()  # Tk merges the movements that it has not yet handled.
        self.xdotool("mouseup", 1)

    def press(self, *keys: str) -> None:
        self.xdotool("key", *(KEYSYMS.get(key, key) for key in keys))

    def resize(self, width: int, height: int) -> None:
        self.surface.root.geometry(f"{width}x{height}")
        self.wait_until(lambda: self.surface.size == (width, height))

    def texts(self, panel: str) -> list[str]:
        shapes = [each.shape for each in self.surface.painters[panel]._painted.values()]
        return [
            text_after_truncation(each, self.surface.measure_text_width) for each in shapes if isinstance(each, Text)
        ]

    def menu_items(self) -> dict[str, bool]:
        """Return the labels in the open menu, and whether each item is enabled."""
        menu = self.surface.menu
        if menu is None or not menu.winfo_exists() or not menu.winfo_ismapped():
            return {}
        indexes = range(menu.index("end") + 1)
        return {menu.entrycget(index, "label"): menu.entrycget(index, "state") != "disabled" for index in indexes}

    def choose_menu_item(self, label: str) -> None:
        menu, index = self.surface.menu, list(self.menu_items()).index(label)
        x, y = menu.winfo_rootx() + 20, menu.winfo_rooty() + menu.yposition(index) + 8
        self.xdotool("mousemove", x - 3, y, "mousemove", x, y, "click", 1)

    def count_colours(self) -> Counter[bytes]:
        """Take a screenshot, and return the number of pixels of each colour."""
        command = ["import", "-window", "root", "-depth", "8", "rgba:-"]
        shot = subprocess.run(command, env=self._environment, stdout=subprocess.PIPE, check=True).stdout
        pixels = Counter(memoryview(shot).cast("I"))
        return Counter({pixel.to_bytes(4, sys.byteorder)[:3]: count for pixel, count in pixels.items()})


Screen = RecordingScreen | TkScreen
