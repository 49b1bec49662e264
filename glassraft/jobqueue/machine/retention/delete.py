"""Deletion of finished jobs with all their data. Data that must outlive a job, such as its key, has its own rows."""

import json
from collections.abc import Sequence
from typing import Final, NamedTuple, Self

from glassraft.jobqueue.machine.jobs import unique_keys
from glassraft.jobqueue.machine.retention import id_ranges
from glassraft.jobqueue.machine.store import Job, Store
from glassraft.jobqueue.machine.versions import V3
from glassraft.jobqueue.states import NOWHERE, SUCCEEDED, check


class Finished(NamedTuple):
    """The job columns needed for deletion. They are few, because a busy queue deletes one job per job finished."""

    id: int
    state: str
    queue: str
    tags: str | None
    batch: int | None
    linked: int
    key: str | None
    first: int
    """The first ID of the ID range that ends with this job. The whole range is deleted together."""

    @classmethod
    def alone(cls, job: Job) -> Self:
        """Return the deletion record for a job that is not part of an ID range."""
        return cls(job.id, job.state, job.queue, job.tags, job.batch, job.linked, job.key, job.id)

    @property
    def ids(self) -> range:
        """The IDs of all jobs that this record deletes."""
        return range(self.first, self.id + 1)


COLUMNS: Final = ", ".join((*Finished._fields[:-1], id_ranges.FIRST))


def remove(store: Store, jobs: Sequence[Finished], event: str) -> int:
    """Delete finished jobs with their ID ranges, and return the number deleted. `event` is "purged" or "pruned"."""
    lots: dict[tuple[str, str], list[int]] = {}
    for job in jobs:
        lots.setdefault((job.queue, job.state), []).extend(job.ids)
        if job.batch is not None:
            store.moved_in_batch(job.batch, job.state, NOWHERE)
        if job.key is not None and job.state != SUCCEEDED and store.since(V3):
            unique_keys.let_go(store, job.queue, job.key, job.id)
    for (queue, state), lot in lots.items():
        check(event, state, NOWHERE)
        store.counts.moved(queue, event, state, NOWHERE, len(lot))
        store.removed.append((state, sorted(lot)))
    gone = [id for job in jobs for id in job.ids]  # the version 2 digest depends on this order
    store.remove(gone)
    store.write("tag gone", [(tag, job.id) for job in jobs if job.tags for tag in json.loads(job.tags)])
    linked = [(job.id,) for job in jobs if job.linked]
    store.write("dependencies gone", linked)
    # Links that still protect a dependency from pruning are deleted by the cascade step that releases it.
    store.write("dependencies over", linked)
    return len(gone)
