"""Reading from a cluster without waiting for it to recover.

`JobQueue` retries until a leader responds, which suits a program but not a person who wants to know what is wrong.
Here a read goes to the last known leader once. If that fails, all nodes are asked for their status in parallel, and
the read goes to the new leader or, failing that, to the local copy of the most up-to-date node.
"""

import threading
import time
from collections.abc import Callable
from contextlib import suppress
from typing import Any, Final

from glassraft.client.client import JobQueue
from glassraft.errors import NoCluster, NoQuorum
from glassraft.rpc.client import ConnectionFailed
from glassraft.rpc.client_credentials import NodeAddressesAndCredentials
from glassraft.rpc.leader_client import LeaderClient
from glassraft.rpc.leader_search import NO_EFFECT_FAULTS, UNKNOWN_OUTCOME_FAULTS
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.web.models import ClusterStatus, Staleness
from glassraft.web.node_survey import Address, NodeSurveyor, Survey

READ_TIMEOUT_S: Final = 1.5
CHANGE_TIMEOUT_S: Final = 5.0
REFRESH_INTERVAL_S: Final = 1.0
REFRESH_WAIT_S: Final = 0.1
MAX_OUTAGE_AGE_S: Final = 10.0
"""Seconds after which a survey that found no leader is too old to be shown while the next one runs."""

_METHODS_WITH_STALE_PARAMETER: Final = frozenset(
    {"Get", "List", "Stats", "TaskStats", "GetQueue", "GetSchedule", "ListSchedules", "GetBatch", "GetCluster"}
)


class _NodeUnavailable(Exception):
    """A node did not respond, or cannot serve reads at the moment."""


class _OneNodeTransport:
    """A transport that sends each call to one node, once."""

    def __init__(self, client: LeaderClient, address: Address, *, stale: bool) -> None:
        """With `stale`, the node responds from its local copy without confirming that it is the leader."""
        client.known_nodes.add_addresses([list(address)])
        self._connection = client.connection(client.known_nodes.nodes.index(address))
        self._stale = stale
        self.timeout_s = READ_TIMEOUT_S
        self.stale_ms: int | None = None

    def call(
        self, method: str, *params: Any, timeout_s: float | None = None, wait_s: float = 0.0, changes: bool = True
    ) -> Any:
        if method == "GetBulk":  # `JobQueue.get_bulk` has no `stale` parameter, but the RPC does.
            params = (params[0], self._stale)
        elif method in _METHODS_WITH_STALE_PARAMETER:
            params = (*params[:-1], self._stale)
        try:
            response = self._connection.call(method, *params, timeout_s=self.timeout_s, max_duration_s=CHANGE_TIMEOUT_S)
        except ConnectionFailed as failure:
            raise _NodeUnavailable(str(failure)) from failure
        except Fault as fault:
            if fault.name in NO_EFFECT_FAULTS | UNKNOWN_OUTCOME_FAULTS:
                raise _NodeUnavailable(fault.message) from fault
            raise
        self.stale_ms = response.get("stale_ms")
        return response

    def close(self) -> None:
        """Leave the connection open, because it belongs to the `LeaderClient`."""


class ClusterSource:
    """A cluster, accessed with one account's credentials."""

    def __init__(self, cluster: NodeAddressesAndCredentials) -> None:
        self._client = LeaderClient(cluster.addresses, timeout_s=CHANGE_TIMEOUT_S, access=cluster.access)
        self._queue = JobQueue(self._client)
        self._surveyor = NodeSurveyor(cluster)
        self._survey: Survey | None = None
        self._surveyed_at = self._refreshed_at = 0.0

    def read[T](
        self, query: Callable[[JobQueue, bool], T], *, skip_barrier: bool = False
    ) -> tuple[T, Staleness | None]:
        survey = self._get_survey()
        if survey.leader is not None:
            try:
                return self._read_from(survey.leader, query, None, skip_barrier=skip_barrier)
            except _NodeUnavailable as error:
                failed, survey = survey.leader, self._take_survey()
                if survey.leader == failed:
                    survey = self._survey = survey.without_leader(f"The leader cannot serve reads: {error}.")
        problem = survey.status.problem
        if survey.leader is not None:
            try:
                return self._read_from(survey.leader, query, None)
            except _NodeUnavailable as error:
                problem = f"The leader cannot serve reads: {error}."
        for address, name in survey.readable_nodes:
            try:
                return self._read_from(address, query, Staleness(problem, name))
            except _NodeUnavailable:
                continue
        if survey.readable_nodes:  # They have failed since the survey, so it is out of date.
            problem = self._take_survey().status.problem or problem
        raise NoCluster(problem)

    def queue_for_changes(self) -> JobQueue:
        survey = self._take_survey()
        if not survey.has_majority:  # With a majority, an election is in progress and worth waiting for.
            raise NoQuorum(f"{survey.status.problem} Nothing was changed.")
        if survey.leader is not None:
            self._client.known_nodes.add_addresses([list(survey.leader)])
            self._client.known_nodes.leader = self._client.known_nodes.nodes.index(survey.leader)
        return self._queue

    def describe_nodes(self, *, recent: bool = False) -> ClusterStatus:
        if not recent:
            return self._take_survey().status
        self._get_survey()
        self._refresh_survey()
        return self._get_survey().status

    def close(self) -> None:
        self._queue.close()

    def _read_from[T](
        self,
        address: Address,
        query: Callable[[JobQueue, bool], T],
        staleness: Staleness | None,
        *,
        skip_barrier: bool = False,
    ) -> tuple[T, Staleness | None]:
        transport = _OneNodeTransport(self._client, address, stale=skip_barrier or staleness is not None)
        value = query(JobQueue(transport), staleness is not None)
        if staleness is None and transport.stale_ms is not None:
            raise _NodeUnavailable("it is no longer the leader")
        return value, staleness and staleness._replace(age_ms=transport.stale_ms)

    def _get_survey(self) -> Survey:
        """Return the last survey. A leader in it may be trusted however old it is, because each read confirms it."""
        if self._survey is not None and self._survey.leader is None:
            if time.monotonic() - self._surveyed_at > MAX_OUTAGE_AGE_S:
                return self._take_survey()
            self._refresh_survey()
        return self._survey or self._take_survey()

    def _refresh_survey(self) -> None:
        """Start a new survey of the nodes if the last one is old.

        This waits for the result only briefly, because a node that does not respond prolongs the survey.
        """

        def try_survey() -> None:
            with suppress(Fault):  # The next read reports that the secret is no longer valid.
                self._take_survey()

        if time.monotonic() - max(self._surveyed_at, self._refreshed_at) > REFRESH_INTERVAL_S:
            self._refreshed_at = time.monotonic()
            thread = threading.Thread(target=try_survey, name="glassraft-web-survey", daemon=True)
            thread.start()
            thread.join(REFRESH_WAIT_S)

    def _take_survey(self) -> Survey:
        survey = self._survey = self._surveyor.survey()
        self._surveyed_at = time.monotonic()
        return survey
