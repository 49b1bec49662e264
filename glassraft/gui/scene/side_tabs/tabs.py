"""The tabbed panel, which shows the event list, jobs, messages, a node, the rules, a lesson or a script."""

from collections.abc import Callable, Mapping, Sequence

from glassraft.gui.drawing.layout import NARROW_PANEL_WIDTH, Box
from glassraft.gui.drawing.shapes import ClickableArea, DisplayList, Line, Rect, Shape, Text, ZOrder
from glassraft.gui.scene.lessons import lesson
from glassraft.gui.scene.render_context import RenderContext
from glassraft.gui.scene.side_tabs import (
    event_list,
    jobs_tab,
    node_details,
    raft_rules_tab,
    scenario_script_tab,
    spacetime_diagram,
)
from glassraft.gui.scene.simple import simple_view

DRAW_FUNCTIONS_BY_TAB: Mapping[str, Callable[[RenderContext], DisplayList]] = {
    "lesson": lesson.draw,
    "story": event_list.draw,
    "jobs": jobs_tab.draw,
    "messages": spacetime_diagram.draw,
    "node": node_details.draw,
    "rules": raft_rules_tab.draw,
    "script": scenario_script_tab.draw,
}

TAB_BAR_BOTTOM_Y = 38.5
MAX_TAB_GAP = 20.0
MIN_TAB_GAP = 10.0
"""Minimum gap in pixels between tab labels. If there is less space, the longest label is shortened."""

PRESS_END_KEY_HINT_TEXTS = ("press End for the latest", "End ↓")
"""Texts that say how to return to the end of a scrolled list, longest first. The first that fits is shown."""


def draw(context: RenderContext) -> DisplayList:
    """Draw the tab bar and the content of the selected tab. The simple view has only a lesson's text or a summary."""
    if not context.shows("details"):
        return simple_view.draw(context) if context.lesson_runner is None else lesson.draw(context)
    theme = context.theme
    shapes: list[Shape] = [
        Line("tabs rule", ((1, TAB_BAR_BOTTOM_Y), (context.width - 1, TAB_BAR_BOTTOM_Y)), theme.border)
    ]
    areas: list[ClickableArea] = []
    tabs, selected = context.view.tabs, context.view.tab
    if context.view.lesson_text_placement == "beside panels":
        tabs, selected = [tab for tab in tabs if tab[0] != "lesson"], "story" if selected == "lesson" else selected
    widths, gap = _layout_tabs(context, tabs)
    if gap < MIN_TAB_GAP or context.runs_student_code:
        tabs = [(name, "What happened" if name == "story" else label) for name, label in tabs]
        widths, gap = _layout_tabs(context, tabs)
    if gap < MIN_TAB_GAP and context.width < NARROW_PANEL_WIDTH:
        tabs = [(name, "Events" if name == "story" else label) for name, label in tabs]
        widths, gap = _layout_tabs(context, tabs)
    x = 15.0
    for (name, label), width in zip(tabs, widths, strict=True):
        is_selected = selected == name
        is_hovered = context.view.hovered == ("tab", name)
        colour = theme.ink if is_selected or is_hovered else theme.muted
        font = "panel" if is_selected else "label"
        shapes.append(Text(f"tab {name}", x + width / 2, 21, label, colour, font, "center"))
        if is_selected:
            shapes.append(Rect("tab bar", x, 36, x + width, 38, fill=theme.ink, layer=ZOrder.TOP))
        areas.append(ClickableArea(("tab", name), Box(x - gap / 2, 4, x + width + gap / 2, 38)))
        x += width + gap
    if context.view.event_list_scroll and selected in ("story", "script") and not context.is_touch:
        available = context.width - 17 - x
        hint = next((label for label in PRESS_END_KEY_HINT_TEXTS if context.measure(label, "label") <= available), "")
        shapes.append(Text("story back", context.width - 17, 20, hint, theme.muted, "label", "e"))
    body = DRAW_FUNCTIONS_BY_TAB[selected](context)
    return DisplayList((*shapes, *body.shapes), (*areas, *body.clickable_areas))


def _layout_tabs(context: RenderContext, tabs: Sequence[tuple[str, str]]) -> tuple[Sequence[float], float]:
    """Return the tab widths and the gap between tabs. Widths allow for bold text, so that selecting moves no tab."""
    widths = [context.measure(label, "panel") for _, label in tabs]
    return widths, min(MAX_TAB_GAP, (context.width - 30 - sum(widths)) / max(1, len(widths) - 1))
