"""The state of a cluster at one point in time, which is the input of every explanation.

That point is the end of an iteration of the Raft loop, in a live, recorded or simulated run. This module only
queries the state. The other modules draw the conclusions.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field

from glassraft.events import Fold, MessageRecord, ReplayedNode
from glassraft.events.network_fault_types import NO_LINK_FAULT


@dataclass(frozen=True, slots=True)
class ClusterState:
    """A view of the cluster at one time: nodes and messages reconstructed from events, and which nodes are running.

    Events cannot show the latter. The data is not copied from the `Fold`, so use this object before you replay more
    events.
    """

    nodes: Mapping[int, ReplayedNode]
    messages: Mapping[str, MessageRecord] = field(default_factory=dict)
    """Recent messages by ID, including those that have been received."""
    running: Collection[int] = frozenset()
    """IDs of the nodes that are running and reachable."""
    now: float = 0.0
    """The current time in seconds, on the same clock as the events' timestamps."""
    paused: Collection[int] = frozenset()
    """IDs of paused or unreachable nodes, which keep their state. Nodes neither paused nor running are down."""
    held: Sequence[str] | None = None
    """IDs of the messages that may still arrive. None means every message that is not yet received or lost."""

    @classmethod
    def of(
        cls,
        fold: Fold,
        running: Collection[int],
        now: float = 0.0,
        paused: Collection[int] = (),
        held: Sequence[str] | None = None,
    ) -> "ClusterState":
        """Create a `ClusterState` from the nodes and messages that `fold` has reconstructed from events."""
        return cls(fold.nodes, fold.messages, frozenset(running), now, frozenset(paused), held)

    def node(self, id: int) -> ReplayedNode:
        """Return the node with this ID, or a node in its initial state if it has no events."""
        return self.nodes.get(id) or ReplayedNode(id)

    @property
    def runs_student_code(self) -> bool:
        """Whether a node runs a student's Raft, to which Glassraft's reasons do not apply."""
        return any(node.runs_student_code for node in self.nodes.values())

    @property
    def under_way(self) -> list[MessageRecord]:
        """The messages in flight, in the order sent. A duplicated message appears twice."""
        if self.held is not None:
            return [self.messages[id] for id in self.held if id in self.messages]
        return [message for message in self.messages.values() if message.under_way]

    @property
    def leader(self) -> ReplayedNode | None:
        """The running leader with the highest term, or None if no running node is a leader."""
        leaders = [node for node in self.nodes.values() if node.role == "leader" and node.id in self.running]
        return max(leaders, key=lambda node: node.term, default=None)

    def reaches(self, one: int, other: int) -> bool:
        """Return whether both nodes are running and no injected fault blocks their messages in either direction."""
        return self.can_send(one, other) and self.can_send(other, one)

    def can_send(self, src: int, dst: int) -> bool:
        """Return whether messages from `src` arrive at `dst`, even if the replies do not."""
        return src in self.running and dst in self.running and not self.is_cut(src, dst)

    def is_cut(self, src: int, dst: int) -> bool:
        """Return whether an injected network fault on either node blocks all messages from `src` to `dst`."""
        return any(self.node(id).ways.get((src, dst), NO_LINK_FAULT).is_cut for id in (src, dst))

    def availability(self, id: int) -> str:
        """Return a phrase such as "running", "paused or unreachable" or "down", for use in a sentence."""
        if self.node(id).is_waiting_for_removal:
            return "damaged and waiting for its removal"
        return "running" if id in self.running else "paused or unreachable" if id in self.paused else "down"

    def heard_by(self, id: int) -> list[int]:
        """Return the voting members that the given node can exchange messages with, including that node."""
        return [voter for voter in self.node(id).members if voter == id or self.reaches(id, voter)]

    def find_nodes_in_later_term(self, term: int) -> set[int]:
        """Return the nodes that reject the requests of `term` as stale (§5.1)."""
        return {id for id, node in self.nodes.items() if node.term > term}


def has_entry(node: ReplayedNode, index: int, term: int) -> bool:
    """Return whether the node's log contains the entry. A compacted entry does not count."""
    return node.term_at(index) == term


def is_majority(ids: Iterable[int], voters: Collection[int]) -> bool:
    """Return whether `ids` includes more than half of `voters` (§5.2)."""
    return len(set(ids) & set(voters)) >= majority_size(voters)


def majority_size(voters: Collection[int]) -> int:
    return len(voters) // 2 + 1
