"""How time advances in the machine: bounded steps before each command.

At most 256 rows whose time has come are handled, in the order of (at, kind, id): ends of leases
from the running jobs, by lease time, and jobs that come due, deadlines and keys
that come free, by cluster time. What comes of them at once, such as the next job of a chain that is cancelled,
is handled as well. What is left over is for the next command; the leader proposes Ticks while something is due.
"""

from typing import Final

from glassraft.jobqueue import ids
from glassraft.jobqueue.machine.dispatch import partitions
from glassraft.jobqueue.machine.jobs import unique_keys
from glassraft.jobqueue.machine.jobs.attempts import deadline_passed, lease_ran_out
from glassraft.jobqueue.machine.schema import KIND_CASCADE, KIND_COMES_DUE, KIND_DEADLINE, KIND_KEY
from glassraft.jobqueue.machine.store import BrokenQueue, Store
from glassraft.jobqueue.machine.versions import V3
from glassraft.jobqueue.machine.workflows import cascade
from glassraft.jobqueue.states import READY, RUNNING, SCHEDULED, WAITING

DUE_BUDGET: Final = 256

KIND_LEASE: Final = 0

LEASES_OVER: Final = (
    "SELECT lease_until_ms, id FROM jobs INDEXED BY jobs_leased"
    " WHERE state = 'running' AND lease_until_ms <= ? ORDER BY lease_until_ms, id LIMIT ?"
)
ROWS_DUE: Final = "SELECT at_ms, kind, id FROM due WHERE at_ms <= ? ORDER BY at_ms, kind, id LIMIT ?"


def advance(store: Store, ids_needed: int = 0) -> None:
    """Handles up to DUE_BUDGET rows whose time has come by the book's time.

    Fewer where the command itself needs so many of its entry's ids: what dies may submit a job each.
    """
    if not store.is_due(store.now_ms):
        return
    budget = min(DUE_BUDGET, ids.POSITIONS - ids_needed)
    handled: set[tuple[int, int]] = set()
    budget = _handle(store, budget, handled)
    while store.since(V3) and budget > 0 and (left := _handle(store, budget, handled)) < budget:
        budget = left
    if store.partitions.told_apart or store.partitions.swept:
        partitions.advance(store)
    store.expect_less()


def _handle(store: Store, budget: int, handled: set[tuple[int, int]]) -> int:
    """Handles what is due now, each once a command: a bulk operation goes on with the next. Returns what is left."""
    most = budget + len(handled)
    leases = store.read(LEASES_OVER, (store.lease_now_ms, most)).fetchall()
    rows = store.read(ROWS_DUE, (store.now_ms, most)).fetchall()
    steps = sorted([(until_ms + store.lease_gap_ms, KIND_LEASE, job) for until_ms, job in leases] + rows)
    steps = [step for step in steps if (step[1], step[2]) not in handled]
    for at_ms, kind, job in steps[:budget]:
        if budget <= 0:
            break
        handled.add((kind, job))
        budget -= 1
        if kind == KIND_LEASE:
            _end_lease(store, job)
            continue
        store.write("due done", [(at_ms, kind, job)])
        if kind == KIND_CASCADE:
            used = cascade.step(store, job, budget + 1)
            if used > budget:
                store.cascade(job)  # behind what came due meanwhile
            budget -= max(used - 1, 0)
        elif kind == KIND_DEADLINE:
            _end_at_deadline(store, at_ms, job)
        elif kind == KIND_KEY:
            unique_keys.come_free(store, at_ms, job)
        elif kind == KIND_COMES_DUE:
            _come_due(store, at_ms, job)
        else:
            raise BrokenQueue(f"a row of kind {kind} is due, which this version of the machine does not know")
    return budget


def _end_lease(store: Store, number: int) -> None:
    job = store.job(number)
    if job is not None and job.state == RUNNING:
        lease_ran_out(store, job)


def _end_at_deadline(store: Store, at_ms: int, number: int) -> None:
    job = store.job(number)
    if job is None or job.state not in (WAITING, SCHEDULED, READY) or job.deadline_ms != at_ms:
        return
    if store.rules.deadline_has_passed(at_ms, store.now_ms):
        deadline_passed(store, job)


def _come_due(store: Store, at_ms: int, number: int) -> None:
    """A row's state decides: a job that moved on since, or waits for a later time, is left alone."""
    job = store.job(number)
    if job is not None and job.state == SCHEDULED and job.at_ms <= at_ms:
        [n] = store.move([job], "came_due", READY)
        store.write("job ready", [(n, number)])
