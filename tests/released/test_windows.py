"""The window classes keep the attributes and methods through which earlier programs used Tk."""

from contextlib import closing

import pytest

from glassraft.gui.windows.course import CourseWindow
from glassraft.gui.windows.lesson import SimulatedLessonWindow
from glassraft.gui.windows.playground import PlaygroundWindow
from glassraft.learning.course import read_course
from glassraft.learning.playground_runner import PlaygroundLessonRunner
from glassraft.learning.progress import LearnerProgress
from glassraft.playground.playground import Playground
from tests.support.scripts import ROOT

pytestmark = pytest.mark.thorough


@pytest.fixture(autouse=True)
def use_display(display, monkeypatch):
    monkeypatch.setenv("DISPLAY", display)


@pytest.fixture
def course(tmp_path):
    with closing(CourseWindow(ROOT, LearnerProgress(tmp_path / "learning.json"))) as window:
        yield window


def finish(lesson):
    """Play a lesson to its end, and press its last button."""
    lesson.animate = False
    while not lesson.guide.is_finished:
        lesson.next_step()
    lesson.next_step()


def test_cluster_window_can_be_closed_by_a_timer_on_its_root():
    with closing(Playground.with_node_count(3)) as playground:
        window = PlaygroundWindow(playground)
        assert window.panels.painters["cluster"].canvas.master is window.root
        assert (window.panels.menu, window.panels.fonts) == (None, window.surface.fonts)
        window.root.after(0, window.close)
        window.run()
    assert not window.is_open


def test_page_window_has_its_tk_objects_and_size_in_pixels(course):
    assert course.painters["body"].canvas.master is course.root
    assert course.fonts.measure_text_width("Raft", "body") > 0
    assert course.size == tuple(round(side * course.scale) for side in course.surface.size)


def test_subclass_can_assign_a_former_attribute(course):
    course.size = (1, 2)
    assert course.size == (1, 2)


@pytest.mark.parametrize("method", ["ask", "run_quiz"])
def test_quiz_blocks_until_it_is_closed(course, method):
    opener = course.surface.opener
    course.root.after(0, lambda: opener.lesson_window.close())
    getattr(course, method)()
    assert (opener.lesson_window.is_open, course.root.state()) == (False, "normal")


@pytest.mark.parametrize("method", ["teach", "run_lesson"])
def test_lesson_blocks_until_the_next_lesson_is_closed(course, method):
    opener, (first, second, *_) = course.surface.opener, course.course.lessons.values()

    def go_to_next_lesson():
        lesson = opener.lesson_window
        lesson.on_close(lambda: course.root.after(0, lambda: opener.lesson_window.close()))
        finish(lesson)

    course.root.after(0, go_to_next_lesson)
    getattr(course, method)(first)
    assert (opener.lesson_window.is_open, opener.lesson_window.guide.title) == (False, second.parts[0].title)


@pytest.mark.parametrize("has_next_lesson", [False, True])
def test_lesson_window_reports_whether_the_next_lesson_was_requested(has_next_lesson):
    with closing(PlaygroundLessonRunner(read_course(ROOT / "lessons")[0].lessons[0].parts)) as guide:
        window = SimulatedLessonWindow(guide, has_next_lesson=has_next_lesson)
        finish(window)
        window.run()
    assert window.is_next_lesson_requested is has_next_lesson
