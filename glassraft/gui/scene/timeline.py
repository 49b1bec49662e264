"""The Time panel: one lane per node, coloured by term and in full colour while the node is the leader.

A further lane shows client latency. The timeline always extends to the latest event, and a playhead marks the
time that the other panels display.
"""

import math
from collections.abc import Iterator
from dataclasses import dataclass

from glassraft.gui.drawing.layout import Box, Strip, strip
from glassraft.gui.drawing.shapes import DisplayList, Layer, Line, Polygon, Rect, Shape, Spot, Text
from glassraft.gui.drawing.theme import mix
from glassraft.gui.scene import glyphs, playback_controls
from glassraft.gui.scene.context import RenderContext
from glassraft.gui.state.role_timeline import Lane, Mark, Span

SPAN_S = 30.0
NOW_AT = 0.96
"""Position of the present as a fraction of the timeline's width, once a live timeline has started to scroll."""

PALE = 0.28
TICK_PX = 120
STEPS_S = (
    0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 20, 30,
    60, 120, 300, 600, 1800, 3600, 7200, 21600, 86400,
)  # fmt: skip
"""The allowed intervals between the ticks of a time axis, in seconds."""


@dataclass(frozen=True, slots=True)
class Times:
    """The timeline's layout, its visible time range and the current time, in wall-clock seconds."""

    strip: Strip
    start: float
    end: float
    now: float

    def x(self, time: float) -> float:
        """Return the x coordinate of a timestamp, clamped to the timeline's edges."""
        return self.strip.x(time, self.start, self.end)


def picture(context: RenderContext) -> DisplayList:
    ids = context.present.ids
    times = _times(context)
    controls = playback_controls.picture(context)
    shapes: list[Shape] = [Text("title", 20, 22, "Time", context.theme.ink, "panel"), *controls.shapes]
    for row, id in enumerate(ids):
        y = times.strip.lane_middle(row)
        there = context.present.state(id) in ("running", "paused", "stopped")
        font = "strong" if times.strip.pitch >= 13 else "cell"
        shapes.append(
            Text(f"lane {id}", 20, y, f"n{id}", context.theme.ink if there else context.theme.faint, font)
        )
        shapes += _lane(context, times, context.present.lanes.get(id) or Lane(), id, y)
    if _has_calls(context):
        shapes += _calls(context, times, times.strip.lane_middle(len(ids)))
    shapes += _axis(context, times)
    shapes += _shown(context, times)
    lanes = times.strip
    spot = Spot(("moment",), Box(lanes.left - 12, lanes.top - 10, lanes.right + 12, lanes.axis + 8))
    return DisplayList(tuple(shapes), (*controls.spots, spot))


def moment_at(context: RenderContext, x: float) -> float:
    """Return the wall-clock time, in seconds, at an x coordinate of the timeline."""
    times = _times(context)
    share = (x - times.strip.left) / (times.strip.right - times.strip.left)
    return times.start + (times.end - times.start) * min(1.0, max(0.0, share))


def _times(context: RenderContext) -> Times:
    present = context.present
    rows = len(present.ids) + _has_calls(context)
    return Times(strip(context.width, context.height, rows), *span(context), present.now)


def _has_calls(context: RenderContext) -> bool:
    """Return whether the timeline has a lane for client requests. A scenario has none."""
    return context.offer.live or bool(context.present.calls)


def span(context: RenderContext) -> tuple[float, float]:
    """Return the timeline's start and end times: 30 seconds of a live run, or the whole of a recorded run."""
    now, zero = context.present.now, context.present.zero
    if not context.offer.live:
        return min(now - 1.0, now if zero is None else zero), now
    start = now - SPAN_S * NOW_AT
    start = start if zero is None else max(start, min(zero, now))
    past = None if context.is_present else context.model.now
    start = context.view.time_window.begins(start, SPAN_S, past)
    return start, start + SPAN_S


def _lane(context: RenderContext, times: Times, lane: Lane, id: int, y: float) -> Iterator[Shape]:
    for each in lane.spans:
        if each.start <= times.now and (each.end is None or each.end >= times.start):
            yield from _span(context, times, each, id, y)
    for mark in lane.marks:
        if times.start <= mark.ts <= times.now:
            yield from _mark(context, times, lane, mark, id, y)


def _span(context: RenderContext, times: Times, each: Span, id: int, y: float) -> Iterator[Shape]:
    theme, lanes = context.theme, times.strip
    x0, x1 = times.x(each.start), times.x(times.now if each.end is None else min(each.end, times.now))
    if x1 - x0 < 0.4:
        return
    half = lanes.lane / 2
    colour = theme.term(each.term) if each.role == "leader" else theme.tint(each.term, PALE)
    key = f"span {id} {each.serial}"
    if not each.paused:
        yield Rect(key, x0, y - half, x1, y + half, fill=colour)
        return
    yield Rect(key, x0, y - half, x1, y + half, theme.panel, mix(colour, theme.muted, 0.6), 1)
    if x1 - x0 > 60 and lanes.pitch >= 12:
        yield Rect(f"{key} mask", x0 + 6, y - 7, x0 + 55, y + 7, fill=theme.panel, layer=Layer.TEXT)
        yield Text(f"{key} word", x0 + 10, y, "paused", theme.muted, "label")


