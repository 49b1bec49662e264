"""The client with which the tasks of a job process call their worker's cluster."""

from collections.abc import Sequence
from functools import cache

from glassraft.client.client import JobQueue
from glassraft.rpc.client_credentials import NodeAddressesAndCredentials
from glassraft.rpc.leader_client import LeaderClient
from glassraft.worker.leader_address import adopt_addresses


class _JobProcessClient:
    """A client that keeps its session and connections when its worker finds another leader."""

    def __init__(self, cluster: NodeAddressesAndCredentials, timeout_s: float) -> None:
        self._transport = LeaderClient(cluster.addresses, timeout_s=timeout_s, access=cluster.access)
        # A new client would give up early if all nodes refuse connections, as they do while a cluster restarts.
        self._transport.use_full_timeout_if_cluster_is_down()
        self._worker_addresses: Sequence[tuple[str, int]] = ()
        self.queue = JobQueue(self._transport)

    def follow_worker(self, addresses: Sequence[tuple[str, int]]) -> None:
        """Adopt the worker's addresses if they have changed. Otherwise this client may know a newer leader."""
        if addresses != self._worker_addresses:
            adopt_addresses(self._transport, addresses)
            self._worker_addresses = addresses


_get_cached_client = cache(_JobProcessClient)


def get_job_process_queue(
    cluster: NodeAddressesAndCredentials, timeout_s: float, addresses: Sequence[tuple[str, int]]
) -> JobQueue:
    """Return this process's client for a cluster, given the latest addresses from the worker."""
    client = _get_cached_client(cluster, timeout_s)
    client.follow_worker(addresses)
    return client.queue
