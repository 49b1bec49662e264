"""An operator's commands for a cluster of node processes, run as the manual gives them."""

import json
import subprocess
import sys
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress

from glassraft.config import NodeAddress, load
from glassraft.errors import GlassraftError
from glassraft.evaluation.disk_faults.cluster import REQUEST_TIMEOUT_S, Leadership, TrialFailed
from glassraft.evaluation.disk_faults.file_damage import NodeDirectory
from glassraft.evaluation.disk_faults.operator_cases import OperatorCase
from glassraft.evaluation.disk_faults.real_cluster import RealCluster, make_local_cluster
from glassraft.evaluation.harness.cluster_control import call_node
from glassraft.supervisor.local_cluster import find_free_ports
from glassraft.util.entry_script_paths import SCRIPTS_DIR


@contextmanager
def open_operated_real_cluster(case: OperatorCase) -> Iterator["OperatedRealCluster"]:
    with make_local_cluster(case.layout.founder_count, case.is_log_compacted) as local:
        cluster = OperatedRealCluster(local)
        for node in case.layout.nodes[case.layout.founder_count :]:
            cluster.grow(node)
        yield cluster


class OperatedRealCluster(RealCluster):
    """The implementation of `OperatedCluster` with node processes."""

    def grow(self, node: int) -> None:
        """Let a new node join, and then list it in config.json."""
        [port] = find_free_ports(1)
        self._supervisor.join(NodeAddress(node, "127.0.0.1", port), contact=1)
        self._await_voter(node)
        value = json.loads(self._config.path.read_text(encoding="utf-8"))
        value["nodes"].append({"id": node, "host": "127.0.0.1", "port": port})
        self._config.path.write_text(json.dumps(value), encoding="utf-8")
        self._config = load(self._config.path)

    def _await_voter(self, node: int) -> None:
        if not self.wait_until(lambda: any(node in each.voters for each in self.leaders().values()), REQUEST_TIMEOUT_S):
            raise TrialFailed(f"n{node} could not join: {self.exit_cause(node)}")

    def _command(self, script: str, *arguments: object) -> list[str]:
        return [sys.executable, str(SCRIPTS_DIR / script), *map(str, arguments), "--config", str(self._config.path)]

    def _start_with(self, node: int, *options: object) -> None:
        process = self._supervisor.node(node)
        process.start(self._command("node.py", "--id", node, "--supervised", *options))

    def _run(self, script: str, *arguments: object) -> str:
        tool = subprocess.run(self._command(script, *arguments), capture_output=True, text=True, check=False)
        return tool.stdout + tool.stderr

    def start(self, node: int) -> None:
        self._start_with(node, "--new-once")  # One command for every start, as in a service.

    def leaders(self) -> Mapping[int, Leadership]:
        leaders = {}
        for node in self._config.members():
            with suppress(GlassraftError):
                state = call_node(self._config, node, "State", 0)
                if state["role"] == "leader":
                    leaders[node] = Leadership(state["term"], tuple(state["members"]))
        return leaders

    def run_doctor(self) -> str:
        return self._run("jobs.py", "doctor")

    def accept_damage(self, node: int) -> None:
        self._start_with(node, "--accept-damage")

    def join(self, node: int, leader: int) -> None:
        self._run("cluster.py", "remove", node)
        NodeDirectory(self.raft_file(node)).restore({})
        self._start_with(node, "--join", self._config.node(leader))
        self._await_voter(node)