def _mark(context: RenderContext, times: Times, lane: Lane, mark: Mark, id: int, y: float) -> Iterator[Shape]:
    theme, x, key = context.theme, times.x(mark.ts), f"mark {id} {mark.serial}"
    if mark.kind == "candidate":
        size = min(8.0, times.strip.pitch * 0.36)
        yield Polygon(key, x, y, glyphs.scaled(glyphs.DIAMOND, size), theme.term(mark.term), layer=Layer.TOP)
        return
    if x + 14 > times.strip.right:
        return
    size = min(5.5, times.strip.pitch * 0.32)
    yield Polygon(key, x + 8, y, glyphs.scaled(glyphs.CROSS, size), fill=theme.muted, layer=Layer.TOP)
    back = next((each.start for each in lane.spans if each.start > mark.ts), times.now)
    width, left, shown = context.measure(mark.kind, "label"), x + 16, times.x(context.model.now)
    if left - 3 < shown < left + width + 3:
        left = shown + 6  # The playhead would cross the label.
    if times.x(back) - left - 6 >= width:
        yield Text(f"{key} word", left, y, mark.kind, theme.muted, "label")


def _calls(context: RenderContext, times: Times, y: float) -> Iterator[Shape]:
    """Draw client latencies as bars on a logarithmic scale, and shade the periods in which no client was served."""
    theme, lanes, calls = context.theme, times.strip, context.present.calls
    yield Text("calls", 20, y, "clients", theme.muted, "label")
    half = lanes.pitch * 0.42
    for number, outage in enumerate(calls.outages):
        x0, x1 = times.x(outage.start), times.x(outage.end)
        if x1 - x0 >= 1:
            yield Rect(
                f"outage {number}", x0, y - half, x1, y + half, fill=mix(theme.muted, theme.panel, 0.3)
            )
    points = [(lanes.left, y + half)]
    for at, ms in calls.slowest(times.start, min(times.end, times.now), int((lanes.right - lanes.left) / 3)):
        x, top = times.x(at), y + half - 2 * half * _height(ms)
        points += [(x, y + half), (x, top), (x, y + half)]
    points.append((times.x(times.now), y + half))
    yield Line("answers", tuple(points), theme.timer, 2, layer=Layer.NODES)


def _height(ms: float) -> float:
    """Return a latency bar's height as a fraction of its lane: 0.2 at 1 ms, plus 0.2 per factor of ten, up to 10 s."""
    return min(1.0, max(0.1, 0.2 + 0.2 * math.log10(max(ms, 0.001))))


def _axis(context: RenderContext, times: Times) -> Iterator[Shape]:
    lanes = times.strip
    zero = context.present.zero if context.present.zero is not None else times.start
    for moment, words in ticks(times.start, times.end, zero, (lanes.right - lanes.left) / TICK_PX):
        x = times.x(moment)
        if lanes.left <= x <= lanes.right - 14:
            yield Text(f"tick {words}", x, lanes.axis, words, context.theme.muted, "mono", "center")


def _shown(context: RenderContext, times: Times) -> Iterator[Shape]:
    """Draw the playhead at the displayed time and, if that is in the past, a dashed line at the present."""
    lanes, ink = times.strip, context.theme.ink
    x = round(times.x(context.model.now))
    bottom = lanes.top + lanes.rows * lanes.pitch + 2
    if not context.is_present and times.now <= times.end:
        end = round(times.x(times.now))
        yield Line("present", ((end, lanes.top - 4), (end, bottom)), context.theme.live, 1, (3, 3), Layer.TOP)
    yield Line("now", ((x, lanes.top - 4), (x, bottom)), ink, 2, layer=Layer.TOP)
    yield Polygon("now head", x, lanes.top - 5, ((-6, -4), (6, -4), (0, 4)), fill=ink, layer=Layer.TOP)


def ticks(start: float, end: float, zero: float, most: float) -> Iterator[tuple[float, str]]:
    """Yield (time, label) for about `max_ticks` or fewer round times. Labels count the seconds since `zero`."""
    step = nice_step((end - start) / max(2.0, most))
    decimals = max(0, math.ceil(-math.log10(step)))
    for tick in range(max(0, math.ceil((start - zero) / step)), math.floor((end - zero) / step) + 1):
        yield zero + tick * step, f"{tick * step:,.{decimals}f} s"


def nice_step(wanted: float) -> float:
    """Return the smallest round tick interval (1 s, 2 s, 5 s, 10 s and so on) that is at least `min_step_s`."""
    rounded = next((step for step in STEPS_S if step >= wanted), None)
    return float(rounded if rounded is not None else math.ceil(wanted / 86400) * 86400)
