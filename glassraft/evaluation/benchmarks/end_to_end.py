"""What the whole life of a job costs: `python -m glassraft.evaluation.benchmarks.end_to_end`.

Three nodes on this machine, all of them syncing, and four workers. Measured are no-op jobs a second from the first
submission to the last completion, with submissions, takes and completions in batches; and, on a cluster
that has nothing else to do, how long after its submission began a job starts.
"""

import argparse
import statistics
import sys
import time
from collections.abc import Sequence

from glassraft.client.client import JobQueue
from glassraft.errors import GlassraftError
from glassraft.evaluation.harness.analysis import Percentiles, percentiles
from glassraft.evaluation.harness.clients import Clients
from glassraft.evaluation.harness.effect_store import NO_OP, NOW
from glassraft.evaluation.harness.entry_point import program
from glassraft.evaluation.harness.workers import WorkerProcesses
from glassraft.jobqueue.states import SUCCEEDED
from glassraft.supervisor.local_cluster import LocalCluster
from glassraft.util.argparse_types import at_least
from glassraft.util.progress_bar import Advance, Progress

NODES = 3
WORKERS = 4
RUNS = 5
JOBS = 10_000
BATCH = 500
CLIENTS = 2
SINGLE = 100
WARM_UP = 8
START_TIMEOUT_S = 60.0
LOOK_S = 0.05

THROUGHPUT = ("--executor", "threads", "--slots", "64")
"""A job that does nothing costs a thread less than a process; and a Take may then bring 64 of them."""

IDLE = ("--slots", "1")
"""Processes, as is the default."""


def jobs_a_second(runs: int, jobs: int, advance: Advance, workers: int = WORKERS) -> list[float]:
    """Each run's figure, on one cluster; a step a job."""
    specs: list[tuple[str, list[object]]] = [(NO_OP, [])] * BATCH
    figures = []
    with (
        LocalCluster(NODES) as cluster,
        JobQueue(cluster.config.path) as queue,
        WorkerProcesses(cluster, workers, THROUGHPUT),
    ):
        warm_up(queue)
        for _ in range(runs):
            began = time.monotonic()
            before = _succeeded(queue)
            Clients(CLIENTS, range(jobs // BATCH), lambda _: queue.submit_many(specs)).join()
            while _succeeded(queue) < before + jobs:
                time.sleep(LOOK_S)
            figures.append(jobs / (time.monotonic() - began))
            advance(jobs, "jobs that do nothing")
    return figures


def _succeeded(queue: JobQueue) -> int:
    return int(queue.stats(stale=True)["states"][SUCCEEDED])


def start_times_ms(samples: int, advance: Advance, workers: int = WORKERS) -> list[float]:
    """From the call of submit to the job's first line, one job and one step at a time."""
    times = []
    with (
        LocalCluster(NODES) as cluster,
        JobQueue(cluster.config.path) as queue,
        WorkerProcesses(cluster, workers, IDLE),
    ):
        warm_up(queue)
        for _ in range(samples):
            began = time.time()
            job = queue.submit(NOW)
            times.append((job.result(timeout=START_TIMEOUT_S) - began) * 1000)
            advance(1, "single jobs")
    return times


def warm_up(queue: JobQueue) -> None:
    """Until every worker has its processes."""
    for _ in range(WARM_UP):
        jobs = queue.submit_many([(NO_OP, [])] * WORKERS)
        if len(queue.wait(jobs, START_TIMEOUT_S)) < len(jobs):
            raise GlassraftError(f"the workers did nothing within {START_TIMEOUT_S:g} s")


def report(figures: Sequence[float], start_ms: Percentiles) -> str:
    """The figures for the terminal."""
    rates = f"{statistics.median(figures):,.0f} ({min(figures):,.0f} to {max(figures):,.0f})"
    return "\n".join(
        (
            f"no-op jobs a second, submitted, taken and completed   {rates}",
            f"from submission to start, nothing else going on       "
            f"{start_ms.p50:.1f} ms (p50), {start_ms.p95:.1f} ms (p95), {start_ms.p99:.1f} ms (p99)",
        )
    )


@program
def main(arguments: Sequence[str] | None = None) -> int:
    """0 once the figures are printed."""
    parser = argparse.ArgumentParser(
        prog="python -m glassraft.evaluation.benchmarks.end_to_end",
        description="What the whole life of a job costs here.",
    )
    parser.add_argument("--runs", type=at_least(1), default=RUNS, help=f"(default {RUNS})")
    parser.add_argument("--jobs", type=at_least(BATCH), default=JOBS, help=f"in each run (default {JOBS:,})")
    options = parser.parse_args(arguments)
    if options.jobs % BATCH:
        parser.error(f"--jobs {options.jobs}: a multiple of {BATCH}")
    with Progress("no-op jobs", options.runs * options.jobs) as progress:
        figures = jobs_a_second(options.runs, options.jobs, progress.advance)
    with Progress("single jobs", SINGLE) as progress:
        start_ms = percentiles(start_times_ms(SINGLE, progress.advance))
    print(report(figures, start_ms))
    return 0


if __name__ == "__main__":
    sys.exit(main())
