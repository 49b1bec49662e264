"""A client that finds the cluster's leader, follows redirects and retries until it gets a response.

This module does the I/O and leader_search.py makes the decisions. The caller is responsible for the client
sessions that make retries idempotent.
"""

import contextlib
import math
import random
import threading
import time
import weakref
from collections.abc import Sequence
from contextvars import ContextVar
from functools import partial
from typing import Any

from glassraft.errors import ConfigError, GlassraftError
from glassraft.rpc.client import Connection, ConnectionFailed, KeepWaitingPolicy, call_once
from glassraft.rpc.client_credentials import NO_CREDENTIALS, ClientCredentials
from glassraft.rpc.leader_search import KnownNodes, LeaderSearch
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.util.at_fork import init_now_and_after_fork
from glassraft.util.thread_local import ThreadLocalValue

ATTEMPT_TIMEOUT_S = 2.5
"""Seconds without progress before a call to one node is abandoned. This is shorter than it takes to forget a paused
leader, and many times longer than a busy leader needs. It doubles for each retry of a leader that is only slow.
"""

MIN_ATTEMPT_TIMEOUT_S = 0.25
"""Minimum seconds for a call to one node, even past the deadline. Aborting it would leave its outcome unknown."""

CONNECT_TIMEOUT_S = 1.0
LIVENESS_CHECK_TIMEOUT_S = 0.75
"""Seconds to wait when checking if a silent node is up, before reporting a failure. A busy node is not down."""

CHECK_FOR_NEW_LEADER_AFTER_S = 0.7
"""Seconds without a response after which the client asks the other nodes whether a new leader has been elected."""

LEADER_CHECK_INTERVAL_S = 0.1
LEADER_CHECK_TIMEOUT_S = 0.25

MEMBER_REFRESH_INTERVAL_S = 10.0
"""Seconds between an active client's requests for the current member list."""

WAIT_INDEX_BY_LONG_POLL = {"Take": 7, "Wait": 1}
"""Position of the milliseconds to wait among the parameters of each long poll."""

timeout_cap_s_var = ContextVar("timeout cap", default=math.inf)
"""A limit on the timeout of the calls in this context until one succeeds. `AsyncJobQueue` sets it."""


