"""The part of the logs that is in view: which columns the Logs panel shows, where, and in which type.

The panel follows the end of the logs. In the simple view, an earlier entry that the text discusses stays at the left,
and the columns between it and the newest ones are omitted.
"""

from bisect import bisect_right
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import accumulate, chain, count
from typing import Final, Literal, NamedTuple

from glassraft.events import ReplayedNode
from glassraft.gui.drawing import layout
from glassraft.gui.drawing.layout import LogGrid
from glassraft.gui.scene.lessons.lesson_focus import LessonFocus, find_lesson_focus
from glassraft.gui.scene.log_grid import log_columns
from glassraft.gui.scene.log_grid.log_cell_text import CellStyle, list_labelled_styles, list_term_styles
from glassraft.gui.scene.log_grid.log_columns import MAX_EXAMINED_ENTRIES, LogColumns
from glassraft.gui.scene.log_grid.log_extent import LogExtent, find_log_extent, needs_room_for_markers
from glassraft.gui.scene.log_grid.log_labels import (
    EntryLabel,
    find_scripted_names,
    is_foldable,
    label_entry,
    shows_whole_logs,
)
from glassraft.gui.scene.render_context import RenderContext
from glassraft.gui.scene.simple.simple_view import find_discussed_indexes

COLUMN_SPACING: Final = 2.0
GAP_WIDTH: Final = 6.0
OMISSION_WIDTH: Final = 14.0
RIGHT_MARGIN: Final = 4.0

SPARE_WIDTH: Final = 3 * (GAP_WIDTH + COLUMN_SPACING)
"""The part of a row of the simple view that is set aside for gaps, or for the number of entries that do not fit."""

MIN_ENTRIES_IN_VIEW: Final = 5
MIN_ENTRIES_IN_NARROW_VIEW: Final = 4
"""Enough for a lost entry, and for the submission, the claim and the result of its retry."""
MAX_ENTRIES_IN_VIEW: Final = 8
"""The cells are widened beyond their text so that no more fit, unless whole logs need more."""

ColumnKind = Literal["entries", "gap", "omitted"]
Labels = Mapping[tuple[int, int], EntryLabel]


class Column(NamedTuple):
    """A visible column, between the x coordinates `x0` and `x1`."""

    kind: ColumnKind
    indexes: range
    x0: float
    x1: float


class VisibleLogs(NamedTuple):
    """The part of the logs that the panel shows, and what the current text talks about."""

    cells: LogGrid
    columns: Sequence[Column]
    labels: Labels
    """The label of the first entry of each cell, by (index, term)."""
    focus: LessonFocus
    shows_names_only: bool
    """Whether cells omit "submit", because a lesson that only submits jobs is about the log."""
    style: CellStyle | None = None
    """The style of the simple view's cells, or None in the detailed view."""
    discussed: Collection[int] = ()
    """The log indexes that the simple view's text is about."""

    def find_column(self, index: int) -> int:
        """Return the number of the column that holds `index`. It is -1 or the number of columns if out of view."""
        if index >= self.columns[-1].indexes.stop:
            return len(self.columns)
        return bisect_right(self.columns, index, key=lambda column: column.indexes.start) - 1

    def find_cells(self, node: ReplayedNode) -> Iterator[tuple[int, range]]:
        """Yield the column number and the log indexes of each of a node's visible cells."""
        for number, (kind, indexes, _, _) in enumerate(self.columns):
            if kind != "omitted" and node.term_at(indexes.start):
                yield number, range(indexes.start, min(indexes.stop, node.last_index + 1))


def find_visible_logs(context: RenderContext) -> VisibleLogs:
    return _find_detailed_logs(context) if context.shows("details") else _find_simple_logs(context)


def _find_detailed_logs(context: RenderContext) -> VisibleLogs:
    extent = find_log_extent(context)
    is_whole = shows_whole_logs(context)
    is_about_logs = _is_about_logs(context, extent)
    must_fit = is_about_logs or bool(context.comparison_title)  # A comparison cannot be scrolled.
    columns = log_columns.list_every_index(context) if is_whole else log_columns.collapse_bookkeeping(context)
    longest = extent.last_index
    label_width = context.measure(f"job {longest}", "tiny") + context.measure(str(extent.last_term)[1:], "cell")
    rows = len(context.model.node_ids)
    cells = layout.layout_log_grid(context.width, context.height, rows, longest if must_fit else 0, label_width)
    placed = _place_detailed_columns(context, columns, cells)
    labels = _label_cells(context, (column.indexes for column in placed), columns.last_index)
    return VisibleLogs(cells, placed, labels, find_lesson_focus(context), is_about_logs)


