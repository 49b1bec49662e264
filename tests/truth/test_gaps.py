"""No statement becomes false if events are missing. `GLASSRAFT_SEEDS` runs more seeds.

A reader can detect a gap only at the node's next event. From the first dropped change until then, the node is
*silent*, and three things are excused:

- A frame is compared only in the role, term and log of the other nodes, since the rest describes the whole cluster.
- A kill, pause or resumption of the silent node may be dated anywhere in the gap, and carry its last known term.
- The banner about skipped events may later report as news what such a frame could not show.

From the node's next event on, the reader may omit facts like a window that opened late, but may state nothing false.
"""

import io
import os
import traceback
from collections import deque
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, closing, contextmanager
from functools import partial
from pathlib import Path
from random import Random

import pytest

from glassraft.gui.scene import RenderContext
from glassraft.jobqueue.ids import parse_job_id
from glassraft.narration.log_filter import LogFilter
from glassraft.narration.log_narrator import LogLine
from glassraft.narration.log_printer import LogPrinter
from glassraft.narration.narrator import EventSentence
from tests.support.sampling import mostly_thorough
from tests.truth.activity import START_TIME
from tests.truth.gaps import FaultLoggingCluster, OverflowingCluster, delete_lines
from tests.truth.log_line_checks import check_line
from tests.truth.picture_checks import check_nodes
from tests.truth.recording import Recorder
from tests.truth.registry import FRAME_COLLECTORS
from tests.truth.state import History
from tests.truth.viewings import DURATION_S, Viewing

SEEDS = range(int(os.environ.get("GLASSRAFT_SEEDS", "12")) // 4)
LIVE_SEEDS = sorted({*SEEDS, 107})
FILE_SEEDS = sorted({*SEEDS, 22, 71, 85})
"""The additional seeds found rare false statements."""

MOMENTS_PER_RECORDING = 40


class Audit:
    """Runs checks and keeps the first failure of each, because one gap can falsify many kinds of statement."""

    def __init__(self, history: History) -> None:
        self._history = history
        self._failures: dict[str, Exception] = {}

    def check_frame(self, context: RenderContext) -> None:
        if not context.model.now:
            return
        truth = self._history.shown_in(context)
        for collect in [check_nodes] if truth.silent_nodes else FRAME_COLLECTORS:
            with self._keep_failure("frame", truth.ts):
                collect(truth)

    def check_lines(self, place: str, lines: Iterable[LogLine | EventSentence]) -> None:
        for line in lines:
            with self._keep_failure(place, line.ts):
                check_line(line, self._history)

    def raise_failures(self) -> None:
        if self._failures:
            raise ExceptionGroup(f"false statements after {self._history.gaps}", list(self._failures.values()))

    @contextmanager
    def _keep_failure(self, place: str, ts: float) -> Iterator[None]:
        try:
            yield
        except Exception as error:  # A check can also fail by looking up something that never existed.
            function = traceback.extract_tb((error.__cause__ or error).__traceback__)[-1].name
            error.add_note(f"{place}: {function} at {ts - START_TIME:.3f} s")
            self._failures.setdefault(f"{place}: {function}", error)


class CollectingPrinter(LogPrinter):
    """The printer of the `logs` command, which also keeps the lines that it prints."""

    def __init__(self, directory: Path, selection: LogFilter) -> None:
        self.lines: list[LogLine] = []
        self.warnings: list[str] = []
        super().__init__(directory, selection, io.StringIO(), self.warnings.append)

    def _format(self, line: LogLine) -> str:
        self.lines.append(line)
        return super()._format(line)


def print_logs(directory: Path, selection: LogFilter) -> list[LogLine]:
    printer = CollectingPrinter(directory, selection)
    printer.print_existing()
    assert not any("malformed" in warning for warning in printer.warnings)
    return printer.lines


def record_run(viewing: Viewing, recorder: Recorder) -> None:
    with ExitStack() as stack:
        deque(viewing.watch(viewing.open_window("live", stack)), maxlen=0)
        for node in recorder.world.running_nodes:
            if not node.paused:
                node.event_writer.write_state()  # This marks a simulated node as alive at the end.


def check_recording(seed: int, directory: Path, patch: pytest.MonkeyPatch, *, has_gaps: bool) -> None:
    history = History("recorded")
    recorder = Recorder(history, patch)
    viewing = Viewing(Random(seed), recorder, directory, patch, FaultLoggingCluster)
    record_run(viewing, recorder)
    random = Random(f"gaps {seed}")
    if has_gaps:
        delete_lines(random, directory, history)
    audit = Audit(history)
    with closing(viewing.open_recording()) as window:
        for offset_s in sorted(random.uniform(0, DURATION_S) for _ in range(MOMENTS_PER_RECORDING)):
            audit.check_frame(viewing.seek(window, START_TIME + offset_s))
        audit.check_lines("event list", window.model.sentences)
    audit.check_lines("logs", print_logs(directory, LogFilter()))
    audit.check_lines("logs of a node", print_logs(directory, LogFilter(nodes=[random.choice(list(history.states))])))
    if changes := max(history.changes_by_job.values(), key=len, default=None):
        audit.check_lines("logs of a job", print_logs(directory, LogFilter(job=parse_job_id(changes[0].job))))
    audit.raise_failures()


@pytest.mark.lengthy
@pytest.mark.parametrize("seed", LIVE_SEEDS)
def test_live_window_says_nothing_false_after_an_overflow(
    seed: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    history = History("live")
    make_cluster = partial(OverflowingCluster, Random(f"gaps {seed}"))
    viewing = Viewing(Random(seed), Recorder(history, monkeypatch), tmp_path, monkeypatch, make_cluster)
    audit = Audit(history)
    with ExitStack() as stack:
        window = viewing.open_window("live", stack)
        for context in viewing.watch(window):
            audit.check_frame(context)
        audit.check_lines("event list", window.model.sentences)
    audit.raise_failures()


@pytest.mark.lengthy
@pytest.mark.parametrize("seed", mostly_thorough(FILE_SEEDS))
def test_window_and_logs_say_nothing_false_if_files_lack_lines(
    seed: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    check_recording(seed, tmp_path, monkeypatch, has_gaps=True)


@pytest.mark.lengthy
@pytest.mark.parametrize("seed", mostly_thorough(SEEDS[::6]))
def test_window_and_logs_say_nothing_false_if_files_are_complete(
    seed: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    check_recording(seed, tmp_path, monkeypatch, has_gaps=False)
