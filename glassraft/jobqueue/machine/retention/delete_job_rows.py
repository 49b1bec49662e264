"""Deletion of finished jobs with all their data, except data that must outlive them, such as deduplication keys."""

import json
from collections import Counter
from collections.abc import Sequence
from typing import Final, NamedTuple, Self

from glassraft.jobqueue.machine.jobs import unique_keys
from glassraft.jobqueue.machine.retention import prunable_job_id_ranges, sparing
from glassraft.jobqueue.machine.schema import SPARED
from glassraft.jobqueue.machine.state_machine_versions import STATE_MACHINE_V3
from glassraft.jobqueue.machine.store import Job, Store
from glassraft.jobqueue.machine.workflows.link_statuses import choose_outcome_status, record_outcome_before_deletion
from glassraft.jobqueue.states import STATE_OF_NONEXISTENT_JOB, SUCCEEDED, check_transition


class FinishedJob(NamedTuple):
    """A finished job to delete. Only a few columns are read, because a busy queue deletes as many jobs as it runs."""

    id: int
    state: str
    queue: str
    tags: str | None
    batch: int | None
    linked: int
    key: str | None
    started: int
    first: int
    """The lowest ID of the consecutive jobs, ending with this one, that are deleted together."""

    @classmethod
    def from_job(cls, job: Job) -> Self:
        """Return a `FinishedJob` that deletes only this job, and not a range of consecutive jobs."""
        return cls(job.id, job.state, job.queue, job.tags, job.batch, job.linked, job.key, job.started, job.id)

    @property
    def ids_deleted_together(self) -> range:
        """The IDs of this job and of the preceding jobs that are deleted together with it."""
        return range(self.first, self.id + 1)


FINISHED_JOB_COLUMNS: Final = ", ".join((*FinishedJob._fields[:-1], prunable_job_id_ranges.FIRST_JOB_ID_IN_RANGE_SQL))


def delete_jobs(store: Store, jobs: Sequence[FinishedJob], event: str) -> int:
    """Delete finished jobs and the jobs grouped with them, and return the total. `event` is "purged" or "pruned"."""
    groups: dict[tuple[str, str], list[int]] = {}
    for job in jobs:
        groups.setdefault((job.queue, job.state), []).extend(job.ids_deleted_together)
        if job.batch is not None:
            store.record_job_batch_transition(job.batch, job.state, STATE_OF_NONEXISTENT_JOB)
        if job.linked:
            status = choose_outcome_status(store, has_failed=job.state != SUCCEEDED)
            record_outcome_before_deletion(store, job.id, status)
        if job.key is not None and job.state != SUCCEEDED and store.is_version_at_least(STATE_MACHINE_V3):
            unique_keys.release_key_before_expiry(store, job.queue, job.key, job.id)
    for (queue, state), group in groups.items():
        check_transition(event, state, STATE_OF_NONEXISTENT_JOB)
        store.counts.record_transition(queue, event, state, STATE_OF_NONEXISTENT_JOB, len(group))
        store.removed.append((state, sorted(group)))
    unique_keys.save_holder_details(
        store, [(job.first, job.id) for job in jobs if job.key is not None or job.first < job.id]
    )
    for (queue, state), count in Counter((job.queue, job.state) for job in jobs if job.started & SPARED).items():
        sparing.subtract(store, queue, state, count)
    deleted_ids = [id for job in jobs for id in job.ids_deleted_together]  # the version 2 digest depends on this order
    store.delete_jobs(deleted_ids)
    store.write_rows("tag gone", [(tag, job.id) for job in jobs if job.tags for tag in json.loads(job.tags)])
    linked = [(job.id,) for job in jobs if job.linked]
    store.write_rows("dependencies gone", linked)
    # Links that still protect a dependency from pruning are deleted by the cascade step that releases it.
    store.write_rows("dependencies over", linked)
    return len(deleted_ids)
