"""Windows that show the same attempt at a lesson agree, and a finished attempt leaves the next one alone."""

from contextlib import ExitStack, closing

import pytest

from glassraft.gui.surface import WindowRequest
from glassraft.gui.windows.simulated import SimulatedWindows
from glassraft.learning.progress import LearnerProgress
from tests.support.recording_surface import RecordingSurface
from tests.support.scripts import ROOT

pytestmark = pytest.mark.thorough


@pytest.fixture
def open_lesson(tmp_path):
    """Yield a function that opens a lesson as another process would, with the same progress file."""
    with ExitStack() as stack:

        def open_window():
            windows = SimulatedWindows(ROOT, LearnerProgress(tmp_path / "learning.json"))
            window = windows.create(WindowRequest("lesson", 1), RecordingSurface())
            window.animate = False
            return stack.enter_context(closing(window))

        yield open_window


def proceed(window, until=999, *, choice=0):
    while not window.guide.is_finished and window.guide.step_index < until:
        window.select_choice(choice)
        window.next_step()


def test_step_back_from_the_score_saves_no_attempt(open_lesson):
    window = open_lesson()
    proceed(window)
    window.previous_step()
    guide = open_lesson().guide
    assert (guide.step_index, guide.answers) == (0, {})


def test_window_whose_attempt_was_finished_in_another_has_its_score_and_leaves_the_next_attempt_alone(open_lesson):
    one, other = open_lesson(), open_lesson()
    proceed(one)
    retake = open_lesson()
    proceed(retake, 3, choice=1)
    proceed(other, choice=1)
    assert other.guide.score == one.guide.score
    guide = open_lesson().guide
    assert (guide.step_index, guide.answers) == (3, retake.guide.answers)
