"""The Logs panel: a grid with one row per node, and one column per log index or run of bookkeeping entries.

An entry is filled if its node knows that it is committed, and outlined otherwise. It shows its term, its command
and its job. Bookkeeping entries are pale, so that the entries about jobs stand out.

log_columns.py divides the logs into columns, and log_labels.py names the entries.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from glassraft.events import ReplayedNode
from glassraft.gui.drawing.layout import NARROW_PANEL_WIDTH, Box, LogGrid, layout_log_grid
from glassraft.gui.drawing.shapes import Circle, ClickableArea, DisplayList, Polygon, Rect, Shape, Text, ZOrder
from glassraft.gui.drawing.theme import blend_colours
from glassraft.gui.scene import glyphs
from glassraft.gui.scene.client_requests import find_job_names
from glassraft.gui.scene.lesson_focus import LessonFocus, find_lesson_focus
from glassraft.gui.scene.log_columns import MAX_EXAMINED_ENTRIES, LogColumns, find_columns
from glassraft.gui.scene.log_labels import CellText, EntryLabel, count_copies, is_scripted, label_entry, word_cell
from glassraft.gui.scene.render_context import RenderContext

HOVER_HINTS = ("point at an entry for details, or click it for an explanation", "point at an entry, or click it")

MIN_CELL_WIDTH_FOR_COMMAND = 38.0
"""A narrower cell shows only its term. That happens only in a lesson that shows long logs in full."""

MIN_CELL_WIDTH_FOR_TERM_PREFIX = 70.0

MARKER_WIDTH = 9.0
"""The space at the right end of each cell for a matchIndex or nextIndex marker."""

JOB_NAME_FONT_BY_TEXT_LINES = {1: "strong", 2: "large strong", 3: "node"}
"""The font of a cell that shows only a job's name."""

FADED_ENTRY_OPACITY = 0.42
"""Opacity of the log entries of a node that is down, and of a peer's known entries in one node's perspective."""

UNKNOWN_ENTRY_OPACITY = 0.15
"""Opacity of a peer's log entry that the observing node does not know about, in that node's perspective."""


class _VisibleLogs(NamedTuple):
    """The part of the logs that the panel shows, and what the current lesson step talks about."""

    cells: LogGrid
    columns: LogColumns
    first_column: int
    labels: Mapping[tuple[int, int], EntryLabel]
    """The label of the first entry of each cell, by (index, term)."""
    focus: LessonFocus
    shows_names_only: bool
    """Whether cells omit "submit", because a lesson that only submits jobs is about the log."""

    def indexes(self, column: int) -> range:
        """Return the log indexes of a column of the grid."""
        return self.columns.indexes(self.first_column + column)

    def find_column(self, index: int) -> int:
        """Return the column of the grid that holds `index`. It is outside the grid if the index is out of view."""
        return self.columns.find_column(index) - self.first_column

    def find_cells(self, node: ReplayedNode) -> Iterator[tuple[int, range]]:
        """Yield the column and the log indexes of each of a node's visible cells."""
        for column in range(self.cells.columns):
            indexes = self.indexes(column)
            if node.term_at(indexes.start):
                yield column, range(indexes.start, min(indexes.stop, node.last_index + 1))


def draw(context: RenderContext) -> DisplayList:
    ids, logs = context.model.node_ids, _find_visible_logs(context)
    shapes: list[Shape] = [Text("title", 15, 20, "Logs", context.theme.ink, "panel")]
    if not context.comparison_title:  # The side-by-side comparison is not interactive.
        text, ink = _hover_text_and_colour(context, logs, context.width - 80)
        shapes.append(Text("hover", context.width - 17, 20, text, ink, "label", "e", max_width=context.width - 80))
    areas: list[ClickableArea] = []
    shapes += _draw_index_labels(context, logs)
    for row, id in enumerate(ids):
        shapes += _draw_log_row(context, logs, row, id)
        areas += _clickable_entry_areas(context.model.node(id), logs, row)
    for mark in _draw_progress_markers(context, logs):
        shapes.append(mark)
        if isinstance(mark, Polygon):
            box = Box(mark.x - 7, mark.y - 7, mark.x + 7, mark.y + 7)
            areas.insert(0, ClickableArea(("next", int(mark.key.removeprefix("next "))), box))
    shapes += _draw_legend(context, logs.cells)
    return DisplayList(tuple(shapes), tuple(areas))


