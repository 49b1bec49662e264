"""The panels of the main window. Each has a `draw` function from a `RenderContext` to a `DisplayList`.

Nothing here uses tkinter, so scenes can be tested and exported without a display. Start with context.py, then
read the five panels: header.py, cluster.py, logs.py, tabs.py and timeline.py (history_tree.py in a playground).
The other modules draw parts of those panels and popups; glyphs.py and buttons.py are shared.
"""

from collections.abc import Callable, Mapping

from glassraft.gui.drawing.shapes import DisplayList, Layer, Rect
from glassraft.gui.scene import cluster, header, history_tree, logs, tabs, timeline
from glassraft.gui.scene.context import RenderContext


def _time(context: RenderContext) -> DisplayList:
    """Draw the timeline or, in a playground, the tree of runs."""
    return timeline.picture(context) if context.here is None else history_tree.picture(context, context.here)


PANELS: Mapping[str, Callable[[RenderContext], DisplayList]] = {
    "header": header.picture,
    "cluster": cluster.picture,
    "logs": logs.picture,
    "tabs": tabs.picture,
    "time": _time,
}
"""The function that draws each panel, by its name in `layout.PANEL_NAMES`."""


def framed(name: str, context: RenderContext) -> DisplayList:
    """Draw the named panel with its background and border. The header has neither."""
    picture, theme = PANELS[name](context), context.theme
    if name == "header":
        return picture
    size = context.width, context.height
    frame = Rect("frame", 0, 0, *size, theme.panel, theme.border, 1, 5, theme.window, Layer.GROUND)
    return DisplayList((frame, *picture.shapes), picture.spots)


__all__ = ["PANELS", "RenderContext", "framed"]
