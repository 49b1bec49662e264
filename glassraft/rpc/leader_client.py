"""A client that finds the cluster's leader, follows redirects and retries until it gets a response.

This module does the I/O and leader_search.py makes the decisions. The caller is responsible for the client
sessions that make retries idempotent.
"""

import contextlib
import random
import threading
import time
import weakref
from collections.abc import Sequence
from functools import partial
from typing import Any

from glassraft.errors import ConfigError, GlassraftError
from glassraft.rpc.client import Connection, ConnectionFailed, Silence, call_once
from glassraft.rpc.client_credentials import OPEN, Access
from glassraft.rpc.faults import Fault
from glassraft.rpc.leader_search import KnownNodes, LeaderSearch
from glassraft.util.at_fork import begin_in_each_process

TRY_TIMEOUT_S = 2.5
"""Seconds that one attempt may make no progress. This is shorter than it takes to forget a paused leader, and
many times longer than a busy leader needs.
"""

LEAST_TRY_S = 0.25
"""Minimum seconds for an attempt, even past the call's deadline. Aborting it would leave its outcome unknown."""

CONNECT_TIMEOUT_S = 1.0
PROBE_TIMEOUT_S = 0.75
"""Timeout for probing a silent node before reporting a failure. A busy node must not be reported as down."""

SILENT_S = 0.7
"""Seconds of silence after which the client asks the other nodes whether a new leader has been elected."""

LOOK_AGAIN_S = 0.1
LOOK_TIMEOUT_S = 0.25

LEARN_EVERY_S = 10.0
"""Seconds between an active client's requests for the current member list."""


class LeaderClient:
    """A thread-safe RPC client for a cluster's leader. Threads have separate connections but share the leader hint."""

    def __init__(
        self,
        nodes: Sequence[tuple[str, int]],
        *,
        timeout_s: float = 15.0,
        try_timeout_s: float = TRY_TIMEOUT_S,
        access: Access = OPEN,
    ) -> None:
        """Set `timeout_s` as the default time limit of a call. Raises `ConfigError` if `nodes` is empty."""
        if not nodes:
            raise ConfigError("a client needs the address of at least one node")
        self.known = KnownNodes(nodes)
        self.access = access
        self.timeout_s = timeout_s
        self.try_timeout_s = try_timeout_s
        self._learn_at = time.monotonic() + LEARN_EVERY_S
        self._closings = 0
        begin_in_each_process(self)

    def begin(self) -> None:
        """Initialise the per-process state. This runs again after a fork, which invalidates locks and connections."""
        self.known.begin()
        self._chance = random.Random()
        self._local = threading.local()
        self._all: weakref.WeakSet[_Connections] = weakref.WeakSet()
        self._lock = threading.Lock()

    def call(
        self,
        method: str,
        *params: Any,
        timeout_s: float | None = None,
        wait_s: float = 0.0,
        changes: bool = True,
    ) -> Any:
        """Call a method on the leader, retrying on other nodes as needed, and return its result.

        `wait_s` is how long the method may block on the server. A call that changes state must be idempotent.

        Raises the leader's `Fault`. If no result arrives within `timeout_s`, raises `OutcomeUnknown` if the call
        may have taken effect, and otherwise `NoQuorum` or `NoCluster`.
        """
        patience_s = self.timeout_s if timeout_s is None else timeout_s
        closings = self._closings
        began = time.monotonic()
        deadline = began + patience_s + wait_s
        search = LeaderSearch(
            self.known, method, changes=changes, now=began, deadline=deadline, chance=self._chance
        )
        while not search.is_over(now := time.monotonic()):
            if self._closings != closings:
                raise search.given_up("its client was closed")
            node = search.next_node(now)
            if node is None:
                time.sleep(search.next_round(now))
                continue
            try_s = min(max(deadline - now, LEAST_TRY_S), self.try_timeout_s + wait_s)
            try:
                silence = Silence(SILENT_S + wait_s, LOOK_AGAIN_S, partial(self._leads_as_before, node))
                value = self.connection(node).call(
                    method, *params, timeout_s=try_s, longest_s=deadline - now, silence=silence
                )
            except ConnectionFailed as failure:
                now, sent, timed_out = time.monotonic(), failure.sent, failure.timed_out
                search.no_answer(
                    node, now, str(failure), sent=sent, timed_out=timed_out, is_refused=failure.is_refused
                )
            except Fault as fault:
                search.refused(node, time.monotonic(), _for_people(fault, method))
            else:
                search.answered(node)
                if time.monotonic() >= self._learn_at:
                    self.learn_members(node)
                return value
        raise search.verdict(self._answers_a_probe)

    def _leads_as_before(self, silent: int) -> bool:
        """Ping the other nodes and return True unless one of them is the leader of the highest reported term."""
        newest, is_led = 0, False
        for node in range(len(self.known.nodes)):
            if node == silent:
                continue
            with contextlib.suppress(GlassraftError):
                answer = self.connection(node).call("Ping", timeout_s=LOOK_TIMEOUT_S)
                term, leads = answer.get("term", 0), answer.get("role") == "leader"
                is_led = leads if term > newest else is_led or (leads and term == newest)
                newest = max(newest, term)
        return not is_led

    def learn_members(self, node: int = 0) -> None:
        """Fetch the current member list from a node, since all initially known nodes may eventually be replaced."""
        self._learn_at = time.monotonic() + LEARN_EVERY_S
        with contextlib.suppress(GlassraftError):
            self.known.learn_of(self.connection(node).call("Ping", timeout_s=PROBE_TIMEOUT_S).get("nodes"))

    def _answers_a_probe(self, node: int) -> bool:
        address = self.known.nodes[node]
        try:
            call_once(address, "system.methodHelp", "Ping", timeout_s=PROBE_TIMEOUT_S, access=self.access)
        except ConnectionFailed:
            return False
        except Fault:
            pass  # a fault also shows that the node is up
        return True

    def connection(self, node: int) -> Connection:
        """Return the calling thread's connection to the node with the given index."""
        mine: _Connections | None = getattr(self._local, "connections", None)
        if mine is None:
            mine = self._local.connections = _Connections(self.known.nodes, self.access)
            with self._lock:
                self._all.add(mine)
        return mine.to(node)

    def close(self) -> None:
        """Close the connections of all threads and abort the calls in progress. Later calls reconnect."""
        with self._lock:
            self._closings += 1
            everyone = list(self._all)
        for connections in everyone:
            connections.close()


def _for_people(fault: Fault, method: str) -> Fault:
    """Reword an `unknown_method` fault as advice to upgrade, since it means that the node is older than the client."""
    if fault.name != "unknown_method":
        return fault
    words = f"the cluster's nodes cannot do this ({method}) until the program of all of them is updated"
    return Fault.named(fault.name, words)


class _Connections:
    """One thread's connections to the nodes. They are closed when the thread exits."""

    def __init__(self, nodes: Sequence[tuple[str, int]], access: Access) -> None:
        self._nodes, self._access = nodes, access
        self._by_node: dict[int, Connection] = {}

    def to(self, node: int) -> Connection:
        if node not in self._by_node:
            host, port = self._nodes[node]
            self._by_node[node] = Connection(
                host, port, connect_timeout_s=CONNECT_TIMEOUT_S, access=self._access
            )
        return self._by_node[node]

    def close(self) -> None:
        for connection in list(self._by_node.values()):
            connection.close()

    __del__ = close
