"""Symbols that several panels share: the leader's crown, node badges, message glyphs, ticks and crosses."""

import math

from glassraft.gui.drawing.shapes import Circle, Point, Polygon, Rect, Shape, Text, ZOrder
from glassraft.gui.drawing.theme import Theme

DIAMOND_VERTICES: tuple[Point, ...] = ((0, -1), (1, 0), (0, 1), (-1, 0))
TRIANGLE_VERTICES: tuple[Point, ...] = ((0, -0.55), (1, 0.6), (-1, 0.6))
LEADER_CROWN_VERTICES: tuple[Point, ...] = (
    (-1, -0.42),
    (-0.52, 0.1),
    (0, -0.55),
    (0.52, 0.1),
    (1, -0.42),
    (0.93, 0.55),
    (-0.93, 0.55),
)


def scale_polygon(corners: tuple[Point, ...], size: float) -> tuple[Point, ...]:
    return tuple((x * size, y * size) for x, y in corners)


def _make_thick_line_vertices(points: tuple[Point, ...], half_width: float) -> tuple[Point, ...]:
    """Return the outline of a polyline that is `2 * half_width` thick, as the corners of a polygon."""
    one_side: list[Point] = []
    other_side: list[Point] = []
    for i, (x, y) in enumerate(points):
        before, after = points[max(i - 1, 0)], points[min(i + 1, len(points) - 1)]
        dx, dy = after[0] - before[0], after[1] - before[1]
        length = math.hypot(dx, dy) or 1.0
        one_side.append((x - dy / length * half_width, y + dx / length * half_width))
        other_side.append((x + dy / length * half_width, y - dx / length * half_width))
    return (*one_side, *reversed(other_side))


CHECK_MARK_VERTICES = _make_thick_line_vertices(((-0.62, 0.05), (-0.18, 0.48), (0.62, -0.42)), 0.17)


def _make_cross_vertices(half_width: float) -> tuple[Point, ...]:
    arm: list[Point] = [(half_width, half_width), (0.7, half_width), (0.7, -half_width), (half_width, -half_width)]
    corners = []
    for quarter in range(4):
        angle = -math.pi / 2 * quarter + math.pi / 4
        cos, sin = math.cos(angle), math.sin(angle)
        corners += [(x * cos - y * sin, x * sin + y * cos) for x, y in arm[:-1]]
    return tuple(corners)


CROSS_VERTICES = _make_cross_vertices(0.17)

ONE_WAY_LINK_CUT_ICON_VERTICES: tuple[Point, ...] = (
    (-1, -0.14), (-0.25, -0.14), (-0.25, -0.6), (0.45, 0), (0.45, -0.8), (0.75, -0.8),
    (0.75, 0.8), (0.45, 0.8), (0.45, 0), (-0.25, 0.6), (-0.25, 0.14), (-1, 0.14),
)  # fmt: skip
"""Corners of the symbol for a network link that is cut in one direction: a right arrow that ends at a bar."""


def rotate_polygon(corners: tuple[Point, ...], angle: float) -> tuple[Point, ...]:
    """Rotate a polygon's corners about the origin by `angle` radians, clockwise on the screen."""
    cos, sin = math.cos(angle), math.sin(angle)
    return tuple((round(x * cos - y * sin, 3), round(x * sin + y * cos, 3)) for x, y in corners)


def draw_crown(key: str, x: float, y: float, size: float, colour: str, layer: int = ZOrder.TOP) -> Polygon:
    """Draw the crown that marks a leader. `size` is half its width."""
    return Polygon(key, x, y, scale_polygon(LEADER_CROWN_VERTICES, size), fill=colour, layer=layer)


def draw_damage_mark(key: str, x: float, y: float, radius: float, theme: Theme) -> tuple[Shape, ...]:
    """Draw the exclamation mark of a node with damaged files. It is not red, because no invariant is violated."""
    font = "strong" if radius >= 7 else "tiny"
    return (
        Circle(key, x, y, radius, theme.ink, layer=ZOrder.MARKS),
        Text(f"{key} sign", x, y, "!", theme.panel, font, "center", layer=ZOrder.TOP),
    )


def draw_node_badge(key: str, x: float, y: float, id: int, term: int, theme: Theme) -> tuple[Shape, Shape]:
    """Draw a node's name on a badge tinted with its term's colour. (x, y) is the middle of the left edge."""
    return (
        Rect(f"{key} chip", x, y - 10, x + 31, y + 10, fill=theme.pale_term_colour(term, 0.2), radius=4),
        Text(f"{key} name", x + 15.5, y, f"n{id}", theme.ink, "strong", "center"),
    )


