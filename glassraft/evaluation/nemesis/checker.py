"""Whether a promise was broken: by what clients saw, by the jobs and their effects, and by the nodes' event files.

Each finding is a sentence, with the time at which it shows where there is one. Next: register.py, effects.py.
"""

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
    """A broken promise. `at_s`: seconds since the run began, or None where only the end shows it."""

    at_s: float | None
    text: str

    def __str__(self) -> str:
        return self.text if self.at_s is None else f"after {self.at_s:.1f} s: {self.text}"


def of_registers(history: Iterable[Operation], but: Iterable[Hashable] = ()) -> Iterator[Finding]:
    """Registers whose calls no order explains; those in `but` are not looked at."""
    for key, operations in by_key(history).items():
        if key not in but and (violation := check_key(key, operations, Register())) is not None:
            yield Finding(violation.culprit.return_at, f"not linearizable: {violation}")


def of_effects(effects: Iterable[tuple[str, int]], at_s: float) -> Iterator[Finding]:
    """Effects, each a job's id and its mark, that are there twice already: one submission made two jobs."""
    jobs: dict[int, str] = {}
    for job, mark in effects:
        if jobs.setdefault(mark, job) != job:
            yield Finding(at_s, f"submission {mark} had its effect twice, as job {jobs[mark]} and as {job}")


def of_jobs(promises: Promises, queue: JobQueue, sink: Path) -> Iterator[Finding]:
    """Once all has been healed: jobs that were lost, doubled or not finished in time, and their effects."""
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
    """Raft's invariants, as `python -m glassraft.events` checks them. `began`: seconds since the epoch."""
    fold, invariants = Fold(), Invariants()
    for event in read_all(logs):
        fold.apply(event)
        for broken in invariants.take(event, fold.nodes[event["node"]]):
            where = f"{INVARIANTS[broken.invariant].section}, event {event['seq']} of n{event['node']}"
            text = f"{broken.invariant} is broken ({where}): n{event['node']} {broken.text}"
            yield Finding(max(0.0, event["ts"] - began), text)
