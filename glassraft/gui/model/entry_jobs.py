"""The jobs that each recent log entry submitted, claimed or ended, or whose leases it expired, for its label."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from glassraft.events import ReplayedNode
from glassraft.events.job_changes import LEASE_EXPIRY_CAUSES, JobChange
from glassraft.gui.model.job_catalog import discard_oldest
from glassraft.jobqueue.states import TRANSITIONS
from glassraft.narration.node_and_job_wording import shorten_job_id

MAX_REMEMBERED_ENTRIES: Final = 256
"""Number of recent entries whose jobs are remembered. It is small because every history checkpoint copies them."""

_CAUSE_BY_OPERATION: Final = {
    "Submit": "submitted",
    "FireSchedule": "submitted",
    "RunSchedule": "submitted",
    "Take": "taken",
    "Complete": "completed",
    "Fail": "failed",
    "Release": "released",
}
"""The cause of each operation's own changes. Any entry can also fire timers, such as the expiry of a lease."""


class EntryJobs(NamedTuple):
    """The number of jobs that an entry affected, if known, and the ID and short name of the first."""

    job_count: int | None
    id: str = ""
    name: str = ""


JobsByEntry = dict[tuple[int, int], EntryJobs]
"""The jobs of log entries, by (index, term)."""


def find_unlabelled_entries(known: JobsByEntry, node: ReplayedNode, indexes: range) -> Mapping[int, str]:
    """Return the index and the cause of those entries of a node whose jobs are missing from `known`."""
    causes = {}
    for index in indexes[-MAX_REMEMBERED_ENTRIES:]:
        _, operation = node.recent.get(index, ("", ""))
        if operation in _CAUSE_BY_OPERATION and (index, node.term_at(index)) not in known:
            causes[index] = _CAUSE_BY_OPERATION[operation]
    return causes


def record_entry_jobs(
    known: JobsByEntry, node: ReplayedNode, causes: Mapping[int, str], changes: Sequence[JobChange]
) -> None:
    """Add the entries that `find_unlabelled_entries` returned to `known`, given the changes of applying them."""
    jobs_by_index: defaultdict[int, list[str]] = defaultdict(list)
    for change in changes:
        cause = change.cause or _infer_cause(change)
        if change.log_index is None or cause is None:
            return
        if cause == causes.get(change.log_index):
            jobs_by_index[change.log_index].append(change.job)
    for index in causes:
        jobs = jobs_by_index[index]
        first = (jobs[0], shorten_job_id(jobs[0], node)) if jobs else ()
        known[index, node.term_at(index)] = EntryJobs(len(jobs), *first)
    discard_oldest(known, MAX_REMEMBERED_ENTRIES)


def record_expired_jobs(known: JobsByEntry, node: ReplayedNode, changes: Sequence[JobChange]) -> None:
    """Add the entries that expired leases to `known`. Unlike `lease_expired` events, older releases record changes."""
    jobs_by_index: defaultdict[int, list[str]] = defaultdict(list)
    for change in changes:
        if change.cause in LEASE_EXPIRY_CAUSES and change.log_index is not None:
            jobs_by_index[change.log_index].append(change.job)
    for index, jobs in jobs_by_index.items():
        known[index, node.term_at(index)] = EntryJobs(len(jobs), jobs[0], shorten_job_id(jobs[0], node))
    discard_oldest(known, MAX_REMEMBERED_ENTRIES)


def _infer_cause(change: JobChange) -> str | None:
    """Return the cause of a change that an older release recorded, if only one is possible."""
    possible = [cause for cause, moves in TRANSITIONS.items() if change.after in moves.get(change.before, ())]
    return possible[0] if len(possible) == 1 else None
