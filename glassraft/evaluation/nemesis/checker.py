"""Checks of a fault-injection run for non-linearizable histories, lost or duplicated jobs and Raft violations."""

import time
from collections.abc import Hashable, Iterable, Iterator
from pathlib import Path
from typing import Final, NamedTuple

from glassraft.client.client import JobQueue
from glassraft.errors import GlassraftError
from glassraft.evaluation.benchmarks.exactly_once import KillCounts, check_effects
from glassraft.evaluation.harness.audit import SubmissionLog
from glassraft.evaluation.harness.effect_store import EffectStore
from glassraft.evaluation.nemesis.register_model import Register
from glassraft.events.invariants import INVARIANTS, InvariantChecker
from glassraft.events.merge import read_all
from glassraft.events.replay import Fold
from glassraft.jobqueue.states import UNFINISHED
from glassraft.simulation.checks.linearizability import Operation, find_key_violation, group_by_key

JOB_COMPLETION_TIMEOUT_S: Final = 120.0
POLL_INTERVAL_S: Final = 0.5


class Finding(NamedTuple):
    """A correctness violation found by a fault test. `at_s` is seconds into the run, or None if found at the end."""

    at_s: float | None
    text: str

    def __str__(self) -> str:
        return self.text if self.at_s is None else f"after {self.at_s:.1f} s: {self.text}"


def check_registers(history: Iterable[Operation], skip: Iterable[Hashable] = ()) -> Iterator[Finding]:
    """Yield a violation for each read/write register whose history is not linearizable, except those in `skip`."""
    for key, operations in group_by_key(history).items():
        if key not in skip and (violation := find_key_violation(key, operations, Register())) is not None:
            yield Finding(violation.culprit.return_at, f"not linearizable: {violation}")


def check_duplicate_effects(effects: Iterable[tuple[str, int]], at_s: float) -> Iterator[Finding]:
    """Yield a violation for each submission that ran as two jobs. `effects` are (job ID, submission number) pairs."""
    jobs: dict[int, str] = {}
    for job, mark in effects:
        if jobs.setdefault(mark, job) != job:
            yield Finding(at_s, f"submission {mark} had its effect twice, as job {jobs[mark]} and as {job}")


def check_jobs(promises: SubmissionLog, queue: JobQueue, sink: Path) -> Iterator[Finding]:
    """Wait for the healed cluster to finish its jobs, then report any that are lost, duplicated or unfinished."""
    try:
        _wait_until_finished(queue)
        with EffectStore(sink) as store:
            outcome = check_effects(promises, queue, store, KillCounts(), 0.0)
    except GlassraftError as error:
        yield Finding(None, f"the cluster does not go on, though all was healed: {error}")
        return
    for sentence in outcome.describe_violations():
        yield Finding(None, f"jobs: {sentence}")


def _wait_until_finished(queue: JobQueue) -> None:
    deadline = time.monotonic() + JOB_COMPLETION_TIMEOUT_S
    while time.monotonic() < deadline:
        counts = queue.stats()["states"]
        if not any(counts[state] for state in UNFINISHED):
            return
        time.sleep(POLL_INTERVAL_S)


def check_event_logs(logs: Path, started_at: float) -> Iterator[Finding]:
    """Yield the violations of Raft's invariants in the event logs. `started_at` is the run's start in Unix time."""
    fold, invariants = Fold(), InvariantChecker()
    for event in read_all(logs):
        fold.apply(event)
        for violation in invariants.take(event, fold.nodes[event["node"]]):
            location = f"{INVARIANTS[violation.invariant].section}, event {event['seq']} of n{event['node']}"
            text = f"{violation.invariant} is broken ({location}): n{event['node']} {violation.text}"
            yield Finding(max(0.0, event["ts"] - started_at), text)
