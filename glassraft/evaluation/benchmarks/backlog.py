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
from glassraft.evaluation.benchmarks.footprint import read_resident_memory_mb
from glassraft.evaluation.benchmarks.machine_baseline import time_calls_ms
from glassraft.evaluation.harness.cli_options import add_int_option, check_linux
from glassraft.evaluation.harness.client_threads import ClientThreads
from glassraft.supervisor.local_cluster import LocalCluster
from glassraft.util.progress_bar import Progress

NODE_COUNT = 3
DEFAULT_JOB_COUNT = 1_000_000
TOTAL_TO_BLOCKED_JOBS_RATIO = 10
"""One in this many waiting jobs cannot be claimed, because its tenant has reached its concurrency limit."""

SUBMIT_BATCH_SIZE = 1_000
QUEUE_NAME = "crowd"
UNTHROTTLED_TENANT_COUNT = 100
LATENCY_SAMPLE_COUNT = 200
CLIENT_THREADS = 8
THROUGHPUT_DURATION_S = 10.0
MEASUREMENT_ROUNDS = 20
"""Number of times that the benchmark alternates between the two clusters. The total work is divided among them."""

PAUSE_AFTER_FILLING_QUEUE_S = 1.0
"""Seconds to wait after filling the queue, so that the nodes finish writing."""


@dataclass(frozen=True, slots=True)
class BacklogResult:
    """Median milliseconds to claim a job, list jobs and fetch statistics, and the throughput in jobs per second."""

    take: float
    list: float
    stats: float
    jobs_per_s: float


def measure_latency_and_throughput(queue: JobQueue, rounds: int = 1) -> BacklogResult:
    """Briefly measure a cluster's request latencies and throughput. Each completed job is replaced by a new one."""

    def take() -> None:
        taken = queue.take("w1", [QUEUE_NAME], 1, lease=30.0, wait=5.0)
        if len(taken) != 1:
            raise GlassraftError("there was no job to claim")
        finished.append((taken[0]["id"], taken[0]["token"]))

    finished: list[tuple[str, int]] = []
    takes: list[float] = []
    samples = max(1, LATENCY_SAMPLE_COUNT // rounds)
    for number in range(samples):
        queue.submit_many([_make_job_spec(1 + number % UNTHROTTLED_TENANT_COUNT)])  # Customer 0 is blocked.
        takes += time_calls_ms(lambda _: take(), 1)
        queue.complete(*finished.pop(), None, ())
    return BacklogResult(
        take=statistics.median(takes),
        list=statistics.median(time_calls_ms(lambda _: queue.list(queue=QUEUE_NAME, state="ready"), samples)),
        stats=statistics.median(time_calls_ms(lambda _: queue.stats(), samples)),
        jobs_per_s=_measure_throughput(queue, THROUGHPUT_DURATION_S / rounds),
    )


def _measure_throughput(queue: JobQueue, duration_s: float) -> float:
    """Return the jobs per second achieved by several threads that each submit, claim and complete jobs in a loop."""
    done = [0] * CLIENT_THREADS
    started_at = time.monotonic()
    ends_at = started_at + duration_s

    def work(thread: int) -> None:
        while time.monotonic() < ends_at:
            queue.submit_many([_make_job_spec(1 + (thread + CLIENT_THREADS * done[thread]) % UNTHROTTLED_TENANT_COUNT)])
            for job in queue.take(f"w{thread}", [QUEUE_NAME], 1, lease=30.0, wait=5.0):
                queue.complete(job["id"], job["token"])
                done[thread] += 1

    ClientThreads(CLIENT_THREADS, range(CLIENT_THREADS), work).join()
    return sum(done) / (time.monotonic() - started_at)


def _make_job_spec(customer: int) -> dict[str, object]:
    return {"task": "measured", "args": [customer], "queue": QUEUE_NAME, "partition": f"customer {customer}"}


def fill_backlog(queue: JobQueue, jobs: int) -> None:
    """Submit the waiting jobs: first those of the tenant at its concurrency limit, then the others' round-robin."""
    blocked = jobs // TOTAL_TO_BLOCKED_JOBS_RATIO
    with Progress("waiting jobs", jobs) as progress:
        for first in range(0, jobs, SUBMIT_BATCH_SIZE):
            numbers = range(first, min(first + SUBMIT_BATCH_SIZE, jobs))
            queue.submit_many(_make_job_spec(0 if n < blocked else 1 + n % UNTHROTTLED_TENANT_COUNT) for n in numbers)
            progress.advance(len(numbers))


def measure_backlog_cost(jobs: int) -> tuple[BacklogResult, BacklogResult, list[float]]:
    """Return the results for an empty cluster and for one with a backlog, and the latter's memory per node in MiB."""
    with (
        LocalCluster(NODE_COUNT) as other,
        LocalCluster(NODE_COUNT) as cluster,
        JobQueue(other.config.path) as empty,
        JobQueue(cluster.config.path, timeout_s=60.0) as backlogged,
    ):
        for queue in (empty, backlogged):
            queue.set_queue(QUEUE_NAME, partition_max_running=1)
        fill_backlog(backlogged, jobs)
        backlogged.take("held up", [QUEUE_NAME], 1, lease=3600.0, wait=5.0)  # Blocks customer 0.
        time.sleep(PAUSE_AFTER_FILLING_QUEUE_S)
        empty_results, backlog_results = zip(
            *(
                (
                    measure_latency_and_throughput(empty, MEASUREMENT_ROUNDS),
                    measure_latency_and_throughput(backlogged, MEASUREMENT_ROUNDS),
                )
                for _ in range(MEASUREMENT_ROUNDS)
            ),
            strict=True,
        )
        return (
            _median_result(empty_results),
            _median_result(backlog_results),
            [read_resident_memory_mb(pid) for pid in cluster.pids().values()],
        )


def _median_result(rounds: Sequence[BacklogResult]) -> BacklogResult:
    return BacklogResult(*map(statistics.median, zip(*map(astuple, rounds), strict=True)))


def format_report(jobs: int, empty: BacklogResult, backlogged: BacklogResult, memory: Sequence[float]) -> str:
    lines = [f"{'medians of ' + str(LATENCY_SAMPLE_COUNT):<24}{'empty':>12}{f'{jobs:,} waiting':>22}"]
    for operation in ("take", "list", "stats"):
        before, after = getattr(empty, operation), getattr(backlogged, operation)
        lines.append(f"{operation:<24}{before:>9.2f} ms{after:>19.2f} ms   {after / before:.2f}x")
    ratio = backlogged.jobs_per_s / empty.jobs_per_s
    lines.append(
        f"{'jobs per second':<24}{empty.jobs_per_s:>9,.0f}   {backlogged.jobs_per_s:>19,.0f}      {ratio:.2f}x"
    )
    lines.append(f"memory per node         {', '.join(f'{each:.0f} MiB' for each in memory)}")
    return "\n".join(lines)


def add_options(parser: argparse.ArgumentParser) -> None:
    add_int_option(parser, "--jobs", DEFAULT_JOB_COUNT, "number of waiting jobs", minimum=TOTAL_TO_BLOCKED_JOBS_RATIO)


def run_from_cli(options: argparse.Namespace) -> int:
    if not check_linux("backlog"):
        return 2
    print(format_report(options.jobs, *measure_backlog_cost(options.jobs)))
    return 0