def _place_detailed_columns(context: RenderContext, columns: LogColumns, cells: LogGrid) -> list[Column]:
    """Scroll to the newest entries, and fill the grid from there."""
    room = cells.columns - 1  # One column is for nextIndex.
    wide_span = min(room, _count_spanned_cells(cells.text_lines))
    spans = [wide_span if start in columns.wide else 1 for start in columns.starts[-room:]]
    fitting = bisect_right([*accumulate(reversed(spans))], room) if sum(spans) > room else room
    number = _scroll(context, columns.starts, fitting)
    placed = []
    cell = 0
    while cell < cells.columns:
        indexes = columns.indexes(number)
        end = cell + (wide_span if indexes.start in columns.wide else 1)
        if end > cells.columns:
            break
        placed.append(Column("entries", indexes, cells.column_x(cell), cells.column_x(end - 1) + cells.cell_width))
        number += 1
        cell = end
    return placed


def _count_spanned_cells(label_lines: int) -> int:
    """Return the width of a wide entry, in cells."""
    return 2 if label_lines > 1 else 3


def _find_simple_logs(context: RenderContext) -> VisibleLogs:
    focus = find_lesson_focus(context)
    discussed = find_discussed_indexes(context) if context.lesson_runner is None else focus.indexes
    extent = find_log_extent(context)
    is_whole = _is_about_logs(context, extent)
    columns = log_columns.list_every_index(context) if is_whole else log_columns.fold_bookkeeping(context, discussed)
    cells, style = _layout_simple_cells(context, extent)
    placed = _place_simple_columns(context, columns, cells, style, discussed)
    labels = _label_cells(context, (each.indexes for each in placed if each.kind == "entries"), columns.last_index)
    return VisibleLogs(cells, placed, labels, focus, is_whole, style, discussed)


def _is_about_logs(context: RenderContext, extent: LogExtent) -> bool:
    """Return whether a script only submits jobs. Every entry then has a column, even if just its term fits."""
    return shows_whole_logs(context) and not extent.has_job_commands


def _label_cells(context: RenderContext, columns: Iterable[range], last: int) -> Labels:
    """Label the first entry of each cell."""
    nodes, scripted = context.model.fold.nodes.values(), find_scripted_names(context)
    labels = {}
    for indexes in columns:
        is_examined = len(indexes) == 1 or indexes.start > last - MAX_EXAMINED_ENTRIES
        for term in {node.term_at(indexes.start) for node in nodes} - {0}:
            labels[indexes.start, term] = (
                label_entry(context, indexes.start, term, scripted) if is_examined else EntryLabel(indexes.start, term)
            )
    return labels


def _list_samples(context: RenderContext, extent: LogExtent) -> list[list[str]]:
    """Return the lines of text for which the cells need room. A job that is named after its term needs none."""
    if not _is_about_logs(context, extent):
        numbered = ["submit", f"job {'0' * len(str(extent.last_index))}"]
        return [numbered, *(["submit", each.job] for each in extent.entries if each.job)]
    if not extent.entries:
        return [["no-op"]]
    return [[each.job or each.action] for each in extent.entries if each.action and each.job != f"t{each.term}"]


