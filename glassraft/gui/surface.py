"""The `Surface` protocol, on which a window draws, and the input events that a surface sends to its window.

The classes in `gui.windows` make every decision and know no toolkit. A surface only measures text, paints, runs
timers, shows menus and dialogs, and reports input. `gui.tk` implements it for the desktop, and `glassraft.site` for
the browser.

A surface shows one window at a time:

1. The window's constructor calls `attach`, and then places its panels.
2. `window.start()` sets the first timer. From then on, the window runs only in timers and input events, all on one
   thread, and never blocks.
3. The surface sends `Closed`, and forgets the window's panels and timers. `attach` may then be called by another
   window, if the surface can be reused.

A panel is a named rectangle that shows one display list and clips it. A cluster window has the panels in
`layout.PANEL_NAMES`, and "overlay" while a pop-up is open. A page window has "header" and "body". All sizes and
positions are in logical pixels; the display's scale and the zoom are the surface's concern.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Literal, NamedTuple, Protocol, runtime_checkable

from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import DisplayList
from glassraft.gui.drawing.theme import Theme

# Input events


@dataclass(frozen=True, slots=True)
class PointerEvent:
    """The base class of events at a position, which is relative to the visible top left corner of `panel`."""

    panel: str
    x: float
    y: float


@dataclass(frozen=True, slots=True)
class PointerMoved(PointerEvent):
    """The pointer moved. While the left button is held, `panel` remains the one in which it was pressed."""

    is_dragging: bool = False
    """Whether the left button is held."""


@dataclass(frozen=True, slots=True)
class PointerPressed(PointerEvent):
    """A mouse button was pressed, or the screen was touched."""

    button: Literal["left", "right"] = "left"
    is_double: bool = False
    """Whether this is the second press of a double click."""


@dataclass(frozen=True, slots=True)
class PointerReleased(PointerEvent):
    """The left button was released. `panel` is the one in which it was pressed."""


@dataclass(frozen=True, slots=True)
class PointerLeft:
    """The pointer left a panel."""

    panel: str


@dataclass(frozen=True, slots=True)
class Scrolled:
    """The user scrolled over a panel. The distance is negative downwards, and fractional on a touchpad."""

    panel: str
    notches_up: float
    """The distance in notches of a mouse wheel. One notch corresponds to 60 pixels."""


@dataclass(frozen=True, slots=True)
class KeyPressed:
    """A key was pressed. A surface does not report keys while Control or Command is held."""

    key: str
    """The character that the key types, such as "a", "?" or " ", or else the key's name.

    The windows use the names Left, Right, Up, Down, Prior (Page Up), Next (Page Down), Home, End, Return, KP_Enter,
    Escape, Tab and BackSpace, and ignore others.
    """
    shift: bool = False
    is_repeat: bool = False
    """Whether the key is being held, and has been reported before."""

    @property
    def character(self) -> str:
        """The character that the key types, or "" for a key that has a name."""
        return self.key if len(self.key) == 1 else ""


@dataclass(frozen=True, slots=True)
class Resized:
    """`Surface.size` has changed. The window places and paints its panels again, because the zoom may be new too."""


@dataclass(frozen=True, slots=True)
class Closed:
    """The window was closed, by the user or by the program. This is its last event, and it is sent exactly once."""


InputEvent = PointerMoved | PointerPressed | PointerReleased | PointerLeft | Scrolled | KeyPressed | Resized | Closed
InputHandler = Callable[[InputEvent], None]


# What a window asks for


class MenuItem(NamedTuple):
    """A menu item and its callback. A non-empty `reason` disables the item and is shown next to its label."""

    label: str
    callback: Callable[[], None] | None = None
    key: str = ""
    reason: str = ""


WindowKind = Literal["course", "lesson", "quiz", "playground", "scenario", "cluster", "real_cluster_lesson"]
"""The kinds of window. "cluster" (the configured cluster) and "real_cluster_lesson" need real processes."""


class WindowRequest(NamedTuple):
    """A description of a window to open. It is plain data, so it fits in a command line or a link."""

    kind: WindowKind
    number: int = 0
    """For "lesson" and "real_cluster_lesson", the number of the lesson."""
    script: str = ""
    """For "playground", the scenario script to run first. Without one, the playground has a new cluster."""
    back: int = 0
    """For "playground", the number of the script's last steps to undo, so that the user can redo them."""
    file: str = ""
    """For "scenario", the path of a file relative to the lessons directory, with forward slashes.

    A scenario that has a goal opens as a playground. Any other is simulated, and then played as a recorded run.
    """
    part: int = 1
    """For "scenario", the position of the scenario in its file, counted from 1."""
    step: int | None = None
    """For "lesson", the index of the step to show. By default, the lesson resumes where the learner left it."""
    attempt: int | None = None
    """With `step`, the number of the attempt to which the learner returns through a browser's history."""


