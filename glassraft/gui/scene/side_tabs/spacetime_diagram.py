"""The Messages tab: a space-time diagram with a line per node and an arrow from each send to its receipt.

Clicking a message or a node's event highlights its causal past, which model/causality.py computes.
"""

import math
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Final

from glassraft.events import EventRecord, records
from glassraft.gui.drawing.layout import Box, ClickableSegment
from glassraft.gui.drawing.shapes import (
    Circle,
    ClickableArea,
    DisplayList,
    Line,
    Point,
    Polygon,
    Rect,
    Shape,
    Text,
    ZOrder,
)
from glassraft.gui.model.causality import MessageArrow, build_message_arrows, causal_past
from glassraft.gui.model.event_history import TimestampedHistoryRecord
from glassraft.gui.model.role_timeline import RoleTimeline
from glassraft.gui.scene import glyphs
from glassraft.gui.scene.history.timeline import axis_ticks
from glassraft.gui.scene.render_context import RenderContext
from glassraft.gui.view_state import MIN_MESSAGES_TAB_SPAN_S, ClickTarget
from glassraft.narration import node_and_job_wording

CONTENT_TOP_Y: Final = 44.0
LEFT_MARGIN: Final = 46.0
FOOTER_HEIGHT: Final = 36.0

MAX_DRAWN_EVENTS: Final = 3000
MAX_MESSAGE_ARROWS: Final = 250
MAX_ARROWS_WITH_ARROWHEADS: Final = 90
"""Maximum number of messages that are drawn with arrowheads and glyphs. With more, only lines are drawn."""

AUTO_ZOOM_TARGET_MESSAGE_COUNT: Final = 40
AUTO_ZOOM_LOOKBACK_S: Final = 30.0
"""Length in seconds of the recent period whose messages determine the diagram's initial zoom level."""

EVENT_LOOKAHEAD_FRACTION_OF_VIEW: Final = 0.25
AXIS_TICK_SPACING_PX: Final = 80
DIMMED_OPACITY: Final = 0.3
ARROW_CLICK_TOLERANCE_PX: Final = 4.0
SCROLL_STEPS_PER_DIAGRAM_WIDTH: Final = 4
"""Number of jumps in which the diagram of a running cluster scrolls by its own width. It does not glide."""

LOST_MESSAGE_ARROW_LENGTH_FRACTION: Final = 0.6
MAX_LOST_MESSAGE_ARROW_WIDTH: Final = 40.0
IN_FLIGHT_ARROW_WIDTH: Final = 14.0
ARROWHEAD_DIRECTION_COUNT: Final = 32


@dataclass(frozen=True, slots=True)
class Viewport:
    """The mapping from times and node IDs to coordinates in the space-time diagram."""

    start: float
    end: float
    right: float
    row_pitch: float
    rows: Mapping[int, int]

    def time_to_x(self, ts: float) -> float:
        """Return the x coordinate of a timestamp, which may lie outside the visible range."""
        return LEFT_MARGIN + (self.right - LEFT_MARGIN) * (ts - self.start) / (self.end - self.start)

    def node_y(self, id: int) -> float:
        return round(CONTENT_TOP_Y + self.row_pitch * (self.rows[id] + 0.5))


