"""The order in which a client sends a retry that has too many IDs for one command.

The nodes order the jobs of one command, but a job would override a failed dependency that comes in a later one.
Oldest first is right, except that a job can be older than the members of a batch on which it depends.
"""

from collections.abc import Iterator, Mapping
from contextlib import suppress
from graphlib import CycleError, TopologicalSorter
from typing import TYPE_CHECKING

from glassraft.api_types import JobDetails
from glassraft.client.job_search import iter_pages
from glassraft.errors import BadArgument
from glassraft.jobqueue.ids import parse_job_id
from glassraft.jobqueue.states import CANCELLED, DEAD

if TYPE_CHECKING:
    from glassraft.client.client import JobQueue


def sort_dependencies_first(queue: "JobQueue", jobs: Mapping[int, str]) -> dict[int, str]:
    """Reorder a mapping from positions to job IDs, so that each job follows the failed jobs on which it depends."""
    try:
        numbers = {position: parse_job_id(job) for position, job in jobs.items()}
    except BadArgument:  # The node reports a malformed ID, as it does for a shorter list.
        return dict(jobs)
    ranks = _rank_failed_jobs(queue)
    order = sorted(jobs, key=lambda position: (ranks.get(numbers[position], -1), numbers[position]))
    return {position: jobs[position] for position in order}


def _rank_failed_jobs(queue: "JobQueue") -> dict[int, int]:
    """Return a topological order of the failed jobs that are newer than a failed batch. Older jobs need none."""
    batch_ids = dict(_iter_failed_batches(queue))
    if not batch_ids:
        return {}
    oldest_id = min(batch_ids.values())
    sorter: TopologicalSorter[int] = TopologicalSorter()
    for state in (DEAD, CANCELLED):
        for job in _iter_jobs_newer_than(queue, state, oldest_id):
            number = parse_job_id(job["id"])
            # A rank would put an older dependency after its own dependents that have none.
            sorter.add(number, *(each for each in map(parse_job_id, job.get("after", ())) if each >= oldest_id))
            if job.get("batch") in batch_ids:
                sorter.add(batch_ids[job["batch"]], number)
    with suppress(CycleError):  # The nodes accept a very long cycle, for which no order is right.
        return {number: rank for rank, number in enumerate(sorter.static_order())}
    return {}


def _iter_failed_batches(queue: "JobQueue") -> Iterator[tuple[str, int]]:
    cursor = ""
    while True:
        page = queue.list_batches(cursor)
        for batch in page["batches"]:
            if batch["counts"][DEAD] or batch["counts"][CANCELLED]:
                yield batch["name"], parse_job_id(batch["id"])
        if not (cursor := page["next"]):
            return


def _iter_jobs_newer_than(queue: "JobQueue", state: str, oldest_id: int) -> Iterator[JobDetails]:
    for page in iter_pages(lambda cursor: queue.list(state=state, full=True, limit=1_000, after=cursor)):
        for job in page["jobs"]:
            if parse_job_id(job["id"]) < oldest_id:
                return
            yield job