class Surface(Protocol):
    """The place where a window is shown. No method may send an input event before it returns, except `close`."""

    @property
    def size(self) -> tuple[float, float]:
        """The width and height that are available to the window."""

    @property
    def is_visible(self) -> bool:
        """Whether the user can see the window. A cluster window paints nothing while it is hidden."""

    @property
    def can_run_processes(self) -> bool:
        """Whether real nodes can be started and reached. If not, a feature that needs them shows its command."""

    @property
    def prefers_reduced_motion(self) -> bool:
        """Whether the system asks for less animation. A lesson then shows only the result of each step."""

    @property
    def is_touch(self) -> bool:
        """Whether the user points with a finger, and probably has no keyboard. See `RenderContext.word_hint`."""

    # The window as a whole

    def attach(self, on_input: InputHandler, theme: Theme, *, is_page: bool = False) -> None:
        """Begin to show a window, which has no panels yet, and send its input events to `on_input`.

        `is_page` is True for a window of text pages, which can be smaller than a cluster window.
        """

    def set_title(self, title: str) -> None: ...

    def set_theme(self, theme: Theme) -> None:
        """Use `theme` for the space between the panels (`theme.window`), menus and tooltips.

        A surface that supports `theme.zoom` may change its `size`. The window places and paints its panels again.
        """

    def call_later(self, delay_s: float, callback: Callable[[], None]) -> None:
        """Call `callback` once after `delay_s` seconds, unless the window has been closed by then.

        A cluster window draws a frame in about a dozen slices, with a delay of 0 between them to let input through.
        """

    def run(self) -> None:
        """Run timers and handle input until the window is closed. Return at once if the host has its own loop."""

    def close(self) -> None:
        """Close the window, send it `Closed`, and return to the course if the window is a lesson or the quiz."""

    # Panels

    def measure_text_width(self, text: str, font: str) -> float:
        """Return the width of `text` in one of `theme.FONTS`. This is called very often, so cache the results."""

    def place_panel(self, panel: str, box: Box, background: str, outline: str = "") -> None:
        """Create a panel on top of the others, or move an existing one. It keeps its display list.

        `background` is the colour that fills the panel, and `outline` is the colour of a border of one pixel, if any.
        """

    def paint_panel(self, panel: str, display_list: DisplayList) -> None:
        """Replace what a placed panel shows. Texts are not truncated yet; see `shapes.text_after_truncation`."""

    def scroll_panel(self, panel: str, top: float) -> None:
        """Show a panel's display list from the y coordinate `top` downwards, until this method is called again."""

    def remove_panel(self, panel: str) -> None: ...

    def set_cursor(self, panel: str, *, is_hand: bool) -> None:
        """Show a pointing hand over a panel, or the normal cursor."""

    # Menus, tooltips and dialogs

    def show_menu(self, items: Sequence[MenuItem], panel: str, beside: Box) -> None:
        """Open a menu next to the box `beside` in a panel, in place of any open menu.

        An item with a `reason` is disabled and reads "label: reason". One with neither a reason nor a callback is
        left out. Choosing an item closes the menu and then calls its callback. A key that types a character other
        than a space closes the menu and is sent to the window.
        """

    def show_tooltip(self, text: str, panel: str, x: float, y: float) -> None:
        """Show `text` near a position in a panel, in place of any other tooltip. If `text` is empty, show none."""

    def ask_text(self, question: str, initial: str, then: Callable[[str], None]) -> None:
        """Ask the user for a line of text, and pass it to `then`, now or later, unless the user cancels."""

    def offer_file(self, name: str, write: Callable[[Path], bool], then: Callable[[Path], None]) -> None:
        """Let the user save a file, whose suggested name is `name`.

        Unless the user cancels, call `write`, which creates the file at the given path and returns whether it
        succeeded. If it did, call `then` with the path by which the user knows the file: for a download, its name.
        """

    # Other windows

    def can_open(self, kind: WindowKind) -> bool:
        """Return whether `open` supports a kind of window."""

    def open(self, request: WindowRequest, theme: Theme, on_error: Callable[[str], None]) -> None:
        """Open another window, without waiting for it. If that fails, pass the reason to `on_error`, now or later.

        A lesson or the quiz takes the place of this window. The desktop opens other kinds beside it, and a browser
        navigates to them. `gui.windows.simulated.SimulatedWindows` creates the window for a request.
        """


@runtime_checkable
class ResizableSurface(Protocol):
    """A surface that can limit its own size, as a desktop window can and a web page cannot."""

    def set_min_size(self, size: tuple[int, int]) -> None:
        """Keep the surface at least this large, in logical pixels. A smaller one grows."""
