"""Drawing of messages in flight, slowed down to be visible. state/traffic.py selects and times them."""

import math
from collections.abc import Iterator, Sequence

from glassraft.gui.drawing.layout import Box, Ring
from glassraft.gui.drawing.shapes import Circle, DisplayList, Layer, Line, Polygon, Shape
from glassraft.gui.drawing.theme import Theme, mix
from glassraft.gui.scene import glyphs, links
from glassraft.gui.scene.context import RenderContext
from glassraft.gui.state.traffic import BURST_AT, BURST_S, Glide

LANE = 8.0
"""Offset of a message to the right of its link, which keeps the two directions apart."""

WAITS_AT = 0.97
ASIDE, FURTHEST = 0.04, 15
"""While playback is paused, a hidden message is shifted in steps of this fraction of its path, up to a limit."""

WIDEST = "candidate · 1 of 5 votes"
"""A sample of the widest caption below a node, used to estimate the area that captions cover."""


def picture(context: RenderContext, ring: Ring) -> DisplayList:
    return DisplayList(tuple(_shapes(context, ring)))


def _shapes(context: RenderContext, ring: Ring) -> Iterator[Shape]:
    now, eyes, playback = context.model.now, context.view.eyes, context.playback
    stands = playback is not None and not playback.is_present and not playback.plays
    hiding = what_hides(context, ring) if stands else ()
    for glide in context.model.traffic.glides.values():
        if eyes is not None and glide.flight.src != eyes:
            continue  # A node knows only about the messages that it sent.
        share = glide.share(now)
        way = ends(ring, glide.flight.src, glide.flight.dst)
        if share < 0 or way is None:
            continue
        if glide.burst is None:
            x, y = along(way, _in_sight(hiding, way, min(share, _furthest(glide))))
            yield from glyph(context.theme, glide, x, y, f"m {glide.flight.id}")
        # A cut link's marker already shows that its messages are lost.
        elif not context.model.way(glide.flight.src, glide.flight.dst).is_cut:
            yield from _burst(context.theme, glide, way, (now - glide.burst) / BURST_S)


def what_hides(context: RenderContext, ring: Ring) -> Sequence[Box]:
    """Return the boxes in which a node's caption or a link's fault marker would hide a message."""
    half, drop = context.measure(WIDEST, "label") / 2 + 19, ring.caption_drop
    words = [Box(x - half, y + drop - 19, x + half, y + drop + 19) for x, y in ring.centres.values()]
    return [*words, *(Box(x - 24, y - 20, x + 24, y + 20) for x, y in links.marks(context, ring))]


def _in_sight(hiding: Sequence[Box], way: "Ends", share: float) -> float:
    """Return the fraction of the path nearest to `fraction` at which no obstacle hides a message."""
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
    """Return how far along its path a message may move. Undelivered and lost messages stop before the receiver."""
    if glide.flight.received_ts is not None:
        return 1.0
    return WAITS_AT if glide.flight.lost is None else BURST_AT


Ends = tuple[float, float, float, float]


def ends(ring: Ring, sender: int, receiver: int) -> Ends | None:
    """Return a message's path from the sender's rim to the receiver's, or None unless both are distinct nodes."""
    if sender not in ring.centres or receiver not in ring.centres or sender == receiver:
        return None
    (x0, y0), (x1, y1) = ring.centres[sender], ring.centres[receiver]
    length = math.hypot(x1 - x0, y1 - y0) or 1.0
    ux, uy = (x1 - x0) / length, (y1 - y0) / length
    rim = ring.timer_radius + 5
    x, y = -uy * LANE, ux * LANE
    return x0 + ux * rim + x, y0 + uy * rim + y, x1 - ux * rim + x, y1 - uy * rim + y


def along(ends: Ends, share: float) -> tuple[float, float]:
    """Return the point at the given fraction (0 to 1) of a message's path."""
    return ends[0] + (ends[2] - ends[0]) * share, ends[1] + (ends[3] - ends[1]) * share


def glyph(theme: Theme, glide: Glide, x: float, y: float, key: str) -> tuple[Shape, ...]:
    """Draw the glyph for a message's kind, in the colour of the message's term."""
    flight, fields = glide.flight, glide.flight.fields
    term = flight.term
    colour, ink = theme.term(term), theme.on_term(term)
    if fields.get("pre_vote"):
        colour, ink = theme.timer, theme.panel  # A pre-vote's term has not started yet.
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
    """Draw a lost message as a cross in a ring that expands and fades, with a dashed trail from the sender."""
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
