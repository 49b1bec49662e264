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
from glassraft.evaluation.benchmarks.footprint import read_cpu_time_s
from glassraft.evaluation.benchmarks.latency import CLIENT_THREADS, NODE_COUNT, SUBMIT_BATCH_SIZE
from glassraft.evaluation.harness.cli_options import add_int_option
from glassraft.evaluation.harness.client_threads import background_clients
from glassraft.evaluation.harness.event_metrics import quartile_bounds
from glassraft.evaluation.harness.report_document import ReportSection, to_markdown
from glassraft.supervisor.local_cluster import LocalCluster
from glassraft.util.entry_script_paths import SCRIPTS_DIR
from glassraft.util.progress_bar import Progress, ProgressCallback


class SamplingIntervals(NamedTuple):
    """The schedule of the GUI overhead benchmark: how often and for how long the GUI is resumed and suspended."""

    intervals: int = 20
    interval_s: float = 2.0
    """Seconds per measurement. A GUI on a busy cluster polls at this period, so each measurement contains one poll."""
    startup_delay_s: float = 14.0
    """Seconds to wait before measuring, because a new GUI fetches every event for its first ten seconds."""

    @property
    def wait_after_gui_resumes_s(self) -> float:
        """Seconds to wait after resuming the GUI, while it fetches and processes the events that it missed.

        That work is caused by the suspension, so it is not measured.
        """
        return 1.25 * self.interval_s

    @property
    def total_duration_s(self) -> float:
        """Total seconds needed to measure the GUI's overhead for one set of GUI options and one client load."""
        return (
            self.startup_delay_s
            + self.interval_s
            + self.intervals * (self.wait_after_gui_resumes_s + 2 * self.interval_s)
        )


FULL_RUN_SAMPLING_INTERVALS: Final = SamplingIntervals()
QUICK_RUN_SAMPLING_INTERVALS: Final = SamplingIntervals(1, 0.8, 0.0)

GUI_FLAGS_BY_POLLING_MODE: Final[Mapping[str, Sequence[str]]] = {
    "default polling": (),
    "with --keep-animating": ("--keep-animating",),
}


class ClientLoadProfile(NamedTuple):
    """A client load: the number of threads, and the number of jobs per request."""

    threads: int
    jobs: int


LOAD_PROFILES_BY_NAME: Final[Mapping[str, ClientLoadProfile]] = {
    "one client": ClientLoadProfile(1, 1),
    f"{CLIENT_THREADS} threads": ClientLoadProfile(CLIENT_THREADS, 1),
    "batches": ClientLoadProfile(1, SUBMIT_BATCH_SIZE),
}


class PerformanceSample(NamedTuple):
    """The clients' median latency and throughput in one interval, and the fraction of a core that the GUI used."""

    p50_ms: float
    jobs_per_s: float
    gui_cpu_fraction: float


class GuiOverhead(NamedTuple):
    """The GUI's cost in each interval: latency ratio (`waits`), throughput ratio (`done`) and CPU use (`shares`)."""

    waits: Sequence[float]
    done: Sequence[float]
    shares: Sequence[float]


def can_open_gui() -> bool:
    """Return whether the GUI can be opened and measured here, which needs Linux, Tk and a display."""
    has_tk = importlib.util.find_spec("_tkinter") is not None
    return sys.platform == "linux" and bool(os.environ.get("DISPLAY")) and has_tk


def compute_overhead(intervals: Sequence[PerformanceSample]) -> GuiOverhead:
    """Compare each interval in which the GUI ran with the intervals before and after it, when it was suspended."""
    around = list(zip(intervals[::2], intervals[1::2], intervals[2::2], strict=False))
    return GuiOverhead(
        [2 * watched.p50_ms / (before.p50_ms + after.p50_ms) for before, watched, after in around],
        [2 * watched.jobs_per_s / (before.jobs_per_s + after.jobs_per_s) for before, watched, after in around],
        [watched.gui_cpu_fraction for _, watched, _ in around],
    )


