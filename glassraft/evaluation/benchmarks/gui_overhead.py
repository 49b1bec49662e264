"""Measure how much the GUI slows down the cluster that it shows.

Three nodes, the clients and the window share this machine. The load goes on, and the window's process is stopped and
continued by turns; each turn with it is compared with the two around it without. So what else the machine does meets
both alike. Linux only: processor time is read from /proc.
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
    """How many turns there are with the window, and how long each part of the measuring takes."""

    turns: int = 20
    turn_s: float = 2.0
    """From one glance of a window to the next: so each turn has one in it."""
    settles_s: float = 14.0
    """A window that has just opened follows each event for ten seconds."""

    @property
    def catches_up_s(self) -> float:
        """A window that goes on fetches what it has missed, and takes that in with the glance after.

        That is what stopping it costs, not watching.
        """
        return 1.25 * self.turn_s

    @property
    def takes_s(self) -> float:
        """For one window beside one load."""
        return self.settles_s + self.turn_s + self.turns * (self.catches_up_s + 2 * self.turn_s)


USUAL: Final = Pace()
QUICK: Final = Pace(1, 0.8, 0.0)

WINDOWS: Final[Mapping[str, Sequence[str]]] = {"left alone": (), "with --no-glancing": ("--no-glancing",)}


class Load(NamedTuple):
    """So many threads submit so many jobs at a time."""

    threads: int
    jobs: int


LOADS: Final[Mapping[str, Load]] = {
    "one client": Load(1, 1),
    f"{THREADS} threads": Load(THREADS, 1),
    "batches": Load(1, BATCH),
}


class Turn(NamedTuple):
    """What clients got in one, and what the window took of a core."""

    p50_ms: float
    jobs_per_s: float
    share: float


class Cost(NamedTuple):
    """Each turn with the window: what it is of those around it without, and the window's share of a core."""

    waits: Sequence[float]
    done: Sequence[float]
    shares: Sequence[float]


def can_watch() -> bool:
    """Whether a window may open here, and be measured."""
    has_tk = importlib.util.find_spec("tkinter") is not None
    return sys.platform == "linux" and bool(os.environ.get("DISPLAY")) and has_tk


def compared(turns: Sequence[Turn]) -> Cost:
    """Turns without the window and with it, one after the other, the first and the last without. Pure."""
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
    """With a cluster and a window of its own. Raises GlassraftError where none opens."""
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
            process.kill()  # it may be stopped


def _submit(queue: JobQueue, jobs: int, took_ms: list[float]) -> None:
    """Submit `jobs` jobs in one call, and append its duration to `took_ms`."""
    began, name = time.perf_counter(), f"q{len(took_ms) * jobs // 100_000}"  # none gets full
    if jobs == 1:
        queue.submit("measured", 0, queue=name)
    else:
        queue.submit_many([{"task": "measured", "args": [0], "queue": name}] * jobs)
    took_ms.append((time.perf_counter() - began) * 1000)


def steps(turns: int) -> int:
    """How far `section` advances."""
    return len(WINDOWS) * len(LOADS) * turns


def section(pace: Pace, advance: Advance) -> Section:
    """Each kind of window beside each load."""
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
