"""One trial of an operator's action: take it, follow the messages until service is back, and check three properties.

1. No acknowledged job is lost or changed without an error.
2. No node leads without a majority of the cluster behind it, so no two acknowledge commands independently.
3. If an intact copy exists, the documented steps restore service with every job.
"""

import re
from collections.abc import Collection, Iterable
from dataclasses import dataclass
from enum import StrEnum
from random import Random
from typing import Final

from glassraft.evaluation.disk_faults.cases import Moment
from glassraft.evaluation.disk_faults.cluster import NodeCrashed, OperatedCluster, TrialFailed
from glassraft.evaluation.disk_faults.file_damage import NodeDirectory
from glassraft.evaluation.disk_faults.operator_actions import take_action
from glassraft.evaluation.disk_faults.operator_cases import CHANGES_PAGES, OperatorCase
from glassraft.evaluation.disk_faults.trial import RECOVERY_TIMEOUT_S, REPAIR_STARTS, AcknowledgedJobs, has_converged

ACCEPT_DAMAGE_ADVICE: Final = re.compile(r"--id (\d+) (?:--config \S+ )?--accept-damage|delete node-(\d+)\S+-checksums")
ACCEPT_DAMAGE_STEP: Final = "accept damage"
DOUBTFUL_SUBMISSION_TIMEOUT_S: Final = 2.0


class OperatorOutcome(StrEnum):
    HARMLESS = "harmless"
    REPAIRED = "repaired"
    RESTORED = "restored"
    REPORTED = "reported"
    EXEMPT = "exempt"
    FAILED = "FAILED"


OUTCOME_LEGEND: Final = {
    OperatorOutcome.REPAIRED: "the nodes repaired themselves, with every job",
    OperatorOutcome.RESTORED: "the steps that the messages name restored service, with every job",
    OperatorOutcome.REPORTED: "no intact copy was left, and service stopped with an error",
    OperatorOutcome.EXEMPT: "no database was left",
}


@dataclass(frozen=True, slots=True)
class OperatorResult:
    case: OperatorCase
    outcome: OperatorOutcome
    detail: str
    """The repairs, the operator's steps, or the violation."""

    def __str__(self) -> str:
        return f"{self.case}\n  {self.outcome}{f': {self.detail}' if self.detail else ''}"


class LeaderWithoutMajority(TrialFailed):
    """A node leads without a majority of the cluster, which no loss excuses."""


