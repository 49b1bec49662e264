"""Drawing of the messages that travel between nodes, slowed down to be visible."""

import math
from collections.abc import Iterator, Sequence

from glassraft.events import messages
from glassraft.gui.drawing.layout import Box, NodeRingLayout
from glassraft.gui.drawing.popups import expand_box
from glassraft.gui.drawing.shapes import Circle, ClickableArea, DisplayList, Line, Polygon, Shape, ZOrder
from glassraft.gui.drawing.theme import Theme, blend_colours
from glassraft.gui.model.message_animation import TRAVEL_FRACTION_ON_ARRIVAL, MessageAnimation
from glassraft.gui.scene import glyphs
from glassraft.gui.scene.cluster_diagram import network_links, node_badges, partition_sides
from glassraft.gui.scene.render_context import RenderContext

MESSAGE_SIDE_OFFSET_PX = 8.0
"""Pixels by which messages travel to the right of the line between two nodes, to separate the directions."""

MESSAGE_CLICK_RADIUS_PX = 13.0
MESSAGE_NUDGE_FRACTION, MAX_MESSAGE_NUDGES = 0.04, 15
"""Step size (a fraction of its path) and step limit for moving a message away from a label while paused."""


def draw(context: RenderContext, ring: NodeRingLayout) -> DisplayList:
    now = context.model.traffic.animation_time(context.model.now)
    observer, playback = context.view.perspective_node, context.playback
    is_paused = playback is not None and not playback.is_showing_present and not playback.is_playing
    obstacles = find_areas_covered_by_labels(context, ring) if is_paused else ()
    shapes: list[Shape] = []
    areas = []
    for id, glide in context.model.traffic.animations.items():
        if observer is not None and glide.flight.src != observer:
            continue  # A node knows only about the messages that it sent.
        fraction = glide.travelled_fraction(now)
        path = message_path(ring, glide.flight.src, glide.flight.dst)
        if fraction < 0 or path is None:
            continue
        if glide.is_lost and now >= glide.end:
            shapes += draw_lost_message(context.theme, id, path, glide.reach, (now - glide.end) / glide.duration_s)
            continue
        x, y = point_on_path(path, _nearest_position_clear_of_labels(obstacles, path, fraction))
        shapes += draw_message(context.theme, glide, x, y, f"m {id}")
        areas.append(ClickableArea(("flight", id), expand_box(Box(x, y, x, y), MESSAGE_CLICK_RADIUS_PX)))
    if context.model.traffic.clock is None:  # A replay draws the request itself.
        shapes += _draw_delayed_entries(context, ring)
    return DisplayList(tuple(shapes), tuple(areas))


def _draw_delayed_entries(context: RenderContext, ring: NodeRingLayout) -> Iterator[Shape]:
    """Draw a slowly replicated entry on its way to the next follower for as long as the fault delays it.

    The real request then takes no time. Drawing that instead would put the picture behind the cluster.
    """
    model = context.model
    for leader in model.leaders:
        path = message_path(ring, leader.id, leader.slow_next)
        if not leader.slow_index or path is None or context.view.perspective_node not in (None, leader.id):
            continue
        waited_s = (leader.slow_held_at or model.now) - leader.slow_step_started
        fraction = waited_s / leader.slow_step_s if 0 <= waited_s < leader.slow_step_s else 1.0
        reach = model.find_obstacle(leader.id, leader.slow_next) or 1.0
        x, y = point_on_path(path, min(fraction, reach))
        colour = context.theme.term_colour(leader.term)
        ink = context.theme.text_colour_on_term(leader.term)
        entry_count = leader.last_index - leader.slow_index + 1
        yield from glyphs.draw_append_request(f"n{leader.id} delayed entry", x, y, colour, ink, entry_count)


def find_areas_covered_by_labels(context: RenderContext, ring: NodeRingLayout) -> Sequence[Box]:
    """Return the rectangles in which a stationary message would overlap a symbol, a label or a node's badge."""
    boxes = [Box(x - 24, y - 20, x + 24, y + 20) for x, y in network_links.fault_marker_positions(context, ring)]
    boxes += [expand_box(badge.box, MESSAGE_CLICK_RADIUS_PX) for badge in node_badges.place_badges(context, ring)]
    labels = partition_sides.draw_labels(context, ring, partition_sides.find_sides(context.model))
    return boxes + [Box(label.x - 48, label.y - 16, label.x + 48, label.y + 16) for label in labels]


