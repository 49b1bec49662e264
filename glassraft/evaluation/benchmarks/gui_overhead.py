"""Measure how much the GUI slows down the cluster that it shows.

Three nodes, the clients and the GUI share this host. Under a constant load, the GUI's process is alternately
suspended and resumed. Each interval with the GUI is compared with the two around it, so that other load on the
host cancels out. The benchmark needs a display, and Linux, because CPU time is read from /proc.
"""

import argparse
import contextlib
import importlib.util
import os
import signal
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator, Mapping, Sequence
from itertools import product
from typing import Final, NamedTuple

from glassraft.client.client import JobQueue
from glassraft.config import Config
from glassraft.errors import GlassraftError
from glassraft.evaluation.benchmarks.footprint import processor_s
from glassraft.evaluation.benchmarks.latency import BATCH, NODES, THREADS
from glassraft.evaluation.harness.analysis import middle_half
from glassraft.evaluation.harness.clients import background_clients
from glassraft.evaluation.harness.options import add_count
from glassraft.evaluation.harness.report_document import Section, to_markdown
from glassraft.supervisor.local_cluster import LocalCluster
from glassraft.util.paths import PROGRAMS
from glassraft.util.progress_bar import Advance, Progress


class Pace(NamedTuple):
    """The number of intervals to measure with the GUI running, and the duration of each phase."""

    turns: int = 20
    turn_s: float = 2.0
    """Length of an interval in seconds. It equals the GUI's low-rate polling period, so each interval has one poll."""
    settles_s: float = 14.0
    """Seconds to wait before the first interval, because a new window follows every event for ten seconds."""

    @property
    def catches_up_s(self) -> float:
        """Seconds to wait after resuming the GUI, while it fetches and processes the events that it missed.

        That work is caused by the suspension, so it is not measured.
        """
        return 1.25 * self.turn_s

    @property
    def takes_s(self) -> float:
        """Total seconds needed to measure one GUI mode under one load."""
        return self.settles_s + self.turn_s + self.turns * (self.catches_up_s + 2 * self.turn_s)


USUAL: Final = Pace()
QUICK: Final = Pace(1, 0.8, 0.0)

WINDOWS: Final[Mapping[str, Sequence[str]]] = {"left alone": (), "with --no-glancing": ("--no-glancing",)}


class Load(NamedTuple):
    """A client load: the number of threads, and the number of jobs per request."""

    threads: int
    jobs: int


LOADS: Final[Mapping[str, Load]] = {
    "one client": Load(1, 1),
    f"{THREADS} threads": Load(THREADS, 1),
    "batches": Load(1, BATCH),
}


class Turn(NamedTuple):
    """The clients' median latency and throughput in one interval, and the fraction of a core that the GUI used."""

    p50_ms: float
    jobs_per_s: float
    share: float


class Cost(NamedTuple):
    """Per interval with the GUI: the latency ratio (`waits`), throughput ratio (`done`) and GUI CPU use (`shares`)."""

    waits: Sequence[float]
    done: Sequence[float]
    shares: Sequence[float]


def can_watch() -> bool:
    """Return whether the GUI can be opened and measured here, which needs Linux, Tk and a display."""
    has_tk = importlib.util.find_spec("tkinter") is not None
    return sys.platform == "linux" and bool(os.environ.get("DISPLAY")) and has_tk


def compared(turns: Sequence[Turn]) -> Cost:
    """Compare each interval with the GUI to its two neighbours. The first and the last interval are without it."""
    around = list(zip(turns[::2], turns[1::2], turns[2::2], strict=False))
    return Cost(
        [2 * watched.p50_ms / (before.p50_ms + after.p50_ms) for before, watched, after in around],
        [
            2 * watched.jobs_per_s / (before.jobs_per_s + after.jobs_per_s)
            for before, watched, after in around
        ],
        [watched.share for _, watched, _ in around],
    )


