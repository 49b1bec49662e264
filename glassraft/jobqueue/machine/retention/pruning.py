"""Automatic deletion of finished jobs, oldest first and in bounded steps.

A job is pruned when its retention period expires, or when its queue has more jobs in that finished state than the
cluster allows (a surplus). Neither rule deletes a job that finished less than ten minutes ago, so that a repeated
Complete receives its original response. sparing.py exempts failed work from the second rule.

From state machine version 4, a batch's results are kept while an unfinished job depends on the batch. Such a dependency
is a single link, however many jobs the batch has. When a succeeded job of that batch is due to be pruned, it gets a
link of its own, with the batch in the place of the dependent job. The link protects the job like any other.
outcome_propagation.py removes these links in steps once the batch's last dependent has finished.
"""

from collections.abc import Sequence
from contextlib import closing
from typing import Final

from glassraft.jobqueue.machine.retention import sparing
from glassraft.jobqueue.machine.retention.delete_job_rows import FINISHED_JOB_COLUMNS, FinishedJob, delete_jobs
from glassraft.jobqueue.machine.state_machine_versions import STATE_MACHINE_V3, STATE_MACHINE_V4
from glassraft.jobqueue.machine.store import Job, Store
from glassraft.jobqueue.machine.workflows.dependencies import (
    HAS_UNFINISHED_DEPENDENT_SQL,
    count_deleted_dependency_rows,
    has_unfinished_dependents,
    is_dependency_change_budget_spent,
)
from glassraft.jobqueue.machine.workflows.link_statuses import DEPENDENCY_STATUS_RESOLVED
from glassraft.jobqueue.states import CANCELLED, DEAD, SUCCEEDED
from glassraft.jobqueue.validators import MIN_RETENTION_MS

PRUNE_BATCH_SIZE: Final = 1_024
PRUNE_EVERY_N_COMMANDS: Final = 8
"""Number of commands between two automatic deletions of old jobs, since deleting rows together is cheaper.

A Tick always prunes, as does a command that submits at least this many jobs.
"""
EXCESS_JOBS_PRUNE_DELAY_MS: Final = 500
"""Delay before finished jobs beyond a queue's limit are deleted, so that more can be deleted together."""
MAX_OVER_LIMIT_QUEUES_CHECKED: Final = 256
MAX_PRUNE_DELAY_MS: Final = 60_000
"""Longest delay before an old finished job is deleted when no other commands arrive to trigger the deletion."""

JOBS_PAST_RETENTION_SQL: Final = (
    f"SELECT {FINISHED_JOB_COLUMNS} FROM jobs INDEXED BY jobs_to_prune WHERE prune_ms <= ? ORDER BY "
    "prune_ms, id LIMIT ?"
)
JOBS_OVER_RETENTION_LIMIT_SQL: Final = (
    f"SELECT {FINISHED_JOB_COLUMNS} FROM jobs INDEXED BY jobs_finished"
    " WHERE state = ? AND queue = ? AND (finished_ms, id) > (?, ?) AND finished_ms <= ? AND prune_ms IS NOT NULL"
    " ORDER BY finished_ms, id LIMIT ?"
)
OLDEST_FINISH_TIME_SQL: Final = (
    "SELECT finished_ms FROM jobs INDEXED BY jobs_finished"
    " WHERE state = ? AND queue = ? AND (finished_ms, id) > (?, ?) AND prune_ms IS NOT NULL"
    " ORDER BY finished_ms, id LIMIT 1"
)


def job_deletion_time_ms(store: Store, job: Job, state: str) -> int:
    """Return the cluster time at which a job that is finishing in `state` may be deleted."""
    retention_ms = store.cluster.retention_ms[state] if job.retention_ms is None else job.retention_ms
    return store.now_ms + retention_ms


def prune(store: Store, submitted: int, *, is_tick: bool) -> None:
    """Delete old finished jobs: up to `PRUNE_BATCH_SIZE`, or twice as many as the command submits if that is more."""
    if submitted < PRUNE_EVERY_N_COMMANDS and store.index % PRUNE_EVERY_N_COMMANDS and not is_tick:
        return
    min_budget, delay_ms = (
        (PRUNE_BATCH_SIZE, EXCESS_JOBS_PRUNE_DELAY_MS) if store.is_version_at_least(STATE_MACHINE_V3) else (128, 0)
    )
    budget = max(min_budget, 2 * submitted)
    if store.has_jobs_past_retention():
        budget -= _prune_jobs(store, _find_oldest(store, budget, JOBS_PAST_RETENTION_SQL, store.now_ms))
        store.refresh_next_job_deletion_time()
    old_enough_ms = store.now_ms - MIN_RETENTION_MS
    for queue, state in _queues_over_retention_limit(store):
        if not _is_oldest_job_finished_by_cutoff(store, (queue, state), old_enough_ms - delay_ms):
            continue
        count = min(budget, _count_surplus(store, queue, state))
        start = sparing.get_spared(store, queue, state).position
        jobs = _find_oldest(store, count, JOBS_OVER_RETENTION_LIMIT_SQL, state, queue, *start, old_enough_ms)
        if sparing.is_enabled(store, state):
            budget -= _prune_or_spare_cancelled_jobs(store, queue, jobs)
        else:
            budget -= _prune_jobs(store, jobs)
        if budget <= 0:
            break


def _queues_over_retention_limit(store: Store) -> Sequence[tuple[str, str]]:
    """Return each (queue, state) with a surplus, except for dead jobs that are trimmed instead."""
    keys = [
        (queue, state)
        for queue, state in store.counts.find_queues_over_job_limit(store.cluster.max_kept_jobs)
        if _count_surplus(store, queue, state) > 0 and not (state == DEAD and sparing.is_enabled(store, state))
    ]
    return sorted(keys)[:MAX_OVER_LIMIT_QUEUES_CHECKED]


