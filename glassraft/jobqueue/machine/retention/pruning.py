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
from glassraft.jobqueue.machine.store import Job, Store
from glassraft.jobqueue.machine.versions import V3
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


def prune_time(store: Store, job: Job, state: str) -> int:
    """When a job that finishes now may be pruned, cluster time."""
    retention_ms = store.cluster.retention_ms[state] if job.retention_ms is None else job.retention_ms
    return store.now_ms + retention_ms


def prune(store: Store, adding: int, *, is_tick: bool) -> None:
    """Removes up to twice as many jobs as the command adds, and at least PRUNE_BUDGET."""
    if adding < PRUNE_EVERY and store.index % PRUNE_EVERY and not is_tick:
        return
    least, together_ms = (PRUNE_BUDGET, TOGETHER_MS) if store.since(V3) else (128, 0)
    budget = max(least, 2 * adding)
    if store.may_prune():
        budget -= _remove_first(store, budget, EXPIRED, store.now_ms)
        store.find_first_to_prune()
    kept = store.cluster.kept
    old_enough_ms = store.now_ms - LEAST_RETENTION_MS
    for queue, state in _with_surplus(store):
        if not _begins_by(store, (queue, state), old_enough_ms - together_ms):
            continue
        count = min(budget, store.counts.of(queue, state) - kept[state])
        budget -= _remove_first(store, count, SURPLUS, state, queue, old_enough_ms)
        if budget <= 0:
            break


def _with_surplus(store: Store) -> Sequence[tuple[str, str]]:
    """Queues that keep more than they may, each with the state of those jobs."""
    return sorted(store.counts.above(store.cluster.kept))[:QUEUES_LOOKED_AT]


def wanted_ms(store: Store) -> int | None:
    """When a command is wanted only so that jobs are pruned; None where none are to be.

    Else a queue that is full, and so refuses what would prune it, would stay full. A few too many are left to
    the commands that come anyway, and a Tick goes only where none comes.
    """
    times = [] if store.first_to_prune_ms is None else [store.first_to_prune_ms]
    for where in _with_surplus(store):
        finished_ms = _first_surplus_ms(store, where)
        if finished_ms is not None:
            queue, state = where
            is_few = store.counts.of(queue, state) - store.cluster.kept[state] < PRUNE_BUDGET
            times.append(max(finished_ms + LEAST_RETENTION_MS, store.now_ms if is_few else 0))
    return min(times) + PRUNED_WITHIN_MS if times else None


def _begins_by(store: Store, where: tuple[str, str], ms: int) -> bool:
    """Whether the first of those that may go had finished by then."""
    first_ms = _first_surplus_ms(store, where)
    if first_ms is not None and first_ms <= ms:
        del store.first_surplus_ms[where]  # it may be gone
        first_ms = _first_surplus_ms(store, where)
    return first_ms is not None and first_ms <= ms


def _first_surplus_ms(store: Store, where: tuple[str, str]) -> int | None:
    """When the first of those finished that may go; None where others need all. Each turn asks, so it is remembered.

    Jobs that went since make it later, which is found out once it would be their time.
    """
    if where not in store.first_surplus_ms:
        queue, state = where
        first = store.read(FIRST_SURPLUS, (state, queue)).fetchone()
        if first is None:
            return None
        store.first_surplus_ms[where] = first[0]
    return store.first_surplus_ms[where]


def _remove_first(store: Store, count: int, query: str, *values: int | str) -> int:
    """Up to so many of the jobs that the query finds, and of their runs; how many went."""
    jobs = []
    with closing(store.read(query, (*values, count))) as rows:
        for job in map(Finished._make, rows):
            if len(job.ids) >= count:
                jobs.append(job._replace(id=job.first + count - 1))
                break
            jobs.append(job)
            count -= len(job.ids)
    return remove(store, _removable(store, jobs), "pruned")


def _removable(store: Store, jobs: list[Finished]) -> list[Finished]:
    """The jobs, less those that come before an unfinished one: the end of the last of these lets them go.

    And so many as one command can take out with their links: the next goes on.
    """
    needed = [job for job in jobs if not store.rules.may_be_removed(is_needed=is_needed(store, job))]
    store.write("job kept", [(job.id,) for job in needed])
    removable = []
    for job in jobs:
        if must_wait(store):
            break
        if job not in needed:
            count_removed(store, job)
            removable.append(job)
    return removable
