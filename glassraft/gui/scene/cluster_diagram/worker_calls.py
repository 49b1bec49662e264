"""The claims, renewals and reports that travel between a worker's tile and the leader.

The events reveal a request only when its entry is applied, so each is drawn just afterwards. A claim carries the job to
the worker, and a report or a renewal travels to the leader. A rejected request travels there and back.
"""

from collections.abc import Iterator, Sequence
from typing import Final

from glassraft.gui.drawing.layout import NodeRingLayout
from glassraft.gui.drawing.routes import find_point_on_route, find_route
from glassraft.gui.drawing.shapes import Circle, Line, Point, Rect, Shape, Text, ZOrder
from glassraft.gui.model.workers import Call, CallKind
from glassraft.gui.narration.worker_text import word_call
from glassraft.gui.scene.cluster_diagram.worker_tiles import Tile
from glassraft.gui.scene.render_context import RenderContext

TRAVEL_TIME_S: Final = 1.0
DURATION_BY_KIND_S: Final[dict[CallKind, float]] = {
    "claim": TRAVEL_TIME_S,
    "report": TRAVEL_TIME_S,
    "renewal": TRAVEL_TIME_S,
    "rejected": 3 * TRAVEL_TIME_S,
}
"""A rejection takes twice as long for its way back, so that it can be read."""

STEADY_LINE_S: Final = 3.0
"""Seconds after its last claim for which a busy worker keeps its line to the leader."""
LABEL_HALF_HEIGHT: Final = 10.0


def draw(context: RenderContext, ring: NodeRingLayout, tiles: Sequence[Tile]) -> Iterator[Shape]:
    for number, tile in enumerate(tiles):
        key = f"worker {number} call"
        if context.playground_step is not None and not context.is_simulation_running:
            yield from _draw_call_of_step(context, ring, key, tile)
        else:
            yield from _draw_moving_calls(context, ring, key, tile)


def _draw_call_of_step(context: RenderContext, ring: NodeRingLayout, key: str, tile: Tile) -> Iterator[Shape]:
    """Draw the line of a worker's last request in the displayed step of a playground that does not run."""
    calls = [each for each in tile.worker.calls.values() if _is_in_displayed_step(context, each)]
    call = max(calls, key=lambda each: (each.log_index, each.kind == "rejected"), default=None)
    if call is not None and call.node in ring.centres:
        yield _draw_line(context, key, _find_route(ring, tile, call), is_rejected=call.kind == "rejected")


def _draw_moving_calls(context: RenderContext, ring: NodeRingLayout, key: str, tile: Tile) -> Iterator[Shape]:
    """Draw the requests that are in flight. If there are too many to follow, draw only rejections and the line."""
    is_crowded = context.model.now < context.model.rounds.crowded_until and context.playground_step is None
    line: Line | None = None
    for kind, call in tile.worker.calls.items():
        if call.node not in ring.centres:
            continue
        if is_crowded and kind != "rejected":
            if kind == "claim" and line is None and context.model.now < call.at + STEADY_LINE_S:
                line = _draw_line(context, key, _find_route(ring, tile, call), is_rejected=False)
        elif (age_s := _find_age_s(context, tile, call)) < DURATION_BY_KIND_S[kind]:
            route = _find_route(ring, tile, call)
            yield from _draw_message(context, ring, f"{key} {kind}", route, call, age_s / TRAVEL_TIME_S)
            if kind == "rejected" or (kind != "renewal" and line is None):
                line = _draw_line(context, key, route, is_rejected=kind == "rejected")
    if line is not None:
        yield line


def _is_in_displayed_step(context: RenderContext, call: Call) -> bool:
    step = context.playground_step
    return step is not None and bool(step.events) and call.at >= step.events[0].ts


def _find_age_s(context: RenderContext, tile: Tile, call: Call) -> float:
    """Return a request's age. While the window follows a cluster, whose clock it may slow down, that is screen time."""
    age_s = context.model.now - call.at
    if not context.is_simulation_running and not (context.features.is_live and context.shows_latest_state):
        return age_s
    is_new = age_s < TRAVEL_TIME_S or _is_in_displayed_step(context, call)
    key = tile.worker.name, call.kind, call.log_index, call.at
    return context.view.seconds_since_first_drawn(key, context.animation_time, is_new=is_new)


def _find_route(ring: NodeRingLayout, tile: Tile, call: Call) -> tuple[Point, ...]:
    return find_route(ring, (round((tile.box.x0 + tile.box.x1) / 2), tile.box.y0), call.node)


def _draw_line(context: RenderContext, key: str, route: tuple[Point, ...], *, is_rejected: bool) -> Line:
    return Line(f"{key} line", route, context.theme.warning if is_rejected else context.theme.muted, 1.5, (2, 4))


def _draw_message(
    context: RenderContext, ring: NodeRingLayout, key: str, route: Sequence[Point], call: Call, progress: float
) -> Iterator[Shape]:
    """Draw a request that has been in flight for `progress` times the duration of a trip."""
    theme = context.theme
    is_returning = call.kind == "rejected" and progress >= 1
    position = 1 - (progress - 1) / 2 if is_returning else 1 - progress if call.kind == "claim" else progress
    x, y = find_point_on_route(route, max(0.0, min(1.0, position)), ring.timer_arc_radius + LABEL_HALF_HEIGHT)
    if call.kind == "renewal":
        yield Circle(key, x, y, 3, theme.success, layer=ZOrder.MASKS)
        return
    text = "rejected" if is_returning else f"job {call.job_name}" if call.kind == "rejected" else word_call(call)
    fill, ink = (theme.warning, theme.panel) if is_returning else (theme.button, theme.button_text)
    half_width = round(context.measure(text, "strong") / 2) + 7
    x = round(max(half_width + 2, min(context.width - half_width - 2, x)))
    y = round(min(y, route[0][1] - LABEL_HALF_HEIGHT))
    box = x - half_width, y - LABEL_HALF_HEIGHT, x + half_width, y + LABEL_HALF_HEIGHT
    yield Rect(key, *box, fill, radius=5, layer=ZOrder.MESSAGES)
    yield Text(f"{key} text", x, y, text, ink, "strong", "center", layer=ZOrder.MESSAGE_TEXT)
