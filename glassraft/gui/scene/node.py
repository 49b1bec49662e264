"""One node in full: every field of Figure 2 that its events tell, and how it is doing."""

from collections.abc import Iterator

from glassraft.events import NodeFold
from glassraft.gui.drawing.shapes import Picture, Shape, Text
from glassraft.gui.narration.phrases import STATES
from glassraft.gui.scene import glyphs
from glassraft.gui.scene.context import Stage

TOP = 41.0

Facts = tuple[tuple[str, str], ...]


def picture(stage: Stage) -> Picture:
    """The selected node; else the leader; else the first."""
    leader = stage.model.leader
    usual = leader.id if leader else stage.model.ids[0]
    return Picture(tuple(_shapes(stage, usual if stage.view.selected is None else stage.view.selected)))


def _shapes(stage: Stage, id: int) -> Iterator[Shape]:
    node, theme = stage.model.node(id), stage.theme
    y = TOP + 16
    yield from glyphs.chip("node", 16, y, id, node.term, theme)
    state = stage.model.state(id)
    words = node.role
    if state != "running":
        words = ", ".join(dict.fromkeys((STATES[state], stage.last_heard(id))))  # "not heard yet" is both
    yield Text("node state", 58, y, words, theme.ink, "strong")
    if stage.view.selected is None:
        yield Text("node hint", stage.width - 17, y, "keys 1 to 9 choose a node", theme.muted, "label", "e")
    rows, wide = facts(stage, node), peers(node)
    room = stage.height - y - 22
    pitch = min(21.0, room / (-(-len(rows) // 2) + len(wide)))
    yield from _columns(stage, rows, y + 23, pitch)
    top = y + 23 + -(-len(rows) // 2) * pitch
    for at, (name, value) in enumerate(wide):
        yield Text(f"peer {at} name", 16, top + at * pitch, name, stage.theme.muted, "label")
        room = stage.width - 128
        yield Text(f"peer {at} value", 112, top + at * pitch, value, stage.theme.ink, "mono", max_width=room)


def _columns(stage: Stage, rows: Facts, top: float, pitch: float) -> Iterator[Shape]:
    """The facts in two columns."""
    fits, step = -(-len(rows) // 2), (stage.width - 32) / 2
    for at, (name, value) in enumerate(rows):
        x, y, key = 16 + at // fits * step, top + at % fits * pitch, f"fact {at}"
        yield Text(f"{key} name", x, y, name, stage.theme.muted, "label")
        yield Text(f"{key} value", x + 96, y, value, stage.theme.ink, "mono", max_width=step - 104)


def facts(stage: Stage, node: NodeFold) -> Facts:
    """The fields as (name, value), in the paper's names."""
    timer, commit, all_committed = "-", stage.commit_index(node.id), stage.model.commit_index
    if node.timer_duration and node.role != "leader" and stage.model.runs(node.id):
        timer = f"{node.timer_duration:.2f} s"
    return (
        ("term", str(node.term)),
        ("voted for", _name(node.voted_for)),
        ("leader", _name(node.leader_id)),
        ("members", " ".join(f"n{id}" for id in node.members) or "-"),
        ("election timer", timer),
        ("commit index", f"{commit:,}" + (f" of {all_committed:,}" if stage.is_behind(node.id) else "")),
        ("last applied", f"{node.last_applied:,}"),
        ("last entry", f"{node.last_index:,} of term {node.last_term}" if node.last_index else "none"),
        ("process", str(node.pid) if node.pid else "-"),
        ("events", f"{node.last_seq:,}"),
    )


def peers(node: NodeFold) -> Facts:
    """A leader's view of the others; a candidate's votes."""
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
