"""The browser's implementation of `gui.surface.Surface`. The other end is `static/surface.js`.

Fonts and display lists are converted to the form that `static/paint.js` paints.
"""

import base64
import heapq
import itertools
import tempfile
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from operator import attrgetter
from pathlib import Path
from typing import Any, Final

from glassraft.gui.drawing.layout import DEFAULT_WINDOW_SIZE, MIN_TWO_COLUMN_PAGE_SIZE, Box, zoom_for_size
from glassraft.gui.drawing.shapes import (
    Arc,
    Circle,
    DisplayList,
    Line,
    Polygon,
    Rect,
    Text,
    TextWidthFunction,
    truncate_text,
)
from glassraft.gui.drawing.theme import DARK_THEME, FONT_FAMILIES, FONTS, LIGHT_THEME, Font, Theme
from glassraft.gui.surface import (
    Closed,
    InputEvent,
    KeyPressed,
    MenuItem,
    PointerLeft,
    PointerMoved,
    PointerPressed,
    PointerReleased,
    Resized,
    Scrolled,
    WindowKind,
    WindowRequest,
)
from glassraft.site.app.bridge import Bridge, Message

MAX_CACHED_TEXT_WIDTHS: Final = 8000


EARLY_S: Final = 0.012
"""How early a timer may run. One that just missed an animation frame would otherwise halve the frame rate."""

EARLY_AFTER_INPUT_S: Final = 0.1
"""How early a timer may run after input. An idle window draws only a few frames per second, which would feel slow."""

TICK_BUDGET_S: Final = 0.1
"""Time after which a chain of timers without a delay is interrupted, so that input is handled."""


Row = tuple[object, ...]
"""The name of a shape's class, followed by the arguments of the function of that name in `paint.js`."""

_CSS_WEIGHTS: Final = {"normal": 400, "medium": 500, "semibold": 600, "bold": 700}
_GENERIC_FAMILIES: Final = {"sans": "system-ui,sans-serif", "mono": "ui-monospace,monospace"}


@dataclass(slots=True)
class Panel:
    """A panel's position and contents."""

    box: Box
    background: str
    outline: str
    top: float = 0.0
    is_hand: bool = False
    display_list: DisplayList = field(default_factory=lambda: DisplayList(()))
    sent_rows: list[Row] | None = None


