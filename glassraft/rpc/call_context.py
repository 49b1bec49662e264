"""The caller of the RPC that the current thread is serving.

Long polls use it to notice that their client has disconnected, and the server uses it to check credentials.
"""

from contextvars import ContextVar
from typing import Final


class Caller:
    """The client whose RPC is being served. This base class always reports it as connected."""

    def is_connected(self) -> bool:
        """Return True if the caller is still waiting for the response. Thread-safe."""
        return True


# the default is stateless
CURRENT_CALLER: Final[ContextVar[Caller]] = ContextVar("caller", default=Caller())  # noqa: B039
"""The caller of the RPC that the current thread is serving."""
