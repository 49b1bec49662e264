"""The jobs that each applied log entry submitted, claimed or ended.

An `apply` event lists the job state changes of a range of entries, but not which entry caused which change. The
entries' operations show that: only a claim starts a job, for example. If two entries could have caused a change,
their jobs stay unknown, unless another node applied them separately.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from glassraft.events import Event, ReplayedNode
from glassraft.narration.job_names import shorten_job_id

MAX_REMEMBERED_ENTRIES: Final = 256
"""Number of recent entries whose jobs are remembered. It is small because every history checkpoint copies them."""

_EFFECT_BY_OPERATION: Final = {
    "Submit": "created",
    "FireSchedule": "created",
    "RunSchedule": "created",
    "Take": "running",
    "Complete": "succeeded",
    "Fail": "interrupted",
    "Release": "interrupted",
}


class EntryJobs(NamedTuple):
    """The number of jobs that an entry affected, and the ID and short name of the first."""

    job_count: int
    id: str = ""
    name: str = ""


def record_entry_jobs(known: dict[tuple[int, int], EntryJobs], event: Event, node: ReplayedNode) -> None:
    """Add the entries of the node's `apply` event to `known`, which is keyed by (index, term)."""
    indexes = range(event["first"], event["last"] + 1)
    if "jobs" not in event or "counted" in event or not all(index in node.recent for index in indexes):
        return  # Some events were skipped.
    indexes_by_effect = defaultdict(list)
    for index in indexes:
        if effect := _EFFECT_BY_OPERATION.get(node.recent[index][1]):
            indexes_by_effect[effect].append(index)
    for effect, candidates in indexes_by_effect.items():
        if not all((index, node.term_at(index)) in known for index in candidates):
            jobs = [job for job, before, after in event["jobs"] if _classify_change(before, after) == effect]
            for index, own in _assign_jobs(jobs, candidates, node, are_new=effect == "created").items():
                first = (str(own[0]), shorten_job_id(own[0], node)) if own else ()
                known[index, node.term_at(index)] = EntryJobs(len(own), *first)
    while len(known) > MAX_REMEMBERED_ENTRIES:
        del known[next(iter(known))]


def _classify_change(before: str, after: str) -> str:
    if not before:
        return "created"
    return "interrupted" if before == "running" and after != "succeeded" else after


def _assign_jobs(
    jobs: Sequence[str], indexes: Sequence[int], node: ReplayedNode, *, are_new: bool
) -> Mapping[int, Sequence[str]]:
    """Divide jobs among the entries at `indexes`, which have the same effect. Return {} if that is ambiguous."""
    if len(indexes) == 1 or not jobs:
        return dict.fromkeys(indexes, jobs)
    jobs_by_index = defaultdict(list)
    for job in jobs if are_new else ():  # A job is named after the entry that created it.
        jobs_by_index[shorten_job_id(job, node).partition(".")[0]].append(job)
    return {index: jobs_by_index[str(index)] for index in indexes if str(index) in jobs_by_index}
