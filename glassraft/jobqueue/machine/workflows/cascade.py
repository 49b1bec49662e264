"""Propagation of a job's outcome or retry to its dependents, in bounded steps.

A cascade timer names a job whose dependency links need processing, and the job's current state decides what
happens. Dependents are handled in ID order. A cascade timer can also name a batch, which is handled similarly, or
a bulk operation, which then continues.
"""

from typing import Final

from glassraft.jobqueue import ids
from glassraft.jobqueue.machine.jobs import bulk
from glassraft.jobqueue.machine.jobs.attempts import end_unstarted
from glassraft.jobqueue.machine.jobs.retry import retry_job
from glassraft.jobqueue.machine.store import Job, Store
from glassraft.jobqueue.machine.workflows import batches, dependencies
from glassraft.jobqueue.machine.workflows.batches import Batch
from glassraft.jobqueue.machine.workflows.dependencies import (
    CANCELLED_IT,
    COUNTED,
    PENDING,
    PENDING_TO_RUN,
    RUN_ANYWAY,
    must_wait,
)
from glassraft.jobqueue.states import CANCELLED, DEAD, FINISHED, READY, SCHEDULED, SUCCEEDED, WAITING

HOLDS: Final = (
    "SELECT after FROM dependencies INDEXED BY dependencies_holding"
    " WHERE job = ? AND held = 1 ORDER BY after LIMIT ?"
)
DEPENDENTS: Final = (
    "SELECT job FROM dependencies INDEXED BY dependencies_by_status"
    " WHERE after = ? AND status = ? ORDER BY job LIMIT ?"
)


def step(store: Store, number: int, budget: int) -> int:
    """Run a cascade step for a job, batch or bulk operation, and return the budget used.

    For a job or batch, each link costs one unit, and a result below `budget` means that no links remain.
    """
    job = store.job(number)
    if job is not None:
        return _job_step(store, job, budget)
    batch = batches.by_id(store, number)
    if batch is not None:
        return _batch_step(store, batch, budget)
    return _removed_step(store, number, budget) or bulk.step(store, number, budget - 1)


def _removed_step(store: Store, number: int, budget: int) -> int:
    """Release the dependencies of a job that was purged before its cascade ran, so that they can be pruned."""
    held = store.read(HOLDS, (number, budget)).fetchall()
    for (earlier,) in held:
        _let_go(store, earlier, number)
    if held:
        store.write("dependencies gone", [(number,)])
    return len(held)


def _job_step(store: Store, job: Job, budget: int) -> int:
    number = job.id
    used = 0
    if job.state in FINISHED:
        for (earlier,) in store.read(HOLDS, (number, budget)).fetchall():
            _let_go(store, earlier, number)
            used += 1
        for (later,) in store.read(DEPENDENTS, (number, PENDING, budget - used)).fetchall():
            store.write("dependency counted", [(_count(store, job, later), number, later)])
            used += 1
    if job.brings_back and job.state not in (DEAD, CANCELLED):
        used += _bring_all_back(store, number, budget - used)
    return used


def _batch_step(store: Store, batch: Batch, budget: int) -> int:
    """Propagate a batch's state: a failure cancels dependents unless they run anyway, and finishing starts them."""
    used = 0
    told = (PENDING, PENDING_TO_RUN) if batch.is_over else (PENDING,) if batch.bad else ()
    for pending in told:
        for (later,) in store.read(DEPENDENTS, (batch.id, pending, budget - used)).fetchall():
            status = _count_batch(store, batch, later, runs_anyway=pending == PENDING_TO_RUN)
            store.write("dependency counted", [(status, batch.id, later)])
            used += 1
    if batch.brings_back and not batch.bad:
        used += _bring_all_back(store, batch.id, budget - used)
    if used < budget:
        batches.prune(store, batch, is_needed=dependencies.is_needed(store, batch))
    return used


def _bring_all_back(store: Store, earlier: int, budget: int) -> int:
    """Retry the dependents that a job or batch cancelled. Return their number, or `budget` if some remain."""
    cancelled = store.read(DEPENDENTS, (earlier, CANCELLED_IT, budget)).fetchall()
    for (later,) in cancelled:
        if must_wait(store):
            return budget
        store.write("dependency counted", [(COUNTED, earlier, later)])
        _bring_back(store, later)
    return len(cancelled)


def _let_go(store: Store, earlier: int, later: int) -> None:
    """Release a finished job's hold on one of its dependencies, which may make the dependency prunable."""
    store.write("dependency let go", [(earlier, later)])
    other = store.job(earlier)
    if other is None:
        batch = batches.by_id(store, earlier)
        if batch is not None and batch.is_over and not batch.kept:
            store.cascade(earlier)  # the batch may have become prunable
        return
    if other.state in FINISHED and other.prune_ms is None and not dependencies.is_needed(store, other):
        store.write("job may be pruned", [(store.now_ms, earlier)])
        store.expect_pruning(store.now_ms)
        # This job may have finished before the cached oldest one.
        store.first_surplus_ms.pop((other.queue, other.state), None)


def _count(store: Store, job: Job, number: int) -> int:
    """Apply the outcome of a finished job to one dependent, and return the new status of their link."""
    later = store.job(number)
    if later is None or later.state != WAITING:
        return COUNTED
    if store.rules.bad_end_cancels(job.state != SUCCEEDED, later.on_dependency == RUN_ANYWAY):
        return _cancel(store, later, f"job {ids.to_text(job.id)}, which it comes after, is {job.state}")
    return _one_less(store, later)


def _count_batch(store: Store, batch: Batch, number: int, *, runs_anyway: bool) -> int:
    """Apply a batch's completion or first failure to one dependent, and return the new status of their link."""
    later = store.job(number)
    if later is None or later.state != WAITING:
        return COUNTED
    if store.rules.bad_end_cancels(bool(batch.bad), runs_anyway):
        return _cancel(
            store, later, f"a job of batch {batch.name!r}, which it comes after, is dead or cancelled"
        )
    return _one_less(store, later)


def _cancel(store: Store, later: Job, error: str) -> int:
    end_unstarted(store, later, "dependency_ended", CANCELLED, error)
    return CANCELLED_IT


def _one_less(store: Store, later: Job) -> int:
    """Count one of a job's dependencies as satisfied, and unblock the job if it was the last."""
    if store.rules.waits_on(later.waits_for):
        store.write("job waits for", [(later.waits_for - 1, later.id)])
    else:
        _begin(store, later)
    return COUNTED


def _begin(store: Store, job: Job) -> None:
    """Make a job ready or scheduled after its last dependency has finished. Its delay starts at this point."""
    at_ms = max(job.at_ms, store.now_ms) if job.delay_ms is None else store.now_ms + job.delay_ms
    after = SCHEDULED if at_ms > store.now_ms else READY
    [n] = store.move([job], "dependencies_done", after)
    store.write("job waits no more", [(after, at_ms, n, job.id)])
    if after == SCHEDULED:
        store.schedule([(at_ms, job.id)])


def _bring_back(store: Store, number: int) -> None:
    later = store.job(number)
    if later is not None and later.state == CANCELLED:
        retry_job(store, later, None, dependents=True)
