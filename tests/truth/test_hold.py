"""A user pauses the main window during slow replication in a simulated cluster. Every frame is checked."""

import pytest

from glassraft.gui.scene.simple.simple_view import choose_statements
from glassraft.jobqueue.commands import commands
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


def pause_at_majority_until_job_runs(lecture):
    """Return a function that completes the job, which the worker would otherwise end at random."""
    claims = []
    lecture.world._on_submitted = lambda outcome: None
    lecture.world._end_attempts = claims.extend
    lecture.submit({"task": "resize"})
    lecture.pause_at(3)
    lecture.wait_until(lambda: claims)
    lecture.wait(0.5)
    completion = commands.check_complete_jobs_command([[*claims[0], "resized"]])
    return lambda: lecture.world.send("Complete", completion)


def read_explanation(lecture):
    explanation = choose_statements(lecture._context).explanation
    return "" if explanation is None else explanation.text


def kill(lecture, id):
    lecture.window.select_node(id)
    lecture.window.press_key("k")


@pytest.mark.lengthy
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
    kill(lecture, lecture.leader.id)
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


@pytest.mark.lengthy
@pytest.mark.parametrize("way_back", ["n", "]]]]]]", " ", "timeline"])
def test_user_who_looks_back_can_return_to_the_held_entry(lecture, way_back):
    window = lecture.window
    lecture.pause_at(2)
    lecture.wait(3)
    window._seek_time = window.playback.model.now - 1
    lecture.wait(3)
    assert (lecture.shown_copies, window.view.is_looking_back_from_hold) == (1, True)
    if way_back == "timeline":
        window._seek_time = window.model.now
    else:
        for key in way_back:
            if not window.view.shows_held_entry:
                window.press_key(key)
    lecture.wait(6)
    assert window.view.shows_held_entry
    assert lecture.shown_copies == lecture.real_copies == 2
    window.press_key(" ")
    lecture.wait(2.75)
    assert lecture.shown_copies == lecture.real_copies == 3


def test_entry_stays_at_two_copies_if_it_is_held_after_the_follower_with_a_copy_was_killed(lecture):
    lecture.pause_at(2)
    lecture.wait(1)
    followers = (node for node in lecture.world.running_nodes if node is not lecture.leader)
    kill(lecture, next(node.id for node in followers if node.server.log.last_index >= lecture.index))
    lecture.wait(0.5)
    lecture.window.press_key(" ")
    lecture.wait(6)
    assert lecture.window.view.shows_held_entry
    assert lecture.leader.server.commit_index < lecture.index


@pytest.mark.lengthy
def test_job_that_finished_during_a_hold_is_shown_as_done_and_survives_the_leader(idle_lecture):
    lecture, window = idle_lecture, idle_lecture.window
    complete_job = pause_at_majority_until_job_runs(lecture)
    assert window.playback.model.metrics.latest_job.state == "running"
    complete_job()
    lecture.wait(2)
    assert window.playback.model.metrics.latest_job.state == "succeeded"
    assert window.view.shows_held_entry
    assert lecture.shown_copies == lecture.real_copies == 3
    kill(lecture, lecture.leader.id)
    lecture.wait(1)
    assert window.view.skipped_events is None
    lecture.wait(30)
    assert f"Job {lecture.index} has survived" in read_explanation(lecture)
    window.press_key("r")
    lecture.wait(4)
    assert "survived" not in read_explanation(lecture)


def test_resume_after_a_hold_has_ended_reports_the_skip(lecture, monkeypatch):
    lecture.world._end_attempts = lambda claims: None
    lecture.pause_at(1)
    lecture.wait(1)
    monkeypatch.setattr(SimulatedCluster, "hold_submission", lambda *arguments, is_held: None)
    lecture.wait_until(lambda: lecture.window.view.moved_on)
    lecture.window.press_key(" ")
    lecture.wait(1)
    assert lecture.window.view.skipped_events.text == "The picture was behind, and has skipped ahead."


@pytest.mark.lengthy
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