class BrowserSurface:
    """Shows one window after another in the page.

    Changes to the panels are collected, and sent as one "paint" message after each batch of input. It carries the
    shapes of only those panels whose picture has changed.
    """

    is_visible = True  # A hidden tab gets no animation frames, so its window does not run at all.
    can_run_processes = False

    def __init__(self, bridge: Bridge, clock: Callable[[], float] = time.monotonic) -> None:
        self.on_open: Callable[[WindowRequest, Theme, Callable[[str], None]], None] = lambda *_: None
        """Called with the arguments of `open`."""
        self.on_close: Callable[[], None] = lambda: None
        """Called after a window has closed itself."""
        self.prefers_dark = self.prefers_reduced_motion = self.is_touch = False
        self.panels: dict[str, Panel] = {}
        """The panels by name, from back to front."""
        self._bridge, self._timers = bridge, FrameTimers(bridge, clock)
        self._on_input: Callable[[InputEvent], None] | None = None
        self.css_size: tuple[float, float] = DEFAULT_WINDOW_SIZE
        self._browser_zoom = 1.0
        self._theme, self._tooltip = LIGHT_THEME, ""
        self._painted: set[str] = set()
        self._sent_layout: object = None
        self._popup_id = 0
        """Identifies the open menu or dialog, so that a late answer to an earlier one is ignored."""
        self._on_answer: Callable[[Message], None] | None = None
        measure = bridge.host.measure
        self._measure = lru_cache(MAX_CACHED_TEXT_WIDTHS)(lambda text, font: measure(text, CSS_FONTS[font]))
        bridge.on("resize", self._on_resize)
        bridge.on("preferences", self._on_preferences)
        bridge.on("pointer", self._on_pointer)
        bridge.on("wheel", self._on_wheel)
        bridge.on("key", self._on_key)
        bridge.on("answer", self._on_popup_answer)
        bridge.after_batch(self._send_changes)
        bridge.send("fonts", fonts=CSS_FONTS)

    # The window as a whole

    @property
    def _zoom(self) -> float:
        """CSS pixels per logical pixel. The browser's own zoom multiplies it, for as long as two columns fit."""
        width, height = self.css_size
        zoom = zoom_for_size(width * self._browser_zoom, height * self._browser_zoom)
        return max(self._theme.zoom, min(zoom, width / (MIN_TWO_COLUMN_PAGE_SIZE[0] + 1)))

    @property
    def size(self) -> tuple[float, float]:
        width, height = self.css_size
        return width / self._zoom, height / self._zoom

    @property
    def system_theme(self) -> Theme:
        return DARK_THEME if self.prefers_dark else LIGHT_THEME

    def attach(self, on_input: Callable[[InputEvent], None], theme: Theme, *, is_page: bool = False) -> None:
        self.reset()
        self._on_input, self._theme = on_input, theme

    def reset(self) -> None:
        """Close the window, if there is one, without calling `on_close`."""
        on_input, self._on_input = self._on_input, None
        if on_input is not None:
            on_input(Closed())
            self._bridge.send("close_popups")
        self.panels.clear()
        self._painted.clear()
        self._timers.clear()
        self._on_answer, self._tooltip = None, ""

    def close(self) -> None:
        if self._on_input is not None:
            self.reset()
            self.on_close()

    def set_title(self, title: str) -> None:
        self._bridge.send("title", title=title)

    def set_theme(self, theme: Theme) -> None:
        self._theme = theme

    def call_later(self, delay_s: float, callback: Callable[[], None]) -> None:
        if self._on_input is not None:
            self._timers.call_later(delay_s, callback)

    def run(self) -> None:
        """Return at once, because the browser has its own event loop."""

    def can_open(self, kind: WindowKind) -> bool:
        return kind not in ("cluster", "real_cluster_lesson")

    def open(self, request: WindowRequest, theme: Theme, on_error: Callable[[str], None]) -> None:
        self.on_open(request, theme, on_error)

    # Panels

    def measure_text_width(self, text: str, font: str) -> float:
        return self._measure(text, font)

    def place_panel(self, panel: str, box: Box, background: str, outline: str = "") -> None:
        placed = self.panels.setdefault(panel, Panel(box, background, outline))
        placed.box, placed.background, placed.outline = box, background, outline
        if placed.sent_rows is None:
            self._painted.add(panel)  # The page may still show an earlier panel of this name.

    def paint_panel(self, panel: str, display_list: DisplayList) -> None:
        self.panels[panel].display_list = display_list
        self._painted.add(panel)

    def scroll_panel(self, panel: str, top: float) -> None:
        self.panels[panel].top = top

    def remove_panel(self, panel: str) -> None:
        self.panels.pop(panel, None)
        self._painted.discard(panel)

    def set_cursor(self, panel: str, *, is_hand: bool) -> None:
        if panel in self.panels:
            self.panels[panel].is_hand = is_hand

    def _send_changes(self) -> None:
        shapes = {}
        while self._painted:
            name = self._painted.pop()
            panel = self.panels[name]
            rows = encode_shapes(panel.display_list, self._measure)
            if rows != panel.sent_rows:
                shapes[name] = panel.sent_rows = rows
        layout = self._describe_layout()
        if shapes or layout != self._sent_layout:
            self._sent_layout = layout
            self._bridge.send("paint", shapes=shapes, **layout)

    def _describe_layout(self) -> dict[str, object]:
        """Return everything about the picture except its shapes. Panels that are too wide are scaled down to fit."""
        right = max((panel.box.x1 for panel in self.panels.values()), default=0)
        return {
            "scale": min(self._zoom, self.css_size[0] / max(1, right)),
            "colours": {name: getattr(self._theme, name) for name in ("window", "panel", "ink", "muted", "highlight")},
            "panels": [
                {"name": name, "box": each.box, "top": each.top, "outline": each.outline, "is_hand": each.is_hand}
                for name, each in self.panels.items()
            ],
        }

    # Menus, tooltips and dialogs

    def show_menu(self, items: Sequence[MenuItem], panel: str, beside: Box) -> None:
        shown = [item for item in items if item.reason or item.callback]

        def choose(answer: Message) -> None:
            item = shown[answer["index"]]
            if item.callback is not None and not item.reason:
                item.callback()

        rows = [{"label": item.label, "key": item.key, "reason": item.reason} for item in shown]
        self._open_popup("menu", choose, items=rows, panel=panel, beside=beside)

    def ask_text(self, question: str, initial: str, then: Callable[[str], None]) -> None:
        self._open_popup("dialog", lambda answer: then(answer["text"]), question=question, initial=initial)

    def _open_popup(self, kind: str, on_answer: Callable[[Message], None], **fields: object) -> None:
        self._popup_id += 1
        self._on_answer = on_answer
        self._bridge.send(kind, id=self._popup_id, **fields)

    def _on_popup_answer(self, message: Message) -> None:
        if message["id"] == self._popup_id and self._on_answer is not None:
            on_answer, self._on_answer = self._on_answer, None
            self._timers.note_input()
            on_answer(message)

    def show_tooltip(self, text: str, panel: str, x: float, y: float) -> None:
        if text or self._tooltip:
            self._tooltip = text
            self._bridge.send("tooltip", text=text, panel=panel, beside=(x, y, x, y))

    def offer_file(self, name: str, write: Callable[[Path], bool], then: Callable[[Path], None]) -> None:
        with tempfile.TemporaryDirectory() as directory:
            path = Path(directory, Path(name).name)
            if not write(path):
                return
            self._bridge.send("download", name=path.name, base64=base64.b64encode(path.read_bytes()).decode())
        then(Path(path.name))

    # Input

    def _send_input(self, event: InputEvent) -> None:
        if self._on_input is not None:
            self._timers.note_input()
            self._on_input(event)

    def _on_resize(self, message: Message) -> None:
        size = message["width"], message["height"]
        if size != self.css_size and min(size) > 0:
            self.css_size, self._browser_zoom = size, message.get("browser_zoom", 1.0)
            self._send_input(Resized())

    def _on_preferences(self, message: Message) -> None:
        self.prefers_dark, self.prefers_reduced_motion = message["dark"], message["reduced_motion"]
        self.is_touch = message.get("touch", False)

    def _on_key(self, message: Message) -> None:
        self._send_input(KeyPressed(message["key"], message.get("shift", False), message.get("is_repeat", False)))

    def _on_wheel(self, message: Message) -> None:
        if message["panel"] in self.panels:
            self._send_input(Scrolled(message["panel"], message["notches_up"]))

    def _on_pointer(self, message: Message) -> None:
        panel, x, y = message["panel"], message.get("x", 0), message.get("y", 0)
        if panel not in self.panels:
            return  # It was removed while the message was on its way.
        match message["action"]:
            case "move" | "drag" as action:
                self._send_input(PointerMoved(panel, x, y, is_dragging=action == "drag"))
            case "press" | "double_press" as action:
                self._send_input(PointerPressed(panel, x, y, is_double=action == "double_press"))
            case "right_press":
                self._send_input(PointerPressed(panel, x, y, "right"))
            case "release":
                self._send_input(PointerReleased(panel, x, y))
            case "leave":
                self._send_input(PointerLeft(panel))


