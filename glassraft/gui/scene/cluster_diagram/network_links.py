"""Drawing of the network links between nodes, their faults, and the loop that the user drags to cut nodes off."""

import math
from collections.abc import Iterator, Sequence
from itertools import combinations

from glassraft.events.network_fault_types import NO_LINK_FAULT, LinkFault
from glassraft.gui.drawing.layout import Box, NodeRingLayout, polygon_contains
from glassraft.gui.drawing.shapes import Circle, ClickableArea, Line, Polygon, Rect, Shape, Text, ZOrder
from glassraft.gui.drawing.theme import blend_colours
from glassraft.gui.scene import glyphs
from glassraft.gui.scene.cluster_diagram.panel_layout import find_node_ring
from glassraft.gui.scene.cluster_diagram.partition_sides import find_sides
from glassraft.gui.scene.render_context import RenderContext
from glassraft.narration import node_and_job_wording
from glassraft.narration.network_fault_text import format_fault_label, summarise_faults

ONE_WAY_FAULT_MARKER_OFFSET = 0.13
"""Shift of a one-way fault's symbol towards the receiver, as a fraction of the line between the two nodes."""

FAULT_SUMMARY_X, FAULT_SUMMARY_Y = 15.0, 45.0


def draw_link(
    context: RenderContext, layout: NodeRingLayout, link: tuple[int, int], sides: Sequence[Sequence[int]]
) -> Iterator[Shape]:
    """Draw the line between two nodes, with any injected fault.

    A cut link is faint, and has a cross unless the `sides` of a partition are drawn. A link that is cut one way has a
    blocked arrow. A slow or lossy link shows its delay and loss.
    """
    theme, key, model = context.theme, f"link {link[0]} {link[1]}", context.model
    (x0, y0), (x1, y1) = (layout.centres[id] for id in link)
    points = ((round(x0), round(y0)), (round(x1), round(y1)))
    forward, backward = model.link_fault(*link), model.link_fault(*link[::-1])
    is_hovered = context.view.hovered == ("link", *link)
    if forward == backward == NO_LINK_FAULT:
        yield Line(key, points, theme.muted if is_hovered else _choose_link_colour(context, link, sides), 2)
        return
    colour = theme.ink if is_hovered else theme.muted
    if forward.is_cut and backward.is_cut:
        yield Line(key, points, theme.muted if is_hovered else theme.border, 1, (3, 5))
        if _crosses_partition(link, sides):
            return
    else:
        yield Line(key, points, colour, 1.5)
    angle = math.atan2(y1 - y0, x1 - x0)
    marks: list[tuple[str, LinkFault, float, float | None]] = [(key, forward, 0.0, None)]
    if forward != backward:
        marks = [
            (f"{key} there", forward, ONE_WAY_FAULT_MARKER_OFFSET, angle),
            (f"{key} back", backward, -ONE_WAY_FAULT_MARKER_OFFSET, angle + math.pi),
        ]
    for name, fault, offset, direction in marks:
        x, y = _find_fault_marker_position(layout, link, offset)
        yield from _draw_fault_marker(context, name, fault, x, y, colour, direction)


def _choose_link_colour(context: RenderContext, link: tuple[int, int], sides: Sequence[Sequence[int]]) -> str:
    """Return the colour of a working link. It has the leader's colour while it carries too many messages to draw."""
    model, theme = context.model, context.theme
    leader = model.leader if context.is_traffic_too_heavy else None
    if leader is not None and leader.id in link and all(map(model.is_node_running, link)):
        return theme.term_colour(leader.term)
    return theme.muted if sides else blend_colours(theme.dead_outline, theme.link, 0.6)


def _crosses_partition(link: tuple[int, int], sides: Sequence[Sequence[int]]) -> bool:
    return any((link[0] in side) != (link[1] in side) for side in sides)


def fault_marker_positions(context: RenderContext, layout: NodeRingLayout) -> list[tuple[float, float]]:
    """Return the point at which each faulty network link has its fault symbol."""
    sides = find_sides(context.model)
    faulty = (link for link in combinations(layout.centres, 2) if context.model.has_link_fault(*link))
    return [_find_fault_marker_position(layout, link, 0.0) for link in faulty if not _crosses_partition(link, sides)]


def _find_fault_marker_position(layout: NodeRingLayout, link: tuple[int, int], offset: float) -> tuple[float, float]:
    """Return a point for a fault symbol near the middle of the line between two nodes."""
    (x0, y0), (x1, y1) = (layout.centres[id] for id in link)
    ids = tuple(layout.centres)
    is_diameter = 2 * (ids.index(link[1]) - ids.index(link[0])) == len(ids)
    # Links between opposite nodes all cross at the centre, where their markers would overlap.
    fraction = (0.38 if is_diameter else 0.5) + offset
    return x0 + (x1 - x0) * fraction, y0 + (y1 - y0) * fraction


