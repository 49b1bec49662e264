"""The panels of the main window. Each has a `draw` function that turns the cluster's state into shapes.

Nothing here uses tkinter, so panels can be tested and exported without a display. Start with render_context.py, then
read the five panels: header.py, cluster_panel.py, log_panel.py, tabs.py and timeline.py (history_tree.py in a
playground, the interactive simulator). simple_view.py decides what the simple view leaves out, and draws the summary
that replaces the tabs there, with a hint from hints.py and above queue_panel.py. The other modules draw tabs, popups
and details of those panels; glyphs.py and buttons.py are shared, and client_requests.py and lesson_focus.py find what a
simulation's script adds to them. Before Raft is introduced, a lesson draws lesson_queues.py and lesson_logs.py.
"""

from collections.abc import Callable, Mapping
from dataclasses import replace

from glassraft.gui.drawing.shapes import DisplayList, Rect, ZOrder
from glassraft.gui.scene import (
    cluster_panel,
    header,
    history_tree,
    lesson_logs,
    lesson_queues,
    log_panel,
    queue_panel,
    tabs,
    timeline,
)
from glassraft.gui.scene.render_context import RenderContext


def _draw_timeline_or_history_tree(context: RenderContext) -> DisplayList:
    return (
        timeline.draw(context)
        if context.playground_step is None
        else history_tree.draw(context, context.playground_step)
    )


DRAW_FUNCTIONS_BY_PANEL: Mapping[str, Callable[[RenderContext], DisplayList]] = {
    "header": header.draw,
    "cluster": cluster_panel.draw,
    "logs": log_panel.draw,
    "tabs": tabs.draw,
    "time": _draw_timeline_or_history_tree,
}
_LESSON_PICTURE_FUNCTIONS_BY_PANEL = {"cluster": lesson_queues.draw, "logs": lesson_logs.draw}


def draw_panel(name: str, context: RenderContext) -> DisplayList:
    """Draw the named panel of the window, and add a background and border unless it is the header."""
    if skips := context.latest_cluster_model.term_colours.skips:
        context = replace(context, theme=replace(context.theme, palette_skips=skips))
    draw = queue_panel.draw if name == "queue" else DRAW_FUNCTIONS_BY_PANEL[name]  # Only the simple view has a queue.
    if context.lesson_picture:
        draw = _LESSON_PICTURE_FUNCTIONS_BY_PANEL.get(name, draw)
    content, theme = draw(context), context.theme
    if name == "header":
        return content
    size = context.width, context.height
    frame = Rect("frame", 0, 0, *size, theme.panel, theme.border, 1, 5, theme.window, ZOrder.BACKGROUND)
    return DisplayList((frame, *content.shapes), content.clickable_areas)


__all__ = ["DRAW_FUNCTIONS_BY_PANEL", "RenderContext", "draw_panel"]
