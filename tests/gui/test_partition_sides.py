"""Tests of the labels on and around the sides of a partition."""

from dataclasses import replace
from itertools import product

import pytest

from glassraft.gui.drawing.layout import Box, polygon_contains
from glassraft.gui.drawing.shapes import Polygon, Rect, ZOrder
from glassraft.gui.scene import draw_panel
from tests.gui.drawn_state import shapes_by_key
from tests.gui.scripted_runs import FIVE_NODES, show

THREE_AND_TWO = f"{FIVE_NODES}; cut n1 n2 | n3 n4 n5"


def draw(script):
    return shapes_by_key(draw_panel("cluster", replace(show(script), width=700, height=650)).shapes)


def find_fill(shapes, layer, x, y):
    """Return the colour that the rectangles and polygons of one layer give a point, or None."""
    fill = None
    for shape in (each for each in shapes.values() if each.layer == layer):
        match shape:
            case Rect() if Box(shape.x0, shape.y0, shape.x1, shape.y1).contains(x, y):
                fill = shape.fill
            case Polygon() if polygon_contains(shape.corners, x - shape.x, y - shape.y):
                fill = shape.fill
    return fill


@pytest.mark.parametrize(
    ("script", "labels"),
    [
        (THREE_AND_TWO, ["majority", "minority"]),
        (f"{THREE_AND_TWO}; pause n5", ["minority"]),
        (f"{THREE_AND_TWO}; pause n5; resume n5", ["majority", "minority"]),
        (f"{THREE_AND_TWO}; pause n2", ["majority", "minority"]),
        (f"{THREE_AND_TWO}; crash n5", ["minority", "minority"]),
        (f"{FIVE_NODES}; cut n1 | n2 n3 n4 n5; pause n5", ["majority"]),
    ],
)
def test_majority_counts_only_running_nodes(script, labels):
    shapes = draw(script)
    assert [shapes[key].text for key in ("side 0 label", "side 1 label") if key in shapes] == labels


@pytest.mark.parametrize("script", [THREE_AND_TWO, "cluster 7 leader=n1; cut n1 n2 n3 | n4 n5 n6 n7"])
def test_labels_mask_links_in_the_colour_behind_them(script):
    shapes = draw(script)
    labels = [shape for key, shape in shapes.items() if key.endswith((" caption", " label"))]
    assert len(labels) >= 7
    for label, dx, dy in product(labels, (-15, 0, 15), (-6, 0, 6)):
        point = (label.x + dx, label.y + dy)
        behind = find_fill(shapes, ZOrder.BACKGROUND, *point) or "#FFFFFF"
        assert find_fill(shapes, ZOrder.MASKS, *point) == behind, label.key
