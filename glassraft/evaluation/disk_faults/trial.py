"""One trial: build up a cluster's history, inject a case's fault, let the cluster recover, and judge the result.

The trial remembers every acknowledged submission and result. It compares them with each job that a worker claims
along the way, and at the end with the queue file of every node.

The damaged node is used, scrubbed, restarted and made the leader. A trial also fails if a healthy node is repaired.
"""

from collections.abc import Callable, Collection, Iterable
from dataclasses import dataclass
from enum import StrEnum
from itertools import count
from random import Random
from typing import Any, Final

from glassraft.evaluation.disk_faults.cases import Case, Moment, Peers
from glassraft.evaluation.disk_faults.cluster import NODE_IDS, Cluster, JobRanAgain, JobRecord, NodeCrashed, TrialFailed
from glassraft.evaluation.disk_faults.file_damage import DirectoryCopy, NodeDirectory
from glassraft.jobqueue.states import SUCCEEDED

TASK_NAME: Final = "pay_invoice"
JOB_DATA_PATTERN: Final = rb"pay_invoice|account-\d+|receipt-\d+|m{200}"
MEMO_LENGTHS: Final = (0, 0, 0, 30, 300, 6_000)
"""Lengths of a keyword argument. The longest needs an overflow page, which has no structure that SQLite could check."""

JOBS_PER_SUBMISSION: Final = 3
RECOVERY_TIMEOUT_S: Final = 60.0
REPAIR_STARTS: Final = ("replay", "snapshot", "compact", "waiting")


class VictimStopped(TrialFailed):
    """The damaged node stopped instead of repairing itself."""


class Outcome(StrEnum):
    HARMLESS = "harmless"
    REPAIRED = "repaired"
    WAITED = "waiting"
    """The repair waited for a node that was down, and ended once that node was back."""
    STOPPED = "stopped"
    """The damaged node stopped, as the manual describes for this damage. The other two have every job."""
    OUTSIDE_GUARANTEE = "exception"
    FAILED = "FAILED"


@dataclass(frozen=True, slots=True)
class TrialResult:
    case: Case
    outcome: Outcome
    damage: str
    """A description of the change on disk, or "" if the fault changed nothing."""
    detail: str
    """The repairs that were made, the cause of the stop, or the violation."""

    def __str__(self) -> str:
        detail = f": {self.detail}" if self.detail else ""
        return f"{self.case}\n  {self.damage or 'nothing changed on disk'}\n  {self.outcome}{detail}"


class AcknowledgedJobs:
    """A client and a worker, which remember what the cluster has acknowledged."""

    def __init__(self, cluster: Cluster, random: Random) -> None:
        self._cluster = cluster
        self._random = random
        self._expected: dict[str, dict[str, Any]] = {}
        self._unacknowledged: list[dict[str, Any]] = []
        self._account_numbers = count(1_000)

    def submit_and_run(self, submissions: int) -> None:
        """Submit jobs and run a few, leaving the others ready."""
        for _ in range(submissions):
            jobs = [self._new_job() for _ in range(JOBS_PER_SUBMISSION)]
            self._remember(self._cluster.submit(jobs), jobs)
        self.run(submissions + 1)

    def try_to_submit(self, timeout_s: float) -> None:
        """Submit a job to a cluster that may be out of service. Without an acknowledgement, the job may exist."""
        jobs = [self._new_job()]
        try:
            ids = self._cluster.submit(jobs, timeout_s)
        except TrialFailed:
            self._unacknowledged += jobs
        else:
            self._remember(ids, jobs)

    def _remember(self, ids: list[str], jobs: list[dict[str, Any]]) -> None:
        for id, job in zip(ids, jobs, strict=True):
            if self._expected.setdefault(id, job) is not job:
                raise TrialFailed(f"the ID {id} was given to two jobs")

    def _new_job(self) -> dict[str, Any]:
        memo = "m" * self._random.choice(MEMO_LENGTHS)
        return {"task": TASK_NAME, "args": [f"account-{next(self._account_numbers)}"], "kwargs": {"memo": memo}}

    def run(self, limit: int) -> None:
        claimed = self._cluster.take(limit)
        for job in claimed:
            if self._expected.get(job["id"], {}).get("state") == SUCCEEDED:
                raise JobRanAgain(f"job {job['id']} was claimed again after it had succeeded")
        self.check_unchanged(claimed, "a worker")
        results = [(job["id"], job["token"], f"receipt-{self._random.randrange(10**6)}") for job in claimed]
        if results:
            self._cluster.complete(results)
        for id, _, result in results:
            self._expected[id] |= {"state": SUCCEEDED, "result": result}

    def check_unchanged(self, jobs: Iterable[JobRecord], reader: str) -> None:
        """Check the task, the arguments and any result of these jobs, which may be out of date."""
        for job in jobs:
            for submitted in self._unacknowledged:
                if submitted["args"] == job.get("args"):
                    self._expected.setdefault(job["id"], submitted)
            expected = self._expected.get(job["id"])
            if expected is None:
                raise TrialFailed(f"{reader} got job {job['id']}, which was never submitted")
            for field in ("task", "args", "kwargs", "result"):
                if field in job and job[field] != expected.get(field):
                    raise TrialFailed(f"{reader} got job {job['id']} with changed {field}: {job[field]!r:.60}")

    def _describe_loss(self, jobs: list[JobRecord]) -> str:
        states = {job["id"]: job["state"] for job in jobs}
        for id, expected in self._expected.items():
            if id not in states:
                return f"the acknowledged job {id}"
            if expected.get("state", states[id]) != states[id]:
                return f"the acknowledged result of job {id}"
        return ""

    def check_on_all(self, running_nodes: Callable[[], Iterable[int]]) -> None:
        """Check that every node has every acknowledged job, and that they agree on all the other fields too."""
        copies: dict[int, list[JobRecord] | None] = {}

        def have_equal_jobs() -> bool:
            copies.clear()
            copies.update((node, self._cluster.read_jobs(node)) for node in running_nodes())
            for node, jobs in copies.items():
                self.check_unchanged(jobs or (), f"a client of n{node}")
            first, *others = copies.values()
            return first is not None and not self._describe_loss(first) and all(other == first for other in others)

        # A node's readers see the latest entries only after its next SQLite commit.
        are_equal = self._cluster.wait_until(have_equal_jobs, self._cluster.settle_s)
        for node, jobs in copies.items():
            if jobs is None:
                raise TrialFailed(f"n{node} cannot list its jobs")
            if loss := self._describe_loss(jobs):
                raise TrialFailed(f"n{node} has lost {loss}")
        if not are_equal:
            raise TrialFailed("the nodes have different jobs")


