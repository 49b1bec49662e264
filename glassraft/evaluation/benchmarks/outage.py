"""No attempt is lost to an outage: `python -m glassraft.evaluation.benchmarks.outage`.

Three nodes, all killed with -9 while workers run jobs under leases of 30 s, and started again after 90 s.
The jobs run longer than that, and go on. Each must succeed in its first attempt: leases run on lease time,
which an outage does not count. Exit status 1 where a job lost its attempt.
"""

import argparse
import sys
import time
from collections.abc import Mapping, Sequence
from typing import Any

from glassraft.client.client import JobQueue
from glassraft.errors import GlassraftError
from glassraft.evaluation.harness.effect_store import SLEEP
from glassraft.evaluation.harness.entry_point import program
from glassraft.evaluation.harness.workers import WorkerProcesses
from glassraft.jobqueue.states import RUNNING, SUCCEEDED
from glassraft.supervisor import wait_for_leader
from glassraft.supervisor.local_cluster import LocalCluster
from glassraft.util.argparse_types import above_0
from glassraft.util.progress_bar import Advance, Progress

NODES = 3
WORKERS = 4
SLOTS = 2
DOWN_S = 90.0
LEASE_S = 30
FIRST_EXTENDS_S = 3.0
"""Until each worker has told that its jobs were started."""

LAST_S = 10.0
"""The jobs go on for so long after the outage."""

START_TIMEOUT_S = 60.0
LEADER_TIMEOUT_S = 30.0
LOOK_S = 0.1


def run(down_s: float, advance: Advance) -> list[Mapping[str, Any]]:
    """The jobs as they ended; a step a second.

    Raises GlassraftError where they do not start, or the cluster does not come back.
    """
    with (
        LocalCluster(NODES) as cluster,
        JobQueue(cluster.config.path) as queue,
        WorkerProcesses(cluster, WORKERS, ("--slots", str(SLOTS))),
    ):
        runs_s = FIRST_EXTENDS_S + down_s + LAST_S
        specs = [{"task": SLEEP, "args": [runs_s], "lease": LEASE_S}] * (WORKERS * SLOTS)
        jobs = queue.submit_many(specs)
        _wait_until_all_run(queue, len(jobs))
        time.sleep(FIRST_EXTENDS_S)
        for node in cluster.config.members():
            cluster.supervisor.kill(node)
        for _ in range(round(down_s)):
            time.sleep(1.0)
            advance(1, "all nodes down")
        for node in cluster.config.members():
            cluster.supervisor.start(node)
        wait_for_leader(cluster.config, LEADER_TIMEOUT_S)
        queue.wait(jobs, LAST_S + 2 * LEASE_S)
        return [queue.get(job) for job in jobs]


def _wait_until_all_run(queue: JobQueue, jobs: int) -> None:
    deadline = time.monotonic() + START_TIMEOUT_S
    while queue.stats()["states"][RUNNING] < jobs:
        if time.monotonic() > deadline:
            raise GlassraftError(f"{jobs} jobs did not all run within {START_TIMEOUT_S:g} s")
        time.sleep(LOOK_S)


def healthy(job: Mapping[str, Any]) -> bool:
    """Whether the job succeeded in its first attempt. Pure."""
    return (job["state"], job["attempt"], job["failures"]) == (SUCCEEDED, 1, 0)


@program
def main(arguments: Sequence[str] | None = None) -> int:
    """0 where no job lost its attempt."""
    parser = argparse.ArgumentParser(
        prog="python -m glassraft.evaluation.benchmarks.outage",
        description="Kill all nodes under running jobs, and see whether the jobs notice.",
    )
    parser.add_argument("--down", type=above_0, default=DOWN_S, metavar="S", help=f"(default {DOWN_S:g} s)")
    down_s = parser.parse_args(arguments).down
    with Progress("seconds down", round(down_s)) as progress:
        jobs = run(down_s, progress.advance)
    kept = sum(map(healthy, jobs))
    print(
        f"{NODES} of {NODES} nodes killed with -9 and down for {down_s:g} s under {len(jobs)} running jobs "
        f"with leases of {LEASE_S} s: {kept} succeeded in their first attempt"
    )
    for job in jobs:
        if not healthy(job):
            events = ", ".join(row["event"] for row in job["history"])
            print(f"{job['id']} is {job['state']} in attempt {job['attempt']}: {events}")
    return 0 if kept == len(jobs) else 1


if __name__ == "__main__":
    sys.exit(main())
