"""The configuration that each node uses, and the nodes for which it is worth showing (diss. §4.1).

A node uses the newest configuration in its own log, so nodes can disagree about who votes.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import Literal

from glassraft.events import ReplayedNode
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.narration.statement import Statement


@dataclass(frozen=True, slots=True)
class VotersInUse(Statement):
    """The voters in the configuration that one node uses."""

    node: int
    voters: tuple[int, ...]

    @property
    def text(self) -> str:
        return "voters " + " ".join(f"n{id}" for id in self.voters)

    @property
    def wordings(self) -> Sequence[str]:
        """The text and its abbreviations, longest first."""
        return self.text, "voters " + " ".join(map(str, self.voters)), f"voters: {len(self.voters)}"


@dataclass(frozen=True, slots=True)
class ConfigurationChange(Statement):
    """The effect of a configuration entry on one node: it becomes a learner or a voter, or is removed."""

    log_index: int
    term: int
    action: Literal["learner", "voter", "remove"]
    node: int

    @property
    def text(self) -> str:
        return f"{self.action} n{self.node}"


def find_configuration_change(model: ClusterModel, index: int, term: int) -> ConfigurationChange | None:
    """Return what an entry changes, if that is one node's status and some node has the preceding configuration."""
    holders = (node for node in model.fold.nodes.values() if node.term_at(index) == term)
    pairs = (pair for node in holders for pair in pairwise(node.configurations))
    for (_, old_voters, old_learners), (new_index, voters, learners) in pairs:
        if new_index == index and old_voters:
            removed = {*old_voters, *old_learners} - {*voters, *learners}
            changes = [ConfigurationChange(index, term, "remove", id) for id in removed]
            changes += [ConfigurationChange(index, term, "learner", id) for id in learners if id not in old_learners]
            changes += [ConfigurationChange(index, term, "voter", id) for id in voters if id not in old_voters]
            return changes[0] if len(changes) == 1 else None
    return None


def find_voters_to_show(model: ClusterModel, *, is_lesson: bool) -> Sequence[VotersInUse]:
    """Return every node's voters if the nodes disagree, or else the leader's if some node is not among them.

    A lesson also compares the nodes that are down, and keeps showing the leader's voters after a change.
    """
    nodes = [model.node(id) for id in model.node_ids if is_lesson or model.is_node_running(id)]
    views = [VotersInUse(node.id, tuple(node.members)) for node in nodes if node.members]
    if len({view.voters for view in views}) > 1:
        return views
    leader = model.leader
    if leader is None:
        return ()
    is_notable = tuple(leader.members) != model.node_ids or (is_lesson and _has_changed_voters(leader))
    return [view for view in views if view.node == leader.id and is_notable]


def _has_changed_voters(node: ReplayedNode) -> bool:
    return any(voters != node.members for _, voters, _ in node.configurations)


def describe_missing_vote(model: ClusterModel, node: ReplayedNode) -> Sequence[str]:
    """Return the parts of a node's caption if it has no vote in its own or in the leader's configuration."""
    if node.role == "leader":
        return ("leader", "not a voter") if node.members and node.id not in node.members else ()
    leader = model.leader
    if node.repair is not None:
        is_removed = leader is not None and node.id not in (*leader.members, *leader.learners)
        return ("removed for repair",) if is_removed else ()
    if node.role == "follower" and leader is not None and node.id in leader.learners:
        return (f"learner for n{leader.id}" if node.id in node.members else "learner",)
    return ("learner",) if node.id in node.learners and node.id not in model.voters else ()
