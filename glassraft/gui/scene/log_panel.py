"""The Logs panel: a grid with one row per node and one column per log index.

An entry is filled if its node knows that it is committed, and outlined otherwise. It shows its term and,
if the logs are short enough for wide cells, its command.
"""

import math
from collections.abc import Iterator, Mapping
from typing import NamedTuple

from glassraft.events import ReplayedNode
from glassraft.explain import ClusterState
from glassraft.explain.commit import find_nodes_with_entry
from glassraft.gui.drawing.layout import MAX_LOG_COLUMNS, NARROW_PANEL_WIDTH, Box, LogGrid, layout_log_grid
from glassraft.gui.drawing.shapes import Circle, ClickableArea, DisplayList, Polygon, Rect, Shape, Text, ZOrder
from glassraft.gui.drawing.theme import blend_colours
from glassraft.gui.scene import glyphs
from glassraft.gui.scene.client_requests import find_job_names
from glassraft.gui.scene.lesson_focus import LessonFocus, find_lesson_focus
from glassraft.gui.scene.render_context import RenderContext

HOVER_HINTS = ("point at an entry for details, or click it for an explanation", "point at an entry, or click it")
MIN_CELL_WIDTH_FOR_COMMAND = 38.0

MIN_COMMAND_CHARACTERS = 5
"""The number of characters that a shortened command must keep to be drawn."""

FADED_ENTRY_OPACITY = 0.42
"""Opacity of the log entries of a node that is down, and of a peer's known entries in one node's perspective."""

UNKNOWN_ENTRY_OPACITY = 0.15
"""Opacity of a peer's log entry that the observing node does not know about, in that node's perspective."""


class _EntryLabels(NamedTuple):
    """The job names of log entries by (index, term), and what the current lesson step talks about."""

    job_names: Mapping[tuple[int, int], str]
    focus: LessonFocus


def draw(context: RenderContext) -> DisplayList:
    ids = context.model.node_ids
    last = max((context.model.node(id).last_index for id in ids), default=0)
    # While a playground step is animated, size the cells for its result, so that they do not change in between.
    sizing_model = context.model if context.playground_step is None else context.latest_cluster_model
    longest = max(last, *(sizing_model.node(id).last_index for id in ids), 0)
    if context.view.is_first_look:
        longest = MAX_LOG_COLUMNS  # This makes the cells square, and too small for a command.
    cells = layout_log_grid(context.width, context.height, len(ids), longest)
    first = _first_visible_index(context, last, cells.columns - 1)  # Leave a column for nextIndex.
    labels = _EntryLabels(_find_job_names(context), find_lesson_focus(context))
    shapes: list[Shape] = [Text("title", 15, 20, "Logs", context.theme.ink, "panel")]
    if not context.comparison_title:  # The side-by-side comparison is not interactive.
        text, ink = _hover_text_and_colour(context, context.width - 80, is_scrollable=first > 1)
        shapes.append(Text("hover", context.width - 17, 20, text, ink, "label", "e", max_width=context.width - 80))
    areas: list[ClickableArea] = []
    shapes += _draw_index_labels(context, cells, first, last)
    for row, id in enumerate(ids):
        shapes += _draw_log_row(context, cells, row, id, first, labels)
        areas += _clickable_entry_areas(context.model.node(id), cells, row, first)
    shapes += _draw_match_index_markers(context, cells, first)
    marks = list(_draw_next_index_markers(context, cells, first))
    shapes += marks
    for mark in marks:
        box = Box(mark.x - 9, mark.y - 5, mark.x + 9, mark.y + 6)
        areas.insert(0, ClickableArea(("next", int(mark.key.removeprefix("next "))), box))
    shapes += _draw_legend(context)
    return DisplayList(tuple(shapes), tuple(areas))


def _find_job_names(context: RenderContext) -> Mapping[tuple[int, int], str]:
    return {} if context.playground_step is None else find_job_names(context.playground_step)


def _first_visible_index(context: RenderContext, last: int, columns: int) -> int:
    window = context.view.log_viewport
    is_following = context.features.is_live and context.shows_latest_state and last > columns
    first = (
        window.follow_log_end(last, columns, context.animation_time)
        if is_following
        else window.scroll_to_index(last, columns)
    )
    return max(1, first - context.view.logs_scroll)


def max_scroll_entries(context: RenderContext) -> int:
    return context.view.log_viewport.first_index - 1


