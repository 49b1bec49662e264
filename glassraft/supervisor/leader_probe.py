"""Who leads, and how many answer: asks the nodes themselves, once or again and again.

All nodes are asked at the same time and waited for together, briefly, so that paused or vanished
ones delay the picture by no more than that. Ping is asked for, which costs a node nearly nothing.
Next: rpc/client.py, the calls.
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
"""How long a node may take to say how it is: many times what a busy one needs."""

ASK_INTERVAL_S = 0.1
LEARN_INTERVAL_S = 1.0
"""How often a leader is asked who votes: that changes by an operator's hand."""


@dataclass(frozen=True, slots=True)
class Leader:
    """A node that says of itself that it leads, and its term."""

    id: int
    term: int


@dataclass(frozen=True, slots=True)
class Picture:
    """What the voters said: the leader of the highest term, how many answered, and how many there are.

    One that leads may have lost its majority and not know; `leader` alone promises nothing.
    """

    leader: Leader | None
    answering: int
    voters: int

    @property
    def majority(self) -> int:
        """How many must answer for anything to be committed."""
        return self.voters // 2 + 1


def ask_state(config: Config, node_id: int, timeout_s: float = ASK_TIMEOUT_S) -> dict[str, Any]:
    """One node's State, over a connection of its own. Raises GlassraftError where it does not answer."""
    node = config.node(node_id)
    place, access = (node.host, node.port), own_access(config)
    state: dict[str, Any] = call_once(place, "State", 0, timeout_s=timeout_s, access=access)
    return state


def find_leader(config: Config) -> Leader | None:
    """The leader of the highest term among the nodes that answer now."""
    with contextlib.closing(_Voters(config)) as voters:
        return _ask(voters.connections.values()).leader


def wait_for_leader(config: Config, timeout_s: float, *, other_than: int = 0, after_term: int = 0) -> Leader:
    """Wait until a node leads in a term above `after_term`. GlassraftError where that takes longer.

    `other_than` is a node that does not count, because it was just killed or paused.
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
    """A thread that asks all the time, and tells of each change: a leader whom a majority can hear, or none.

    Asked are the configured nodes, until a leader says that others vote. `on_trouble` is told once of each thing
    that the leader warns of, when it begins.

    `patience_s` is how long there may be none before that is told: a change of leader is not
    worth two lines. By default it is two election timeouts.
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
        """End the thread; it tells of nothing afterwards."""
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
    """Connections to all who vote, by their ids."""

    def __init__(self, config: Config) -> None:
        self._access = own_access(config)
        self.connections = {node.id: self._connection(node.host, node.port) for node in config.nodes}
        self.troubles: Mapping[str, str] = {}
        """What the leader warns of, by what it is about."""
        self._learnt_at = float("-inf")

    def learn(self, leader: int) -> None:
        """Ask the leader, now and then, who votes, and what is amiss; voters are connected to from then on."""
        if time.monotonic() - self._learnt_at < LEARN_INTERVAL_S:
            return
        self._learnt_at = time.monotonic()
        try:
            state = self.connections[leader].call("State", 0, timeout_s=ASK_TIMEOUT_S)
        except GlassraftError:
            return  # it is asked again
        self.troubles = state["troubles"]
        for id in state["members"]:
            if id not in self.connections:
                self.connections[id] = self._connection(*host_port.from_text(state["addresses"][str(id)]))
        for gone in self.connections.keys() - set(state["members"]):
            self.connections.pop(gone).close()

    def close(self) -> None:
        """End the connections."""
        for connection in self.connections.values():
            connection.close()

    def _connection(self, host: str, port: int) -> Connection:
        return Connection(host, port, connect_timeout_s=ASK_TIMEOUT_S, access=self._access)


def _ask(connections: Collection[Connection]) -> Picture:
    """Ping all voters, then wait for all until one common deadline."""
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
            connection.close()  # a late answer must not be taken for the next one
    leaders = [Leader(answer["id"], answer["term"]) for answer in answers if answer["role"] == "leader"]
    newest = max(leaders, key=lambda leader: leader.term, default=None)
    return Picture(newest, len(answers), len(connections))
