"""Tests that the lessons' pictures show each response, the states of jobs, and crashed workers."""

import re
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing
from pathlib import Path

import pytest

from glassraft.gui.drawing.shapes import Text
from glassraft.gui.scene.client_requests import find_client_requests
from glassraft.gui.windows.lesson import SimulatedLessonWindow
from glassraft.learning.course import read_lesson_parts
from glassraft.learning.playground_runner import PlaygroundLessonRunner
from glassraft.playground.playground import Playground
from glassraft.simulation.scenario import ScenarioError
from glassraft.site.app.picture_text import describe_picture
from tests.gui.drivers import WindowDriver
from tests.gui.screens import Screen

LESSONS_DIR = Path(__file__).parents[2] / "lessons" / "classic"

AnswerStep = Callable[[int, int], SimulatedLessonWindow]


@pytest.fixture
def answer_step(screen: Screen) -> Iterator[AnswerStep]:
    """Yield a function that opens the simple view of a lesson at the answer of a step, counted from 1."""

    def open_window(lesson: int, step: int) -> SimulatedLessonWindow:
        runner = PlaygroundLessonRunner(read_lesson_parts(next(LESSONS_DIR.glob(f"{lesson:02}_*"))))
        stack.callback(runner.close)
        runner.skip_to_step(step - 1)
        runner.run_step_or_go_to_next()
        window = SimulatedLessonWindow(runner, animate=False, surface=screen.create_surface())
        stack.callback(window.close)
        window.use_simple_view()
        WindowDriver(window, screen)
        return window

    with ExitStack() as stack:
        yield open_window


def read_panel(window: SimulatedLessonWindow, name: str) -> str:
    return " ".join(shape.text for shape in window.panels.display_lists[name].shapes if isinstance(shape, Text))


@pytest.mark.sampled(5)
@pytest.mark.parametrize(
    ("lesson", "step", "words"),
    [
        (7, 5, "n1 reports unknown outcome for a, leadership lost"),
        (8, 2, "n1 returns 1 job: old"),
        (8, 10, "n1 holds a lease, and returns 1 job: old"),
        (13, 7, "n2 rejects the change, no entry of its term is committed yet"),
        (16, 6, "n1 rejects the read, not the leader"),
        (17, 5, "n2 acknowledges pay as a duplicate of entry 2"),
        (17, 9, "n2 rejects a, not the leader; try n1"),
    ],
)
def test_card_shows_the_answer_of_a_step(answer_step: AnswerStep, lesson: int, step: int, words: str) -> None:
    window = answer_step(lesson, step)
    assert words in read_panel(window, "cluster")
    assert words in " ".join(describe_picture(window))


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("lesson", "step", "pattern"),
    [
        (88, 3, r"w1 killed .*lease expired .*w2 .*job invoice token 6 paid twice"),
        (88, 5, r"w2 .*job invoice token 6 still paid once"),
        (18, 2, r"w1 .*job paint token 3 .*w2 got no job"),
        (18, 6, r"w2 .*job paint token 5 .*(done|lease)"),
        (18, 7, r"w1 .*job paint token 3 rejected.*w2 .*job paint token 5"),
        (19, 3, r"w1 killed .*w2 killed .*w3 .*job sweep (token |#)8 done"),
    ],
)
def test_tiles_show_the_workers_of_a_step(answer_step: AnswerStep, lesson: int, step: int, pattern: str) -> None:
    window = answer_step(lesson, step)
    assert re.search(pattern, read_panel(window, "cluster"))
    assert "→" not in read_panel(window, "cluster"), "a worker has no card"


def test_worker_cannot_report_a_job_after_its_crash() -> None:
    script = ["cluster 3 leader=n1", "propose n1 a", "take w1 n1", "crash w1"]
    with closing(Playground(script)) as playground, pytest.raises(ScenarioError, match="w1 has not claimed a job"):
        playground.run_step("complete w1 n1")


def test_crash_of_a_node_does_not_mark_a_worker_with_its_name() -> None:
    with closing(Playground(["cluster 3 leader=n1", "propose n1 a", "take n2 n1", "crash n2"])) as playground:
        assert not find_client_requests(playground.current)[-1].has_client_crashed
        assert playground.current.workers["n2"].job == "a"
        assert playground.current.process_states[2] != "running"


@pytest.mark.sampled(3)
@pytest.mark.parametrize(("step", "job_count"), [(3, 2), (5, 1), (7, 2)])
def test_queue_shows_whether_a_retry_has_added_a_job(answer_step: AnswerStep, step: int, job_count: int) -> None:
    assert read_panel(answer_step(17, step), "queue").count("pay") == job_count


def test_queue_shows_that_a_poison_job_is_dead(answer_step: AnswerStep) -> None:
    window = answer_step(19, 3)
    assert "job poison dead attempt 2: its lease expired" in read_panel(window, "queue")
    assert "job poison · dead" in " ".join(describe_picture(window))


@pytest.mark.sampled(4)
@pytest.mark.parametrize(("lesson", "step"), [(3, 2), (7, 2), (17, 9), (86, 2)])
def test_queue_is_hidden_if_the_picture_already_shows_the_jobs(answer_step: AnswerStep, lesson: int, step: int) -> None:
    assert "queue" not in answer_step(lesson, step).panels.boxes


def test_count_of_copies_names_its_entry_if_an_older_one_is_uncommitted_too(answer_step: AnswerStep) -> None:
    assert "1 of 5 copies of entry 3" in read_panel(answer_step(6, 4), "cluster")


def test_node_that_awaits_its_removal_has_no_election_timer(answer_step: AnswerStep) -> None:
    keys = {shape.key for shape in answer_step(85, 5).panels.display_lists["cluster"].shapes}
    assert keys & {"n2 timer", "n3 timer"} == {"n3 timer"}


def test_client_is_hidden_once_its_step_has_cut_off_its_server(answer_step: AnswerStep) -> None:
    picture = read_panel(answer_step(86, 7), "cluster")
    assert "majority" in picture
    assert "submits" not in picture
