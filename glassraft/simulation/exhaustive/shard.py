"""What is searched, and one share of its states: a process has those whose sum falls to it.

Of each state only the one before it is kept: how one comes from there to here is worked out again where a run is
told. Next: processes.py, which brings the shares together.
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
"""moves.after, or messages.after."""

Packed = bytes
"""A state in few bytes."""

TOLD_EVERY: Final = 500
"""States between two looks at how far it has come."""


class Plan(NamedTuple):
    """What is searched, and for what."""

    bounds: Bounds
    broken_rule: str = ""
    by_messages: bool = False
    """In the smallest steps, not by moves."""
    watched: Collection[str] = PROPERTIES
    """The properties that count as broken."""

    @property
    def after(self) -> After:
        """What may happen in a state."""
        return message_steps.after if self.by_messages else macro_steps.after

    def cluster(self, ask: Sequence[Ask | None] = (None,) * 4) -> Cluster:
        """The cluster, in which nothing has happened yet."""
        parts = ZOO[self.broken_rule].parts if self.broken_rule else REAL
        return Cluster(self.bounds, parts, self.watched, ask)


def share_of(state: Packed, shares: int) -> int:
    """Whose state it is."""
    return crc32(state) % shares


class Contradiction(NamedTuple):
    """A property that breaks, and the state after which it does."""

    broken: str
    after: Packed


class Level(NamedTuple):
    """What one share made of its states that are so many moves away."""

    reached: list[list[tuple[Packed, Packed]]]
    """By share: the states that came of them, each behind the one that it came of."""
    found: Contradiction | None


class Share:
    """The states of one process."""

    def __init__(self, cluster: Cluster, after: After, shares: int) -> None:
        self._cluster = cluster
        self._after = after
        self._shares = shares
        self._numbers = Struct(f"={cluster.bounds.nodes + 1}I")
        self._before: dict[Packed, Packed] = {}
        """Each state that was ever reached, and the one before it."""
        self._latest: list[Packed] = []

    def packed(self, state: State) -> Packed:
        """The state as all clusters like it are known."""
        *numbers, mail = self._cluster.names.usual(state)
        return self._numbers.pack(*numbers) + mail.to_bytes((mail.bit_length() + 7) // 8, "little")

    def unpacked(self, packed: Packed) -> State:
        """The state that it was."""
        mail = int.from_bytes(packed[self._numbers.size :], "little")
        return (*self._numbers.unpack_from(packed), mail)

    def before(self, state: Packed) -> Packed | None:
        """The state from which this one was reached first; None where it is none of this share's."""
        return self._before.get(state)

    def take_in(self, reached: list[tuple[Packed, Packed]]) -> int:
        """These states are one move further away; how many of them are new."""
        self._latest = []
        for state, before in reached:
            if state not in self._before:
                self._before[state] = before
                self._latest.append(state)
        return len(self._latest)

    def go_on(self, tell: Callable[[int], None]) -> Level:
        """All that may happen in the states that were new; `tell` hears of every few that are done."""
        reached: list[dict[Packed, Packed]] = [{} for _ in range(self._shares)]
        for done, before in enumerate(self._latest, 1):
            met = set()
            for _, state, broken in self._after(self._cluster, self.unpacked(before)):
                if broken:
                    return Level([], Contradiction(broken, before))
                if state in met:
                    continue  # several ways lead there
                met.add(state)
                packed = self.packed(state)
                if packed not in self._before:
                    reached[share_of(packed, self._shares)].setdefault(packed, before)
            if done % TOLD_EVERY == 0:
                tell(TOLD_EVERY)
        return Level([list(states.items()) for states in reached], None)
