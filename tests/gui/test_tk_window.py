"""Tests of the main window on Tk: real mouse and keyboard input, fonts, painting and the release of resources."""

import gc
import os
import shutil
import signal
import subprocess
import sys
import threading
from contextlib import closing
from pathlib import Path
from unittest.mock import Mock

import pytest

import visualizer
from glassraft.gui.drawing import layout
from glassraft.gui.drawing.shapes import DisplayList, Text
from glassraft.gui.drawing.theme import DARK_THEME, LIGHT_THEME, blend_colours
from glassraft.gui.surface import PointerPressed, PointerReleased
from glassraft.gui.view_state import DEFAULT_TABS
from glassraft.gui.windows.course import CourseWindow
from glassraft.gui.windows.main import MainWindow
from glassraft.learning.progress import LearnerProgress
from tests.gui.conftest import FakeControls, OpenWindow
from tests.gui.drivers import WindowDriver, on_tk, panel_texts
from tests.gui.event_files import write_logs
from tests.gui.event_streams import MEMBERS, FakeClusterSource
from tests.gui.screens import Screen
from tests.support.requirements import import_tkinter_or_skip
from tests.support.scripts import ROOT

tkinter = import_tkinter_or_skip()

from glassraft.gui.tk import canvas, surface  # noqa: E402
from glassraft.gui.tk.canvas import CanvasPainter, ImageCache, create_root_window  # noqa: E402
from glassraft.gui.tk.fonts import BITMAP_FONTS_WARNING, WindowFonts  # noqa: E402

pytestmark = pytest.mark.thorough

needs_import = pytest.mark.skipif(shutil.which("import") is None, reason="ImageMagick is not installed")


@on_tk
def test_node_menu_kills_node_on_background_thread(
    live_window: tuple[WindowDriver, FakeClusterSource], fake_controls: FakeControls
) -> None:
    driver, _ = live_window
    driver.click("cluster", ("node", 2))
    driver.wait_for_menu()
    assert driver.window.view.selected == 2
    driver.press("Down", "Return")
    driver.wait_until(lambda: fake_controls.calls == [("kill", 2)])
    assert threading.main_thread().name not in fake_controls.threads, "an action never runs on the window's thread"
    driver.wait_until(lambda: "n2 was killed" in panel_texts(driver, "cluster"))


@pytest.mark.lengthy
@on_tk
@pytest.mark.parametrize(("system", "button"), [("aqua", "right"), ("x11", "left")])
def test_control_click_is_a_right_click_only_on_macos(
    open_window: OpenWindow, monkeypatch: pytest.MonkeyPatch, system: str, button: str
) -> None:
    monkeypatch.setattr(surface, "_windowing_system", lambda widget: system)
    driver, events = open_window(FakeClusterSource(), MEMBERS), []
    monkeypatch.setattr(driver.window.surface, "_on_input", events.append)
    driver.screen.move_pointer("cluster", 20, 20)
    driver.screen.xdotool("keydown", "ctrl", "click", "--repeat", 2, 1, "keyup", "ctrl")
    driver.wait_until(lambda: sum(isinstance(each, PointerReleased) for each in events) == 2)
    assert [each.button for each in events if isinstance(each, PointerPressed)] == [button, button]


@on_tk
def test_node_menu_lists_only_possible_actions(live_window: tuple[WindowDriver, FakeClusterSource]) -> None:
    driver, _ = live_window
    driver.click("cluster", ("node", 1))
    items = driver.wait_for_menu()
    assert list(items)[:2] == ["Kill n1", "Isolate n1"]
    assert all(items.values())
    driver.press("Escape")


@pytest.mark.lengthy
@on_tk
def test_keyboard_shortcuts_trigger_their_actions(
    live_window: tuple[WindowDriver, FakeClusterSource], fake_controls: FakeControls
) -> None:
    driver, _ = live_window
    window = driver.window
    driver.press("k")
    driver.wait_until(lambda: "select a node first: click it or press its number" in panel_texts(driver, "cluster"))
    driver.press("4")
    driver.wait_until(lambda: window.view.selected == 4)
    driver.press("k", "p", "s")
    driver.wait_until(lambda: len(fake_controls.calls) == 3)
    assert sorted(fake_controls.calls) == [("kill", 4), ("pause", 4), ("submit", 0)]
    driver.press("r")
    driver.wait_until(lambda: "cannot restart n4: it runs" in panel_texts(driver, "cluster"))
    driver.press("?")
    driver.wait_until(lambda: window.panels.overlay is not None)
    driver.press("?")
    driver.wait_until(lambda: window.panels.overlay is None)
    driver.press("Escape")
    driver.wait_until(lambda: window.view.selected is None)
    driver.press("Right")
    driver.wait_until(lambda: window.view.tab == "jobs")
    driver.press("d")
    driver.wait_until(lambda: window.theme == DARK_THEME)