def measure(load: Load, options: Sequence[str], pace: Pace, advance: Advance) -> Cost:
    """Measure one GUI mode under one load, on a new cluster. Raise `GlassraftError` if the GUI does not open."""
    took_ms: list[float] = []
    with (
        LocalCluster(NODES) as cluster,
        _window(cluster.config, options) as window,
        JobQueue(cluster.config.path) as queue,
        background_clients(load.threads, lambda: _submit(queue, load.jobs, took_ms)) as clients,
    ):

        def turn(told: signal.Signals, waits_s: float) -> Turn:
            window.send_signal(told)
            time.sleep(waits_s)
            if window.poll() is not None:
                raise GlassraftError("no window is open: its own message says why")
            began, calls, worked_s = time.monotonic(), len(took_ms), processor_s(window.pid)
            time.sleep(pace.turn_s)
            while len(took_ms) == calls and not clients.failed:
                time.sleep(pace.turn_s)
            if clients.failed:
                clients.join()  # Raises the client's error.
            times, took_s = took_ms[calls:], time.monotonic() - began
            share = (processor_s(window.pid) - worked_s) / took_s
            return Turn(statistics.median(times), len(times) * load.jobs / took_s, share)

        time.sleep(pace.settles_s)
        found = [turn(signal.SIGSTOP, 0.0)]
        for _ in range(pace.turns):
            found += turn(signal.SIGCONT, pace.catches_up_s), turn(signal.SIGSTOP, 0.0)
            advance()
    return compared(found)


@contextlib.contextmanager
def _window(config: Config, options: Sequence[str]) -> Iterator[subprocess.Popen[bytes]]:
    command = [sys.executable, str(PROGRAMS / "visualizer.py"), "--config", str(config.path), *options]
    with subprocess.Popen(command) as process:
        try:
            yield process
        finally:
            process.kill()  # A suspended process would not act on SIGTERM.


def _submit(queue: JobQueue, jobs: int, took_ms: list[float]) -> None:
    """Submit `jobs` jobs in one call, and append its duration to `took_ms`."""
    began, name = time.perf_counter(), f"q{len(took_ms) * jobs // 100_000}"  # No queue gets full.
    if jobs == 1:
        queue.submit("measured", 0, queue=name)
    else:
        queue.submit_many([{"task": "measured", "args": [0], "queue": name}] * jobs)
    took_ms.append((time.perf_counter() - began) * 1000)


def steps(turns: int) -> int:
    """Return the number of progress steps that `measure_all_modes` reports."""
    return len(WINDOWS) * len(LOADS) * turns


def section(pace: Pace, advance: Advance) -> Section:
    """Measure each GUI mode under each load, and return the results as a report section."""
    rows: list[Sequence[str]] = [
        ("window", "load", "a call takes", "jobs a second", "the window takes of a core")
    ]
    raw = []
    for (window, options), (name, load) in product(WINDOWS.items(), LOADS.items()):
        cost = measure(load, options, pace, advance)
        rows.append(
            (window, name, _middle(cost.waits), _middle(cost.done), f"{statistics.fmean(cost.shares):.2f}")
        )
        for what, figures in cost._asdict().items():
            raw.append(f"{window}, {name}, {what}: {' '.join(f'{figure:.2f}' for figure in figures)}")
    return Section(
        "What a window costs",
        f"Three nodes, their clients and a window on this machine. Times what it is without the window: the median of "
        f"{pace.turns} turns of {pace.turn_s:g} s with it, each beside the two around it in which its process was "
        "stopped, and the middle half of them.",
        rows,
        raw="\n".join(raw),
    )


def _middle(ratios: Sequence[float]) -> str:
    least, most = middle_half(ratios)
    return f"{statistics.median(ratios):.2f} ({least:.2f} to {most:.2f})"


def add_options(parser: argparse.ArgumentParser) -> None:
    add_count(parser, "--turns", USUAL.turns, "intervals with the GUI running")


def run_command(options: argparse.Namespace) -> int:
    if not can_watch():
        raise GlassraftError(
            "a window is measured on Linux, with Tk and a display: xvfb-run -a python -m ..."
        )
    with Progress("watching", steps(options.turns)) as progress:
        found = section(Pace(options.turns), progress.advance)
    print(to_markdown([found._replace(raw="")]))
    return 0
