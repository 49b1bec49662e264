"""Badges on the lower rim of a node: the voters of its configuration, or that it has just reset its election timer."""

from collections.abc import Collection, Iterator, Sequence
from typing import Final, NamedTuple

from glassraft.events import records
from glassraft.gui.drawing.layout import Box, NodeRingLayout
from glassraft.gui.drawing.shapes import Rect, Shape, Text, ZOrder
from glassraft.gui.narration.configurations import find_voters_to_show
from glassraft.gui.scene.render_context import RenderContext

PADDING_PX: Final = 4.0
MAX_WIDTH_IN_RADII: Final = 3.4
"""The width of the widest text, in units of the radius of a timer's arc. A wider one could touch its neighbour's."""


class Badge(NamedTuple):
    node: int
    text: str
    font: str
    box: Box


def draw(context: RenderContext, layout: NodeRingLayout) -> Iterator[Shape]:
    theme = context.theme
    for id, text, font, box in place_badges(context, layout):
        x, y = (box.x0 + box.x1) / 2, (box.y0 + box.y1) / 2
        yield Rect(f"n{id} badge", *box, theme.panel, theme.ink, 1, radius=4, layer=ZOrder.MARKS)
        yield Text(f"n{id} badge text", x, y, text, theme.ink, font, "center", layer=ZOrder.TOP)


def place_badges(context: RenderContext, layout: NodeRingLayout) -> Iterator[Badge]:
    views = find_voters_to_show(context.model, is_lesson=context.lesson_runner is not None)
    wordings_by_node = {view.node: view.wordings for view in views}
    wordings_by_node.update(dict.fromkeys(find_reset_timers(context), ("timer reset",)))
    for id, wordings in wordings_by_node.items():
        if context.view.perspective_node in (None, id):  # A node knows only its own configuration and timer.
            yield _place_badge(context, layout, id, wordings)


def find_reset_timers(context: RenderContext) -> Collection[int]:
    """Return the nodes whose election timers the step on display has reset, if the lesson is about that."""
    runner, step, model = context.lesson_runner, context.playground_step, context.model
    if runner is None or step is None or not runner.current_part.marks_timer_resets:
        return ()
    if not runner.has_step_run or runner.is_learner_experimenting or not context.shows_latest_state:
        return ()
    ids = {event.node for event in step.events if isinstance(event, records.Timer)}
    return [id for id in sorted(ids) if model.is_node_running(id) and model.node(id).role != "leader"]


def _place_badge(context: RenderContext, layout: NodeRingLayout, id: int, wordings: Sequence[str]) -> Badge:
    """Choose the longest wording that fits, and place it just above the node's caption."""
    font, height = ("tiny", 12) if layout.needs_small_fonts else ("strong", 18)
    available = MAX_WIDTH_IN_RADII * layout.timer_arc_radius
    text = next((each for each in wordings if context.measure(each, font) <= available), wordings[-1])
    half_width = context.measure(text, font) / 2 + PADDING_PX
    x, y = map(round, layout.centres[id])
    bottom = y + round(layout.timer_arc_radius) + 3
    return Badge(id, text, font, Box(x - half_width, bottom - height, x + half_width, bottom))
