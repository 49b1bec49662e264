"""The model of a cluster: search bounds, intern tables and the operations that compute successor states."""

from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace
from typing import Generic, NamedTuple, TypeVar

from glassraft.raft.messages import Message
from glassraft.simulation.exhaustive.history import ModelState, RunHistory, SafetyChecker, ServerStateIds
from glassraft.simulation.exhaustive.interning import InternTable, RemoteInternTable
from glassraft.simulation.exhaustive.message_set import MessagePruner
from glassraft.simulation.exhaustive.server_state import FrozenServer, ServerConfig
from glassraft.simulation.exhaustive.symmetry import ServerSignature, SymmetryReducer
from glassraft.simulation.exhaustive.transitions import TransitionCache
from glassraft.simulation.scenario.commands.cluster import BASIC_RAFT_SETTINGS
from glassraft.simulation.world.components import REAL_COMPONENTS, Components


class SearchBounds(NamedTuple):
    """Limits on the size of the cluster and on the number of events in a model-checked run."""

    nodes: int = 3
    terms: int = 2
    entries: int = 1
    """Maximum number of client commands in a run, not counting the no-op entries of leaders."""
    crashes: int = 1
    late_messages: int = 0
    """Maximum number of delayed or duplicated messages. Applies only to a search by moves."""
    batch_entries: int = BASIC_RAFT_SETTINGS.batch_entries
    """Maximum number of entries per AppendEntries message."""
    crash_mid_move: bool = True
    """Whether a server may also crash in the middle of a move, before it has persisted its changes."""


ActionT = TypeVar("ActionT")


class Successor(NamedTuple, Generic[ActionT]):
    """An action, the cluster state that it leads to, and the name of the property that it violates, or ""."""

    action: ActionT
    state: ModelState
    violation: str


class ClusterModel:
    """The model checker's view of a cluster of correct servers or of mutants."""

    def __init__(
        self,
        bounds: SearchBounds,
        components: Components,
        checked_properties: Collection[str],
        remote_tables: Sequence[RemoteInternTable | None] = (None,) * 4,
    ) -> None:
        """Create the intern tables and caches.

        Only violations of `checked_properties` are reported. In a parallel search, `remote_tables` connects each
        of the four intern tables to the coordinator process.
        """
        self.bounds = bounds
        self.members = tuple(range(1, bounds.nodes + 1))
        self.is_unmutated = components is REAL_COMPONENTS
        self.servers: InternTable[FrozenServer] = InternTable(remote_tables[0])
        self.messages: InternTable[Message] = InternTable(remote_tables[1])
        self.histories: InternTable[RunHistory] = InternTable(remote_tables[2])
        signatures: InternTable[ServerSignature] = InternTable(remote_tables[3])
        config = ServerConfig(
            self.members, components, replace(BASIC_RAFT_SETTINGS, batch_entries=bounds.batch_entries)
        )
        self.transitions = TransitionCache(config, self.servers, self.messages, checked_properties)
        self.checker = SafetyChecker(self.servers, self.histories, checked_properties, is_unmutated=self.is_unmutated)
        self.symmetry = SymmetryReducer(self.servers, self.messages, self.histories, signatures)
        self.intern_tables = self.servers, self.messages, self.histories, signatures
        """All intern tables, in the order by which shard processes refer to them."""
        self._pruner = MessagePruner(self.servers, self.messages, is_unmutated=self.is_unmutated)

    @property
    def initial_state(self) -> ModelState:
        """The cluster state in which every server is a follower in term 0 with an empty log."""
        servers = (self.servers.intern(FrozenServer(id)) for id in self.members)
        return (*servers, self.histories.intern(RunHistory()), 0)

    def apply_events(self, server: int, history: int, events: Iterable[int]) -> tuple[int, int, str]:
        """Apply events to one server, and return the new server ID, the new history ID and any violation.

        The history is updated after each event, so even a momentary leader is recorded.
        """
        violation = ""
        for event in events:
            transition = self.transitions.apply(server, event)
            server = transition.server
            history, new_violation = self.checker.check_server(
                history, server if transition.server_before_crash is None else transition.server_before_crash
            )
            violation = violation or transition.violation or new_violation
        return server, history, violation

    def make_successor(
        self,
        action: ActionT,
        servers: ServerStateIds,
        history: int,
        in_flight: int,
        violation: str,
        changed: Iterable[int],
    ) -> Successor[ActionT]:
        """Check the servers at the `changed` positions, prune obsolete messages and return the successor."""
        history, new_violation = self.checker.check_cluster(history, servers, changed)
        in_flight = self._pruner.prune(in_flight, servers)
        return Successor(action, (*servers, history, in_flight), violation or new_violation)
