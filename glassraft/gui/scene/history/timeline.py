"""The timeline: one horizontal bar per node, coloured by term, and pale except while the node is the leader.

A further lane shows client latency. A playhead marks the time that the other panels display. The timeline extends to
the latest event, unless the playhead is too far back in a running cluster's history.
"""

import math
from collections.abc import Iterator
from dataclasses import dataclass

from glassraft.gui.drawing.layout import Box, TimelineLayout, layout_timeline
from glassraft.gui.drawing.shapes import ClickableArea, DisplayList, Line, Polygon, Rect, Shape, Text, ZOrder
from glassraft.gui.drawing.theme import blend_colours
from glassraft.gui.model.role_timeline import RoleSpan, RoleTimeline, TimelineMarker
from glassraft.gui.scene import glyphs
from glassraft.gui.scene.history import playback_controls
from glassraft.gui.scene.render_context import RenderContext

VISIBLE_TIME_SPAN_S = 30.0
CURRENT_TIME_X_FRACTION = 0.96
"""Position of the current time while the timeline of a running cluster scrolls, as a fraction of its width."""

NON_LEADER_OPACITY = 0.28
AXIS_TICK_SPACING_PX = 120
ALLOWED_AXIS_TICK_INTERVALS_S = (
    0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 20, 30,
    60, 120, 300, 600, 1800, 3600, 7200, 21600, 86400,
)  # fmt: skip


@dataclass(frozen=True, slots=True)
class TimeScale:
    """The timeline's layout, its visible time range and the current time, in wall-clock seconds."""

    layout: TimelineLayout
    start: float
    end: float
    now: float

    @property
    def drawn_until(self) -> float:
        return min(self.end, self.now)

    def time_to_x(self, time: float) -> float:
        """Return the x coordinate of a timestamp, clamped to the timeline's edges."""
        return self.layout.time_to_x(time, self.start, self.end)


def draw(context: RenderContext) -> DisplayList:
    ids = context.latest_cluster_model.node_ids
    scale = _compute_time_scale(context)
    controls = playback_controls.draw(context)
    shapes: list[Shape] = [Text("title", 20, 22, "Time", context.theme.ink, "panel"), *controls.shapes]
    for row, id in enumerate(ids):
        y = scale.layout.lane_centre_y(row)
        lane = context.latest_cluster_model.timelines.get(id) or RoleTimeline()
        if scale.now > scale.end:
            is_up = lane.was_alive_at(scale.end)
        else:
            is_up = context.latest_cluster_model.node_availability(id) in ("running", "paused", "stopped", "waiting")
        font = "strong" if scale.layout.row_pitch >= 13 else "cell"
        shapes.append(Text(f"lane {id}", 20, y, f"n{id}", context.theme.ink if is_up else context.theme.faint, font))
        shapes += _draw_node_role_history(context, scale, lane, id, y)
    if _shows_client_latency(context):
        shapes += _draw_client_latencies(context, scale, scale.layout.lane_centre_y(len(ids)))
    shapes += _draw_time_axis(context, scale)
    shapes += _draw_playhead(context, scale)
    layout = scale.layout
    area = ClickableArea(("moment",), Box(layout.left - 12, layout.top - 10, layout.right + 12, layout.axis_y + 8))
    return DisplayList(tuple(shapes), (*controls.clickable_areas, area))


def time_at_x(context: RenderContext, x: float) -> float:
    """Return the wall-clock time, in seconds, at an x coordinate of the timeline."""
    scale = _compute_time_scale(context)
    fraction = (x - scale.layout.left) / (scale.layout.right - scale.layout.left)
    return scale.start + (scale.end - scale.start) * min(1.0, max(0.0, fraction))


def _compute_time_scale(context: RenderContext) -> TimeScale:
    present = context.latest_cluster_model
    rows = len(present.node_ids) + _shows_client_latency(context)
    return TimeScale(layout_timeline(context.width, context.height, rows), *visible_time_range(context), present.now)


def _shows_client_latency(context: RenderContext) -> bool:
    """Return whether the timeline needs a row for client latencies. A scripted simulation has no such row."""
    return context.features.is_live or bool(context.latest_cluster_model.client_latency)


