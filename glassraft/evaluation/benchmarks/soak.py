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
from glassraft.evaluation.benchmarks.end_to_end import NODES, THROUGHPUT, WORKERS, warm_up
from glassraft.evaluation.benchmarks.footprint import memory_mb, processor_s
from glassraft.evaluation.harness.analysis import middle_half
from glassraft.evaluation.harness.clients import Clients, background_clients
from glassraft.evaluation.harness.effect_store import NO_OP
from glassraft.evaluation.harness.plots import BLUE, GREEN, ORANGE, PINK, drawing
from glassraft.evaluation.harness.workers import cluster_with_workers
from glassraft.supervisor.local_cluster import LocalCluster
from glassraft.util.argparse_types import above_0
from glassraft.util.progress_bar import Advance, Progress

MINUTES: Final = 30.0
LEAST_MINUTES: Final = 0.2
"""Minimum duration in minutes. In a shorter run the first sample might contain no finished job to compare with."""

CLIENTS: Final = 4
BATCH: Final = 100
FINISH_TIMEOUT_S: Final = 60.0
LONGEST_SLICE_S: Final = 60.0
SLICES: Final = 6
"""Minimum number of samples. A run of fewer minutes than this uses shorter sampling intervals."""

TURN_S: Final = 1.0
LEAD_IN_S: Final = 0.25
"""Seconds of unmeasured load before each round, in which the queue prunes the jobs that expired while it was idle."""
TURNS_A_MINUTE: Final = 6
MOST_TURNS: Final = 180
TURNS_WHILE_NEW: Final = 60
"""Number of rounds after which the new cluster has worked for a minute and is replaced."""


class Slice(NamedTuple):
    """The measurements of one sampling interval, which lasts a minute, or less in a short run."""

    ended_s: float
    """Seconds from the start of the load to the end of the interval."""
    jobs_per_s: float
    processor_ms: float
    """CPU time per job in milliseconds, summed over all nodes."""
    memory_mb: Mapping[int, float]
    """Memory use in MB, by node ID."""


class Steady(NamedTuple):
    """The samples of a soak test, and the final comparison with new clusters."""

    slices: Sequence[Slice]
    beside_new: Sequence[float]
    """For each of the final rounds, the aged cluster's throughput divided by a new cluster's."""


def steps(minutes: float) -> int:
    """Return the number of progress steps that `measure` reports. Each takes about a second."""
    return round(60 * minutes) + 2 * _turns(minutes)


def _turns(minutes: float) -> int:
    return max(1, min(MOST_TURNS, round(TURNS_A_MINUTE * minutes)))


def measure(minutes: float, advance: Advance, workers: int = WORKERS) -> Steady:
    """Run the soak test. Raise `GlassraftError` if a batch does not finish in time."""
    with _at_work(workers) as (cluster, old):
        with _load(old) as (clients, done):
            slices = list(_slices(cluster, clients, done, 60 * minutes, advance))
        beside_new: list[float] = []
        while left := _turns(minutes) - len(beside_new):
            with _at_work(workers) as (_, new):
                turns = range(min(left, TURNS_WHILE_NEW))
                beside_new += [_turn(old, advance) / _turn(new, advance) for _ in turns]
        return Steady(slices, beside_new)


@contextmanager
def _at_work(workers: int) -> Iterator[tuple[LocalCluster, JobQueue]]:
    limits = {"event_file_bytes": Limits().event_file_bytes}  # The default, since the run is long.
    with cluster_with_workers(NODES, workers, THROUGHPUT, limits) as (cluster, queue):
        warm_up(queue)
        yield cluster, queue


@contextmanager
def _load(queue: JobQueue) -> Iterator[tuple[Clients, Sequence[int]]]:
    """Run the load during the block, and yield the clients and a growing list of the finished batches' sizes.

    Leaving the block waits for the batches in progress.
    """
    done: list[int] = []

    def submit() -> None:
        jobs = queue.submit_many([(NO_OP, [])] * BATCH)
        queue.wait(jobs[-1:], FINISH_TIMEOUT_S)  # Then few are left, and one request covers the batch.
        if len(queue.wait(jobs, FINISH_TIMEOUT_S)) < BATCH:
            raise GlassraftError(f"{BATCH} jobs were not done within {FINISH_TIMEOUT_S:g} s")
        done.append(BATCH)

    with background_clients(CLIENTS, submit) as clients:
        yield clients, done


def _turn(queue: JobQueue, advance: Advance) -> float:
    """Load the queue for one comparison round, and return the jobs per second."""
    with _load(queue):
        time.sleep(LEAD_IN_S)
    began = time.monotonic()
    with _load(queue) as (_, done):
        time.sleep(TURN_S)
    per_s = sum(done) / (time.monotonic() - began)
    advance(1, "beside a new cluster")
    return per_s