def _find_visible_logs(context: RenderContext) -> _VisibleLogs:
    columns = find_columns(context, collapses=not _shows_whole_logs(context))
    cells = _layout_cells(context, columns.last_index)
    first = _first_visible_column(context, columns, cells.columns - context.shows("progress"))  # One is for nextIndex.
    labels = _label_cells(
        context, [columns.indexes(first + column) for column in range(cells.columns)], columns.last_index
    )
    only_submits = all(each.is_bookkeeping or each.operation == "Submit" for each in labels.values())
    shows_names_only = only_submits and _shows_whole_logs(context)
    return _VisibleLogs(cells, columns, first, labels, find_lesson_focus(context), shows_names_only)


def _shows_whole_logs(context: RenderContext) -> bool:
    """Return whether the window shows a lesson or a recorded scenario, whose text may mention any entry."""
    is_free_play = context.playground_step is not None and not (context.lesson_runner or context.comparison_title)
    return is_scripted(context) and not is_free_play


def _layout_cells(context: RenderContext, last: int) -> LogGrid:
    """Lay out cells that are wide enough to read. A lesson or a recorded scenario shows whole logs instead."""
    ids = context.model.node_ids
    # While a playground step is animated, size the cells for its result, so that they do not change in between.
    sizing_model = context.model if context.playground_step is None else context.latest_cluster_model
    longest = max(last, *(sizing_model.node(id).last_index for id in ids), 0)
    whole = longest if _shows_whole_logs(context) else 0
    return layout_log_grid(context.width, context.height, len(ids), whole, context.measure(f"job {longest}", "tiny"))


def _label_cells(context: RenderContext, columns: Sequence[range], last: int) -> Mapping[tuple[int, int], EntryLabel]:
    """Label the first entry of each cell."""
    nodes, scripted = context.model.fold.nodes.values(), _find_job_names(context)
    labels = {}
    for indexes in columns:
        is_examined = len(indexes) == 1 or indexes.start > last - MAX_EXAMINED_ENTRIES
        for term in {node.term_at(indexes.start) for node in nodes} - {0}:
            labels[indexes.start, term] = (
                label_entry(context, indexes.start, term, scripted) if is_examined else EntryLabel(indexes.start, term)
            )
    return labels


def _find_job_names(context: RenderContext) -> Mapping[tuple[int, int], str]:
    return {} if context.playground_step is None else find_job_names(context.playground_step)


def _first_visible_column(context: RenderContext, columns: LogColumns, count: int) -> int:
    viewport = context.view.log_viewport
    if context.features.is_live and context.shows_latest_state and len(columns.starts) > count:
        viewport.follow_log_end(columns.starts, count, context.animation_time)
    else:
        viewport.scroll_to_end(columns.starts, count)
    return max(0, viewport.first_column - context.view.logs_scroll)


def max_scroll_entries(context: RenderContext) -> int:
    return context.view.log_viewport.first_column


def _draw_index_labels(context: RenderContext, logs: _VisibleLogs) -> Iterator[Shape]:
    cells = logs.cells
    y, colour = cells.top - 10, context.theme.muted
    yield Text("index heading", 21, y, "index", colour, "label")
    for column in range(cells.columns):
        x, indexes = cells.column_x(column) + cells.cell_width / 2, logs.indexes(column)
        text = f"{indexes[0]}-{indexes[-1]}" if len(indexes) > 1 else str(indexes[0])
        if len(indexes) > 1 and context.measure(text, "mono") > cells.cell_width:
            text = f"{indexes[0]}-"
        yield Text(f"index {column}", x, y, text, colour, "mono", "center")


