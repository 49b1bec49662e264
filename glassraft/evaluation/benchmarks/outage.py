"""Check that running jobs survive an outage of all nodes.

All three nodes are killed with SIGKILL while workers run jobs with leases of 30 s, and are restarted after 90 s.
The jobs keep running throughout. Each must succeed in its first attempt, because an outage does not count against
job leases. The exit status is 1 if a job lost its attempt.
"""

import argparse
import time
from collections.abc import Mapping
from typing import Any

from glassraft.errors import GlassraftError
from glassraft.evaluation.harness.benchmark_tasks import SLEEP_TASK
from glassraft.evaluation.harness.cluster_control import count_jobs, poll_until
from glassraft.evaluation.harness.worker_processes import cluster_with_workers
from glassraft.jobqueue.states import RUNNING, SUCCEEDED
from glassraft.supervisor import wait_for_leader
from glassraft.util.argparse_types import positive_float
from glassraft.util.progress_bar import Progress, ProgressCallback

NODE_COUNT = 3
WORKER_COUNT = 4
WORKER_CONCURRENCY = 2
OUTAGE_DURATION_S = 90.0
JOB_LEASE_S = 30
RUN_BEFORE_OUTAGE_S = 3.0
"""Seconds to wait before the outage, so that each worker has reported that its jobs have started."""

RUN_AFTER_OUTAGE_S = 10.0
"""Seconds for which the jobs keep running after the outage."""

JOB_START_TIMEOUT_S = 60.0
LEADER_WAIT_TIMEOUT_S = 30.0
JOB_POLL_INTERVAL_S = 0.1


def run_benchmark(down_s: float, advance: ProgressCallback) -> list[Mapping[str, Any]]:
    """Kill and restart all nodes while jobs run, and return the jobs' final records. Progress counts seconds.

    Raises `GlassraftError` if the jobs do not start, or if the cluster does not recover.
    """
    with cluster_with_workers(NODE_COUNT, WORKER_COUNT, ("--concurrency", str(WORKER_CONCURRENCY))) as (cluster, queue):
        job_duration_s = RUN_BEFORE_OUTAGE_S + down_s + RUN_AFTER_OUTAGE_S
        spec = {"task": SLEEP_TASK, "args": [job_duration_s], "lease": JOB_LEASE_S}
        jobs = queue.submit_many([spec] * WORKER_COUNT * WORKER_CONCURRENCY)
        if not poll_until(lambda: count_jobs(queue, RUNNING) >= len(jobs), JOB_START_TIMEOUT_S, JOB_POLL_INTERVAL_S):
            raise GlassraftError(f"not all of the {len(jobs)} jobs started within {JOB_START_TIMEOUT_S:g} s")
        time.sleep(RUN_BEFORE_OUTAGE_S)
        for node in cluster.config.members():
            cluster.supervisor.kill(node)
        for _ in range(round(down_s)):
            time.sleep(1.0)
            advance(1, "all nodes down")
        for node in cluster.config.members():
            cluster.supervisor.start(node)
        wait_for_leader(cluster.config, LEADER_WAIT_TIMEOUT_S)
        queue.wait(jobs, RUN_AFTER_OUTAGE_S + 2 * JOB_LEASE_S)
        return [queue.get(job) for job in jobs]


def succeeded_on_first_attempt(job: Mapping[str, Any]) -> bool:
    return (job["state"], job["attempt"], job["failures"]) == (SUCCEEDED, 1, 0)


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--down",
        type=positive_float,
        default=OUTAGE_DURATION_S,
        metavar="S",
        help=f"length of the outage in seconds (default {OUTAGE_DURATION_S:g})",
    )


def run_from_cli(options: argparse.Namespace) -> int:
    down_s = options.down
    with Progress("seconds down", round(down_s)) as progress:
        jobs = run_benchmark(down_s, progress.advance)
    survived = sum(map(succeeded_on_first_attempt, jobs))
    print(
        f"{NODE_COUNT} of {NODE_COUNT} nodes killed with SIGKILL and down for {down_s:g} s while {len(jobs)} jobs "
        f"were running with leases of {JOB_LEASE_S} s: {survived} succeeded on their first attempt"
    )
    for job in jobs:
        if not succeeded_on_first_attempt(job):
            events = ", ".join(row["event"] for row in job["history"])
            print(f"{job['id']} ({job['state']}, attempt {job['attempt']}): {events}")
    return 0 if survived == len(jobs) else 1
