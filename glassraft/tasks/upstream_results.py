"""What the jobs returned that a job came after: current_job().results()."""

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from glassraft.errors import ResultsGone
from glassraft.jobqueue.states import SUCCEEDED
from glassraft.rpc.faults import Fault

if TYPE_CHECKING:
    from glassraft.client.client import JobQueue


def results_of(earlier: Sequence[str], queue: "JobQueue") -> dict[str, Any]:
    """What these jobs returned, and all jobs of these batches, by id: of those that have succeeded.

    Raises ResultsGone where some of a batch are pruned: a part must not be taken for the whole.
    """
    try:
        finished = queue.wait(earlier, 0.0)
    except Fault as error:
        if error.name != "not_found":
            raise
        if len(earlier) > 1:  # one of them is a batch, or gone
            return {id: result for each in earlier for id, result in results_of([each], queue).items()}
        finished = queue.wait(_members(earlier[0], queue), 0.0)
    return {id: outcome["result"] for id, outcome in finished.items() if "result" in outcome}


def _members(batch: str, queue: "JobQueue") -> list[str]:
    """The batch's succeeded jobs, in the order of their submission; none where there is no such batch."""
    jobs: list[str] = []
    after = ""
    while True:
        page = queue.list(batch=batch, state=SUCCEEDED, limit=1_000, after=after)
        jobs += [job["id"] for job in page["jobs"]]
        after = page["next"]
        if not after:
            break
    succeeded = _succeeded(batch, queue)
    if len(jobs) < succeeded:
        raise ResultsGone(
            f"of the {succeeded:,} jobs of batch {batch} that have succeeded, {len(jobs):,} are left: the others were "
            "pruned. Let a queue keep more of them (kept_succeeded), for longer, or have the jobs store their results"
        )
    return jobs[::-1]


def _succeeded(batch: str, queue: "JobQueue") -> int:
    try:
        return int(queue.get_batch(batch)["counts"][SUCCEEDED])
    except Fault as error:
        if error.name != "not_found":
            raise
        return 0
