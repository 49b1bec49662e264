"""Fixtures for the GUI tests: windows on a recording surface, or on a private Xvfb display.

A test gets the recording surface unless it is marked `on_tk`. Use that mark only for what is specific to Tk: real
input, fonts, painting, native menus and dialogs.
"""

import os
import shutil
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any

import pytest

from glassraft.explanation_types import Answer, Condition
from glassraft.gui.controllers.base import ClusterOperation, NetworkLink, NodeOperation
from glassraft.gui.drawing import typeface
from glassraft.gui.event_sources.base import EventSource
from glassraft.gui.event_sources.live_cluster import LiveClusterEventSource
from glassraft.gui.windows.main import MainWindow
from tests.gui.drivers import WindowDriver
from tests.gui.event_streams import MEMBERS, FakeClusterSource
from tests.gui.screens import RecordingScreen, Screen, TkScreen
from tests.support.requirements import import_tkinter_or_skip

SCREEN_SIZE = (1440, 960)


@pytest.fixture(autouse=True)
def align_window_clock(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make the window's clock agree with the system's, which may have jumped since the import, as after a suspend."""
    offset_s = time.time() - time.monotonic()
    monkeypatch.setattr("glassraft.gui.event_sources.base._MONOTONIC_TO_WALL_OFFSET_S", offset_s)


@pytest.fixture(scope="session")
def display() -> Iterator[str]:
    """Start an Xvfb server for this test session, and yield the name of its display."""
    if shutil.which("Xvfb") is None:
        pytest.skip("the test needs a private X11 display, and Xvfb is not installed (Debian: apt-get install xvfb)")
    import_tkinter_or_skip()
    read, write = os.pipe()
    screen = f"{SCREEN_SIZE[0]}x{SCREEN_SIZE[1]}x24"
    server = subprocess.Popen(
        ["Xvfb", "-displayfd", str(write), "-screen", "0", screen, "-nolisten", "tcp", "-noreset"],
        pass_fds=[write],
        stderr=subprocess.DEVNULL,
    )
    os.close(write)
    with os.fdopen(read) as pipe:
        number = pipe.readline().strip()
    if not number:
        pytest.skip("Xvfb found no free display")
    yield f":{number}"
    server.terminate()
    server.wait(10)


class FakeControls:
    """An implementation of `ClusterControls` that only records each call and the thread that made it."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.calls: list[tuple[str, int]] = []
        self.links: Sequence[NetworkLink] = []
        """The links passed to the last call of `set_network_link_faults`."""
        self.threads: set[str] = set()
        self.rejections: dict[str, str] = {"restart": "it runs", "resume": "it is not paused"}

    def _record(self, action: str, id: int) -> None:
        import threading

        self.threads.add(threading.current_thread().name)
        self.calls.append((action, id))

    def perform_node_operation(self, operation: NodeOperation, id: int) -> None:
        self._record(operation, id)

    def add_node(self) -> str:
        self._record("add", 0)
        return "n6 was started"

    def set_network_link_faults(
        self, links: Sequence[NetworkLink], *, cut: bool, one_way: bool = False, delay_ms: int = 0, loss: int = 0
    ) -> None:
        action = f"slow {delay_ms}, lossy {loss}" if delay_ms or loss else "connect"
        self._record(("cut" if cut else action) + " one way" * one_way, len(links))
        self.links = list(links)

    def submit_sample_jobs(self) -> str | None:
        self._record("submit", 0)
        return "6 sample jobs were submitted"

    def submit_many_jobs(self) -> str | None:
        self._record("submit many", 0)
        return None

    def explain_waiting_job(self, job: str) -> Answer:
        self._record("why", 0)
        condition = Condition("one of them is free", False, "4 of its queue run")
        return Answer(f"Why does job {job} wait?", (condition,), "It is next.")

    def can_perform_operation(self, action: ClusterOperation, id: int) -> tuple[bool, str]:
        return action not in self.rejections, self.rejections.get(action, "")

    def event_log_path(self, id: int) -> Path | None:
        """Return the path of a file that does not exist."""
        return self.directory / f"node-{id}.jsonl"


OpenWindow = Callable[..., WindowDriver]


@pytest.fixture
def fake_controls(tmp_path: Path) -> FakeControls:
    return FakeControls(tmp_path)


@pytest.fixture
def png_fonts(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """Draw text in the DejaVu fonts that come with matplotlib instead of the installed fonts."""
    monkeypatch.setattr(typeface, "FONT_DIRECTORIES", [pytest.importorskip("matplotlib").get_data_path()])
    forget_fonts()
    yield
    forget_fonts()


@pytest.fixture
def font_directory(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Iterator[Path]:
    """Yield an empty directory, which is the only one that is searched for fonts."""
    monkeypatch.setattr(typeface, "FONT_DIRECTORIES", [tmp_path])
    forget_fonts()
    yield tmp_path
    forget_fonts()


def forget_fonts() -> None:
    typeface._find_installed_fonts.cache_clear()
    typeface.load_typeface.cache_clear()


@pytest.fixture
def screen(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> Screen:
    """Return a Tk screen if the test uses the `display` fixture, and a recording screen otherwise."""
    if "display" not in request.fixturenames:
        return RecordingScreen(monkeypatch)
    if shutil.which("xdotool") is None:
        pytest.skip("xdotool is not installed")
    display = request.getfixturevalue("display")
    monkeypatch.setenv("DISPLAY", display)
    return TkScreen(display)


@pytest.fixture
def open_window(screen: Screen, fake_controls: FakeControls) -> Iterator[OpenWindow]:
    """Yield a function that opens a main window and returns its driver. The windows close after the test."""
    opened: list[MainWindow] = []

    def open_main_window(source: EventSource, members: list[int], **options: Any) -> WindowDriver:
        surface = screen.create_surface(real_time=isinstance(source, LiveClusterEventSource))
        opened.append(MainWindow("Glassraft", members, fake_controls, source, surface=surface, **options))
        return WindowDriver(opened[-1], screen)

    yield open_main_window
    for window in opened:
        if window.is_open:
            window.close()


@pytest.fixture
def live_window(open_window: OpenWindow) -> tuple[WindowDriver, FakeClusterSource]:
    """Return the driver of a main window that shows a leader, and the source of its events."""
    source = FakeClusterSource()
    driver = open_window(source, MEMBERS)
    driver.wait_until(lambda: driver.window.model.leader is not None)
    driver.wait_for_frames(2)
    return driver, source
