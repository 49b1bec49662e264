"""Tests of what the course, the quiz and a challenge show, and what a double click does there."""

from contextlib import closing

import pytest

from glassraft.gui.drawing.shapes import Text
from glassraft.gui.narration.lesson_text import describe_lesson
from glassraft.gui.surface import PointerPressed, WindowRequest
from glassraft.gui.windows.simulated import SimulatedWindows
from glassraft.learning.course import CHALLENGE_LESSON_FILE_STEM, QUIZ_QUESTION_COUNT, read_course, read_quiz
from glassraft.learning.progress import LearnerProgress
from tests.support.recording_surface import RecordingSurface
from tests.support.scripts import ROOT


@pytest.fixture
def progress(tmp_path):
    return LearnerProgress(tmp_path / "learning.json")


@pytest.fixture
def surface():
    return RecordingSurface()


@pytest.fixture
def show(progress, surface):
    def show(request):
        window = SimulatedWindows(ROOT, progress).create(request, surface)
        window.start()
        surface.run_until(lambda: all(panel.display_list.shapes for panel in surface.panels.values()))
        return closing(window)

    return show


def double_click(surface, panel, target):
    box = next(area.region for area in surface.panels[panel].display_list.clickable_areas if area.target == target)
    for is_double in (False, True):
        surface.send(PointerPressed(panel, (box.x0 + box.x1) / 2, (box.y0 + box.y1) / 2, is_double=is_double))


def test_double_click_on_continue_does_not_reveal_the_next_answer(show, surface):
    with show(WindowRequest("lesson", 1)) as window:
        double_click(surface, "tabs", ("lesson", "on"))
        assert (window.guide.step_index, window.guide.has_step_run) == (1, False)


def test_double_click_advances_a_broken_rule_by_one_step(show, surface):
    with show(WindowRequest("course")) as window:
        window.activate_element(("rule", "votes-twice"))
        double_click(surface, "body", ("lesson", "on"))
        assert window.page.step_index == 1


def test_quiz_has_the_same_number_of_questions_everywhere(show, surface):
    with show(WindowRequest("course")):
        assert f"{QUIZ_QUESTION_COUNT} questions · 14 min" in surface.texts("body")
    with show(WindowRequest("quiz")) as window:
        text = describe_lesson(window.guide, is_playing=False, has_next_lesson=False)
        assert text.text.startswith(f"These {QUIZ_QUESTION_COUNT} questions")
        assert text.progress == f"question 1 of {QUIZ_QUESTION_COUNT} · 14 min left"
        assert window.guide.records[-1].step.choices  # No step follows the last question, with a higher number.


def test_lesson_begins_with_the_minutes_that_the_course_lists(show):
    lesson = read_course(ROOT / "lessons")[0].lessons[1]
    with show(WindowRequest("lesson", lesson.number)) as window:
        text = describe_lesson(window.guide, is_playing=False, has_next_lesson=False)
    assert text.progress.endswith(f" · {lesson.estimated_minutes} min left")


def test_saved_points_are_shown_as_right_answers(show, surface, progress):
    progress.save_record_fields("quiz", best=22.1)
    with show(WindowRequest("course")):
        assert "your best: 7 of 19" in surface.texts("body")


def test_introduction_of_the_quiz_says_which_questions_have_no_empty_entries():
    parts = read_quiz(ROOT / "lessons")
    are_off = ["empty_entries=off" in part.setup_lines[0] for part in parts for step in part.steps if step.choices]
    assert f"The first {are_off.index(False)} questions omit no-op entries." in parts[0].steps[0].text


def test_goal_of_a_challenge_is_in_large_type(show, surface):
    with show(WindowRequest("scenario", file=f"classic/{CHALLENGE_LESSON_FILE_STEM}.txt")):
        texts = [each for each in surface.panels["time"].display_list.shapes if isinstance(each, Text)]
        assert [each.font for each in texts if "12 of 12 moves left" in each.text] == ["large strong"]
