"""The Node tab: one node's status and the state variables from Figure 2 that its events report."""

from collections.abc import Iterator

from glassraft.events import NodeFold
from glassraft.gui.drawing.shapes import DisplayList, Shape, Text
from glassraft.gui.narration.phrases import STATES
from glassraft.gui.scene import glyphs
from glassraft.gui.scene.context import RenderContext

TOP = 41.0

Facts = tuple[tuple[str, str], ...]


def picture(context: RenderContext) -> DisplayList:
    """Draw the details of the selected node, falling back to the leader and then to the first node."""
    leader = context.model.leader
    usual = leader.id if leader else context.model.ids[0]
    return DisplayList(
        tuple(_shapes(context, usual if context.view.selected is None else context.view.selected))
    )


def _shapes(context: RenderContext, id: int) -> Iterator[Shape]:
    node, theme = context.model.node(id), context.theme
    y = TOP + 16
    yield from glyphs.chip("node", 16, y, id, node.term, theme)
    state = context.model.state(id)
    words = node.role
    if state != "running":
        # Both parts can be "not heard yet", so remove the duplicate.
        words = ", ".join(dict.fromkeys((STATES[state], context.last_heard(id))))
    yield Text("node state", 58, y, words, theme.ink, "strong")
    if context.view.selected is None:
        yield Text("node hint", context.width - 17, y, "keys 1 to 9 choose a node", theme.muted, "label", "e")
    rows, wide = facts(context, node), peers(node)
    room = context.height - y - 22
    pitch = min(21.0, room / (-(-len(rows) // 2) + len(wide)))
    yield from _columns(context, rows, y + 23, pitch)
    top = y + 23 + -(-len(rows) // 2) * pitch
    for at, (name, value) in enumerate(wide):
        yield Text(f"peer {at} name", 16, top + at * pitch, name, context.theme.muted, "label")
        room = context.width - 128
        yield Text(
            f"peer {at} value", 112, top + at * pitch, value, context.theme.ink, "mono", max_width=room
        )


def _columns(context: RenderContext, rows: Facts, top: float, pitch: float) -> Iterator[Shape]:
    fits, step = -(-len(rows) // 2), (context.width - 32) / 2
    for at, (name, value) in enumerate(rows):
        x, y, key = 16 + at // fits * step, top + at % fits * pitch, f"fact {at}"
        yield Text(f"{key} name", x, y, name, context.theme.muted, "label")
        yield Text(f"{key} value", x + 96, y, value, context.theme.ink, "mono", max_width=step - 104)


def facts(context: RenderContext, node: NodeFold) -> Facts:
    """Return a node's state as (name, value) pairs, using the Raft paper's names."""
    timer, commit, all_committed = "-", context.commit_index(node.id), context.model.commit_index
    if node.timer_duration and node.role != "leader" and context.model.runs(node.id):
        timer = f"{node.timer_duration:.2f} s"
    return (
        ("term", str(node.term)),
        ("voted for", _name(node.voted_for)),
        ("leader", _name(node.leader_id)),
        ("members", " ".join(f"n{id}" for id in node.members) or "-"),
        ("election timer", timer),
        ("commit index", f"{commit:,}" + (f" of {all_committed:,}" if context.is_behind(node.id) else "")),
        ("last applied", f"{node.last_applied:,}"),
        ("last entry", f"{node.last_index:,} of term {node.last_term}" if node.last_index else "none"),
        ("process", str(node.pid) if node.pid else "-"),
        ("events", f"{node.last_seq:,}"),
    )


def peers(node: NodeFold) -> Facts:
    """Return a leader's nextIndex and matchIndex, or a candidate's votes, as (name, value) pairs."""
    if node.role == "candidate":
        return (("votes", " ".join(f"n{id}" for id in node.votes_granted) or "none"),)
    if not node.next_index:
        return ()
    return (
        ("next index", "  ".join(f"n{peer} {index:,}" for peer, index in sorted(node.next_index.items()))),
        ("match index", "  ".join(f"n{peer} {index:,}" for peer, index in sorted(node.match_index.items()))),
    )


def _name(id: int | None) -> str:
    return f"n{id}" if id else "nobody"