def _layout_simple_cells(context: RenderContext, extent: LogExtent) -> tuple[LogGrid, CellStyle]:
    """Choose the largest type in which enough cells fit. For a script, that is all of them if possible."""
    rows = layout.layout_simple_log_rows(context.height, len(context.model.node_ids))
    has_markers = needs_room_for_markers(context)

    def select_fitting(styles: Iterable[CellStyle]) -> list[CellStyle]:
        return [style for style in styles if style.fits_height(rows.cell_size)]

    styles = term_styles = select_fitting(list_term_styles(context, extent.last_term, has_markers=has_markers))
    if samples := _list_samples(context, extent):
        styles = select_fitting(list_labelled_styles(context, extent.last_term, samples, has_markers=has_markers))
    available = context.width - rows.left - RIGHT_MARGIN - SPARE_WIDTH
    wanted = MIN_ENTRIES_IN_NARROW_VIEW if context.width < layout.NARROW_PANEL_WIDTH else MIN_ENTRIES_IN_VIEW
    candidates = [(style, wanted) for style in styles]
    spare = 1 if has_markers else 0  # The column for nextIndex.
    if _is_about_logs(context, extent):
        whole = max(wanted, extent.last_index + spare)
        candidates = [(style, whole) for style in (*styles, *term_styles)] + candidates
    elif extent.entries:
        unfolded = {
            each.log_index
            for each in extent.entries
            if each.has_outcome or (each.action and not is_foldable(each.operation))
        }
        candidates = [(style, max(wanted, len(unfolded) + spare)) for style in styles] + candidates

    def count_cells(style: CellStyle) -> int:
        return int(available // (max(style.min_width + 1, layout.MIN_LOG_CELL_WIDTH) + COLUMN_SPACING))

    narrowest = max(styles, key=count_cells)
    style, needed = next(((style, n) for style, n in candidates if count_cells(style) >= n), (narrowest, 1))
    cell_count = max(needed, min(count_cells(style), MAX_ENTRIES_IN_VIEW))
    return replace(rows, columns=cell_count, cell_width=available // cell_count - COLUMN_SPACING), style


def _place_simple_columns(
    context: RenderContext, columns: LogColumns, cells: LogGrid, style: CellStyle, discussed: Collection[int]
) -> list[Column]:
    """Scroll to the newest entries that fit next to the discussed ones, and place the columns from there."""
    pinned = sorted({columns.find_column(index) for index in discussed if 1 <= index <= columns.last_index})
    starts = [start for start in columns.starts if start == 1 or start not in columns.gaps]
    right = context.width - RIGHT_MARGIN
    last_needed = columns.last_index + 1 if context.shows("progress") else columns.last_index
    wide_span = 1 if style.term_place == "alone" else _count_spanned_cells(style.label_lines)

    def place(first_index: int) -> list[Column]:
        return _place_columns(columns, cells, wide_span, pinned, columns.find_column(first_index), right)

    fitting = 1
    while fitting < len(starts) and place(starts[-fitting - 1])[-1].indexes[-1] >= last_needed:
        fitting += 1
    first = _scroll(context, starts, fitting)
    if context.view.logs_scroll:
        pinned = []
        right -= 2 * (GAP_WIDTH + COLUMN_SPACING)  # Leave space for the number of later entries.
    return place(starts[min(first, len(starts) - 1)] if starts else 1)


def _place_columns(
    columns: LogColumns, cells: LogGrid, wide_span: int, pinned: Sequence[int], first: int, right: float
) -> list[Column]:
    """Place the `pinned` columns before `first`, and then those from `first` that end to the left of `right`."""
    widths = {"entries": cells.cell_width, "gap": GAP_WIDTH, "omitted": OMISSION_WIDTH}
    placed: list[Column] = []
    x = cells.left
    for kind, indexes in _list_columns(columns, pinned, first):
        # The newest entry leaves room for a committed gap and an uncommitted one, so that renewals scroll nothing.
        limit = right if kind == "gap" else right - 2 * (GAP_WIDTH + COLUMN_SPACING)
        span = wide_span if kind == "entries" and indexes.start in columns.wide else 1
        end = x + span * (widths[kind] + COLUMN_SPACING) - COLUMN_SPACING
        if placed and end > limit:
            break
        placed.append(Column(kind, indexes, x, end))
        x = end + COLUMN_SPACING
    return placed


def _list_columns(columns: LogColumns, pinned: Sequence[int], first: int) -> Iterator[tuple[ColumnKind, range]]:
    """Yield the kind and the indexes of the `pinned` columns before `first`, and of all columns from `first`."""
    previous = None
    for number in chain((each for each in pinned if each < first), count(first)):
        indexes = columns.indexes(number)
        if previous is not None and previous.stop < indexes.start:
            between = range(previous.stop, indexes.start)
            is_one_gap = between.start in columns.gaps and between == columns.indexes(number - 1)
            yield "gap" if is_one_gap else "omitted", between
        yield "gap" if indexes.start in columns.gaps else "entries", indexes
        previous = indexes


def _scroll(context: RenderContext, starts: Sequence[int], fitting: int) -> int:
    """Move the viewport so that it shows the last `fitting` of the columns at `starts`. Return the first in view."""
    viewport = context.view.log_viewport
    if context.features.is_live and context.shows_latest_state and len(starts) > fitting:
        viewport.follow_log_end(starts, fitting, context.animation_time)
    else:
        viewport.scroll_to_end(starts, fitting)
    return max(0, viewport.first_column - context.view.logs_scroll)
