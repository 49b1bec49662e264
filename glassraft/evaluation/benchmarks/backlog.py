"""Measure the cost of a million waiting jobs.

The benchmark compares an empty three-node cluster with one that holds the backlog. The first tenth of the backlog
belongs to a queue partition that is at its concurrency limit. It measures the latency of Take, list and stats
requests, the rate at which eight threads submit, take and complete jobs, and the nodes' final memory use. The two
clusters alternate in short rounds, so that other load on the host affects both equally. Linux only: memory use is
read from /proc.
"""

import argparse
import statistics
import time
from collections.abc import Sequence
from dataclasses import astuple, dataclass

from glassraft.client.client import JobQueue
from glassraft.errors import GlassraftError
from glassraft.evaluation.benchmarks.footprint import read_memory_mb
from glassraft.evaluation.benchmarks.machine_baseline import time_calls_ms
from glassraft.evaluation.harness.clients import ClientThreads
from glassraft.evaluation.harness.options import add_count, check_linux
from glassraft.supervisor.local_cluster import LocalCluster
from glassraft.util.progress_bar import Progress

NODES = 3
JOBS = 1_000_000
BLOCKED_JOBS_DIVISOR = 10
"""One in this many waiting jobs cannot be claimed, because its tenant has reached its concurrency limit."""

BATCH_SIZE = 1_000
QUEUE = "crowd"
OTHER_CUSTOMERS = 100
SAMPLES = 200
THREADS = 8
THROUGHPUT_DURATION_S = 10.0
ROUNDS = 20
"""Number of times that the benchmark alternates between the two clusters. The total work is divided among them."""

SETTLE_DELAY_S = 1.0
"""Seconds to wait after filling the queue, so that the nodes finish writing."""


@dataclass(frozen=True, slots=True)
class BacklogResult:
    """Median milliseconds to claim a job, list jobs and fetch statistics, and the throughput in jobs per second."""

    take: float
    list: float
    stats: float
    jobs_per_s: float


def measure_round(queue: JobQueue, rounds: int = 1) -> BacklogResult:
    """Briefly measure a cluster's request latencies and throughput. Each completed job is replaced by a new one."""

    def take() -> None:
        taken = queue.take("w1", [QUEUE], 1, lease=30.0, wait=5.0)
        if len(taken) != 1:
            raise GlassraftError("there was no job to take")
        finished.append((taken[0]["id"], taken[0]["token"]))

    finished: list[tuple[str, int]] = []
    takes: list[float] = []
    samples = max(1, SAMPLES // rounds)
    for number in range(samples):
        queue.submit_many([_make_job_spec(number % OTHER_CUSTOMERS)])
        takes += time_calls_ms(lambda _: take(), 1)
        queue.complete(*finished.pop(), None, ())
    return BacklogResult(
        take=statistics.median(takes),
        list=statistics.median(time_calls_ms(lambda _: queue.list(queue=QUEUE, state="ready"), samples)),
        stats=statistics.median(time_calls_ms(lambda _: queue.stats(), samples)),
        jobs_per_s=_measure_throughput(queue, THROUGHPUT_DURATION_S / rounds),
    )


def _measure_throughput(queue: JobQueue, duration_s: float) -> float:
    """Return the jobs per second achieved by several threads that each submit, claim and complete jobs in a loop."""
    done = [0] * THREADS
    started_at = time.monotonic()
    ends_at = started_at + duration_s

    def work(thread: int) -> None:
        while time.monotonic() < ends_at:
            queue.submit_many([_make_job_spec(1 + (thread + THREADS * done[thread]) % OTHER_CUSTOMERS)])
            for job in queue.take(f"w{thread}", [QUEUE], 1, lease=30.0, wait=5.0):
                queue.complete(job["id"], job["token"])
                done[thread] += 1

    ClientThreads(THREADS, range(THREADS), work).join()
    return sum(done) / (time.monotonic() - started_at)


def _make_job_spec(customer: int) -> dict[str, object]:
    return {"task": "measured", "args": [customer], "queue": QUEUE, "partition": f"customer {customer}"}


def fill_backlog(queue: JobQueue, jobs: int) -> None:
    """Submit the waiting jobs: first those of the tenant at its concurrency limit, then the others' round-robin."""
    blocked = jobs // BLOCKED_JOBS_DIVISOR
    with Progress("waiting jobs", jobs) as progress:
        for first in range(0, jobs, BATCH_SIZE):
            numbers = range(first, min(first + BATCH_SIZE, jobs))
            queue.submit_many(_make_job_spec(0 if n < blocked else 1 + n % OTHER_CUSTOMERS) for n in numbers)
            progress.advance(len(numbers))


def measure(jobs: int) -> tuple[BacklogResult, BacklogResult, list[float]]:
    """Return the results for an empty cluster and for one with a backlog, and the latter's memory per node in MB."""
    with (
        LocalCluster(NODES) as other,
        LocalCluster(NODES) as cluster,
        JobQueue(other.config.path) as empty,
        JobQueue(cluster.config.path, timeout_s=60.0) as backlogged,
    ):
        for queue in (empty, backlogged):
            queue.set_queue(QUEUE, partition_max_running=1)
        fill_backlog(backlogged, jobs)
        backlogged.take("held up", [QUEUE], 1, lease=3600.0, wait=5.0)  # Blocks customer 0.
        time.sleep(SETTLE_DELAY_S)
        empty_results, backlog_results = zip(
            *((measure_round(empty, ROUNDS), measure_round(backlogged, ROUNDS)) for _ in range(ROUNDS)), strict=True
        )
        return (
            _median_result(empty_results),
            _median_result(backlog_results),
            [read_memory_mb(pid) for pid in cluster.pids().values()],
        )


def _median_result(rounds: Sequence[BacklogResult]) -> BacklogResult:
    return BacklogResult(*map(statistics.median, zip(*map(astuple, rounds), strict=True)))


def format_report(jobs: int, empty: BacklogResult, backlogged: BacklogResult, memory: Sequence[float]) -> str:
    lines = [f"{'medians of ' + str(SAMPLES):<24}{'empty':>12}{f'{jobs:,} waiting':>22}"]
    for operation in ("take", "list", "stats"):
        before, after = getattr(empty, operation), getattr(backlogged, operation)
        lines.append(f"{operation:<24}{before:>9.2f} ms{after:>19.2f} ms   {after / before:.2f} times")
    ratio = backlogged.jobs_per_s / empty.jobs_per_s
    lines.append(
        f"{'jobs a second':<24}{empty.jobs_per_s:>9,.0f}   {backlogged.jobs_per_s:>19,.0f}      {ratio:.2f} times"
    )
    lines.append(f"memory of the nodes     {', '.join(f'{each:.0f} MB' for each in memory)}")
    return "\n".join(lines)


def add_options(parser: argparse.ArgumentParser) -> None:
    add_count(parser, "--jobs", JOBS, "waiting jobs", minimum=BLOCKED_JOBS_DIVISOR)


def run_command(options: argparse.Namespace) -> int:
    if not check_linux("backlog"):
        return 2
    print(format_report(options.jobs, *measure(options.jobs)))
    return 0