class FrameTimers:
    """The pending timers of a window. They run in the page's animation frames, and so stop while the tab is hidden.

    Python sends "wake" with the delay until its next timer, and `static/frames.js` answers with one "tick".
    """

    def __init__(self, bridge: Bridge, clock: Callable[[], float]) -> None:
        self._bridge, self._clock = bridge, clock
        self._timers: list[tuple[float, int, Callable[[], None]]] = []
        self._due: list[Callable[[], None]] = []
        self._sequence = itertools.count()
        self._requested_wake_at: float | None = None
        self._has_input = False
        bridge.on("tick", lambda _: self._on_tick())
        bridge.after_batch(self._respond_to_input)
        bridge.after_batch(self._request_tick)

    def call_later(self, delay_s: float, callback: Callable[[], None]) -> None:
        if delay_s <= 0:
            self._due.append(callback)
        else:
            heapq.heappush(self._timers, (self._clock() + delay_s, next(self._sequence), callback))

    def clear(self) -> None:
        self._timers.clear()
        self._due.clear()

    def note_input(self) -> None:
        self._has_input = True

    def _on_tick(self) -> None:
        self._requested_wake_at = None
        self._run_due_timers(EARLY_S)

    def _respond_to_input(self) -> None:
        """Draw an idle window's next frame now. An animating window gets its frame with the next tick anyway."""
        has_input, self._has_input = self._has_input, False
        if has_input and not self._due and self._timers and self._timers[0][0] > self._clock() + 2 * EARLY_S:
            self._run_due_timers(EARLY_AFTER_INPUT_S)

    def _run_due_timers(self, early_s: float) -> None:
        """Run the timers that are due, within the time budget of one tick.

        If one of them sets a timer without a delay, that timer runs too, so one tick can draw a whole frame.
        """
        now = self._clock()
        while self._timers and self._timers[0][0] <= now + early_s:
            self._due.append(heapq.heappop(self._timers)[2])
        while self._due and self._clock() < now + TICK_BUDGET_S:
            self._due.pop(0)()

    def _request_tick(self) -> None:
        if not self._due and not self._timers:
            return
        wake_at = 0.0 if self._due else self._timers[0][0] - EARLY_S
        if self._requested_wake_at is None or wake_at < self._requested_wake_at:
            self._requested_wake_at = wake_at
            self._bridge.send("wake", delay_ms=max(0.0, 1000 * (wake_at - self._clock())))


