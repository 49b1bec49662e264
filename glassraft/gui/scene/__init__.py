"""The scene: what is known and the time, to the shapes of each panel. Pure; no tkinter.

A file a panel; glyphs.py has the figures they share. Each has one function from a `Stage` to a
`Picture`. Next: painters.py, which paints pictures.
"""

from collections.abc import Callable, Mapping

from glassraft.gui.drawing.shapes import DisplayList, Layer, Rect
from glassraft.gui.scene import cluster, header, history_tree, logs, tabs, timeline
from glassraft.gui.scene.context import RenderContext


def _time(context: RenderContext) -> DisplayList:
    """Where time stands still, the runs of a playground."""
    return timeline.picture(context) if context.here is None else history_tree.picture(context, context.here)


PANELS: Mapping[str, Callable[[RenderContext], DisplayList]] = {
    "header": header.picture,
    "cluster": cluster.picture,
    "logs": logs.picture,
    "tabs": tabs.picture,
    "time": _time,
}
"""Each panel's drawing, by the panel's name in layout.PANELS."""


def framed(name: str, context: RenderContext) -> DisplayList:
    """A panel's picture with its frame."""
    picture, theme = PANELS[name](context), context.theme
    if name == "header":
        return picture
    size = context.width, context.height
    frame = Rect("frame", 0, 0, *size, theme.panel, theme.border, 1, 5, theme.window, Layer.GROUND)
    return DisplayList((frame, *picture.shapes), picture.spots)


__all__ = ["PANELS", "RenderContext", "framed"]
