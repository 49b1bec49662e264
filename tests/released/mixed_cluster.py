"""A cluster that is upgraded from an earlier release node by node."""

import sys
from contextlib import closing
from pathlib import Path

from glassraft.config import Config
from glassraft.events.reader import read_node
from glassraft.rpc.leader_client import LeaderClient
from glassraft.supervisor import Supervisor
from glassraft.supervisor.admin_client import transfer_leadership
from tests.support.live_cluster import Cluster, eventually

CURRENT_CHECKOUT = Path(__file__).resolve().parents[2]


class MixedCluster(Cluster):
    """A cluster whose nodes run a release until they are upgraded."""

    def __init__(self, config: Config, release: Path) -> None:
        super().__init__(config)
        self._release = release
        self._checkouts = dict.fromkeys(config.members(), release)
        self.supervisor = Supervisor(config, node_command=self._command, on_exit=self.exits.append)

    def _command(self, id: int) -> list[str]:
        new = [] if self.config.raft_file(id).exists() else ["--new", "0123456789abcdef"]
        script = str(self._checkouts[id] / "node.py")
        return [sys.executable, script, "--id", str(id), "--config", str(self.config.path), "--supervised", *new]

    def upgrade_at_next_start(self, id: int) -> None:
        self._checkouts[id] = CURRENT_CHECKOUT

    def roll_back_at_next_start(self, id: int) -> None:
        self._checkouts[id] = self._release

    def send_snapshot(self, sender: int, receiver: int) -> None:
        """Keep `receiver` down until it needs a snapshot, and let it install one from `sender`. This needs load."""
        self.supervisor.stop(receiver)
        last_index = self.state(self.leader().id)["last_log_index"]
        installs = self._count_events(receiver, "install")
        for id in self.supervisor.alive():
            eventually(lambda id=id: self.state(id)["first_log_index"] > last_index + 1)
        with closing(LeaderClient([*self.config.addresses().values()])) as client:
            eventually(lambda: self.leader().id == sender or transfer_leadership(client, sender) == sender)
        self.restart(receiver)
        eventually(lambda: self._count_events(receiver, "install") > installs)

    def _count_events(self, id: int, name: str) -> int:
        return sum(event["event"] == name for event in read_node(self.config.folders.logs, id))

    def assert_converged_without_incident(self) -> None:
        assert len({state["digest"] for state in self.wait_until_caught_up().values()}) == 1
        assert [each.reason for each in self.exits if each.ending is None] == []
        assert not any(self._count_events(id, "damage") for id in self.config.members())
