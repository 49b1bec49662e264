"""The client behind the Submit button, which asks the leader to replicate its job slowly."""

import json
from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import Any, Final

from glassraft.client.session import SESSION_TTL_S, Session
from glassraft.errors import GlassraftError, NoQuorum, OutcomeUnknown
from glassraft.raft.configuration import Address
from glassraft.rpc.client_credentials import NO_CREDENTIALS, ClientCredentials
from glassraft.rpc.leader_client import LIVENESS_CHECK_TIMEOUT_S, LeaderClient
from glassraft.rpc.xmlrpc_faults import Fault

SUBMISSION_TIMEOUT_S: Final = 120.0
"""Seconds for which a submission is retried. They cover several elections, and a user who restarts a majority."""

ATTEMPT_TIMEOUT_S: Final = 6.0
"""Seconds to wait for one leader. This exceeds the leader's own timeout, so the delay never causes a retry."""


class SlowSubmitter:
    """A thread-safe client that submits single jobs with `SubmitSlowly`. Call `close` after use."""

    def __init__(self, addresses: Sequence[Address], access: ClientCredentials = NO_CREDENTIALS) -> None:
        self._client = LeaderClient(
            addresses, timeout_s=SUBMISSION_TIMEOUT_S, try_timeout_s=ATTEMPT_TIMEOUT_S, access=access
        )

    def submit(self, job: Mapping[str, Any]) -> str:
        """Submit a job exactly once and return its ID, or raise `GlassraftError`.

        It is an ordinary submission if no leader responds, or if the leader is too old or may not inject faults.
        """
        session = Session(SESSION_TTL_S)  # In a shared session, later clicks would wait for the first response.
        send = partial(self._send, session, json.dumps(job))
        term = self._find_leader_term()
        if term is None:
            return send("Submit")
        try:
            return send("SubmitSlowly", term)
        except Fault as fault:
            if fault.name not in ("unknown_method", "unauthorised"):
                raise
        return send("Submit")

    def close(self) -> None:
        self._client.close()

    def _send(self, session: Session, job: str, method: str, *params: int) -> str:
        """Send the session's first command. Both methods log the same command, so one can be a retry of the other."""
        # The client's errors count the nodes that it can reach. In a partition, that contradicts the window's count.
        try:
            id: str = self._client.call(method, session.id, 1, 1, job, *params)["job"]
        except OutcomeUnknown as error:
            raise OutcomeUnknown("no leader confirmed it, but it may still take effect") from error
        except NoQuorum as error:
            raise NoQuorum("no leader accepted it") from error
        return id

    def _find_leader_term(self) -> int | None:
        """Return the term of a node that considers itself the leader, and direct the next call to that node."""
        known = self._client.known_nodes
        for node in sorted(range(len(known.nodes)), key=lambda node: node != known.leader):
            with suppress(GlassraftError):
                reply = self._client.connection(node).call("Ping", timeout_s=LIVENESS_CHECK_TIMEOUT_S)
                known.add_addresses(reply.get("nodes"))
                if reply.get("role") == "leader":
                    known.leader = node
                    return int(reply["term"])
        return None
