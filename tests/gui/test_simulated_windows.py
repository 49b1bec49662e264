"""Tests of `SimulatedWindows`, which creates the windows for a host that has no threads and no processes."""

import subprocess
import sys
import threading
from contextlib import closing

import pytest

from glassraft.errors import GlassraftError
from glassraft.gui.drawing.layout import Box
from glassraft.gui.surface import KeyPressed, WindowRequest
from glassraft.gui.windows.simulated import SimulatedWindows
from glassraft.learning.__main__ import run_remaining_lesson_steps
from glassraft.learning.course import CHALLENGE_LESSON_FILE_STEM, MAX_QUIZ_POINTS
from glassraft.learning.playground_runner import PlaygroundLessonRunner
from glassraft.learning.progress import LearnerProgress
from tests.support.recording_surface import RecordingSurface
from tests.support.scripts import ROOT

GAME = WindowRequest("scenario", file=f"classic/{CHALLENGE_LESSON_FILE_STEM}.txt")


@pytest.fixture
def windows(tmp_path):
    return SimulatedWindows(ROOT, LearnerProgress(tmp_path / "learning.json"))


@pytest.fixture
def surface():
    surface = RecordingSurface()
    surface.can_run_processes = False
    return surface


@pytest.mark.thorough
def test_windows_take_turns_on_one_surface_without_threads_or_processes(windows, surface, monkeypatch):
    monkeypatch.setattr(threading.Thread, "start", lambda thread: pytest.fail(f"{thread.name} was started"))
    monkeypatch.setattr(subprocess, "Popen", lambda *arguments, **options: pytest.fail("a process was started"))
    requests = WindowRequest("course"), WindowRequest("lesson", 1), WindowRequest("quiz"), WindowRequest("playground")
    for request in (*requests, GAME):
        with closing(windows.create(request, surface)) as window:
            window.start()
            surface.run_until(lambda: all(panel.display_list.shapes for panel in surface.panels.values()))
            for key in "1tfskm":
                surface.send(KeyPressed(key))
        assert not window.is_open


@pytest.mark.parametrize(
    ("request_", "message"),
    [
        (WindowRequest("lesson", 999), "no lesson has the ID 999"),
        (WindowRequest("playground", script="cluster many"), "many"),
        (WindowRequest("scenario", file="../tests/requirements.txt"), "there is no scenario"),
        (GAME._replace(part=0), "has no part 0"),
        (WindowRequest("cluster"), "needs real processes; on your computer, run .*cluster"),
        (WindowRequest("real_cluster_lesson", 4), "--lesson 4"),
    ],
)
def test_invalid_request_leaves_the_surface_untouched(windows, surface, request_, message):
    with pytest.raises(GlassraftError, match=message):
        windows.create(request_, surface)
    assert (surface.title, surface.panels) == ("", {})


def test_course_gives_the_command_for_a_lesson_on_real_processes(windows, surface):
    with closing(windows.create(WindowRequest("course"), surface)) as course:
        course.activate_element(("live", 4))
        assert "--lesson 4" in course.notice
        assert not surface.opened


def test_panels_that_a_layout_leaves_out_are_removed(windows, surface):
    with closing(windows.create(WindowRequest("playground"), surface)) as window:
        window.start()
        surface.run_until(lambda: "logs" in window.panels.drawn_at)  # The panel is drawn, but not yet painted.
        window.set_layout(lambda width, height, nodes: {"cluster": Box(0, 0, width, height)})
        surface.run_until(lambda: window.frame_count >= 2)
        assert list(surface.panels) == ["cluster"]


@pytest.mark.lengthy
def test_simulated_windows_import_neither_tk_nor_the_code_of_real_clusters():
    program = "import sys, glassraft.gui.scenario_files, glassraft.gui.windows.course; print(*sys.modules)"
    imported = subprocess.run([sys.executable, "-c", program], cwd=ROOT, capture_output=True, text=True, check=True)
    packages = "auth", "client", "evaluation", "node", "rpc.client", "rpc.server", "service", "supervisor", "worker"
    unwanted = {"tkinter", "ssl", "xmlrpc", *(f"glassraft.{name}" for name in packages)}
    assert not unwanted & set(imported.stdout.split())


def finish_with_correct_answers(window):
    guide = window.guide
    with closing(PlaygroundLessonRunner(guide.parts)) as rehearsal:
        answers = [each.correct_choice for each in run_remaining_lesson_steps(rehearsal)]
    while not guide.is_finished:
        if guide.current_step.choices:
            window.select_choice(answers[guide.step_index])
        window.next_step()


def test_resumed_lesson_scores_only_the_remaining_questions(windows, surface):
    with closing(windows.create(WindowRequest("lesson", 1), surface, step=5)) as window:
        finish_with_correct_answers(window)
        remaining = sum(bool(record.step.choices) for record in window.guide.records[5:])
        assert window.guide.score == (remaining, remaining)
        assert 0 < remaining < window.guide.question_count


@pytest.mark.lengthy
def test_skipped_questions_of_the_quiz_earn_no_points(windows, surface, tmp_path):
    with closing(windows.create(WindowRequest("quiz"), surface, step=999)) as window:
        finish_with_correct_answers(window)
    assert LearnerProgress(tmp_path / "learning.json").best_score("quiz") < MAX_QUIZ_POINTS / 10


def test_open_course_shows_a_score_that_another_process_saves(windows, screen, tmp_path):
    with closing(windows.create(WindowRequest("course"), screen.create_surface())) as course:
        course.start()
        LearnerProgress(tmp_path / "learning.json").save_record_fields(f"{CHALLENGE_LESSON_FILE_STEM} 2", best=2)
        screen.wait_until(lambda: "your best, in moves" in " ".join(screen.texts("body")))
