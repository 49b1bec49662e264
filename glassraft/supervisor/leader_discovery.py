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

from glassraft.auth.credentials import load_user_credentials
from glassraft.config import Config
from glassraft.errors import GlassraftError
from glassraft.rpc.client import Connection, call_once
from glassraft.util import host_port

RPC_TIMEOUT_S = 0.5
"""Seconds to wait for a node's status, which is many times what a busy node needs."""

LEADER_POLL_INTERVAL_S = 0.1
STABLE_LEADER_POLL_INTERVAL_S = 0.5
"""Seconds between two checks of a `LeaderWatch` while there is a leader, which is nearly always."""
CONNECTED_POLL_INTERVAL_S = 0.9
"""Seconds after a poll in which a check sends no Ping, unless a connection has closed, as it does if a node exits."""
VOTER_REFRESH_INTERVAL_S = 1.0
"""Seconds between requests for the leader's list of voters, which changes only in a membership change."""


@dataclass(frozen=True, slots=True)
class Leader:
    """The ID and term of a node that reports being the leader."""

    id: int
    term: int


@dataclass(frozen=True, slots=True)
class VoterPollResult:
    """The result of pinging all voters: the leader with the highest term, and how many of the voters responded.

    A leader may have lost its majority without knowing it, so `leader` alone does not imply availability.
    The nodes in `under_repair` responded, but take no part in Raft, so `answering` does not include them.
    """

    leader: Leader | None
    answering: int
    voters: int
    under_repair: tuple[int, ...] = ()

    @property
    def majority(self) -> int:
        """Number of voters required to commit an entry."""
        return self.voters // 2 + 1


def fetch_node_status(config: Config, node_id: int, timeout_s: float = RPC_TIMEOUT_S) -> dict[str, Any]:
    """Fetch a node's status, such as its role, term and log indexes, over a new connection.

    Args:
        config: The cluster's configuration.
        node_id: The node to query.
        timeout_s: Seconds to wait for the response, and for each of the TCP and TLS handshakes before it.

    Raises:
        ConfigError: The node is not configured, or the credentials cannot be loaded.
        GlassraftError: The node did not respond or rejected the request.
    """
    node = config.node(node_id)
    address, access = (node.host, node.port), load_user_credentials(config)
    state: dict[str, Any] = call_once(address, "State", 0, timeout_s=timeout_s, access=access)
    return state


def find_leader(config: Config) -> Leader | None:
    """Poll the nodes once and return the leader with the highest term, or None if no leader responds.

    Raises:
        ConfigError: The credentials cannot be loaded.
    """
    with contextlib.closing(_VoterConnections(config)) as voters:
        return _poll_voters(voters.connections.values()).leader


def wait_for_leader(
    config: Config,
    timeout_s: float,
    *,
    other_than: int = 0,
    after_term: int = 0,
    check: Callable[[], None] | None = None,
) -> Leader:
    """Wait until a node reports being the leader, and return its ID and term.

    Args:
        config: The cluster's configuration.
        timeout_s: Seconds to wait.
        other_than: ID of a node to ignore, such as one that was just killed or paused.
        after_term: Only a leader of a higher term counts.
        check: Called after each poll that finds no leader. It can end the wait by raising an exception.

    Raises:
        ConfigError: The credentials cannot be loaded.
        GlassraftError: The timeout expired first.
    """
    deadline = time.monotonic() + timeout_s
    with contextlib.closing(_VoterConnections(config)) as voters:
        while True:
            leader = _poll_voters(voters.connections.values()).leader
            if leader is not None and leader.id != other_than and leader.term > after_term:
                return leader
            if check is not None:
                check()
            if time.monotonic() > deadline:
                raise GlassraftError(f"no leader was elected within {timeout_s:g} s")
            time.sleep(LEADER_POLL_INTERVAL_S / 2)


