"""A user pauses the main window during slow replication in a simulated cluster. Every frame is checked."""

import pytest

from tests.truth.lecture import open_lecture
from tests.truth.simulated_cluster import SimulatedCluster

pytestmark = pytest.mark.thorough


@pytest.fixture
def idle_lecture():
    with open_lecture() as lecture:
        yield lecture


@pytest.fixture
def lecture(idle_lecture):
    idle_lecture.submit()
    return idle_lecture


@pytest.mark.parametrize("copies", [1, 2])
def test_pause_holds_the_entry_and_resume_continues_with_the_next_copy(lecture, copies):
    lecture.pause_at(copies)
    lecture.wait(6)
    assert lecture.shown_copies == lecture.real_copies == copies
    lecture.window.press_key(" ")
    assert lecture.window.playback.model is lecture.window.model
    lecture.wait(2.75)
    assert lecture.shown_copies == lecture.real_copies == copies + 1


def test_paused_picture_advances_to_a_copy_that_it_had_yet_to_show(lecture):
    lecture.wait_until(lambda: lecture.real_copies == 2)
    assert lecture.shown_copies == 1
    lecture.window.press_key(" ")
    lecture.wait(4)
    assert lecture.shown_copies == lecture.real_copies == 2
    assert lecture.window.view.shows_held_entry


def test_hold_continues_if_the_window_was_far_behind_at_the_pause(lecture):
    lecture.sleep_without_frames(2.5)
    lecture.pause_at(1)
    lecture.wait(4)
    assert lecture.shown_copies == lecture.real_copies == 2
    assert lecture.window.view.shows_held_entry


def test_entry_is_held_if_a_stalled_window_is_paused_before_it_shows_the_submission(idle_lecture):
    idle_lecture.world.submit_slowly()
    idle_lecture.sleep_without_frames(2.5)
    idle_lecture.window.press_key(" ")
    idle_lecture.wait(4)
    assert idle_lecture.window.view.shows_held_entry


def test_paused_picture_is_redrawn_as_its_lag_grows(idle_lecture):
    panels = idle_lecture.window.panels
    idle_lecture.window.press_key(" ")
    idle_lecture.wait(1)
    panels.drawn_at["cluster"] = 0.0
    idle_lecture.wait(1.25)
    assert "cluster" not in panels.drawn_at


def test_kill_while_paused_acts_on_the_held_entry_and_playback_continues(lecture):
    lecture.pause_at(2)
    lecture.wait(4)
    lecture.window.select_node(lecture.leader.id)
    lecture.window.press_key("k")
    assert lecture.window.playback.is_showing_present
    lecture.wait(1)
    submission = lecture.window.model.submissions.recent[0]
    assert (submission.interruption, len(submission.holders)) == ("killed", 2)
    assert lecture.window.view.moved_on is lecture.window.view.skipped_events is None


def test_rewinding_keeps_the_hold_but_forbids_actions(lecture):
    lecture.pause_at(2)
    playback = lecture.window.playback
    lecture.window.change_playback_position(lambda: playback.seek(playback.model.now - 1))
    lecture.wait(6)
    assert (lecture.shown_copies, lecture.real_copies) == (1, 2)
    assert not lecture.window.view.shows_held_entry


@pytest.mark.parametrize("ending", ["other_request", "hold_lapsed", "leader_lost", "not_held"])
def test_window_says_why_the_cluster_has_moved_on_and_forbids_actions(lecture, monkeypatch, ending):
    if ending != "not_held":
        lecture.pause_at(1)
        lecture.wait(1)
    if ending == "other_request":
        lecture.world.submit_jobs(1)
    elif ending == "leader_lost":
        lecture.window._controls.perform_node_operation("kill", lecture.leader.id)
    else:
        monkeypatch.setattr(SimulatedCluster, "hold_submission", lambda *arguments, is_held: None)
    if ending == "not_held":
        lecture.pause_at(1)
    lecture.wait_until(lambda: lecture.window.view.moved_on)
    lecture.wait(3)
    view = lecture.window.view
    assert (view.moved_on.ending, view.shows_held_entry, lecture.shown_copies) == (ending, False, 1)
    lecture.window.press_key("s")
    assert view.notice.startswith("you are viewing the past")
    lecture.window.press_key(" ")
    assert view.moved_on is None
