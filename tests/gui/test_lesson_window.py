"""Tests of keyboard input in the lesson window."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from glassraft.gui.narration.lesson_text import describe_lesson
from glassraft.gui.windows.lesson import SimulatedLessonWindow
from glassraft.learning.course import read_lesson_parts
from glassraft.learning.lesson import parse_lesson_part
from glassraft.learning.lesson_runner_base import LessonRunner
from glassraft.learning.playground_runner import PlaygroundLessonRunner
from tests.gui.drivers import WindowDriver, on_tk
from tests.gui.screens import Screen

LESSON = """\
# Lesson 24: Two steps
cluster 3

# How many leaders are there?
# ? 1 | n1 leads term 1
# ? 0
timeout n1

# Nothing is asked.
heartbeat n1

# A word is misspelt.
timeot n1
"""


@pytest.fixture
def lesson_driver(screen: Screen, tmp_path: Path) -> Iterator[WindowDriver]:
    """Open a window on `LESSON`, and yield its driver."""
    (tmp_path / "24_two.txt").write_text(LESSON, "utf-8")
    runner = PlaygroundLessonRunner(read_lesson_parts(tmp_path / "24_two.txt"))
    window = SimulatedLessonWindow(runner, animate=False, surface=screen.create_surface())
    yield WindowDriver(window, screen)
    if window.is_open:
        window.close()
    runner.close()


def test_answer_key_is_ignored_after_step_has_run(lesson_driver: WindowDriver) -> None:
    runner = lesson_driver.window.guide
    assert runner.current_step.displayed_choices == [1, 0]
    lesson_driver.press("a", "c")  # A is the second choice in the file, and C does not exist.
    lesson_driver.wait_until(lambda: runner.selected_choice == 1)
    lesson_driver.press(" ")
    lesson_driver.wait_until(lambda: runner.has_step_run)
    step = runner.playground.current
    lesson_driver.press("b", "v")  # only the letters A to F are reserved for answers
    lesson_driver.wait_until(lambda: lesson_driver.window.view.tab == "messages")
    assert (runner.playground.current, runner.selected_choice) == (step, 1)


def test_invalid_step_shows_error_and_does_not_advance(lesson_driver: WindowDriver) -> None:
    window, runner = lesson_driver.window, lesson_driver.window.guide
    while runner.step_index < runner.step_count - 1:
        runner.run_step_or_go_to_next()
    lesson_driver.press(" ")
    lesson_driver.wait_until(lambda: window.view.notice != "")
    assert window.view.notice.startswith("'timeot n1': unknown scenario command 'timeot'")
    assert (runner.step_index, runner.has_step_run) == (runner.step_count - 1, False)


@pytest.mark.thorough
@on_tk
def test_answer_letter_needs_shift_for_its_other_action(lesson_driver: WindowDriver) -> None:
    window, runner = lesson_driver.window, lesson_driver.window.guide
    runner.skip_to_step(1)  # This step has no answers.
    lesson_driver.wait_until(lambda: window.model.leader is not None)
    step = runner.playground.current
    lesson_driver.press("a", "v")
    lesson_driver.wait_until(lambda: window.view.tab == "messages")
    assert runner.playground.current is step
    lesson_driver.press("A")
    lesson_driver.wait_until(lambda: 4 in runner.playground.current.process_states)


def test_deliver_button_does_not_advance_the_lesson(lesson_driver: WindowDriver) -> None:
    window = lesson_driver.window
    lesson_driver.click("time", ("key", " "))
    lesson_driver.wait_until(lambda: window.view.notice != "" or window.guide.has_step_run)
    assert not window.guide.has_step_run


@pytest.mark.sampled(2)
@pytest.mark.parametrize("use_mouse", [False, True])
@on_tk
def test_closing_a_finished_lesson_causes_no_tcl_error(lesson_driver: WindowDriver, use_mouse: bool) -> None:
    window, runner, errors = lesson_driver.window, lesson_driver.window.guide, []
    window.surface.root.tk.createcommand("record_error", lambda message, _: errors.append(message))
    window.surface.root.tk.eval("interp bgerror {} record_error")
    runner.records.pop()  # The last step is invalid.
    while not runner.is_finished:
        window.next_step()
    if use_mouse:
        lesson_driver.click("tabs", ("lesson", "on"))
    else:
        lesson_driver.press(" ")
    lesson_driver.wait_until(lambda: not window.is_open)
    window.surface.root.tk.eval("update")
    assert errors == []


@on_tk
def test_page_keys_change_the_step(lesson_driver: WindowDriver) -> None:
    runner = lesson_driver.window.guide
    lesson_driver.press("Prior", "Next", "Next")
    lesson_driver.wait_until(lambda: runner.step_index == 1)
    lesson_driver.press("Prior")
    lesson_driver.wait_until(lambda: (runner.step_index, runner.has_step_run) == (0, True))


def test_page_down_does_not_close_a_finished_lesson(lesson_driver: WindowDriver) -> None:
    window, runner = lesson_driver.window, lesson_driver.window.guide
    runner.records.pop()  # The last step is invalid.
    while not runner.is_finished:
        window.next_step()
    lesson_driver.press("Next")
    lesson_driver.wait_for_frames(2)
    assert window.is_open


@pytest.mark.parametrize(
    ("step", "label"),
    [
        ("# Why?\nquiet\nlogs n1\n# = Because.", "Show the answer"),
        ("# Who leads?\n# ? No node\nlogs", "Show the answer"),
        ("# Look at the logs.\nlogs", "Continue"),
        ("# Why?\ntimeout n1\nlogs\n# = Because.", "Run this step"),
    ],
)
def test_button_offers_to_run_a_step_only_if_something_happens(step: str, label: str) -> None:
    runner = LessonRunner([parse_lesson_part(["# T", "cluster 3", *step.splitlines()])])
    assert describe_lesson(runner, is_playing=False, has_next_lesson=False).next_label == label


def test_lessons_key_returns_to_the_course_without_a_second_window(lesson_driver: WindowDriver) -> None:
    window, opened = lesson_driver.window, lesson_driver.window.surface.opened
    lesson_driver.press("m")
    lesson_driver.wait_until(lambda: not window.is_open or bool(opened))
    assert opened == []


@pytest.mark.parametrize("key", ["Return", "KP_Enter"])
def test_either_enter_key_continues_the_lesson(lesson_driver: WindowDriver, key: str) -> None:
    lesson_driver.press("a", key)
    assert lesson_driver.window.guide.has_step_run


@pytest.mark.thorough
@on_tk
def test_held_space_acts_once_and_the_next_press_acts_again(lesson_driver: WindowDriver, monkeypatch) -> None:
    window, keys = lesson_driver.window, []
    handle_key = window._on_key_press
    monkeypatch.setattr(window, "_on_key_press", lambda event: (keys.append(event), handle_key(event)))
    lesson_driver.screen.xdotool("keydown", "space")
    try:
        lesson_driver.wait_until(lambda: len(keys) > 3)
    finally:
        lesson_driver.screen.xdotool("keyup", "space")
    assert (window.guide.step_index, window.guide.has_step_run) == (0, True)
    lesson_driver.press(" ")
    lesson_driver.wait_until(lambda: window.guide.step_index == 1)
