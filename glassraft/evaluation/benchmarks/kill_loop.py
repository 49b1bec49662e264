"""A hundred rounds of killed nodes, and what became of the jobs: `python -m glassraft.evaluation.benchmarks.kill_loop`.

A round is 20 jobs from 4 clients while a node, more often than not the leader, is killed with -9
and started again; a worker runs all the while. At the end every acknowledged job must be there
exactly once and have succeeded with its own result (audit.py). Exit status 1 on any broken promise.
"""

import argparse
import contextlib
import random
import sys
import threading
import time
from collections.abc import Iterator, Sequence

from glassraft.client.client import JobQueue, OutcomeUnknown
from glassraft.errors import GlassraftError
from glassraft.evaluation.benchmarks.exactly_once import all_jobs
from glassraft.evaluation.harness import marker_task
from glassraft.evaluation.harness.analysis import Percentiles, percentiles
from glassraft.evaluation.harness.audit import Audit, Promises, audit
from glassraft.evaluation.harness.clients import Clients
from glassraft.evaluation.harness.entry_point import program
from glassraft.supervisor import wait_for_leader
from glassraft.supervisor.local_cluster import LocalCluster
from glassraft.util.argparse_types import at_least
from glassraft.util.progress_bar import Advance, Progress
from glassraft.worker import Worker

NODES = 5
ROUNDS = 100
JOBS_A_ROUND = 20
CLIENTS = 4
SLOTS = 2
LEADER_SHARE = 0.75
"""How often the node that is killed is the leader."""

MOST_DELAY_S = 0.05
"""The kill comes at a random moment in the midst of the submissions: so much after their start at most."""

SUBMIT_TIMEOUT_S = 30.0
LEASE_S = 10.0
FINISH_TIMEOUT_S = 120.0
STOP_GRACE_S = 5.0


class Endurance:
    """One run: a cluster, its clients, and what they were promised."""

    def __init__(self, cluster: LocalCluster, queue: JobQueue, chance: random.Random) -> None:
        self.promises = Promises()
        self.leaders_killed = 0
        self.others_killed = 0
        self.times_ms: list[float] = []
        self._cluster = cluster
        self._queue = queue
        self._chance = chance
        self._lock = threading.Lock()
        self._last_mark = 0

    def round(self) -> str:
        """Submit while a node is killed, then start it again. Who was killed, in a few words."""
        first = self._last_mark + 1
        self._last_mark += JOBS_A_ROUND
        leader = wait_for_leader(self._cluster.config, SUBMIT_TIMEOUT_S).id
        clients = Clients(CLIENTS, range(first, self._last_mark + 1), self._submit)
        time.sleep(self._chance.uniform(0, MOST_DELAY_S))
        killed = self._kill(leader)
        clients.join()
        self._cluster.restart(killed)
        return f"n{killed} killed" + (", the leader" if killed == leader else "")

    def wait_until_finished(self, timeout_s: float) -> None:
        """Wait until every acknowledged job is finished, or the time is over; the audit tells."""
        self._queue.wait(self.promises.acknowledged.values(), timeout_s)

    def audit(self) -> Audit:
        """Compare what was promised with every job that the queue has."""
        return audit(self.promises, all_jobs(self._queue))

    def _submit(self, mark: int) -> None:
        began = time.monotonic()
        try:
            job = self._queue.submit(marker_task.NAME, mark)
        except OutcomeUnknown:
            with self._lock:
                self.promises.unknown.add(mark)
        except GlassraftError:
            with self._lock:
                self.promises.refused.add(mark)
        else:
            with self._lock:
                self.promises.acknowledged[mark] = job
                self.times_ms.append((time.monotonic() - began) * 1000)

    def _kill(self, leader: int) -> int:
        victim = leader
        if self._chance.random() < LEADER_SHARE:
            self.leaders_killed += 1
        else:
            victim = self._chance.choice([node for node in self._cluster.config.members() if node != leader])
            self.others_killed += 1
        self._cluster.supervisor.kill(victim)
        return victim


@contextlib.contextmanager
def working(queue: JobQueue) -> Iterator[None]:
    """A worker with its own processes, for as long as the block lasts."""
    worker = Worker(queue, marker_task.KNOWN, slots=SLOTS, lease_s=LEASE_S)
    thread = threading.Thread(target=worker.run, args=(STOP_GRACE_S,), name="worker", daemon=True)
    thread.start()
    try:
        yield
    finally:
        worker.stop()
        thread.join(2 * STOP_GRACE_S)


def run(rounds: int, nodes: int, seed: int, advance: Advance) -> tuple[Endurance, Audit]:
    """All of it, a step a round.

    Raises GlassraftError where a node does not start again, or no leader answers at the end.
    """
    with LocalCluster(nodes) as cluster, JobQueue(cluster.config.path, timeout_s=SUBMIT_TIMEOUT_S) as queue:
        endurance = Endurance(cluster, queue, random.Random(seed))
        with working(queue):
            for _ in range(rounds):
                advance(1, endurance.round())
            endurance.wait_until_finished(FINISH_TIMEOUT_S)
        return endurance, endurance.audit()


def summary(endurance: Endurance, found: Audit, seconds: float) -> str:
    """What happened, for the terminal."""
    promises, times = endurance.promises, percentiles(endurance.times_ms)
    kills = endurance.leaders_killed + endurance.others_killed
    lines = [
        f"{kills} nodes killed with -9 and restarted ({endurance.leaders_killed} leaders) in {seconds:.0f} s",
        f"{len(promises.acknowledged)} jobs acknowledged, {len(promises.unknown)} in doubt, "
        f"{len(promises.refused)} refused",
        _times(times),
        *found.sentences(),
        "every acknowledged job is there exactly once and has succeeded" if found.kept else "BROKEN PROMISES",
    ]
    return "\n".join(lines)


def _times(times: Percentiles) -> str:
    return f"a submission took {times.p50:.1f} ms (p50), {times.p95:.0f} ms (p95), {times.p99:.0f} ms (p99)"


@program
def main(arguments: Sequence[str] | None = None) -> int:
    """0 where every promise was kept; 1 where one was broken, or the cluster did not go on."""
    parser = argparse.ArgumentParser(
        prog="python -m glassraft.evaluation.benchmarks.kill_loop",
        description="Kill nodes while jobs are submitted, and count what became of the jobs.",
    )
    parser.add_argument(
        "--rounds", type=at_least(1), default=ROUNDS, help=f"one kill each (default {ROUNDS})"
    )
    parser.add_argument(
        "--nodes",
        type=at_least(3),
        default=NODES,
        help=f"3 or more: one is down at times (default {NODES})",
    )
    parser.add_argument("--seed", type=int, default=1, help="decides who is killed and when (default 1)")
    options = parser.parse_args(arguments)
    began = time.monotonic()
    with Progress("rounds", options.rounds) as progress:
        endurance, found = run(options.rounds, options.nodes, options.seed, progress.advance)
    print(summary(endurance, found, time.monotonic() - began))
    return 0 if found.kept else 1


if __name__ == "__main__":
    sys.exit(main())
