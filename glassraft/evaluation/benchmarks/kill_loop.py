"""Check that no job is lost while nodes are killed repeatedly.

In each round, four clients submit 20 jobs while a node, usually the leader, is killed with SIGKILL and restarted.
A worker runs throughout. At the end, every acknowledged job must exist exactly once and have succeeded with the
right result. The exit status is 1 if a guarantee was violated.
"""

import argparse
import contextlib
import random
import threading
import time
from collections.abc import Iterator

from glassraft.client.client import JobQueue
from glassraft.evaluation.benchmarks.exactly_once import all_jobs
from glassraft.evaluation.harness.analysis import percentiles
from glassraft.evaluation.harness.audit import Audit, Promises, audit
from glassraft.evaluation.harness.clients import Clients
from glassraft.evaluation.harness.cluster_control import find_roles
from glassraft.evaluation.harness.options import add_count, add_nodes, add_seed
from glassraft.supervisor.local_cluster import LocalCluster
from glassraft.tasks.registry import TASKS, task
from glassraft.util.progress_bar import Advance, Progress
from glassraft.worker import Worker

NODES = 5
ROUNDS = 100
JOBS_A_ROUND = 20
CLIENTS = 4
SLOTS = 2
LEADER_SHARE = 0.75
"""Probability that a round kills the leader rather than a follower."""

MOST_DELAY_S = 0.05
"""Maximum seconds from the start of a round's submissions to the kill, which comes at a random time among them."""

SUBMIT_TIMEOUT_S = 30.0
LEASE_S = 10.0
FINISH_TIMEOUT_S = 120.0
STOP_GRACE_S = 5.0

MARK_TASK = "evaluation.mark"


@task(name=MARK_TASK)
def return_mark(mark: int) -> int:
    """Return the submission's unique number, so that the audit can identify each job by its result."""
    return mark


WORKER_TASKS = {MARK_TASK: TASKS[MARK_TASK]}


class Endurance:
    """The state of a kill-loop run: the cluster, the kill counts and the outcome of each submission."""

    def __init__(self, cluster: LocalCluster, queue: JobQueue, chance: random.Random) -> None:
        self.promises = Promises()
        self.leaders_killed = 0
        self.others_killed = 0
        self.times_ms: list[float] = []
        self._cluster = cluster
        self._queue = queue
        self._chance = chance
        self._last_mark = 0

    def round(self) -> str:
        """Submit jobs while a node is killed, then restart that node. Return a progress note that names it."""
        first = self._last_mark + 1
        self._last_mark += JOBS_A_ROUND
        leader, followers = find_roles(self._cluster, SUBMIT_TIMEOUT_S)
        clients = Clients(CLIENTS, range(first, self._last_mark + 1), self._submit)
        time.sleep(self._chance.uniform(0, MOST_DELAY_S))
        killed = leader if self._chance.random() < LEADER_SHARE else self._chance.choice(followers)
        self._cluster.supervisor.kill(killed)
        self.leaders_killed += killed == leader
        self.others_killed += killed != leader
        clients.join()
        self._cluster.restart(killed)
        return f"n{killed} killed" + (", the leader" if killed == leader else "")

    def _submit(self, mark: int) -> None:
        began = time.monotonic()
        if self.promises.submit([mark], lambda: [self._queue.submit(MARK_TASK, mark)]):
            self.times_ms.append((time.monotonic() - began) * 1000)


@contextlib.contextmanager
def working(queue: JobQueue) -> Iterator[None]:
    """Run a worker with a process executor in a background thread, for the duration of the block."""
    worker = Worker(queue, WORKER_TASKS, slots=SLOTS, lease_s=LEASE_S)
    thread = threading.Thread(target=worker.run, args=(STOP_GRACE_S,), name="worker", daemon=True)
    thread.start()
    try:
        yield
    finally:
        worker.stop()
        thread.join(2 * STOP_GRACE_S)


def run(rounds: int, nodes: int, seed: int, advance: Advance) -> tuple[Endurance, Audit]:
    """Run all rounds and audit the jobs. Report one progress step per round.

    Raises `GlassraftError` if a node does not restart, or if no leader responds at the end.
    """
    with LocalCluster(nodes) as cluster, JobQueue(cluster.config.path, timeout_s=SUBMIT_TIMEOUT_S) as queue:
        endurance = Endurance(cluster, queue, random.Random(seed))
        with working(queue):
            for _ in range(rounds):
                advance(1, endurance.round())
            queue.wait(endurance.promises.acknowledged.values(), FINISH_TIMEOUT_S)
        return endurance, audit(endurance.promises, all_jobs(queue))


def summary(endurance: Endurance, found: Audit, seconds: float) -> str:
    promises, times = endurance.promises, percentiles(endurance.times_ms)
    kills = endurance.leaders_killed + endurance.others_killed
    lines = [
        f"{kills} nodes killed with -9 and restarted ({endurance.leaders_killed} leaders) in {seconds:.0f} s",
        f"{len(promises.acknowledged)} jobs acknowledged, {len(promises.unknown)} in doubt, "
        f"{len(promises.refused)} refused",
        f"a submission took {times.p50:.1f} ms (p50), {times.p95:.0f} ms (p95), {times.p99:.0f} ms (p99)",
        *found.sentences(),
        "every acknowledged job is there exactly once and has succeeded" if found.kept else "BROKEN PROMISES",
    ]
    return "\n".join(lines)


def add_options(parser: argparse.ArgumentParser) -> None:
    add_count(parser, "--rounds", ROUNDS, "rounds, with one kill each")
    add_nodes(parser, NODES)
    add_seed(parser, "the kills")


def run_command(options: argparse.Namespace) -> int:
    began = time.monotonic()
    with Progress("rounds", options.rounds) as progress:
        endurance, found = run(options.rounds, options.nodes, options.seed, progress.advance)
    print(summary(endurance, found, time.monotonic() - began))
    return 0 if found.kept else 1
