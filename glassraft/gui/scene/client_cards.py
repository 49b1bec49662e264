"""Drawing of a playground's clients and workers: a card with each one's request, and a line to its node."""

from collections.abc import Iterator, Sequence
from typing import Final

from glassraft.gui.drawing.layout import NARROW_PANEL_WIDTH, Box, NodeRingLayout
from glassraft.gui.drawing.shapes import Line, Rect, Shape, Text, ZOrder, wrap_text
from glassraft.gui.scene.client_requests import ClientRequest, find_client_requests
from glassraft.gui.scene.render_context import RenderContext

CARD_TOP_BY_CORNER: Final = (36.0, 62.0)
"""The y of the cards in the top right and top left corners. The left one stays below the "Heal all" button."""
MAX_CARD_WIDTH: Final = 210.0
LINE_HEIGHT: Final = 16.0
MAX_STATUS_LINES: Final = 2


def draw(context: RenderContext, layout: NodeRingLayout) -> Iterator[Shape]:
    """Draw the two clients that were active most recently. A client keeps its corner for as long as both stay."""
    width = min(MAX_CARD_WIDTH, context.width / 2 - layout.timer_arc_radius - 30)
    requests = [request for request in _find_current_requests(context) if request.node in layout.centres]
    for corner, request in enumerate(sorted(requests[-len(CARD_TOP_BY_CORNER) :], key=lambda each: each.client)):
        left = 15.0 if corner else context.width - 15 - width
        yield from _draw_card(context, layout, request, left, CARD_TOP_BY_CORNER[corner], width)


def _find_current_requests(context: RenderContext) -> Sequence[ClientRequest]:
    """Return each client's latest request if it is part of this step or still has no response, oldest first."""
    step, runner = context.playground_step, context.lesson_runner
    if step is None or context.peer_knowledge is not None:
        return ()
    is_before_step = runner is not None and runner.can_learner_still_answer and context.shows_latest_state
    latest: dict[str, ClientRequest] = {}
    for request in find_client_requests(step, runner.current_step.lines if runner and is_before_step else ()):
        latest.pop(request.client, None)
        latest[request.client] = request
    return [each for each in latest.values() if each.last_step in (None, step) or _is_waiting(each)]


def _is_waiting(request: ClientRequest) -> bool:
    return request.is_observed and not request.response


def _describe_status(context: RenderContext, request: ClientRequest) -> str:
    if request.last_step is None:
        return "not sent yet"
    if not context.shows_latest_state and not request.response:  # The response may still come in this step.
        return "…"
    return "no response" if _is_waiting(request) else request.response


def _draw_card(
    context: RenderContext, layout: NodeRingLayout, request: ClientRequest, left: float, top: float, width: float
) -> Iterator[Shape]:
    theme, key, status = context.theme, f"client {request.client}", _describe_status(context, request)
    lines = wrap_text(status, "label", width - 16, context.measure) if status else []
    lines[MAX_STATUS_LINES - 1 :] = [" ".join(lines[MAX_STATUS_LINES - 1 :])] * (len(lines) >= MAX_STATUS_LINES)
    title = f"{request.client} → n{request.node}: {request.description}"
    titles = title.split(": ", 1) if context.width < NARROW_PANEL_WIDTH else [title]
    box = Box(left, top, left + width, top + 10 + LINE_HEIGHT * (len(titles) + len(lines)))
    ends = (((box.x0 + box.x1) / 2, (box.y0 + box.y1) / 2), layout.centres[request.node])
    yield Line(f"{key} link", ends, theme.timer if request.last_step is None else theme.ink, 1.5, (2, 4))
    yield Rect(key, *box, theme.highlight, theme.muted, 1, 5, theme.panel)
    for i, text in enumerate((*titles, *lines)):
        font = "strong" if i < len(titles) else "label"
        y = top + 13 + i * LINE_HEIGHT
        yield Text(f"{key} text {i}", left + 8, y, text, theme.ink, font, max_width=width - 16, layer=ZOrder.TEXT)
