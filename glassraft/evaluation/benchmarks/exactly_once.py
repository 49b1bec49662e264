"""Check that effects happen once while processes are killed.

Three nodes and four workers run 50,000 jobs. Every two seconds a worker, the leader or a follower is killed with
SIGKILL and restarted. Each job writes to an external store that deduplicates by job ID and checks fencing tokens.
At the end, every acknowledged job must exist, have succeeded and have exactly one effect in the store, and no two
leases of a job may have overlapped. The exit status is 1 if a guarantee was violated.
"""

import argparse
import contextlib
import random
import threading
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from glassraft.client.client import JobQueue
from glassraft.errors import GlassraftError
from glassraft.evaluation.harness.audit import Audit, Promises, audit
from glassraft.evaluation.harness.clients import Clients
from glassraft.evaluation.harness.cluster_control import count_jobs, find_roles, poll_until
from glassraft.evaluation.harness.effect_store import ALREADY, RECORD, REFUSED, Sink
from glassraft.evaluation.harness.options import add_count, add_seed
from glassraft.evaluation.harness.workers import WorkerProcesses
from glassraft.jobqueue.states import READY, RUNNING, SCHEDULED, UNFINISHED
from glassraft.supervisor.local_cluster import LocalCluster
from glassraft.util.progress_bar import Progress

NODES = 3
WORKERS = 4
SLOTS = 2
JOBS = 50_000
BATCH = 100
CLIENTS = 2
READY_AT_MOST = 2_000
"""Submission pauses while more than this many jobs are waiting, so that it overlaps the kills until the end."""

KILL_EVERY_S = 2.0
KINDS = ("worker", "leader", "follower")
LEASE_S = 10
"""Job lease in seconds, after which the jobs of a killed worker run again."""

SUBMIT_TIMEOUT_S = 60.0
LEADER_TIMEOUT_S = 30.0
FINISH_TIMEOUT_S = 600.0
LOOK_S = 0.2
PAGE = 500


@dataclass(slots=True)
class Kills:
    """Number of processes killed, by role."""

    worker: int = 0
    leader: int = 0
    follower: int = 0

    def __str__(self) -> str:
        return f"{self.worker} workers, {self.leader} leaders and {self.follower} followers"


class Killer:
    """A context manager whose background thread periodically kills and restarts a random worker or node."""

    def __init__(self, cluster: LocalCluster, workers: WorkerProcesses, chance: random.Random) -> None:
        self.kills = Kills()
        self._cluster = cluster
        self._workers = workers
        self._chance = chance
        self._stopped = threading.Event()
        self._killing = Clients(1, [None], lambda _: self._run())

    def __enter__(self) -> "Killer":
        return self

    def __exit__(self, *_: object) -> None:
        self._stopped.set()
        self._killing.join()

    @property
    def has_failed(self) -> bool:
        """Whether a process could not be restarted. If so, leaving the `with` block raises the error."""
        return self._killing.failed

    def _run(self) -> None:
        while not self._stopped.wait(KILL_EVERY_S):
            kind = self._chance.choice(KINDS)
            if kind == "worker":
                self._workers.kill_and_restart(self._chance.choice(self._workers.numbers))
            else:
                self._kill_node(kind)
            setattr(self.kills, kind, getattr(self.kills, kind) + 1)

    def _kill_node(self, kind: str) -> None:
        leader, followers = find_roles(self._cluster, LEADER_TIMEOUT_S)
        victim = leader if kind == "leader" else self._chance.choice(followers)
        self._cluster.supervisor.kill(victim)
        self._cluster.restart(victim)


class Submitter:
    """Submits jobs in batches and records the outcome of each submission."""

    def __init__(self, queue: JobQueue, sink: str, jobs: int) -> None:
        self.promises = Promises()
        self._queue = queue
        self._sink = sink
        self._batches = [range(first, min(first + BATCH, jobs + 1)) for first in range(1, jobs + 1, BATCH)]

    def run(self, progress: Progress) -> None:
        """Submit all jobs from `CLIENTS` threads, and wait for the responses."""

        def submit(marks: Sequence[int]) -> None:
            while self._count_waiting() > READY_AT_MOST:
                time.sleep(LOOK_S)
            specs = ({"task": RECORD, "args": [self._sink, mark], "lease": LEASE_S} for mark in marks)
            self.promises.submit(marks, lambda: self._queue.submit_many(specs))
            progress.advance(len(marks))

        Clients(CLIENTS, self._batches, submit).join()

    def _count_waiting(self) -> int:
        """Return the number of ready and scheduled jobs according to any node, or 0 if none responds."""
        with contextlib.suppress(GlassraftError):
            return count_jobs(self._queue, READY, SCHEDULED, stale=True)
        return 0