@on_tk
def test_right_click_cuts_link_and_c_key_isolates_node(
    live_window: tuple[WindowDriver, FakeClusterSource], fake_controls: FakeControls
) -> None:
    driver, _ = live_window
    driver.click("cluster", ("link", 1, 2), button="right")
    driver.wait_until(lambda: fake_controls.calls == [("cut", 1)])
    driver.wait_until(lambda: "the link between n1 and n2 is cut" in panel_texts(driver, "cluster"))
    driver.press("3", "c")
    driver.wait_until(lambda: fake_controls.calls[1:] == [("cut", 4)])
    fake_controls.rejections["set_links"] = "not here"
    driver.press("c")
    driver.wait_until(lambda: "cannot isolate n3: not here" in panel_texts(driver, "cluster"))


@pytest.mark.lengthy
@on_tk
def test_lasso_partitions_network_and_button_heals_it(
    live_window: tuple[WindowDriver, FakeClusterSource], fake_controls: FakeControls
) -> None:
    driver, source = live_window
    box = driver.window.panels.boxes["cluster"]
    centres = layout.layout_node_ring(box.width, box.height, tuple(MEMBERS)).centres
    (x4, y4), (x5, y5) = centres[4], centres[5]
    around = [(x5 - 80, y5 - 70), (x5 + 80, y5 - 60), (x4 + 70, y4 - 60), (x4 + 70, y4 + 60), (x5 - 80, y4 + 60)]
    driver.screen.drag("cluster", *around)
    driver.wait_until(lambda: fake_controls.calls == [("cut", 6)])
    assert sorted(fake_controls.links) == [(4, 1), (4, 2), (4, 3), (5, 1), (5, 2), (5, 3)]
    driver.wait_until(lambda: "n4 and n5 partitioned from the rest" in panel_texts(driver, "cluster"))
    driver.screen.drag("cluster", (x5 - 80, y5 - 70), (x5 - 80, y5 + 70), (x5 - 60, y5 + 70))
    driver.wait_until(lambda: "but not all" in " ".join(panel_texts(driver, "cluster")))
    source.script.write(1, "links", cut=[4, 5])
    driver.wait_until(lambda: "2 cut" in panel_texts(driver, "cluster"))
    driver.click("cluster", ("key", "h"))
    driver.wait_until(lambda: fake_controls.calls[1:] == [("connect", 2)])
    assert fake_controls.links == [(1, 4), (1, 5)]


@pytest.mark.lengthy
@on_tk
def test_playback_is_controlled_by_mouse_and_keyboard(
    live_window: tuple[WindowDriver, FakeClusterSource], fake_controls: FakeControls
) -> None:
    driver, _ = live_window
    window, playback = driver.window, driver.window.playback
    driver.wait_until(lambda: len(window.model.sentences) > 12 and ("key", " ") in timeline_targets(driver))
    driver.click("time", ("key", " "))
    driver.wait_until(lambda: not playback.is_showing_present)
    paused_at = playback.model.now
    driver.wait_until(lambda: window.model.now > paused_at + 0.2)
    assert playback.model.now == paused_at
    driver.press(",")
    driver.wait_until(lambda: playback.model.now < paused_at)
    sentence_count = len(playback.event_descriptions())
    driver.press("[")
    driver.wait_until(lambda: len(playback.event_descriptions()) < sentence_count)
    earlier = playback.model.now
    driver.wait_until(lambda: ("key", "n") in timeline_targets(driver))
    assert "back to live  N" in panel_texts(driver, "time")
    assert_texts_fit(driver, "time")
    driver.press("1", "k")
    driver.wait_until(
        lambda: "you are viewing the past: press N to return to the present" in panel_texts(driver, "cluster")
    )
    assert fake_controls.calls == []
    driver.click("time", ("key", " "))
    driver.wait_until(lambda: playback.is_playing and playback.model.now > earlier)
    driver.click("time", ("moment",))
    driver.wait_until(lambda: not playback.is_playing)
    driver.press("n")
    driver.wait_until(lambda: playback.is_showing_present)


