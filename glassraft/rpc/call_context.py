"""The caller of the RPC that the current thread is serving.

A method that only enqueues work returns a `StateSpace`. The thread that completes the future also sends the response,
because waking the connection's own thread would add a tenth to a command's latency.
"""

from concurrent.futures import Future
from contextvars import ContextVar
from typing import Any, Final


class Caller:
    """The client of an RPC. By default it stays connected and the thread that runs the method responds."""

    def is_connected(self) -> bool:
        """Return True if the caller is still waiting for the response. Thread-safe."""
        return True

    def send_when_done(self, future: Future[Any]) -> None:
        """Register the future that the RPC method will return. Call this before the future can complete."""


# the default is stateless
CURRENT_CALLER: Final[ContextVar[Caller]] = ContextVar("caller", default=Caller())  # noqa: B039
"""The caller of the RPC that the current thread is serving."""