def visible_time_range(context: RenderContext) -> tuple[float, float]:
    """Return the timeline's start and end times: 30 seconds of a running cluster, or the whole of a recording."""
    now, zero = context.latest_cluster_model.now, context.latest_cluster_model.start_time
    if not context.features.is_live:
        min_span_s = 0.1 if context.runs_student_code else 1.0  # A handler test in the lab has only a few events.
        return min(now - min_span_s, now if zero is None else zero), now
    start = now - VISIBLE_TIME_SPAN_S * CURRENT_TIME_X_FRACTION
    start = start if zero is None else max(start, min(zero, now))
    past = None if context.shows_latest_state else context.model.now
    start = context.view.timeline_viewport.scroll_to_show_time(start, VISIBLE_TIME_SPAN_S, past)
    return start, start + VISIBLE_TIME_SPAN_S


def _draw_node_role_history(
    context: RenderContext, scale: TimeScale, lane: RoleTimeline, id: int, y: float
) -> Iterator[Shape]:
    for period in lane.known_spans:
        if period.start <= scale.drawn_until and (period.end is None or period.end >= scale.start):
            yield from _draw_role_period(context, scale, period, id, y)
    for mark in lane.markers:
        if scale.start <= mark.ts <= scale.drawn_until:
            yield from _draw_event_marker(context, scale, lane, mark, id, y)


def _draw_role_period(context: RenderContext, scale: TimeScale, period: RoleSpan, id: int, y: float) -> Iterator[Shape]:
    theme, layout = context.theme, scale.layout
    x0, x1 = (
        scale.time_to_x(period.start),
        scale.time_to_x(scale.now if period.end is None else min(period.end, scale.now)),
    )
    if x1 - x0 < 0.4:
        return
    half = layout.lane_height / 2
    colour = (
        theme.term_colour(period.term)
        if period.role == "leader"
        else theme.pale_term_colour(period.term, NON_LEADER_OPACITY)
    )
    key = f"span {id} {period.serial}"
    word = "paused" if period.paused else period.repair_stage
    if not word:
        yield Rect(key, x0, y - half, x1, y + half, fill=colour)
        return
    yield Rect(key, x0, y - half, x1, y + half, theme.panel, blend_colours(colour, theme.muted, 0.6), 1)
    word_end = x0 + 14 + context.measure(word, "label")
    if word_end + 5 < x1 and layout.row_pitch >= 12:
        yield Rect(f"{key} mask", x0 + 6, y - 7, word_end, y + 7, fill=theme.panel, layer=ZOrder.TEXT)
        yield Text(f"{key} word", x0 + 10, y, word, theme.muted, "label")


def _draw_event_marker(
    context: RenderContext, scale: TimeScale, lane: RoleTimeline, mark: TimelineMarker, id: int, y: float
) -> Iterator[Shape]:
    theme, x, key = context.theme, scale.time_to_x(mark.ts), f"mark {id} {mark.serial}"
    if mark.kind == "candidate":
        size = min(8.0, scale.layout.row_pitch * 0.36)
        yield Polygon(
            key,
            x,
            y,
            glyphs.scale_polygon(glyphs.DIAMOND_VERTICES, size),
            theme.term_colour(mark.term),
            layer=ZOrder.TOP,
        )
        return
    if x + 14 > scale.layout.right:
        return
    size = min(5.5, scale.layout.row_pitch * 0.32)
    yield Polygon(key, x + 8, y, glyphs.scale_polygon(glyphs.CROSS_VERTICES, size), fill=theme.muted, layer=ZOrder.TOP)
    restarted_at = next((period.start for period in lane.spans if period.start > mark.ts), scale.now)
    width, left, playhead_x = context.measure(mark.kind, "label"), x + 16, scale.time_to_x(context.model.now)
    if left - 3 < playhead_x < left + width + 3:
        left = playhead_x + 6  # The playhead would cross the label.
    if scale.time_to_x(restarted_at) - left - 6 >= width:
        yield Text(f"{key} word", left, y, mark.kind, theme.muted, "label")


