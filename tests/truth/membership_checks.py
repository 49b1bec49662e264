"""Checks of what the cluster panel says about configurations. Unlike most checks, they allow the members to change."""

from glassraft.gui.state.configurations import VotersInUse, describe_missing_vote, find_voters_to_show
from tests.truth.registry import check, checks, each_frame
from tests.truth.state import TrueNode, Truth


@checks(VotersInUse)
def check_voters_in_use(statement: VotersInUse, truth: Truth) -> None:
    assert statement.voters == truth.nodes[statement.node].voters


@each_frame
def check_membership(truth: Truth) -> None:
    model = truth.context.model
    views = find_voters_to_show(model, is_lesson=truth.context.lesson_runner is not None)
    for view in views:
        check(view, truth)
    if not any(entry.operation == "Configuration" for entry in truth.history.entries.values()):
        assert not views or any(not node.voters for node in truth.nodes.values()), "only a spare node is a reason"
    for id in filter(model.is_node_running, model.node_ids):
        if caption := describe_missing_vote(model, model.node(id)):
            assert tuple(caption) in _list_true_captions(truth.nodes[id], truth.leader)


def _is_learner(id: int, observer: TrueNode) -> bool:
    return id in observer.members and id not in observer.voters


def _list_true_captions(node: TrueNode, leader: TrueNode | None) -> list[tuple[str, ...]]:
    captions: list[tuple[str, ...]] = []
    if node.role == "leader" and node.id not in node.voters:
        captions.append(("leader", "not a voter"))
    if leader is not None and _is_learner(node.id, leader):
        captions.append((f"learner for n{leader.id}",) if node.id in node.voters else ("learner",))
    if _is_learner(node.id, node):
        captions.append(("learner",))
    if leader is not None and node.id not in leader.members and node.disk.repair_stage:
        captions.append(("removed for repair",))
    return captions
