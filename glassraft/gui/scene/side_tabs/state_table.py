"""The Node tab for a student's Raft: the state variables of Figure 2, with a row for each node."""

from collections.abc import Sequence
from itertools import accumulate
from typing import Final

from glassraft.events import ReplayedNode
from glassraft.gui.drawing.shapes import DisplayList, Rect, Shape, Text, ZOrder
from glassraft.gui.scene.render_context import RenderContext

CONTENT_TOP_Y: Final = 42.0
MARGIN: Final = 15.0
MAX_ROW_HEIGHT: Final = 26.0
HEADINGS: Final = ("", "role", "term", "votedFor", "commitIndex", "nextIndex", "matchIndex")


def draw(context: RenderContext) -> DisplayList:
    """Draw the table. nextIndex and matchIndex are those of the selected node if it is a leader, else of the newest."""
    model, theme, selected = context.model, context.theme, context.view.selected
    leader = model.node(selected) if selected is not None and model.node(selected).role == "leader" else model.leader
    rows = [HEADINGS, *(_format_row(context, model.node(id), leader) for id in model.node_ids)]
    widths = [max(context.measure(text, "label") for text in column) for column in zip(*rows, strict=True)]
    widths[1] = max(widths[1], context.measure("candidate", "label"))  # The columns stay in place between steps.
    gap = (context.width - 2 * MARGIN - sum(widths)) / (len(widths) - 1)
    lefts = list(accumulate((width + gap for width in widths[:-1]), initial=MARGIN))
    pitch = min(MAX_ROW_HEIGHT, (context.height - CONTENT_TOP_Y - 4) / len(rows))
    shapes: list[Shape] = []
    for row, (id, texts) in enumerate(zip((0, *model.node_ids), rows, strict=True)):
        top = CONTENT_TOP_Y + row * pitch
        if id == selected:
            box = 8, top, context.width - 8, top + pitch
            shapes.append(Rect("state selected", *box, theme.highlight, radius=4, layer=ZOrder.MASKS))
        for column, (x, text) in enumerate(zip(lefts, texts, strict=True)):
            colour = theme.ink if id else theme.muted
            shapes.append(Text(f"state {row} {column}", x, top + pitch / 2, text, colour, "label"))
    return DisplayList(tuple(shapes))


def _format_row(context: RenderContext, node: ReplayedNode, leader: ReplayedNode | None) -> Sequence[str]:
    progress = [
        str(each.get(node.id, "")) for each in ((leader.next_index, leader.match_index) if leader else ({}, {}))
    ]
    if not node.last_seq:
        return f"n{node.id}", "", "", "", "", *progress
    if node.has_missed_events:
        status = "unknown" if node in context.model.nodes_in_gap else "down"
        return f"n{node.id}", status, str(node.term), "", "", *progress
    role = node.role if context.model.node_availability(node.id) in ("running", "paused") else "down"
    vote = f"n{node.voted_for}" if node.voted_for else "none"
    return f"n{node.id}", role, str(node.term), vote, str(node.commit_index), *progress
