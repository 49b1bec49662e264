"""The columns of the Logs panel. A column holds one log index, or a run of bookkeeping entries.

A run ends wherever the nodes differ: at a change of term, at the end of a node's log and at the end of its compacted
part. The detailed view makes an exception for the newest entries. Nodes always differ there for a moment, so a column
for each of them would keep appearing and vanishing, and its cells count their entries anyway.

The simple view folds a run into a gap, which is too thin for any text. A gap therefore also ends at each commit index,
so that a node has all of it or none, and has committed all of it or none.
"""

from bisect import bisect_right
from collections.abc import Collection, Iterator, Sequence
from typing import Final, NamedTuple

from glassraft.gui.scene.log_grid.log_labels import (
    UNKNOWN_OPERATION,
    OperationFinder,
    is_collapsible,
    is_foldable,
    label_entry,
)
from glassraft.gui.scene.render_context import RenderContext

MAX_ENTRIES_IN_FLIGHT: Final = 3
"""Number of entries by which a node may trail the longest log before that ends a run."""

MAX_EXAMINED_ENTRIES: Final = 500
"""Number of entries at the end of the log that can have their own column. Each costs time in every frame."""


class LogColumns(NamedTuple):
    """The division of the logs into columns, which are numbered from 0. Those after `last_index` hold one index."""

    starts: Sequence[int]
    """The first index of each column that holds an entry."""
    last_index: int
    gaps: Collection[int] = ()
    """The first index of each column that is folded into a gap."""
    wide: Collection[int] = ()
    """The indexes of the entries that need the room of several cells."""

    def indexes(self, column: int) -> range:
        return range(self._first_index(column), self._first_index(column + 1))

    def find_column(self, index: int) -> int:
        """Return the column that holds `index`, or -1 for index 0."""
        return bisect_right(self.starts, index) - 1 + max(0, index - self.last_index)

    def _first_index(self, column: int) -> int:
        return self.starts[column] if column < len(self.starts) else self.last_index + 1 + column - len(self.starts)


def list_every_index(context: RenderContext) -> LogColumns:
    last = _find_last_index(context)
    return LogColumns(range(1, last + 1), last, wide=_find_wide_entries(context, last))


def collapse_bookkeeping(context: RenderContext) -> LogColumns:
    """Return the columns of the detailed view."""
    last = _find_last_index(context)
    starts = _find_term_starts(context)
    starts.update(end + 1 for end in _list_log_ends(context) if end < last - MAX_ENTRIES_IN_FLIGHT)
    for index, operation in _find_operations(context, last):
        if not is_collapsible(operation):
            starts.update((index, index + 1))
    for index in _find_outcomes(context, last):
        starts.update((index, index + 1))
    return LogColumns(
        sorted(index for index in starts if 1 <= index <= last), last, wide=_find_wide_entries(context, last)
    )


def fold_bookkeeping(context: RenderContext, discussed: Collection[int]) -> LogColumns:
    """Return the columns of the simple view. Neither a `discussed` index nor a conflict between logs is folded."""
    nodes = context.model.fold.nodes.values()
    last = _find_last_index(context)
    starts = _find_term_starts(context)
    starts.update(end + 1 for end in _list_log_ends(context))
    separate = {*discussed, *_find_outcomes(context, last)}
    foldable: set[int] = set()
    for index, operation in _find_operations(context, last):
        if is_foldable(operation):
            foldable.add(index)
        elif operation != UNKNOWN_OPERATION:
            separate.add(index)
    for index in separate:
        starts.update((index, index + 1))
    starts.update(index for index in foldable if index - 1 not in foldable)
    starts.update(index + 1 for index in foldable if index + 1 not in foldable)
    starts.update(node.commit_index + 1 for node in nodes if node.commit_index in foldable)
    gaps = set()
    for index in (starts & foldable) - separate:
        terms = {node.term_at(index) for node in nodes} - {0}
        if len(terms) == 1:
            gaps.add(index)
    return LogColumns(
        sorted(index for index in starts if 1 <= index <= last), last, gaps, _find_wide_entries(context, last)
    )


def _find_last_index(context: RenderContext) -> int:
    return max((node.last_index for node in context.model.fold.nodes.values()), default=0)


def _find_term_starts(context: RenderContext) -> set[int]:
    """Return the indexes at which any node's log, or one of its terms, begins."""
    starts = {1}
    for node in context.model.fold.nodes.values():
        starts.update((node.first_log_index, *(first for first, _, _ in node.log)))
    return starts


def _list_log_ends(context: RenderContext) -> list[int]:
    """Return the index at which each log ends, and at which the leader believes so if its markers are shown."""
    ends = [node.last_index for node in context.model.fold.nodes.values()]
    if context.shows("progress") and (leader := context.model.leader):
        ends += [*leader.match_index.values(), *(index - 1 for index in leader.next_index.values())]
    return ends


def _find_outcomes(context: RenderContext, last_index: int) -> list[int]:
    """Return the indexes near the end of the logs whose entries have expired a lease or had a stale token."""
    model = context.model
    indexes = {*model.workers.rejections, *(index for index, _ in model.metrics.expired_jobs)}
    return [index for index in indexes if index > last_index - MAX_EXAMINED_ENTRIES]


def _find_wide_entries(context: RenderContext, last_index: int) -> set[int]:
    nodes = context.model.fold.nodes.values()
    entries = {(index, node.term_at(index)) for index in _find_outcomes(context, last_index) for node in nodes}
    return {index for index, term in entries if term and label_entry(context, index, term, {}).is_wide}


def _find_operations(context: RenderContext, last_index: int) -> Iterator[tuple[int, str]]:
    """Yield the index and the operation of each distinct entry near the end of the logs."""
    lowest = last_index - MAX_EXAMINED_ENTRIES + 1
    indexes_by_term: dict[int, set[int]] = {}
    for first, last, term in {tuple(run) for node in context.model.fold.nodes.values() for run in node.log}:
        indexes_by_term.setdefault(term, set()).update(range(max(first, lowest), last + 1))
    finder = OperationFinder(context)
    for term, indexes in indexes_by_term.items():
        yield from ((index, finder.find(index, term)) for index in indexes)
