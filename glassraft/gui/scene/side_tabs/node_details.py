"""The Node tab: one node's status and its Raft state variables (Figure 2), as far as its events report them."""

from collections.abc import Iterator

from glassraft.events import ReplayedNode
from glassraft.gui.drawing.shapes import DisplayList, Shape, Text, wrap_text
from glassraft.gui.scene import glyphs
from glassraft.gui.scene.render_context import RenderContext
from glassraft.gui.scene.side_tabs import state_table
from glassraft.narration.node_and_job_wording import NODE_STATE_LABELS, REPAIR_STAGE_LABELS

CONTENT_TOP_Y = 41.0
REPAIR_LINE_HEIGHT = 17.0

NameValuePairs = tuple[tuple[str, str], ...]


def draw(context: RenderContext) -> DisplayList:
    """Draw the details of the selected node. The default is a node under repair, the leader or the first node."""
    if context.runs_student_code:
        return state_table.draw(context)
    model, leader = context.model, context.model.leader
    under_repair = (id for id in model.node_ids if model.node(id).repair is not None)
    default_id = next(under_repair, leader.id if leader else model.node_ids[0])
    return DisplayList(
        tuple(_draw_node_details(context, default_id if context.view.selected is None else context.view.selected))
    )


def _draw_node_details(context: RenderContext, id: int) -> Iterator[Shape]:
    node, theme = context.model.node(id), context.theme
    y = CONTENT_TOP_Y + 16
    yield from glyphs.draw_node_badge("node", 16, y, id, node.term, theme)
    state = context.model.node_availability(id)
    status = node.role
    if state == "unknown":
        status = context.format_last_contact(id)
    elif node.repair is not None and state in ("running", "waiting"):
        status = REPAIR_STAGE_LABELS[node.repair.stage]
    elif state != "running":
        status = f"{NODE_STATE_LABELS[state]}, {context.format_last_contact(id)}"
    yield Text("node state", 58, y, status, theme.ink, "strong")
    if context.view.selected is None:
        yield Text("node hint", context.width - 17, y, "keys 1 to 9 select a node", theme.muted, "label", "e")
    if node.has_missed_events:
        return
    rows, wide = raft_state_fields(context, node), leader_or_candidate_state_rows(node)
    for i, (name, line) in enumerate(_wrap_repair_lines(context, node, context.height - y - 22)):
        y += REPAIR_LINE_HEIGHT
        yield Text(f"repair {i} name", 16, y + 6, name, theme.muted, "label")
        yield Text(f"repair {i} value", 112, y + 6, line, theme.ink, "body", max_width=context.width - 128)
    if node.repair is not None:
        y += 6
        rows = rows[: 2 * int(max(0, context.height - y - 22) / REPAIR_LINE_HEIGHT)]
        if not rows or node.is_waiting_for_removal:  # A waiting node has no Raft state that can be trusted.
            return
    available = context.height - y - 22
    pitch = min(21.0, available / (-(-len(rows) // 2) + len(wide)))
    yield from _draw_field_columns(context, rows, y + 23, pitch)
    top = y + 23 + -(-len(rows) // 2) * pitch
    for i, (name, value) in enumerate(wide):
        yield Text(f"peer {i} name", 16, top + i * pitch, name, context.theme.muted, "label")
        available = context.width - 128
        yield Text(f"peer {i} value", 112, top + i * pitch, value, context.theme.ink, "mono", max_width=available)


def _wrap_repair_lines(context: RenderContext, node: ReplayedNode, height: float) -> Iterator[tuple[str, str]]:
    """Yield the cause and the progress of a repair as (name, line) pairs, which take at most `height` pixels."""
    if node.repair is None:
        return
    texts = {"cause": node.repair.cause, "repair": node.repair.detail}
    wrapped = {
        name: wrap_text(text, "body", context.width - 128, context.measure) for name, text in texts.items() if text
    }
    while sum(map(len, wrapped.values())) > max(2, height // REPAIR_LINE_HEIGHT):
        longest = max(wrapped.values(), key=len)
        longest[-2:] = [" ".join(longest[-2:])]  # It is truncated when it is drawn.
    for name, lines in wrapped.items():
        yield from (("" if i else name, line) for i, line in enumerate(lines))


def _draw_field_columns(context: RenderContext, rows: NameValuePairs, top: float, pitch: float) -> Iterator[Shape]:
    per_column, step = -(-len(rows) // 2), (context.width - 32) / 2
    for i, (name, value) in enumerate(rows):
        x, y, key = 16 + i // per_column * step, top + i % per_column * pitch, f"fact {i}"
        yield Text(f"{key} name", x, y, name, context.theme.muted, "label")
        yield Text(f"{key} value", x + 96, y, value, context.theme.ink, "mono", max_width=step - 104)


def raft_state_fields(context: RenderContext, node: ReplayedNode) -> NameValuePairs:
    """Return a node's state as (name, value) pairs, using the Raft paper's names."""
    timer, commit, highest_commit = "-", node.commit_index, context.model.commit_index
    if node.timer_duration and node.role != "leader" and context.model.is_node_running(node.id):
        timer = f"{node.timer_duration:.2f} s"
    return (
        ("currentTerm", str(node.term)),
        ("votedFor", _format_node_id(node.voted_for)),
        ("leader", _format_node_id(node.leader_id)),
        ("members", " ".join(f"n{id}" for id in node.members) or "-"),
        ("election timer", timer),
        ("commitIndex", f"{commit:,}" + (f" of {highest_commit:,}" if commit < highest_commit else "")),
        ("lastApplied", f"{node.last_applied:,}"),
        ("last index", f"{node.last_index:,}, term {node.last_term}" if node.last_index else "none"),
        ("process ID", str(node.pid) if node.pid else "-"),
        ("events", f"{node.last_seq:,}"),
    )


def leader_or_candidate_state_rows(node: ReplayedNode) -> NameValuePairs:
    """Return a leader's nextIndex and matchIndex, or a candidate's votes, as (name, value) pairs."""
    if node.role == "candidate":
        return (("votes", " ".join(f"n{id}" for id in node.votes_granted) or "none"),)
    if not node.next_index:
        return ()
    return (
        ("nextIndex", "  ".join(f"n{peer} {index:,}" for peer, index in sorted(node.next_index.items()))),
        ("matchIndex", "  ".join(f"n{peer} {index:,}" for peer, index in sorted(node.match_index.items()))),
    )


def _format_node_id(id: int | None) -> str:
    return f"n{id}" if id else "none"
