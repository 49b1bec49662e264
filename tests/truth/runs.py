"""One seed's run, in which every frame and every log line is checked."""

from contextlib import ExitStack
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory

import pytest

from glassraft.gui.event_sources.base import RecordedEventSource
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.scene import RenderContext
from glassraft.gui.windows.playground import PlaygroundWindow
from glassraft.narration.log_filter import LogFilter
from glassraft.narration.log_narrator import LogNarrator
from tests.truth.recording import Recorder
from tests.truth.registry import FRAME_COLLECTORS, RUN_COLLECTORS, Run
from tests.truth.state import History, Setting
from tests.truth.viewings import Viewing

SETTINGS: tuple[Setting, ...] = ("live", "late", "playground", "landing", "live", "late", "playground", "live")


def choose_setting(seed: int) -> Setting:
    return SETTINGS[seed % len(SETTINGS)]


def check_seed(seed: int, setting: Setting | None = None) -> None:
    """Run a seed, and raise `AssertionError` at its first false statement."""
    history = History(setting or choose_setting(seed))
    with pytest.MonkeyPatch.context() as patch, TemporaryDirectory() as directory, ExitStack() as stack:
        recorder = Recorder(history, patch)
        viewing = Viewing(Random(seed), recorder, Path(directory), patch)
        window = viewing.open_window(history.setting, stack)
        for context in viewing.watch(window):
            if isinstance(window, PlaygroundWindow):  # The user's actions write the script.
                history.script = window.playground.script_lines()
            check_frame(context, history)
        check_logs(recorder, window.model)


def check_frame(context: RenderContext, history: History) -> None:
    if context.model.now:  # A live window shows no moment until it has buffered the first events.
        truth = history.shown_in(context)
        for collect in FRAME_COLLECTORS:
            collect(truth)


def check_logs(recorder: Recorder, model: ClusterModel) -> None:
    """End a run, and check its logs and the window's list of events."""
    run = _finish_run(recorder, model)
    for collect in RUN_COLLECTORS:
        collect(run)


def _finish_run(recorder: Recorder, model: ClusterModel) -> Run:
    for node in recorder.world.running_nodes:
        node.event_writer.close()
    assert recorder.world.record_dir is not None
    events = list(RecordedEventSource(recorder.world.record_dir).events())
    narrator = LogNarrator(LogFilter())
    printed_lines = [line for event in events for line in narrator.narrate(event)]
    printed_lines += narrator.finish_summaries()
    return Run(recorder.history, recorder.node_logs, printed_lines, list(model.sentences), events)
