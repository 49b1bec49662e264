"""Functions that list and add the members of a real cluster."""

from glassraft.config import NodeAddress
from tests.support.live_cluster import Cluster, PortAllocator, eventually

CHANGE_TIMEOUT_S = 60.0


def members(cluster: Cluster) -> tuple[list[int], list[int]]:
    """Return the voters and the learners according to the leader."""
    state = cluster.state(cluster.leader().id)
    return state["members"], state["learners"]


def add_nodes(cluster: Cluster, ports: PortAllocator, *ids: int) -> None:
    """Start new nodes and wait until they are voters."""
    for id in ids:
        (port,) = ports.take(1)
        cluster.supervisor.join(NodeAddress(id, "127.0.0.1", port), cluster.leader().id)
        cluster.config = cluster.supervisor.config
        eventually(lambda id=id: id in members(cluster)[0], timeout_s=CHANGE_TIMEOUT_S)  # type: ignore[misc]
