"""The Logs panel: a grid with one row per node and one column per log index.

An entry is filled if its node knows that it is committed, and outlined otherwise.
"""

import math
from collections.abc import Iterator

from glassraft.events import NodeFold
from glassraft.explain import ClusterState
from glassraft.explain.commit import who_has
from glassraft.gui.drawing.layout import Box, Grid, grid
from glassraft.gui.drawing.shapes import DisplayList, Layer, Polygon, Rect, Shape, Spot, Text
from glassraft.gui.drawing.theme import mix
from glassraft.gui.scene import glyphs
from glassraft.gui.scene.context import RenderContext

HINTS = ("hover an entry to read its command", "hover to read an entry")

FADED = 0.42
"""Opacity of the entries of a node that is down, and of entries that a node knows a peer to have."""

UNSEEN = 0.15
"""Opacity of the entries that are unknown to the node whose perspective is shown."""


def picture(context: RenderContext) -> DisplayList:
    ids = context.model.ids
    cells = grid(context.width, context.height, len(ids))
    last = max((context.model.node(id).last_index for id in ids), default=0)
    first = _first(context, last, cells.columns - 1)  # Leave a column for nextIndex.
    shapes: list[Shape] = [Text("title", 15, 20, "Logs", context.theme.ink, "panel")]
    if first > 1:
        words = "the wheel shows earlier entries"
        shapes.append(Text("earlier", context.width - 17, 20, words, context.theme.muted, "label", "e"))
    spots: list[Spot] = []
    shapes += _indexes(context, cells, first, last)
    for row, id in enumerate(ids):
        shapes += _row(context, cells, row, id, first)
        spots += _spots(context.model.node(id), cells, row, first)
    marks = list(_next_indexes(context, cells, first))
    shapes += marks
    for mark in marks:
        spot = Box(mark.x - 9, mark.y - 5, mark.x + 9, mark.y + 6)
        spots.insert(0, Spot(("next", int(mark.key.removeprefix("next "))), spot))
    shapes += _legend(context)
    return DisplayList(tuple(shapes), tuple(spots))


def _first(context: RenderContext, last: int, columns: int) -> int:
    window, moves = context.view.log_window, context.offer.live and context.is_present
    first = window.follow(last, columns, context.moment) if moves else window.stand(last, columns)
    return max(1, first - context.view.logs_back)


def most_back(context: RenderContext) -> int:
    """Return the number of entries by which the log grid can be scrolled back."""
    return context.view.log_window.first - 1


def _indexes(context: RenderContext, cells: Grid, first: int, last: int) -> Iterator[Shape]:
    width = context.measure(str(first + cells.columns), "mono") + 5
    every = math.ceil(width / cells.step)
    for at in range(cells.columns):
        index = first + at
        if index > max(last, cells.columns) or index % every:
            continue
        yield Text(
            f"index {at}",
            cells.column(at) + cells.cell / 2,
            cells.top - 11,
            str(index),
            context.theme.muted,
            "mono",
            "center",
        )


def _row(context: RenderContext, cells: Grid, row: int, id: int, first: int) -> Iterator[Shape]:
    model, theme, node = context.model, context.theme, context.model.node(id)
    runs = model.state(id) in ("running", "paused", "stopped")
    y, key = cells.row(row), f"row {id}"
    middle = y + cells.cell / 2
    colour = theme.ink if runs else theme.faint
    yield Text(f"{key} name", 21, middle, f"n{id}", colour, "panel")
    if context.leads(id):
        size = min(9.0, cells.cell * 0.45)
        yield glyphs.crown(f"{key} crown", 59, middle, size, theme.term(node.term), Layer.NODES)
    for at in range(cells.columns):
        term = node.term_at(first + at)
        if term:
            yield from _cell(
                context,
                cells,
                f"{key} {at}",
                (cells.column(at), y),
                (id, first + at, term),
                first + at <= node.commit_index,
                _clear(context, id, first + at, runs),
            )
    yield from _compacted(context, cells, f"{key} compacted", y, node.first_log_index - first)
    if model.is_cut_short(id) and first <= node.last_index < first + cells.columns - 1:
        x = cells.column(node.last_index + 1 - first) + 2
        yield Text(f"{key} more", x, middle, "and more", theme.muted, "label")
    if 0 < node.last_index < first:
        yield Text(f"{key} ends", cells.left, middle, f"ends at {node.last_index:,}", theme.faint, "label")
    beyond = node.last_index - (first + cells.columns - 1)
    if beyond > 0:
        x = cells.column(cells.columns) + 3
        yield Text(
            f"{key} beyond", x, middle, f"+{beyond:,}", theme.muted, "mono", max_width=context.width - x - 4
        )


def _compacted(context: RenderContext, cells: Grid, key: str, y: float, columns: int) -> Iterator[Shape]:
    """Draw a bar across the first `columns` columns of a row, whose entries have been compacted."""
    if columns <= 0:
        return
    theme, middle = context.theme, y + cells.cell / 2
    left, right = cells.left, cells.column(min(columns, cells.columns) - 1) + cells.cell
    yield Rect(key, left, middle - 2, right, middle + 2, fill=mix(theme.muted, theme.panel, 0.4))


