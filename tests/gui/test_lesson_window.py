"""Tests of keyboard input in the lesson window."""

import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from glassraft.learning.course import read_lesson_parts
from glassraft.learning.playground_runner import PlaygroundLessonRunner
from tests.gui.conftest import Person

pytestmark = pytest.mark.skipif(shutil.which("xdotool") is None, reason="xdotool is not installed")

LESSON = """\
# Lesson 24: Two steps
cluster 3

# Who leads?
# ? n1 | n1 leads term 1
# ? n2
timeout n1

# Nothing is asked.
heartbeat n1

# A word is misspelt.
timeot n1
"""


@pytest.fixture
def pupil(display: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Person]:
    """Open a window on `LESSON`, and yield its driver."""
    monkeypatch.setenv("DISPLAY", display)
    from glassraft.gui.windows.lesson import LessonWindow

    (tmp_path / "24_two.txt").write_text(LESSON, "utf-8")
    guide = PlaygroundLessonRunner(read_lesson_parts(tmp_path / "24_two.txt"))
    window = LessonWindow(guide, animate=False)
    person = Person(window, display)
    person.points(700, 400)  # key events go to the window under the pointer
    window.start()
    person.waits_for_frames(3)
    yield person
    window.close()
    guide.close()


def test_a_letter_pressed_too_late_changes_no_cluster(pupil: Person) -> None:
    guide = pupil.window.guide
    pupil.presses("b")
    pupil.waits(lambda: guide.selected_choice == 1)
    pupil.presses("space")
    pupil.waits(lambda: guide.has_step_run)
    happened = guide.playground.current
    pupil.presses("a", "v")  # a letter that selects no answer keeps its usual binding
    pupil.waits(lambda: pupil.window.view.tab == "messages")
    assert (guide.playground.current, guide.selected_choice) == (happened, 1)


def test_a_step_that_cannot_be_carried_out_says_why(pupil: Person) -> None:
    window, guide = pupil.window, pupil.window.guide
    while guide.step_index < guide.step_count - 1:
        guide.advance()
    pupil.presses("space")
    pupil.waits(lambda: window.view.notice != "")
    assert window.view.notice.startswith("'timeot n1': 'timeot' is no word of a scenario")
    assert (guide.step_index, guide.has_step_run) == (guide.step_count - 1, False)
