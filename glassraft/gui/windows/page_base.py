"""A window that shows scrollable pages with clickable elements. The pages are defined in `gui.pages`.

A page is redrawn only when something changes. Every clickable element can be reached by keyboard: Tab and the
arrow keys move the focus, Enter activates the element, and Esc goes back.
"""

import time
import tkinter
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Final, Protocol

from glassraft.gui.drawing.layout import MINIMUM, Box
from glassraft.gui.drawing.shapes import DisplayList, Layer, Line, Spot
from glassraft.gui.drawing.theme import LARGE, LIGHT, Theme
from glassraft.gui.pages.context import HEADER, PageContext
from glassraft.gui.state.view_state import What
from glassraft.gui.windows.canvas import (
    Fonts,
    Painter,
    Sprites,
    give_usual_size,
    open_root,
    room_of,
    scale_of,
)
from glassraft.gui.windows.panels import is_shortcut, is_up
from glassraft.learning.translations import ENGLISH, Texts

LEAP: Final = 0.85
"""Fraction of the visible height that Page Up and Page Down scroll."""

WHEEL: Final = 60.0

NARROWEST: Final = MINIMUM[0] / LARGE
"""Minimum width of a page in logical pixels."""

FRAME_MS: Final = 30
IDLE_MS: Final = 200
"""Milliseconds between ticks while nothing is animated. Python handles Ctrl-C only between Tk events."""

ARROWS: Final = {"Left": (-1, 0), "Right": (1, 0), "Up": (0, -1), "Down": (0, 1)}


class Page(Protocol):
    """A page with a fixed header and a scrollable body of any height."""

    def header(self, context: PageContext) -> DisplayList:
        """Return the display list of the fixed header."""

    def body(self, context: PageContext) -> tuple[DisplayList, float]:
        """Return the display list of the scrollable body, and its height."""

    def choose(self, what: What) -> None:
        """Handle a click or key press that activates `target`."""

    def advance(self, passed_s: float) -> bool:
        """Advance the page's animation by `elapsed_s` seconds, and return whether the page is animating."""


