"""The Messages tab: a space-time diagram with a line per node and an arrow from each send to its receipt.

Clicking a message or a node's event highlights its causal past, which state/causality.py computes.
"""

import math
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Final, TypeGuard

from glassraft.events import Event
from glassraft.gui.drawing.layout import Box, Stretch
from glassraft.gui.drawing.shapes import (
    Circle,
    DisplayList,
    Layer,
    Line,
    Point,
    Polygon,
    Rect,
    Shape,
    Spot,
    Text,
)
from glassraft.gui.narration import phrases
from glassraft.gui.scene import glyphs
from glassraft.gui.scene.context import RenderContext
from glassraft.gui.scene.timeline import ticks
from glassraft.gui.state import event_history
from glassraft.gui.state.causality import Arrow, arrows, led_to
from glassraft.gui.state.event_history import Thing
from glassraft.gui.state.role_timeline import Lane
from glassraft.gui.state.view_state import LEAST_S, What

TOP: Final = 44.0
LEFT: Final = 46.0
BELOW: Final = 36.0
"""Height reserved below the diagram for the time axis and the status line."""

MOST_THINGS: Final = 3000
MOST_ARROWS: Final = 250
ROOMY: Final = 90
"""Maximum number of messages that are drawn with arrowheads and glyphs. With more, only lines are drawn."""

TOLD_APART: Final = 40
USUAL_S: Final = 30.0
"""Seconds of history in which messages are counted to choose the initial zoom level."""

BEYOND: Final = 0.25
TICK_PX: Final = 80
PALE: Final = 0.3
REACH: Final = 4.0
SHIFTS: Final = 4
"""Number of jumps in which a live diagram scrolls by its own width. It is still between jumps."""

LOST_AT: Final = 0.6
LOST_PX: Final = 40.0
ON_THE_WAY_PX: Final = 14.0
DIRECTIONS: Final = 32


@dataclass(frozen=True, slots=True)
class Frame:
    """The mapping from times and node IDs to coordinates in the space-time diagram."""

    start: float
    end: float
    right: float
    pitch: float
    rows: Mapping[int, int]

    def x(self, moment: float) -> float:
        """Return the x coordinate of a timestamp, which may lie outside the visible range."""
        return LEFT + (self.right - LEFT) * (moment - self.start) / (self.end - self.start)

    def y(self, id: int) -> float:
        return round(TOP + self.pitch * (self.rows[id] + 0.5))


def picture(context: RenderContext) -> DisplayList:
    frame = _frame(context)
    # Look ahead for the receipts of messages that are sent in the visible range.
    beyond = frame.end + (frame.end - frame.start) * BEYOND
    things = _things(context, frame.start, beyond)
    messages = [each for each in arrows(things).values() if {each.src, each.dst} <= frame.rows.keys()]
    chosen = context.view.cause
    past = None if chosen is None else led_to(*chosen, messages)
    shown = messages[-MOST_ARROWS:]
    shapes = [*_lanes(context, frame), *_axis(context, frame)]
    spots: list[Spot] = []
    for at, event in things:
        if at <= frame.end and _is_done(event) and event["node"] in frame.rows:
            shapes += _event(context, frame, at, event, past)
            x, y = frame.x(at), frame.y(event["node"])
            spots.append(Spot(("cause", event["node"], event["clock"]), Box(x - 5, y - 6, x + 5, y + 6)))
    for each in shown:
        line = _way(frame, each)
        if line is not None:
            shapes += _arrow(context, each, line, past, is_roomy=len(shown) <= ROOMY)
            spots.append(Spot(("cause", *_whose(each), each.event["id"]), Stretch(*line[0], *line[1], REACH)))
    shapes += _words(context, things, messages, len(shown) < len(messages) or len(things) == MOST_THINGS)
    return DisplayList(tuple(shapes), tuple(spots))


