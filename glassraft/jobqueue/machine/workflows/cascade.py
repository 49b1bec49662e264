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
from glassraft.jobqueue.machine.store import Book, Job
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


def step(book: Book, number: int, budget: int) -> int:
    """Handles up to `budget` links of the job or batch; returns how many. Fewer than the budget: it is done."""
    job = book.job(number)
    if job is not None:
        return _job_step(book, job, budget)
    batch = batches.by_id(book, number)
    if batch is not None:
        return _batch_step(book, batch, budget)
    return _removed_step(book, number, budget) or bulk.step(book, number, budget - 1)


def _removed_step(book: Book, number: int, budget: int) -> int:
    """Of a job that was purged before its end was told: those that it came after may go, too."""
    held = book.read(HOLDS, (number, budget)).fetchall()
    for (earlier,) in held:
        _let_go(book, earlier, number)
    if held:
        book.write("dependencies gone", [(number,)])
    return len(held)


def _job_step(book: Book, job: Job, budget: int) -> int:
    number = job.id
    used = 0
    if job.state in FINISHED:
        for (earlier,) in book.read(HOLDS, (number, budget)).fetchall():
            _let_go(book, earlier, number)
            used += 1
        for (later,) in book.read(DEPENDENTS, (number, PENDING, budget - used)).fetchall():
            book.write("dependency counted", [(_count(book, job, later), number, later)])
            used += 1
    if job.brings_back and job.state not in (DEAD, CANCELLED):
        used += _bring_all_back(book, number, budget - used)
    return used


def _batch_step(book: Book, batch: Batch, budget: int) -> int:
    """The first bad end cancels those that do not run anyway; its own end lets the others begin."""
    used = 0
    told = (PENDING, PENDING_TO_RUN) if batch.is_over else (PENDING,) if batch.bad else ()
    for pending in told:
        for (later,) in book.read(DEPENDENTS, (batch.id, pending, budget - used)).fetchall():
            status = _count_batch(book, batch, later, runs_anyway=pending == PENDING_TO_RUN)
            book.write("dependency counted", [(status, batch.id, later)])
            used += 1
    if batch.brings_back and not batch.bad:
        used += _bring_all_back(book, batch.id, budget - used)
    if used < budget:
        batches.prune(book, batch, is_needed=dependencies.is_needed(book, batch))
    return used


def _bring_all_back(book: Book, earlier: int, budget: int) -> int:
    """Those that were cancelled because of it run again; returns how many, or the budget where some are left."""
    cancelled = book.read(DEPENDENTS, (earlier, CANCELLED_IT, budget)).fetchall()
    for (later,) in cancelled:
        if must_wait(book):
            return budget
        book.write("dependency counted", [(COUNTED, earlier, later)])
        _bring_back(book, later)
    return len(cancelled)


def _let_go(book: Book, earlier: int, later: int) -> None:
    """A finished job no longer keeps an earlier one from being pruned."""
    book.write("dependency let go", [(earlier, later)])
    other = book.job(earlier)
    if other is None:
        batch = batches.by_id(book, earlier)
        if batch is not None and batch.is_over and not batch.kept:
            book.cascade(earlier)  # nobody waits for it any more, perhaps
        return
    if other.state in FINISHED and other.prune_ms is None and not dependencies.is_needed(book, other):
        book.write("job may be pruned", [(book.now_ms, earlier)])
        book.expect_pruning(book.now_ms)
        book.first_surplus_ms.pop((other.queue, other.state), None)  # this one finished before it, perhaps


def _count(book: Book, job: Job, number: int) -> int:
    """A job that comes after `job` learns of its end; returns the status of their link."""
    later = book.job(number)
    if later is None or later.state != WAITING:
        return COUNTED
    if book.rules.bad_end_cancels(job.state != SUCCEEDED, later.on_dependency == RUN_ANYWAY):
        return _cancel(book, later, f"job {ids.to_text(job.id)}, which it comes after, is {job.state}")
    return _one_less(book, later)


def _count_batch(book: Book, batch: Batch, number: int, *, runs_anyway: bool) -> int:
    """As `_count`, where the earlier one is a batch that has ended, or, unless it runs anyway, has a bad end."""
    later = book.job(number)
    if later is None or later.state != WAITING:
        return COUNTED
    if book.rules.bad_end_cancels(bool(batch.bad), runs_anyway):
        return _cancel(
            book, later, f"a job of batch {batch.name!r}, which it comes after, is dead or cancelled"
        )
    return _one_less(book, later)


def _cancel(book: Book, later: Job, error: str) -> int:
    end_unstarted(book, later, "dependency_ended", CANCELLED, error)
    return CANCELLED_IT


def _one_less(book: Book, later: Job) -> int:
    """One of those that it waits for is done."""
    if book.rules.waits_on(later.waits_for):
        book.write("job waits for", [(later.waits_for - 1, later.id)])
    else:
        _begin(book, later)
    return COUNTED


def _begin(book: Book, job: Job) -> None:
    """The last of the jobs that it came after is done; a delay counts from now."""
    at_ms = max(job.at_ms, book.now_ms) if job.delay_ms is None else book.now_ms + job.delay_ms
    after = SCHEDULED if at_ms > book.now_ms else READY
    [n] = book.move([job], "dependencies_done", after)
    book.write("job waits no more", [(after, at_ms, n, job.id)])
    if after == SCHEDULED:
        book.schedule([(at_ms, job.id)])


def _bring_back(book: Book, number: int) -> None:
    later = book.job(number)
    if later is not None and later.state == CANCELLED:
        retry_job(book, later, None, dependents=True)