class LeaderWatch:
    """A background thread that polls the voters and reports changes of leader.

    A leader counts only while a majority of the voters respond. The thread polls the configured nodes until a
    leader reports a different set of voters. Both callbacks run on that thread.

    Args:
        config: The cluster's configuration.
        on_change: Called with the poll result when a new leader appears or there is none, and while there is none, when
            a node starts or stops waiting for repair.
        on_trouble: Called once with the message of each new health warning from the leader.
        patience_s: Seconds without a leader before that is reported, so that a normal failover is reported as one
            change. The default is two election timeouts.
    """

    def __init__(
        self,
        config: Config,
        on_change: Callable[[VoterPollResult], None],
        on_trouble: Callable[[str], None] = lambda text: None,
        *,
        patience_s: float | None = None,
    ) -> None:
        self._config = config
        self._on_change = on_change
        self._on_health_warning = on_trouble
        self._leaderless_grace_s = 2 * config.timings.election_timeout_s[1] if patience_s is None else patience_s
        self._stopped = threading.Event()
        self._thread = threading.Thread(target=self._run, name="leader-watch", daemon=True)
        self._thread.start()

    def close(self) -> None:
        """Stop the polling thread and wait for it. No callback runs after this returns."""
        self._stopped.set()
        self._thread.join()

    def _run(self) -> None:
        # A student's Raft may never elect a first leader, which must be reported too.
        reported: tuple[Leader | None, tuple[int, ...]] | None = None if self._config.student_raft else (None, ())
        seen_at = time.monotonic()
        reported_topics: Set[str] = frozenset()
        with contextlib.closing(_VoterConnections(self._config)) as voters:
            leader, polled_at = None, 0.0
            while not self._stopped.wait(LEADER_POLL_INTERVAL_S if leader is None else STABLE_LEADER_POLL_INTERVAL_S):
                is_recent = leader is not None and time.monotonic() - polled_at < CONNECTED_POLL_INTERVAL_S
                if is_recent and not any(each.wait_for_close(0) for each in voters.connections.values()):
                    seen_at = time.monotonic()
                    continue
                poll = _poll_voters(voters.connections.values())
                polled_at = time.monotonic()
                if poll.leader is not None:  # Even without a majority, because the silent nodes may be learners.
                    voters.refresh_from_leader(poll.leader.id)
                leader = poll.leader if poll.answering >= poll.majority else None
                if leader is not None:
                    seen_at = time.monotonic()
                    for topic in voters.health_warnings.keys() - reported_topics:
                        self._on_health_warning(voters.health_warnings[topic])
                    reported_topics = voters.health_warnings.keys()
                elif time.monotonic() - seen_at < self._leaderless_grace_s:
                    continue
                status = leader, poll.under_repair if leader is None else ()
                if status != reported and not self._stopped.is_set():
                    reported = status
                    self._on_change(replace(poll, leader=leader))


class _VoterConnections:
    def __init__(self, config: Config) -> None:
        self._access = load_user_credentials(config)
        self._given_hosts = [node.host for node in config.nodes]
        self.connections = {node.id: self._make_connection(node.host, node.port) for node in config.nodes}
        self.health_warnings: Mapping[str, str] = {}
        """The warnings about the cluster's health that the leader reports, such as low disk space, by topic."""
        self._refreshed_at = float("-inf")

    def refresh_from_leader(self, leader: int) -> None:
        """Update the voter connections and health warnings from the leader, at most once per refresh interval."""
        if time.monotonic() - self._refreshed_at < VOTER_REFRESH_INTERVAL_S:
            return
        self._refreshed_at = time.monotonic()
        try:
            state = self.connections[leader].call("State", 0, timeout_s=RPC_TIMEOUT_S)
        except GlassraftError:
            return  # retried at the next refresh
        self.health_warnings = state["troubles"]
        for id in state["members"]:
            if id not in self.connections:
                host, port = host_port.parse_address(state["addresses"][str(id)])
                if host_port.may_follow(host, self._given_hosts):
                    self.connections[id] = self._make_connection(host, port)
        for removed in self.connections.keys() - set(state["members"]):
            self.connections.pop(removed).close()

    def close(self) -> None:
        for connection in self.connections.values():
            connection.close()

    def _make_connection(self, host: str, port: int) -> Connection:
        return Connection(host, port, connect_timeout_s=RPC_TIMEOUT_S, access=self._access)


def _poll_voters(connections: Collection[Connection]) -> VoterPollResult:
    """Ping all voters, then collect their replies until a shared deadline."""
    pending = []
    for connection in connections:
        with contextlib.suppress(GlassraftError):
            connection.connect()
            connection.send("Ping", ())
            pending.append(connection)
    deadline = time.monotonic() + RPC_TIMEOUT_S
    replies: list[dict[str, Any]] = []
    for connection in pending:
        try:
            replies.append(connection.receive(max(deadline - time.monotonic(), 0.001)))
        except GlassraftError:
            connection.close()  # a late reply must not be mistaken for the next one
    leaders = [Leader(reply["id"], reply["term"]) for reply in replies if reply["role"] == "leader"]
    newest = max(leaders, key=lambda leader: leader.term, default=None)
    under_repair = tuple(sorted(reply["id"] for reply in replies if reply.get("repair", {}).get("stage") == "waiting"))
    return VoterPollResult(newest, len(replies) - len(under_repair), len(connections), under_repair)
