"""The panels of a cluster window: their layout, painting and click detection, and the menus and overlays on top."""

from collections.abc import Callable, Iterator, Sequence
from typing import Final

from glassraft.events.records import Verdict
from glassraft.gui.drawing import layout
from glassraft.gui.drawing.layout import Annulus, Box
from glassraft.gui.drawing.popups import POPUP_GAP_PX, expand_box, untruncated_text_at
from glassraft.gui.drawing.shapes import ClickableArea, DisplayList
from glassraft.gui.drawing.theme import Theme
from glassraft.gui.narration.explanation_popup_text import ExplanationCard
from glassraft.gui.scene import RenderContext, draw_panel
from glassraft.gui.scene.overlays import events_card, explanation_card, verdict_banner
from glassraft.gui.surface import MenuItem, PointerEvent, PointerPressed, Surface
from glassraft.gui.view_state import ClickTarget

REPAINT_INTERVAL_BY_PANEL_S = {"header": 0.2, "logs": 0.1, "tabs": 0.1, "queue": 0.0, "time": 1 / 30, "cluster": 0.0}
"""Minimum seconds between repaints of each panel, unless a redraw is requested."""

QUIET_REPAINT_INTERVAL_BY_PANEL_S = dict.fromkeys(REPAINT_INTERVAL_BY_PANEL_S, 0.5) | {"time": 0.15, "cluster": 0.0}
"""The same while a cluster only exchanges heartbeats."""

RenderContextFactory = Callable[[Box], RenderContext]

LayoutFunction = Callable[[float, float, int], dict[str, Box]]
"""A function that computes the box of each panel from the window's width, its height and the number of nodes."""

OVERLAY_PANEL: Final = "overlay"

MENU_MARGINS: Final = 70.0
"""The approximate width of a menu beyond that of its labels: its padding, its shortcuts and the gap next to it."""


