"""What every question is asked of: a cluster at one moment, as its folded events tell it.

A moment is the end of a turn, live, recorded or simulated. Only looking belongs here; what follows from it is in
the questions' own files.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field

from glassraft.events import Flight, Fold, NodeFold
from glassraft.events.link_faults import WHOLE


@dataclass(frozen=True, slots=True)
class ClusterState:
    """The nodes, the messages between them, and what no event tells: who runs.

    Nothing is copied: ask before more events are folded.
    """

    nodes: Mapping[int, NodeFold]
    messages: Mapping[str, Flight] = field(default_factory=dict)
    """The recent ones by their ids, those that have arrived too."""
    running: Collection[int] = frozenset()
    """Who runs and can be reached."""
    now: float = 0.0
    """By the clock of the events, seconds."""
    paused: Collection[int] = frozenset()
    """Processes that stand still, or cannot be reached: they go on as what they were. Who is in neither is gone."""
    held: Sequence[str] | None = None
    """The ids of the messages that may still arrive, where somebody knows; else those of which nothing was told."""

    @classmethod
    def of(
        cls,
        fold: Fold,
        running: Collection[int],
        now: float = 0.0,
        paused: Collection[int] = (),
        held: Sequence[str] | None = None,
    ) -> "ClusterState":
        """What a fold has come to."""
        return cls(fold.nodes, fold.messages, frozenset(running), now, frozenset(paused), held)

    def node(self, id: int) -> NodeFold:
        """The node; one that never told anything where there is no such."""
        return self.nodes.get(id) or NodeFold(id)

    @property
    def under_way(self) -> list[Flight]:
        """The messages that may still arrive, the first sent first; one that was doubled stands there twice."""
        if self.held is not None:
            return [self.messages[id] for id in self.held if id in self.messages]
        return [flight for flight in self.messages.values() if flight.under_way]

    @property
    def leader(self) -> NodeFold | None:
        """Who leads the highest term, among those that run."""
        leaders = [node for node in self.nodes.values() if node.role == "leader" and node.id in self.running]
        return max(leaders, key=lambda node: node.term, default=None)

    def reaches(self, one: int, other: int) -> bool:
        """Whether both run, and the link between them is not cut, neither way."""
        is_cut = self.is_cut(one, other) or self.is_cut(other, one)
        return one in self.running and other in self.running and not is_cut

    def is_cut(self, src: int, dst: int) -> bool:
        """Whether nothing passes on purpose from the one node to the other: either has it so."""
        return any(self.node(id).ways.get((src, dst), WHOLE).is_cut for id in (src, dst))

    def heard_by(self, id: int) -> list[int]:
        """The voters of the node's configuration that it can talk with, itself among them."""
        return [voter for voter in self.node(id).members if voter == id or self.reaches(id, voter)]


def holds(node: NodeFold, index: int, term: int) -> bool:
    """Whether the node's log has this entry, as far as it goes back."""
    return node.term_at(index) == term


def is_majority(ids: Iterable[int], voters: Collection[int]) -> bool:
    """More than half of the voters (§5.2)."""
    return len(set(ids) & set(voters)) >= needed(voters)


def needed(voters: Collection[int]) -> int:
    """How many make a majority."""
    return len(voters) // 2 + 1
