"""The number of jobs in each state at the displayed moment.

A node's report is ahead of the picture or behind it, so it is never shown. It only supplies the baseline, to which the
changes in the events are added.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from operator import attrgetter
from typing import Final

from glassraft.events.job_changes import EntriesApplied, JobChange
from glassraft.gui.model.job_catalog import Baseline, discard_oldest

MAX_REMEMBERED_INDEXES: Final = 500
MAX_REMEMBERED_REPORTS: Final = 20


@dataclass(slots=True)
class JobCounts:
    """The growth of each state's count since a baseline. It is negative if more jobs have left than entered."""

    _growth: Counter[str] = field(default_factory=Counter)
    _growth_by_index: dict[int, dict[str, int]] = field(default_factory=dict)
    """The growth up to each recent log index, while the baseline is unknown."""
    _reports: dict[int, dict[str, int]] = field(default_factory=dict)
    """The counts that the nodes reported last, by log index."""

    def count_by_state(self, baseline: Baseline) -> Counter[str] | None:
        return None if baseline.counts is None else baseline.counts + self._growth

    def restart_at(self, index: int, baseline: Baseline) -> None:
        """Count from a new baseline, which is at a log index."""
        self._growth.clear()
        self._growth_by_index = {index: {}}
        self._derive_baseline(baseline)

    def record_report(self, index: int, counts: dict[str, int], baseline: Baseline) -> None:
        self._reports[index] = counts
        discard_oldest(self._reports, MAX_REMEMBERED_REPORTS)
        self._derive_baseline(baseline)

    def record_changes(self, applied: EntriesApplied, baseline: Baseline) -> None:
        if baseline.counts is not None:
            self._add(applied.changes)
            return
        for index, changes in _group_changes_by_entry(applied).items():
            self._add(changes)
            self._growth_by_index[index] = dict(self._growth)
        self._derive_baseline(baseline)
        discard_oldest(self._growth_by_index, MAX_REMEMBERED_INDEXES)

    def _add(self, changes: Sequence[JobChange]) -> None:
        self._growth.update(Counter(map(attrgetter("after"), changes)))
        self._growth.subtract(Counter(map(attrgetter("before"), changes)))
        del self._growth[""]

    def _derive_baseline(self, baseline: Baseline) -> None:
        if indexes := self._reports.keys() & self._growth_by_index.keys():
            index = max(indexes)
            baseline.counts = Counter(self._reports[index]) - Counter(self._growth_by_index[index])
            self._growth_by_index.clear()


def _group_changes_by_entry(applied: EntriesApplied) -> Mapping[int, Sequence[JobChange]]:
    """Return the changes of each entry, in order. If their entries are unknown, they all count for the last."""
    groups: dict[int, list[JobChange]] = {index: [] for index in range(applied.first, applied.last + 1)}
    for change in applied.changes:
        if change.log_index is None:
            return {applied.last: applied.changes}
        groups[change.log_index].append(change)
    return groups
