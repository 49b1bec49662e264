"""The landing page's one line of text, which states the situation and suggests a click."""

from dataclasses import dataclass

from glassraft.gui.state.cluster_model import ClusterModel
from glassraft.narration.statement import Statement


@dataclass(frozen=True, slots=True)
class LandingNotice(Statement):
    leader: int | None
    killed_node: int | None
    """One of the killed nodes, or None if all nodes are running."""
    has_majority: bool

    @property
    def text(self) -> str:
        if not self.has_majority:
            return "no majority: click a node to restart it"
        if self.leader is None:
            return "click a node to kill it" if self.killed_node is None else "no leader: watch the timers"
        if self.killed_node is None:
            return f"click the leader, n{self.leader}, to kill it"
        return f"n{self.leader} leads; click n{self.killed_node} to restart it"


def choose_notice(shown: ClusterModel) -> LandingNotice:
    killed = [id for id in shown.node_ids if shown.node_availability(id) == "killed"]
    return LandingNotice(
        leader=None if shown.leader is None else shown.leader.id,
        killed_node=min(killed, default=None),
        has_majority=2 * len(killed) < len(shown.node_ids),
    )
