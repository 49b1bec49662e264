"""Run a steady load for a long time, to find leaks and slowdowns.

Clients continuously submit batches of no-op jobs to three nodes with four workers, and wait for each batch. For
each minute, the benchmark records the throughput, the nodes' CPU time per job and their memory use. A host's
speed can drift by a fifth within minutes, so at the end the aged cluster alternates with new clusters in short
rounds, which isolates the effect of age. Linux only: CPU time and memory use are read from /proc.
"""

import argparse
import math
import statistics
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Final, NamedTuple

from glassraft.client.client import JobQueue
from glassraft.config.model import Limits
from glassraft.errors import GlassraftError
from glassraft.evaluation.benchmarks.end_to_end import (
    NODE_COUNT,
    THROUGHPUT_TEST_WORKER_FLAGS,
    WORKER_COUNT,
    warm_up_workers,
)
from glassraft.evaluation.benchmarks.footprint import read_cpu_time_s, read_resident_memory_mb
from glassraft.evaluation.harness.benchmark_tasks import NO_OP_TASK
from glassraft.evaluation.harness.client_threads import ClientThreads, background_clients
from glassraft.evaluation.harness.event_metrics import quartile_bounds
from glassraft.evaluation.harness.plots import BLUE, GREEN, ORANGE, PINK, create_plot
from glassraft.evaluation.harness.worker_processes import cluster_with_workers
from glassraft.supervisor.local_cluster import LocalCluster
from glassraft.util.argparse_types import positive_float
from glassraft.util.progress_bar import Progress, ProgressCallback

DEFAULT_DURATION_MINUTES: Final = 30.0
MIN_DURATION_MINUTES: Final = 0.2
"""Minimum minutes for a soak test. In a shorter one, the first sampling interval might contain no finished job."""

CLIENT_THREADS: Final = 4
SUBMIT_BATCH_SIZE: Final = 100
JOBS_FINISH_TIMEOUT_S: Final = 60.0
MAX_SAMPLE_INTERVAL_S: Final = 60.0
MIN_SAMPLES: Final = 6
"""Minimum number of throughput samples in a soak test. A short test takes more than one sample per minute."""

THROUGHPUT_TRIAL_DURATION_S: Final = 1.0
THROUGHPUT_TRIAL_WARM_UP_S: Final = 0.25
"""Seconds of unmeasured load before each comparison, in which a cluster deletes jobs that expired while it was idle."""
THROUGHPUT_TRIALS_PER_SOAK_MINUTE: Final = 6
MAX_THROUGHPUT_TRIALS: Final = 180
THROUGHPUT_TRIALS_PER_FRESH_CLUSTER: Final = 60
"""Number of one-second comparisons after which the fresh reference cluster is replaced, so that it stays young."""


class SoakSample(NamedTuple):
    """The throughput, CPU time and memory use in one interval of a soak test, which lasts at most a minute."""

    elapsed_s: float
    """Seconds from the start of the load to the end of the interval."""
    jobs_per_s: float
    cpu_per_job_ms: float
    """CPU time per job in milliseconds, summed over all nodes."""
    memory_mb: Mapping[int, float]


class SoakResult(NamedTuple):
    samples: Sequence[SoakSample]
    ratios_to_new_cluster: Sequence[float]
    """For each comparison at the end of the soak test, the old cluster's throughput divided by a fresh cluster's."""


def compute_progress_bar_total(minutes: float) -> int:
    return round(60 * minutes) + 2 * _choose_throughput_trial_count(minutes)


def _choose_throughput_trial_count(minutes: float) -> int:
    return max(1, min(MAX_THROUGHPUT_TRIALS, round(THROUGHPUT_TRIALS_PER_SOAK_MINUTE * minutes)))


