"""The search plan, and one shard of the state space. States are assigned to shards by checksum.

A shard stores only the parent of each state. The actions between states are recomputed for a counterexample.
"""

from collections.abc import Callable, Collection, Iterator, Sequence
from struct import Struct
from typing import Any, Final, NamedTuple
from zlib import crc32

from glassraft.simulation.exhaustive import macro_steps, message_steps
from glassraft.simulation.exhaustive.cluster import Bounds, Cluster, Next
from glassraft.simulation.exhaustive.history import PROPERTIES, State
from glassraft.simulation.exhaustive.interning import Ask
from glassraft.simulation.mutants.raft import ZOO
from glassraft.simulation.world.components import REAL

After = Callable[[Cluster, State], Iterator[Next[Any]]]
"""A function that yields the successors of a state: that of `macro_steps` or of `message_steps`."""

Packed = bytes
"""A canonical cluster state encoded as a compact byte string."""

TOLD_EVERY: Final = 500
"""Number of states that a shard expands between progress reports."""


class Plan(NamedTuple):
    """The parameters of a search: its bounds, mutant, step granularity and properties."""

    bounds: Bounds
    broken_rule: str = ""
    by_messages: bool = False
    """Whether each step processes a single event instead of a whole move."""
    watched: Collection[str] = PROPERTIES
    """Names of the properties whose violation ends the search."""

    @property
    def after(self) -> After:
        """The successor function for the plan's step granularity."""
        return message_steps.after if self.by_messages else macro_steps.after

    def cluster(self, ask: Sequence[Ask | None] = (None,) * 4) -> Cluster:
        """Create the cluster model for this plan, with the mutant's components if a rule is broken."""
        parts = ZOO[self.broken_rule].parts if self.broken_rule else REAL
        return Cluster(self.bounds, parts, self.watched, ask)


def share_of(state: Packed, shares: int) -> int:
    """Return the index of the shard that owns a state."""
    return crc32(state) % shares


class Contradiction(NamedTuple):
    """A violated property, and the last state before the action that violates it."""

    broken: str
    after: Packed


class Level(NamedTuple):
    """The result of expanding one shard's frontier: the successor states, or a violation."""

    reached: list[list[tuple[Packed, Packed]]]
    """(successor, parent) pairs, grouped by the shard that owns the successor."""
    found: Contradiction | None


class Share:
    """The visited states and the search frontier of one process."""

    def __init__(self, cluster: Cluster, after: After, shares: int) -> None:
        self._cluster = cluster
        self._after = after
        self._shares = shares
        self._numbers = Struct(f"={cluster.bounds.nodes + 1}I")
        self._before: dict[Packed, Packed] = {}
        """The parent of every visited state in this shard."""
        self._latest: list[Packed] = []

    def packed(self, state: State) -> Packed:
        """Return the compact encoding of the state's canonical form under symmetry."""
        *numbers, mail = self._cluster.names.usual(state)
        return self._numbers.pack(*numbers) + mail.to_bytes((mail.bit_length() + 7) // 8, "little")

    def unpacked(self, packed: Packed) -> State:
        """Decode a packed state into its tuple form."""
        mail = int.from_bytes(packed[self._numbers.size :], "little")
        return (*self._numbers.unpack_from(packed), mail)

    def before(self, state: Packed) -> Packed | None:
        """Return the state from which `state` was first reached, or None if this shard has not visited it."""
        return self._before.get(state)

    def take_in(self, reached: list[tuple[Packed, Packed]]) -> int:
        """Make the unvisited states among the (state, parent) pairs the new frontier, and return their number."""
        self._latest = []
        for state, before in reached:
            if state not in self._before:
                self._before[state] = before
                self._latest.append(state)
        return len(self._latest)

    def go_on(self, tell: Callable[[int], None]) -> Level:
        """Compute the successors of the frontier, periodically passing `on_progress` the number just expanded."""
        reached: list[dict[Packed, Packed]] = [{} for _ in range(self._shares)]
        for done, before in enumerate(self._latest, 1):
            met = set()
            for _, state, broken in self._after(self._cluster, self.unpacked(before)):
                if broken:
                    return Level([], Contradiction(broken, before))
                if state in met:
                    continue  # Several actions lead to this state.
                met.add(state)
                packed = self.packed(state)
                if packed not in self._before:
                    reached[share_of(packed, self._shares)].setdefault(packed, before)
            if done % TOLD_EVERY == 0:
                tell(TOLD_EVERY)
        return Level([list(states.items()) for states in reached], None)
