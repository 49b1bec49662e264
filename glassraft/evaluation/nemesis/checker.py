"""Checks of a fault-injection run for non-linearizable histories, lost or duplicated jobs and Raft violations."""

import time
from collections.abc import Hashable, Iterable, Iterator
from pathlib import Path
from typing import Final, NamedTuple

from glassraft.client.client import JobQueue
from glassraft.errors import GlassraftError
from glassraft.evaluation.benchmarks.exactly_once import KillCounts, check_exactly_once
from glassraft.evaluation.harness.benchmark_tasks import SideEffectDatabase
from glassraft.evaluation.harness.cluster_control import count_jobs
from glassraft.evaluation.harness.job_audit import SubmissionOutcomes
from glassraft.evaluation.nemesis.workload import Register
from glassraft.events.invariants import INVARIANTS, InvariantChecker
from glassraft.events.merge import read_all
from glassraft.events.replay import Fold
from glassraft.jobqueue.states import UNFINISHED_STATES
from glassraft.simulation.checks.linearizability import Operation, find_violation_for_object, group_by_object

JOB_COMPLETION_TIMEOUT_S: Final = 120.0
JOB_POLL_INTERVAL_S: Final = 0.5


class DetectedViolation(NamedTuple):
    """A correctness violation found by a fault test. `at_s` is seconds into the run, or None if found at the end."""

    at_s: float | None
    text: str

    def __str__(self) -> str:
        return self.text if self.at_s is None else f"after {self.at_s:.1f} s: {self.text}"


def check_linearizability(history: Iterable[Operation], skip: Iterable[Hashable] = ()) -> Iterator[DetectedViolation]:
    """Yield a violation for each read/write register whose history is not linearizable, except those in `skip`."""
    for key, operations in group_by_object(history).items():
        if key not in skip and (violation := find_violation_for_object(key, operations, Register())) is not None:
            yield DetectedViolation(violation.culprit.return_at, f"not linearizable: {violation}")


def check_duplicate_side_effects(effects: Iterable[tuple[str, int]], at_s: float) -> Iterator[DetectedViolation]:
    """Yield a violation for each submission that ran as two jobs. `effects` are (job ID, submission number) pairs."""
    jobs: dict[int, str] = {}
    for job, mark in effects:
        if jobs.setdefault(mark, job) != job:
            yield DetectedViolation(at_s, f"submission {mark} took effect twice, as job {jobs[mark]} and as job {job}")


def check_job_outcomes(promises: SubmissionOutcomes, queue: JobQueue, sink: Path) -> Iterator[DetectedViolation]:
    """Wait for the healed cluster to finish its jobs, then report any that are lost, duplicated or unfinished."""
    try:
        _wait_until_jobs_finish(queue)
        with SideEffectDatabase(sink) as store:
            outcome = check_exactly_once(promises, queue, store, KillCounts(), 0.0)
    except GlassraftError as error:
        yield DetectedViolation(None, f"the cluster made no progress after all faults were healed: {error}")
        return
    for sentence in outcome.describe_violations():
        yield DetectedViolation(None, f"jobs: {sentence}")


def _wait_until_jobs_finish(queue: JobQueue) -> None:
    deadline = time.monotonic() + JOB_COMPLETION_TIMEOUT_S
    while time.monotonic() < deadline and count_jobs(queue, *UNFINISHED_STATES):
        time.sleep(JOB_POLL_INTERVAL_S)


def check_raft_invariants(logs: Path, started_at: float) -> Iterator[DetectedViolation]:
    """Yield the violations of Raft's invariants in the event logs. `started_at` is the run's start in Unix time."""
    fold, invariants = Fold(), InvariantChecker()
    for event in read_all(logs):
        fold.apply(event)
        for violation in invariants.take(event, fold.nodes[event["node"]]):
            location = f"{INVARIANTS[violation.invariant].section}, event {event['seq']} of n{event['node']}"
            text = f"{violation.invariant} is violated ({location}): n{event['node']} {violation.text}"
            yield DetectedViolation(max(0.0, event["ts"] - started_at), text)
