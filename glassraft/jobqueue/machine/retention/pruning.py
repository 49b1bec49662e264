"""Automatic deletion of finished jobs, oldest first and in bounded steps.

A job is pruned when its retention period expires, or when its queue has more jobs in that finished state than the
cluster allows (a surplus). Neither rule deletes a job that finished less than ten minutes ago, so that a repeated
Complete receives its original response.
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
"""Number of commands between prunings, since deleting rows together is cheaper.

A Tick always prunes, as does a command that submits at least this many jobs.
"""
TOGETHER_MS: Final = 500
"""Milliseconds by which the pruning of surplus jobs is delayed, so that more can be deleted together."""
QUEUES_LOOKED_AT: Final = 256
PRUNED_WITHIN_MS: Final = 60_000
"""Maximum milliseconds for which a prunable job remains in a queue that receives no other commands."""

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
    """Return the cluster time at which a job that is finishing in `state` may be pruned."""
    retention_ms = store.cluster.retention_ms[state] if job.retention_ms is None else job.retention_ms
    return store.now_ms + retention_ms


def prune(store: Store, adding: int, *, is_tick: bool) -> None:
    """Delete old finished jobs: up to `PRUNE_BATCH_SIZE`, or twice the number being submitted if that is more."""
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
    """Return the (queue, state) pairs that have more finished jobs than the cluster's limit."""
    return sorted(store.counts.above(store.cluster.kept))[:QUEUES_LOOKED_AT]


def wanted_ms(store: Store) -> int | None:
    """Return the cluster time at which a Tick is needed just to prune jobs, or None if none is needed.

    Without it, a full queue would stay full, since it rejects the commands that would prune it. A small surplus
    is left to ordinary commands, and causes a Tick only if none arrives.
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
    """Return whether the oldest prunable job of a (queue, state) pair finished at or before `ms`."""
    first_ms = _first_surplus_ms(store, where)
    if first_ms is not None and first_ms <= ms:
        del store.first_surplus_ms[where]  # the cached job may have been deleted
        first_ms = _first_surplus_ms(store, where)
    return first_ms is not None and first_ms <= ms


def _first_surplus_ms(store: Store, where: tuple[str, str]) -> int | None:
    """Return when the oldest prunable job of a (queue, state) pair finished, or None if all are still needed.

    The leader asks in every iteration, so the result is cached. Deletions can make the cached time too early,
    which is corrected when that time comes due.
    """
    if where not in store.first_surplus_ms:
        queue, state = where
        first = store.read(FIRST_SURPLUS, (state, queue)).fetchone()
        if first is None:
            return None
        store.first_surplus_ms[where] = first[0]
    return store.first_surplus_ms[where]


def _remove_first(store: Store, count: int, query: str, *values: int | str) -> int:
    """Delete up to `count` jobs that the query finds, counting those in ID ranges. Return the number deleted."""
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
    """Return the jobs that have no unfinished dependents, as far as the command's budget of links allows.

    A job with dependents becomes prunable again when the last one finishes. Later commands prune the rest.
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
