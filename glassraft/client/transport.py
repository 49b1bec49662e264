"""The interface through which clients and workers call the RPC methods in docs/wire.md.

rpc/leader_client.py implements it for a cluster, and embedded/transport.py for an in-process queue. Both accept
the same methods and parameters.
"""

from typing import Any, Protocol, runtime_checkable


@runtime_checkable
class Transport(Protocol):
    """A thread-safe connection to a cluster or an embedded queue."""

    timeout_s: float
    """Default number of seconds that a call may take to get a response."""

    def call(
        self, method: str, *params: Any, timeout_s: float | None = None, wait_s: float = 0.0, changes: bool = True
    ) -> Any:
        """Call an RPC method and return its response. Raise `Fault` if the request is rejected.

        `wait_s` is the extra time that a long poll may block on the server. `changes` indicates that the method
        modifies state; the caller must then make retries safe, for example with a session.
        """

    def close(self) -> None:
        """Release the transport's connections or files."""