def _draw_log_row(context: RenderContext, logs: _VisibleLogs, row: int, id: int) -> Iterator[Shape]:
    model, theme, node, cells = context.model, context.theme, context.model.node(id), logs.cells
    is_up = model.node_availability(id) in ("running", "paused", "stopped", "waiting")
    y, key = cells.row_y(row), f"row {id}"
    middle = y + cells.cell_size / 2
    colour = theme.ink if is_up else theme.faint
    if id in logs.focus.nodes:
        yield Rect(f"{key} focus", 15, y, 45, y + cells.cell_size, theme.focus, radius=4, layer=ZOrder.MASKS)
    yield Text(f"{key} name", 21, middle, f"n{id}", colour, "panel")
    if context.is_leader(id):
        size = min(9.0, cells.cell_size * 0.45)
        yield glyphs.draw_crown(f"{key} crown", 59, middle, size, theme.term_colour(node.term), ZOrder.NODES)
    elif node.repair is not None:
        yield from glyphs.draw_damage_mark(f"{key} damage", 59, middle, min(8.0, cells.cell_size * 0.45), theme)
    for column, indexes in logs.find_cells(node):
        box = Box(cells.column_x(column), y, cells.column_x(column) + cells.cell_width, y + cells.cell_size)
        opacity = _entry_opacity(context, id, indexes.start, is_up)
        yield from _draw_cell(context, logs, f"{key} {column}", box, node, indexes, opacity)
    yield from _draw_compacted_prefix(context, cells, f"{key} compacted", y, logs.find_column(node.first_log_index))
    last_column = logs.find_column(node.last_index)
    if model.has_leader_died_before_reporting(id) and 0 <= last_column < cells.columns - 1:
        yield Text(f"{key} more", cells.column_x(last_column + 1) + 2, middle, "unreported", theme.muted, "label")
    if node.last_index and last_column < 0:
        yield Text(f"{key} ends", cells.left, middle, f"ends at {node.last_index:,}", theme.faint, "label")
    beyond = node.last_index - logs.indexes(cells.columns - 1)[-1]
    if beyond > 0:
        x = cells.column_x(cells.columns)
        yield Text(f"{key} beyond", x, middle, f"+{beyond:,}", theme.muted, "mono", max_width=context.width - x - 1)


def _draw_compacted_prefix(context: RenderContext, cells: LogGrid, key: str, y: float, columns: int) -> Iterator[Shape]:
    """Draw a bar in place of a node's compacted log entries, across the first `columns` columns of its row."""
    if columns <= 0:
        return
    theme, middle = context.theme, y + cells.cell_size / 2
    left, right = cells.left, cells.column_x(min(columns, cells.columns) - 1) + cells.cell_width
    yield Rect(key, left, middle - 2, right, middle + 2, fill=blend_colours(theme.muted, theme.panel, 0.4))


def _draw_cell(
    context: RenderContext, logs: _VisibleLogs, key: str, box: Box, node: ReplayedNode, indexes: range, opacity: float
) -> Iterator[Shape]:
    """Draw a node's entries at `indexes`, which have the same term."""
    theme, term = context.theme, node.term_at(indexes.start)
    colour = blend_colours(theme.term_colour(term), theme.panel, opacity)
    label = word_cell(logs.labels[indexes.start, term], len(indexes), names_only=logs.shows_names_only)
    ink = theme.muted if label.is_bookkeeping else theme.text_colour_on_term_tint(term)
    if node.commit_index < indexes.start:
        yield Rect(key, *box, fill=theme.panel, outline=colour, width=1 if label.is_bookkeeping else 2)
    elif label.is_bookkeeping:
        ink = blend_colours(theme.ink, theme.muted, 0.4)
        yield Rect(key, *box, fill=blend_colours(colour, theme.panel, 0.3))
    else:
        ink = theme.text_colour_on_term(term) if opacity == 1 else theme.ink  # A faded fill is close to the panel's.
        yield Rect(key, *box, fill=blend_colours(colour, theme.panel, 0.95))
    if node.commit_index in indexes[:-1]:  # Only the end of the run is outlined.
        left = box.x1 - max(4.0, box.width * (indexes[-1] - node.commit_index) / len(indexes))
        yield Rect(f"{key} uncommitted", left, box.y0, box.x1, box.y1, fill=theme.panel, outline=colour, width=1)
    ink = blend_colours(ink, theme.panel, min(1.0, opacity * 1.5))
    is_damaged = any(index in indexes for index in context.model.damaged_entries.get(node.id, ()))
    yield from _draw_entry_text(context, logs.cells, key, box._replace(x1=box.x1 - 12 * is_damaged), term, label, ink)
    if is_damaged:
        yield from glyphs.draw_damage_mark(f"{key} damage", box.x1 - 8, box.y0 + 8, 7, theme)
    hovered, explained = context.view.hovered, context.highlighted_majorities
    is_focused = label.short_subject in logs.focus.words or indexes.start in logs.focus.indexes
    is_explained = explained is not None and explained.entry[0] in indexes and explained.entry[1] == term
    if (
        is_focused
        or is_explained
        or (hovered is not None and hovered[:2] == ("cell", node.id) and hovered[2] in indexes)
    ):
        yield Rect(
            f"{key} ring", box.x0 - 1, box.y0 - 1, box.x1 + 1, box.y1 + 1, outline=theme.ink, width=2, layer=ZOrder.TOP
        )


