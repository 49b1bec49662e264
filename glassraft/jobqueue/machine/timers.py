"""Processing of due timers, in a bounded step before each command.

A command handles at most 256 timers, ordered by (time, kind, ID). Job leases expire by lease time. Start times,
deadlines, unique keys and cascade steps use cluster time. Timers that become due as a result, such as the one
that cancels the next job of a chain, are handled too. The rest is left for the next command, and the leader
proposes Ticks while any timer is due.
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
    """Handle up to `MAX_TIMERS_PER_COMMAND` timers that are due at the store's current time.

    Fewer are handled if the command needs most of its entry's IDs, because each job that dies may submit another.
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
    """Handle the due timers that this command has not handled yet, and return the remaining budget.

    Each timer fires once per command, so a bulk operation continues with the next command.
    """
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
                store.cascade(job)  # continue after the other due timers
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
    """Make a scheduled job ready, unless it has changed state or been postponed since its timer was set."""
    job = store.job(number)
    if job is not None and job.state == SCHEDULED and job.at_ms <= at_ms:
        [n] = store.move([job], "came_due", READY)
        store.write("job ready", [(n, number)])
