"""Tests of menus, tooltips and image export in the smallest window."""

from pathlib import Path

import pytest

from glassraft.gui.drawing import layout
from glassraft.gui.drawing.layout import Box, position_popup
from glassraft.gui.surface import WindowRequest
from tests.gui.conftest import FakeControls, OpenWindow
from tests.gui.drivers import WindowDriver, on_tk, panel_texts
from tests.gui.event_streams import MEMBERS, FakeClusterSource

pytestmark = pytest.mark.thorough


@pytest.fixture
def small_window(open_window: OpenWindow) -> WindowDriver:
    """Return a driver for a window of the minimum size."""
    driver = open_window(FakeClusterSource(), MEMBERS)
    driver.screen.resize(*layout.MIN_WINDOW_SIZE)
    driver.wait_until(lambda: driver.window.model.leader is not None)
    driver.wait_for_frames(20)
    return driver


@pytest.mark.lengthy
@pytest.mark.parametrize("node", MEMBERS)
@on_tk
def test_menu_opens_next_to_node_and_stray_click_selects_nothing(
    small_window: WindowDriver, fake_controls: FakeControls, node: int
) -> None:
    small_window.click("cluster", ("node", node))
    small_window.wait_for_menu()
    menu, canvas = small_window.window.surface.menu, small_window.window.surface.painters["cluster"].canvas
    assert menu is not None
    area = next(area for area in small_window.window.panels.clickable_areas["cluster"] if area.target == ("node", node))
    left, top = menu.winfo_rootx() - canvas.winfo_rootx(), menu.winfo_rooty() - canvas.winfo_rooty()
    right, bottom = left + menu.winfo_width(), top + menu.winfo_height()
    assert left >= area.region.x1 or right <= area.region.x0 or top >= area.region.y1 or bottom <= area.region.y0
    assert 0 <= menu.winfo_rootx() <= menu.winfo_screenwidth() - menu.winfo_width()
    assert 0 <= menu.winfo_rooty() <= menu.winfo_screenheight() - menu.winfo_height()
    small_window.screen.xdotool("mousemove_relative", "3", "3", "click", "1")
    small_window.wait_for_frames(5)
    assert fake_controls.calls == []


@on_tk
def test_shortcut_works_while_menu_is_open(small_window: WindowDriver, fake_controls: FakeControls) -> None:
    small_window.click("cluster", ("node", 2))
    small_window.wait_for_menu()
    small_window.press("p")
    small_window.wait_until(lambda: fake_controls.calls == [("pause", 2)])
    small_window.wait_until(lambda: not small_window.screen.menu_items())
    small_window.press("k")
    small_window.wait_until(lambda: fake_controls.calls == [("pause", 2), ("kill", 2)])


def test_header_buttons_that_do_not_fit_move_to_overflow_menu(
    small_window: WindowDriver, fake_controls: FakeControls, monkeypatch
) -> None:
    # With a narrow font, every button fits.
    monkeypatch.setattr(small_window.window.surface, "measure_text_width", lambda text, font: 8.0 * len(text))
    small_window.window.panels.request_redraw()
    small_window.wait_for_frames(2)
    targets = [area.target for area in small_window.window.panels.clickable_areas["header"]]
    more = next(target for target in targets if target[0] == "more")
    visible_keys = [target[1] for target in reversed(targets) if target[0] == "key"]
    assert (visible_keys[0], visible_keys[-1]) == ("s", "z"), "what is used most has room"
    assert [*visible_keys[1:-1], *more[1:]] == ["m", "a", "t", "j"]
    small_window.click("header", more)
    small_window.choose_menu_item(list(small_window.wait_for_menu())[more.index("a", 1) - 1])
    small_window.wait_until(lambda: fake_controls.calls == [("add", 0)])


def test_m_key_opens_course_window(small_window: WindowDriver) -> None:
    small_window.press("m")
    [opened] = small_window.window.surface.opened
    assert (opened.request, opened.theme) == (WindowRequest("course"), small_window.window.theme)


@pytest.mark.lengthy
@on_tk
def test_hovering_truncated_text_shows_tooltip(small_window: WindowDriver) -> None:
    window = small_window.window
    window.view.show_notice("could not add a node: " + "what went wrong took many words to say, " * 4, 1e12)
    window.panels.request_redraw()
    small_window.wait_until(lambda: any(text.endswith(("…", "...")) for text in panel_texts(small_window, "cluster")))
    small_window.screen.move_pointer("cluster", window.panels.boxes["cluster"].width - 60, 20)
    small_window.wait_until(lambda: bool(window.surface.tooltip.winfo_ismapped()))
    assert window.surface.tooltip.cget("text") == window.view.notice
    small_window.screen.move_pointer("cluster", 60, 300)
    small_window.wait_until(lambda: not window.surface.tooltip.winfo_ismapped())


def test_popup_stays_in_bounds_and_does_not_cover_anchor() -> None:
    bounds = Box(0, 0, 1000, 600)
    for x in range(0, 1000, 90):
        for y in range(0, 600, 50):
            anchor = Box(x, y, min(1000, x + 80), min(600, y + 40))
            left, top = position_popup(anchor, 240, 200, bounds)
            assert 0 <= left <= 760
            assert 0 <= top <= 400
            assert left >= anchor.x1 or left + 240 <= anchor.x0 or top >= anchor.y1 or top + 200 <= anchor.y0, anchor


@pytest.mark.usefixtures("png_fonts")
@pytest.mark.parametrize(("name", "begins"), [("moment.svg", b"<svg "), ("moment.png", b"\x89PNG")])
def test_i_key_saves_window_as_image(small_window: WindowDriver, tmp_path, monkeypatch, name, begins) -> None:
    monkeypatch.chdir(tmp_path)
    file = Path(name)
    small_window.window.surface.save_path = file
    small_window.press("i")
    small_window.wait_until(file.exists)
    small_window.wait_until(lambda: file.read_bytes().startswith(begins))
    small_window.wait_until(lambda: f"saved {file}" in " ".join(panel_texts(small_window, "cluster")))


def test_long_path_in_a_notice_is_truncated(small_window: WindowDriver, tmp_path) -> None:
    small_window.window.surface.save_path = tmp_path / f"{'long' * 50}.svg"
    small_window.press("i")
    small_window.wait_until(lambda: "saved" in " ".join(panel_texts(small_window, "cluster")))
    assert any(text.endswith("…") for text in panel_texts(small_window, "cluster"))


@pytest.mark.parametrize(
    ("name", "why"), [("nowhere/moment.svg", "No such file"), ("moment.jpg", "must end in .svg or .png")]
)
def test_failure_to_save_image_shows_reason(small_window: WindowDriver, tmp_path, monkeypatch, name, why) -> None:
    small_window.window.surface.save_path = Path(name)
    monkeypatch.chdir(tmp_path)
    small_window.press("i")
    small_window.wait_until(lambda: why in small_window.window.view.notice)
    assert not (tmp_path / name).exists()
