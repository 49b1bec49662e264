"""Reviewing a finished quiz leaves the next attempt without answers."""

from pathlib import Path
from unittest import mock

import pytest

from glassraft.gui.surface import WindowRequest
from glassraft.gui.windows import course_lessons
from glassraft.learning.course import QUIZ_SUBDIR
from glassraft.learning.progress import LearnerProgress


@pytest.mark.parametrize("is_reloaded", [False, True])
def test_step_back_from_the_score_saves_no_attempt(tmp_path, monkeypatch, is_reloaded):
    monkeypatch.setattr(course_lessons, "SimulatedLessonWindow", window_class := mock.MagicMock())
    progress = LearnerProgress(tmp_path / "progress.json")
    course = course_lessons.CourseLessons(Path(__file__).parents[2] / "lessons", progress)

    def open_quiz(step):
        course.create_window(WindowRequest("quiz", step=step), None, None)
        return window_class.call_args.args[0], window_class.call_args.kwargs["save_progress"]

    guide, save = open_quiz(None)
    while not guide.is_finished:
        if guide.current_step.choices and guide.can_learner_still_answer:
            guide.select_choice(0)
        guide.run_step_or_go_to_next()
        save(guide)
    if is_reloaded:
        guide.close()
        guide, save = open_quiz(guide.step_count)
    guide.go_back()
    save(guide)
    guide.close()
    assert (progress.saved_lesson_step(QUIZ_SUBDIR), progress.saved_answers(QUIZ_SUBDIR)) == (0, {})
    assert progress.saved_answers(QUIZ_SUBDIR, of_finished_attempt=True)