def _cell(
    context: RenderContext,
    cells: Grid,
    key: str,
    corner: tuple[float, float],
    entry: tuple[int, int, int],
    committed: bool,
    share: float,
) -> Iterator[Shape]:
    """Draw one log entry. `entry` is (node ID, index, term)."""
    id, index, term = entry
    theme, (x, y) = context.theme, corner
    colour = mix(theme.term(term), theme.panel, share)
    font = "cell" if cells.cell >= 16 else "tiny"
    over = context.view.over
    if committed:
        fill = mix(colour, theme.panel, 0.87)
        ink = theme.on_term(term) if share == 1 else mix(theme.on_term(term), fill, 0.8)
        yield Rect(key, x, y, x + cells.cell, y + cells.cell, fill=fill)
    else:
        fill, ink = mix(colour, theme.panel, 0.14), mix(theme.term_text(term), theme.panel, share)
        yield Rect(key, x, y, x + cells.cell, y + cells.cell, fill=fill, outline=colour, width=2)
    yield Text(f"{key} term", x + cells.cell / 2, y + cells.cell / 2, str(term), ink, font, "center")
    holds_it = context.majorities is not None and (index, term) == context.majorities.entry
    if holds_it or (over is not None and over[:3] == ("cell", id, index)):
        yield Rect(
            f"{key} ring",
            x - 1,
            y - 1,
            x + cells.cell + 1,
            y + cells.cell + 1,
            outline=theme.ink,
            width=2,
            layer=Layer.TOP,
        )


def _clear(context: RenderContext, id: int, index: int, runs: bool) -> float:
    if context.sight is not None and id in context.sight:
        known = context.sight[id]
        return FADED if known is not None and index <= known.last_index else UNSEEN
    return 1.0 if runs else FADED


def _spots(node: NodeFold, cells: Grid, row: int, first: int) -> Iterator[Spot]:
    y = cells.row(row)
    for at in range(cells.columns):
        if node.term_at(first + at):
            x = cells.column(at)
            yield Spot(("cell", node.id, first + at, at), Box(x, y, x + cells.step, y + cells.cell))


def _next_indexes(context: RenderContext, cells: Grid, first: int) -> Iterator[Polygon]:
    """Draw a triangle below each follower's row at the leader's nextIndex for that follower."""
    leader = context.model.leader
    gap = cells.pitch - cells.cell
    if leader is None or gap < 5 or leader.id in (context.sight or ()):
        return
    size = min(5.0, gap * 0.42)
    for row, id in enumerate(context.model.ids):
        if not leader.next_index.get(id):
            continue
        at = leader.next_index[id] - first
        figure = glyphs.TRIANGLE
        if not 0 <= at < cells.columns:  # Off the grid: point towards the index.
            at, turn = (-1, -1) if at < 0 else (cells.columns, 1)
            figure = tuple((-turn * y, x) for x, y in figure)
        x, y = cells.column(at) + cells.cell / 2, cells.row(row) + cells.cell + min(7.0, gap * 0.52)
        colour = context.theme.ink if context.view.over == ("next", id) else context.theme.muted
        yield Polygon(f"next {id}", x, y, glyphs.scaled(figure, size), fill=colour)


def _legend(context: RenderContext) -> Iterator[Shape]:
    theme, y = context.theme, context.height - 17
    colour = theme.muted
    yield Rect("legend committed", 16, y - 5, 26, y + 5, fill=colour)
    yield Text("legend committed words", 31, y, "committed", colour, "label")
    x = 31 + context.measure("committed", "label") + 14
    yield Rect("legend not yet", x, y - 5, x + 10, y + 5, outline=colour, width=1.5)
    yield Text("legend not yet words", x + 15, y, "not yet", colour, "label")
    x += 15 + context.measure("not yet", "label") + 18
    yield Polygon("legend next", x, y, glyphs.scaled(glyphs.TRIANGLE, 6), fill=colour)
    yield Text("legend next words", x + 10, y, "nextIndex", colour, "label")
    x += 10 + context.measure("nextIndex", "label") + 16
    if context.title:  # The side-by-side comparison is not interactive.
        return
    words, ink = _words(context, context.width - 17 - x)
    yield Text("hover", context.width - 17, y, words, ink, "label", "e", max_width=context.width - 17 - x)


def _words(context: RenderContext, room: float) -> tuple[str, str]:
    over = context.view.over
    if over is None or over[0] != "cell":
        fits = context.measure(HINTS[0], "label") <= room
        return HINTS[0] if fits else HINTS[1], context.theme.muted
    return entry_words(context, int(over[1]), int(over[2])), context.theme.ink


def entry_words(context: RenderContext, id: int, index: int) -> str:
    """Describe a log entry: its term, its command, and how many voters have stored or committed it."""
    node = context.model.node(id)
    term = node.term_at(index)
    if not term:
        return HINTS[0]
    kind, what = node.recent.get(index, ("", ""))
    if not kind:  # Another node may have reported the same entry.
        others = (context.model.node(other) for other in context.model.ids)
        kind, what = next(
            (o.recent[index] for o in others if index in o.recent and o.term_at(index) == term), ("", "")
        )
    command = "the empty entry of its term" if kind == "noop" else what or "a command"
    return f"entry {index}, term {term}: {command}, {_committed_on(context, index, term)}"


def _committed_on(context: RenderContext, index: int, term: int) -> str:
    voters, has = context.model.voters, who_has(ClusterState(context.model.fold.nodes), index, term)
    holders = [context.model.node(id) for id in voters if id in has]
    committed = [node for node in holders if node.commit_index >= index]
    if committed:
        return f"committed on {len(committed)} of {len(voters)}"
    return f"on {len(holders)} of {len(voters)}, not committed"
