"""Checks that a window shows a moment that the cluster was in, and draws the text of the statements that it chose."""

from tests.truth.registry import each_frame
from tests.truth.state import Truth


@each_frame
def check_nodes(truth: Truth) -> None:
    model = truth.context.model
    for id in filter(model.is_node_running, model.node_ids):
        shown = model.node(id)
        node = truth.nodes[id]
        assert node.process == "running"
        assert (shown.role, shown.term) == (node.role, node.term)
        assert (shown.last_index, shown.commit_index) == (node.last_index, node.commit_index)


@each_frame
def check_that_majority_and_commit_appear_together(truth: Truth) -> None:
    """A leader counts the decisive copy and commits in one step. A picture in between teaches the wrong majority."""
    for leader in (node for node in truth.running if node.role == "leader"):
        for index in range(leader.commit_index + 1, leader.durable_index + 1):
            if truth.entry(leader.id, index).term == leader.term:
                assert len(truth.confirmed_copies(leader.id, index)) < truth.majority, "a majority without a commit"
