"""Tests that the list of key bindings fits in the smallest window."""

from glassraft.gui.controllers.key_bindings import KEY_BINDINGS
from glassraft.gui.drawing.layout import MIN_WINDOW_SIZE, WINDOW_MARGIN
from glassraft.gui.scene.overlays import popups
from glassraft.gui.windows.lesson import SimulatedLessonWindow
from glassraft.gui.windows.playground import PlaygroundWindow
from tests.gui.text_fit import measure_widest_font


def test_key_list_fits_in_smallest_window() -> None:
    for keys in (KEY_BINDINGS, PlaygroundWindow.key_bindings, SimulatedLessonWindow.key_bindings):
        size = popups.measure_list_popup(
            [(key.label, key.description) for key in keys], lambda text, font: 7.0 * len(text)
        )
        assert size[0] <= MIN_WINDOW_SIZE[0]
        assert size[1] <= MIN_WINDOW_SIZE[1]


def test_key_list_fits_on_half_a_laptop_screen() -> None:
    for keys in (KEY_BINDINGS, PlaygroundWindow.key_bindings):
        rows = [(key.label, key.description) for key in keys]
        _, height = popups.measure_list_popup(rows, measure_widest_font, 680 - WINDOW_MARGIN)
        assert height <= 700
