"""How a worker passes the address at which it reaches the leader to its other processes: first in the list of nodes.

That address may be a forwarded port. The members' own addresses may then be unreachable, or belong to another cluster.
"""

from collections.abc import Sequence

from glassraft.client.default_cluster import DefaultClusterTransport
from glassraft.rpc.client_credentials import NodeAddressesAndCredentials
from glassraft.rpc.leader_client import LeaderClient


def find_leader_client(queue: object) -> LeaderClient | None:
    """Return the transport with which a queue object calls a cluster, or None if it has another kind."""
    transport = getattr(queue, "_transport", None)
    if isinstance(transport, DefaultClusterTransport):
        transport = transport.target
    return transport if isinstance(transport, LeaderClient) else None


def describe_cluster(queue: object) -> NodeAddressesAndCredentials | None:
    """Return the cluster of a queue object, if it has one. The leader's address comes first if it is known."""
    cluster = getattr(queue, "cluster", None)
    if not isinstance(cluster, NodeAddressesAndCredentials):
        return None
    client = find_leader_client(queue)
    if client is None or (leader := client.known_nodes.leader) is None:
        return cluster
    leader_address = client.known_nodes.nodes[leader]
    addresses = sorted(cluster.addresses, key=lambda address: address != leader_address)
    return NodeAddressesAndCredentials(tuple(addresses), cluster.access)


def adopt_addresses(client: LeaderClient, addresses: Sequence[tuple[str, int]]) -> None:
    """Add a worker's addresses to a client, and direct its next call to the first."""
    known = client.known_nodes
    known.add_addresses(list(addresses))
    if addresses[0] in known.nodes:  # The number of known nodes is limited.
        known.leader = known.nodes.index(addresses[0])
