"""The sides of a network partition, each drawn as an area around its nodes."""

import math
from collections.abc import Iterator, Sequence
from functools import lru_cache
from typing import Final

from glassraft.gui.drawing.clipping import clip_polygon
from glassraft.gui.drawing.layout import Box, NodeRingLayout
from glassraft.gui.drawing.popups import expand_box
from glassraft.gui.drawing.shapes import Point, Polygon, Rect, Shape, Text, ZOrder
from glassraft.gui.drawing.theme import FONTS
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.scene.render_context import RenderContext

OUTLINE_DIRECTIONS: Final = 72
PADDING_PX: Final = 10.0
"""The space around a node's ring. It exceeds the halo of a selected node."""

LABEL_OFFSET_PX: Final = 28.0
"""The distance between the label of a side of two nodes and their link."""

LETTER_HEIGHT_PER_FONT_SIZE: Final = 0.75


def find_sides(model: ClusterModel) -> Sequence[Sequence[int]]:
    """Return the groups of running nodes between which every link is cut, largest first. Empty without a partition."""
    if not any(node.ways for node in model.fold.nodes.values()):
        return ()
    sides: list[list[int]] = []
    for id in model.node_ids:
        if model.node_availability(id) in ("running", "paused"):
            joined = [side for side in sides if not all(model.is_link_cut(id, other) for other in side)]
            sides = [side for side in sides if side not in joined]
            sides.append(sorted([id, *(other for side in joined for other in side)]))
    return sorted(sides, key=len, reverse=True) if len(sides) > 1 else ()


def name_side(model: ClusterModel, side: Sequence[int]) -> str:
    """Return "majority" or "minority", or "" if a side would have a majority once its paused nodes resume."""
    if _is_majority(model, [id for id in side if model.node_availability(id) == "running"]):
        return "majority"
    return "" if _is_majority(model, side) else "minority"


def _is_majority(model: ClusterModel, ids: Sequence[int]) -> bool:
    """Return whether some nodes are a majority of the configuration that one of them uses."""
    configurations = [model.node(id).members or model.voters for id in ids]
    return any(len(set(ids).intersection(voters)) > len(voters) / 2 for voters in configurations)


def draw(context: RenderContext, layout: NodeRingLayout, sides: Sequence[Sequence[int]]) -> Iterator[Shape]:
    """Draw each side's area. A side of several nodes also says whether it has a majority."""
    theme = context.theme
    for number, corners in enumerate(_list_outlines(layout, sides)):
        yield Polygon(f"side {number}", 0, 0, corners, theme.link, theme.dead_outline, 2, layer=ZOrder.BACKGROUND)
    for label in draw_labels(context, layout, sides):
        # A margin would break the link that passes the label of two nodes, which would then look cut.
        yield from draw_mask(context, layout, sides, label, margin_px=0)
        yield label


def draw_mask(
    context: RenderContext, layout: NodeRingLayout, sides: Sequence[Sequence[int]], label: Text, *, margin_px: float
) -> Iterator[Shape]:
    """Hide the lines behind a centred label, by repainting the panel and the parts of any sides that lie there."""
    theme = context.theme
    half_width = context.measure(label.text, label.font) / 2 + margin_px
    half_height = FONTS[label.font].size * LETTER_HEIGHT_PER_FONT_SIZE / 2 + margin_px
    box = Box(label.x - half_width, label.y - half_height, label.x + half_width, label.y + half_height + 1)
    yield Rect(f"{label.key} mask", *box, theme.panel, layer=ZOrder.MASKS)
    for number, outline in enumerate(_list_outlines(layout, sides)):
        if corners := clip_polygon(outline, expand_box(box, 1)):  # The overlap prevents a seam from rounding.
            key = f"{label.key} mask {number}"
            yield Polygon(key, 0, 0, corners, theme.link, background=theme.link, layer=ZOrder.MASKS)


def draw_labels(context: RenderContext, layout: NodeRingLayout, sides: Sequence[Sequence[int]]) -> Iterator[Text]:
    theme = context.theme
    for number, side in enumerate(sides):
        centres = [layout.centres[id] for id in side]
        text = name_side(context.model, side)
        x, y = (sum(values) / len(side) for values in zip(*centres, strict=True))
        if len(side) == 2:  # Keep the link between the two nodes from striking through the label.
            (x0, y0), (x1, y1) = sorted(centres)
            scale = LABEL_OFFSET_PX / math.hypot(x1 - x0, y1 - y0)
            x, y = x + (y1 - y0) * scale, y - (x1 - x0) * scale
        clearance = min(math.dist((x, y), centre) for centre in layout.centres.values()) - layout.timer_arc_radius
        if text and clearance > context.measure(text, "lesson strong") / 2:
            yield Text(f"side {number} label", x, y, text, theme.ink, "lesson strong", "center")


def _list_outlines(layout: NodeRingLayout, sides: Sequence[Sequence[int]]) -> Iterator[tuple[Point, ...]]:
    for side in sides:
        yield _find_outline(tuple(layout.centres[id] for id in side), layout.timer_arc_radius + PADDING_PX)


@lru_cache(maxsize=16)
def _find_outline(centres: tuple[Point, ...], radius: float) -> tuple[Point, ...]:
    """Return the convex hull of the circles around `centres`, as the outermost point in each direction."""
    angles = (2 * math.pi * (step + 0.5) / OUTLINE_DIRECTIONS for step in range(OUTLINE_DIRECTIONS))
    corners = []
    for dx, dy in ((math.cos(angle), math.sin(angle)) for angle in angles):
        _, x, y = max((x * dx + y * dy, x, y) for x, y in centres)
        corners.append((round(x + radius * dx, 1), round(y + radius * dy, 1)))
    return tuple(corners)