def ended(context: RenderContext, message: str) -> float:
    """Return when a visible message's outcome became known: when its reply arrived, if it had one."""
    frame = _frame(context)
    found = arrows(_things(context, frame.start, frame.end + (frame.end - frame.start)))
    asked = found.get(message)
    if asked is None:
        return context.model.now
    end = asked.sent if asked.ended is None else asked.ended
    back = asked.dst, asked.src, f"{asked.event['kind']}Reply"
    answers = [
        each
        for each in found.values()
        if (each.src, each.dst, each.event["kind"]) == back and each.sent >= end
    ]
    first = min(answers, key=lambda each: each.sent, default=asked)
    return first.sent if first.ended is None else first.ended


def _frame(context: RenderContext) -> Frame:
    now, zero = context.model.now, context.present.zero
    span = context.view.messages_s or _fitting(context, now)
    if context.offer.live and context.is_present:
        step = span / SHIFTS
        start = math.ceil(now / step) * step - span
    else:
        usual = now - span * (0.97 if context.is_present else 0.8)
        usual = usual if zero is None else max(usual, zero - span * 0.02)
        start = context.view.messages_window.begins(usual, span, now)
    ids = context.present.ids
    pitch = (context.height - TOP - BELOW) / max(len(ids), 1)
    return Frame(start, start + span, context.width - 18, pitch, {id: row for row, id in enumerate(ids)})


def _fitting(context: RenderContext, now: float) -> float:
    """Return a time span in seconds that shows about `TARGET_MESSAGE_COUNT` messages.

    The span is saved in the view once that many messages have been sent, or at once if the run is recorded.
    """
    sent = [at for at, event in _things(context, now - USUAL_S, now) if _is(event, "send")][-TOLD_APART:]
    span = max(LEAST_S, (now - sent[0]) * 1.25) if sent else 1.0
    if len(sent) == TOLD_APART or not context.offer.live:
        context.view.messages_s = span
    return span


def _is(what: event_history.What, name: str) -> bool:
    return isinstance(what, dict) and what["event"] == name


def _things(context: RenderContext, start: float, end: float) -> list[Thing]:
    """Return the events between `start` and `end`. Outside a playground, only the last `MAX_EVENTS` are returned."""
    if context.here is not None:
        events = (event for step in context.here.path for event in step.events)
        return [Thing(each["ts"], each) for each in events if start <= each["ts"] <= end]
    return [] if context.playback is None else context.playback.happened(start, end, MOST_THINGS)


def _lanes(context: RenderContext, frame: Frame) -> Iterator[Shape]:
    """Draw each node's line for the periods in which it ran, thicker while it was the leader."""
    theme, known = context.theme, min(context.present.now, frame.end)
    for id in frame.rows:
        y, lane = frame.y(id), context.present.lanes.get(id) or Lane()
        yield Text(f"lane {id}", 16, y, f"n{id}", theme.ink, "strong")
        for each in lane.spans:
            start, end = max(each.start, frame.start), min(known if each.end is None else each.end, known)
            if start < end:
                half = 2 if each.role == "leader" else 1
                colour = theme.tint(each.term, 0.55)
                yield Rect(
                    f"span {id} {each.serial}", frame.x(start), y - half, frame.x(end), y + half, colour
                )
    x = round(frame.x(context.model.now))
    if LEFT <= x <= frame.right:
        yield Line("now", ((x, TOP), (x, context.height - BELOW)), theme.faint, 1)


def _axis(context: RenderContext, frame: Frame) -> Iterator[Shape]:
    zero = context.present.zero if context.present.zero is not None else frame.start
    y = context.height - BELOW + 9
    for moment, label in ticks(frame.start, frame.end, zero, (frame.right - LEFT) / TICK_PX):
        x = frame.x(moment)
        if LEFT + 10 <= x <= frame.right - 20:
            yield Text(f"tick {label}", x, y, label, context.theme.muted, "mono", "center")


# Node events


