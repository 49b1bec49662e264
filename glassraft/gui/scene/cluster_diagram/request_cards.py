"""The cards of clients and operators in the cluster panel, and the lines on which requests and responses travel."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Final, NamedTuple

from glassraft.gui.drawing.layout import Box, NodeRingLayout
from glassraft.gui.drawing.routes import find_point_on_route, find_route
from glassraft.gui.drawing.shapes import Circle, Line, Rect, Shape, Text, ZOrder, wrap_text
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.model.message_animation import MESSAGE_TRAVEL_TIME_S
from glassraft.gui.model.replication_rounds import REQUESTS_BY_OPERATION
from glassraft.gui.scene.client_requests import ClientRequest, find_client_requests
from glassraft.gui.scene.render_context import RenderContext
from glassraft.narration.statement import Statement

CARD_TOP_BY_CORNER: Final = (36.0, 62.0)
"""The y of the cards in the top right and top left corners. The left one stays below the "Heal all" button."""
MAX_CARD_WIDTH: Final = 210.0
TOP_CAPTION_HALF_WIDTH: Final = 44.0
LINE_HEIGHT: Final = 16.0
MAX_STATUS_LINES: Final = 3

RESPONSE_DISPLAY_S: Final = 3.0
"""Seconds for which a running playground shows a response."""


@dataclass(frozen=True, slots=True)
class ReplayedRequest(Statement):
    """The request for which a leader appends an entry, and the outcome of its response, which is "" before that."""

    node: int
    entry_index: int
    term: int
    operation: str
    job_count: int | None
    outcome: str

    @property
    def client(self) -> str:
        return REQUESTS_BY_OPERATION[self.operation].sender

    @property
    def description(self) -> str:
        jobs = f"{self.job_count:,} jobs" if self.job_count and self.job_count > 1 else "a job"
        return f"{REQUESTS_BY_OPERATION[self.operation].verb} {jobs}"

    @property
    def text(self) -> str:
        if not self.outcome:
            return "no response yet"
        return "response: committed" if self.outcome == "ok" else f"response: {self.outcome}"


class Card(NamedTuple):
    """A client's latest request."""

    request: ClientRequest | ReplayedRequest
    progress_text: str | None = None
    """The words that replace the request's own while it is animated."""
    position: float | None = None
    """The place of a travelling request or response, from 0 at the card to 1 at the node."""
    is_sent: bool = True

    @property
    def text(self) -> str:
        """All the words of the card, on one line."""
        request = self.request
        return f"{request.client} → n{request.node}: {request.description} · {self.progress_text or request.text}"


def draw(context: RenderContext, layout: NodeRingLayout) -> Iterator[Shape]:
    """Draw the two clients that were active most recently. A client keeps its corner for as long as both stay."""
    if context.peer_knowledge is not None:
        return
    margin = 5.0 if layout.is_narrow else 15.0
    clearance = max(layout.timer_arc_radius + margin, TOP_CAPTION_HALF_WIDTH)
    if context.shows("details") and not layout.is_narrow:
        clearance = max(clearance, context.measure("follower · voted n1", "label") / 2)
    width = min(MAX_CARD_WIDTH, context.width / 2 - clearance - margin)
    cards = [card for card in list_cards(context) if card.request.node in layout.centres][-len(CARD_TOP_BY_CORNER) :]
    for corner, card in enumerate(sorted(cards, key=lambda each: each.request.client)):
        left = margin if corner else context.width - margin - width
        yield from _draw_card(context, layout, card, left, CARD_TOP_BY_CORNER[corner], width)


def list_cards(context: RenderContext) -> Sequence[Card]:
    return _find_replayed_cards(context) if context.playground_step is None else list(_find_scripted_cards(context))


def _find_replayed_cards(context: RenderContext) -> Sequence[Card]:
    """Return the card of the request that slow motion is showing, or else of one that is really slow."""
    call = None if context.playback is None else context.playback.client_call
    if call is None:
        return _find_slowed_cards(context.model)
    round = call.round
    jobs = context.latest_cluster_model.metrics.entry_jobs.get((round.entry_index, round.term))
    job_count = None if jobs is None else jobs.job_count
    request = ReplayedRequest(round.leader, round.entry_index, round.term, round.operation, job_count, call.outcome)
    now = context.model.traffic.animation_time(context.model.now)
    if (progress := (now - call.sent_at) / MESSAGE_TRAVEL_TIME_S) < 1:
        return [Card(request, "sending the request", progress)]
    return [_animate_response(request, now - call.answered_at)]


