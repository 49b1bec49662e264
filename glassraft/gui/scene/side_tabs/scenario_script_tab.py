"""The Script tab of the interactive simulator: the commands that ran before and after the displayed state."""

from typing import TYPE_CHECKING

from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import ClickableArea, DisplayList, Rect, Shape, Text
from glassraft.gui.scene.render_context import RenderContext

if TYPE_CHECKING:
    from glassraft.playground.history_tree import HistoryStep

ROW_HEIGHT = 22.0
CONTENT_TOP_Y = 46.0


def draw(context: RenderContext) -> DisplayList:
    """Draw one clickable row per simulator command. Later commands are faint, and a skipped one shows the reason."""
    current, theme = context.playground_step, context.theme
    if current is None:
        return DisplayList(())
    done = set(current.path_from_root)
    shapes: list[Shape] = []
    areas: list[ClickableArea] = []
    for row, step in enumerate(_visible_steps(current, _max_visible_rows(context), context.view.event_list_scroll)):
        top, key = CONTENT_TOP_Y + row * ROW_HEIGHT, f"line {row}"
        if step is current:
            box = Box(8, top, context.width - 8, top + ROW_HEIGHT)
            shapes.append(Rect(f"{key} here", *box, theme.highlight, radius=4))
        text = step.line.replace("\n", "; ")
        if step.error:
            text += f"  # skipped: {step.error}"
        colour = theme.ink if step in done and not step.error else theme.faint
        text = context.truncate_text(text, "mono", context.width - 32)
        shapes.append(Text(key, 16, top + ROW_HEIGHT / 2, text, colour, "mono"))
        areas.append(ClickableArea(("step", step.serial), Box(0, top, context.width, top + ROW_HEIGHT)))
    return DisplayList(tuple(shapes), tuple(areas))


def max_scroll_rows(context: RenderContext) -> int:
    return (
        0
        if context.playground_step is None
        else max(0, len(context.playground_step.path_from_root) - 1 - 2 * _max_visible_rows(context) // 3)
    )


def _max_visible_rows(context: RenderContext) -> int:
    return max(1, int((context.height - CONTENT_TOP_Y - 4) / ROW_HEIGHT))


def _visible_steps(current: "HistoryStep", max_rows: int, scroll: int) -> "list[HistoryStep]":
    """Return up to `max_rows` script steps. `current` is two thirds of the way down unless `scroll` moves the list."""
    steps = [*current.path_from_root, *_steps_after_current(current)]
    index = steps.index(current) - scroll
    first = max(0, min(index - 2 * max_rows // 3, len(steps) - max_rows))
    return steps[first : first + max_rows]


def _steps_after_current(current: "HistoryStep") -> "list[HistoryStep]":
    steps = []
    while current.children:
        current = current.children[-1]
        steps.append(current)
    return steps
