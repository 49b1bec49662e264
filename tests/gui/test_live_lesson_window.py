"""Tests of the window for lessons on real processes, with a scripted cluster and a manual clock."""

from contextlib import closing
from unittest.mock import MagicMock, Mock

import pytest

from glassraft.config import load
from glassraft.errors import GlassraftError
from glassraft.gui.controllers.node_processes import NodeProcessControls
from glassraft.gui.windows import frame_loop, real_cluster_lesson
from glassraft.gui.windows.real_cluster_lesson import LessonClusterControls, RealClusterLessonWindow
from glassraft.learning.course import read_lesson_parts
from glassraft.learning.real_cluster_runner import RealClusterLessonRunner
from glassraft.learning.ui_strings import LEARNER_INTERFERED_MESSAGE
from tests.gui.drivers import WindowDriver, panel_texts
from tests.gui.event_streams import FakeClusterSource
from tests.support.scripts import ROOT

FILES = real_cluster_lesson.find_real_cluster_lessons(ROOT / "lessons")
CHANGES = ("perform_node_operation", "add_node", "set_network_link_faults", "submit_sample_jobs", "submit_many_jobs")


@pytest.fixture
def source():
    return FakeClusterSource([1, 2, 3], jobs_per_s=0.001)


@pytest.fixture
def cluster(source):
    """Return a command executor in which every command makes n1 win an election."""

    def run_command(line):
        source.leader = 1
        source.script.elect(1, 2, 3)
        return ["another leads"]

    return Mock(run_command=Mock(side_effect=run_command), worker_states={})


@pytest.fixture
def driver(request, screen, source, cluster, fake_controls, monkeypatch, tmp_path):
    """Yield the driver of a lesson at its first question. The parameter is the lesson's ID."""
    monkeypatch.setattr(frame_loop, "FRAME_INTERVAL_S", 0.1)  # The slow motion lasts for many seconds.
    monkeypatch.setattr(real_cluster_lesson, "LiveClusterEventSource", lambda *_: source)
    for name in (*CHANGES, "can_perform_operation"):
        monkeypatch.setattr(NodeProcessControls, name, getattr(fake_controls, name))
    (tmp_path / "config.json").write_text('{"nodes": [{"id": 1, "host": "127.0.0.1", "port": 43001}]}', "utf-8")
    config = load(tmp_path / "config.json").with_nodes(3)
    [part] = read_lesson_parts(FILES[getattr(request, "param", 1)])
    guide = RealClusterLessonRunner(part, cluster)
    with (
        closing(LessonClusterControls(MagicMock(config=config), guide)) as controls,
        closing(RealClusterLessonWindow(guide, config, controls, surface=screen.create_surface())) as window,
    ):
        controls.event_log_path = fake_controls.event_log_path
        window.use_simple_view()
        driver = WindowDriver(window, screen)
        driver.wait_until(lambda: window.model.leader and window.playback.lag_s is None)
        driver.press(" ")
        yield driver


def wait_for_button(driver, label):
    driver.wait_for_frames(2)
    driver.wait_until(lambda: label in panel_texts(driver, "tabs"))


def answer_and_run_step(driver):
    driver.window.select_choice(1)
    driver.press(" ")
    wait_for_button(driver, "Continue")


def is_answer_marked(driver):
    return any(shape.key.endswith(" mark") for shape in driver.window.surface.panels["tabs"].display_list.shapes)


@pytest.mark.sampled(2)
@pytest.mark.parametrize("is_viewing_past", [False, True])
def test_answer_appears_when_the_picture_has_reached_the_end_of_its_step(driver, is_viewing_past):
    if is_viewing_past:
        driver.window.press_key(",")
    driver.press(" ")
    driver.wait_until(lambda: is_answer_marked(driver))
    assert driver.window.playback.model.leader.id == 1


def test_skipping_the_slow_motion_shows_the_answer_of_the_same_step(driver):
    driver.press(" ")
    driver.wait_until(lambda: driver.window.playback.is_in_slow_motion)
    wait_for_button(driver, "Skip")
    driver.press(" ")
    assert driver.window.playback.lag_s is None
    driver.wait_until(lambda: is_answer_marked(driver))
    assert driver.window.guide.step_index == 1


def test_going_back_during_the_slow_motion_returns_to_the_question(driver):
    driver.press(" ")
    wait_for_button(driver, "Skip")
    driver.press("Left")
    driver.wait_for_frames(2)
    assert "Show the answer" in panel_texts(driver, "tabs")


@pytest.mark.thorough
@pytest.mark.parametrize("key", list("kCplxsjA"))
def test_no_answer_is_marked_after_the_learner_has_changed_the_cluster(driver, key):
    driver.press("3", key)
    answer_and_run_step(driver)
    assert not is_answer_marked(driver)
    assert driver.window.guide.current_step.choices[1].text not in panel_texts(driver, "tabs")
    assert LEARNER_INTERFERED_MESSAGE in " ".join(panel_texts(driver, "tabs"))


@pytest.mark.thorough
def test_answer_is_marked_after_opening_a_log_and_after_a_rejected_action(driver, fake_controls, monkeypatch):
    monkeypatch.setattr("glassraft.gui.controllers.node_and_network_actions._open_readable_log", lambda *_: "opened")
    fake_controls.event_log_path(3).touch()
    driver.press("3", "o", "r")
    assert driver.window.runner.has_opened_log
    answer_and_run_step(driver)
    assert is_answer_marked(driver)


@pytest.mark.thorough
def test_only_steps_before_an_interference_keep_their_marks_and_count_for_the_score(driver):
    answer_and_run_step(driver)
    driver.press("3", "k")
    driver.wait_for_frames(2)
    assert is_answer_marked(driver)
    for _ in range(2):
        driver.press(" ")
        answer_and_run_step(driver)
    assert driver.window.guide.score == (1, 1)


def test_step_that_fails_after_an_interference_does_not_block_the_lesson(driver, cluster):
    cluster.run_command.side_effect = GlassraftError("no follower is running")
    driver.press("3", "k")
    answer_and_run_step(driver)
    assert LEARNER_INTERFERED_MESSAGE in " ".join(panel_texts(driver, "tabs"))


@pytest.mark.parametrize(("driver", "has_queue"), [(3, False), (18, True), (19, True)], indirect=["driver"])
def test_queue_is_shown_if_the_lesson_has_workers(driver, has_queue):
    assert ("queue" in driver.window.panels.boxes) == has_queue


@pytest.mark.parametrize("driver", [19], indirect=True)
def test_workers_of_the_lesson_are_drawn_before_they_claim_a_job(driver, cluster):
    cluster.worker_states = {"w1": "killed", "w2": "running"}
    driver.wait_until(lambda: {"worker w1", "killed", "worker w2"} <= {*panel_texts(driver, "cluster")})
