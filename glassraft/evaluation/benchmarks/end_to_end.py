"""Measure job throughput and the delay until a job starts.

The benchmark runs three nodes and four workers on this host. Throughput is the rate of no-op jobs from the first
submission to the last completion. It is measured with submissions in batches, and with four threads that submit one
job per call. The start delay is measured from the call of submit, on an otherwise idle cluster.
"""

import argparse
import statistics
import time
from collections.abc import Sequence

from glassraft.client.client import JobQueue
from glassraft.errors import GlassraftError
from glassraft.evaluation.harness.benchmark_tasks import CURRENT_TIME_TASK, NO_OP_TASK
from glassraft.evaluation.harness.cli_options import add_int_option
from glassraft.evaluation.harness.client_threads import ClientThreads
from glassraft.evaluation.harness.cluster_control import count_jobs
from glassraft.evaluation.harness.event_metrics import Percentiles, percentiles
from glassraft.evaluation.harness.worker_processes import cluster_with_workers
from glassraft.jobqueue.states import SUCCEEDED
from glassraft.util.argparse_types import int_at_least
from glassraft.util.progress_bar import Progress, ProgressCallback

NODE_COUNT = 3
WORKER_COUNT = 4
DEFAULT_RUN_COUNT = 5
DEFAULT_JOB_COUNT = 10_000
SUBMIT_BATCH_SIZE = 500
CLIENT_THREADS = 2
SINGLE_SUBMIT_THREADS = 4
SINGLE_SUBMIT_DIVISOR = 5
"""A run with one job per call has this many times fewer jobs, so that it takes about as long."""
JOB_START_DELAY_SAMPLES = 100
WARM_UP_ROUNDS = 8
JOB_START_TIMEOUT_S = 60.0
JOB_POLL_INTERVAL_S = 0.05

THROUGHPUT_TEST_WORKER_FLAGS = ("--executor", "threads", "--concurrency", "64")
"""Worker options for the throughput test: threads, which run no-op jobs faster than processes, and 64 jobs at once."""

LATENCY_TEST_WORKER_FLAGS = ("--concurrency", "1")
"""Worker options for measuring the start delay: one slot, with the default process executor."""


def measure_throughput(runs: int, jobs: int, advance: ProgressCallback, *, batched: bool = True) -> list[float]:
    """Return the completed jobs per second for each of several runs on one cluster. Progress counts jobs."""
    specs: list[tuple[str, list[object]]] = [(NO_OP_TASK, [])] * SUBMIT_BATCH_SIZE
    rates = []
    with cluster_with_workers(NODE_COUNT, WORKER_COUNT, THROUGHPUT_TEST_WORKER_FLAGS) as (_, queue):
        warm_up_workers(queue)
        for _ in range(runs):
            started_at = time.monotonic()
            before = count_jobs(queue, SUCCEEDED, stale=True)
            if batched:
                ClientThreads(CLIENT_THREADS, range(jobs // len(specs)), lambda _: queue.submit_many(specs)).join()
            else:
                ClientThreads(SINGLE_SUBMIT_THREADS, range(jobs), lambda _: queue.submit(NO_OP_TASK)).join()
            while count_jobs(queue, SUCCEEDED, stale=True) < before + jobs:
                time.sleep(JOB_POLL_INTERVAL_S)
            rates.append(jobs / (time.monotonic() - started_at))
            advance(jobs, "no-op jobs")
    return rates


def measure_start_delays_ms(samples: int, advance: ProgressCallback) -> list[float]:
    """Submit jobs one at a time, and return the milliseconds from each submission until the job starts."""
    times = []
    with cluster_with_workers(NODE_COUNT, WORKER_COUNT, LATENCY_TEST_WORKER_FLAGS) as (_, queue):
        warm_up_workers(queue)
        for _ in range(samples):
            started_at = time.time()
            job = queue.submit(CURRENT_TIME_TASK)
            times.append((job.result(timeout=JOB_START_TIMEOUT_S) - started_at) * 1000)
            advance(1, "single jobs")
    return times


def warm_up_workers(queue: JobQueue) -> None:
    """Run a few no-op jobs, so that every worker has started its executor before the measurement."""
    for _ in range(WARM_UP_ROUNDS):
        jobs = queue.submit_many([(NO_OP_TASK, [])] * WORKER_COUNT)
        if len(queue.wait(jobs, JOB_START_TIMEOUT_S)) < len(jobs):
            raise GlassraftError(f"the workers did not finish the warm-up jobs within {JOB_START_TIMEOUT_S:g} s")


def _format_rates(rates: Sequence[float]) -> str:
    return f"{statistics.median(rates):,.0f} ({min(rates):,.0f} to {max(rates):,.0f})"


def format_report(throughputs: Sequence[float], start_ms: Percentiles, unbatched: Sequence[float] = ()) -> str:
    return "\n".join(
        (
            f"no-op jobs per second (submit, claim, complete)       {_format_rates(throughputs)}",
            *(
                [f"the same, submitted one per call                      {_format_rates(unbatched)}"]
                if unbatched
                else []
            ),
            f"latency from submission to start, idle cluster        {start_ms.p50:.1f} ms (p50), {start_ms.p95:.1f} "
            f"ms (p95), {start_ms.p99:.1f} ms (p99)",
        )
    )


def _parse_job_count(text: str) -> int:
    if (jobs := int_at_least(SUBMIT_BATCH_SIZE)(text)) % SUBMIT_BATCH_SIZE:
        raise argparse.ArgumentTypeError(f"expected a multiple of {SUBMIT_BATCH_SIZE}, not {text!r}")
    return jobs


def add_options(parser: argparse.ArgumentParser) -> None:
    add_int_option(parser, "--runs", DEFAULT_RUN_COUNT, "number of runs")
    parser.add_argument(
        "--jobs", type=_parse_job_count, default=DEFAULT_JOB_COUNT, help=f"jobs per run (default {DEFAULT_JOB_COUNT:,})"
    )


def run_from_cli(options: argparse.Namespace) -> int:
    single_jobs = options.jobs // SINGLE_SUBMIT_DIVISOR
    with Progress("no-op jobs", options.runs * (options.jobs + single_jobs)) as progress:
        throughputs = measure_throughput(options.runs, options.jobs, progress.advance)
        unbatched = measure_throughput(options.runs, single_jobs, progress.advance, batched=False)
    with Progress("single jobs", JOB_START_DELAY_SAMPLES) as progress:
        start_ms = percentiles(measure_start_delays_ms(JOB_START_DELAY_SAMPLES, progress.advance))
    print(format_report(throughputs, start_ms, unbatched))
    return 0
