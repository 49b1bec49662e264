"""The facts about jobs that events lack, and that the window therefore asks the nodes for."""

from collections import Counter
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Final

from glassraft.gui.event_sources.base import EntrySummary, JobDetails, JobQueueOverview
from glassraft.jobqueue.states import DEAD, SUCCEEDED
from glassraft.util.console import escape_to_single_line

if TYPE_CHECKING:
    from glassraft.gui.model.recent_jobs import RecentJob

MAX_CATALOG_SIZE: Final = 1000
MAX_BASELINES: Final = 100


@dataclass(slots=True)
class Baseline:
    """The job queue at the log index after which a window's events begin, as far as it is known."""

    counts: Counter[str] | None = None
    jobs: "dict[str, RecentJob]" = field(default_factory=dict)


@dataclass(slots=True)
class JobCatalog:
    """The facts that do not depend on the displayed time. A window's present and past models share them."""

    tasks: dict[str, str] = field(default_factory=dict)
    results: dict[str, str] = field(default_factory=dict)
    deaths: dict[str, JobDetails] = field(default_factory=dict)
    """The details of each job when it was last read as dead."""
    entries: dict[tuple[int, int], EntrySummary] = field(default_factory=dict)
    """The log entries that the nodes had when the window connected to them, by (index, term)."""
    _baselines: dict[int, Baseline] = field(default_factory=dict)

    def get_baseline(self, index: int) -> Baseline:
        """Return the baseline at a log index. There are several if the window has missed events."""
        if index not in self._baselines:
            self._baselines[index] = Baseline(Counter() if index == 0 else None)
            discard_oldest(self._baselines, MAX_BASELINES)
        return self._baselines[index]

    def record_overview(self, overview: JobQueueOverview) -> None:
        self.tasks |= {row["id"]: escape_to_single_line(row["task"]) for row in overview.jobs}
        for job in overview.details:
            self.tasks[job.id] = escape_to_single_line(job.task)
            if job.state == SUCCEEDED:
                self.results[job.id] = job.result
            elif job.state == DEAD:
                self.deaths[job.id] = job
        self.entries |= {(entry.log_index, entry.term): entry for entry in overview.entries}
        for facts in (self.tasks, self.results, self.deaths, self.entries):
            discard_oldest(facts, MAX_CATALOG_SIZE)

    def find_result(self, job: "RecentJob", last_applied: int) -> str:
        """Return the result of a succeeded job or the error of a dead one, or "" if there is none or it is unknown."""
        if job.state == DEAD and (death := self.deaths.get(job.id)):
            is_same_death = (job.token or 0) <= death.token <= last_applied  # A retried job can die of another error.
            return death.result if is_same_death else ""
        return self.results.get(job.id, "") if job.state == SUCCEEDED else ""


def discard_oldest(items: dict[Any, Any], limit: int) -> None:
    while len(items) > limit:
        del items[next(iter(items))]
