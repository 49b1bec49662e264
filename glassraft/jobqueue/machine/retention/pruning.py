"""Which finished jobs are kept, and for how long: the rest goes, in bounded steps, the oldest first.

A job is kept for its retention, and no queue keeps more than so many in one finished state.
Neither rule touches a job that finished less than ten minutes ago, so that a repeated Complete
gets its first answer. Next: removal.py, which takes a job out of the tables.
"""

from collections.abc import Sequence
from contextlib import closing
from typing import Final

from glassraft.jobqueue.fields import LEAST_RETENTION_MS
from glassraft.jobqueue.machine.retention.delete import COLUMNS, Finished, remove
from glassraft.jobqueue.machine.store import Book, Job
from glassraft.jobqueue.machine.versions import THIRD
from glassraft.jobqueue.machine.workflows.dependencies import count_removed, is_needed, must_wait

PRUNE_BUDGET: Final = 1_024
PRUNE_EVERY: Final = 8
"""Only each eighth command prunes, or one that adds more jobs, or a Tick: rows go together at a smaller cost."""
TOGETHER_MS: Final = 500
"""So long jobs that a queue has too many of wait for others, for the same reason."""
QUEUES_LOOKED_AT: Final = 256
PRUNED_WITHIN_MS: Final = 60_000
"""So long after a job may go it is still there at most, where nothing else is asked of the queue."""

EXPIRED: Final = (
    f"SELECT {COLUMNS} FROM jobs INDEXED BY jobs_to_prune WHERE prune_ms <= ? ORDER BY prune_ms, id LIMIT ?"
)
SURPLUS: Final = (
    f"SELECT {COLUMNS} FROM jobs INDEXED BY jobs_finished"
    " WHERE state = ? AND queue = ? AND finished_ms <= ? AND prune_ms IS NOT NULL"
    " ORDER BY finished_ms, id LIMIT ?"
)
FIRST_SURPLUS: Final = (
    "SELECT finished_ms FROM jobs INDEXED BY jobs_finished"
    " WHERE state = ? AND queue = ? AND prune_ms IS NOT NULL ORDER BY finished_ms, id LIMIT 1"
)


def prune_time(book: Book, job: Job, state: str) -> int:
    """When a job that finishes now may be pruned, cluster time."""
    retention_ms = book.cluster.retention_ms[state] if job.retention_ms is None else job.retention_ms
    return book.now_ms + retention_ms


def prune(book: Book, adding: int, *, is_tick: bool) -> None:
    """Removes up to twice as many jobs as the command adds, and at least PRUNE_BUDGET."""
    if adding < PRUNE_EVERY and book.index % PRUNE_EVERY and not is_tick:
        return
    least, together_ms = (PRUNE_BUDGET, TOGETHER_MS) if book.since(THIRD) else (128, 0)
    budget = max(least, 2 * adding)
    if book.may_prune():
        budget -= _remove_first(book, budget, EXPIRED, book.now_ms)
        book.find_first_to_prune()
    kept = book.cluster.kept
    old_enough_ms = book.now_ms - LEAST_RETENTION_MS
    for queue, state in _with_surplus(book):
        if not _begins_by(book, (queue, state), old_enough_ms - together_ms):
            continue
        count = min(budget, book.counts.of(queue, state) - kept[state])
        budget -= _remove_first(book, count, SURPLUS, state, queue, old_enough_ms)
        if budget <= 0:
            break


def _with_surplus(book: Book) -> Sequence[tuple[str, str]]:
    """Queues that keep more than they may, each with the state of those jobs."""
    return sorted(book.counts.above(book.cluster.kept))[:QUEUES_LOOKED_AT]


def wanted_ms(book: Book) -> int | None:
    """When a command is wanted only so that jobs are pruned; None where none are to be.

    Else a queue that is full, and so refuses what would prune it, would stay full. A few too many are left to
    the commands that come anyway, and a Tick goes only where none comes.
    """
    times = [] if book.first_to_prune_ms is None else [book.first_to_prune_ms]
    for where in _with_surplus(book):
        finished_ms = _first_surplus_ms(book, where)
        if finished_ms is not None:
            queue, state = where
            is_few = book.counts.of(queue, state) - book.cluster.kept[state] < PRUNE_BUDGET
            times.append(max(finished_ms + LEAST_RETENTION_MS, book.now_ms if is_few else 0))
    return min(times) + PRUNED_WITHIN_MS if times else None


def _begins_by(book: Book, where: tuple[str, str], ms: int) -> bool:
    """Whether the first of those that may go had finished by then."""
    first_ms = _first_surplus_ms(book, where)
    if first_ms is not None and first_ms <= ms:
        del book.first_surplus_ms[where]  # it may be gone
        first_ms = _first_surplus_ms(book, where)
    return first_ms is not None and first_ms <= ms


def _first_surplus_ms(book: Book, where: tuple[str, str]) -> int | None:
    """When the first of those finished that may go; None where others need all. Each turn asks, so it is remembered.

    Jobs that went since make it later, which is found out once it would be their time.
    """
    if where not in book.first_surplus_ms:
        queue, state = where
        first = book.read(FIRST_SURPLUS, (state, queue)).fetchone()
        if first is None:
            return None
        book.first_surplus_ms[where] = first[0]
    return book.first_surplus_ms[where]


def _remove_first(book: Book, count: int, query: str, *values: int | str) -> int:
    """Up to so many of the jobs that the query finds, and of their runs; how many went."""
    jobs = []
    with closing(book.read(query, (*values, count))) as rows:
        for job in map(Finished._make, rows):
            if len(job.ids) >= count:
                jobs.append(job._replace(id=job.first + count - 1))
                break
            jobs.append(job)
            count -= len(job.ids)
    return remove(book, _removable(book, jobs), "pruned")


def _removable(book: Book, jobs: list[Finished]) -> list[Finished]:
    """The jobs, less those that come before an unfinished one: the end of the last of these lets them go.

    And so many as one command can take out with their links: the next goes on.
    """
    needed = [job for job in jobs if not book.rules.may_be_removed(is_needed=is_needed(book, job))]
    book.write("job kept", [(job.id,) for job in needed])
    removable = []
    for job in jobs:
        if must_wait(book):
            break
        if job not in needed:
            count_removed(book, job)
            removable.append(job)
    return removable
