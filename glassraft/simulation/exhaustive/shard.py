"""The search plan, and one shard of the state space. States are assigned to shards by checksum.

A shard stores only the parent of each state. The actions between states are recomputed for a counterexample.
"""

from collections.abc import Callable, Collection, Iterator, Sequence
from struct import Struct
from typing import Any, Final, NamedTuple
from zlib import crc32

from glassraft.simulation.exhaustive import macro_steps, message_steps
from glassraft.simulation.exhaustive.cluster import ClusterModel, SearchBounds, Successor
from glassraft.simulation.exhaustive.history import ALL_PROPERTIES, ModelState
from glassraft.simulation.exhaustive.interning import RemoteInternTable
from glassraft.simulation.mutants.raft import MUTANTS
from glassraft.simulation.world.components import REAL_COMPONENTS

SuccessorFunction = Callable[[ClusterModel, ModelState], Iterator[Successor[Any]]]
"""A function that yields the successors of a state: that of `macro_steps` or of `message_steps`."""

PackedState = bytes
"""A canonical cluster state encoded as a compact byte string."""

PROGRESS_BATCH_SIZE: Final = 500
"""Number of states that a shard expands between progress reports."""


class SearchPlan(NamedTuple):
    """The parameters of a search: its bounds, mutant, step granularity and properties."""

    bounds: SearchBounds
    broken_rule: str = ""
    by_messages: bool = False
    """Whether each step processes a single event instead of a whole move."""
    checked_properties: Collection[str] = ALL_PROPERTIES
    """Names of the properties whose violation ends the search."""

    @property
    def successors(self) -> SuccessorFunction:
        """The successor function for the plan's step granularity."""
        return message_steps.successors if self.by_messages else macro_steps.successors

    def create_model(self, remote_tables: Sequence[RemoteInternTable | None] = (None,) * 4) -> ClusterModel:
        """Create the cluster model for this plan, with the mutant's components if a rule is broken."""
        components = MUTANTS[self.broken_rule].components if self.broken_rule else REAL_COMPONENTS
        return ClusterModel(self.bounds, components, self.checked_properties, remote_tables)


def shard_index(state: PackedState, shard_count: int) -> int:
    """Return the index of the shard that owns a state."""
    return crc32(state) % shard_count


class Violation(NamedTuple):
    """A violated property, and the last state before the action that violates it."""

    property_name: str
    last_state: PackedState


class FrontierExpansion(NamedTuple):
    """The result of expanding one shard's frontier: the successor states, or a violation."""

    successors_by_shard: list[list[tuple[PackedState, PackedState]]]
    """(successor, parent) pairs, grouped by the shard that owns the successor."""
    violation: Violation | None


class Shard:
    """The visited states and the search frontier of one process."""

    def __init__(self, cluster: ClusterModel, successors: SuccessorFunction, shard_count: int) -> None:
        self._cluster = cluster
        self._successors = successors
        self._shard_count = shard_count
        self._id_struct = Struct(f"={cluster.bounds.nodes + 1}I")
        self._parents: dict[PackedState, PackedState] = {}
        """The parent of every visited state in this shard."""
        self._frontier: list[PackedState] = []

    def pack(self, state: ModelState) -> PackedState:
        """Return the compact encoding of the state's canonical form under symmetry."""
        *ids, in_flight = self._cluster.symmetry.canonicalise(state)
        return self._id_struct.pack(*ids) + in_flight.to_bytes((in_flight.bit_length() + 7) // 8, "little")

    def unpack(self, packed: PackedState) -> ModelState:
        """Decode a packed state into its tuple form."""
        in_flight = int.from_bytes(packed[self._id_struct.size :], "little")
        return (*self._id_struct.unpack_from(packed), in_flight)

    def get_parent(self, state: PackedState) -> PackedState | None:
        """Return the state from which `state` was first reached, or None if this shard has not visited it."""
        return self._parents.get(state)

    def set_frontier(self, reached: list[tuple[PackedState, PackedState]]) -> int:
        """Make the unvisited states among the (state, parent) pairs the new frontier, and return their number."""
        self._frontier = []
        for state, parent in reached:
            if state not in self._parents:
                self._parents[state] = parent
                self._frontier.append(state)
        return len(self._frontier)

    def expand_frontier(self, on_progress: Callable[[int], None]) -> FrontierExpansion:
        """Compute the successors of the frontier, periodically passing `on_progress` the number just expanded."""
        reached: list[dict[PackedState, PackedState]] = [{} for _ in range(self._shard_count)]
        for done, parent in enumerate(self._frontier, 1):
            seen = set()
            for _, state, violation in self._successors(self._cluster, self.unpack(parent)):
                if violation:
                    return FrontierExpansion([], Violation(violation, parent))
                if state in seen:
                    continue  # Several actions lead to this state.
                seen.add(state)
                packed = self.pack(state)
                if packed not in self._parents:
                    reached[shard_index(packed, self._shard_count)].setdefault(packed, parent)
            if done % PROGRESS_BATCH_SIZE == 0:
                on_progress(PROGRESS_BATCH_SIZE)
        return FrontierExpansion([list(states.items()) for states in reached], None)