def _slices(
    cluster: LocalCluster, clients: Clients, done: Sequence[int], seconds: float, advance: Advance
) -> Iterator[Slice]:
    """Yield a sample at the end of each interval. Stop early if a client fails."""
    began = time.monotonic()
    slice_s = min(LONGEST_SLICE_S, seconds / SLICES)
    count = round(seconds / slice_s)
    pids = cluster.pids()
    counted, last_s, told_s, spent_s = 0, 0.0, 0, sum(map(processor_s, pids.values()))
    for number in range(1, count + 1):
        while (now_s := time.monotonic() - began) < number * slice_s:
            if clients.failed:
                return
            advance(int(now_s) - told_s, "steady load")
            told_s = int(now_s)
            time.sleep(min(1.0, number * slice_s - now_s))
        jobs = sum(done)
        memory = {id: memory_mb(pid) for id, pid in pids.items()}
        until_s = sum(map(processor_s, pids.values()))
        each_ms = (until_s - spent_s) * 1000 / max(1, jobs - counted)
        yield Slice(now_s, (jobs - counted) / (now_s - last_s), each_ms, memory)
        counted, last_s, spent_s = jobs, now_s, until_s


def told(measured: Steady) -> str:
    """Describe how throughput, CPU time and memory changed during the run, and compare with a new cluster."""
    first, last = measured.slices[0], measured.slices[-1]
    turns = measured.beside_new
    least, most = middle_half(turns)
    return (
        f"At the end the throughput is {_ratio(last.jobs_per_s, first.jobs_per_s):.2f} times the first, "
        f"the nodes' processor time for a job {_ratio(last.processor_ms, first.processor_ms):.2f} times, "
        f"and their memory {_ratio(sum(last.memory_mb.values()), sum(first.memory_mb.values())):.2f} times. "
        f"Beside a new cluster, whatever the machine's pace, it gets {statistics.median(turns):.2f} times as many jobs "
        f"done (the median by turns; their middle half {least:.2f} to {most:.2f})."
    )


def _ratio(later: float, first: float) -> float:
    return later / first if first else math.inf


def rows(slices: Sequence[Slice]) -> Sequence[Sequence[str]]:
    """Return a header row and one row per sample."""
    table = [("until", "jobs/s", "ms a job", *(f"n{id}, MB" for id in slices[0].memory_mb))]
    for each in slices:
        memory = (f"{mb:.1f}" for mb in each.memory_mb.values())
        table.append((_clock(each.ended_s), f"{each.jobs_per_s:,.0f}", f"{each.processor_ms:.2f}", *memory))
    return table


def _clock(seconds: float) -> str:
    return f"{int(seconds) // 60}:{int(seconds) % 60:02}"


def draw(slices: Sequence[Slice], path: Path) -> None:
    """Plot the throughput and each node's memory use over time. May raise `NoMatplotlib`."""
    with drawing(path, 2, 1, figsize=(8.2, 5.0), sharex=True) as (_, (rate, memory)):
        is_long = slices[-1].ended_s > 2 * LONGEST_SLICE_S
        at = [each.ended_s / (60 if is_long else 1) for each in slices]
        rate.plot(at, [each.jobs_per_s for each in slices], "o-", color=GREEN, markersize=4)
        rate.set_title("Jobs submitted, taken and completed a second")
        for id, colour in zip(slices[0].memory_mb, (BLUE, ORANGE, PINK), strict=False):
            sizes = [each.memory_mb[id] for each in slices]
            memory.plot(at, sizes, "o-", color=colour, markersize=4, label=f"n{id}")
        memory.set_title("Memory of each node, MB")
        memory.set_xlabel("minutes" if is_long else "seconds")
        memory.legend(loc="upper left", bbox_to_anchor=(1.0, 1.0))
        for axes in (rate, memory):
            axes.set_ylim(0, 1.1 * axes.get_ylim()[1])
            axes.yaxis.set_major_formatter(lambda value, _position: f"{value:,.0f}")
            axes.grid(axis="y")


def minutes(text: str) -> float:
    """Parse a command-line duration of at least `MIN_DURATION_MINUTES` minutes."""
    number = above_0(text)
    if number < LEAST_MINUTES:
        raise argparse.ArgumentTypeError(f"{LEAST_MINUTES:g} minutes at least, not {text}")
    return number


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--minutes", type=minutes, default=MINUTES, help=f"(default {MINUTES:g})")


def run_command(options: argparse.Namespace) -> int:
    with Progress("steady load", steps(options.minutes)) as progress:
        measured = measure(options.minutes, progress.advance)
    for row in rows(measured.slices):
        print("".join(f"{cell:>10}" for cell in row))
    print(told(measured))
    return 0
