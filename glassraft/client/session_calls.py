"""Calls under a client's sessions, each with its number, so that trying again never does anything twice (diss. §6.3).

client_session.py counts the numbers; sessions.py is what the nodes keep of them. Next: client.py, who calls.
"""

import threading
import time
from typing import Any, Final

from glassraft.client.session import Session
from glassraft.client.transport import Transport
from glassraft.errors import NoQuorum
from glassraft.rpc.faults import Fault
from glassraft.util.at_fork import begin_in_each_process

_NOTHING: Final = "[]"

SURE_SHARE: Final = 0.9
"""Of a session's time to live: so long its first command is sent again. Later the nodes may have forgotten the session,
and would take that for the beginning of another."""


class SessionClient:
    """One client's, for any number of threads."""

    def __init__(self, calls: Transport, ttl_s: int) -> None:
        """A session that is unused for `ttl_s` is forgotten by the nodes, and begun anew here."""
        self._calls = calls
        self._ttl_s = ttl_s
        begin_in_each_process(self)

    def begin(self) -> None:
        """In each process: two under one session would get each other's answers, and one's jobs never come to be."""
        self._lock = threading.Lock()
        self._submits = Session(self._ttl_s)
        self._local = threading.local()

    def call(self, method: str, *params: Any, wait_s: float = 0.0) -> dict[str, Any]:
        """Call under a session's next number; with a new session where the nodes know the old one no more."""
        deadline = time.monotonic() + self._calls.timeout_s
        while True:
            session = self._session_for(method)
            left_s = deadline - time.monotonic()
            with session.number(left_s) as taken:
                if taken is None:
                    if left_s > 0:
                        continue
                    session.end()  # whoever was interrupted may never give its numbers back
                # Where no time is left, nothing is sent: the call fails, and says why.
                number, low = taken or (0, 0)
                now = time.monotonic()
                until = min(deadline, now + SURE_SHARE * self._ttl_s) if number == 1 else deadline
                timeout_s = max(0.0, until - now)
                try:
                    answer: dict[str, Any] = self._calls.call(
                        method, session.id, number, low, *params, timeout_s=timeout_s, wait_s=wait_s
                    )
                except NoQuorum:
                    if until <= time.monotonic() < deadline:  # nothing was done
                        continue
                    raise
                except Fault as fault:
                    if fault.name == "session_expired" and number > 1:  # it says that this was not run
                        session.end()
                        continue
                    # A refusal is an answer under the session, too. Where it came before anything was logged, the next
                    # number is told so; a session for each refusal would soon be more than there may be.
                    session.has_begun = True
                    raise
                if answer.get("jobs") != _NOTHING:  # a Take that got nothing was not logged
                    session.has_begun = True
                return answer

    def _session_for(self, method: str) -> Session:
        """One for all submissions; for Takes one a thread, as a waiting one would hold the others up."""
        if method == "Take":
            mine: Session | None = getattr(self._local, "takes", None)
            if mine is None or mine.is_over:
                mine = self._local.takes = Session(self._ttl_s)
            return mine
        with self._lock:
            if self._submits.is_over:
                self._submits = Session(self._ttl_s)
            return self._submits