def draw(context: RenderContext) -> DisplayList:
    viewport = _compute_viewport(context)
    # Look ahead for the receipts of messages that are sent in the visible range.
    lookahead_end = viewport.end + (viewport.end - viewport.start) * EVENT_LOOKAHEAD_FRACTION_OF_VIEW
    events = _events_between(context, viewport.start, lookahead_end)
    messages = [
        arrow for arrow in build_message_arrows(events).values() if {arrow.src, arrow.dst} <= viewport.rows.keys()
    ]
    selected = context.view.highlighted_event
    past = None if selected is None else causal_past(*selected, messages)
    shown = messages[-MAX_MESSAGE_ARROWS:]
    shapes = [*_draw_node_lines(context, viewport), *_draw_time_axis(context, viewport)]
    areas: list[ClickableArea] = []
    for ts, event in events:
        if ts <= viewport.end and isinstance(event, _NODE_EVENT_TYPES) and event.node in viewport.rows:
            shapes += _draw_node_event(context, viewport, ts, event, past)
            x, y = viewport.time_to_x(ts), viewport.node_y(event.node)
            areas.append(ClickableArea(("cause", event.node, event.clock), Box(x - 5, y - 6, x + 5, y + 6)))
    for arrow in shown:
        line = _arrow_endpoints(viewport, arrow)
        if line is not None:
            shapes += _draw_arrow(context, arrow, line, past, is_detailed=len(shown) <= MAX_ARROWS_WITH_ARROWHEADS)
            areas.append(
                ClickableArea(
                    ("cause", *_receive_or_send_event_key(arrow), arrow.event.id),
                    ClickableSegment(*line[0], *line[1], ARROW_CLICK_TOLERANCE_PX),
                )
            )
    shapes += _draw_status_line(
        context, events, messages, len(shown) < len(messages) or len(events) == MAX_DRAWN_EVENTS
    )
    return DisplayList(tuple(shapes), tuple(areas))


def message_reply_time(context: RenderContext, message: str) -> float:
    """Return the time at which the reply to a displayed message arrived or, without a reply, the message itself."""
    viewport = _compute_viewport(context)
    by_id = build_message_arrows(
        _events_between(context, viewport.start, viewport.end + (viewport.end - viewport.start))
    )
    request = by_id.get(message)
    if request is None:
        return context.model.now
    end = request.sent_at if request.ended_at is None else request.ended_at
    reply_key = request.dst, request.src, f"{request.event.kind}Reply"
    replies = [
        arrow
        for arrow in by_id.values()
        if (arrow.src, arrow.dst, arrow.event.kind) == reply_key and arrow.sent_at >= end
    ]
    first = min(replies, key=lambda arrow: arrow.sent_at, default=request)
    return first.sent_at if first.ended_at is None else first.ended_at


def _compute_viewport(context: RenderContext) -> Viewport:
    now, zero = context.model.now, context.latest_cluster_model.start_time
    span = context.view.messages_span_s or _auto_zoom_time_span(context, now)
    if context.features.is_live and context.shows_latest_state:
        step = span / SCROLL_STEPS_PER_DIAGRAM_WIDTH
        start = math.ceil(now / step) * step - span
    else:
        default_start = now - span * (0.97 if context.shows_latest_state else 0.8)
        default_start = default_start if zero is None else max(default_start, zero - span * 0.02)
        start = context.view.messages_viewport.scroll_to_show_time(default_start, span, now)
    ids = context.latest_cluster_model.node_ids
    pitch = (context.height - CONTENT_TOP_Y - FOOTER_HEIGHT) / max(len(ids), 1)
    return Viewport(start, start + span, context.width - 18, pitch, {id: row for row, id in enumerate(ids)})


def _auto_zoom_time_span(context: RenderContext, now: float) -> float:
    """Return a time span in seconds that shows about `AUTO_ZOOM_TARGET_MESSAGE_COUNT` messages.

    The span is saved in the view once that many messages have been sent, or at once if the run is recorded.
    """
    sent = [
        ts for ts, event in _events_between(context, now - AUTO_ZOOM_LOOKBACK_S, now) if isinstance(event, records.Send)
    ][-AUTO_ZOOM_TARGET_MESSAGE_COUNT:]
    span = max(MIN_MESSAGES_TAB_SPAN_S, (now - sent[0]) * 1.25) if sent else 1.0
    if len(sent) == AUTO_ZOOM_TARGET_MESSAGE_COUNT or not context.features.is_live:
        context.view.messages_span_s = span
    return span


def _events_between(context: RenderContext, start: float, end: float) -> list[TimestampedHistoryRecord]:
    """Return the events from `start` to `end`: at most `MAX_DRAWN_EVENTS`, except in the interactive simulator."""
    if context.playground_step is not None:
        events = (event for step in context.playground_step.path_from_root for event in step.events)
        return [TimestampedHistoryRecord(each.ts, each) for each in events if start <= each.ts <= end]
    return [] if context.playback is None else context.playback.history_items_between(start, end, MAX_DRAWN_EVENTS)