class LeaderClient:
    """A thread-safe RPC client for a cluster's leader. Threads have separate connections but share the leader hint."""

    def __init__(
        self,
        nodes: Sequence[tuple[str, int]],
        *,
        timeout_s: float = 15.0,
        try_timeout_s: float = ATTEMPT_TIMEOUT_S,
        access: ClientCredentials = NO_CREDENTIALS,
    ) -> None:
        """Set `timeout_s` as the default time limit of a call. Raises `ConfigError` if `nodes` is empty."""
        if not nodes:
            raise ConfigError("a client needs the address of at least one node")
        self.known_nodes = KnownNodes(nodes)
        self.access = access
        self.timeout_s = timeout_s
        self.try_timeout_s = try_timeout_s
        self._refresh_members_at = time.monotonic() + MEMBER_REFRESH_INTERVAL_S
        self._close_count = 0
        init_now_and_after_fork(self)

    def init_fork_unsafe_state(self) -> None:
        """Create the locks and the connection table, also after a fork, which invalidates both."""
        self.known_nodes.init_fork_unsafe_state()
        self._rng = random.Random()
        self._own_connections: ThreadLocalValue[_PerThreadConnections] = ThreadLocalValue()
        self._all_connections: weakref.WeakSet[_PerThreadConnections] = weakref.WeakSet()
        self._lock = threading.Lock()

    def call(
        self, method: str, *params: Any, timeout_s: float | None = None, wait_s: float = 0.0, changes: bool = True
    ) -> Any:
        """Call a method on the leader, retrying on other nodes as needed, and return its result.

        `wait_s` is how long the method may block on the server. A call that changes state must be idempotent.

        Raises the leader's `Fault`. If no result arrives within `timeout_s`, raises `OutcomeUnknown` if the call
        may have taken effect, and otherwise `NoQuorum` or `NoCluster`.
        """
        limit_s = min(self.timeout_s if timeout_s is None else timeout_s, timeout_cap_s_var.get())
        close_count = self._close_count
        started_at = time.monotonic()
        deadline = started_at + limit_s + wait_s
        search = LeaderSearch(
            self.known_nodes, method, is_write=changes, now=started_at, deadline=deadline, rng=self._rng
        )
        timeouts_of_slow_leaders_s: dict[int, float] = {}
        while not search.should_give_up(now := time.monotonic()):
            if self._close_count != close_count:
                raise search.make_error("the client was closed")
            node = search.next_node(now)
            if node is None:
                if method == "Wait" and wait_s:
                    search.raise_if_busy(now)  # Its caller backs off for longer, which leaves the node to other calls.
                time.sleep(search.start_next_round(now))
                continue
            block_s = wait_s
            if method in WAIT_INDEX_BY_LONG_POLL and wait_s and search.is_retrying:
                block_s = max(0.0, started_at + wait_s - now)  # A whole poll may no longer fit before the deadline.
                params = _replace_wait(method, params, block_s)
            remaining_s = search.deadline - now
            try_timeout_s = timeouts_of_slow_leaders_s.get(node, self.try_timeout_s)
            attempt_timeout_s = min(max(remaining_s, MIN_ATTEMPT_TIMEOUT_S), try_timeout_s + wait_s)
            try:
                delay_s = CHECK_FOR_NEW_LEADER_AFTER_S + block_s
                silence = KeepWaitingPolicy(delay_s, LEADER_CHECK_INTERVAL_S, partial(self._is_still_leader, node))
                value = self.connection(node).call(
                    method, *params, timeout_s=attempt_timeout_s, max_duration_s=remaining_s, silence=silence
                )
            except ConnectionFailed as failure:
                failed_at, sent, timed_out = time.monotonic(), failure.sent, failure.timed_out
                has_attempt_expired = sent and timed_out and now + attempt_timeout_s <= failed_at < search.deadline
                if has_attempt_expired and self._is_slow_leader(node):
                    timeouts_of_slow_leaders_s[node] = 2 * try_timeout_s
                    search.on_slow_leader(node, str(failure))
                else:
                    search.on_no_response(
                        node, failed_at, str(failure), sent=sent, timed_out=timed_out, is_refused=failure.is_refused
                    )
            except Fault as fault:
                if self._may_be_wrong_node(node, fault):
                    self.connection(node).close()  # The next connection resolves the name again.
                search.on_fault(node, time.monotonic(), _add_node_upgrade_hint(fault, method))
            else:
                search.on_success(node)
                timeout_cap_s_var.set(math.inf)
                if time.monotonic() >= self._refresh_members_at:
                    self.refresh_members(node)
                return value
        raise search.diagnose_failure(self._is_node_responding)

    def _may_be_wrong_node(self, node: int, fault: Fault) -> bool:
        """Return True if a fault suggests that a node's name resolved to an old address, which another node now has."""
        redirects_to_itself = fault.name == "not_leader" and self.known_nodes.find_hinted_leader(fault) == node
        return redirects_to_itself or fault.name == "unauthorised"

    def _is_slow_leader(self, node: int) -> bool:
        """Return True if a node on which a call has timed out is running, and is still the leader."""
        if not self._is_still_leader(node):
            return False
        try:
            reply = self.connection(node).call("Ping", timeout_s=LEADER_CHECK_TIMEOUT_S)
        except GlassraftError:
            return False
        return bool(reply.get("role") == "leader")

    def _is_still_leader(self, silent_node: int) -> bool:
        """Ping the other nodes, and return False if one of them is the leader of the highest term that they report."""
        highest_term, has_leader = 0, False
        for node in range(len(self.known_nodes.nodes)):
            if node == silent_node:
                continue
            with contextlib.suppress(GlassraftError):
                reply = self.connection(node).call("Ping", timeout_s=LEADER_CHECK_TIMEOUT_S)
                if reply.get("leader_id") == 0:
                    continue  # Without PreVote, a partitioned node has the highest term.
                term, is_leader = reply.get("term", 0), reply.get("role") == "leader"
                has_leader = is_leader if term > highest_term else has_leader or (is_leader and term == highest_term)
                highest_term = max(highest_term, term)
        return not has_leader

    def refresh_members(self, node: int = 0) -> None:
        """Fetch the current member list from a node, since all initially known nodes may eventually be replaced."""
        self._refresh_members_at = time.monotonic() + MEMBER_REFRESH_INTERVAL_S
        with contextlib.suppress(GlassraftError):
            self.known_nodes.add_addresses(
                self.connection(node).call("Ping", timeout_s=LIVENESS_CHECK_TIMEOUT_S).get("nodes")
            )

    def _is_node_responding(self, node: int) -> bool:
        address = self.known_nodes.nodes[node]
        try:
            call_once(address, "system.methodHelp", "Ping", timeout_s=LIVENESS_CHECK_TIMEOUT_S, access=self.access)
        except ConnectionFailed:
            return False
        except Fault:
            pass  # a fault also shows that the node is up
        return True

    def connection(self, node: int) -> Connection:
        """Return the calling thread's connection to the node with the given index."""
        connections = self._own_connections.get()
        if connections is None:
            connections = _PerThreadConnections(self.known_nodes.nodes, self.access)
            self._own_connections.set(connections)
            with self._lock:
                self._all_connections.add(connections)
        return connections.get(node)

    def close(self) -> None:
        """Close the connections of all threads and abort the calls in progress. Later calls reconnect."""
        with self._lock:
            self._close_count += 1
            all_connections = list(self._all_connections)
        for connections in all_connections:
            connections.close()


def _replace_wait(method: str, params: tuple[Any, ...], wait_s: float) -> tuple[Any, ...]:
    """Return the parameters of a long poll with another wait.

    A Take's wait is not part of the logged command, so the session still recognises the retry.
    """
    index = WAIT_INDEX_BY_LONG_POLL[method]
    return (*params[:index], round(1000 * wait_s), *params[index + 1 :])


def _add_node_upgrade_hint(fault: Fault, method: str) -> Fault:
    """Reword an `unknown_method` fault as advice to upgrade.

    That fault means that the node is older than the client.
    """
    if fault.name != "unknown_method":
        return fault
    message = f"the cluster does not support {method}: upgrade all nodes to a newer Glassraft version"
    return Fault.named(fault.name, message)


class _PerThreadConnections:
    """One thread's connections to the nodes. They are closed when the thread exits."""

    def __init__(self, nodes: Sequence[tuple[str, int]], access: ClientCredentials) -> None:
        self._nodes, self._access = nodes, access
        self._by_node: dict[int, Connection] = {}

    def get(self, node: int) -> Connection:
        if node not in self._by_node:
            host, port = self._nodes[node]
            self._by_node[node] = Connection(host, port, connect_timeout_s=CONNECT_TIMEOUT_S, access=self._access)
        return self._by_node[node]

    def close(self) -> None:
        for connection in list(self._by_node.values()):
            connection.close()

    __del__ = close
