"""Measure the cost of a million waiting jobs.

Three nodes on this machine, all of them syncing. Measured are a Take of one job, `list` and `stats`, and how many jobs
a second eight threads submit, take and complete, on an empty cluster and beside a million ready jobs, the first
hundred thousand of which belong to one customer who has as many running as he may; and the nodes' memory at the end.
These are two clusters, measured in short turns, so that whatever else the machine does meets both alike.
Linux only: memory is read from /proc.
"""

import argparse
import statistics
import time
from collections.abc import Sequence
from dataclasses import astuple, dataclass

from glassraft.client.client import JobQueue
from glassraft.errors import GlassraftError
from glassraft.evaluation.benchmarks.footprint import memory_mb
from glassraft.evaluation.benchmarks.machine_baseline import times_ms
from glassraft.evaluation.harness.clients import Clients
from glassraft.evaluation.harness.options import add_count, check_linux
from glassraft.supervisor.local_cluster import LocalCluster
from glassraft.util.progress_bar import Progress

NODES = 3
JOBS = 1_000_000
BLOCKED_SHARE = 10
"""One job in so many is the customer's who is at his limit."""

BATCH = 1_000
QUEUE = "crowd"
OTHER_CUSTOMERS = 100
SAMPLES = 200
THREADS = 8
BUSY_S = 10.0
TURNS = 20
"""Among which SAMPLES and BUSY_S are divided."""

RESTING_S = 1.0
"""Until the nodes have written down what they were given."""


@dataclass(frozen=True, slots=True)
class Figures:
    """Medians, in milliseconds; and jobs a second."""

    take: float
    list: float
    stats: float
    per_s: float


def figures(queue: JobQueue, turns: int = 1) -> Figures:
    """One of so many turns; a job that is taken is completed, and another one is submitted for it."""

    def take() -> None:
        taken = queue.take("w1", [QUEUE], 1, lease=30.0, wait=5.0)
        if len(taken) != 1:
            raise GlassraftError("there was no job to take")
        finished.append((taken[0]["id"], taken[0]["token"]))

    finished: list[tuple[str, int]] = []
    takes: list[float] = []
    samples = max(1, SAMPLES // turns)
    for number in range(samples):
        queue.submit_many([_job(number % OTHER_CUSTOMERS)])
        takes += times_ms(lambda _: take(), 1)
        queue.complete(*finished.pop(), None, ())
    return Figures(
        take=statistics.median(takes),
        list=statistics.median(times_ms(lambda _: queue.list(queue=QUEUE, state="ready"), samples)),
        stats=statistics.median(times_ms(lambda _: queue.stats(), samples)),
        per_s=_jobs_per_s(queue, BUSY_S / turns),
    )


def _jobs_per_s(queue: JobQueue, busy_s: float) -> float:
    """Threads that submit a job, take one and complete it, again and again."""
    done = [0] * THREADS
    began = time.monotonic()
    ends_at = began + busy_s

    def work(thread: int) -> None:
        while time.monotonic() < ends_at:
            queue.submit_many([_job(1 + (thread + THREADS * done[thread]) % OTHER_CUSTOMERS)])
            for job in queue.take(f"w{thread}", [QUEUE], 1, lease=30.0, wait=5.0):
                queue.complete(job["id"], job["token"])
                done[thread] += 1

    Clients(THREADS, range(THREADS), work).join()
    return sum(done) / (time.monotonic() - began)


def _job(customer: int) -> dict[str, object]:
    return {"task": "measured", "args": [customer], "queue": QUEUE, "partition": f"customer {customer}"}


def fill(queue: JobQueue, jobs: int) -> None:
    """First the jobs of customer 0, who may have one running and has; then those of the others, by turns."""
    blocked = jobs // BLOCKED_SHARE
    with Progress("waiting jobs", jobs) as progress:
        for first in range(0, jobs, BATCH):
            numbers = range(first, min(first + BATCH, jobs))
            queue.submit_many(_job(0 if n < blocked else 1 + n % OTHER_CUSTOMERS) for n in numbers)
            progress.advance(len(numbers))


def measure(jobs: int) -> tuple[Figures, Figures, list[float]]:
    """On an empty queue, with the crowd, and each node's memory in MB."""
    with (
        LocalCluster(NODES) as other,
        LocalCluster(NODES) as cluster,
        JobQueue(other.config.path) as empty,
        JobQueue(cluster.config.path, timeout_s=60.0) as crowded,
    ):
        for queue in (empty, crowded):
            queue.set_queue(QUEUE, partition_max_running=1)
        fill(crowded, jobs)
        crowded.take("held up", [QUEUE], 1, lease=3600.0, wait=5.0)  # customer 0's first
        time.sleep(RESTING_S)
        without, beside = zip(
            *((figures(empty, TURNS), figures(crowded, TURNS)) for _ in range(TURNS)), strict=True
        )
        return _medians(without), _medians(beside), [memory_mb(pid) for pid in cluster.pids().values()]


def _medians(turns: Sequence[Figures]) -> Figures:
    return Figures(*map(statistics.median, zip(*map(astuple, turns), strict=True)))


def report(jobs: int, empty: Figures, crowded: Figures, memory: Sequence[float]) -> str:
    """The figures for the terminal."""
    lines = [f"{'medians of ' + str(SAMPLES):<24}{'empty':>12}{f'{jobs:,} waiting':>22}"]
    for what in ("take", "list", "stats"):
        before, after = getattr(empty, what), getattr(crowded, what)
        lines.append(f"{what:<24}{before:>9.2f} ms{after:>19.2f} ms   {after / before:.2f} times")
    share = crowded.per_s / empty.per_s
    lines.append(
        f"{'jobs a second':<24}{empty.per_s:>9,.0f}   {crowded.per_s:>19,.0f}      {share:.2f} times"
    )
    lines.append(f"memory of the nodes     {', '.join(f'{each:.0f} MB' for each in memory)}")
    return "\n".join(lines)


def add_options(parser: argparse.ArgumentParser) -> None:
    add_count(parser, "--jobs", JOBS, "waiting jobs", minimum=BLOCKED_SHARE)


def run_command(options: argparse.Namespace) -> int:
    if not check_linux("backlog"):
        return 2
    print(report(options.jobs, *measure(options.jobs)))
    return 0