def _draw_index_labels(context: RenderContext, cells: LogGrid, first: int, last: int) -> Iterator[Shape]:
    width = context.measure(str(first + cells.columns), "mono") + 5
    every = math.ceil(width / cells.column_spacing)
    for column in range(cells.columns):
        index = first + column
        if index > max(last, cells.columns) or index % every:
            continue
        yield Text(
            f"index {column}",
            cells.column_x(column) + cells.cell_width / 2,
            cells.top - 11,
            str(index),
            context.theme.muted,
            "mono",
            "center",
        )


def _draw_log_row(
    context: RenderContext, cells: LogGrid, row: int, id: int, first: int, labels: _EntryLabels
) -> Iterator[Shape]:
    model, theme, node = context.model, context.theme, context.model.node(id)
    is_up = model.node_availability(id) in ("running", "paused", "stopped", "waiting")
    y, key = cells.row_y(row), f"row {id}"
    middle = y + cells.cell_size / 2
    colour = theme.ink if is_up else theme.faint
    if id in labels.focus.nodes:
        yield Rect(f"{key} focus", 15, y, 45, y + cells.cell_size, theme.focus, radius=4, layer=ZOrder.MASKS)
    yield Text(f"{key} name", 21, middle, f"n{id}", colour, "panel")
    if context.is_leader(id):
        size = min(9.0, cells.cell_size * 0.45)
        yield glyphs.draw_crown(f"{key} crown", 59, middle, size, theme.term_colour(node.term), ZOrder.NODES)
    elif node.repair is not None:
        yield from glyphs.draw_damage_mark(f"{key} damage", 59, middle, min(8.0, cells.cell_size * 0.45), theme)
    for column in range(cells.columns):
        term = node.term_at(first + column)
        if term:
            yield from _draw_entry(
                context,
                cells,
                f"{key} {column}",
                (cells.column_x(column), y),
                (id, first + column, term),
                first + column <= node.commit_index,
                _entry_opacity(context, id, first + column, is_up),
                labels,
            )
    yield from _draw_compacted_prefix(context, cells, f"{key} compacted", y, node.first_log_index - first)
    if model.has_leader_died_before_reporting(id) and first <= node.last_index < first + cells.columns - 1:
        x = cells.column_x(node.last_index + 1 - first) + 2
        yield Text(f"{key} more", x, middle, "unreported", theme.muted, "label")
    if 0 < node.last_index < first:
        yield Text(f"{key} ends", cells.left, middle, f"ends at {node.last_index:,}", theme.faint, "label")
    beyond = node.last_index - (first + cells.columns - 1)
    if beyond > 0:
        x = cells.column_x(cells.columns) + 3
        yield Text(f"{key} beyond", x, middle, f"+{beyond:,}", theme.muted, "mono", max_width=context.width - x - 4)


def _draw_compacted_prefix(context: RenderContext, cells: LogGrid, key: str, y: float, columns: int) -> Iterator[Shape]:
    """Draw a bar in place of a node's compacted log entries, across the first `columns` columns of its row."""
    if columns <= 0:
        return
    theme, middle = context.theme, y + cells.cell_size / 2
    left, right = cells.left, cells.column_x(min(columns, cells.columns) - 1) + cells.cell_width
    yield Rect(key, left, middle - 2, right, middle + 2, fill=blend_colours(theme.muted, theme.panel, 0.4))


def _draw_entry(
    context: RenderContext,
    cells: LogGrid,
    key: str,
    corner: tuple[float, float],
    entry: tuple[int, int, int],
    committed: bool,
    opacity: float,
    labels: _EntryLabels,
) -> Iterator[Shape]:
    """Draw one log entry. `entry` is (node ID, index, term)."""
    id, index, term = entry
    theme, (x, y) = context.theme, corner
    colour = blend_colours(theme.term_colour(term), theme.panel, opacity)
    job = labels.job_names.get((index, term), "")
    hovered = context.view.hovered
    if committed:
        fill = blend_colours(colour, theme.panel, 0.87)
        ink = (
            theme.text_colour_on_term(term)
            if opacity == 1
            else blend_colours(theme.text_colour_on_term(term), fill, 0.8)
        )
        yield Rect(key, x, y, x + cells.cell_width, y + cells.cell_size, fill=fill)
    else:
        fill, ink = (
            blend_colours(colour, theme.panel, 0.14),
            blend_colours(theme.text_colour_on_term_tint(term), theme.panel, opacity),
        )
        yield Rect(key, x, y, x + cells.cell_width, y + cells.cell_size, fill=fill, outline=colour, width=2)
    command = job or _command_name(context, id, index) if cells.cell_width >= MIN_CELL_WIDTH_FOR_COMMAND else ""
    yield from _draw_entry_text(context, key, Box(x, y, x + cells.cell_width, y + cells.cell_size), term, command, ink)
    is_focused = job in labels.focus.words or index in labels.focus.indexes
    is_explained = context.highlighted_majorities is not None and (index, term) == context.highlighted_majorities.entry
    if is_focused or is_explained or (hovered is not None and hovered[:3] == ("cell", id, index)):
        yield Rect(
            f"{key} ring",
            x - 1,
            y - 1,
            x + cells.cell_width + 1,
            y + cells.cell_size + 1,
            outline=theme.ink,
            width=2,
            layer=ZOrder.TOP,
        )


