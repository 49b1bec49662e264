"""Checks of a run's guarantees, using the clients' history, the jobs' side effects and the nodes' event logs."""

import time
from collections.abc import Hashable, Iterable, Iterator
from pathlib import Path
from typing import Final, NamedTuple

from glassraft.client.client import JobQueue
from glassraft.errors import GlassraftError
from glassraft.evaluation.benchmarks.exactly_once import Kills, look
from glassraft.evaluation.harness.audit import Promises
from glassraft.evaluation.harness.effect_store import Sink
from glassraft.evaluation.nemesis.register_model import Register
from glassraft.events.invariants import INVARIANTS, Invariants
from glassraft.events.merge import read_all
from glassraft.events.replay import Fold
from glassraft.jobqueue.states import UNFINISHED
from glassraft.simulation.checks.linearizability import Operation, by_key, check_key

FINISH_S: Final = 120.0
LOOK_S: Final = 0.5


class Finding(NamedTuple):
    """A violated guarantee. `at_s` is in seconds since the run started, or None if it shows only at the end."""

    at_s: float | None
    text: str

    def __str__(self) -> str:
        return self.text if self.at_s is None else f"after {self.at_s:.1f} s: {self.text}"


def of_registers(history: Iterable[Operation], but: Iterable[Hashable] = ()) -> Iterator[Finding]:
    """Yield a finding for each register whose history is not linearizable, except for the keys in `skip`."""
    for key, operations in by_key(history).items():
        if key not in but and (violation := check_key(key, operations, Register())) is not None:
            yield Finding(violation.culprit.return_at, f"not linearizable: {violation}")


def of_effects(effects: Iterable[tuple[str, int]], at_s: float) -> Iterator[Finding]:
    """Yield a finding for each submission that took effect as two jobs. Each effect is (job ID, submission number)."""
    jobs: dict[int, str] = {}
    for job, mark in effects:
        if jobs.setdefault(mark, job) != job:
            yield Finding(at_s, f"submission {mark} had its effect twice, as job {jobs[mark]} and as {job}")


def of_jobs(promises: Promises, queue: JobQueue, sink: Path) -> Iterator[Finding]:
    """Wait for the healed cluster to finish its jobs, then yield findings for lost, duplicated or unfinished ones."""
    try:
        _wait_until_finished(queue)
        with Sink(sink) as store:
            found = look(promises, queue, store, Kills(), 0.0)
    except GlassraftError as error:
        yield Finding(None, f"the cluster does not go on, though all was healed: {error}")
        return
    for sentence in found.broken():
        yield Finding(None, f"jobs: {sentence}")


def _wait_until_finished(queue: JobQueue) -> None:
    deadline = time.monotonic() + FINISH_S
    while time.monotonic() < deadline:
        counts = queue.stats()["states"]
        if not any(counts[state] for state in UNFINISHED):
            return
        time.sleep(LOOK_S)


def of_events(logs: Path, began: float) -> Iterator[Finding]:
    """Yield the violations of Raft's invariants in the event logs. `started_at` is the run's start in Unix time."""
    fold, invariants = Fold(), Invariants()
    for event in read_all(logs):
        fold.apply(event)
        for broken in invariants.take(event, fold.nodes[event["node"]]):
            where = f"{INVARIANTS[broken.invariant].section}, event {event['seq']} of n{event['node']}"
            text = f"{broken.invariant} is broken ({where}): n{event['node']} {broken.text}"
            yield Finding(max(0.0, event["ts"] - began), text)
