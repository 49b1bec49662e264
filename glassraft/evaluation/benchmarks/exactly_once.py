"""Every effect once, whatever is killed: `python -m glassraft.evaluation.benchmarks.exactly_once`.

Three nodes and four workers do 50,000 jobs, while every two seconds a worker or a node, the leader
among them, is killed with -9 and started again. Each job writes to an outside store that records an effect with the
job's id and looks at its token (sink.py). At the end every acknowledged job must be there, have succeeded, and
have its effect in the store exactly once, and in no job's history may a lease begin before the last one
was over. Exit status 1 on any broken promise.
"""

import argparse
import contextlib
import random
import sys
import threading
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from glassraft.client.client import JobQueue, OutcomeUnknown
from glassraft.errors import GlassraftError
from glassraft.evaluation.harness.audit import Audit, Promises, audit
from glassraft.evaluation.harness.clients import Clients
from glassraft.evaluation.harness.effect_store import ALREADY, RECORD, REFUSED, Sink
from glassraft.evaluation.harness.entry_point import program
from glassraft.evaluation.harness.workers import WorkerProcesses
from glassraft.jobqueue.states import READY, RUNNING, SCHEDULED, UNFINISHED
from glassraft.supervisor import wait_for_leader
from glassraft.supervisor.local_cluster import LocalCluster
from glassraft.util.argparse_types import at_least
from glassraft.util.progress_bar import Progress

NODES = 3
WORKERS = 4
SLOTS = 2
JOBS = 50_000
BATCH = 100
CLIENTS = 2
READY_AT_MOST = 2_000
"""Submissions wait while so many jobs do, so that killed nodes meet submissions to the end."""

KILL_EVERY_S = 2.0
KINDS = ("worker", "leader", "follower")
LEASE_S = 10
"""What a killed worker holds is done again after so long."""

SUBMIT_TIMEOUT_S = 60.0
LEADER_TIMEOUT_S = 30.0
FINISH_TIMEOUT_S = 600.0
LOOK_S = 0.2
PAGE = 500


@dataclass(slots=True)
class Kills:
    """Whom it met, by kind."""

    worker: int = 0
    leader: int = 0
    follower: int = 0

    def __str__(self) -> str:
        return f"{self.worker} workers, {self.leader} leaders and {self.follower} followers"


class Killer:
    """Kills one process after the other, in a thread of its own, for as long as the block lasts."""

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
        """Whether a process could not be started again; leaving the block raises why."""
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
        leader = wait_for_leader(self._cluster.config, LEADER_TIMEOUT_S).id
        followers = [node for node in self._cluster.config.members() if node != leader]
        victim = leader if kind == "leader" else self._chance.choice(followers)
        self._cluster.supervisor.kill(victim)
        self._cluster.restart(victim)


class Submitter:
    """Submits jobs in batches, and keeps what it was promised."""

    def __init__(self, queue: JobQueue, sink: str, jobs: int) -> None:
        self.promises = Promises()
        self._queue = queue
        self._sink = sink
        self._lock = threading.Lock()
        self._batches = [range(first, min(first + BATCH, jobs + 1)) for first in range(1, jobs + 1, BATCH)]

    def run(self, progress: Progress) -> None:
        """Submit them all."""

        def submit(marks: Sequence[int]) -> None:
            self._wait_for_room()
            self._submit(marks)
            progress.advance(len(marks))

        Clients(CLIENTS, self._batches, submit).join()

    def _submit(self, marks: Sequence[int]) -> None:
        try:
            jobs = self._queue.submit_many(
                {"task": RECORD, "args": [self._sink, mark], "lease": LEASE_S} for mark in marks
            )
        except OutcomeUnknown:
            with self._lock:
                self.promises.unknown.update(marks)
        except GlassraftError:
            with self._lock:
                self.promises.refused.update(marks)
        else:
            with self._lock:
                self.promises.acknowledged.update(zip(marks, map(str, jobs), strict=True))

    def _wait_for_room(self) -> None:
        while _count(self._queue, READY, SCHEDULED) > READY_AT_MOST:
            time.sleep(LOOK_S)


def _count(queue: JobQueue, *states: str) -> int:
    """How many jobs are in these states, by the word of any node; not known, it is none."""
    with contextlib.suppress(GlassraftError):
        counts = queue.stats(stale=True)["states"]
        return sum(counts[state] for state in states)
    return 0


def overlaps(history: Iterable[Mapping[str, Any]]) -> list[int]:
    """The tokens with which a job was leased before its last lease was over, or that did not rise. Pure."""
    wrong = []
    state, last = READY, 0
    for row in history:
        if row["event"] == "taken" and (state == RUNNING or row["token"] <= last):
            wrong.append(row["token"])
        state, last = row["to"], max(last, row["token"])
    return wrong


@dataclass(frozen=True, slots=True)
class Outcome:
    """What a run came to."""

    promises: Promises
    found: Audit
    kills: Kills
    done_s: float
    missing: int
    """Acknowledged jobs whose effect is not in the store."""
    doubled: int
    """Marks that are in the store more than once."""
    overlapping: int
    """Leases that began before the last one was over."""
    skipped: int
    refused: int

    @property
    def kept(self) -> bool:
        """Whether every promise was kept."""
        return self.found.kept and not (self.missing or self.doubled or self.overlapping)

    def broken(self) -> Iterator[str]:
        """A sentence for each kind of broken promise."""
        yield from self.found.sentences()
        if self.missing or self.doubled or self.overlapping:
            yield (
                f"{self.missing} effects are missing, {self.doubled} are doubled, "
                f"{self.overlapping} leases overlapped"
            )

    def sentences(self) -> Iterator[str]:
        """What happened, for the terminal."""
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
    """All of it. Raises GlassraftError where a process does not start again, or the cluster does not go on."""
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
            _wait_until_finished(queue, killer)
            done_s = time.monotonic() - began
        return look(submitter.promises, queue, sink, killer.kills, done_s)


def _wait_until_finished(queue: JobQueue, killer: Killer) -> None:
    deadline = time.monotonic() + FINISH_TIMEOUT_S
    while not killer.has_failed and time.monotonic() < deadline:
        with contextlib.suppress(GlassraftError):
            counts = queue.stats()["states"]
            if not any(counts[state] for state in UNFINISHED):
                return
        time.sleep(LOOK_S)


def all_jobs(queue: JobQueue) -> Iterator[dict[str, Any]]:
    """Every job of the queue with its history, and its result where it has one."""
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
    """Compare what was promised with every job that the queue has, and with the store."""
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


@program
def main(arguments: Sequence[str] | None = None) -> int:
    """0 where every promise was kept; 1 where one was broken, or the cluster did not go on."""
    parser = argparse.ArgumentParser(
        prog="python -m glassraft.evaluation.benchmarks.exactly_once",
        description="Kill workers and nodes while jobs run, and count what became of their effects.",
    )
    parser.add_argument("--jobs", type=at_least(1), default=JOBS, metavar="N", help=f"(default {JOBS:,})")
    parser.add_argument("--seed", type=int, default=1, help="decides who is killed (default 1)")
    options = parser.parse_args(arguments)
    outcome = run(options.jobs, options.seed)
    print("\n".join(outcome.sentences()))
    return 0 if outcome.kept else 1


if __name__ == "__main__":
    sys.exit(main())