class WindowPanels:
    """The panels and the overlay of one window."""

    def __init__(self, surface: Surface, theme: Theme) -> None:
        self.compute_layout: LayoutFunction = layout.layout_panels
        self.simplify_layout: Callable[[dict[str, Box], int, float], dict[str, Box]] | None = None
        """In the simple view, a function that rearranges the panels for a number of nodes and the window's width."""
        self.boxes: dict[str, Box] = {}
        self.display_lists: dict[str, DisplayList] = {}
        """The current content of each panel."""
        self.clickable_areas: dict[str, tuple[ClickableArea, ...]] = {}
        self.drawn_at: dict[str, float] = {}
        self.overlay: Box | None = None
        """The position of the overlay in the window, or None if it is closed."""
        self.card: ExplanationCard | None = None
        """The explanatory pop-up that the overlay shows, or None if the overlay is closed or shows something else."""
        self.events_card: events_card.EventsCard | None = None
        """The list of all events, if the overlay shows it."""
        self._surface, self._theme = surface, theme
        self._overlay_anchor: Box | None = None
        self._tooltip = ""

    def set_theme(self, theme: Theme) -> None:
        """Use `theme` from the next call of `lay_out`, and close the overlay, which has the old colours."""
        self._theme = theme
        self.close_overlay()

    def lay_out(self, node_count: int, verdict: Verdict | None = None) -> None:
        """Position the panels on the surface, with space for `node_count` nodes."""
        size = self._surface.size
        banner_height = verdict_banner.measure_height(verdict, *size, self._surface.measure_text_width)
        boxes = self.compute_layout(*size, node_count)
        if self.simplify_layout is not None:
            boxes = self.simplify_layout(boxes, node_count, size[0])
        before, self.boxes = self.boxes, layout.extend_header(boxes, banner_height)
        for name in before.keys() - self.boxes.keys():
            self._remove_panel(name)
        if before.keys() != self.boxes.keys():
            self.close_overlay()  # A new panel would cover it.
        for name, box in self.boxes.items():
            self._surface.place_panel(name, box, self._theme.window)
        if self.overlay is not None:
            self._place_overlay(self.overlay.width, self.overlay.height, self._overlay_anchor)
            self._paint_panel(OVERLAY_PANEL, self.display_lists[OVERLAY_PANEL])
        self.request_redraw()

    def request_redraw(self, *names: str) -> None:
        """Mark the named panels, or all panels, for repainting in the next frame."""
        for name in names or layout.PANEL_NAMES:
            self.drawn_at.pop(name, None)

    def paint(
        self, now: float, context: RenderContextFactory, *, is_animating: bool, is_quiet: bool = False
    ) -> Iterator[None]:
        """Paint the due panels, yielding in between. Unless animating, only the header and changed panels are due."""
        drawn: dict[str, DisplayList] = {}  # All are drawn before the first yield, so that they show the same moment.
        intervals_s = QUIET_REPAINT_INTERVAL_BY_PANEL_S if is_quiet else REPAINT_INTERVAL_BY_PANEL_S
        for name in layout.PANEL_NAMES:
            last = self.drawn_at.get(name)
            is_wanted = is_animating or name == "header"
            is_due = last is None or (is_wanted and now - last >= intervals_s[name])
            if not is_due or name not in self.boxes:
                continue
            self.drawn_at[name] = now
            drawn[name] = draw_panel(name, context(self.boxes[name]))
        for name, display_list in drawn.items():
            yield
            if name in self.boxes:  # The layout may have changed in the meantime.
                self._paint_panel(name, display_list)

    def _paint_panel(self, name: str, display_list: DisplayList) -> None:
        self.display_lists[name], self.clickable_areas[name] = display_list, display_list.clickable_areas
        self._surface.paint_panel(name, display_list)

    def _remove_panel(self, name: str) -> None:
        self._surface.remove_panel(name)
        self.display_lists.pop(name, None)
        self.clickable_areas.pop(name, None)

    def clickable_element_at(self, pointer: PointerEvent) -> ClickTarget | None:
        """Return the element under the pointer, or None."""
        areas = self.clickable_areas.get(pointer.panel, ())
        if isinstance(pointer, PointerPressed) and pointer.button == "right":  # It is meant for the link underneath.
            areas = tuple(area for area in areas if area.target[0] != "flight")
        return next((area.target for area in areas if area.region.contains(pointer.x, pointer.y)), None)

    # Tooltips, menus and overlays

    def update_tooltip(self, pointer: PointerEvent) -> None:
        """Show a tooltip with the full text if the pointer is over a truncated text, and hide it otherwise."""
        shown = self.display_lists.get(pointer.panel, DisplayList(()))
        text = untruncated_text_at(shown, pointer.x, pointer.y, self._surface.measure_text_width)
        if not text:
            return self.hide_tooltip(pointer.panel)
        self._tooltip = text
        self._surface.show_tooltip(text, pointer.panel, pointer.x, pointer.y)

    def hide_tooltip(self, name: str) -> None:
        if self._tooltip:
            self._tooltip = ""
            self._surface.show_tooltip("", name, 0, 0)

    def open_menu(self, items: Sequence[MenuItem], pointer: PointerEvent, *, at_pointer: bool = False) -> None:
        """Open a menu next to the element that was clicked, or next to the pointer if that is not rectangular.

        The menu opens to the right, unless it would then cover the next panel.
        """
        target = self.clickable_element_at(pointer)
        region = next(area.region for area in self.clickable_areas[pointer.panel] if area.target == target)
        if at_pointer or not isinstance(region, Box):
            region = Box(pointer.x, pointer.y, pointer.x, pointer.y)
        beside = region
        width = MENU_MARGINS + max((self._surface.measure_text_width(item.label, "body") for item in items), default=0)
        if beside.x1 + width > self.boxes[pointer.panel].width and beside.x0 > width:
            beside = beside._replace(x0=beside.x0 - width, x1=beside.x0 - width)
        self._surface.show_menu(items, pointer.panel, beside)

    def open_menu_below(self, items: Sequence[MenuItem], pointer: PointerEvent) -> None:
        """Open a menu below the button that was clicked, so that it covers none of its neighbours."""
        button = next(
            area for area in self.clickable_areas[pointer.panel] if area.region.contains(pointer.x, pointer.y)
        )
        x, _, _, bottom = _bounding_box(button)
        y = bottom + 2 * POPUP_GAP_PX
        self._surface.show_menu(items, pointer.panel, Box(x - POPUP_GAP_PX, y, x - POPUP_GAP_PX, y))

    @property
    def max_overlay_width(self) -> float:
        return self._surface.size[0] - layout.WINDOW_MARGIN

    def open_overlay(
        self, width: float, height: float, draw: Callable[[Box], DisplayList], beside: Box | None = None
    ) -> None:
        """Show an overlay of the given size until the user clicks it: next to `beside`, or else in the centre."""
        self.close_overlay()
        self._place_overlay(width, height, beside)
        self._paint_panel(OVERLAY_PANEL, draw(Box(0, 0, width, height)))

    def _place_overlay(self, width: float, height: float, beside: Box | None = None) -> None:
        window_width, window_height = self._surface.size
        if beside is None:
            left, top = max(0.0, window_width - width) / 2, max(0.0, window_height - height) / 2
        else:
            bottom = max(window_height, *(box.y1 for box in self.boxes.values()))  # One column of panels is taller.
            left, top = layout.position_popup(
                expand_box(beside, POPUP_GAP_PX), width, height, Box(0, 0, window_width, bottom)
            )
        self._overlay_anchor = beside
        self._set_overlay_box(Box(left, top, left + width, top + height))

    def _set_overlay_box(self, box: Box) -> None:
        self.overlay = box
        self._surface.place_panel(OVERLAY_PANEL, box, self._theme.panel, self._theme.faint)

    def open_events_card(self, context: RenderContextFactory) -> None:
        """Cover the summary with the list of all events. A long list extends downwards, and only then upwards."""
        self.close_overlay()
        panel = self.boxes["tabs"]
        bottom = max(box.y1 for box in self.boxes.values())
        min_top = min(panel.y0, self.boxes["cluster"].y0)
        max_height = min(bottom - min_top, self._surface.size[1] - layout.WINDOW_MARGIN)
        card = self.events_card = events_card.fit_card(context(panel), max_height)
        # If possible, the card ends where a panel of its column ends, so that it cuts through no text.
        heights = [box.y1 - panel.y0 for box in self.boxes.values() if (box.x0, box.x1) == (panel.x0, panel.x1)]
        if self.boxes["cluster"].x1 > panel.x0:  # In the same column, extra height would hide the cluster.
            heights = [panel.height]
        height = min((each for each in heights if card.height <= each <= max_height), default=card.height)
        top = min(panel.y0, bottom - height)
        box = Box(panel.x0, top, panel.x1, top + height)
        self._set_overlay_box(box)
        self._paint_panel(OVERLAY_PANEL, events_card.draw(context(box), card))

    def open_explanation_popup(
        self, card: ExplanationCard, name: str, target: ClickTarget | None, context: RenderContextFactory
    ) -> None:
        """Show an explanatory pop-up next to `target`. A click closes it, and runs the action of any button clicked."""
        labels = [labels for labels, _ in card.buttons]
        width, height = explanation_card.card_size(
            card.answer, card.note, labels, self._surface.measure_text_width, self.max_overlay_width
        )
        self.open_overlay(
            width,
            height,
            lambda box: explanation_card.draw(context(box), card.answer, card.note, labels),
            self._box_to_keep_visible(name, target),
        )
        self.card = card
        self.request_redraw("cluster", "logs")

    def _box_to_keep_visible(self, name: str, subject: ClickTarget | None) -> Box | None:
        """Return the part of the window that a pop-up about an element of a panel must not cover, if any."""
        avoided = [
            _bounding_box(area)
            for area in self.clickable_areas.get(name, ())
            if _must_stay_visible_beside_popup(area.target, subject)
        ]
        if not avoided:
            return None
        x, y = self.boxes[name].x0, self.boxes[name].y0
        x0s, y0s, x1s, y1s = zip(*avoided, strict=True)
        return Box(x + min(x0s), y + min(y0s), x + max(x1s), y + max(y1s))

    def handle_overlay_click(self, pointer: PointerEvent) -> None:
        """Close the overlay, and run the action of the pop-up's button if one was clicked."""
        target, card = self.clickable_element_at(pointer), self.card
        self.close_overlay()
        match target:
            case ("answer", int(index)) if card is not None:
                _, callback = card.buttons[index]
                callback()

    def close_overlay(self) -> None:
        if self.overlay is not None:
            self._remove_panel(OVERLAY_PANEL)
            self.request_redraw("cluster", "logs")
            self.overlay = self.card = self.events_card = None


def _must_stay_visible_beside_popup(element: ClickTarget, subject: ClickTarget | None) -> bool:
    """Return whether a pop-up about `subject` must leave `element` visible. One about an entry avoids all entries."""
    return element == subject or (subject is not None and subject[0] == element[0] == "cell")


def _bounding_box(area: ClickableArea) -> Box:
    region = area.region
    if isinstance(region, Annulus):
        return expand_box(Box(region.x, region.y, region.x, region.y), region.outer)
    (x0, x1), (y0, y1) = sorted((region.x0, region.x1)), sorted((region.y0, region.y1))
    return Box(x0, y0, x1, y1)
