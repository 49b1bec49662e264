"""The route of the line from a client's card to a node. It is straight, or one smooth curve around the other nodes."""

import math
from collections.abc import Sequence
from functools import lru_cache
from itertools import pairwise
from typing import Final

from glassraft.gui.drawing.layout import NodeRingLayout
from glassraft.gui.drawing.shapes import Point

CURVE_SEGMENTS: Final = 32
CLEARANCE: Final = 6.0
"""The distance in pixels that a route keeps from the timers of other nodes, if it can."""
MAX_DETOUR: Final = 24.0
"""The distance in pixels by which a route may leave the ring to the side. The panel ends soon after."""

BENDS: Final = tuple(side * step / 25 for step in range(1, 25) for side in (1, -1))
"""The distances of a curve's control point from the straight line, as fractions of its length, smallest first."""


def find_route(layout: NodeRingLayout, start: Point, id: int) -> tuple[Point, ...]:
    """Return the least bent line from `start` to a node that avoids the others, or else the one farthest from them."""
    others = tuple(centre for other, centre in layout.centres.items() if other != id)
    return _choose_route(start, layout.centres[id], others, layout.timer_arc_radius)


@lru_cache(maxsize=64)
def _choose_route(start: Point, end: Point, others: tuple[Point, ...], radius: float) -> tuple[Point, ...]:
    def measure_distance(route: Sequence[Point]) -> float:
        return min((math.dist(point, centre) for point in route for centre in others), default=math.inf)

    best: tuple[Point, ...] = (start, end)
    best_distance = measure_distance(_make_curve(start, end, 0.0, 0.5))
    xs = [x for x, _ in (start, end, *others)]
    left, right = min(xs) - radius - MAX_DETOUR, max(xs) + radius + MAX_DETOUR
    for curve in (_make_curve(start, end, bend, along) for bend in BENDS for along in (0.5, 0.2, 0.8)):
        if best_distance >= radius + CLEARANCE:
            break
        is_in_panel = all(left <= x <= right and y >= min(start[1], end[1]) for x, y in curve)
        if is_in_panel and (distance := measure_distance(curve)) > best_distance:
            best = curve
            best_distance = distance
    return best


def _make_curve(start: Point, end: Point, bend: float, along: float) -> tuple[Point, ...]:
    """Return a quadratic Bézier curve. `along` and `bend` place its control point along and beside the chord."""
    dx, dy = end[0] - start[0], end[1] - start[1]
    points = []
    for step in range(CURVE_SEGMENTS + 1):
        t = step / CURVE_SEGMENTS
        control_weight = 2 * t * (1 - t)
        forward = control_weight * along + t * t
        sideways = control_weight * bend
        points.append((start[0] + forward * dx - sideways * dy, start[1] + forward * dy + sideways * dx))
    return tuple(points)


def find_point_on_route(route: Sequence[Point], fraction: float, node_radius: float) -> Point:
    """Return the point at `fraction` of the way along a route that ends at the rim of a node."""
    distance = fraction * (sum(math.dist(a, b) for a, b in pairwise(route)) - node_radius)
    for (x0, y0), (x1, y1) in pairwise(route):
        length = math.hypot(x1 - x0, y1 - y0)
        if distance < length:
            return x0 + (x1 - x0) * distance / length, y0 + (y1 - y0) * distance / length
        distance -= length
    return route[-1]
