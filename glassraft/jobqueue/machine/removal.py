"""Taking finished jobs out of the tables, with all that belongs to them.

What others still need of a job is in rows of its own. Next: by_hand.py, where people ask for it.
"""

import json
from collections.abc import Sequence
from typing import Final, NamedTuple

from glassraft.jobqueue.machine import keys
from glassraft.jobqueue.machine.book import Book, Job
from glassraft.jobqueue.machine.versions import THIRD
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


COLUMNS: Final = ", ".join(Finished._fields)

IS_PLAIN: Final = (
    f"(tags IS NULL AND batch IS NULL AND NOT linked AND (key IS NULL OR state = '{SUCCEEDED}'))"
)
"""Of a finished job's row: nothing has to be seen to when it goes."""


def remove_plain(book: Book, queue: str, state: str, jobs: Sequence[int], event: str) -> None:
    """As `remove`, of jobs that are IS_PLAIN, and all of this queue and state."""
    _count(book, queue, state, jobs, event)
    book.remove(jobs)


def remove(book: Book, jobs: Sequence[Finished | Job], event: str) -> None:
    """The finished `jobs` are there no more; `event` is "purged" or "pruned"."""
    lots: dict[tuple[str, str], list[int]] = {}
    for job in jobs:
        lots.setdefault((job.queue, job.state), []).append(job.id)
        if job.batch is not None:
            book.moved_in_batch(job.batch, job.state, NOWHERE)
        if job.key is not None and job.state != SUCCEEDED and book.since(THIRD):
            keys.let_go(book, job.queue, job.key, job.id)
    for (queue, state), lot in lots.items():
        _count(book, queue, state, lot, event)
    book.remove([job.id for job in jobs])
    book.write("tag gone", [(tag, job.id) for job in jobs if job.tags for tag in json.loads(job.tags)])
    linked = [(job.id,) for job in jobs if job.linked]
    book.write("dependencies gone", linked)
    # Links by which they still keep others go with the step of the cascade that lets those go.
    book.write("dependencies over", linked)


def _count(book: Book, queue: str, state: str, jobs: Sequence[int], event: str) -> None:
    check(event, state, NOWHERE)
    book.counts.moved(queue, event, state, NOWHERE, len(jobs))
    book.removed.append((state, sorted(jobs)))