def _draw_entry_text(
    context: RenderContext, cells: LogGrid, key: str, box: Box, term: int, label: CellText, ink: str
) -> Iterator[Text]:
    """Draw an entry's term above its label or, in a low cell, to the left of it."""
    left, right, top = box.x0 + 4, box.x1 - 2, box.y0
    if box.width < MIN_CELL_WIDTH_FOR_COMMAND:
        yield Text(f"{key} term", (box.x0 + box.x1) / 2, (top + box.y1) / 2, str(term), ink, "cell", "center")
        return
    if cells.text_lines == 3:
        caption = "term " if context.measure(f"term {term}", "cell") <= right - left - MARKER_WIDTH else ""
        yield Text(f"{key} caption", left, top + 9, caption, ink, "mono")
        yield Text(f"{key} term", left + context.measure(caption, "mono"), top + 9, str(term), ink, "cell")
        left, top = box.x0 + 2, top + 14
    else:
        term_text = _abbreviate_term(cells, term)
        yield Text(f"{key} term", left, (top + box.y1) / 2, term_text, ink, "cell")
        left += context.measure(term_text, "cell") + 2
        right -= MARKER_WIDTH * context.shows("progress")
    lines = _list_wordings(label, has_two_lines=cells.text_lines > 1)
    fonts = ["mono" if label.is_bookkeeping else "strong" if cells.text_lines == 3 else "cell", "tiny"]
    if not label.action:
        fonts.insert(0, JOB_NAME_FONT_BY_TEXT_LINES[cells.text_lines])
    with_task = f"{label.subject} {label.task}" if label.task and label.action == "submit" else ""
    if with_task and "job" in lines and context.measure(with_task, fonts[0]) <= right - left:
        lines["job"] = [with_task]
    for i, (name, wordings) in enumerate(lines.items()):
        choices = [(text, font) for text in wordings for font in fonts]
        text, font = next((each for each in choices if context.measure(*each) <= right - left), choices[-1])
        y = (top + box.y1 - 1) / 2 + min(16.0, (box.y1 - top - 3) / 2) * (i - (len(lines) - 1) / 2)
        if context.lesson_runner is None or context.measure(text, font) <= right - left:  # A lesson truncates no word.
            yield Text(f"{key} {name}", (left + right) / 2, y, text, ink, font, "center", right - left)


def _abbreviate_term(cells: LogGrid, term: int) -> str:
    """Return a term as "t2" if there is room, because a bare number reads like an index."""
    return f"t{term}" if cells.cell_width >= MIN_CELL_WIDTH_FOR_TERM_PREFIX else str(term)


def _list_wordings(label: CellText, *, has_two_lines: bool) -> dict[str, Sequence[str]]:
    """Return the possible texts for each line of a cell, longest first."""
    action, subject, name = label.action, label.subject, label.short_subject
    if not action:
        return {"job": [name]}
    if not subject:
        return {"command": [action]}
    if has_two_lines:
        return {"command": [action], "job": [subject, name]}
    is_name_clear = name[0].isalpha()  # A bare number would be confused with the term next to it.
    is_named_submission = action == "submit" and not label.is_bookkeeping and is_name_clear
    return {"command": [f"{action} {subject}", f"{action} {name}", name if is_named_submission else action]}


def _entry_opacity(context: RenderContext, id: int, index: int, is_up: bool) -> float:
    if context.peer_knowledge is not None and id in context.peer_knowledge:
        known = context.peer_knowledge[id]
        return FADED_ENTRY_OPACITY if known is not None and index <= known.last_index else UNKNOWN_ENTRY_OPACITY
    return 1.0 if is_up else FADED_ENTRY_OPACITY