def _event(
    context: RenderContext, frame: Frame, at: float, event: Event, past: Mapping[int, int] | None
) -> Iterator[Shape]:
    theme, id, clock = context.theme, event["node"], event["clock"]
    x, y, key = round(frame.x(at)), frame.y(id), f"did {id} {clock}"
    is_lit = past is None or clock <= past.get(id, 0)
    colour = theme.term(event["term"]) if is_lit else theme.tint(event["term"], PALE)
    if context.view.cause == (id, clock) or context.view.over == ("cause", id, clock):
        yield Circle(f"{key} chosen", x, y, 8, theme.panel, theme.ink, 1.5, layer=Layer.TEXT)
    if event["event"] == "role" and event["role"] == "leader":
        yield glyphs.crown(key, x, y - 1, 7, colour, Layer.MESSAGE_TEXT)
    elif event["event"] == "role" and event["role"] == "candidate":
        yield Polygon(key, x, y, glyphs.scaled(glyphs.DIAMOND, 6), colour, layer=Layer.MESSAGE_TEXT)
    else:
        yield Circle(key, x, y, 3, colour, layer=Layer.MESSAGE_TEXT)


def _done(event: Event) -> str:
    """Describe a node's event in a phrase that follows the node's name, such as "votes for n2"."""
    match event["event"]:
        case "role":
            return f"becomes {event['role']} in term {event['term']}"
        case "vote":
            return f"{'votes for' if event['granted'] else 'refuses its vote to'} n{event['candidate']}"
        case "append":
            return f"has {phrases.entries(event['entries'][0][0], event['entries'][-1][0])}"
        case "truncate":
            return f"removes {phrases.entries(event['from'], event['last'])}"
        case "commit":
            return f"knows entry {event['index']} to be committed"
        case "install":
            return f"takes a snapshot up to entry {event['index']}"
    return "comes up" if event["event"] == "start" else "stops"


_DONE: Final = frozenset(("start", "stop", "role", "vote", "append", "truncate", "commit", "install"))


def _is_done(what: event_history.What) -> TypeGuard[Event]:
    return isinstance(what, dict) and what["event"] in _DONE


# Messages


def _whose(arrow: Arrow) -> tuple[int, int]:
    """Return (node ID, Lamport clock) of a message's receipt, or of its sending if it was not received."""
    if arrow.received_clock is None:
        return arrow.src, arrow.sent_clock
    return arrow.dst, arrow.received_clock


def _way(frame: Frame, arrow: Arrow) -> tuple[Point, Point] | None:
    """Return the endpoints of a message's arrow, clipped to the visible range, or None if it lies outside."""
    x0, y0, y1 = frame.x(arrow.sent), frame.y(arrow.src), frame.y(arrow.dst)
    if arrow.ended is None:
        x1, y1 = x0 + ON_THE_WAY_PX, y0 + (y1 - y0) / 2
    elif arrow.is_lost:
        x1, y1 = min(frame.x(arrow.ended), x0 + LOST_PX), y0 + (y1 - y0) * LOST_AT
    else:
        x1 = frame.x(arrow.ended)
    if x1 < LEFT + 2 or x0 > frame.right:
        return None
    slope = (y1 - y0) / (x1 - x0) if x1 > x0 else 0.0
    if x0 < LEFT:
        x0, y0 = LEFT, y0 + slope * (LEFT - x0)
    if x1 > frame.right:
        x1, y1 = frame.right, y0 + slope * (frame.right - x0)
    return (round(x0), round(y0)), (round(x1), round(y1))


def _arrow(
    context: RenderContext,
    arrow: Arrow,
    way: tuple[Point, Point],
    past: Mapping[int, int] | None,
    *,
    is_roomy: bool,
) -> Iterator[Shape]:
    theme, event, whose = context.theme, arrow.event, _whose(arrow)
    is_chosen = whose == context.view.cause or (context.view.over or ())[:3] == ("cause", *whose)
    is_lit = past is None or is_chosen or (whose[0] != arrow.src and whose[1] <= past.get(whose[0], 0))
    term = _term(event)
    colour = theme.timer if event.get("pre_vote") else theme.term(term)
    if not is_lit:
        colour = theme.tint(term, PALE)
    key, (x0, y0), (x1, y1) = f"m {event['id']}", *way
    dash = (3, 3) if arrow.ended is None else None
    yield Line(key, way, theme.ink if is_chosen else colour, 2 if is_chosen else 1.25, dash, Layer.NODES)
    if arrow.is_lost:
        yield Polygon(f"{key} lost", x1, y1, glyphs.scaled(glyphs.CROSS, 5), theme.ink, layer=Layer.MESSAGES)
    if not is_roomy:
        return
    if arrow.received_clock is not None:
        turn = round(math.atan2(y1 - y0, x1 - x0) / math.tau * DIRECTIONS) / DIRECTIONS * math.tau
        yield Polygon(f"{key} tip", x1, y1, _tip(turn), colour, layer=Layer.TEXT)
    yield from _kind(context, f"{key} kind", round((x0 + x1) / 2), round((y0 + y1) / 2), event, colour)


