"""A user pauses the main window, submits a job and sends one copy at a time. Every frame is checked."""

import pytest

from glassraft.gui.controllers.submission_hold import NOT_HELD_NOTICE
from glassraft.gui.scene.simple.hints import Action
from tests.truth.lecture import open_lecture

pytestmark = pytest.mark.thorough


def submit_during_pause(lecture):
    lecture.world._on_submitted = lecture.world._end_attempts = lambda _: None  # They would act at random.
    lecture.window.press_key(" ")
    lecture.wait_for_hint(Action.SUBMIT_OR_RESUME)
    lecture.window.press_key("s")
    lecture.sleep_without_frames(5)  # Without a hold, a majority would have the entry by now.
    lecture.wait_for_hint(Action.KILL_OR_RESUME)
    lecture.leader = lecture.world.newest_leader
    lecture.index = lecture.leader.server.log.last_index


@pytest.mark.lengthy
@pytest.mark.parametrize("size", [3, 7])
def test_job_advances_by_one_copy_per_step_and_playback_continues_after_the_last(size):
    with open_lecture(size=size) as lecture:
        submit_during_pause(lecture)
        for copies in range(1, size):
            lecture.wait(1)
            assert lecture.shown_copies == lecture.real_copies == copies
            assert (lecture.leader.server.commit_index >= lecture.index) == (copies > size // 2)
            lecture.window.press_key(".")
            lecture.window.press_key(".")  # The second half of a double click
        lecture.wait(1)
        assert lecture.real_copies == size
        assert lecture.window.playback.is_showing_present
        assert lecture.window.view.moved_on is None


def test_kill_applies_to_the_held_job():
    with open_lecture(size=3) as lecture:
        submit_during_pause(lecture)
        lecture.window.select_node(lecture.leader.id)
        lecture.window.press_key("k")
        lecture.wait(1)
        submission = lecture.window.model.submissions.recent[0]
        assert (submission.interruption, len(submission.holders)) == ("killed", 1)


@pytest.mark.parametrize("size", [1, 2])
def test_window_says_why_fewer_than_three_nodes_cannot_hold_a_job(size):
    with open_lecture(size=size) as lecture:
        lecture.window.press_key(" ")
        lecture.window.press_key("s")
        lecture.wait_without_checks(1)
        assert lecture.window.view.notice.startswith("cannot hold a job: it takes three nodes")
        assert lecture.window.model.metrics.submitted == 0


def test_window_says_that_a_busy_leader_did_not_hold_the_job():
    with open_lecture(size=3) as lecture:
        lecture.window.press_key(" ")
        lecture.world.submit_jobs(1)
        lecture.wait(0.5)
        lecture.window.press_key("s")
        lecture.wait(1)
        assert lecture.window.view.notice == NOT_HELD_NOTICE
        assert lecture.window.playback.is_showing_present
