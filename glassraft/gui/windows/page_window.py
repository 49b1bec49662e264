"""A window that shows scrollable pages with clickable elements. The pages are defined in `gui.pages`.

A page is redrawn only when something changes. Every clickable element can be reached by keyboard: Tab and the
arrow keys move the focus, Enter activates the element, and Esc goes back.
"""

import time
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Final, Protocol

from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import ClickableArea, DisplayList, Line, ZOrder
from glassraft.gui.drawing.theme import LIGHT_THEME, Theme
from glassraft.gui.lesson_catalog import EMPTY_WINDOW_LAUNCHERS
from glassraft.gui.pages.shared_page_drawing import HEADER_HEIGHT, PageRenderContext
from glassraft.gui.surface import InputEvent, KeyPressed, PointerMoved, PointerPressed, Resized, Scrolled, Surface
from glassraft.gui.view_state import ClickTarget
from glassraft.gui.windows.base import Window
from glassraft.gui.windows.desktop import create_desktop_surface
from glassraft.learning.translations import ENGLISH_TRANSLATOR, Translator

PAGE_KEY_SCROLL_FRACTION: Final = 0.85
"""Fraction of the visible height that Page Up and Page Down scroll."""

WHEEL_SCROLL_PIXELS: Final = 60.0

FRAME_INTERVAL_MS: Final = 30
IDLE_FRAME_INTERVAL_MS: Final = 200
"""Milliseconds between timer callbacks while nothing is animated. Python handles Ctrl-C only between Tk events."""

ARROW_KEY_DIRECTIONS: Final = {"Left": (-1, 0), "Right": (1, 0), "Up": (0, -1), "Down": (0, 1)}

CHARACTER_BY_KEY_NAME: Final = {"Return": "\r", "KP_Enter": "\r", "BackSpace": "\b"}
"""The control characters that a page receives for named keys."""


class Page(Protocol):
    """A page with a fixed header and a scrollable body of any height."""

    accepts_text: bool
    """Whether the page has a text field, which receives every printable key in place of the window's shortcuts."""

    def draw_header(self, context: PageRenderContext) -> DisplayList:
        """Return the shapes to draw for the fixed header."""

    def draw_body(self, context: PageRenderContext) -> tuple[DisplayList, float]:
        """Return the shapes to draw for the scrollable body, and the body's height."""

    def handle_click_or_key(self, target: ClickTarget) -> None:
        """Handle the user's activation of the element `target`, by click or by key press."""

    def advance_animation(self, elapsed_s: float) -> bool:
        """Advance the page's animation by `elapsed_s` seconds, and return whether the page is animating."""


