"""The Script tab of a playground: the commands that led to the displayed step, and those that followed it."""

from typing import TYPE_CHECKING

from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import DisplayList, Rect, Shape, Spot, Text
from glassraft.gui.scene.context import RenderContext

if TYPE_CHECKING:
    from glassraft.playground.history_tree import Step

ROW = 22.0
TOP = 46.0


def picture(context: RenderContext) -> DisplayList:
    """Draw one clickable row per step. Later steps are faint, and a skipped step shows the reason."""
    here, theme = context.here, context.theme
    if here is None:
        return DisplayList(())
    done = set(here.path)
    shapes: list[Shape] = []
    spots: list[Spot] = []
    for row, step in enumerate(_in_sight(here, _fits(context), context.view.story_back)):
        top, key = TOP + row * ROW, f"line {row}"
        if step is here:
            box = Box(8, top, context.width - 8, top + ROW)
            shapes.append(Rect(f"{key} here", *box, theme.halo, radius=4))
        words = step.line.replace("\n", "; ")
        if step.problem:
            words += f"  # skipped: {step.problem}"
        colour = theme.ink if step in done and not step.problem else theme.faint
        words = context.fit(words, "mono", context.width - 32)
        shapes.append(Text(key, 16, top + ROW / 2, words, colour, "mono"))
        spots.append(Spot(("step", step.serial), Box(0, top, context.width, top + ROW)))
    return DisplayList(tuple(shapes), tuple(spots))


def most_back(context: RenderContext) -> int:
    """Return the number of rows by which the script can be scrolled back."""
    return 0 if context.here is None else max(0, len(context.here.path) - 1 - 2 * _fits(context) // 3)


def _fits(context: RenderContext) -> int:
    return max(1, int((context.height - TOP - 4) / ROW))


def _in_sight(here: "Step", fits: int, back: int) -> "list[Step]":
    """Return up to `max_rows` steps, with `current` two thirds of the way down before scrolling back by `scroll`."""
    steps = [*here.path, *_later(here)]
    at = steps.index(here) - back
    first = max(0, min(at - 2 * fits // 3, len(steps) - fits))
    return steps[first : first + fits]


def _later(here: "Step") -> "list[Step]":
    found = []
    while here.after:
        here = here.after[-1]
        found.append(here)
    return found
