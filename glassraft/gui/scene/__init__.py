"""The panels of the main window. Each has a `draw` function that turns the cluster's state into shapes.

Nothing here uses tkinter, so panels can be tested and exported without a display. Start with render_context.py, the
input of every panel, and header.py, which draws the top bar. The other panels are grouped by subject:

    cluster_diagram/   the nodes, their links, their messages, their clients and the workers
    log_grid/          the nodes' logs
    side_tabs/         the tabs of the detailed view
    simple/            the summary, the hint and the queue of the simple view
    lessons/           a lesson's text and pictures
    history/           the timeline, and a playground's history tree
    overlays/          popups, and the lab's verdict

Several panels share glyphs.py, buttons.py and client_requests.py.
"""

from collections.abc import Callable, Mapping
from dataclasses import replace

from glassraft.gui.drawing.shapes import DisplayList, Rect, ZOrder
from glassraft.gui.scene import header
from glassraft.gui.scene.cluster_diagram import cluster_panel
from glassraft.gui.scene.history import history_tree, timeline
from glassraft.gui.scene.lessons import lesson_logs, lesson_queues
from glassraft.gui.scene.log_grid import log_panel
from glassraft.gui.scene.render_context import RenderContext
from glassraft.gui.scene.side_tabs import tabs
from glassraft.gui.scene.simple import queue_panel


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