def run_soak_test(minutes: float, advance: ProgressCallback, workers: int = WORKER_COUNT) -> SoakResult:
    """Run the soak test. Raise `GlassraftError` if a batch does not finish in time."""
    with _warmed_up_cluster(workers) as (cluster, old):
        with _background_load(old) as (clients, done):
            samples = list(_collect_samples(cluster, clients, done, 60 * minutes, advance))
        ratios: list[float] = []
        while left := _choose_throughput_trial_count(minutes) - len(ratios):
            with _warmed_up_cluster(workers) as (_, new):
                rounds = range(min(left, THROUGHPUT_TRIALS_PER_FRESH_CLUSTER))
                ratios += [_measure_jobs_per_s(old, advance) / _measure_jobs_per_s(new, advance) for _ in rounds]
        return SoakResult(samples, ratios)


@contextmanager
def _warmed_up_cluster(workers: int) -> Iterator[tuple[LocalCluster, JobQueue]]:
    limits = {"event_file_bytes": Limits().event_file_bytes}  # The default, since the run is long.
    with cluster_with_workers(NODE_COUNT, workers, THROUGHPUT_TEST_WORKER_FLAGS, limits) as (cluster, queue):
        warm_up_workers(queue)
        yield cluster, queue


@contextmanager
def _background_load(queue: JobQueue) -> Iterator[tuple[ClientThreads, Sequence[int]]]:
    """Keep submitting jobs during the block, and yield the clients and a growing list of finished job counts.

    Leaving the block waits for the batches in progress.
    """
    done: list[int] = []

    def submit() -> None:
        jobs = queue.submit_many([(NO_OP_TASK, [])] * SUBMIT_BATCH_SIZE)
        queue.wait(jobs[-1:], JOBS_FINISH_TIMEOUT_S)  # Then few are left, and one request covers the batch.
        if len(queue.wait(jobs, JOBS_FINISH_TIMEOUT_S)) < SUBMIT_BATCH_SIZE:
            raise GlassraftError(f"{SUBMIT_BATCH_SIZE} jobs did not finish within {JOBS_FINISH_TIMEOUT_S:g} s")
        done.append(SUBMIT_BATCH_SIZE)

    with background_clients(CLIENT_THREADS, submit) as clients:
        yield clients, done


def _measure_jobs_per_s(queue: JobQueue, advance: ProgressCallback) -> float:
    """Load a cluster for about a second and return its jobs per second, to compare an old cluster with a fresh one."""
    with _background_load(queue):
        time.sleep(THROUGHPUT_TRIAL_WARM_UP_S)
    started_at = time.monotonic()
    with _background_load(queue) as (_, done):
        time.sleep(THROUGHPUT_TRIAL_DURATION_S)
    per_s = sum(done) / (time.monotonic() - started_at)
    advance(1, "comparing with a new cluster")
    return per_s


def _collect_samples(
    cluster: LocalCluster, clients: ClientThreads, done: Sequence[int], seconds: float, advance: ProgressCallback
) -> Iterator[SoakSample]:
    """Yield the throughput, CPU time and memory use at the end of each interval. Stop early if a client fails."""
    started_at = time.monotonic()
    interval_s = min(MAX_SAMPLE_INTERVAL_S, seconds / MIN_SAMPLES)
    count = round(seconds / interval_s)
    pids = cluster.pids()
    counted, last_s, reported_s, cpu_before_s = 0, 0.0, 0, sum(map(read_cpu_time_s, pids.values()))
    for number in range(1, count + 1):
        while (now_s := time.monotonic() - started_at) < number * interval_s:
            if clients.has_any_thread_failed:
                return
            advance(int(now_s) - reported_s, "steady load")
            reported_s = int(now_s)
            time.sleep(min(1.0, number * interval_s - now_s))
        jobs = sum(done)
        memory = {id: read_resident_memory_mb(pid) for id, pid in pids.items()}
        cpu_now_s = sum(map(read_cpu_time_s, pids.values()))
        cpu_per_job_ms = (cpu_now_s - cpu_before_s) * 1000 / max(1, jobs - counted)
        yield SoakSample(now_s, (jobs - counted) / (now_s - last_s), cpu_per_job_ms, memory)
        counted, last_s, cpu_before_s = jobs, now_s, cpu_now_s


