"""The caller of the RPC that the current thread is serving.

Long polls use it to notice that their client has disconnected or was evicted. The server checks its credentials.
"""

from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext
from contextvars import ContextVar
from typing import Final


class Caller:
    """The client whose RPC is being served. This base class always reports it as connected."""

    def is_connected(self) -> bool:
        """Return True if the caller is still waiting for the response. Thread-safe."""
        return True

    def long_poll(self, end_early: Callable[[], None]) -> AbstractContextManager[None]:
        """Return a context in which the call only waits, so that a full server may evict the caller.

        The server then calls `end_early` from another thread. That function must not block.
        """
        return nullcontext()

    def raise_if_evicted(self) -> None:
        """Raise the fault `busy` if the long poll was ended early. Call this only if it had no result and no effect.

        After an empty response, the caller would return at once and evict another.
        """


# the default is stateless
CURRENT_CALLER: Final[ContextVar[Caller]] = ContextVar("caller", default=Caller())  # noqa: B039
"""The caller of the RPC that the current thread is serving."""
