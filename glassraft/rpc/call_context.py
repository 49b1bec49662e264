"""Who made the call that a thread runs: whether they still wait, and how an answer that comes later reaches them.

A method that only brings what others complete returns a `Future` instead of a value. Its caller is answered by the
thread that completes it: to wake the connection's own first costs a command a tenth of its time.
Next: connection.py, a client's caller; embedded/transport.py, one in this process.
"""

from concurrent.futures import Future
from contextvars import ContextVar
from typing import Any, Final


class Caller:
    """One that stays, and waits for its method's thread."""

    def is_there(self) -> bool:
        """Whether somebody still waits for the answer. Any thread may ask."""
        return True

    def send_when_done(self, answer: Future[Any]) -> None:
        """The method is going to return this future; called before anybody may complete it."""


CALLER: Final[ContextVar[Caller]] = ContextVar("caller", default=Caller())  # noqa: B039 - it has no state
"""This thread's."""