def _draw_entry_text(context: RenderContext, key: str, box: Box, term: int, command: str, ink: str) -> Iterator[Text]:
    """Draw an entry's term and its command, or only the term if too little of the command would fit."""
    y, font = (box.y0 + box.y1) / 2, "cell" if box.height >= 16 or box.width >= MIN_CELL_WIDTH_FOR_COMMAND else "tiny"
    left, right = box.x0 + 8 + context.measure(str(term), font), box.x1 - 3
    if not command or not _is_command_recognisable(context, command, right - left):
        yield Text(f"{key} term", (box.x0 + box.x1) / 2, y, str(term), ink, font, "center")
        return
    yield Text(f"{key} term", box.x0 + 5, y, str(term), ink, font)
    font = "strong" if context.measure(command, "strong") <= right - left else "tiny"
    yield Text(f"{key} command", (left + right) / 2, y, command, ink, font, "center", right - left)


def _is_command_recognisable(context: RenderContext, command: str, width: float) -> bool:
    """Return whether the command, or enough of its beginning, fits into `width` in the smallest font."""
    return any(context.measure(text, "tiny") <= width for text in (command, f"{command[:MIN_COMMAND_CHARACTERS]}…"))


def _command_name(context: RenderContext, id: int, index: int) -> str:
    """Return "no-op" or the operation in a node's log entry, or "" if no node has reported it recently."""
    term = context.model.node(id).term_at(index)
    for node in map(context.model.node, (id, *context.model.node_ids)):
        if index in node.recent and node.term_at(index) == term:
            kind, operation = node.recent[index]
            return "no-op" if kind == "noop" else operation
    return ""


def _entry_opacity(context: RenderContext, id: int, index: int, is_up: bool) -> float:
    if context.peer_knowledge is not None and id in context.peer_knowledge:
        known = context.peer_knowledge[id]
        return FADED_ENTRY_OPACITY if known is not None and index <= known.last_index else UNKNOWN_ENTRY_OPACITY
    return 1.0 if is_up else FADED_ENTRY_OPACITY


def _clickable_entry_areas(node: ReplayedNode, cells: LogGrid, row: int, first: int) -> Iterator[ClickableArea]:
    y = cells.row_y(row)
    for column in range(cells.columns):
        if node.term_at(first + column):
            x = cells.column_x(column)
            yield ClickableArea(
                ("cell", node.id, first + column, column), Box(x, y, x + cells.column_spacing, y + cells.cell_size)
            )


def _leader_with_visible_progress(context: RenderContext, cells: LogGrid) -> ReplayedNode | None:
    """Return the leader, unless there is no room for its markers or another node's perspective hides them."""
    leader = context.model.leader
    is_hidden = leader is None or cells.row_pitch - cells.cell_size < 5 or leader.id in (context.peer_knowledge or ())
    return None if is_hidden else leader


def _draw_match_index_markers(context: RenderContext, cells: LogGrid, first: int) -> Iterator[Circle]:
    """Draw a dot below each follower's row at the leader's matchIndex, or left of the grid if that is earlier."""
    leader, gap = _leader_with_visible_progress(context, cells), cells.row_pitch - cells.cell_size
    for row, id in enumerate(context.model.node_ids):
        if leader is None or id not in leader.match_index or leader.match_index[id] - first >= cells.columns:
            continue
        column = leader.match_index[id] - first
        x = cells.left - 16 if column < 0 else cells.column_x(column) + cells.cell_width / 2
        y = cells.row_y(row) + cells.cell_size + min(7.0, gap * 0.52)
        yield Circle(f"match {id}", round(x), round(y), min(3.5, gap * 0.34), context.theme.ink)


