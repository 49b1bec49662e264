"""The window stays usable whichever fonts are installed. These tests simulate the fonts and need no display."""

from contextlib import closing
from itertools import combinations

import pytest

from glassraft.gui.drawing import layout
from glassraft.gui.drawing.shapes import DisplayList, TextWidthFunction
from glassraft.gui.drawing.theme import FONTS, LIGHT_THEME
from glassraft.gui.export import svg
from glassraft.gui.playback.playground_state import PlaygroundDisplayState
from glassraft.gui.scene import RenderContext, header
from glassraft.gui.scene.cluster_diagram import cluster_panel, undelivered_messages
from glassraft.gui.scene.cluster_diagram.panel_layout import find_node_ring
from glassraft.gui.scene.render_context import WindowCapabilities
from glassraft.gui.view_state import ClickTarget, ViewState
from glassraft.playground.playground import Playground
from tests.support.requirements import import_tkinter_or_skip


@pytest.fixture(params=[0.7, 0.85, 1.0, 1.15, 1.3])
def measure(request: pytest.FixtureRequest) -> TextWidthFunction:
    """Return the text widths of a font that is narrower or wider than the usual ones."""
    return lambda text, font: request.param * svg.measure_text(text, font)


def target_at(display_list: DisplayList, x: float, y: float) -> ClickTarget:
    return next(area.target for area in display_list.clickable_areas if area.region.contains(x, y))


def test_each_header_action_has_a_button_or_a_menu_item_in_the_smallest_window(measure: TextWidthFunction) -> None:
    box = layout.layout_panels(*layout.MIN_WINDOW_SIZE, 3)["header"]
    features = WindowCapabilities(can_submit=True, can_add_node=True, has_lessons=True)
    with closing(Playground(["cluster 3 leader=n1"])) as playground:
        model = PlaygroundDisplayState(playground).model
    context = RenderContext(model, ViewState(), LIGHT_THEME, measure, box.width, box.height, features=features)
    areas = sorted(header.draw(context).clickable_areas, key=lambda area: area.region.x0)
    assert sorted(key for area in areas for key in area.target[1:]) == ["a", "j", "m", "s", "z"]
    assert all(left.region.x1 <= right.region.x0 for left, right in combinations(areas, 2))


@pytest.mark.sampled(3)
@pytest.mark.parametrize("crashed", ["n5", "n1 n2 n3"], ids=["quorum", "no quorum"])
def test_submit_button_is_visible_in_the_smallest_window(measure: TextWidthFunction, crashed: str) -> None:
    box = layout.layout_panels(*layout.MIN_WINDOW_SIZE, 5)["header"]
    features = WindowCapabilities(can_submit=True, can_add_node=True, has_lessons=True, can_open_playground=True)
    with closing(Playground(["cluster 5 leader=n1", "pause n4", f"crash {crashed}"])) as playground:
        model = PlaygroundDisplayState(playground).model
    context = RenderContext(model, ViewState(), LIGHT_THEME, measure, box.width, box.height, features=features)
    assert ("key", "s") in [area.target for area in header.draw(context).clickable_areas]


@pytest.mark.sampled(3)
@pytest.mark.parametrize("size", [layout.MIN_WINDOW_SIZE, layout.DEFAULT_WINDOW_SIZE], ids=["smallest", "default"])
def test_click_on_a_held_message_selects_it_on_a_crowded_link(
    measure: TextWidthFunction, size: tuple[int, int]
) -> None:
    box = layout.layout_panels(*size, 5)["cluster"]
    with closing(Playground.with_node_count(5)) as playground:
        for node in (1, 2, 1, 5, 1):
            playground.run_without_delivering_messages(f"timeout n{node}")
        model = PlaygroundDisplayState(playground).model
        context = RenderContext(
            model, ViewState(), LIGHT_THEME, measure, box.width, box.height, playground_step=playground.current
        )
    display_list = cluster_panel.draw(context)
    ring = find_node_ring(context)
    topmost = {(x, y): index for index, _, x, y in undelivered_messages.position_messages(context, ring)}
    assert len(topmost) > 10
    for (x, y), index in topmost.items():
        assert target_at(display_list, x, y) == ("message", index)


@pytest.mark.parametrize(
    ("installed", "expected"),
    [
        ({"Liberation Mono", "Liberation Sans"}, "Liberation Sans"),
        ({"Liberation Sans", "DejaVu Sans"}, "DejaVu Sans"),
        (set(), "DejaVu Sans"),
    ],
)
def test_window_prefers_an_installed_font_to_a_substitute(
    installed: set[str], expected: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    import_tkinter_or_skip()
    from glassraft.gui.tk.fonts import _create_font

    monkeypatch.setattr("tkinter.font.Font", lambda root, family, **options: family)
    assert _create_font(None, FONTS["body"], 1.0, installed) == expected
