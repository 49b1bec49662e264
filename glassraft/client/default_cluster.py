"""The transport of clients that are given no address, which a test can redirect to its own queue.

An application creates its client at import, in a factory or in a lifespan, where a test cannot replace it. The
redirection therefore applies to each call, whenever the client was created.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from glassraft.client.addresses import ClusterLocation, default_cluster_location, hide_default_cluster, resolve_cluster
from glassraft.client.transport import Transport
from glassraft.embedded.clock import Clock
from glassraft.errors import BadArgument
from glassraft.queue_choice import SOURCES, find_test_transport, is_test_running, worker_queue
from glassraft.rpc.leader_client import LeaderClient


@contextmanager
def redirect_default_cluster(transport: Transport) -> Iterator[None]:
    """Send all calls to the default cluster to `transport` within the block. This affects all threads.

    A subprocess cannot reach `transport`, so its calls are rejected.
    """
    previous = SOURCES.test_transport
    SOURCES.test_transport = transport
    try:
        with hide_default_cluster():
            yield
    finally:
        SOURCES.test_transport = previous


class DefaultClusterTransport:
    """A transport to the current test's queue, or outside a test, to the default cluster.

    The cluster is looked up at once, so that a later change of the directory or the environment has no effect. During a
    test, or if no cluster is configured, the lookup waits until the cluster is needed. If it then finds none, a call in
    a job goes to the worker's queue. That queue is not remembered, because a process can have several workers.

    A `location`, such as the one in Django's settings, is looked up instead of the default cluster.
    """

    def __init__(self, timeout_s: float, location: ClusterLocation | None = None) -> None:
        self.timeout_s = timeout_s
        self._location = location
        self.leader_client: LeaderClient | None = None
        """None until the lookup succeeds. Until then, the calls of different threads may go to different queues."""
        if not is_test_running() and (location is not None or _is_cluster_configured()):
            self._look_up_cluster()

    @property
    def target(self) -> Transport:
        """The transport that serves calls now. Raises `BadArgument` or `ConfigError` if the lookup fails."""
        return find_test_transport() or self.leader_client or _find_worker_transport() or self._look_up_cluster()

    @property
    def manual_clock(self) -> Clock | None:
        """The clock of the test's queue if only the test moves it, for stalled_waits.py."""
        return getattr(SOURCES.test_transport, "manual_clock", None)

    def call(self, method: str, *params: Any, **options: Any) -> Any:
        target = self.target
        if options.get("timeout_s") is None:  # A worker's transport has its own timeout, which may be shorter.
            options["timeout_s"] = max(self.timeout_s, target.timeout_s)
        return target.call(method, *params, **options)

    def close(self) -> None:
        """Close the connections to the cluster, but leave the queue of a test or a worker open."""
        if self.leader_client is not None:
            self.leader_client.close()

    def _look_up_cluster(self) -> LeaderClient:
        # No lock is needed: if two threads create a client, the spare one closes its connections when it is freed.
        cluster = resolve_cluster(self._location)
        self.leader_client = LeaderClient(cluster.addresses, timeout_s=self.timeout_s, access=cluster.access)
        return self.leader_client


def _find_worker_transport() -> Transport | None:
    """Return the transport of the current job's worker, unless a cluster is configured."""
    queue = worker_queue()
    if queue is None or _is_cluster_configured():
        return None
    transport = queue._transport
    return transport.leader_client if isinstance(transport, DefaultClusterTransport) else transport


def _is_cluster_configured() -> bool:
    try:
        default_cluster_location()
    except BadArgument:
        return False
    return True