def timeline_targets(driver: WindowDriver) -> set[tuple[str | int, ...]]:
    return {area.target for area in driver.window.panels.clickable_areas.get("time", ())}


@pytest.mark.lengthy
@needs_import
@on_tk
def test_screen_shows_theme_colours_with_antialiasing(live_window: tuple[WindowDriver, FakeClusterSource]) -> None:
    driver, source = live_window
    source.kill(1)
    source.kill(5, "silent")
    driver.wait_until(
        lambda: (
            driver.window.playback.model.node_availability(1) == "killed"
            and driver.window.playback.model.node_availability(5) == "paused"
        )
    )
    driver.wait_for_frames(5)
    colours = driver.screen.count_colours()
    assert len(colours) > 100, "soft edges and soft text"
    for colour, minimum in (
        (LIGHT_THEME.window, 20_000),
        (LIGHT_THEME.panel, 200_000),
        (LIGHT_THEME.term_colour(1), 500),
        (LIGHT_THEME.dead_fill, 2_000),
        (LIGHT_THEME.timer, 100),
    ):
        assert colours.get(bytes.fromhex(colour[1:]), 0) >= minimum, colour


@pytest.mark.lengthy
@needs_import
@on_tk
def test_dark_theme_leaves_no_light_theme_pixels(live_window: tuple[WindowDriver, FakeClusterSource]) -> None:
    driver, _ = live_window
    driver.press("d")
    driver.wait_until(lambda: driver.window.theme == DARK_THEME)
    driver.wait_for_frames(20)
    colours = driver.screen.count_colours()
    assert colours.get(bytes.fromhex(DARK_THEME.panel[1:]), 0) > 200_000
    assert colours.get(bytes.fromhex(LIGHT_THEME.window[1:]), 0) == 0
    edge = blend_colours(LIGHT_THEME.term_colour(1), LIGHT_THEME.panel, 0.2)
    assert colours.get(bytes.fromhex(edge[1:]), 0) < 20


@pytest.mark.lengthy
@pytest.mark.parametrize("count", [1, 5, 7])
@pytest.mark.parametrize("size", [layout.MIN_WINDOW_SIZE, layout.DEFAULT_WINDOW_SIZE])
@on_tk
def test_text_is_never_clipped_or_overlapping(open_window: OpenWindow, size: tuple[int, int], count: int) -> None:
    source = FakeClusterSource(list(range(1, count + 1)), jobs_per_s=20)
    driver = open_window(source, source.members)
    window = driver.window
    driver.screen.resize(*size)
    driver.wait_until(lambda: window.model.leader is not None)
    window.view.selected = source.leader
    for tab, _ in DEFAULT_TABS:
        window.view.tab = tab
        window.panels.request_redraw()
        driver.wait_for_frames(4)
        for panel in window.panels.boxes:
            assert_texts_fit(driver, panel)


def assert_texts_fit(driver: WindowDriver, panel: str) -> None:
    """Assert that every text item lies within its panel, and that no two overlap. Message labels are ignored."""
    painter = driver.window.surface.painters[panel]
    canvas = painter.canvas
    width, height = canvas.winfo_width(), canvas.winfo_height()
    boxes = []
    for key, painted in painter._painted.items():
        if isinstance(painted.shape, Text) and painted.shape.text and not key.startswith("m "):
            box = canvas.bbox(painted.item)
            assert box[0] >= 0, (panel, key)
            assert box[1] >= 0, (panel, key)
            assert box[2] <= width + 1, (panel, key)
            assert box[3] <= height + 1, (panel, key)
            x, y = (2, 3) if painted.kind == "text" else (0, 0)  # An image has no space around its letters.
            boxes.append((key, (box[0] + x, box[1] + y, box[2] - x, box[3] - y)))
    for index, (key, one) in enumerate(boxes):
        for other_key, other in boxes[index + 1 :]:
            apart = one[2] <= other[0] or other[2] <= one[0] or one[3] <= other[1] or other[3] <= one[1]
            assert apart, (panel, key, other_key)