def _draw_node_lines(context: RenderContext, viewport: Viewport) -> Iterator[Shape]:
    """Draw a horizontal line per node for the periods in which it was running, thicker while it was the leader."""
    theme, latest = context.theme, min(context.latest_cluster_model.now, viewport.end)
    for id in viewport.rows:
        y, lane = viewport.node_y(id), context.latest_cluster_model.timelines.get(id) or RoleTimeline()
        yield Text(f"lane {id}", 16, y, f"n{id}", theme.ink, "strong")
        for span in lane.known_spans:
            start, end = (max(span.start, viewport.start), min(latest if span.end is None else span.end, latest))
            if start < end:
                half = 2 if span.role == "leader" else 1
                colour = theme.pale_term_colour(span.term, 0.55)
                yield Rect(
                    f"span {id} {span.serial}",
                    viewport.time_to_x(start),
                    y - half,
                    viewport.time_to_x(end),
                    y + half,
                    colour,
                )
    x = round(viewport.time_to_x(context.model.now))
    if LEFT_MARGIN <= x <= viewport.right:
        yield Line("now", ((x, CONTENT_TOP_Y), (x, context.height - FOOTER_HEIGHT)), theme.faint, 1)


def _draw_time_axis(context: RenderContext, viewport: Viewport) -> Iterator[Shape]:
    zero = (
        context.latest_cluster_model.start_time
        if context.latest_cluster_model.start_time is not None
        else viewport.start
    )
    y = context.height - FOOTER_HEIGHT + 9
    for ts, label in axis_ticks(
        viewport.start, viewport.end, zero, (viewport.right - LEFT_MARGIN) / AXIS_TICK_SPACING_PX
    ):
        x = viewport.time_to_x(ts)
        if LEFT_MARGIN + 10 <= x <= viewport.right - 20:
            yield Text(f"tick {label}", x, y, label, context.theme.muted, "mono", "center")


# Node events


def _draw_node_event(
    context: RenderContext, viewport: Viewport, ts: float, event: EventRecord, past: Mapping[int, int] | None
) -> Iterator[Shape]:
    theme, id, clock = context.theme, event.node, event.clock
    x, y, key = round(viewport.time_to_x(ts)), viewport.node_y(id), f"did {id} {clock}"
    is_lit = past is None or clock <= past.get(id, 0)
    colour = theme.term_colour(event.term) if is_lit else theme.pale_term_colour(event.term, DIMMED_OPACITY)
    if context.view.highlighted_event == (id, clock) or context.view.hovered == ("cause", id, clock):
        yield Circle(f"{key} chosen", x, y, 8, theme.panel, theme.ink, 1.5, layer=ZOrder.TEXT)
    if isinstance(event, records.Role) and event.role == "leader":
        yield glyphs.draw_crown(key, x, y - 1, 7, colour, ZOrder.MESSAGE_TEXT)
    elif isinstance(event, records.Role) and event.role == "candidate":
        yield Polygon(key, x, y, glyphs.scale_polygon(glyphs.DIAMOND_VERTICES, 6), colour, layer=ZOrder.MESSAGE_TEXT)
    else:
        yield Circle(key, x, y, 3, colour, layer=ZOrder.MESSAGE_TEXT)


def _describe_node_event(event: EventRecord) -> str:
    """Describe a node's event in a phrase that follows the node's name, such as "votes for n2"."""
    match event:
        case records.Role():
            return f"becomes {event.role} in term {event.term}"
        case records.Vote():
            return f"{'votes for' if event.granted else 'denies its vote to'} n{event.candidate}"
        case records.Append():
            entries = event.entries
            return f"appends {node_and_job_wording.format_entry_range(entries[0].log_index, entries[-1].log_index)}"
        case records.Truncate():
            return f"deletes {node_and_job_wording.format_entry_range(event.first, event.last)}"
        case records.Commit():
            return f"advances commitIndex to {event.index}"
        case records.Install():
            return f"installs a snapshot up to index {event.index}"
    return "starts" if isinstance(event, records.Start) else "stops"


