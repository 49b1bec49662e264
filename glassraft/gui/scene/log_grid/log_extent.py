"""The extent of the logs for which the cells of the Logs panel need room.

A lesson's script is known in advance. Its cells have room for the whole part from the first step on, so that they keep
their size and format. If the part only submits jobs, every entry has a cell, possibly with just its term. If it has
workers, the cells name the jobs, and bookkeeping is folded into gaps.
"""

from collections.abc import Collection, Iterator
from functools import lru_cache
from typing import NamedTuple

from glassraft.events import records
from glassraft.gui.drawing.layout import MAX_LOG_COLUMNS
from glassraft.gui.scene.client_requests import find_job_names
from glassraft.gui.scene.log_grid.log_labels import (
    GIVEN_OPERATION,
    EntryLabel,
    find_scripted_names,
    label_entry,
    list_given_ranges,
    name_entry_operation,
    shows_whole_logs,
)
from glassraft.gui.scene.render_context import RenderContext
from glassraft.gui.scene.simple.simple_view import PATTERNS_BY_PART
from glassraft.playground.history_tree import HistoryStep


class LogExtent(NamedTuple):
    """The highest index and term in any log, and the entries if the panel shows whole logs."""

    last_index: int
    last_term: int
    entries: Collection[EntryLabel]

    @property
    def has_job_commands(self) -> bool:
        """Whether any entry does more to a job than submit it."""
        return not all(each.is_bookkeeping or each.operation in ("Submit", GIVEN_OPERATION) for each in self.entries)


def find_log_extent(context: RenderContext) -> LogExtent:
    runner = context.lesson_runner
    last_step = None if runner is None else runner.rehearse_current_part()
    if runner is None or last_step is None:
        return _find_present_extent(context)
    planned = _find_scripted_extent(last_step)
    if not runner.is_learner_experimenting:
        return planned
    present = _find_present_extent(context)
    return LogExtent(
        max(planned.last_index, present.last_index),
        max(planned.last_term, present.last_term),
        [*planned.entries, *present.entries],
    )


def needs_room_for_markers(context: RenderContext) -> bool:
    """Return whether the matchIndex and nextIndex markers are shown, or will be before the lesson's part ends."""
    steps = () if context.lesson_runner is None else context.lesson_runner.current_part.steps
    texts = (f"{step.original.text} {step.original.explanation}" for step in steps)
    return context.shows("progress") or any(map(PATTERNS_BY_PART["progress"].search, texts))


def _find_present_extent(context: RenderContext) -> LogExtent:
    nodes = [*context.model.fold.nodes.values()]
    if context.playground_step is not None:  # Size the cells for a step's result, so that they stay while it plays.
        nodes += context.latest_cluster_model.fold.nodes.values()
    return LogExtent(
        max((node.last_index for node in nodes), default=0),
        max((node.last_term for node in nodes), default=0),
        [*_label_newest_entries(context)] if shows_whole_logs(context) else (),
    )


def _label_newest_entries(context: RenderContext) -> Iterator[EntryLabel]:
    nodes, scripted = context.model.fold.nodes.values(), find_scripted_names(context)
    last = max((node.last_index for node in nodes), default=0)
    for index in range(1, last + 1)[-MAX_LOG_COLUMNS:]:
        for term in {node.term_at(index) for node in nodes} - {0}:
            yield label_entry(context, index, term, scripted)


@lru_cache(maxsize=1)
def _find_scripted_extent(last_step: HistoryStep) -> LogExtent:
    """Return the extent of all entries that exist at any time up to `last_step`."""
    names = find_job_names(last_step)
    entries: set[EntryLabel] = set()
    for first, last, term in list_given_ranges(last_step):
        entries.update(EntryLabel(index, term, GIVEN_OPERATION) for index in range(first, last + 1))
    given = {(entry.log_index, entry.term) for entry in entries}
    appends = (event for step in last_step.path_from_root for event in step.events if isinstance(event, records.Append))
    for index, term, kind, operation in (entry for event in appends for entry in event.entries):
        if (index, term) not in given:
            job = names.get((index, term), "")
            entries.add(EntryLabel(index, term, name_entry_operation(kind, operation), first_job=job))
    return LogExtent(
        max((entry.log_index for entry in entries), default=0),
        max((entry.term for entry in entries), default=0),
        entries,
    )
