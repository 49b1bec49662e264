"""Tests of where windows and menus open, and of which keys reach them. Other systems' windows are imitated."""

import ctypes
from contextlib import closing
from types import SimpleNamespace
from unittest.mock import Mock, call

import pytest

from glassraft.gui.drawing.layout import Box
from glassraft.gui.surface import KeyPressed
from glassraft.gui.windows.course import CourseWindow
from glassraft.learning.progress import LearnerProgress
from tests.gui.drivers import on_tk
from tests.support.requirements import import_tkinter_or_skip
from tests.support.scripts import ROOT

import_tkinter_or_skip()

from glassraft.gui.tk import canvas, surface  # noqa: E402

GEOMETRY = "1000x700+2000+50"
CONTROL = 0x4
ALT_ON_WINDOWS = 0x20000


@pytest.fixture
def make_surface(monkeypatch):
    """Return a function that creates a surface on a system, with an imitated root window in the given state."""
    for name in ("tkinter", "ImageCache"):
        monkeypatch.setattr(surface, name, Mock())

    def make(system, state="normal"):
        monkeypatch.setattr(surface, "sys", SimpleNamespace(platform=system))
        root = Mock(winfo_x=lambda: 1912, winfo_y=lambda: -8, winfo_screenheight=lambda: 1080)
        root.state.return_value = state
        root.geometry.return_value = GEOMETRY
        root.attributes.return_value = False
        monkeypatch.setattr(surface, "create_root_window", lambda: root)
        made = surface.TkSurface()
        made.fonts = Mock()
        return made

    return make


def list_geometry_changes(window):
    return [each.args[0] for each in window.root.geometry.call_args_list if each.args]


@pytest.mark.parametrize(
    ("state", "changes"), [("normal", [GEOMETRY]), ("zoomed", ["+1912+-8"]), ("iconic", [])], ids=str
)
@pytest.mark.parametrize("is_closing", [False, True], ids=["lesson", "course"])
def test_on_windows_next_window_gets_the_focus_and_no_size_from_a_maximized_or_minimized_one(
    make_surface, state, changes, is_closing
):
    course, lesson = make_surface("win32"), make_surface("win32")
    old, new = (lesson, course) if is_closing else (course, lesson)
    old.root.state.return_value = state
    lesson.take_place_of(course)
    if is_closing:
        lesson.close()
    assert list_geometry_changes(new) == changes
    assert (call("zoomed") in new.root.state.call_args_list) == (state == "zoomed")
    new.root.focus_force.assert_called_once()


@pytest.mark.parametrize("system", ["linux", "darwin"])
def test_elsewhere_no_focus_is_forced_and_the_course_keeps_its_geometry(make_surface, system):
    """Either would disturb a tiling window manager or full screen mode."""
    course, lesson = make_surface(system), make_surface(system)
    lesson.take_place_of(course)
    lesson.close()
    assert (list_geometry_changes(lesson), list_geometry_changes(course)) == ([GEOMETRY], [])
    assert not lesson.root.focus_force.called
    assert not course.root.focus_force.called
    course.root.deiconify.assert_called_once()


@pytest.mark.parametrize(
    ("is_full_screen", "size_px", "wanted"),
    [(True, (1920, 768), "1360x860"), (False, (1920, 1080), "1360x860"), (False, (1150, 1080), "1150x860")],
    ids=["full screen", "size of the screen", "tall and narrow"],
)
def test_lesson_after_one_as_tall_as_a_screen_gets_the_height_of_the_course_and_is_no_wider(
    make_surface, is_full_screen, size_px, wanted
):
    course, first, second = (make_surface("linux") for _ in range(3))
    course.size_px = (1360, 860)
    first.take_place_of(course)
    first.root.attributes.return_value = is_full_screen
    first.size_px = size_px
    second.take_place_of(course)
    assert list_geometry_changes(second) == [GEOMETRY, wanted]