@on_tk
def test_resized_window_is_magnified_with_its_open_overlay(live_window: tuple[WindowDriver, FakeClusterSource]) -> None:
    driver, _ = live_window
    window, tk = driver.window, driver.window.surface
    window.show_key_help()
    for size, scale in (("1920x1080", 1.5), ("1366x660", 1.0)):
        tk.root.geometry(size)
        driver.wait_until(lambda scale=scale: tk.scale == scale)
        driver.wait_for_frames(2)
        assert tk.fonts.fonts["body"].cget("size") == -12 * scale
        assert tk.painters["header"].canvas.winfo_width() == tk.size_px[0]
        assert "Keys" in panel_texts(driver, "overlay")
        assert_texts_fit(driver, "cluster")


@on_tk
def test_simple_view_fits_half_a_screen_and_the_details_widen_the_window(
    live_window: tuple[WindowDriver, FakeClusterSource],
) -> None:
    driver, _ = live_window
    window = driver.window
    window.toggle_details()
    driver.screen.resize(680, 700)
    driver.wait_for_frames(2)
    assert max(box.x1 for box in window.panels.boxes.values()) == 680
    for panel in ("header", "tabs", "queue"):
        assert_texts_fit(driver, panel)
    window.toggle_details()
    driver.wait_until(lambda: window.surface.size == (1024, 700))


@pytest.mark.lengthy
@on_tk
def test_canvas_items_are_reused_between_frames(live_window: tuple[WindowDriver, FakeClusterSource]) -> None:
    driver, _ = live_window
    driver.wait_for_frames(60)
    painter = driver.window.surface.painters["cluster"]
    items = {key: painted.item for key, painted in painter._painted.items() if not key.startswith("m ")}
    count = len(painter.canvas.find_all())
    driver.wait_for_frames(60)
    assert all(painter._painted[key].item == item for key, item in items.items() if key in painter._painted)
    assert len(painter.canvas.find_all()) < count + 60, "messages come and go on the same items"
    assert painter.changed_item_count < len(painter._painted) / 2, "only what changed is touched"


class CoreFont(tkinter.font.Font):
    """A font that measures like Tk without Xft, which shows an escape code for a character that no X font has."""

    def measure(self, text: str, displayof: tkinter.Misc | None = None) -> int:
        return 6 * len(text.encode("latin-1", "backslashreplace"))