def _draw_next_index_markers(context: RenderContext, cells: LogGrid, first: int) -> Iterator[Polygon]:
    """Draw a triangle below each follower's row at the leader's nextIndex for that follower."""
    leader, gap = _leader_with_visible_progress(context, cells), cells.row_pitch - cells.cell_size
    if leader is None:
        return
    size = min(5.0, gap * 0.42)
    for row, id in enumerate(context.model.node_ids):
        if not leader.next_index.get(id):
            continue
        column = leader.next_index[id] - first
        figure = glyphs.TRIANGLE_VERTICES
        if not 0 <= column < cells.columns:  # Off the grid: point towards the index.
            column, direction = (-1, -1) if column < 0 else (cells.columns, 1)
            figure = tuple((-direction * y, x) for x, y in figure)
        x, y = (
            cells.column_x(column) + cells.cell_width / 2,
            cells.row_y(row) + cells.cell_size + min(7.0, gap * 0.52),
        )
        colour = context.theme.ink if context.view.hovered == ("next", id) else context.theme.muted
        yield Polygon(f"next {id}", x, y, glyphs.scale_polygon(figure, size), fill=colour)


def _draw_legend(context: RenderContext) -> Iterator[Shape]:
    theme, y = context.theme, context.height - 17
    colour = theme.muted
    yield Rect("legend committed", 16, y - 5, 26, y + 5, fill=colour)
    yield Text("legend committed words", 31, y, "committed", colour, "label")
    x = 31 + context.measure("committed", "label") + 14
    yield Rect("legend not yet", x, y - 5, x + 10, y + 5, outline=colour, width=1.5)
    yield Text("legend not yet words", x + 15, y, "uncommitted", colour, "label")
    x += 15 + context.measure("uncommitted", "label") + 18
    yield Circle("legend match", x, y, 3.5, theme.ink)
    yield Text("legend match words", x + 8, y, "matchIndex", colour, "label")
    x += 8 + context.measure("matchIndex", "label") + 18
    if x + 10 + context.measure("nextIndex", "label") > context.width - 4 and context.width < NARROW_PANEL_WIDTH:
        return
    yield Polygon("legend next", x, y, glyphs.scale_polygon(glyphs.TRIANGLE_VERTICES, 6), fill=colour)
    yield Text("legend next words", x + 10, y, "nextIndex", colour, "label")


def _hover_text_and_colour(context: RenderContext, max_width: float, *, is_scrollable: bool) -> tuple[str, str]:
    if context.view.is_first_look:
        return "each entry shows its term", context.theme.muted
    hovered = context.view.hovered
    if hovered is not None and hovered[0] == "cell":
        return describe_entry(context, int(hovered[1]), int(hovered[2])), context.theme.ink
    if is_scrollable:
        return "scroll for earlier entries", context.theme.muted
    if context.width < NARROW_PANEL_WIDTH or context.is_touch:
        return context.word_hint("click an entry"), context.theme.muted
    fits = context.measure(HOVER_HINTS[0], "label") <= max_width
    return HOVER_HINTS[0] if fits and not context.runs_student_code else HOVER_HINTS[1], context.theme.muted


def describe_entry(context: RenderContext, id: int, index: int) -> str:
    """Describe a log entry: its term, its command, and how many voters have stored or committed it."""
    node = context.model.node(id)
    term = node.term_at(index)
    if not term:
        return HOVER_HINTS[0]
    job = _find_job_names(context).get((index, term))
    command = f"Submit {job}" if job else _command_name(context, id, index) or "a command"
    return f"index {index}, term {term}: {command}, {_describe_commit_status(context, index, term)}"


def _describe_commit_status(context: RenderContext, index: int, term: int) -> str:
    voters, holder_ids = (
        context.model.voters,
        find_nodes_with_entry(ClusterState(context.model.fold.nodes), index, term),
    )
    holders = [context.model.node(id) for id in voters if id in holder_ids]
    committed = [node for node in holders if node.commit_index >= index]
    if committed:
        return f"committed on {len(committed)} of {len(voters)}"
    return f"on {len(holders)} of {len(voters)}, not committed"