def _clickable_entry_areas(node: ReplayedNode, logs: _VisibleLogs, row: int) -> Iterator[ClickableArea]:
    """Yield the areas of a node's cells. A click on a run selects its newest entry."""
    y = logs.cells.row_y(row)
    for column, indexes in logs.find_cells(node):
        box = Box(logs.cells.column_x(column), y, logs.cells.column_x(column + 1), y + logs.cells.cell_size)
        yield ClickableArea(("cell", node.id, indexes[-1], column), box)


def _draw_progress_markers(context: RenderContext, logs: _VisibleLogs) -> Iterator[Circle | Polygon]:
    """Draw a dot at the leader's matchIndex and a triangle at its nextIndex, inside each follower's row."""
    leader, theme, cells = context.model.leader, context.theme, logs.cells
    if leader is None or not context.shows("progress") or leader.id in (context.peer_knowledge or ()):
        return
    for row, id in enumerate(context.model.node_ids):
        y = round(cells.row_y(row) + (9 if cells.text_lines == 3 else cells.cell_size / 2))  # Level with the term.
        if id in leader.match_index and (column := logs.find_column(leader.match_index[id])) < cells.columns:
            x = cells.left - 7 if column < 0 else cells.column_x(column + 1) - 8
            yield Circle(f"match {id}", x, y, 4, theme.ink, theme.panel, 1, layer=ZOrder.TOP)
        if not leader.next_index.get(id):
            continue
        column, figure = logs.find_column(leader.next_index[id]), glyphs.TRIANGLE_VERTICES
        x = cells.column_x(column + 1) - 8
        if not 0 <= column < cells.columns:  # Off the grid: point towards the index.
            x, direction = (cells.left - 17, -1) if column < 0 else (cells.column_x(cells.columns) - 8, 1)
            figure = tuple((-direction * y, x) for x, y in figure)
        elif leader.next_index[id] > logs.indexes(column).start:  # Inside a run, it follows the dot.
            x += MARKER_WIDTH
        elif not context.model.node(id).term_at(logs.indexes(column).start):
            x = cells.column_x(column) + cells.cell_width / 2
        colour = theme.ink if context.view.hovered == ("next", id) else theme.muted
        yield Polygon(f"next {id}", x, y, glyphs.scale_polygon(figure, 8), colour, theme.panel, 1, layer=ZOrder.TOP)


def _draw_legend(context: RenderContext, cells: LogGrid) -> Iterator[Shape]:
    """Draw as many items of the legend as fit."""
    items = ["committed", "uncommitted"]
    items += ["matchIndex", "nextIndex"] if context.shows("progress") else []
    items += [] if cells.text_lines == 3 else ["term"]
    theme, colour, x, y = context.theme, context.theme.muted, 21.0, context.height - 17
    term = max((node.last_term for node in context.model.fold.nodes.values()), default=0)
    term_text = _abbreviate_term(cells, term or 1)
    for name in (*items, "bookkeeping"):
        x += max(0.0, context.measure(term_text, "cell") - 10) if name == "term" else 0.0
        key, end = f"legend {name} symbol", x + 10 + context.measure(name, "label")
        if end > context.width - 4:
            return
        swatch = Rect(key, x - 5, y - 5, x + 5, y + 5, fill=colour)
        symbols: dict[str, Shape] = {
            "committed": swatch,
            "uncommitted": replace(swatch, fill="", outline=colour, width=1.5),
            "bookkeeping": replace(swatch, fill=blend_colours(colour, theme.panel, 0.3)),
            "matchIndex": Circle(key, x, y, 3.5, theme.ink),
            "nextIndex": Polygon(key, x, y, glyphs.scale_polygon(glyphs.TRIANGLE_VERTICES, 6), fill=colour),
            "term": Text(key, x + 5, y, term_text, theme.ink, "cell", "e"),
        }
        yield symbols[name]
        yield Text(f"legend {name} words", x + 10, y, name, colour, "label")
        x = end + 19


def _hover_text_and_colour(context: RenderContext, logs: _VisibleLogs, max_width: float) -> tuple[str, str]:
    hovered = context.view.hovered
    if hovered is not None and hovered[0] == "cell":
        return describe_entry(context, int(hovered[1]), int(hovered[2])), context.theme.ink
    if not context.shows("details"):
        return "", context.theme.muted
    if logs.first_column:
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
    label = label_entry(context, index, term, _find_job_names(context))
    text = f"index {index}, term {term}: {label.text}, {count_copies(context, index, term).text}"
    return " · ".join(filter(None, (text, label.task, label.detail)))