def _nearest_position_clear_of_labels(obstacles: Sequence[Box], path: "MessagePath", fraction: float) -> float:
    """Return the position on a message's path, nearest to `fraction`, at which it overlaps no label."""
    if not obstacles:
        return fraction
    candidates = (
        fraction + MESSAGE_NUDGE_FRACTION * steps
        for steps in sorted(range(-MAX_MESSAGE_NUDGES, MAX_MESSAGE_NUDGES + 1), key=abs)
    )
    clear = (
        candidate
        for candidate in candidates
        if 0 <= candidate <= TRAVEL_FRACTION_ON_ARRIVAL
        and not any(box.contains(*point_on_path(path, candidate)) for box in obstacles)
    )
    return next(clear, fraction)


MessagePath = tuple[float, float, float, float]


def message_path(ring: NodeRingLayout, sender: int, receiver: int) -> MessagePath | None:
    """Return the line along which a message is drawn, or None if sender and receiver are the same or not shown."""
    if sender not in ring.centres or receiver not in ring.centres or sender == receiver:
        return None
    (x0, y0), (x1, y1) = ring.centres[sender], ring.centres[receiver]
    length = math.hypot(x1 - x0, y1 - y0) or 1.0
    ux, uy = (x1 - x0) / length, (y1 - y0) / length
    rim = ring.timer_arc_radius + 5
    x, y = -uy * MESSAGE_SIDE_OFFSET_PX, ux * MESSAGE_SIDE_OFFSET_PX
    return x0 + ux * rim + x, y0 + uy * rim + y, x1 - ux * rim + x, y1 - uy * rim + y


def point_on_path(path: MessagePath, fraction: float) -> tuple[float, float]:
    """Return the point at the given fraction (0 to 1) of a message's path."""
    return path[0] + (path[2] - path[0]) * fraction, path[1] + (path[3] - path[1]) * fraction


def draw_message(theme: Theme, glide: MessageAnimation, x: float, y: float, key: str) -> tuple[Shape, ...]:
    """Draw the glyph for a message's kind, in the colour of the message's term."""
    flight, message = glide.flight, glide.flight.contents
    term = flight.term
    colour, ink = theme.term_colour(term), theme.text_colour_on_term(term)
    if message.pre_vote:
        colour, ink = theme.timer, theme.panel  # A pre-vote's term has not started yet.
    match message:
        case messages.RequestVote():
            return glyphs.draw_vote_request(key, x, y, colour, ink)
        case messages.RequestVoteReply():
            return glyphs.draw_vote_reply(key, x, y, colour, message.granted, theme.panel)
        case messages.AppendEntries():
            if glide.entry_count:
                return glyphs.draw_append_request(key, x, y, colour, ink, glide.entry_count)
            return glyphs.draw_heartbeat(key, x, y, colour)
        case messages.AppendEntriesReply():
            if message.success and not glide.entry_count:
                return glyphs.draw_heartbeat_reply(key, x, y, colour, theme.panel)
            return glyphs.draw_append_reply(key, x, y, colour, message.success, theme.panel)
        case messages.InstallSnapshot():
            sent = message.offset + message.count
            return glyphs.draw_snapshot_chunk(key, x, y, colour, ink, sent / max(1, message.size))
        case messages.InstallSnapshotReply():
            return glyphs.draw_append_reply(key, x, y, colour, True, theme.panel)
        case messages.TimeoutNow():
            return glyphs.draw_timeout_now(key, x, y, colour, ink)
        case messages.TimeoutNowReply():
            return glyphs.draw_timeout_now_reply(key, x, y, colour, theme.panel)
    return (Circle(key, x, y, 4.5, fill=theme.muted, layer=ZOrder.MESSAGES),)


def draw_lost_message(theme: Theme, id: str, path: MessagePath, reach: float, fraction: float) -> tuple[Shape, ...]:
    """Draw a cross in a ring at `reach` of the path, with a trail from the sender. It fades as `fraction` grows."""
    x, y = point_on_path(path, reach)
    key, colour = f"m {id}", blend_colours(theme.panel, theme.ink, round(max(0.0, fraction * 1.5 - 0.5), 1))
    return (
        Line(f"{key} way", ((path[0], path[1]), (x, y)), blend_colours(colour, theme.panel, 0.55), 1.5, (4, 4)),
        Circle(f"{key} ring", x, y, 9 + round(5 * fraction), theme.panel, colour, 1.5, layer=ZOrder.MESSAGES),
        Polygon(
            f"{key} mark",
            x,
            y,
            glyphs.scale_polygon(glyphs.CROSS_VERTICES, 5),
            fill=colour,
            background=theme.panel,
            layer=ZOrder.MESSAGE_TEXT,
        ),
    )