def _draw_fault_marker(
    context: RenderContext, key: str, fault: LinkFault, x: float, y: float, colour: str, direction: float | None
) -> Iterator[Shape]:
    """Draw the symbol for a network fault. `direction` is the angle of the faulty direction, or None for both."""
    x, y, background = round(x), round(y), context.theme.panel
    if fault.is_cut:
        yield Circle(f"{key} ring", x, y, 10, background, colour, 1.5)
        figure = (
            glyphs.CROSS_VERTICES
            if direction is None
            else glyphs.rotate_polygon(glyphs.ONE_WAY_LINK_CUT_ICON_VERTICES, direction)
        )
        corners = glyphs.scale_polygon(figure, 4.5 if direction is None else 7.5)
        yield Polygon(f"{key} cross", x, y, corners, colour, background=background, layer=ZOrder.TEXT)
    elif fault != NO_LINK_FAULT:
        text = format_fault_label(fault)
        half = context.measure(text, "cell") / 2 + 6
        yield Rect(f"{key} label", x - half, y - 9, x + half, y + 9, background, colour, 1, 4)
        yield Text(f"{key} text", x, y, text, colour, "cell", "center")


def draw_fault_summary(context: RenderContext) -> tuple[Sequence[Shape], Sequence[ClickableArea]]:
    """Draw a summary of the injected network faults and, if the user may change them, the "Heal all" button."""
    theme, model = context.theme, context.model
    text = summarise_faults(
        (model.link_fault(a, b), model.link_fault(b, a)) for a, b in combinations(model.node_ids, 2)
    )
    if not text or model.nodes_in_gap:
        return (), ()
    if not context.features.can_fault_links:
        return (
            Text(
                "in force",
                FAULT_SUMMARY_X,
                FAULT_SUMMARY_Y,
                text,
                theme.ink,
                "label",
                max_width=_max_fault_summary_width(context, FAULT_SUMMARY_X),
            ),
        ), ()
    button_label, is_hovered = "Heal all" if context.is_touch else "Heal all  H", context.view.hovered == ("key", "h")
    right = FAULT_SUMMARY_X + context.measure(button_label, "strong") + 20
    box = Box(FAULT_SUMMARY_X, FAULT_SUMMARY_Y - 12, right, FAULT_SUMMARY_Y + 12)
    fill = theme.button_hover if is_hovered else theme.button
    return (
        Rect("heal", *box, fill=fill, radius=5),
        Text(
            "heal text",
            (FAULT_SUMMARY_X + right) / 2,
            FAULT_SUMMARY_Y,
            button_label,
            theme.button_text,
            "strong",
            "center",
        ),
        Text(
            "in force",
            right + 9,
            FAULT_SUMMARY_Y,
            text,
            theme.ink,
            "label",
            max_width=_max_fault_summary_width(context, right + 9),
        ),
    ), (ClickableArea(("key", "h"), box),)


def _max_fault_summary_width(context: RenderContext, left: float) -> float:
    return context.width / 2 - 22 - left


def draw_selection_lasso(context: RenderContext, layout: NodeRingLayout) -> Iterator[Shape]:
    """Draw the loop that the user is dragging to partition the network, and circle the nodes inside the loop."""
    line, ink = context.view.lasso, context.theme.ink
    if len(line) > 1:
        yield Line("drawn", (*line, line[0]), ink, 1.5, (4, 3), layer=ZOrder.TOP)
    for id in nodes_in_selection_lasso(context):
        x, y = layout.centres[id]
        yield Circle(f"n{id} within", round(x), round(y), layout.timer_arc_radius + 7, "", ink, 1.5)


def nodes_in_selection_lasso(context: RenderContext) -> Sequence[int]:
    """Return the IDs of the nodes inside the loop that the user is dragging to partition the network."""
    centres = find_node_ring(context).centres
    return [id for id, point in centres.items() if polygon_contains(context.view.lasso, *point)]


def hover_hint(context: RenderContext) -> str:
    """Return the help text for a drag around nodes or for the network link under the pointer, or "" if neither."""
    if len(context.view.lasso) > 1:
        within = nodes_in_selection_lasso(context)
        return (
            f"release to partition {node_and_job_wording.format_nodes(within)} from the rest"
            if within
            else "draw around the nodes to partition"
        )
    match context.view.hovered:
        case ("link", int(one), int(other)):
            action = "heal" if context.model.has_link_fault(one, other) else "cut"
            return f"link n{one}-n{other}: click for delay or loss, right-click to {action}"
    return ""