_NODE_EVENT_TYPES: Final = (
    records.Start,
    records.Stop,
    records.Role,
    records.Vote,
    records.Append,
    records.Truncate,
    records.Commit,
    records.Install,
)


# Messages


def _receive_or_send_event_key(arrow: MessageArrow) -> tuple[int, int]:
    """Return (node ID, Lamport clock) of a message's receipt, or of its sending if it was not received."""
    if arrow.received_clock is None:
        return arrow.src, arrow.sent_clock
    return arrow.dst, arrow.received_clock


def _arrow_endpoints(viewport: Viewport, arrow: MessageArrow) -> tuple[Point, Point] | None:
    """Return the endpoints of a message's arrow, clipped to the visible range, or None if it lies outside."""
    x0, y0, y1 = viewport.time_to_x(arrow.sent_at), viewport.node_y(arrow.src), viewport.node_y(arrow.dst)
    if arrow.ended_at is None:
        x1, y1 = x0 + IN_FLIGHT_ARROW_WIDTH, y0 + (y1 - y0) / 2
    elif arrow.is_lost:
        x1, y1 = (
            min(viewport.time_to_x(arrow.ended_at), x0 + MAX_LOST_MESSAGE_ARROW_WIDTH),
            y0 + (y1 - y0) * LOST_MESSAGE_ARROW_LENGTH_FRACTION,
        )
    else:
        x1 = viewport.time_to_x(arrow.ended_at)
    if x1 < LEFT_MARGIN + 2 or x0 > viewport.right:
        return None
    slope = (y1 - y0) / (x1 - x0) if x1 > x0 else 0.0
    if x0 < LEFT_MARGIN:
        x0, y0 = LEFT_MARGIN, y0 + slope * (LEFT_MARGIN - x0)
    if x1 > viewport.right:
        x1, y1 = viewport.right, y0 + slope * (viewport.right - x0)
    return (round(x0), round(y0)), (round(x1), round(y1))


def _draw_arrow(
    context: RenderContext,
    arrow: MessageArrow,
    endpoints: tuple[Point, Point],
    past: Mapping[int, int] | None,
    *,
    is_detailed: bool,
) -> Iterator[Shape]:
    theme, event, event_key = context.theme, arrow.event, _receive_or_send_event_key(arrow)
    is_selected = event_key == context.view.highlighted_event or (context.view.hovered or ())[:3] == (
        "cause",
        *event_key,
    )
    is_lit = past is None or is_selected or (event_key[0] != arrow.src and event_key[1] <= past.get(event_key[0], 0))
    term = event.message_term
    colour = theme.timer if event.message.pre_vote else theme.term_colour(term)
    if not is_lit:
        colour = theme.pale_term_colour(term, DIMMED_OPACITY)
    key, (x0, y0), (x1, y1) = f"m {event.id}", *endpoints
    dash = (3, 3) if arrow.ended_at is None else None
    yield Line(key, endpoints, theme.ink if is_selected else colour, 2 if is_selected else 1.25, dash, ZOrder.NODES)
    if arrow.is_lost:
        yield Polygon(
            f"{key} lost", x1, y1, glyphs.scale_polygon(glyphs.CROSS_VERTICES, 5), theme.ink, layer=ZOrder.MESSAGES
        )
    if not is_detailed:
        return
    if arrow.received_clock is not None:
        angle = (
            round(math.atan2(y1 - y0, x1 - x0) / math.tau * ARROWHEAD_DIRECTION_COUNT)
            / ARROWHEAD_DIRECTION_COUNT
            * math.tau
        )
        yield Polygon(f"{key} tip", x1, y1, _arrowhead_corners(angle), colour, layer=ZOrder.TEXT)
    yield from _draw_message_glyph(context, f"{key} kind", round((x0 + x1) / 2), round((y0 + y1) / 2), event, colour)


