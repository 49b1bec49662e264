"""Runs: jobs that succeeded in one command, with ids that follow each other, of which only the last has a prune_ms.

The two indexes of finished jobs hold only rows that have one. So a run is one entry in each, and a busy queue, which
removes as many jobs as it finishes, has half as many entries to delete. The others are pruned when the last one
would be. A job leaves its run before anything else happens to it: a purge, or that another comes after it.
"""

from collections.abc import Sequence
from typing import Final

from glassraft.jobqueue.machine.schema import GOES_WITH_NEXT
from glassraft.jobqueue.machine.store import Job, Store
from glassraft.jobqueue.machine.versions import V3

LONGEST: Final = 32
"""So many rows are read at most to find where a run begins or ends."""

FIRST: Final = (
    "(SELECT min(id) FROM jobs AS run WHERE id > coalesce((SELECT id FROM jobs AS earlier"
    f" WHERE id < jobs.id AND NOT ({GOES_WITH_NEXT}) ORDER BY id DESC LIMIT 1), 0))"
)
"""Of a row that has a prune_ms: the id with which its run begins; its own, where it is alone."""


def joined(jobs: Sequence[Job], prune_times: Sequence[int]) -> list[int | None]:
    """The prune_ms of jobs that succeed together: None for each that goes with the next."""
    kinds = {
        job.id: (job.queue, prune_ms)
        for job, prune_ms in zip(jobs, prune_times, strict=True)
        if job.tags is None and job.batch is None and not job.linked
    }
    with_next = {job for job, kind in kinds.items() if (job + 1) % LONGEST and kinds.get(job + 1) == kind}
    return [None if job.id in with_next else ms for job, ms in zip(jobs, prune_times, strict=True)]


def single_out(store: Store, jobs: Sequence[int]) -> None:
    """Each of these that is in a run is alone from now on; those before it go on as a run of their own."""
    if store.since(V3):
        store.write("job leaves its run", [(number,) for job in jobs for number in (job - 1, job)])
