"""Updating the jobs that depend on a job after it finishes or is retried, a limited number at a time.

A timer names a job whose dependency links need processing, and the job's current state decides what happens.
Dependents are handled in ID order. The timer can also name a batch, which is handled similarly, or a bulk
operation, which then continues. A superseded job (jobs/debounce.py) that is waiting for an attempt is cancelled.
"""

from typing import Final

from glassraft.jobqueue import ids
from glassraft.jobqueue.machine.jobs import bulk_operations
from glassraft.jobqueue.machine.jobs.attempts import end_job_without_running
from glassraft.jobqueue.machine.jobs.debounce import SUPERSEDED_MESSAGE
from glassraft.jobqueue.machine.state_machine_versions import STATE_MACHINE_V9
from glassraft.jobqueue.machine.store import Job, Store
from glassraft.jobqueue.machine.workflows import dependencies, job_batches, restoration
from glassraft.jobqueue.machine.workflows.dependencies import (
    DEPENDENCY_FAILURE_POLICY_RUN,
    DEPENDENT_JOBS_SQL,
    is_dependency_change_budget_spent,
)
from glassraft.jobqueue.machine.workflows.job_batches import Batch
from glassraft.jobqueue.machine.workflows.link_statuses import (
    DEPENDENCY_STATUS_AWAITS_ANY_OUTCOME,
    DEPENDENCY_STATUS_FAILED,
    DEPENDENCY_STATUS_PENDING,
    REOPENABLE_STATUSES,
    choose_outcome_status,
)
from glassraft.jobqueue.states import CANCELLED, FINISHED_STATES, READY, RUNNING, SCHEDULED, SUCCEEDED, WAITING

SELECT_PINNED_DEPENDENCIES_SQL: Final = (
    "SELECT after FROM dependencies INDEXED BY dependencies_holding WHERE job = ? AND held = 1 ORDER BY after LIMIT ?"
)
HAS_REOPENABLE_LINK_SQL: Final = (
    "SELECT 1 FROM dependencies INDEXED BY dependencies_of_jobs WHERE job = ? AND status IN (?, ?) LIMIT 1"
)


def advance_dependents_or_bulk_operation(store: Store, object_id: int, budget: int) -> int:
    """Update some dependents of a job or job batch, or continue a bulk operation. Return how much of `budget` was used.

    For a job or batch, each link costs one unit, and a result below `budget` means that no links remain.
    """
    job = store.job(object_id)
    if job is not None and job.is_superseded and job.state not in (RUNNING, *FINISHED_STATES):
        end_job_without_running(store, job, "cancelled", CANCELLED, SUPERSEDED_MESSAGE)
        return 0
    if job is not None:
        return _update_job_dependents(store, job, budget)
    batch = job_batches.find_by_id(store, object_id)
    if batch is not None:
        return _update_job_batch_dependents(store, batch, budget)
    return _unpin_dependencies_of_purged_job(store, object_id, budget) or bulk_operations.continue_bulk_operation(
        store, object_id, budget - 1
    )


def _unpin_dependencies_of_purged_job(store: Store, job_id: int, budget: int) -> int:
    """Allow the deletion of the jobs on which a purged job depended.

    This is needed if the job was purged before it had released its dependencies.
    """
    held = store.read(SELECT_PINNED_DEPENDENCIES_SQL, (job_id, budget)).fetchall()
    for (dependency_id,) in held:
        _allow_dependency_deletion(store, dependency_id, job_id)
    if held:
        store.write_rows("dependencies gone", [(job_id,)])
    return len(held)


def _update_job_dependents(store: Store, job: Job, budget: int) -> int:
    job_id = job.id
    used = 0
    if job.state in FINISHED_STATES:
        for (dependency_id,) in store.read(SELECT_PINNED_DEPENDENCIES_SQL, (job_id, budget)).fetchall():
            _allow_dependency_deletion(store, dependency_id, job_id)
            used += 1
        for (dependent_id,) in store.read(
            DEPENDENT_JOBS_SQL, (job_id, DEPENDENCY_STATUS_PENDING, budget - used)
        ).fetchall():
            if _must_defer_outcomes(store):
                return budget
            store.write_rows(
                "dependency counted", [(_propagate_job_outcome(store, job, dependent_id), job_id, dependent_id)]
            )
            used += 1
    return used + restoration.reopen_links(store, job, budget - used)


def _must_defer_outcomes(store: Store) -> bool:
    """Return whether further outcomes must wait for the next command, because each can reset all links of a job."""
    return store.is_version_at_least(STATE_MACHINE_V9) and is_dependency_change_budget_spent(store)


def _update_job_batch_dependents(store: Store, batch: Batch, budget: int) -> int:
    """Start or cancel the jobs that depend on a batch.

    They start once the batch has finished. If one of its jobs failed, those that require success are cancelled.
    """
    used = 0
    statuses = (
        (DEPENDENCY_STATUS_PENDING, DEPENDENCY_STATUS_AWAITS_ANY_OUTCOME)
        if batch.is_finished
        else (DEPENDENCY_STATUS_PENDING,)
        if batch.unsuccessful_count
        else ()
    )
    for pending in statuses:
        for (dependent_id,) in store.read(DEPENDENT_JOBS_SQL, (batch.id, pending, budget - used)).fetchall():
            if _must_defer_outcomes(store):
                return budget
            status = _propagate_job_batch_outcome(
                store, batch, dependent_id, runs_anyway=pending == DEPENDENCY_STATUS_AWAITS_ANY_OUTCOME
            )
            store.write_rows("dependency counted", [(status, batch.id, dependent_id)])
            used += 1
    used += restoration.reopen_links(store, batch, budget - used)
    is_needed = dependencies.has_unfinished_dependents(store, batch)
    if not is_needed:
        used += _release_batch_results(store, batch.id, budget - used)
    if used < budget:
        job_batches.delete_batch_if_expired(store, batch, is_needed=is_needed)
    return used


