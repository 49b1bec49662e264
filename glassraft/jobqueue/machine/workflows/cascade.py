"""What one job's end, or its retry by hand, does to those that come after it: in bounded steps.

A row of `due` says that a job's links are to be looked at; the job's state decides what is done.
Its dependents are handled in the order of their ids. A batch's links are handled alike; and a row may
stand for a bulk operation, which goes on.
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
    """Handles up to `budget` links of the job or batch; returns how many. Fewer than the budget: it is done."""
    job = store.job(number)
    if job is not None:
        return _job_step(store, job, budget)
    batch = batches.by_id(store, number)
    if batch is not None:
        return _batch_step(store, batch, budget)
    return _removed_step(store, number, budget) or bulk.step(store, number, budget - 1)


def _removed_step(store: Store, number: int, budget: int) -> int:
    """Of a job that was purged before its end was told: those that it came after may go, too."""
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
    """The first bad end cancels those that do not run anyway; its own end lets the others begin."""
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
    """Those that were cancelled because of it run again; returns how many, or the budget where some are left."""
    cancelled = store.read(DEPENDENTS, (earlier, CANCELLED_IT, budget)).fetchall()
    for (later,) in cancelled:
        if must_wait(store):
            return budget
        store.write("dependency counted", [(COUNTED, earlier, later)])
        _bring_back(store, later)
    return len(cancelled)


def _let_go(store: Store, earlier: int, later: int) -> None:
    """A finished job no longer keeps an earlier one from being pruned."""
    store.write("dependency let go", [(earlier, later)])
    other = store.job(earlier)
    if other is None:
        batch = batches.by_id(store, earlier)
        if batch is not None and batch.is_over and not batch.kept:
            store.cascade(earlier)  # nobody waits for it any more, perhaps
        return
    if other.state in FINISHED and other.prune_ms is None and not dependencies.is_needed(store, other):
        store.write("job may be pruned", [(store.now_ms, earlier)])
        store.expect_pruning(store.now_ms)
        store.first_surplus_ms.pop((other.queue, other.state), None)  # this one finished before it, perhaps


def _count(store: Store, job: Job, number: int) -> int:
    """A job that comes after `job` learns of its end; returns the status of their link."""
    later = store.job(number)
    if later is None or later.state != WAITING:
        return COUNTED
    if store.rules.bad_end_cancels(job.state != SUCCEEDED, later.on_dependency == RUN_ANYWAY):
        return _cancel(store, later, f"job {ids.to_text(job.id)}, which it comes after, is {job.state}")
    return _one_less(store, later)


def _count_batch(store: Store, batch: Batch, number: int, *, runs_anyway: bool) -> int:
    """As `_count`, where the earlier one is a batch that has ended, or, unless it runs anyway, has a bad end."""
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
    """One of those that it waits for is done."""
    if store.rules.waits_on(later.waits_for):
        store.write("job waits for", [(later.waits_for - 1, later.id)])
    else:
        _begin(store, later)
    return COUNTED


def _begin(store: Store, job: Job) -> None:
    """The last of the jobs that it came after is done; a delay counts from now."""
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