def overlaps(history: Iterable[Mapping[str, Any]]) -> list[int]:
    """Return the fencing tokens of a job's leases that began before the previous one ended, or did not increase."""
    wrong = []
    state, last = READY, 0
    for row in history:
        if row["event"] == "taken" and (state == RUNNING or row["token"] <= last):
            wrong.append(row["token"])
        state, last = row["to"], max(last, row["token"])
    return wrong


@dataclass(frozen=True, slots=True)
class Outcome:
    """The result of an exactly-once run: the audit of the jobs, and the counts from the effect store."""

    promises: Promises
    found: Audit
    kills: Kills
    done_s: float
    missing: int
    """Number of acknowledged jobs whose effect is not in the store."""
    doubled: int
    """Number of effects in the store that duplicate another effect of the same submission."""
    overlapping: int
    """Number of job leases that began before the job's previous lease had ended."""
    skipped: int
    refused: int

    @property
    def kept(self) -> bool:
        """Whether no guarantee was violated."""
        return self.found.kept and not (self.missing or self.doubled or self.overlapping)

    def broken(self) -> Iterator[str]:
        """Yield one message for each kind of violated guarantee."""
        yield from self.found.sentences()
        if self.missing or self.doubled or self.overlapping:
            yield (
                f"{self.missing} effects are missing, {self.doubled} are doubled, "
                f"{self.overlapping} leases overlapped"
            )

    def sentences(self) -> Iterator[str]:
        """Yield the lines of the run's summary."""
        jobs = len(self.promises.acknowledged)
        yield f"{self.kills} were killed with -9 and started again in {self.done_s:.0f} s"
        doubts = f"{len(self.promises.unknown)} in doubt, {len(self.promises.refused)} refused"
        yield f"{jobs:,} jobs acknowledged, {doubts}; {jobs / self.done_s:,.0f} jobs a second"
        yield (
            f"the store skipped {self.skipped} effects that it had already, "
            f"and refused {self.refused} attempts older than one that it had seen"
        )
        if self.kept:
            yield "every job is done, each effect is there exactly once, and no two leases of a job overlapped"
        else:
            yield "BROKEN PROMISES:"
            yield from self.broken()


def run(jobs: int, seed: int) -> Outcome:
    """Run the benchmark. Raise `GlassraftError` if a process does not restart or the cluster stops responding."""
    with contextlib.ExitStack() as stack:
        cluster = stack.enter_context(LocalCluster(NODES))
        queue = stack.enter_context(JobQueue(cluster.config.path, timeout_s=SUBMIT_TIMEOUT_S))
        sink = stack.enter_context(Sink(cluster.folder / "sink.db"))
        sink.create()
        workers = stack.enter_context(WorkerProcesses(cluster, WORKERS, ("--slots", str(SLOTS))))
        submitter = Submitter(queue, str(cluster.folder / "sink.db"), jobs)
        began = time.monotonic()
        with Killer(cluster, workers, random.Random(seed)) as killer:
            with Progress("jobs submitted", jobs) as progress:
                submitter.run(progress)
            poll_until(
                lambda: killer.has_failed or not count_jobs(queue, *UNFINISHED), FINISH_TIMEOUT_S, LOOK_S
            )
            done_s = time.monotonic() - began
        return look(submitter.promises, queue, sink, killer.kills, done_s)


def all_jobs(queue: JobQueue) -> Iterator[dict[str, Any]]:
    """Yield every job in the queue, with its history and its result (None if it has none)."""
    after = ""
    while True:
        page = queue.list(limit=PAGE, after=after)
        for row in page["jobs"]:
            job = queue.get(row["id"])
            yield {**job, "result": job.get("result")}
        after = page["next"]
        if not after:
            return


def look(promises: Promises, queue: JobQueue, sink: Sink, kills: Kills, done_s: float) -> Outcome:
    """Check the recorded submissions against every job in the queue and every effect in the store."""
    overlapping = 0

    def rows() -> Iterator[Mapping[str, Any]]:
        nonlocal overlapping
        with Progress("jobs looked at", len(promises.acknowledged)) as progress:
            for job in all_jobs(queue):
                overlapping += len(overlaps(job["history"]))
                progress.advance()
                yield {**job, "args": job["args"][1:]}

    found = audit(promises, rows())
    effects = sink.effects()
    marks = {mark for _, mark in effects}
    return Outcome(
        promises, found, kills, done_s,
        missing=len(promises.acknowledged.keys() - marks),
        doubled=len(effects) - len(marks),
        overlapping=overlapping,
        skipped=sink.count(ALREADY),
        refused=sink.count(REFUSED),
    )  # fmt: skip


def add_options(parser: argparse.ArgumentParser) -> None:
    add_count(parser, "--jobs", JOBS, "jobs to run")
    add_seed(parser, "the kills")


def run_command(options: argparse.Namespace) -> int:
    outcome = run(options.jobs, options.seed)
    print("\n".join(outcome.sentences()))
    return 0 if outcome.kept else 1
