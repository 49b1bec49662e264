"""All that a search knows of one cluster: its servers, messages and histories by number, and what comes of each.

Next: moves.py, what may happen in a state.
"""

from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace
from typing import Generic, NamedTuple, TypeVar

from glassraft.raft.messages import Message
from glassraft.simulation.exhaustive.history import History, Past, Servers, State
from glassraft.simulation.exhaustive.interning import Ask, Numbers
from glassraft.simulation.exhaustive.message_set import Mail
from glassraft.simulation.exhaustive.server_state import Frozen, Kind
from glassraft.simulation.exhaustive.symmetry import Look, Names
from glassraft.simulation.exhaustive.transitions import Steps
from glassraft.simulation.scenario.commands.cluster import AS_PRINTED
from glassraft.simulation.world.components import REAL, Components


class Bounds(NamedTuple):
    """How large a cluster is searched, and how much may happen in a run."""

    nodes: int = 3
    terms: int = 2
    entries: int = 1
    """Commands of clients; each leader has its empty entry besides."""
    crashes: int = 1
    late: int = 0
    """Messages that come later than others, or twice; only where a search goes by moves."""
    batch: int = AS_PRINTED.batch_entries
    """Entries in a message."""
    midway: bool = True
    """Whether a process may also end in the middle of a move, before its disk has what came of it."""


What = TypeVar("What")


class Next(NamedTuple, Generic[What]):
    """What may happen, the state that it leads to, and the property that breaks, or ""."""

    what: What
    state: State
    broken: str


class Cluster:
    """One cluster of real servers, or of servers with a broken rule."""

    def __init__(
        self,
        bounds: Bounds,
        parts: Components,
        watched: Collection[str],
        ask: Sequence[Ask | None] = (None,) * 4,
    ) -> None:
        """`watched`: the properties that count as broken. `ask`: who numbers things, where others search, too."""
        self.bounds = bounds
        self.members = tuple(range(1, bounds.nodes + 1))
        self.rules_are_kept = parts is REAL
        self.servers: Numbers[Frozen] = Numbers(ask[0])
        self.said: Numbers[Message] = Numbers(ask[1])
        self.pasts: Numbers[Past] = Numbers(ask[2])
        looks: Numbers[Look] = Numbers(ask[3])
        kind = Kind(self.members, parts, replace(AS_PRINTED, batch_entries=bounds.batch))
        self.steps = Steps(kind, self.servers, self.said, watched)
        self.history = History(self.servers, self.pasts, watched, rules_are_kept=self.rules_are_kept)
        self.names = Names(self.servers, self.said, self.pasts, looks)
        self.tables = self.servers, self.said, self.pasts, looks
        """All that has numbers."""
        self._mail = Mail(self.servers, self.said, rules_are_kept=self.rules_are_kept)

    @property
    def first(self) -> State:
        """Nobody has ever started."""
        servers = (self.servers.of(Frozen(id)) for id in self.members)
        return (*servers, self.pasts.of(Past()), 0)

    def hear(self, server: int, past: int, events: Iterable[int]) -> tuple[int, int, str]:
        """One server takes these in, one by one. Who leads for a moment only has led all the same."""
        broken = ""
        for event in events:
            step = self.steps.take(server, event)
            server = step.server
            past, found = self.history.met(past, server if step.was is None else step.was)
            broken = broken or step.broken or found
        return server, past, broken

    def resolve(
        self, what: What, servers: Servers, past: int, mail: int, broken: str, changed: Iterable[int]
    ) -> Next[What]:
        """Compare what has changed, by place, with all that was, and leave out what cannot matter any more."""
        past, found = self.history.settled(past, servers, changed)
        mail = self._mail.left(mail, servers)
        return Next(what, (*servers, past, mail), broken or found)