def _draw_client_latencies(context: RenderContext, scale: TimeScale, y: float) -> Iterator[Shape]:
    """Draw client latencies as bars on a logarithmic scale, and shade the periods in which no client was served."""
    theme, layout, calls = context.theme, scale.layout, context.latest_cluster_model.client_latency
    yield Text("calls", 20, y, "clients", theme.muted, "label")
    half = layout.row_pitch * 0.42
    for number, outage in enumerate(calls.outages):
        x0, x1 = scale.time_to_x(outage.start), scale.time_to_x(outage.end)
        if x1 - x0 >= 1:
            yield Rect(
                f"outage {number}", x0, y - half, x1, y + half, fill=blend_colours(theme.muted, theme.panel, 0.3)
            )
    points = [(layout.left, y + half)]
    for ts, ms in calls.peak_latencies(scale.start, scale.drawn_until, int((layout.right - layout.left) / 3)):
        x, top = scale.time_to_x(ts), y + half - 2 * half * _latency_bar_height(ms)
        points += [(x, y + half), (x, top), (x, y + half)]
    points.append((scale.time_to_x(scale.now), y + half))
    yield Line("answers", tuple(points), theme.timer, 2, layer=ZOrder.NODES)


def _latency_bar_height(ms: float) -> float:
    """Return a latency bar's height as a fraction of its lane: 0.2 at 1 ms, plus 0.2 per factor of ten, up to 10 s."""
    return min(1.0, max(0.1, 0.2 + 0.2 * math.log10(max(ms, 0.001))))


def _draw_time_axis(context: RenderContext, scale: TimeScale) -> Iterator[Shape]:
    layout = scale.layout
    zero = (
        context.latest_cluster_model.start_time if context.latest_cluster_model.start_time is not None else scale.start
    )
    for ts, label in axis_ticks(scale.start, scale.end, zero, (layout.right - layout.left) / AXIS_TICK_SPACING_PX):
        x = scale.time_to_x(ts)
        if layout.left <= x <= layout.right - 14:
            yield Text(f"tick {label}", x, layout.axis_y, label, context.theme.muted, "mono", "center")


def _draw_playhead(context: RenderContext, scale: TimeScale) -> Iterator[Shape]:
    """Draw a vertical line at the displayed time and, if the user has rewound, a dashed line at the present."""
    layout, ink = scale.layout, context.theme.ink
    x = round(scale.time_to_x(context.model.now))
    bottom = layout.top + layout.rows * layout.row_pitch + 2
    if context.model is not context.latest_cluster_model and scale.now <= scale.end:
        end = round(scale.time_to_x(scale.now))
        yield Line("present", ((end, layout.top - 4), (end, bottom)), context.theme.success, 1, (3, 3), ZOrder.TOP)
    yield Line("now", ((x, layout.top - 4), (x, bottom)), ink, 2, layer=ZOrder.TOP)
    yield Polygon("now head", x, layout.top - 5, ((-6, -4), (6, -4), (0, 4)), fill=ink, layer=ZOrder.TOP)


def axis_ticks(start: float, end: float, zero: float, max_ticks: float) -> Iterator[tuple[float, str]]:
    """Yield the time and label of each tick on a time axis, about `max_ticks` at most. Labels count from `zero`."""
    step = round_axis_tick_interval((end - start) / max(2.0, max_ticks))
    decimals = max(0, math.ceil(-math.log10(step)))
    for tick in range(max(0, math.ceil((start - zero) / step)), math.floor((end - zero) / step) + 1):
        yield zero + tick * step, f"{tick * step:,.{decimals}f} s"


def round_axis_tick_interval(min_step_s: float) -> float:
    """Return the smallest round tick interval (1 s, 2 s, 5 s, 10 s and so on) that is at least `min_step_s`."""
    rounded = next((step for step in ALLOWED_AXIS_TICK_INTERVALS_S if step >= min_step_s), None)
    return float(rounded if rounded is not None else math.ceil(min_step_s / 86400) * 86400)