def _css_font(font: Font) -> str:
    families = ",".join(f"'{name}'" for name in FONT_FAMILIES[font.family])
    return f"{_CSS_WEIGHTS[font.weight]} {font.size}px {families},{_GENERIC_FAMILIES[font.family]}"


CSS_FONTS: Final = {name: _css_font(font) for name, font in FONTS.items()}

_ROW_GETTERS: Final[Mapping[type, Callable[[Any], Row]]] = {
    kind: attrgetter("__class__.__name__", *fields.split())
    for kind, fields in (
        (Circle, "x y r fill outline width dash hatch"),
        (Arc, "x y r fraction colour width"),
        (Line, "points colour width dash"),
        (Rect, "x0 y0 x1 y1 fill outline width radius"),
        (Polygon, "x y corners fill outline width"),
        (Text, "x y text colour font anchor"),
    )
}


def encode_shapes(display_list: DisplayList, measure: TextWidthFunction) -> list[Row]:
    """Return one row per shape, from back to front, with texts truncated to their maximum width."""
    rows: list[Row] = []
    for shape in sorted(display_list.shapes, key=attrgetter("layer")):
        if type(shape) is Text and shape.max_width is not None:
            text = truncate_text(shape.text, shape.font, shape.max_width, measure)
            rows.append(("Text", shape.x, shape.y, text, shape.colour, shape.font, shape.anchor))
        else:
            rows.append(_ROW_GETTERS[type(shape)](shape))
    return rows