class PageWindow:
    """A window that shows one `Page` at a time. Raises `DisplayMissing` without a display."""

    def __init__(self, page: Page, theme: Theme = LIGHT) -> None:
        self.root = open_root()
        self.theme, self.over, self.page = theme, None, page
        self._reached: What | None = None
        """The element that has the keyboard focus, which is drawn with an outline."""
        self.spots, self.painters, self.notice = {"header": (), "body": ()}, {}, ""
        self._images = Sprites(self.root)
        self._height, self._advanced_at, self._moved_before = 0.0, time.monotonic(), False
        self._arrange()

    spots: dict[str, Sequence[Spot]]
    painters: dict[str, Painter]
    over: What | None
    notice: str
    """An error message to show on the page, or ""."""
    say: Texts = ENGLISH
    """The translations for the selected language."""

    def enlarge(self, zoom: float) -> None:
        """Rebuild the fonts and canvases with a zoom factor, limited so that a page fits the screen's width."""
        self.theme = replace(self.theme, zoom=zoom)
        scale = scale_of(self.root)
        self.scale = scale * min(zoom, max(1.0, room_of(self.root)[0] / scale / NARROWEST))
        self.fonts = Fonts(self.root, self.scale)
        self._images.forget()
        for name in ("header", "body"):
            if name in self.painters:
                self.painters[name].canvas.destroy()
            canvas = tkinter.Canvas(self.root, highlightthickness=0, borderwidth=0)
            self.painters[name] = Painter(canvas, self.fonts, self._images, self.scale, self.theme.window)
            canvas.bind("<Motion>", lambda event, name=name: self._moved(name, event))  # type: ignore[misc]
            canvas.bind("<Button-1>", lambda event, name=name: self._clicked(name, event))  # type: ignore[misc]
        self._lay_out()

    def _arrange(self) -> None:
        root = self.root
        root.title("Glassraft: learn")
        self.size = give_usual_size(root, scale_of(root) * self.theme.zoom)
        root.minsize(*map(min, MINIMUM, room_of(root)))
        root.bind("<Configure>", self._resized)
        root.bind("<Key>", self._key)
        for wheel in ("<MouseWheel>", "<Button-4>", "<Button-5>"):
            root.bind(wheel, lambda event: self.scroll(-WHEEL if is_up(event) else WHEEL))
        self.enlarge(self.theme.zoom)

    def run(self) -> None:
        """Show the window until it is closed. Raises `KeyboardInterrupt` after Ctrl-C."""
        self.root.protocol("WM_DELETE_WINDOW", self.close)
        self._live()
        self.root.mainloop()

    def close(self) -> None:
        self.root.quit()
        self.root.destroy()

    # Drawing

    def open(self, page: Page) -> None:
        """Show `page`, scrolled to the top."""
        self.page, self.over, self._reached = page, None, None
        self.painters["body"].canvas.yview_moveto(0)
        self.draw()

    def _live(self) -> None:
        """Advance the page, redraw it while it is animating, and schedule the next tick."""
        now = time.monotonic()
        passed_s, self._advanced_at = now - self._advanced_at, now
        moves = self.page.advance(passed_s)
        if moves or self._moved_before:
            self.draw()
        self._moved_before = moves
        self.root.after(FRAME_MS if moves else IDLE_MS, self._live)

    def draw(self) -> None:
        """Render the page and update the canvas items that have changed."""
        width, height = self.size[0] / self.scale, self._room / self.scale
        context = PageContext(self.theme, self.fonts.measure, width, height, self.over, self.notice, self.say)
        header = self.page.header(context)
        body, self._height = self.page.body(context)
        for name, picture in (("header", header), ("body", body)):
            self.spots[name] = picture.spots
            marks = [_ring_around(spot, self.theme) for spot in picture.spots if spot.what == self._reached]
            self.painters[name].paint(picture._replace(shapes=(*picture.shapes, *marks)))
        canvas = self.painters["body"].canvas
        canvas.configure(scrollregion=(0, 0, self.size[0], max(self._height * self.scale, self._room)))

    @property
    def _room(self) -> float:
        """The visible height of the page body in physical pixels."""
        return self.size[1] - HEADER * self.scale

    def _lay_out(self) -> None:
        top = round(HEADER * self.scale)
        for name, y, height in (("header", 0, top), ("body", top, self.size[1] - top)):
            canvas = self.painters[name].canvas
            canvas.configure(background=self.theme.window)
            canvas.place(x=0, y=y, width=self.size[0], height=height)
        self.root.configure(background=self.theme.window)
        self.draw()

    def _resized(self, event: "tkinter.Event[tkinter.Misc]") -> None:
        if event.widget is self.root and (event.width, event.height) != self.size:
            self.size = (event.width, event.height)
            self._images.forget()
            self._lay_out()

    def change_theme(self) -> None:
        self.theme = self.theme.turned()
        for painter in self.painters.values():
            painter.lies_on(self.theme.window)
        self._lay_out()

    # Pointer and keys

    def what_at(self, name: str, x: float, y: float) -> What | None:
        """Return the element at a position in physical pixels on the "header" or "body" canvas, or None."""
        canvas = self.painters[name].canvas
        x, y = canvas.canvasx(x) / self.scale, canvas.canvasy(y) / self.scale
        return next((spot.what for spot in self.spots[name] if spot.box.holds(x, y)), None)

    def _moved(self, name: str, event: "tkinter.Event[tkinter.Misc]") -> None:
        what = self.what_at(name, event.x, event.y)
        if what != self.over:
            self.over, self._reached = what, None
            self.painters[name].canvas.configure(cursor="hand2" if what else "")
            self.draw()

    def _clicked(self, name: str, event: "tkinter.Event[tkinter.Misc]") -> None:
        what = self.what_at(name, event.x, event.y)
        if what is not None:
            self.choose(what)

    def choose(self, what: What) -> None:
        """Clear the notice, let the page handle the activation of `target`, and redraw."""
        self.notice = ""
        self.page.choose(what)
        if self.root.children:  # The page may have closed the window.
            self.draw()

    def _key(self, event: "tkinter.Event[tkinter.Misc]") -> None:
        if is_shortcut(event):
            return
        pages: dict[str, Callable[[], None]] = {
            "Next": lambda: self.scroll(self._room / self.scale * LEAP),
            "Prior": lambda: self.scroll(-self._room / self.scale * LEAP),
            "Home": lambda: self.scroll(-self._height),
            "End": lambda: self.scroll(self._height),
            "d": self.change_theme,
            "Escape": lambda: self.choose(("key", "Escape")),
        }
        name = event.keysym
        if name in pages:
            pages[name]()
        elif name in ("Tab", "ISO_Left_Tab"):
            self.move_on(-1 if name != "Tab" or int(event.state) & 1 else 1)
        elif name in ARROWS:
            self.move_towards(*ARROWS[name])
        elif name in ("Return", "KP_Enter", "space") and self.over is not None:
            self.choose(self.over)
        elif event.char:
            self.choose(("key", event.char.lower()))

    def scroll(self, by: float) -> None:
        """Scroll the page body down by `by` logical pixels, or up if `by` is negative."""
        whole = max(self._height * self.scale, self._room)
        canvas = self.painters["body"].canvas
        canvas.yview_moveto(max(0.0, canvas.yview()[0] + by * self.scale / whole))

    def move_on(self, by: int) -> None:
        """Move the keyboard focus to the next (`by=1`) or previous (`by=-1`) element, wrapping around."""
        whats = [spot.what for name in ("header", "body") for spot in self.spots[name]]
        if whats:
            at = whats.index(self.over) + by if self.over in whats else (0 if by > 0 else -1)
            self._point(whats[at % len(whats)])

    def move_towards(self, across: int, down: int) -> None:
        """Move the keyboard focus to the nearest element in the given direction."""
        places = {
            spot.what: self._middle(name, spot) for name in ("header", "body") for spot in self.spots[name]
        }
        if self.over not in places:
            return self.move_on(1)
        x, y = places[self.over]
        there = {
            what: abs(dx * across + dy * down) + 3 * abs(dx * down + dy * across)
            for what, (px, py) in places.items()
            if (dx := px - x) * across + (dy := py - y) * down > 1
        }
        if there:
            self._point(min(there, key=lambda what: there[what]))

    def _middle(self, name: str, spot: Spot) -> tuple[float, float]:
        """Return the centre of a hit area in logical pixels from the top of the page, regardless of scrolling."""
        box = spot.box
        assert isinstance(box, Box), "a page has no rings"
        top = 0.0 if name == "header" else HEADER
        return (box.x0 + box.x1) / 2, top + (box.y0 + box.y1) / 2

    def _point(self, what: What) -> None:
        """Give `target` the keyboard focus and scroll it into view."""
        self.over = self._reached = what
        self.draw()
        for spot in self.spots["body"]:
            if spot.what == what and isinstance(spot.box, Box):
                canvas = self.painters["body"].canvas
                top, room = canvas.canvasy(0) / self.scale, self._room / self.scale
                if not top <= spot.box.y0 <= spot.box.y1 <= top + room:
                    self.scroll(
                        spot.box.y0 - 20 - top if spot.box.y0 < top else spot.box.y1 + 20 - top - room
                    )


def _ring_around(spot: Spot, theme: Theme) -> Line:
    """Return the outline that marks the element with the keyboard focus."""
    assert isinstance(spot.box, Box), "a page has no rings"
    x0, y0, x1, y1 = spot.box
    corners = ((x0, y0), (x1, y0), (x1, y1), (x0, y1), (x0, y0))
    return Line("reached", corners, theme.ink, 2, layer=Layer.TOP)