def _term(event: Event) -> int:
    """Return the term that a message carries, which may differ from the term of its sender."""
    return int(event["msg_term"] if "msg_term" in event else event["term"])


def _tip(turn: float) -> tuple[Point, ...]:
    """Return the corners of an arrowhead with its tip at the origin, pointing along `angle` (radians)."""
    cos, sin = math.cos(turn), math.sin(turn)
    return tuple((x * cos - y * sin, x * sin + y * cos) for x, y in ((0, 0), (-8, -3.5), (-8, 3.5)))


def _kind(context: RenderContext, key: str, x: float, y: float, event: Event, colour: str) -> Iterator[Shape]:
    """Draw a small glyph for a message's kind: filled for a request and outlined for a reply."""
    kind, panel = event["kind"], context.theme.panel
    is_reply = kind.endswith("Reply")
    fill, outline, width = (panel, colour, 1.5) if is_reply else (colour, "", 0)
    if kind.startswith("RequestVote"):
        corners = glyphs.scaled(glyphs.DIAMOND, 6)
        yield Polygon(key, x, y, corners, fill, outline, width, layer=Layer.MESSAGES)
    elif kind == "AppendEntries" and event["count"]:
        text = f"+{event['count']}"
        half = context.measure(text, "tiny") / 2 + 2
        yield Rect(key, x - half, y - 6, x + half, y + 6, colour, radius=3, layer=Layer.MESSAGES)
        ink = context.theme.on_term(_term(event))
        yield Text(f"{key} text", x, y, text, ink, "tiny", "center", layer=Layer.MESSAGE_TEXT)
    else:
        yield Circle(key, x, y, 3, fill, outline, width, layer=Layer.MESSAGES)


# Status line


def _words(
    context: RenderContext, things: list[Thing], messages: list[Arrow], is_cut: bool
) -> Iterator[Shape]:
    """Draw a description of the hovered or selected event, or a usage hint if there is none."""
    over, colour = context.view.over, context.theme.ink
    text = _about(context, over[1:3], things, messages) if over is not None and over[0] == "cause" else ""
    text = text or _about(context, context.view.cause, things, messages)
    if not text:
        colour = context.theme.muted
        text = "click a message or a mark: what led to it? ↑ ↓ zoom"
        if is_cut:
            text = "too many messages to draw them all: ↑ zooms in"
    yield Text(
        "words", 16, context.height - 12, context.fit(text, "label", context.width - 32), colour, "label"
    )


def _about(context: RenderContext, whose: What | None, things: list[Thing], messages: list[Arrow]) -> str:
    """Describe the event with the given (node ID, Lamport clock), or return "" if it is not visible."""
    if whose is None:
        return ""
    for each in messages:
        if _whose(each) == whose:
            return _sent(context, each)
    done = (event for _, event in things if _is_done(event) and (event["node"], event["clock"]) == whose)
    return next((f"n{event['node']} {_done(event)}" for event in done), "")


def _sent(context: RenderContext, arrow: Arrow) -> str:
    event = arrow.event
    entries = f" with {event['count']} entries" if event["kind"] == "AppendEntries" and event["count"] else ""
    said = f"{event['kind']}{entries} of term {_term(event)}"
    if arrow.ended is None:
        became = "under way"
    elif arrow.is_lost:
        became = "lost"
    else:
        became = f"took {(arrow.ended - arrow.sent) * 1000:,.1f} ms"
    return f"n{arrow.src} to n{arrow.dst} at {context.clock(arrow.sent)}: {said}, {became}"
