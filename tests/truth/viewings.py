"""The windows in which a random user watches a simulation. Each viewing yields whenever its window would draw."""

from collections import deque
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing
from pathlib import Path
from random import Random

import pytest

from glassraft.gui.controllers.base import ReadOnlyClusterControls
from glassraft.gui.controllers.playground import SynchronousActionRunner
from glassraft.gui.drawing.theme import LIGHT_THEME
from glassraft.gui.event_sources.base import RecordedEventSource
from glassraft.gui.scene import RenderContext
from glassraft.gui.windows.frame_loop import ClusterWindowBase
from glassraft.gui.windows.main import MainWindow
from glassraft.gui.windows.playground import PlaygroundWindow
from glassraft.playground.playground import ALLOWED_CLUSTER_SIZES, Playground
from glassraft.site.app.landing_cluster import HEAD_START_S
from glassraft.site.app.landing_window import LandingWindow
from tests.support.recording_surface import ManualClock, RecordingSurface
from tests.truth.activity import START_TIME, BusyWorld, act_at_random, interrupt_slow_replication
from tests.truth.recording import Recorder
from tests.truth.simulated_cluster import ControlsWithoutLauncher, SimulatedCluster
from tests.truth.state import Setting

FRAME_S = 0.25
"""Seconds between frames. It is shorter than every stop of slow motion, and adds up without rounding errors."""

DURATION_S = 32.0
"""The length of a run in seconds on screen, including the time before a late window opens."""


class Viewing:
    """A user in front of a window, whose clock is that of the simulation."""

    def __init__(
        self,
        random: Random,
        recorder: Recorder,
        directory: Path,
        patch: pytest.MonkeyPatch,
        make_cluster: Callable[[BusyWorld, Recorder], SimulatedCluster] = SimulatedCluster,
    ) -> None:
        self._random = random
        self._recorder = recorder
        self._make_cluster = make_cluster
        self._directory = directory
        self._mean_pause_s = random.choice((1.5, 3.0, 5.0))
        self._clock = ManualClock()
        self._clock.sleep(-self._clock.monotonic())
        self._clock.install(patch, "glassraft.site.app.")
        patch.setattr("glassraft.gui.event_sources.base._MONOTONIC_TO_WALL_OFFSET_S", START_TIME)
        self._surface = RecordingSurface(self._clock)
        self._surface.is_visible = False  # The checks draw only the panels that they read.

    def open_window(self, setting: Setting, stack: ExitStack) -> ClusterWindowBase:
        """Start a simulation and return its window. `stack` closes both."""
        if setting == "landing":
            self._clock.sleep(HEAD_START_S)
            return stack.enter_context(closing(LandingWindow(self._surface, LIGHT_THEME)))
        if setting == "playground":
            playground = Playground.with_node_count(self._random.choice(ALLOWED_CLUSTER_SIZES))
            stack.callback(playground.close)
            window = PlaygroundWindow(playground, surface=self._surface, autoplay=True)
            window.clock.speed = self._random.choice((1.0, 2.0))
            return stack.enter_context(closing(window))
        world = BusyWorld(self._random, self._directory)
        for node in world.nodes.values():
            stack.callback(node.close)
        if setting == "late":
            with closing(self._open_main_window(world)) as earlier:
                deque(self.watch(earlier, self._random.choice((3.0, 12.0, 24.0))), maxlen=0)
        return stack.enter_context(closing(self._open_main_window(world)))

    def _open_main_window(self, world: BusyWorld) -> MainWindow:
        self.cluster = cluster = self._make_cluster(world, self._recorder)
        is_by_hand = self._recorder.history.setting == "by hand"
        controls = ControlsWithoutLauncher() if is_by_hand else cluster
        window = MainWindow("", world.initial_members, controls, cluster, surface=self._surface)
        on_action = (lambda: None) if is_by_hand else window._skip_to_present  # It cannot see the user's terminal.
        window.runner = SynchronousActionRunner(cluster, window.model, on_action)
        return window

    def watch(self, window: ClusterWindowBase, until_s: float = DURATION_S) -> Iterator[RenderContext]:
        """Run the window's frames, and yield what each of them draws from. The user acts in between."""
        window.view.shows_details = False
        window.start()
        while self._clock.monotonic() < until_s:
            yield self._run_frame(window)
            if self._random.random() < FRAME_S / self._mean_pause_s:
                self._act(window)

    def open_recording(self) -> MainWindow:
        """Return a window that has loaded the event files of the finished run."""
        source = RecordedEventSource(self._directory)
        window = MainWindow(
            "", source.ids, ReadOnlyClusterControls("this is a recorded run"), source, surface=self._surface
        )
        window.view.shows_details = False
        window.start()
        while window._unloaded_events is not None:
            self._run_frame(window)
        return window

    def seek(self, window: MainWindow, ts: float) -> RenderContext:
        window.playback.seek(ts)
        return self._run_frame(window)

    def _run_frame(self, window: ClusterWindowBase) -> RenderContext:
        self._clock.sleep(FRAME_S)
        deque(window._draw_frame_incrementally(self._clock.monotonic()), maxlen=0)
        boxes = window.panels.boxes
        return window._make_render_context(boxes.get("tabs") or boxes["cluster"])

    def _act(self, window: ClusterWindowBase) -> None:
        if isinstance(window, MainWindow):
            if window.model.is_replicating_slowly and self._random.random() < 0.6:
                return interrupt_slow_replication(window, self._random)
            return act_at_random(window, self._random)
        assert isinstance(window, LandingWindow)
        if self._random.random() < 0.4:
            return window.submit_job()
        ids = window.cluster.node_ids
        weights = [1 if window.cluster.is_node_running(id) else 3 for id in ids]
        window.toggle_node(self._random.choices(ids, weights)[0])