def format_summary(measured: SoakResult) -> str:
    """Describe how throughput, CPU time and memory changed during the run, and compare with a new cluster."""
    first, last = measured.samples[0], measured.samples[-1]
    ratios = measured.ratios_to_new_cluster
    low, high = quartile_bounds(ratios)
    return (
        f"Compared with the first interval, the last has {_ratio_or_infinity(last.jobs_per_s, first.jobs_per_s):.2f} "
        f"times the throughput, {_ratio_or_infinity(last.cpu_per_job_ms, first.cpu_per_job_ms):.2f} times the nodes' "
        f"CPU time per job, and {_ratio_or_infinity(sum(last.memory_mb.values()), sum(first.memory_mb.values())):.2f} "
        "times their memory. In alternating runs, which cancel out changes in the host's speed, the cluster has "
        f"{statistics.median(ratios):.2f} times the throughput of a new cluster (median; interquartile range "
        f"{low:.2f} to {high:.2f})."
    )


def _ratio_or_infinity(later: float, first: float) -> float:
    return later / first if first else math.inf


def result_table_rows(samples: Sequence[SoakSample]) -> Sequence[Sequence[str]]:
    """Return a table with a header row and one row per sampling interval of the soak test."""
    table = [("elapsed", "jobs/s", "CPU ms/job", *(f"n{id}, MiB" for id in samples[0].memory_mb))]
    for each in samples:
        memory = (f"{mb:.1f}" for mb in each.memory_mb.values())
        table.append(
            (_format_minutes_seconds(each.elapsed_s), f"{each.jobs_per_s:,.0f}", f"{each.cpu_per_job_ms:.2f}", *memory)
        )
    return table


def _format_minutes_seconds(seconds: float) -> str:
    return f"{int(seconds) // 60}:{int(seconds) % 60:02}"


def plot_samples(samples: Sequence[SoakSample], path: Path) -> None:
    """Plot the throughput and each node's memory use over time. May raise `NoMatplotlib`."""
    with create_plot(path, 2, 1, figsize=(8.2, 5.0), sharex=True) as (_, (rate, memory)):
        is_long = samples[-1].elapsed_s > 2 * MAX_SAMPLE_INTERVAL_S
        times = [each.elapsed_s / (60 if is_long else 1) for each in samples]
        rate.plot(times, [each.jobs_per_s for each in samples], "o-", color=GREEN, markersize=4)
        rate.set_title("End-to-end throughput (jobs per second)")
        for id, colour in zip(samples[0].memory_mb, (BLUE, ORANGE, PINK), strict=False):
            sizes = [each.memory_mb[id] for each in samples]
            memory.plot(times, sizes, "o-", color=colour, markersize=4, label=f"n{id}")
        memory.set_title("Memory per node (MiB)")
        memory.set_xlabel("minutes" if is_long else "seconds")
        memory.legend(loc="upper left", bbox_to_anchor=(1.0, 1.0))
        for axes in (rate, memory):
            axes.set_ylim(0, 1.1 * axes.get_ylim()[1])
            axes.yaxis.set_major_formatter(lambda value, _position: f"{value:,.0f}")
            axes.grid(axis="y")


def parse_minutes(text: str) -> float:
    """Parse a command-line duration of at least `MIN_DURATION_MINUTES` minutes."""
    number = positive_float(text)
    if number < MIN_DURATION_MINUTES:
        raise argparse.ArgumentTypeError(f"expected at least {MIN_DURATION_MINUTES:g} minutes, not {text}")
    return number


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--minutes",
        type=parse_minutes,
        default=DEFAULT_DURATION_MINUTES,
        help=f"length of the test in minutes (default {DEFAULT_DURATION_MINUTES:g})",
    )


def run_from_cli(options: argparse.Namespace) -> int:
    with Progress("steady load", compute_progress_bar_total(options.minutes)) as progress:
        measured = run_soak_test(options.minutes, progress.advance)
    for row in result_table_rows(measured.samples):
        print("".join(f"{cell:>10}" for cell in row))
    print(format_summary(measured))
    return 0
