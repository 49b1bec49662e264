"""A user pauses the main window during slow replication in a simulated cluster. Every frame is checked."""

from contextlib import ExitStack
from random import Random

import pytest

from glassraft.gui.state.replication_progress import find_confirmed_copies
from tests.truth import activity
from tests.truth.recording import Recorder
from tests.truth.registry import FRAME_COLLECTORS
from tests.truth.simulated_cluster import SimulatedCluster
from tests.truth.state import History
from tests.truth.viewings import FRAME_S, Viewing

pytestmark = pytest.mark.thorough


class Lecture(Viewing):
    """A viewing of five nodes in which only the test acts."""

    def __init__(self, directory, patch, stack):
        make_settings = activity.scenario_settings
        patch.setattr(activity, "scenario_settings", lambda size, *others: make_settings(5, *others))
        self._history = History("live")
        recorder = Recorder(self._history, patch)
        super().__init__(Random(1), recorder, directory, patch)
        self.window = self.open_window("live", stack)
        self.world = recorder.world
        self._frames = self.watch(self.window, until_s=120)
        self.wait_until(lambda: self.window.model.commit_index and self.window.playback.model is self.window.model)

    def submit(self):
        self.world.submit_slowly()
        self.wait_until(lambda: self.window.model.is_replicating_slowly)
        self.leader = self.world.newest_leader
        self.index = self.leader.server.log.last_index

    def _act(self, window):
        """Do nothing at random."""

    def wait(self, duration_s):
        for _ in range(round(duration_s / FRAME_S)):
            context = next(self._frames)
            if context.model.now:
                truth = self._history.shown_in(context)
                for collect in FRAME_COLLECTORS:
                    collect(truth)

    def sleep_without_frames(self, duration_s):
        self._clock.sleep(duration_s)
        self.world.run(duration_s)

    def wait_until(self, condition):
        while not condition():
            self.wait(FRAME_S)

    def pause_at(self, copies):
        self.wait_until(lambda: self.shown_copies == copies)
        self.window.press_key(" ")

    @property
    def shown_copies(self):
        return len(find_confirmed_copies(self.window.playback.model.node(self.leader.id), self.index))

    @property
    def real_copies(self):
        return sum(node.server.log.last_index >= self.index for node in self.world.running_nodes)


@pytest.fixture
def idle_lecture(tmp_path, monkeypatch):
    with ExitStack() as stack:
        yield Lecture(tmp_path, monkeypatch, stack)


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