def draw_vote_request(key: str, x: float, y: float, colour: str, ink: str) -> tuple[Shape, ...]:
    """Draw a RequestVote request as a filled diamond with a question mark."""
    return (
        Polygon(key, x, y, scale_polygon(DIAMOND_VERTICES, 11), fill=colour, layer=ZOrder.MESSAGES),
        Text(f"{key} text", x, y, "?", ink, "cell", "center", layer=ZOrder.MESSAGE_TEXT),
    )


def draw_vote_reply(key: str, x: float, y: float, colour: str, granted: bool, background: str) -> tuple[Shape, ...]:
    """Draw a RequestVote reply as an outlined diamond with a tick or a cross."""
    mark = CHECK_MARK_VERTICES if granted else CROSS_VERTICES
    return (
        Polygon(key, x, y, scale_polygon(DIAMOND_VERTICES, 11), background, colour, 2, layer=ZOrder.MESSAGES),
        Polygon(
            f"{key} mark", x, y, scale_polygon(mark, 5.5), fill=colour, background=background, layer=ZOrder.MESSAGE_TEXT
        ),
    )


def draw_append_request(key: str, x: float, y: float, colour: str, ink: str, count: int) -> tuple[Shape, ...]:
    """Draw an AppendEntries request as a filled label that shows the number of entries."""
    text = f"+{count}"
    half = 15 if len(text) <= 3 else 18
    return (
        Rect(key, x - half, y - 9, x + half, y + 9, fill=colour, radius=4, layer=ZOrder.MESSAGES),
        Text(f"{key} text", x, y, text, ink, "cell", "center", layer=ZOrder.MESSAGE_TEXT),
    )


def draw_snapshot_chunk(key: str, x: float, y: float, colour: str, ink: str, progress: float) -> tuple[Shape, ...]:
    """Draw an InstallSnapshot request as a box named "snapshot". All but the last chunk show the percentage sent."""
    text = "snapshot" if progress >= 1 else f"snapshot {progress:.0%}"
    half = 6 + 3.5 * len(text)
    return (
        Rect(key, x - half, y - 11, x + half, y + 11, fill=colour, layer=ZOrder.MESSAGES),
        Text(f"{key} text", x, y, text, ink, "cell", "center", layer=ZOrder.MESSAGE_TEXT),
    )


def draw_timeout_now(key: str, x: float, y: float, colour: str, ink: str) -> tuple[Shape, ...]:
    """Draw a TimeoutNow request as a filled disc with a crown, since the request transfers leadership."""
    return (
        Circle(key, x, y, 11, fill=colour, layer=ZOrder.MESSAGES),
        draw_crown(f"{key} mark", x, y, 6, ink, ZOrder.MESSAGE_TEXT),
    )


def draw_timeout_now_reply(key: str, x: float, y: float, colour: str, background: str) -> tuple[Shape, ...]:
    """Draw a TimeoutNow reply as a ring with a crown."""
    return (
        Circle(key, x, y, 10, background, colour, 2, layer=ZOrder.MESSAGES),
        draw_crown(f"{key} mark", x, y, 5.5, colour, ZOrder.MESSAGE_TEXT),
    )


def draw_heartbeat(key: str, x: float, y: float, colour: str) -> tuple[Shape, ...]:
    """Draw a heartbeat (an AppendEntries request without entries) as a small disc."""
    return (Circle(key, x, y, 4.5, fill=colour, layer=ZOrder.MESSAGES),)


def draw_heartbeat_reply(key: str, x: float, y: float, colour: str, background: str) -> tuple[Shape, ...]:
    return (Circle(key, x, y, 5.5, background, colour, 2, layer=ZOrder.MESSAGES),)


def draw_append_reply(key: str, x: float, y: float, colour: str, success: bool, background: str) -> tuple[Shape, ...]:
    """Draw an AppendEntries reply as a ring with a tick, or with a cross for a rejection."""
    mark = CHECK_MARK_VERTICES if success else CROSS_VERTICES
    return (
        Circle(key, x, y, 8.5, background, colour, 2, layer=ZOrder.MESSAGES),
        Polygon(
            f"{key} mark", x, y, scale_polygon(mark, 5), fill=colour, background=background, layer=ZOrder.MESSAGE_TEXT
        ),
    )