def has_converged(cluster: Cluster, nodes: Collection[int]) -> bool:
    """Return whether these nodes are voters that have applied the same log."""
    status, *others = {cluster.status(node) for node in nodes}
    return (
        not others
        and status is not None
        and not status.repair_stage
        and status.applied_index == status.last_index
        and set(nodes) <= set(status.voters)
    )


class Trial:
    """The run of one case on a new cluster."""

    def __init__(self, case: Case, cluster: Cluster) -> None:
        self._case = case
        self._cluster = cluster
        self._random = Random(f"{case.seed} trial")
        self._victim, self._second, self._third = self._random.sample(NODE_IDS, 3)
        self._directory = NodeDirectory(cluster.raft_file(self._victim))
        self._jobs = AcknowledgedJobs(cluster, self._random)
        self._down: set[int] = set()
        self._damage = ""

    def run(self) -> TrialResult:
        is_prepared = False
        try:
            older = self._build_history()
            is_prepared = True
            self._inject_fault(older)
            has_waited = self._run_without_absent_node()
            self._recover()
            outcome, detail = self._classify(has_waited)
        except TrialFailed as failure:
            cause = self._find_cause(failure)
            outcome = Outcome.OUTSIDE_GUARANTEE if is_prepared and self._is_excused(cause) else Outcome.FAILED
            detail = str(cause)
        return TrialResult(self._case, outcome, self._damage, detail)

    def _build_history(self) -> DirectoryCopy:
        """Put jobs into the victim's databases and into their WALs, and return an older copy of its files."""
        self._jobs.submit_and_run(self._random.randint(2, 5))
        self._restart_victim()  # A clean stop moves the WALs' contents into the databases.
        self._jobs.submit_and_run(2)
        self._await_convergence()
        older = self._directory.copy()
        self._jobs.submit_and_run(2)
        if self._random.random() < 0.5:
            self._restart_victim()
        self._await_convergence()
        self._cluster.make_leader(self._victim if self._case.is_leader else self._second)
        if self._case.peers is not Peers.HEALTHY:
            self._stop(self._third)
        self._jobs.submit_and_run(self._random.randint(1, 4))
        self._await_convergence()
        self._cluster.read_jobs(self._victim)
        return older

    def _inject_fault(self, older: DirectoryCopy) -> None:
        case = self._case
        if case.moment is not Moment.WHILE_RUNNING:
            self._stop(self._victim, kill=case.moment is Moment.AFTER_KILL)
        if case.peers is Peers.ONLY_LAGGING:
            self._stop(self._second, kill=True)
        self._damage = self._directory.damage(case.file, case.damage, self._random, older, JOB_DATA_PATTERN)
        if case.moment is not Moment.WHILE_RUNNING:
            self._start(self._victim)
        if case.peers in (Peers.LAGGING, Peers.ONLY_LAGGING):
            self._start(self._third)

    def _run_without_absent_node(self) -> bool:
        """Let the running nodes do what they can, then start the absent one. Return whether a repair waited for it."""
        cluster = self._cluster
        if self._random.random() < 0.5:
            self._jobs.check_unchanged(cluster.read_jobs(self._victim) or (), f"a client of n{self._victim}")
        if not self._down:
            return False
        cluster.scrub(self._victim)
        has_settled = cluster.wait_until(self._has_converged, cluster.settle_s)
        status = cluster.status(self._victim)
        has_waited = not has_settled and status is not None and bool(status.repair_stage)
        for node in sorted(self._down):
            self._start(node)
        return has_waited

    def _recover(self) -> None:
        """Continue the work, and bring out any damage that is still hidden: by use, by a scrub and by a restart."""
        self._jobs.submit_and_run(2)
        self._cluster.scrub(self._victim)
        self._await_convergence()
        self._compare_jobs()
        if not self._has_victim_stopped():
            self._restart_victim(kill=self._random.random() < 0.5)
            self._cluster.scrub(self._victim)
            self._await_convergence()
        if not self._has_victim_stopped():
            self._cluster.make_leader(self._victim)
        self._jobs.run(100)
        self._await_convergence()
        self._compare_jobs()

    def _classify(self, has_waited: bool) -> tuple[Outcome, str]:
        self._check_nodes()
        if cause := self._cluster.exit_cause(self._victim):
            return Outcome.STOPPED, cause
        repairs = [stage for stage in self._cluster.repairs(self._victim) if stage in REPAIR_STARTS]
        if not repairs:
            return Outcome.HARMLESS, ""
        if not self._damage:
            raise TrialFailed(f"n{self._victim} was repaired, although it was not damaged")
        names = ["rejoin" if stage == "waiting" else stage for stage in repairs]
        return Outcome.WAITED if has_waited else Outcome.REPAIRED, ", ".join(dict.fromkeys(names))

    # Checks

    def _check_nodes(self) -> None:
        """Check that any stop is documented, and that no healthy node was repaired."""
        cause = self._cluster.exit_cause(self._victim)
        if cause and not self._case.is_documented_stop(cause):
            raise VictimStopped(f"n{self._victim} stopped instead of repairing itself: {cause}")
        for node in (self._second, self._third):
            if cause := self._cluster.exit_cause(node):
                raise TrialFailed(f"the healthy node n{node} stopped: {cause}")
            if self._cluster.repairs(node):
                raise TrialFailed(f"the healthy node n{node} was repaired")

    def _find_cause(self, failure: TrialFailed) -> TrialFailed:
        """Return the exit or repair that explains a failure, or else the failure itself."""
        if isinstance(failure, NodeCrashed):
            return failure
        try:
            self._check_nodes()
        except TrialFailed as cause:
            return cause
        return failure

    def _is_excused(self, cause: TrialFailed) -> bool:
        """Return whether the guarantee excludes this result of the case's damage."""
        if self._case.may_run_job_again:
            return isinstance(cause, JobRanAgain)
        return self._case.is_outside_guarantee and not isinstance(cause, NodeCrashed | VictimStopped)

    def _has_victim_stopped(self) -> bool:
        return bool(self._cluster.exit_cause(self._victim))

    def _running_nodes(self) -> list[int]:
        self._check_nodes()
        return [node for node in NODE_IDS if node not in self._down and not self._cluster.exit_cause(node)]

    def _has_converged(self) -> bool:
        return has_converged(self._cluster, self._running_nodes())

    def _await_convergence(self) -> None:
        if not self._cluster.wait_until(self._has_converged, RECOVERY_TIMEOUT_S):
            statuses = "; ".join(f"n{node}: {self._cluster.status(node)}" for node in self._running_nodes())
            raise TrialFailed(f"the nodes did not converge within {RECOVERY_TIMEOUT_S:g} s: {statuses}")

    def _compare_jobs(self) -> None:
        self._jobs.check_on_all(self._running_nodes)

    # Processes

    def _stop(self, node: int, *, kill: bool = False) -> None:
        self._cluster.stop(node, kill=kill)
        self._down.add(node)

    def _start(self, node: int) -> None:
        self._down.remove(node)
        self._cluster.start(node)

    def _restart_victim(self, *, kill: bool = False) -> None:
        self._await_convergence()
        self._stop(self._victim, kill=kill)
        self._start(self._victim)
