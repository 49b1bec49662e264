"""Checks that a window shows a moment that the cluster was in, and draws the text of the statements that it chose."""

from collections.abc import Sequence

from glassraft.gui.drawing.shapes import wrap_text
from glassraft.gui.scene.cluster_diagram import partition_sides
from glassraft.gui.scene.simple import simple_view
from glassraft.gui.statements.event_ranking import shorten
from tests.truth.registry import check_drawn, each_frame
from tests.truth.state import Truth


@each_frame
def check_nodes(truth: Truth) -> None:
    model = truth.context.model
    for id in filter(model.is_node_running, model.node_ids):
        if id in truth.silent_nodes:
            continue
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


@each_frame
def check_sides_of_partition(truth: Truth) -> None:
    model = truth.context.model
    for side in partition_sides.find_sides(model):
        name = partition_sides.name_side(model, side)
        assert (name == "majority") == is_majority(truth, [id for id in side if model.is_node_running(id)])
        assert (name == "minority") != is_majority(truth, side)


def is_majority(truth: Truth, ids: Sequence[int]) -> bool:
    configurations = [truth.nodes[id].voters for id in ids]
    return any(2 * sum(id in ids for id in voters) > len(voters) for voters in configurations)


@each_frame
def check_that_simple_view_draws_its_statements(truth: Truth) -> None:
    """Drawing is slow, so look at one frame per second."""
    if truth.context.animation_time.is_integer():
        shapes = simple_view.draw(truth.context).shapes
        statements = simple_view.choose_statements(truth.context)._asdict()
        for number, step in enumerate(statements.pop("steps")):
            check_drawn(shapes, f"step {number}", step.text)
            assert f"step {number} {step.mark}" in [shape.key for shape in shapes]
        events = statements.pop("events")
        drawn_count = sum(shape.key.endswith(" dot") for shape in shapes)
        for number, event in enumerate(shorten(events, drawn_count)):
            font = next(shape.font for shape in shapes if shape.key == f"event {number} 0")
            width = truth.context.width - 2 * simple_view.PADDING - simple_view.STEP_INDENT
            rows = len(wrap_text(event.text, font, width, truth.context.measure))
            short_rows = len(wrap_text(event.short_text, font, width, truth.context.measure))
            check_drawn(shapes, f"event {number}", event.short_text if short_rows < rows else event.text)
        note = statements.pop("note")
        for key, statement in statements.items():
            parts = statement, note if key == "explanation" else None
        check_drawn(shapes, key, " ".join(each.text for each in parts if each is not None))
