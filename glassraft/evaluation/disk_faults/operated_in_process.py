"""An operator's commands for the cluster in this process.

The production code of `doctor` and `--accept-damage` makes the decisions and changes the files, and only its State
calls are replaced. Joining, and the retirement of an old cluster's nodes, are simulated.
"""

import json
from collections.abc import Iterator, Mapping
from contextlib import closing, contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any
from unittest.mock import DEFAULT, patch

from glassraft.cli.commands.doctor import check_repair_is_possible
from glassraft.config import load
from glassraft.errors import GlassraftError
from glassraft.evaluation.disk_faults.cluster import REQUEST_TIMEOUT_S, Leadership, TrialFailed
from glassraft.evaluation.disk_faults.in_process import CLUSTER_NAME, SimulatedCluster, TrialWorld, simulation_directory
from glassraft.evaluation.disk_faults.operator_cases import OperatorCase
from glassraft.node import accept_damage
from glassraft.simulation.world.rejoin import RecoveryStageName, Rejoin
from glassraft.storage.forced_recovery import format_cluster_replaced_message
from glassraft.storage.salvage import read_copy_position


@contextmanager
def open_operated_simulation(case: OperatorCase) -> Iterator["OperatedSimulation"]:
    founders, nodes = case.layout.founder_count, case.layout.nodes
    with simulation_directory(case.seed) as directory:
        world = TrialWorld(case.seed, directory, case.is_log_compacted, founders, len(nodes) - founders)
        with closing(OperatedSimulation(world, directory)) as cluster:
            for node in nodes[founders:]:
                cluster.run_membership_steps(node, "add")
            yield cluster


class OperatedSimulation(SimulatedCluster):
    """The implementation of `OperatedCluster` in this process."""

    def __init__(self, world: TrialWorld, directory: Path) -> None:
        super().__init__(world)
        nodes = [{"id": id, "host": host, "port": port} for id, (host, port) in world.addresses.items()]
        (directory / "config.json").write_text(json.dumps({"cluster": CLUSTER_NAME, "nodes": nodes}), encoding="utf-8")
        config = load(directory / "config.json")
        self._config = replace(config, folders=replace(config.folders, data=directory))

    def stop(self, node: int, *, kill: bool = False) -> None:
        super().stop(node, kill=kill)
        if self._world.disk_damage.repair_stage(self._node(node)) == "waiting":
            self._world.rejoins[node].step = "done"  # Its next start checks the files again.

    def leaders(self) -> Mapping[int, Leadership]:
        return {
            node.id: Leadership(node.server.current_term, node.server.configuration.voters)
            for node in self._world.leaders
        }

    def _state(self, id: int) -> dict[str, Any]:
        """Return the part of a node's response to State that `doctor` and `--accept-damage` use."""
        node = self._node(id)
        log = node.server.log if node.replica else None
        state: dict[str, Any] = {"members": self._world.host_ids, "leader_id": 0, "repair": {}}
        if log is not None:
            last = log.last
            state |= {"leader_id": node.server.leader_id or 0, "last_log_term": last.term, "last_log_index": last.index}
        if stage := self._world.disk_damage.repair_stage(node):
            copy = read_copy_position(self.raft_file(id), log)
            state["repair"] = {"stage": stage, "copy": f"{copy.term},{copy.index}"}
        return state

    def run_doctor(self) -> str:
        states = {id: self._state(id) for id in self._world.host_ids if self.status(id) and not self.exit_cause(id)}
        return " ".join(finding.to_do for finding in check_repair_is_possible(self._config, states))

    def accept_damage(self, node: int) -> None:
        world = self._world
        with patch.multiple(
            accept_damage,
            fetch_survivor_state=lambda id, *_: self._state(id),
            check_node_unreachable=DEFAULT,
            log_warning=DEFAULT,
        ):
            try:
                accept_damage.accept_damage(self._config, node, lost=())
            except GlassraftError as error:
                world.disk_damage.errors[node] = error
                return
        self.start(node)
        if self._node(node).replica is None:
            return
        cluster_id = self._node(node).storage.opened.raft.identity.cluster_id
        if cluster_id != world.cluster_id:
            world.cluster_id = cluster_id
            for other in set(world.host_ids) - {node}:
                self.stop(other)
                world.disk_damage.refusals[other] = format_cluster_replaced_message(other, f"n{node}")

    def join(self, node: int, leader: int) -> None:
        self._world.disk_damage.errors.pop(node, None)
        self.run_membership_steps(node, "remove")

    def run_membership_steps(self, node: int, first_step: RecoveryStageName) -> None:
        rejoin = self._world.rejoins[node] = Rejoin(self._world, node, first_step)
        rejoin.try_next_recovery_step()
        if not self.wait_until(lambda: rejoin.is_done, REQUEST_TIMEOUT_S):
            raise TrialFailed(f"n{node} could not join: it is stuck at the step {rejoin.step!r}")
        self._node(node).running_replica.is_rejoining = False