def _arrowhead_corners(angle: float) -> tuple[Point, ...]:
    """Return the corners of an arrowhead with its tip at the origin, pointing along `angle` (radians)."""
    cos, sin = math.cos(angle), math.sin(angle)
    return tuple((x * cos - y * sin, x * sin + y * cos) for x, y in ((0, 0), (-8, -3.5), (-8, 3.5)))


def _draw_message_glyph(
    context: RenderContext, key: str, x: float, y: float, event: records.MessageEvent, colour: str
) -> Iterator[Shape]:
    """Draw a small glyph for a message's kind: filled for a request and outlined for a reply."""
    kind, panel = event.kind, context.theme.panel
    is_reply = kind.endswith("Reply")
    fill, outline, width = (panel, colour, 1.5) if is_reply else (colour, "", 0)
    if kind.startswith("RequestVote"):
        corners = glyphs.scale_polygon(glyphs.DIAMOND_VERTICES, 6)
        yield Polygon(key, x, y, corners, fill, outline, width, layer=ZOrder.MESSAGES)
    elif kind == "AppendEntries" and event.message.count:
        text = f"+{event.message.count}"
        half = context.measure(text, "tiny") / 2 + 2
        yield Rect(key, x - half, y - 6, x + half, y + 6, colour, radius=3, layer=ZOrder.MESSAGES)
        ink = context.theme.text_colour_on_term(event.message_term)
        yield Text(f"{key} text", x, y, text, ink, "tiny", "center", layer=ZOrder.MESSAGE_TEXT)
    else:
        yield Circle(key, x, y, 3, fill, outline, width, layer=ZOrder.MESSAGES)


# Status line


def _draw_status_line(
    context: RenderContext, events: list[TimestampedHistoryRecord], messages: list[MessageArrow], is_truncated: bool
) -> Iterator[Shape]:
    """Draw a description of the hovered or selected event, or a usage hint if there is none."""
    hovered, colour = context.view.hovered, context.theme.ink
    text = (
        _describe_selected_event(context, hovered[1:3], events, messages)
        if hovered is not None and hovered[0] == "cause"
        else ""
    )
    text = text or _describe_selected_event(context, context.view.highlighted_event, events, messages)
    if not text:
        colour = context.theme.muted
        text = context.word_hint("click a message or an event to highlight its causes; press ↑ ↓ to zoom")
        if is_truncated:
            text = context.word_hint("too many messages to draw: press ↑ to zoom in")
    yield Text(
        "words", 16, context.height - 12, context.truncate_text(text, "label", context.width - 32), colour, "label"
    )


def _describe_selected_event(
    context: RenderContext,
    event_key: ClickTarget | None,
    events: list[TimestampedHistoryRecord],
    messages: list[MessageArrow],
) -> str:
    """Describe the event with the given (node ID, Lamport clock), or return "" if it is not visible."""
    if event_key is None:
        return ""
    for arrow in messages:
        if _receive_or_send_event_key(arrow) == event_key:
            return _describe_message(context, arrow)
    matches = (
        event for _, event in events if isinstance(event, _NODE_EVENT_TYPES) and (event.node, event.clock) == event_key
    )
    return next((f"n{event.node} {_describe_node_event(event)}" for event in matches), "")


def _describe_message(context: RenderContext, arrow: MessageArrow) -> str:
    event = arrow.event
    count = event.message.count if event.kind == "AppendEntries" else 0
    entries = f" with {count} {'entry' if count == 1 else 'entries'}" if count else ""
    summary = f"{event.kind}{entries} in term {event.message_term}"
    if arrow.ended_at is None:
        outcome = "in flight"
    elif arrow.is_lost:
        outcome = "lost"
    else:
        outcome = f"took {(arrow.ended_at - arrow.sent_at) * 1000:,.1f} ms"
    return f"n{arrow.src} to n{arrow.dst} at {context.format_elapsed_time(arrow.sent_at)}: {summary}, {outcome}"
