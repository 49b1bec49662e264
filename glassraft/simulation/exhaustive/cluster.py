"""The model of a cluster: search bounds, intern tables and the operations that compute successor states."""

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
    """Limits on the size of the cluster and on the number of events in a model-checked run."""

    nodes: int = 3
    terms: int = 2
    entries: int = 1
    """Maximum number of client commands in a run, not counting the no-op entries of leaders."""
    crashes: int = 1
    late: int = 0
    """Maximum number of delayed or duplicated messages. Applies only to a search by moves."""
    batch: int = AS_PRINTED.batch_entries
    """Maximum number of entries per AppendEntries message."""
    midway: bool = True
    """Whether a server may also crash in the middle of a move, before it has persisted its changes."""


What = TypeVar("What")


class Next(NamedTuple, Generic[What]):
    """An action, the cluster state that it leads to, and the name of the property that it violates, or ""."""

    what: What
    state: State
    broken: str


class Cluster:
    """The model checker's view of a cluster of correct servers or of mutants."""

    def __init__(
        self,
        bounds: Bounds,
        parts: Components,
        watched: Collection[str],
        ask: Sequence[Ask | None] = (None,) * 4,
    ) -> None:
        """Create the intern tables and caches.

        Only violations of `checked_properties` are reported. In a parallel search, `remote_tables` connects each
        of the four intern tables to the coordinator process.
        """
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
        """All intern tables, in the order by which shard processes refer to them."""
        self._mail = Mail(self.servers, self.said, rules_are_kept=self.rules_are_kept)

    @property
    def first(self) -> State:
        """The cluster state in which every server is a follower in term 0 with an empty log."""
        servers = (self.servers.of(Frozen(id)) for id in self.members)
        return (*servers, self.pasts.of(Past()), 0)

    def hear(self, server: int, past: int, events: Iterable[int]) -> tuple[int, int, str]:
        """Apply events to one server, and return the new server ID, the new history ID and any violation.

        The history is updated after each event, so even a momentary leader is recorded.
        """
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
        """Check the servers at the `changed` positions, prune obsolete messages and return the successor."""
        past, found = self.history.settled(past, servers, changed)
        mail = self._mail.left(mail, servers)
        return Next(what, (*servers, past, mail), broken or found)
