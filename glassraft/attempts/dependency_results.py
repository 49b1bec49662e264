"""Fetching the results of a job's dependencies, so that partial results are never mistaken for complete ones."""

from collections.abc import Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from glassraft.errors import NotFinished, ResultsGone
from glassraft.jobqueue.states import SUCCEEDED
from glassraft.rpc.xmlrpc_faults import call_unless_not_found
from glassraft.tasks.typed_calls import decode_job_result

if TYPE_CHECKING:
    from glassraft.api_types import JobOutcome
    from glassraft.client.client import JobQueue


class _ZeroTimeout(float):
    """The type of `NO_WAIT`, which distinguishes it from a user's 0."""


NO_WAIT: Final = _ZeroTimeout()
"""A timeout with which `JobQueue.wait` waits for no job, but gives each request the client's whole `timeout_s`.

It equals 0, so an application's mock or wrapper of `wait` needs no further parameter.
"""


def fetch_dependency_results(dependencies: Sequence[str], queue: "JobQueue", dependent: str = "") -> dict[str, Any]:
    """Return, by job ID, the results of the succeeded jobs among the given jobs and batches.

    Raise `ResultsGone` if such a job has been deleted, and `NotFinished` if a retry started `dependent` before a
    dependency had finished. `dependent` is the ID of the job that needs the results.
    """
    finished = call_unless_not_found(partial(_fetch_outcomes_oldest_first, dependencies, queue))
    if finished is None:  # At least one ID is a batch or has been deleted.
        finished, unfinished = _fetch_outcomes_one_by_one(dependencies, queue, dependent)
    else:
        unfinished = [id for id in dependencies if id not in finished]
    if unfinished and _may_have_been_retried(dependent, queue):
        raise NotFinished(
            f"after a manual retry, job {dependent} lacks the results of its unfinished "
            f"{_describe_dependencies(unfinished)}. If it runs out of attempts, retry {dependent}, "
            "which makes it wait for its unfinished dependencies"
        )
    return {id: decode_job_result(outcome) for id, outcome in finished.items() if "result" in outcome}


def _fetch_outcomes_one_by_one(
    dependencies: Sequence[str], queue: "JobQueue", dependent: str
) -> "tuple[dict[str, JobOutcome], list[str]]":
    """Return the outcomes by job ID, and the IDs of the unfinished jobs and batches among `dependencies`."""
    finished = {}
    unfinished = []
    deleted = []
    for id in dependencies:
        if (outcome := call_unless_not_found(partial(queue.wait, [id], NO_WAIT))) is not None:
            finished.update(outcome)
            if not outcome:
                unfinished.append(id)
        elif batch := call_unless_not_found(partial(queue.get_batch, id)):
            jobs = _list_succeeded_jobs(id, batch["counts"][SUCCEEDED], queue)
            finished.update(_fetch_outcomes_oldest_first(jobs, queue))
            if not batch["is_finished"]:
                unfinished.append(id)
        else:
            deleted.append(id)
    if deleted:
        _check_deleted_dependencies(deleted, dependent, queue)
    return finished, unfinished


def _fetch_outcomes_oldest_first(jobs: Sequence[str], queue: "JobQueue") -> "dict[str, JobOutcome]":
    outcomes = queue.wait(jobs, NO_WAIT)  # Its order depends on how many results fit into each response.
    return {id: outcomes[id] for id in sorted(outcomes)}  # IDs sort in submission order.


def _may_have_been_retried(job: str, queue: "JobQueue") -> bool:
    """Return True if the job's history shows a manual retry or has lost its start. A mock queue may have no history."""
    if not job or not hasattr(queue, "get"):
        return False
    details = call_unless_not_found(partial(queue.get, job))
    events = [row["event"] for row in details.get("history", ())] if isinstance(details, dict) else []
    return bool(events) and ("retried" in events or events[0] != "submitted")


def _check_deleted_dependencies(deleted: Sequence[str], dependent: str, queue: "JobQueue") -> None:
    """Raise `ResultsGone` if a deleted dependency had a result, or may have had one."""
    details = call_unless_not_found(partial(queue.get, dependent)) if dependent else None
    outcomes = details.get("deleted_dependencies", {}) if details else {}
    if gone := [id for id in deleted if outcomes.get(id) not in ("failed", "empty")]:
        raise ResultsGone(
            f"the results of {_describe_dependencies(gone)} were pruned or purged. Submit the workflow again, "
            "with a longer retention period"
        )


def _describe_dependencies(ids: Sequence[str]) -> str:
    return f"dependency {ids[0]}" + (f" and {len(ids) - 1:,} more" if len(ids) > 1 else "")


def _list_succeeded_jobs(batch: str, succeeded: int, queue: "JobQueue") -> list[str]:
    """Return the IDs of a batch's succeeded jobs in submission order, or raise `ResultsGone` if any is missing."""
    jobs: list[str] = []
    after = ""
    while True:
        page = queue.list(batch=batch, state=SUCCEEDED, limit=1_000, after=after)
        jobs += [job["id"] for job in page["jobs"]]
        after = page["next"]
        if not after:
            break
    if len(jobs) < succeeded:
        raise ResultsGone(
            f"the results of batch {batch} are incomplete: {len(jobs):,} of its {succeeded:,} succeeded jobs remain, "
            "and the others were pruned. Increase kept_succeeded or the retention period, "
            "or have the jobs store their results elsewhere"
        )
    return jobs[::-1]
