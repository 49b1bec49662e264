"""The parameters of an exhaustive search, and the share of the states that one search process stores.

States are assigned to these shards by checksum. A shard stores only the parent of each state. The actions between
states are recomputed for a counterexample.
"""

from collections.abc import Callable, Collection, Iterator, Sequence
from struct import Struct
from typing import Any, Final, NamedTuple
from zlib import crc32

from glassraft.simulation.exhaustive import successors_per_event, successors_per_rpc_round
from glassraft.simulation.exhaustive.cluster_model import ClusterModel, SearchBounds, SuccessorState
from glassraft.simulation.exhaustive.interning import CrossProcessInternTable
from glassraft.simulation.exhaustive.safety_checks import ALL_CHECKED_PROPERTIES, ClusterState
from glassraft.simulation.mutants.raft import MUTANTS
from glassraft.simulation.world.swappable_node_classes import UNMUTATED_NODE_COMPONENTS

SuccessorFunction = Callable[[ClusterModel, ClusterState], Iterator[SuccessorState[Any]]]
"""A function that yields every possible next action in a cluster state, with the state that it leads to."""

PackedState = bytes
"""A canonical cluster state encoded as a compact byte string."""

STATES_PER_PROGRESS_REPORT: Final = 500


class SearchParameters(NamedTuple):
    """The parameters of an exhaustive search: size limits, deliberate bug, step granularity and properties to check."""

    bounds: SearchBounds
    broken_rule: str = ""
    by_messages: bool = False
    """Whether a search step is a single event, such as one message, instead of a whole request-reply round trip."""
    checked_properties: Collection[str] = ALL_CHECKED_PROPERTIES

    @property
    def successor_function(self) -> SuccessorFunction:
        """The function that yields the next states, in single events or whole round trips (see `by_messages`)."""
        return successors_per_event.successor_states if self.by_messages else successors_per_rpc_round.successor_states

    def create_cluster_model(
        self, remote_tables: Sequence[CrossProcessInternTable | None] = (None,) * 4
    ) -> ClusterModel:
        """Create the model of the cluster to search, with the deliberate bug that `broken_rule` names, if any."""
        components = MUTANTS[self.broken_rule].components if self.broken_rule else UNMUTATED_NODE_COMPONENTS
        return ClusterModel(self.bounds, components, self.checked_properties, remote_tables)


def shard_index_for_state(state: PackedState, shard_count: int) -> int:
    """Return the index of the search process that stores a cluster state, chosen by the state's checksum."""
    return crc32(state) % shard_count


class Violation(NamedTuple):
    """A violated property, and the last state before the action that violates it."""

    property_name: str
    last_state: PackedState


class FrontierExpansion(NamedTuple):
    """The result of one breadth-first step in one search process: the successor states, or a violation."""

    successors_by_shard: list[list[tuple[PackedState, PackedState]]]
    """The (successor, parent) state pairs, grouped by the search process that stores the successor."""
    violation: Violation | None
    unknown_attributes: Collection[str] = ()


class StateSpaceShard:
    """The visited states and the search frontier of one process."""

    def __init__(self, cluster: ClusterModel, successors: SuccessorFunction, shard_count: int) -> None:
        self._cluster = cluster
        self._successors = successors
        self._shard_count = shard_count
        self._id_struct = Struct(f"={cluster.bounds.nodes + 1}I")
        self._parents: dict[PackedState, PackedState] = {}
        """For each state that this process has visited, the state from which it was first reached."""
        self._frontier: list[PackedState] = []

    def pack_state(self, state: ClusterState) -> PackedState:
        """Encode a cluster state as bytes, which are equal for states that differ only in server IDs."""
        *ids, in_flight = self._cluster.symmetry.canonicalise(state)
        return self._id_struct.pack(*ids) + in_flight.to_bytes((in_flight.bit_length() + 7) // 8, "little")

    def unpack_state(self, packed: PackedState) -> ClusterState:
        in_flight = int.from_bytes(packed[self._id_struct.size :], "little")
        return (*self._id_struct.unpack_from(packed), in_flight)

    def get_parent_state(self, state: PackedState) -> PackedState | None:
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
        """Compute the successors of all frontier states, periodically reporting progress to `on_progress`."""
        reached: list[dict[PackedState, PackedState]] = [{} for _ in range(self._shard_count)]
        transitions = self._cluster.transitions
        for done, parent in enumerate(self._frontier, 1):
            seen = set()
            for _, state, violation in self._successors(self._cluster, self.unpack_state(parent)):
                if violation:
                    return FrontierExpansion([], Violation(violation, parent), transitions.unknown_attributes)
                if state in seen:
                    continue  # Several actions lead to this state.
                seen.add(state)
                packed = self.pack_state(state)
                if packed not in self._parents:
                    reached[shard_index_for_state(packed, self._shard_count)].setdefault(packed, parent)
            if done % STATES_PER_PROGRESS_REPORT == 0:
                on_progress(STATES_PER_PROGRESS_REPORT)
        return FrontierExpansion([list(states.items()) for states in reached], None, transitions.unknown_attributes)