def _count_surplus(store: Store, queue: str, state: str) -> int:
    return sparing.count_unspared(store, queue, state) - store.cluster.max_kept_jobs[state]


def _prune_or_spare_cancelled_jobs(store: Store, queue: str, jobs: list[FinishedJob]) -> int:
    """Spare the jobs that a dependency has cancelled, and delete the others. Return the number handled."""
    spared = {job.id for job in jobs if job.linked and sparing.was_cancelled_by_dependency(store, job.id)}
    deleted = _prune_jobs(store, [job for job in jobs if job.id not in spared])
    if is_dependency_change_budget_spent(store):  # The next search must not begin after jobs that are left over.
        return deleted
    sparing.spare(store, queue, CANCELLED, [job.id for job in jobs if job.id in spared])
    return deleted + len(spared)


def next_idle_pruning_time_ms(store: Store) -> int | None:
    """Return when the leader must propose an empty command (Tick) just to delete or trim jobs, or else None.

    Without it, a full queue would stay full, since it rejects the commands that would prune it. A small surplus is
    left to ordinary commands, and causes a Tick only if none arrives.
    """
    if sparing.has_trimming_backlog(store):
        return store.now_ms
    times = [] if store.next_prune_ms is None else [store.next_prune_ms]
    for key in _queues_over_retention_limit(store):
        finished_ms = _oldest_job_finish_time_ms(store, key)
        if finished_ms is not None:
            is_small_surplus = _count_surplus(store, *key) < PRUNE_BATCH_SIZE
            times.append(max(finished_ms + MIN_RETENTION_MS, store.now_ms if is_small_surplus else 0))
    return min(times) + MAX_PRUNE_DELAY_MS if times else None


def _is_oldest_job_finished_by_cutoff(store: Store, key: tuple[str, str], ms: int) -> bool:
    """Return whether the oldest deletable job with a given queue and final state finished at or before `ms`."""
    first_ms = _oldest_job_finish_time_ms(store, key)
    if first_ms is not None and first_ms <= ms:
        del store.oldest_finished_ms[key]  # the cached job may have been deleted
        first_ms = _oldest_job_finish_time_ms(store, key)
    return first_ms is not None and first_ms <= ms


def _oldest_job_finish_time_ms(store: Store, key: tuple[str, str]) -> int | None:
    """Return when the oldest deletable job with a given queue and final state finished, or None if there is none.

    The leader asks in every iteration, so the result is cached. Deletions can make the cached time too early, which
    is corrected when that time comes due.
    """
    if key not in store.oldest_finished_ms:
        queue, state = key
        start = sparing.get_spared(store, queue, state).position
        first = store.read(OLDEST_FINISH_TIME_SQL, (state, queue, *start)).fetchone()
        if first is None:
            return None
        store.oldest_finished_ms[key] = first[0]
    return store.oldest_finished_ms[key]


def _find_oldest(store: Store, count: int, query: str, *values: int | str) -> list[FinishedJob]:
    """Return the jobs that the query finds. With the jobs that are grouped with them, they are at most `count`."""
    jobs = []
    with closing(store.read(query, (*values, count))) as rows:
        for job in map(FinishedJob._make, rows):
            if len(job.ids_deleted_together) >= count:
                jobs.append(job._replace(id=job.first + count - 1))
                break
            jobs.append(job)
            count -= len(job.ids_deleted_together)
    return jobs


def _prune_jobs(store: Store, jobs: list[FinishedJob]) -> int:
    """Delete those of the jobs that no other job needs, and return their number."""
    return delete_jobs(store, _filter_deletable(store, jobs), "pruned")


def _filter_deletable(store: Store, jobs: list[FinishedJob]) -> list[FinishedJob]:
    """Return the jobs on which no unfinished job depends, up to the limit on dependency rows deleted per command.

    A job with dependents becomes prunable again when the last one finishes. Later commands prune the rest.
    """
    may_be_removed = store.rules.may_be_removed
    needed = {job.id for job in jobs if not may_be_removed(is_needed=has_unfinished_dependents(store, job))}
    in_batches = [job for job in jobs if job.batch is not None and job.id not in needed]
    results = [
        job for job in in_batches if not may_be_removed(is_needed=is_result_needed_by_batch_dependent(store, job))
    ]
    link_to_batches(store, results)
    needed.update(job.id for job in results)
    store.write_rows("job kept", [(job.id,) for job in jobs if job.id in needed])
    removable = []
    for job in jobs:
        if is_dependency_change_budget_spent(store):
            break
        if job.id not in needed:
            count_deleted_dependency_rows(store, job)
            removable.append(job)
    return removable


def is_result_needed_by_batch_dependent(store: Store, job: Job | FinishedJob) -> bool:
    """Return whether a job has succeeded and belongs to a batch on which an unfinished job depends."""
    return (
        job.batch is not None
        and job.state == SUCCEEDED
        and store.is_version_at_least(STATE_MACHINE_V4)
        and store.read(HAS_UNFINISHED_DEPENDENT_SQL, (job.batch,)).fetchone() is not None
    )


def link_to_batches(store: Store, jobs: Sequence[FinishedJob]) -> None:
    """Protect jobs from deletion until their batches release them."""
    store.write_rows("dependency", [(job.id, job.batch, DEPENDENCY_STATUS_RESOLVED) for job in jobs])
    store.write_rows("job linked", [(job.id,) for job in jobs])