def measure_gui_overhead(
    load: ClientLoadProfile, options: Sequence[str], plan: SamplingIntervals, advance: ProgressCallback
) -> GuiOverhead:
    """Measure how much the GUI slows down one client load on a new cluster. Raise `GlassraftError` if it fails."""
    if sys.platform == "win32":
        raise GlassraftError("this benchmark suspends the window's process, which Windows cannot do")
    latencies_ms: list[float] = []
    with (
        LocalCluster(NODE_COUNT) as cluster,
        _run_gui_process(cluster.config, options) as window,
        JobQueue(cluster.config.path) as queue,
        background_clients(load.threads, lambda: _submit_and_time_jobs(queue, load.jobs, latencies_ms)) as clients,
    ):

        def measure_interval(signal_number: signal.Signals, delay_s: float) -> PerformanceSample:
            window.send_signal(signal_number)
            time.sleep(delay_s)
            if window.poll() is not None:
                raise GlassraftError("the window has exited; see its error message above")
            started_at, calls, cpu_before_s = time.monotonic(), len(latencies_ms), read_cpu_time_s(window.pid)
            time.sleep(plan.interval_s)
            while len(latencies_ms) == calls and not clients.has_any_thread_failed:
                time.sleep(plan.interval_s)
            if clients.has_any_thread_failed:
                clients.join()  # Raises the client's error.
            times, elapsed_s = latencies_ms[calls:], time.monotonic() - started_at
            cpu_fraction = (read_cpu_time_s(window.pid) - cpu_before_s) / elapsed_s
            return PerformanceSample(statistics.median(times), len(times) * load.jobs / elapsed_s, cpu_fraction)

        time.sleep(plan.startup_delay_s)
        samples = [measure_interval(signal.SIGSTOP, 0.0)]
        for _ in range(plan.intervals):
            samples += (
                measure_interval(signal.SIGCONT, plan.wait_after_gui_resumes_s),
                measure_interval(signal.SIGSTOP, 0.0),
            )
            advance()
    return compute_overhead(samples)


@contextlib.contextmanager
def _run_gui_process(config: Config, options: Sequence[str]) -> Iterator[subprocess.Popen[bytes]]:
    command = [sys.executable, str(SCRIPTS_DIR / "visualizer.py"), "--config", str(config.path), *options]
    with subprocess.Popen(command) as process:
        try:
            yield process
        finally:
            process.kill()  # A suspended process would not act on SIGTERM.


def _submit_and_time_jobs(queue: JobQueue, jobs: int, latencies_ms: list[float]) -> None:
    """Submit `jobs` jobs in one request, and append the request's duration to `latencies_ms`."""
    started_at, name = time.perf_counter(), f"q{len(latencies_ms) * jobs // 100_000}"  # No queue gets full.
    if jobs == 1:
        queue.submit("measured", 0, queue=name)
    else:
        queue.submit_many([{"task": "measured", "args": [0], "queue": name}] * jobs)
    latencies_ms.append((time.perf_counter() - started_at) * 1000)


def compute_progress_bar_total(intervals: int) -> int:
    return len(GUI_FLAGS_BY_POLLING_MODE) * len(LOAD_PROFILES_BY_NAME) * intervals


def measure_all_polling_modes(plan: SamplingIntervals, advance: ProgressCallback) -> ReportSection:
    """Measure the GUI's overhead with and without `--keep-animating` under each load, and return a report section."""
    rows: list[Sequence[str]] = [("window", "load", "relative latency", "relative throughput", "window CPU (cores)")]
    raw = []
    for (window, options), (name, load) in product(GUI_FLAGS_BY_POLLING_MODE.items(), LOAD_PROFILES_BY_NAME.items()):
        cost = measure_gui_overhead(load, options, plan, advance)
        rows.append(
            (
                window,
                name,
                _format_median_and_quartiles(cost.waits),
                _format_median_and_quartiles(cost.done),
                f"{statistics.fmean(cost.shares):.2f}",
            )
        )
        for metric, figures in cost._asdict().items():
            raw.append(f"{window}, {name}, {metric}: {' '.join(f'{figure:.2f}' for figure in figures)}")
    return ReportSection(
        "Overhead of the window",
        f"Three nodes, their clients and the window run on one host. Each of {plan.intervals} intervals of "
        f"{plan.interval_s:g} s with the window running is compared with the two adjacent intervals, in which its "
        "process is suspended. The table shows the median and the interquartile range.",
        rows,
        raw_data="\n".join(raw),
    )


def _format_median_and_quartiles(ratios: Sequence[float]) -> str:
    low, high = quartile_bounds(ratios)
    return f"{statistics.median(ratios):.2f} ({low:.2f} to {high:.2f})"


def add_options(parser: argparse.ArgumentParser) -> None:
    add_int_option(
        parser, "--turns", FULL_RUN_SAMPLING_INTERVALS.intervals, "number of intervals with the window running"
    )


def run_from_cli(options: argparse.Namespace) -> int:
    if not can_open_gui():
        raise GlassraftError("this benchmark requires Linux, Tk and a display: xvfb-run -a python -m ...")
    with Progress("window overhead", compute_progress_bar_total(options.turns)) as progress:
        result = measure_all_polling_modes(SamplingIntervals(options.turns), progress.advance)
    print(to_markdown([result._replace(raw_data="")]))
    return 0
