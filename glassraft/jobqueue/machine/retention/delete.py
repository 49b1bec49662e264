"""Taking finished jobs out of the tables, with all that belongs to them.

What others still need of a job is in rows of its own. Next: by_hand.py, where people ask for it.
"""

import json
from collections.abc import Sequence
from typing import Final, NamedTuple, Self

from glassraft.jobqueue.machine.jobs import unique_keys
from glassraft.jobqueue.machine.retention import id_ranges
from glassraft.jobqueue.machine.store import Job, Store
from glassraft.jobqueue.machine.versions import V3
from glassraft.jobqueue.states import NOWHERE, SUCCEEDED, check


class Finished(NamedTuple):
    """What removal reads of a job's row: few of its columns, since each job that ends has another removed."""

    id: int
    state: str
    queue: str
    tags: str | None
    batch: int | None
    linked: int
    key: str | None
    first: int
    """Those from this id on go with it: its run."""

    @classmethod
    def alone(cls, job: Job) -> Self:
        """Of a job that is in no run."""
        return cls(job.id, job.state, job.queue, job.tags, job.batch, job.linked, job.key, job.id)

    @property
    def ids(self) -> range:
        """Of all that go."""
        return range(self.first, self.id + 1)


COLUMNS: Final = ", ".join((*Finished._fields[:-1], id_ranges.FIRST))


def remove(store: Store, jobs: Sequence[Finished], event: str) -> int:
    """The `jobs` are there no more, each with its run: so many. `event` is "purged" or "pruned"."""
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
    gone = [id for job in jobs for id in job.ids]  # in this order, which the digest of version 2 has
    store.remove(gone)
    store.write("tag gone", [(tag, job.id) for job in jobs if job.tags for tag in json.loads(job.tags)])
    linked = [(job.id,) for job in jobs if job.linked]
    store.write("dependencies gone", linked)
    # Links by which they still keep others go with the step of the cascade that lets those go.
    store.write("dependencies over", linked)
    return len(gone)
