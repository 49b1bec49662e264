"""The transports of clients that are given no address, which a test can redirect to its own queue.

An application creates its client at import, in a factory or in a lifespan, where a test cannot replace it. The
redirection therefore applies to each call, whenever the client was created.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from glassraft.client.addresses import resolve_cluster
from glassraft.client.transport import Transport
from glassraft.errors import NoQueue
from glassraft.rpc.leader_client import LeaderClient

_test_transport: Transport | None = None


@contextmanager
def redirect_default_cluster(transport: Transport) -> Iterator[None]:
    """Send all calls to the default cluster to `transport` within the block. This affects all threads."""
    global _test_transport
    previous = _test_transport
    _test_transport = transport
    try:
        yield
    finally:
        _test_transport = previous


def connect_to_default_cluster(timeout_s: float) -> Transport:
    """Return a transport for the default cluster. During a test, none needs to be configured."""
    if _test_transport is not None:
        return _TestOnlyTransport(timeout_s)
    cluster = resolve_cluster(None)
    return _DefaultClusterClient(cluster.addresses, timeout_s=timeout_s, access=cluster.access)


class _DefaultClusterClient(LeaderClient):
    """The transport of a client that was created outside a test."""

    def call(self, method: str, *params: Any, **options: Any) -> Any:
        if _test_transport is not None:
            return _test_transport.call(method, *params, **options)
        return super().call(method, *params, **options)


class _TestOnlyTransport:
    """The transport of a client that was created during a test. An imported module may keep it for later tests."""

    def __init__(self, timeout_s: float) -> None:
        self.timeout_s = timeout_s

    def call(self, method: str, *params: Any, **options: Any) -> Any:
        if _test_transport is None:
            raise NoQueue(
                "this client was created during a test, so it never reaches a cluster: use the job_queue fixture or "
                "glassraft.testing.isolated_queue here too"
            )
        return _test_transport.call(method, *params, **options)

    def close(self) -> None:
        """Leave the test's queue open."""