@pytest.mark.usefixtures("font_directory")
def test_characters_missing_from_font_fall_back_to_ascii(display: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("DISPLAY", display)
    monkeypatch.setattr(tkinter.font, "Font", CoreFont)
    monkeypatch.setattr("glassraft.gui.tk.fonts._has_only_bitmap_fonts", lambda root: True)
    root = create_root_window()
    try:
        canvas, fonts = tkinter.Canvas(root), WindowFonts(root, 1.0)
        painter = CanvasPainter(canvas, fonts, ImageCache(root), 1.0, "white")
        texts = {"keys": "← →", "play": "▶", "cut": "All 66 rules", "own": "§5.2 · für"}
        painter.paint(DisplayList(tuple(Text(key, 9, 9, text, "black", max_width=60) for key, text in texts.items())))
        written = [canvas.itemcget(item, "text") for item in canvas.find_all() if canvas.type(item) == "text"]
        assert written == ["<- ->", ">", "All 66...", "§5.2 · für"]
        assert fonts.measure_text_width("…", "body") == 18
    finally:
        root.destroy()


def test_cached_image_stays_in_use_until_the_cache_is_cleared(display: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("DISPLAY", display)
    root = create_root_window()
    try:
        blank = tkinter.PhotoImage(master=root, width=1, height=1)
        cache = ImageCache(root)
        name = str(cache.get(("dot",), lambda: (root.tk.call(blank, "data", "-format", "png"), 0, 0))[0])
        assert root.tk.call("image", "inuse", name)
        cache.clear()
        assert name not in root.image_names()
    finally:
        root.destroy()


def test_ctrl_c_interrupts_window(display: str, monkeypatch: pytest.MonkeyPatch, fake_controls: FakeControls) -> None:
    monkeypatch.setenv("DISPLAY", display)

    window = MainWindow("Glassraft", MEMBERS, fake_controls, FakeClusterSource())
    window.surface.call_later(0.3, lambda: signal.raise_signal(signal.SIGINT))
    before = signal.signal(signal.SIGINT, signal.default_int_handler)  # shell background jobs ignore SIGINT
    try:
        with pytest.raises(KeyboardInterrupt):
            window.run()
    finally:
        signal.signal(signal.SIGINT, before)


def test_ctrl_c_interrupts_window_while_tkinter_deletes_a_timer(display, monkeypatch, fake_controls):
    """tkinter has then deleted the timer's Tcl command, but still lists it."""
    monkeypatch.setenv("DISPLAY", display)
    monkeypatch.setattr(tkinter, "_default_root", None)  # The failed `destroy` does not reset it for later tests.
    window = MainWindow("Glassraft", MEMBERS, fake_controls, FakeClusterSource())
    root = window.surface.root

    def delete_and_interrupt(name):
        del root.deletecommand
        root.tk.deletecommand(name)
        raise KeyboardInterrupt

    window.surface.call_later(0.3, lambda: setattr(root, "deletecommand", delete_and_interrupt))
    with pytest.raises(KeyboardInterrupt):
        window.run()


@on_tk
def test_closed_window_releases_tk_images_and_fonts(open_window: OpenWindow) -> None:
    """Regression: each Tk image that another thread garbage-collected blocked it for a second, so leases expired."""
    kinds = (tkinter.Image, tkinter.font.Font)
    gc.collect()
    # `isinstance` would evaluate the lazy objects that other tests leave behind, such as the settings of Django.
    before = {id(each) for each in gc.get_objects() if issubclass(type(each), kinds)}
    driver = open_window(FakeClusterSource(), MEMBERS)
    driver.window.close()
    left = [each for each in gc.get_objects() if issubclass(type(each), kinds) and id(each) not in before]
    assert left == []


GC_ON_OTHER_THREAD_SCRIPT = """
import gc, threading
from glassraft.gui.tk.canvas import create_root_window

gc.disable()
root = create_root_window()
root.destroy()
root.itself = root
del root
thread = threading.Thread(target=gc.collect)
thread.start()
thread.join()
"""


@pytest.mark.parametrize(("screen", "scale"), [((800, 600), 800 / 1024), ((1024, 728), 1.0), ((3840, 2120), 1.5)])
def test_zoomed_scale_is_limited_by_screen_size(
    screen: tuple[int, int], scale: float, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(canvas, "display_scale", lambda root: 1.0)
    monkeypatch.setattr(canvas, "usable_screen_size", lambda root: screen)
    assert canvas.zoomed_display_scale(None, 1.5) == scale


def test_closed_window_can_be_garbage_collected_on_another_thread(display: str) -> None:
    """Otherwise Tcl aborts the process before cluster.py has stopped its nodes."""
    environment = {**os.environ, "DISPLAY": display}
    command = [sys.executable, "-c", GC_ON_OTHER_THREAD_SCRIPT]
    result = subprocess.run(command, cwd=visualizer.ROOT, env=environment, capture_output=True, text=True)
    assert (result.returncode, result.stderr.removeprefix(f"{BITMAP_FONTS_WARNING}\n")) == (0, "")


def test_missing_display_is_reported_with_export_alternative(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    write_logs(tmp_path)
    monkeypatch.setenv("DISPLAY", ":65000")
    monkeypatch.setattr("sys.argv", ["visualizer.py", "--logs", str(tmp_path)])
    assert visualizer.main() == 1
    message = capsys.readouterr().err
    assert "cannot open a window" in message
    assert "--png FILE or --svg FILE" in message
    assert "--headless" not in message


@on_tk
def test_course_stays_hidden_between_two_lessons(
    screen: Screen, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with closing(CourseWindow(ROOT, LearnerProgress(tmp_path / "learning.json"))) as course:
        monkeypatch.setattr(course.surface.root, "deiconify", show_course := Mock())
        course.navigate(("lesson", 1))
        first = course.surface.opener.lesson_window
        course.navigate(("lesson", 3))
        assert (first.is_open, show_course.call_count) == (False, 0)
        course.surface.opener.lesson_window.close()
        assert show_course.call_count == 1
