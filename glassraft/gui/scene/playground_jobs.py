"""The Jobs tab of a playground: the jobs submitted up to the displayed step, and the responses to them."""

from collections.abc import Iterator
from typing import TYPE_CHECKING, NamedTuple

from glassraft.gui.drawing.shapes import Shape, Text
from glassraft.gui.scene.context import RenderContext

if TYPE_CHECKING:
    from glassraft.playground.history_tree import Step

ROW = 22.0


class Asked(NamedTuple):
    """A job submitted in a playground, the node that received it, and a description of the response."""

    job: str
    node: str
    heard: str


def asked(here: "Step") -> list[Asked]:
    """Return the jobs submitted on the path to a playground step, oldest first."""
    found: list[Asked] = []
    for step in here.path:
        for line in step.line.splitlines():
            word, *rest = line.split()
            if word == "propose" and not step.problem:
                found += [Asked(job, rest[0], "its client waits for an answer") for job in rest[1:]]
        for told in step.told:
            found = [_answered(each, told) for each in found]
    return found


def _answered(each: Asked, told: str) -> Asked:
    if told.startswith(f"{each.node} answers {each.job}"):
        more = told.removeprefix(f"{each.node} answers {each.job}").lstrip(":, ")
        return each._replace(
            heard=f"its client heard: {more}" if more else "its client heard that it is committed"
        )
    if told.startswith(f"{each.node} leaves {each.job} in doubt"):
        return each._replace(heard="its client heard that it may be lost, and may submit it again")
    return each


def shapes(context: RenderContext, top: float) -> Iterator[Shape]:
    """Draw as many of the newest submissions as fit below `top`."""
    if context.here is None:
        return
    rows = asked(context.here)[::-1][: max(1, int((context.height - top) / ROW))]
    if not rows:
        yield Text(
            "clients empty", 16, top + 18, "nobody has submitted a job yet", context.theme.muted, "body"
        )
    for row, each in enumerate(rows):
        y = top + ROW / 2 + row * ROW
        yield Text(f"client {row}", 16, y, f"{each.job} to {each.node}", context.theme.ink, "mono")
        room = context.width - 140
        yield Text(f"client {row} heard", 124, y, each.heard, context.theme.ink, "body", max_width=room)
