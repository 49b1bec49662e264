"""Messages on their way: recorded sends and receipts, slowed down to be seen (see traffic.py)."""

import math
from collections.abc import Iterator, Sequence

from glassraft.gui.drawing.layout import Box, Ring
from glassraft.gui.drawing.shapes import Circle, DisplayList, Layer, Line, Polygon, Shape
from glassraft.gui.drawing.theme import Theme, mix
from glassraft.gui.scene import glyphs, links
from glassraft.gui.scene.context import RenderContext
from glassraft.gui.state.traffic import BURST_AT, BURST_S, Glide

LANE = 8.0
"""How far a message keeps to the right of the line between two nodes."""

WAITS_AT = 0.97
ASIDE, FURTHEST = 0.04, 15
"""Where time stands, a message may stand so much of its way aside, and so many times as far."""

WIDEST = "candidate · 1 of 5 votes"
"""Of the words under nodes."""


def picture(context: RenderContext, ring: Ring) -> DisplayList:
    """Every message that is shown at this moment."""
    return DisplayList(tuple(_shapes(context, ring)))


def _shapes(context: RenderContext, ring: Ring) -> Iterator[Shape]:
    now, eyes, playback = context.model.now, context.view.eyes, context.playback
    stands = playback is not None and not playback.is_present and not playback.plays
    hiding = what_hides(context, ring) if stands else ()
    for glide in context.model.traffic.glides.values():
        if eyes is not None and glide.flight.src != eyes:
            continue  # it knows only of what it sent itself
        share = glide.share(now)
        way = ends(ring, glide.flight.src, glide.flight.dst)
        if share < 0 or way is None:
            continue
        if glide.burst is None:
            x, y = along(way, _in_sight(hiding, way, min(share, _furthest(glide))))
            yield from glyph(context.theme, glide, x, y, f"m {glide.flight.id}")
        elif not context.model.way(glide.flight.src, glide.flight.dst).is_cut:  # the link's own mark says so
            yield from _burst(context.theme, glide, way, (now - glide.burst) / BURST_S)


def what_hides(context: RenderContext, ring: Ring) -> Sequence[Box]:
    """Where a message would lie beneath the words under a node, or a mark on a link."""
    half, drop = context.measure(WIDEST, "label") / 2 + 19, ring.caption_drop
    words = [Box(x - half, y + drop - 19, x + half, y + drop + 19) for x, y in ring.centres.values()]
    return [*words, *(Box(x - 24, y - 20, x + 24, y + 20) for x, y in links.marks(context, ring))]


def _in_sight(hiding: Sequence[Box], way: "Ends", share: float) -> float:
    """The nearest place on its way at which nothing hides it."""
    if not hiding:
        return share
    tried = (share + ASIDE * by for by in sorted(range(-FURTHEST, FURTHEST + 1), key=abs))
    clear = (
        each
        for each in tried
        if 0 <= each <= WAITS_AT and not any(box.holds(*along(way, each)) for box in hiding)
    )
    return next(clear, share)


def _furthest(glide: Glide) -> float:
    """What was not received waits before its receiver; what is lost comes no further than its burst."""
    if glide.flight.received_ts is not None:
        return 1.0
    return WAITS_AT if glide.flight.lost is None else BURST_AT


Ends = tuple[float, float, float, float]


def ends(ring: Ring, sender: int, receiver: int) -> Ends | None:
    """From rim to rim, on the lane of this direction."""
    if sender not in ring.centres or receiver not in ring.centres or sender == receiver:
        return None
    (x0, y0), (x1, y1) = ring.centres[sender], ring.centres[receiver]
    length = math.hypot(x1 - x0, y1 - y0) or 1.0
    ux, uy = (x1 - x0) / length, (y1 - y0) / length
    rim = ring.timer_radius + 5
    x, y = -uy * LANE, ux * LANE
    return x0 + ux * rim + x, y0 + uy * rim + y, x1 - ux * rim + x, y1 - uy * rim + y


def along(ends: Ends, share: float) -> tuple[float, float]:
    """So much of the way."""
    return ends[0] + (ends[2] - ends[0]) * share, ends[1] + (ends[3] - ends[1]) * share


def glyph(theme: Theme, glide: Glide, x: float, y: float, key: str) -> tuple[Shape, ...]:
    """The message's own figure, in its term's colour."""
    flight, fields = glide.flight, glide.flight.fields
    term = flight.term
    colour, ink = theme.term(term), theme.on_term(term)
    if fields.get("pre_vote"):
        colour, ink = theme.timer, theme.panel  # of a term in which nobody is yet
    match flight.kind:
        case "RequestVote":
            return glyphs.vote_request(key, x, y, colour, ink)
        case "RequestVoteReply":
            return glyphs.vote_reply(key, x, y, colour, bool(fields.get("granted")), theme.panel)
        case "AppendEntries":
            if glide.entries:
                return glyphs.append_request(key, x, y, colour, ink, glide.entries)
            return glyphs.heartbeat(key, x, y, colour)
        case "AppendEntriesReply":
            if fields.get("success", True) and not glide.entries:
                return glyphs.heartbeat_reply(key, x, y, colour, theme.panel)
            return glyphs.append_reply(key, x, y, colour, bool(fields.get("success", True)), theme.panel)
        case "InstallSnapshot":
            sent = fields.get("offset", 0) + fields.get("count", 0)
            return glyphs.snapshot_chunk(key, x, y, colour, ink, sent / max(1, fields.get("size", 1)))
        case "InstallSnapshotReply":
            return glyphs.append_reply(key, x, y, colour, True, theme.panel)
        case "TimeoutNow":
            return glyphs.timeout_request(key, x, y, colour, ink)
        case "TimeoutNowReply":
            return glyphs.timeout_reply(key, x, y, colour, theme.panel)
    return (Circle(key, x, y, 4.5, fill=theme.muted, layer=Layer.MESSAGES),)


def _burst(theme: Theme, glide: Glide, ends: Ends, share: float) -> tuple[Shape, ...]:
    """Lost: a cross in a ring that widens and pales, and the way that it had come."""
    x, y = along(ends, BURST_AT)
    key, colour = f"m {glide.flight.id}", mix(theme.panel, theme.ink, max(0.0, share * 1.5 - 0.5))
    return (
        Line(f"{key} way", ((ends[0], ends[1]), (x, y)), mix(colour, theme.panel, 0.55), 1.5, (4, 4)),
        Circle(f"{key} ring", x, y, 9 + round(5 * share), theme.panel, colour, 1.5, layer=Layer.MESSAGES),
        Polygon(
            f"{key} mark",
            x,
            y,
            glyphs.scaled(glyphs.CROSS, 5),
            fill=colour,
            ground=theme.panel,
            layer=Layer.MESSAGE_TEXT,
        ),
    )