class PageWindow(Window):
    """A window that shows one `Page` at a time. Raises `DisplayMissing` if it needs a display and there is none."""

    texts: Translator = ENGLISH_TRANSLATOR

    def __init__(self, page: Page, theme: Theme = LIGHT_THEME, *, surface: Surface | None = None) -> None:
        surface = surface or create_desktop_surface(EMPTY_WINDOW_LAUNCHERS)
        super().__init__(surface, "Glassraft: learn", theme, is_page=True)
        self.page = page
        self.hovered: ClickTarget | None = None
        self._focused: ClickTarget | None = None
        """The element that has the keyboard focus, which is drawn with an outline."""
        self.clickable_areas: dict[str, Sequence[ClickableArea]] = {"header": (), "body": ()}
        self.notice = ""
        """An error message to show on the page, or ""."""
        self.scroll_top = 0.0
        """The y coordinate in the page's body that is at the top of the visible part."""
        self._body_height, self._advanced_at, self._was_animating = 0.0, time.monotonic(), False
        self._lay_out_panels()

    def start(self) -> None:
        self._on_animation_timer()

    def set_theme(self, theme: Theme) -> None:
        super().set_theme(theme)
        self._lay_out_panels()

    def set_zoom(self, zoom: float) -> None:
        """Magnify the page, as far as the surface allows, and scroll to its top."""
        self.scroll_top = 0.0
        self.set_theme(replace(self.theme, zoom=zoom))

    # Drawing

    def open_page(self, page: Page) -> None:
        """Show `page`, scrolled to the top."""
        self.page, self.hovered, self._focused, self.scroll_top = page, None, None, 0.0
        self.draw()

    def _on_animation_timer(self) -> None:
        """Advance the page's animation, redraw the page if it is animating, and schedule the next call."""
        now = time.monotonic()
        elapsed_s, self._advanced_at = now - self._advanced_at, now
        is_animating = self.page.advance_animation(elapsed_s)
        if is_animating or self._was_animating:
            self.draw()
        self._was_animating = is_animating
        interval_ms = FRAME_INTERVAL_MS if is_animating else IDLE_FRAME_INTERVAL_MS
        self.surface.call_later(interval_ms / 1000, self._on_animation_timer)

    def draw(self) -> None:
        """Render the page and paint it, unless the window has been closed."""
        if not self.is_open:
            return
        width, height = self.surface.size[0], self._viewport_height
        context = PageRenderContext(
            self.theme, self.surface.measure_text_width, width, height, self.hovered, self.notice, self.texts
        )
        header = self.page.draw_header(context)
        body, self._body_height = self.page.draw_body(context)
        for name, display_list in (("header", header), ("body", body)):
            self.clickable_areas[name] = display_list.clickable_areas
            outlines = [
                _make_focus_outline(area, self.theme)
                for area in display_list.clickable_areas
                if area.target == self._focused
            ]
            self.surface.paint_panel(name, display_list._replace(shapes=(*display_list.shapes, *outlines)))
        self.scroll(0)  # The body may have become shorter.
        self._report_change()

    @property
    def _viewport_height(self) -> float:
        """The visible height of the page body."""
        return self.surface.size[1] - HEADER_HEIGHT

    def _lay_out_panels(self) -> None:
        width, height = self.surface.size
        self.surface.place_panel("header", Box(0, 0, width, HEADER_HEIGHT), self.theme.window)
        self.surface.place_panel("body", Box(0, HEADER_HEIGHT, width, height), self.theme.window)
        self.draw()

    # Pointer and keys

    def _on_input(self, event: InputEvent) -> None:
        match event:
            case Resized():
                self._lay_out_panels()
            case KeyPressed():
                self._on_key_press(event)
            case PointerMoved(panel, x, y):
                self._set_hovered_element(panel, self.clickable_element_at(panel, x, y))
            case PointerPressed(is_double=True):
                pass  # The first click has acted, and may have changed what is under the pointer.
            case PointerPressed(panel, x, y, "left") if target := self.clickable_element_at(panel, x, y):
                self.activate_element(target)
            case Scrolled(_, notches_up):
                self.scroll(-WHEEL_SCROLL_PIXELS * notches_up)

    def clickable_element_at(self, name: str, x: float, y: float) -> ClickTarget | None:
        """Return the element at a position in the visible part of the "header" or "body" panel, or None."""
        y += self.scroll_top if name == "body" else 0.0
        return next((area.target for area in self.clickable_areas[name] if area.region.contains(x, y)), None)

    def _set_hovered_element(self, name: str, target: ClickTarget | None) -> None:
        if target != self.hovered:
            self.hovered, self._focused = target, None
            self.surface.set_cursor(name, is_hand=target is not None)
            self.draw()

    def activate_element(self, target: ClickTarget) -> None:
        """Pass a click or key press on the element `target` to the page, after clearing any error, and redraw."""
        self.notice = ""
        self.page.handle_click_or_key(target)
        self.draw()

    def _on_key_press(self, event: KeyPressed) -> None:
        handlers: dict[str, Callable[[], None]] = {
            "Next": lambda: self.scroll(self._viewport_height * PAGE_KEY_SCROLL_FRACTION),
            "Prior": lambda: self.scroll(-self._viewport_height * PAGE_KEY_SCROLL_FRACTION),
            "Home": lambda: self.scroll(-self._body_height),
            "End": lambda: self.scroll(self._body_height),
            "d": self.toggle_theme,
            "Escape": lambda: self.activate_element(("key", "Escape")),
        }
        name, character = event.key, CHARACTER_BY_KEY_NAME.get(event.key, event.character)
        if self.page.accepts_text and (name == "BackSpace" or event.character):
            self.hovered, self._focused, self.scroll_top = None, None, 0.0
            self.activate_element(("key", character))
        elif name in handlers:
            handlers[name]()
        elif name == "Tab":
            self.cycle_focus(-1 if event.shift else 1)
        elif name in ARROW_KEY_DIRECTIONS:
            self.move_focus(*ARROW_KEY_DIRECTIONS[name])
        elif name in ("Return", "KP_Enter", " ") and self.hovered is not None:
            self.activate_element(self.hovered)
        elif character:
            self.activate_element(("key", character.lower()))

    def scroll(self, by: float) -> None:
        """Scroll the page body down by `by` logical pixels, or up if `by` is negative."""
        self.scroll_top = max(0.0, min(self.scroll_top + by, self._body_height - self._viewport_height))
        self.surface.scroll_panel("body", self.scroll_top)

    def cycle_focus(self, by: int) -> None:
        """Move the keyboard focus to the next (`by=1`) or previous (`by=-1`) element, wrapping around."""
        targets = [area.target for name in ("header", "body") for area in self.clickable_areas[name]]
        if targets:
            index = targets.index(self.hovered) + by if self.hovered in targets else (0 if by > 0 else -1)
            self._set_focus(targets[index % len(targets)])

    def move_focus(self, across: int, down: int) -> None:
        """Move the keyboard focus to the nearest element in the given direction."""
        centres = {
            area.target: self._clickable_area_centre(name, area)
            for name in ("header", "body")
            for area in self.clickable_areas[name]
        }
        if self.hovered not in centres:
            return self.cycle_focus(1)
        x, y = centres[self.hovered]
        distances = {
            target: abs(dx * across + dy * down) + 3 * abs(dx * down + dy * across)
            for target, (px, py) in centres.items()
            if (dx := px - x) * across + (dy := py - y) * down > 1
        }
        if distances:
            self._set_focus(min(distances, key=lambda target: distances[target]))

    def _clickable_area_centre(self, name: str, area: ClickableArea) -> tuple[float, float]:
        """Return the centre of a clickable area in logical pixels from the top of the page, regardless of scrolling."""
        box = area.region
        assert isinstance(box, Box), "a page has no rings"
        top = 0.0 if name == "header" else HEADER_HEIGHT
        return (box.x0 + box.x1) / 2, top + (box.y0 + box.y1) / 2

    def _set_focus(self, target: ClickTarget) -> None:
        """Give `target` the keyboard focus and scroll it into view."""
        self.hovered = self._focused = target
        self.draw()
        for area in self.clickable_areas["body"]:
            if area.target == target and isinstance(area.region, Box):
                top, height = self.scroll_top, self._viewport_height
                if not top <= area.region.y0 <= area.region.y1 <= top + height:
                    self.scroll(
                        area.region.y0 - 20 - top if area.region.y0 < top else area.region.y1 + 20 - top - height
                    )


def _make_focus_outline(area: ClickableArea, theme: Theme) -> Line:
    assert isinstance(area.region, Box), "a page has no rings"
    x0, y0, x1, y1 = area.region
    corners = ((x0, y0), (x1, y0), (x1, y1), (x0, y1), (x0, y0))
    return Line("reached", corners, theme.ink, 2, layer=ZOrder.TOP)
