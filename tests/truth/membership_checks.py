"""Checks of what the cluster panel says about configurations. Unlike most checks, they allow the members to change."""

from itertools import pairwise

from glassraft.gui.narration.configurations import (
    ConfigurationChange,
    VotersInUse,
    describe_missing_vote,
    find_configuration_change,
    find_voters_to_show,
)
from tests.truth.registry import check, checks, each_frame
from tests.truth.state import TrueNode, Truth


@checks(VotersInUse)
def check_voters_in_use(statement: VotersInUse, truth: Truth) -> None:
    assert statement.voters == truth.nodes[statement.node].voters


@checks(ConfigurationChange)
def check_configuration_change(change: ConfigurationChange, truth: Truth) -> None:
    """Compare the configurations of the entry's leader just before and after it used the entry."""
    states = truth.history.states[truth.history.leaders[change.term]]
    before, after = next(
        (old, new)
        for old, new in pairwise(states)
        if (new.term, new.last_index) == (change.term, change.log_index)
        and (old.voters, old.members) != (new.voters, new.members)
    )
    assert _name_status(change.node, before) != _name_status(change.node, after) == change.action


def _name_status(id: int, observer: TrueNode) -> str:
    return "voter" if id in observer.voters else "learner" if id in observer.members else "remove"


@each_frame
def check_membership(truth: Truth) -> None:
    model = truth.context.model
    views = find_voters_to_show(model, is_lesson=truth.context.lesson_runner is not None)
    for view in views:
        check(view, truth)
    entries = [key for key, entry in truth.history.entries.items() if entry.operation == "Configuration"]
    for change in filter(None, (find_configuration_change(model, *key) for key in entries)):
        check(change, truth)
    if not entries:
        assert not views or any(not node.voters for node in truth.nodes.values()), "only a spare node is a reason"
    for id in filter(model.is_node_running, model.node_ids):
        if caption := describe_missing_vote(model, model.node(id)):
            assert tuple(caption) in _list_true_captions(truth.nodes[id], truth.leader)


def _list_true_captions(node: TrueNode, leader: TrueNode | None) -> list[tuple[str, ...]]:
    captions: list[tuple[str, ...]] = []
    if node.role == "leader" and node.id not in node.voters:
        captions.append(("leader", "not a voter"))
    if leader is not None and _name_status(node.id, leader) == "learner":
        captions.append((f"learner for n{leader.id}",) if node.id in node.voters else ("learner",))
    if _name_status(node.id, node) == "learner":
        captions.append(("learner",))
    if leader is not None and node.id not in leader.members and node.disk.repair_stage:
        captions.append(("removed for repair",))
    return captions