def _find_slowed_cards(model: ClusterModel) -> Sequence[Card]:
    """Return the card of the latest submission during its delay, and for as long as a kill leaves it unanswered."""
    latest = next(reversed(model.submissions.recent), None)
    if latest is None or not latest.was_slowed or latest.may_have_failed or latest.interruption == "deposed":
        return ()
    is_delay_on = model.is_node_running(latest.leader) and model.node(latest.leader).slow_index == latest.log_index
    if latest.deciding_term is not None and not is_delay_on:
        return ()
    outcome = "ok" if latest.is_acknowledged else ""
    return [Card(ReplayedRequest(latest.leader, latest.log_index, latest.term, "Submit", None, outcome))]


def _animate_response(request: ClientRequest | ReplayedRequest, age_s: float) -> Card:
    """Return a request's card `age_s` seconds after its node responded. That is negative if it has not responded."""
    if not 0 <= age_s < MESSAGE_TRAVEL_TIME_S:
        return Card(request)
    return Card(request, "no response yet", 1 - age_s / MESSAGE_TRAVEL_TIME_S)


def _find_scripted_cards(context: RenderContext) -> Iterator[Card]:
    """Yield each client's latest request if it is recent or still has no response, oldest first.

    In a lesson, an earlier request takes the card in the step that brings its response.
    """
    step, runner, view = context.playground_step, context.lesson_runner, context.view
    assert step is not None
    is_before_step = runner is not None and runner.can_learner_still_answer and context.shows_latest_state
    upcoming = runner.current_step.lines if runner and is_before_step else view.travelling_commands
    latest: dict[str, ClientRequest] = {}
    requests = [each for each in find_client_requests(step, upcoming) if not each.is_from_worker]
    if runner is not None:
        requests = sorted(requests, key=lambda each: (each.last_step is None, each.last_step is step))
    for request in requests:
        latest.pop(request.client, None)
        latest[request.client] = request
    for request in latest.values():
        if request.last_step is None and view.travelling_commands:
            yield Card(request, "sending the request", view.request_progress)
        elif request.last_step is None:
            yield Card(request, is_sent=False)
        elif request.response and context.is_simulation_running:
            key = "response", request.last_step.serial, request.client
            is_new = request.last_step in (step, step.parent)
            age_s = view.seconds_since_first_drawn(key, context.animation_time, is_new=is_new)
            if age_s < RESPONSE_DISPLAY_S:
                yield _animate_response(request, age_s)
        elif not request.response and (request.is_observed or request.last_step is step):
            is_over = context.shows_latest_state  # Otherwise the response may still come in this step.
            yield Card(request, None if is_over else "…")
        elif request.last_step is step:
            yield Card(request)


def _draw_card(
    context: RenderContext, layout: NodeRingLayout, card: Card, left: float, top: float, width: float
) -> Iterator[Shape]:
    request = card.request
    theme, key = context.theme, f"client {request.client}"
    parts = [f"{request.client} → n{request.node}", request.description]
    status = card.progress_text or request.text
    if layout.is_narrow and not card.progress_text and request.outcome:
        parts = parts[:1]  # The response needs the space, or the card would grow into the ring of nodes.
        if isinstance(request, ClientRequest):
            status = request.short_outcome
    lines = wrap_text(status, "label", width - 16, context.measure)
    lines[MAX_STATUS_LINES - 1 :] = [" ".join(lines[MAX_STATUS_LINES - 1 :])] * (len(lines) >= MAX_STATUS_LINES)
    title = ": ".join(parts)
    titles = parts if layout.is_narrow or context.measure(title, "strong") > width - 16 else [title]
    box = Box(left, top, left + width, top + 10 + LINE_HEIGHT * (len(titles) + len(lines)))
    route = find_route(layout, ((box.x0 + box.x1) / 2, top + LINE_HEIGHT), request.node)
    yield Line(f"{key} link", route, theme.ink if card.is_sent else theme.timer, 1.5, (2, 4))
    yield Rect(key, *box, theme.highlight, theme.muted, 1, 5, theme.panel)
    for i, text in enumerate((*titles, *lines)):
        font = "strong" if i < len(titles) else "label"
        y = top + 13 + i * LINE_HEIGHT
        yield Text(f"{key} text {i}", left + 8, y, text, theme.ink, font, max_width=width - 16, layer=ZOrder.TEXT)
    if card.position is not None:
        x, y = find_point_on_route(route, card.position, layout.timer_arc_radius)
        yield Circle(f"{key} message", x, y, 8, theme.ink, layer=ZOrder.MASKS)