@pytest.mark.parametrize(
    ("screen_size", "scale", "corner", "changes"),
    [
        ((1920, 1080), 1.5, (0, 0), ["+0+0", "1920x960"]),
        ((1366, 768), 1.0, (0, 40), ["+0+40", "1366x688"]),
        ((1366, 768), 1.0, (62, 0), ["+62+0", "1304x688"]),
        ((2560, 1440), 1.0, (0, 0), ["1400x900"]),
    ],
    ids=["laptop", "taskbar at the top", "taskbar on the left", "large screen"],
)
def test_on_windows_new_window_leaves_room_for_the_title_bar_and_the_taskbar(
    screen_size, scale, corner, changes, monkeypatch
):
    def get_work_area(action, parameter, rectangle, flags):
        rectangle[:] = *corner, *screen_size

    monkeypatch.setattr(canvas, "sys", SimpleNamespace(platform="win32"))
    monkeypatch.setattr(ctypes, "windll", Mock(user32=Mock(SystemParametersInfoW=get_work_area)), raising=False)
    monkeypatch.setattr(canvas, "DEFAULT_WINDOW_SIZE", (1400, 900))
    root = Mock(winfo_screenwidth=lambda: screen_size[0], winfo_screenheight=lambda: screen_size[1])
    root.winfo_fpixels.return_value = 96 * scale
    canvas.set_default_window_size(root, scale)
    assert root.geometry.call_args_list == [call(each) for each in changes]


@pytest.mark.parametrize(
    ("state", "char", "keys"),
    [(CONTROL | ALT_ON_WINDOWS, "[", ["["]), (CONTROL | ALT_ON_WINDOWS, "", []), (CONTROL, "\x0b", [])],
    ids=["AltGr", "Control and Alt", "Control"],
)
def test_on_windows_character_typed_with_alt_gr_is_not_ignored_like_a_shortcut(make_surface, state, char, keys):
    window, events = make_surface("win32"), []
    window._on_input = events.append
    window._on_key_press(SimpleNamespace(state=state, char=char, keysym="k", keycode=75, time=0))
    assert events == [KeyPressed(key) for key in keys]


def test_on_windows_key_is_a_repetition_until_it_is_released(make_surface):
    window, events = make_surface("win32"), []
    window._on_input = events.append
    first, repeated, release, second = (
        SimpleNamespace(state=0, char=" ", keysym="space", keycode=32, time=time) for time in (0, 500, 510, 600)
    )
    window._on_key_press(first)
    window._on_key_press(repeated)
    window._held_key.release(release)
    window._on_key_press(second)
    assert [each.is_repeat for each in events] == [False, True, False]


@pytest.mark.thorough
@on_tk
def test_next_lesson_opens_where_the_user_has_put_the_previous_one(screen, tmp_path):
    with closing(CourseWindow(ROOT, LearnerProgress(tmp_path / "learning.json"))) as course:
        opener = course.surface.opener
        course.navigate(("lesson", 1))
        screen.focus(opener.lesson_window)
        screen.surface.root.geometry("1100x700+200+60")
        screen.wait_until(lambda: screen.surface.root.geometry() == "1100x700+200+60")
        course.navigate(("lesson", 3))
        screen.focus(opener.lesson_window)
        assert screen.surface.root.geometry() == "1100x700+200+60"


@pytest.mark.parametrize(
    ("window_x", "monitor"),
    [(1920, range(1920, 3840)), (-1200, range(-1920, 0)), (1300, range(1920))],
    ids=["monitor on the right", "monitor on the left", "window partly off the screen"],
)
def test_menu_opens_beside_its_node_and_on_the_same_monitor(make_surface, window_x, monitor, monkeypatch):
    """The system would move a menu that leaves the screen, perhaps under the pointer."""
    menu = Mock(winfo_reqwidth=lambda: 200, winfo_reqheight=lambda: 300)
    monkeypatch.setattr(surface, "create_menu", lambda *_: menu)
    window = make_surface("win32")
    window.root.configure_mock(winfo_screenwidth=lambda: 1920, winfo_screenheight=lambda: 1080)
    window.root.configure_mock(winfo_rootx=lambda: window_x, winfo_rooty=lambda: 0)
    window.size_px = (1200, 700)
    window.painters["cluster"] = Mock(canvas=window.root)
    window.show_menu([], "cluster", Box(500, 100, 580, 180))
    left, top = menu.tk_popup.call_args.args
    assert left in monitor
    assert left + 199 in monitor
    assert left >= window_x + 580 or left + 200 <= window_x + 500 or top >= 180
