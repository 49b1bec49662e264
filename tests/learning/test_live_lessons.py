"""Tests of the lessons that run on real node processes, and of their runner."""

import contextlib
import time
from pathlib import Path

import pytest

from glassraft.errors import GlassraftError
from glassraft.gui.windows import live_lesson
from glassraft.learning.course import read_lesson_parts
from glassraft.learning.live_commands import LiveLessonCluster
from glassraft.learning.live_runner import LiveLessonRunner
from tests.support.live_cluster import eventually

LESSONS = Path(__file__).parents[2] / "lessons"
FILES = live_lesson.find_live_lessons(LESSONS)
STEP_S = 60.0


@pytest.mark.thorough
@pytest.mark.parametrize("file", FILES.values(), ids=lambda file: file.stem)
def test_a_lesson_on_real_processes_answers_its_questions(file):
    [part] = read_lesson_parts(file)
    with contextlib.closing(LiveLessonCluster(part.setup_lines)) as cluster:
        way = LiveLessonRunner(part, cluster)
        while not way.is_finished:
            before = way.step_index, way.has_step_run
            way.advance()
            deadline = time.monotonic() + STEP_S
            while way.is_step_running:
                assert time.monotonic() < deadline, way.step.text
                time.sleep(0.02)
            assert not way.error
            assert (way.step_index, way.has_step_run) != before
            if way.has_step_run and way.step.choices:
                assert way.correct_choice is not None, f"{way.step.text} {way.current_record.transcript}"


class NoCluster:
    """A cluster that records each command and returns immediately. The command "fail" raises an error."""

    def __init__(self):
        self.done = []

    def run_command(self, line):
        self.done.append(line)
        if line == "fail":
            raise GlassraftError("it did not start")
        return [f"{line} done"]


def waited(way):
    eventually(lambda: not way.is_step_running)
    return way.step_index, way.has_step_run


@pytest.fixture
def way(tmp_path):
    file = tmp_path / "1_x.txt"
    file.write_text("# Two\ncluster 3\n\n# A?\n# ? yes | kill done\nkill\n# = So.\n\n# B\nfail\n")
    return LiveLessonRunner(read_lesson_parts(file)[0], NoCluster())


def test_going_back_does_nothing_to_the_processes(way):
    way.advance()
    assert waited(way) == (0, True)
    assert way.correct_choice == 0
    way.go_back()
    assert (way.step_index, way.has_step_run) == (0, False)
    way.advance()
    assert waited(way) == (0, True)
    assert way._cluster.done == ["kill"]


def test_what_fails_is_said_and_can_be_tried_again(way):
    for _ in range(3):
        way.advance()
        waited(way)
    assert (way.step_index, way.has_step_run, way.error) == (1, False, "it did not start")
    way.advance()
    waited(way)
    assert way._cluster.done == ["kill", "fail", "fail"]


def test_a_lesson_without_processes_names_those_that_have_them():
    with pytest.raises(GlassraftError, match="those that have them are 1, 3, 4"):
        live_lesson.run_live_lesson(LESSONS, 99)


@pytest.mark.parametrize("scene", ["cluster 2", "cluster", "nodes 3", "cluster 30"])
def test_a_scene_that_cannot_be_made_says_why(scene):
    with pytest.raises(GlassraftError, match="begins with a cluster of 3 to 7"):
        LiveLessonCluster([scene])
