"""Tests of the contrast between the text of log entries and their cells."""

from dataclasses import replace

import pytest

from glassraft.gui.drawing.shapes import Text
from glassraft.gui.drawing.theme import DARK_THEME, GREYSCALE_PRINT_THEME, LIGHT_THEME, measure_contrast
from glassraft.gui.scene import draw_panel
from tests.gui.drawn_state import shapes_by_key
from tests.gui.scripted_runs import show


@pytest.mark.parametrize(("colour", "ratio"), [("#000000", 21), ("#767676", 4.54), ("#FF0000", 4), ("#FFFFFF", 1)])
def test_contrast_with_white_has_its_known_value(colour, ratio):
    assert measure_contrast(colour, "#FFFFFF") == pytest.approx(ratio, abs=0.01)


@pytest.mark.parametrize("theme", [LIGHT_THEME, DARK_THEME, GREYSCALE_PRINT_THEME], ids=lambda theme: theme.name)
def test_committed_uncommitted_and_bookkeeping_entries_are_legible_in_every_colour(theme):
    context = show("cluster 3 leader=n1; propose n1 a; cut n1 | n2 n3; propose n1 b")
    for colour in theme.term_colours:
        coloured = replace(context, theme=replace(theme, term_colours=(colour,)))
        shapes = shapes_by_key(draw_panel("logs", coloured).shapes)
        fills = set()
        for text in (shape for shape in shapes.values() if isinstance(shape, Text)):
            cell = shapes.get(text.key.rpartition(" ")[0])
            fill = theme.panel if cell is None else cell.fill
            fills.add(fill)
            assert measure_contrast(text.colour, fill) >= 4.5, (colour, text.key)
        assert len(fills) == 3
