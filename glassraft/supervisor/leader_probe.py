"""Finding the leader and counting the responsive nodes, once or continuously.

All nodes receive a Ping, which is nearly free to serve, and share one short deadline. Paused nodes
therefore add little delay.
"""

import contextlib
import threading
import time
from collections.abc import Callable, Collection, Mapping, Set
from dataclasses import dataclass, replace
from typing import Any

from glassraft.auth.credentials import own_access
from glassraft.config import Config
from glassraft.errors import GlassraftError
from glassraft.rpc.client import Connection, call_once
from glassraft.util import host_port

ASK_TIMEOUT_S = 0.5
"""Seconds to wait for a node's status, which is many times what a busy node needs."""

ASK_INTERVAL_S = 0.1
LEARN_INTERVAL_S = 1.0
"""Seconds between requests for the leader's list of voters, which changes only when an operator acts."""


@dataclass(frozen=True, slots=True)
class Leader:
    """The ID and term of a node that reports being the leader."""

    id: int
    term: int


@dataclass(frozen=True, slots=True)
class Picture:
    """The result of polling the voters: the leader with the highest term, the number that responded, and their total.

    A leader may have lost its majority without knowing it, so `leader` alone does not imply availability.
    """

    leader: Leader | None
    answering: int
    voters: int

    @property
    def majority(self) -> int:
        """Number of voters required to commit an entry."""
        return self.voters // 2 + 1


def ask_state(config: Config, node_id: int, timeout_s: float = ASK_TIMEOUT_S) -> dict[str, Any]:
    """Return a node's response to the State RPC, using a new connection.

    Args:
        config: The cluster's configuration.
        node_id: The node to query.
        timeout_s: Seconds to wait for the response.

    Raises:
        ConfigError: The node is not configured, or the credentials cannot be loaded.
        GlassraftError: The node did not respond or rejected the request.
    """
    node = config.node(node_id)
    place, access = (node.host, node.port), own_access(config)
    state: dict[str, Any] = call_once(place, "State", 0, timeout_s=timeout_s, access=access)
    return state


def find_leader(config: Config) -> Leader | None:
    """Poll the nodes once and return the leader with the highest term, or None if no leader responds.

    Raises:
        ConfigError: The credentials cannot be loaded.
    """
    with contextlib.closing(_Voters(config)) as voters:
        return _ask(voters.connections.values()).leader


def wait_for_leader(config: Config, timeout_s: float, *, other_than: int = 0, after_term: int = 0) -> Leader:
    """Wait until a node reports being the leader, and return its ID and term.

    Args:
        config: The cluster's configuration.
        timeout_s: Seconds to wait.
        other_than: ID of a node to ignore, such as one that was just killed or paused.
        after_term: Only a leader of a higher term counts.

    Raises:
        ConfigError: The credentials cannot be loaded.
        GlassraftError: The timeout expired first.
    """
    deadline = time.monotonic() + timeout_s
    with contextlib.closing(_Voters(config)) as voters:
        while True:
            leader = _ask(voters.connections.values()).leader
            if leader is not None and leader.id != other_than and leader.term > after_term:
                return leader
            if time.monotonic() > deadline:
                raise GlassraftError(f"no leader within {timeout_s:g} s")
            time.sleep(ASK_INTERVAL_S / 2)


class LeaderWatch:
    """A background thread that polls the voters and reports changes of leader.

    A leader counts only while a majority of the voters respond. The thread polls the configured nodes until a
    leader reports a different set of voters. Both callbacks run on that thread.

    Args:
        config: The cluster's configuration.
        on_change: Called with the poll result when a new leader appears, or when there is none.
        on_trouble: Called once with the message of each new health warning from the leader.
        patience_s: Seconds without a leader before that is reported, so that a normal failover is reported as one
            change. The default is two election timeouts.
    """

    def __init__(
        self,
        config: Config,
        on_change: Callable[[Picture], None],
        on_trouble: Callable[[str], None] = lambda text: None,
        *,
        patience_s: float | None = None,
    ) -> None:
        self._config = config
        self._on_change = on_change
        self._on_trouble = on_trouble
        self._patience_s = 2 * config.timings.election_timeout_s[1] if patience_s is None else patience_s
        self._ended = threading.Event()
        self._thread = threading.Thread(target=self._run, name="leader-watch", daemon=True)
        self._thread.start()

    def close(self) -> None:
        """Stop the polling thread and wait for it. No callback runs after this returns."""
        self._ended.set()
        self._thread.join()

    def _run(self) -> None:
        told: Leader | None = None
        seen_at = time.monotonic()
        warned_of: Set[str] = frozenset()
        with contextlib.closing(_Voters(self._config)) as voters:
            while not self._ended.wait(ASK_INTERVAL_S):
                picture = _ask(voters.connections.values())
                leads = picture.leader if picture.answering >= picture.majority else None
                if leads is not None:
                    seen_at = time.monotonic()
                    voters.learn(leads.id)
                    for about in voters.troubles.keys() - warned_of:
                        self._on_trouble(voters.troubles[about])
                    warned_of = voters.troubles.keys()
                elif time.monotonic() - seen_at < self._patience_s:
                    continue
                if leads != told and not self._ended.is_set():
                    told = leads
                    self._on_change(replace(picture, leader=leads))


class _Voters:
    """Connections to all voters, keyed by node ID."""

    def __init__(self, config: Config) -> None:
        self._access = own_access(config)
        self.connections = {node.id: self._connection(node.host, node.port) for node in config.nodes}
        self.troubles: Mapping[str, str] = {}
        """The leader's health warnings, keyed by topic."""
        self._learnt_at = float("-inf")

    def learn(self, leader: int) -> None:
        """Update the voter connections and health warnings from the leader, at most once per refresh interval."""
        if time.monotonic() - self._learnt_at < LEARN_INTERVAL_S:
            return
        self._learnt_at = time.monotonic()
        try:
            state = self.connections[leader].call("State", 0, timeout_s=ASK_TIMEOUT_S)
        except GlassraftError:
            return  # retried at the next refresh
        self.troubles = state["troubles"]
        for id in state["members"]:
            if id not in self.connections:
                self.connections[id] = self._connection(*host_port.from_text(state["addresses"][str(id)]))
        for gone in self.connections.keys() - set(state["members"]):
            self.connections.pop(gone).close()

    def close(self) -> None:
        for connection in self.connections.values():
            connection.close()

    def _connection(self, host: str, port: int) -> Connection:
        return Connection(host, port, connect_timeout_s=ASK_TIMEOUT_S, access=self._access)


def _ask(connections: Collection[Connection]) -> Picture:
    """Ping all voters, then collect their replies until a shared deadline."""
    asked = []
    for connection in connections:
        with contextlib.suppress(GlassraftError):
            connection.connect()
            connection.send("Ping", ())
            asked.append(connection)
    deadline = time.monotonic() + ASK_TIMEOUT_S
    answers: list[dict[str, Any]] = []
    for connection in asked:
        try:
            answers.append(connection.receive(max(deadline - time.monotonic(), 0.001)))
        except GlassraftError:
            connection.close()  # a late reply must not be mistaken for the next one
    leaders = [Leader(answer["id"], answer["term"]) for answer in answers if answer["role"] == "leader"]
    newest = max(leaders, key=lambda leader: leader.term, default=None)
    return Picture(newest, len(answers), len(connections))
