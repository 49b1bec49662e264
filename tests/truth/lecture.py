"""A main window on a simulated cluster in which nothing happens at random. Every frame is checked."""

from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory

import pytest

from glassraft.gui.model.replication_progress import find_confirmed_copies
from glassraft.gui.scene.simple.simple_view import choose_statements
from tests.truth import activity
from tests.truth.recording import Recorder
from tests.truth.runs import check_frame, check_logs
from tests.truth.state import History
from tests.truth.viewings import FRAME_S, Viewing

MAX_DURATION_S = 240.0


class Lecture(Viewing):
    """A viewing in which only the test acts."""

    def __init__(self, recorder, size, directory, patch, stack):
        make_settings = activity.scenario_settings
        patch.setattr(activity, "scenario_settings", lambda _, *others: make_settings(size, *others))
        self._history = recorder.history
        self._stack = stack
        super().__init__(Random(1), recorder, directory, patch)
        self.window = self.open_window(self._history.setting, stack)
        self.world = recorder.world
        self._frames = self.watch(self.window, until_s=MAX_DURATION_S)
        self.wait_until(lambda: self.window.model.commit_index and self.window.playback.model is self.window.model)

    def reopen_window(self):
        self.window.close()
        self.window = self._stack.enter_context(closing(self._open_main_window(self.world)))
        self._history.setting = "late"
        self._frames = self.watch(self.window, until_s=MAX_DURATION_S)

    def submit(self, job=None):
        self.world.submit_slowly(job)
        self.wait_until(lambda: self.window.model.is_replicating_slowly)
        self.leader = self.world.newest_leader
        self.index = self.leader.server.log.last_index

    def _act(self, window):
        """Do nothing at random."""

    def wait(self, duration_s):
        for _ in range(round(duration_s / FRAME_S)):
            self._context = next(self._frames)
            check_frame(self._context, self._history)

    def wait_without_checks(self, duration_s):
        for _ in range(round(duration_s / FRAME_S)):
            next(self._frames)

    def sleep_without_frames(self, duration_s):
        self._clock.sleep(duration_s)
        self.world.run(duration_s)

    def wait_until(self, condition):
        while not condition():
            self.wait(FRAME_S)

    def wait_for_hint(self, action):
        self.wait_until(lambda: (hint := choose_statements(self._context).hint) and hint.action is action)

    def pause_at(self, copies):
        self.wait_until(lambda: self.shown_copies == copies)
        self.window.press_key(" ")

    @property
    def steps(self):
        return choose_statements(self._context).steps

    @property
    def shown_copies(self):
        return len(find_confirmed_copies(self.window.playback.model.node(self.leader.id), self.index))

    @property
    def real_copies(self):
        return sum(node.server.log.last_index >= self.index for node in self.world.running_nodes)


@contextmanager
def open_lecture(setting="live", size=5):
    """Yield a lecture whose cluster has a leader, and check its logs afterwards."""
    with pytest.MonkeyPatch.context() as patch, TemporaryDirectory() as directory, ExitStack() as stack:
        recorder = Recorder(History(setting), patch)
        lecture = Lecture(recorder, size, Path(directory), patch, stack)
        yield lecture
        check_logs(recorder, lecture.window.model)