def _release_batch_results(store: Store, batch_id: int, budget: int) -> int:
    """Allow the deletion of jobs that were kept for a batch's dependents (pruning.py). Return their number."""
    kept = store.read(SELECT_PINNED_DEPENDENCIES_SQL, (batch_id, budget)).fetchall()
    for (job_id,) in kept:
        _allow_dependency_deletion(store, job_id, batch_id)
    store.write_rows("dependency gone", [(job_id, batch_id) for (job_id,) in kept])
    return len(kept)


def _allow_dependency_deletion(store: Store, dependency_id: int, dependent_id: int) -> None:
    """Record that a finished job does not need one of its dependencies any more, which may then be deleted."""
    store.write_rows("dependency let go", [(dependency_id, dependent_id)])
    dependency = store.job(dependency_id)
    if dependency is None:
        batch = job_batches.find_by_id(store, dependency_id)
        if batch is not None and ((batch.is_finished and not batch.kept) or _holds_results(store, batch)):
            store.set_timer_to_update_dependents(dependency_id)  # the batch or its jobs may have become prunable
        return
    if (
        dependency.state in FINISHED_STATES
        and dependency.prune_ms is None
        and not dependencies.has_unfinished_dependents(store, dependency)
    ):
        store.write_rows("job may be pruned", [(store.now_ms, dependency_id)])
        store.record_job_deletion_time(store.now_ms)
        # This job may have finished before the cached oldest one.
        store.oldest_finished_ms.pop((dependency.queue, dependency.state), None)


def _holds_results(store: Store, batch: Batch) -> bool:
    return store.read(SELECT_PINNED_DEPENDENCIES_SQL, (batch.id, 1)).fetchone() is not None


def _propagate_job_outcome(store: Store, job: Job, dependent_id: int) -> int:
    """Unblock or cancel one job that depends on a finished job, and return the dependency's new status."""
    has_failed = job.state != SUCCEEDED
    dependent = store.job(dependent_id)
    if dependent is not None and dependent.state == WAITING:
        if store.rules.failure_cancels_dependent(has_failed, dependent.on_dependency == DEPENDENCY_FAILURE_POLICY_RUN):
            return _cancel_dependent(
                store, dependent, f"job {ids.format_job_id(job.id)}, which it comes after, is {job.state}"
            )
        _satisfy_dependency(store, dependent)
    return choose_outcome_status(store, has_failed=has_failed)


def _propagate_job_batch_outcome(store: Store, batch: Batch, dependent_id: int, *, runs_anyway: bool) -> int:
    """Unblock or cancel one job that depends on a finished or failed job batch. Return the dependency's new status."""
    has_failed = bool(batch.unsuccessful_count)
    dependent = store.job(dependent_id)
    if dependent is not None and dependent.state == WAITING:
        if store.rules.failure_cancels_dependent(has_failed, runs_anyway):
            return _cancel_dependent(
                store, dependent, f"a job of batch {batch.name!r}, which it comes after, is dead or cancelled"
            )
        _satisfy_dependency(store, dependent)
    return choose_outcome_status(store, has_failed=has_failed)


def _cancel_dependent(store: Store, dependent: Job, error: str) -> int:
    end_job_without_running(store, dependent, "dependency_ended", CANCELLED, error)
    return DEPENDENCY_STATUS_FAILED


def _satisfy_dependency(store: Store, dependent: Job) -> None:
    """Count one of a job's dependencies as satisfied, and unblock the job if it was the last."""
    if store.rules.has_more_dependencies(dependent.waits_for):
        store.write_rows("job waits for", [(dependent.waits_for - 1, dependent.id)])
    elif retried_count := _recheck_failed_dependencies(store, dependent):
        store.write_rows("job waits for", [(retried_count, dependent.id)])
    else:
        _unblock_job(store, dependent)


def _recheck_failed_dependencies(store: Store, job: Job) -> int:
    """Make a job wait for the failed dependencies that are running again, and return their number.

    restoration.py has not reopened such a link if its timer is still due, or if only part of a batch was retried.
    """
    if not store.is_version_at_least(STATE_MACHINE_V9):
        return 0
    if store.read(HAS_REOPENABLE_LINK_SQL, (job.id, *REOPENABLE_STATUSES)).fetchone() is None:
        return 0
    return dependencies.reset_dependencies_for_retry(store, job)


def _unblock_job(store: Store, job: Job) -> None:
    """Make a job ready or scheduled after its last dependency has finished."""
    at_ms = dependencies.compute_start_time_ms(store, job)
    after = SCHEDULED if at_ms > store.now_ms else READY
    [n] = store.record_job_state_transition([job], "dependencies_done", after)
    store.write_rows("job waits no more", [(after, at_ms, n, job.id)])
    if after == SCHEDULED:
        store.add_job_start_timers([(at_ms, job.id)])
