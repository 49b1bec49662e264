"""The tabbed panel, which shows the event list, jobs, messages, a node, the rules, a lesson or a script."""

from collections.abc import Callable, Mapping, Sequence

from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import DisplayList, Layer, Line, Rect, Shape, Spot, Text
from glassraft.gui.scene import event_list, jobs, lesson, node, rules, script, spacetime
from glassraft.gui.scene.context import RenderContext

BODIES: Mapping[str, Callable[[RenderContext], DisplayList]] = {
    "lesson": lesson.picture,
    "story": event_list.picture,
    "jobs": jobs.picture,
    "messages": spacetime.picture,
    "node": node.picture,
    "rules": rules.picture,
    "script": script.picture,
}
"""The function that draws each tab's content, by tab name."""

RULE = 38.5
GAP = 20.0
LEAST_GAP = 10.0
"""Minimum gap between tab labels. Below it, the longest label is shortened."""

BACK = ("scrolled back: End returns", "End ↓")
"""Hints for a list that is scrolled back, longest first. The first that fits is shown."""


def picture(context: RenderContext) -> DisplayList:
    """Draw the tab bar and the content of the selected tab."""
    theme = context.theme
    shapes: list[Shape] = [Line("tabs rule", ((1, RULE), (context.width - 1, RULE)), theme.border)]
    spots: list[Spot] = []
    tabs = context.view.tabs
    widths, gap = _spread(context, tabs)
    if gap < LEAST_GAP:
        tabs = [(name, words.partition(" and ")[0]) for name, words in tabs]
        widths, gap = _spread(context, tabs)
    x = 15.0
    for (name, words), width in zip(tabs, widths, strict=True):
        chosen = context.view.tab == name
        over = context.view.over == ("tab", name)
        colour = theme.ink if chosen or over else theme.muted
        shapes.append(Text(f"tab {name}", x, 21, words, colour, "panel" if chosen else "label"))
        if chosen:
            shapes.append(Rect("tab bar", x, 36, x + width, 38, fill=theme.ink, layer=Layer.TOP))
        spots.append(Spot(("tab", name), Box(x - gap / 2, 4, x + width + gap / 2, 38)))
        x += width + gap
    if context.view.story_back and context.view.tab in ("story", "script"):
        room = context.width - 17 - x
        back = next((words for words in BACK if context.measure(words, "label") <= room), "")
        shapes.append(Text("story back", context.width - 17, 20, back, theme.muted, "label", "e"))
    body = BODIES[context.view.tab](context)
    return DisplayList((*shapes, *body.shapes), (*spots, *body.spots))


def _spread(context: RenderContext, tabs: Sequence[tuple[str, str]]) -> tuple[Sequence[float], float]:
    """Return the tab widths and the gap between tabs. The widths assume bold text, so selection moves nothing."""
    widths = [context.measure(words, "panel") for _, words in tabs]
    return widths, min(GAP, (context.width - 30 - sum(widths)) / max(1, len(widths) - 1))