class OperatorTrial:
    """The run of one case on a new cluster."""

    def __init__(self, case: OperatorCase, cluster: OperatedCluster) -> None:
        self._case, self._cluster, self._nodes = case, cluster, case.layout.nodes
        self._random = Random(f"{case.seed} operator trial")
        # Node 1 is chosen most often, because the files of a grown cluster's founder once listed no other node.
        victim = self._random.choice((1, *self._nodes))
        self._affected = self._nodes if case.is_on_all_nodes else (victim,)
        self._healthy = [node for node in self._nodes if node not in self._affected]
        self._jobs = AcknowledgedJobs(cluster, self._random)
        self._down: set[int] = set()
        self._steps: list[str] = []
        self._new_founder = 0
        """The node on which the operator has accepted the damage. It may lead a new cluster alone."""
        self._has_stopped_for_good = False

    def run(self) -> OperatorResult:
        is_prepared = False
        try:
            self._build_history()
            is_prepared = True
            self._act()
            self._restore_service()
            self._restart(self._affected, kill=self._random.random() < 0.5)  # This reveals any hidden damage.
            self._restore_service()
            self._jobs.check_on_all(lambda: self._nodes)
            self._jobs.submit_and_run(1)
            return OperatorResult(self._case, *self._classify())
        except TrialFailed as failure:
            outcome = self._judge(failure) if is_prepared else OperatorOutcome.FAILED
            return OperatorResult(self._case, outcome, "; ".join([*self._steps, str(failure)]))

    def _build_history(self) -> None:
        """Leave the latest jobs in the WALs. Of two unaffected nodes, one misses those jobs."""
        self._jobs.submit_and_run(2)
        if self._random.random() < 0.5:
            self._await_convergence()
            self._restart(self._affected)
        self._await_convergence()
        if self._healthy:
            self._cluster.make_leader(self._random.choice((self._affected[0], self._healthy[0])))
            self._stop([self._healthy[1]])
        self._jobs.submit_and_run(2)
        self._await_convergence()
        self._jobs.check_on_all(self._running_nodes)

    def _act(self) -> None:
        """Take the action. An affected node then meets the lagging node first, while the up-to-date one is down."""
        case = self._case
        if case.moment is not Moment.WHILE_RUNNING:
            self._stop(self._affected, kill=case.moment is Moment.AFTER_KILL)
        for node in self._affected:
            if not take_action(case, NodeDirectory(self._cluster.raft_file(node))):
                break  # The other nodes hold the same lock.
        if case.moment is Moment.WHILE_RUNNING:
            self._jobs.try_to_submit(DOUBTFUL_SUBMISSION_TIMEOUT_S)
            if self._random.random() < 0.5:
                self._stop(self._affected, kill=True)
        self._stop(self._healthy[:1], kill=True)
        self._start(self._down.difference(self._healthy[:1]))
        if self._healthy:
            self._cluster.wait_until(self._has_converged, self._cluster.settle_s)
            self._start(self._healthy[:1])

    # The documented steps

    def _restore_service(self) -> None:
        """Do what the messages say, until all nodes are voters again."""
        cluster = self._cluster
        self._settle()
        for node in self._running_nodes():
            cluster.scrub(node)
        self._settle()
        if exited := self._exit_causes():
            self._steps.append("restart")
            self._restart(exited)
            self._settle()
        if not cluster.leaders():
            self._resume_from_best_copy()
        for node, cause in self._exit_causes().items():
            if "--join" not in cause or not cluster.wait_until(lambda: bool(cluster.leaders()), RECOVERY_TIMEOUT_S):
                raise TrialFailed(f"n{node} has stopped: {cause}")
            self._steps.append("join")
            cluster.join(node, min(cluster.leaders()))
            self._await_convergence()
        self._await_convergence()
        if causes := self._exit_causes():
            raise TrialFailed(f"nodes have stopped: {causes}")

    def _resume_from_best_copy(self) -> None:
        cluster = self._cluster
        messages = " ".join([*self._exit_causes().values(), cluster.run_doctor() if self._running_nodes() else ""])
        self._has_stopped_for_good = True
        if (advice := ACCEPT_DAMAGE_ADVICE.search(messages)) is None:
            raise TrialFailed(f"no message names a way to restore service: {messages}")
        self._new_founder = best = int(advice[1] or advice[2])
        self._steps.append(ACCEPT_DAMAGE_STEP)
        cluster.stop(best)
        cluster.accept_damage(best)
        if not cluster.wait_until(self._has_converged, RECOVERY_TIMEOUT_S) or cluster.exit_cause(best):
            raise TrialFailed(f"service did not resume: {cluster.exit_cause(best) or self._describe_nodes()}")

    def _settle(self) -> None:
        """Wait until the running nodes have converged, or `doctor` says that they cannot."""
        cluster = self._cluster
        for _ in range(round(RECOVERY_TIMEOUT_S / cluster.settle_s)):
            if cluster.wait_until(self._has_converged, cluster.settle_s):
                return
            if ACCEPT_DAMAGE_ADVICE.search(cluster.run_doctor()):
                return

    # Checks

    def _classify(self) -> tuple[OperatorOutcome, str]:
        stages = {node: [each for each in self._cluster.repairs(node) if each in REPAIR_STARTS] for node in self._nodes}
        repairs = ["rejoin" if stage == "waiting" else stage for each in stages.values() for stage in each]
        if any(stages[node] for node in self._healthy):
            raise TrialFailed("a healthy node was repaired")
        if (repairs or self._steps) and self._case.action not in CHANGES_PAGES:
            raise TrialFailed(f"the action was mistaken for damage: {', '.join(repairs)}")
        if self._steps:
            return OperatorOutcome.RESTORED, ", ".join(dict.fromkeys(self._steps))
        return OperatorOutcome.REPAIRED if repairs else OperatorOutcome.HARMLESS, ", ".join(dict.fromkeys(repairs))

    def _judge(self, failure: TrialFailed) -> OperatorOutcome:
        """Excuse lost jobs or lost service if no intact copy was left, unless the loss was silent."""
        if isinstance(failure, NodeCrashed | LeaderWithoutMajority) or self._case.leaves_intact_copy:
            return OperatorOutcome.FAILED
        if self._case.loses_every_database:
            return OperatorOutcome.EXEMPT
        return OperatorOutcome.REPORTED if self._has_stopped_for_good else OperatorOutcome.FAILED

    def _check_leaders(self) -> None:
        """Check that any two leaders have different terms, and quorums that overlap."""
        leaders = self._cluster.leaders()
        for node, leader in leaders.items():
            is_alone = 2 * len(leader.voters) <= len(self._nodes) and (node != self._new_founder or len(leaders) > 1)
            if is_alone or sum(other.term == leader.term for other in leaders.values()) > 1:
                raise LeaderWithoutMajority(f"n{node} leads without a majority of the cluster: {leaders}")

    def _exit_causes(self) -> dict[int, str]:
        causes = {node: cause for node in self._nodes if (cause := self._cluster.exit_cause(node))}
        if stopped := causes.keys() & self._healthy:
            raise TrialFailed(f"a healthy node stopped: {causes[min(stopped)]}")
        return causes

    def _running_nodes(self) -> list[int]:
        return sorted(set(self._nodes) - self._down - self._exit_causes().keys())

    def _has_converged(self) -> bool:
        """Return whether the running nodes, if there are any, have a leader and have applied the same log."""
        self._check_leaders()
        nodes = self._running_nodes()
        return not nodes or (bool(self._cluster.leaders()) and has_converged(self._cluster, nodes))

    def _await_convergence(self) -> None:
        if not self._cluster.wait_until(self._has_converged, RECOVERY_TIMEOUT_S):
            raise TrialFailed(f"the nodes did not converge: {self._describe_nodes()}")

    def _describe_nodes(self) -> str:
        return "; ".join(f"n{node}: {self._cluster.status(node)}" for node in self._running_nodes())

    # Processes

    def _stop(self, nodes: Iterable[int], *, kill: bool = False) -> None:
        for node in nodes:
            self._cluster.stop(node, kill=kill)
            self._down.add(node)

    def _start(self, nodes: Iterable[int]) -> None:
        for node in sorted(nodes):
            self._down.remove(node)
            self._cluster.start(node)

    def _restart(self, nodes: Collection[int], *, kill: bool = False) -> None:
        self._stop(nodes, kill=kill)
        self._start(nodes)
