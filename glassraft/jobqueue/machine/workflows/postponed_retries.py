"""The jobs to which a retry by filter returns after its scan, because they had a failed dependency at their turn.

The scan goes by ID, but a job can be older than the members of a batch on which it depends. Only after the scan is it
known which dependencies stay failed. The retry then works through two lists, oldest first:

1. Each `POSTPONED` job is retried, or rejected if a dependency is still failed. A job with `on_dependency="run"` is not
   rejected but held: it stays waiting, because a later job of this list may yet be one of its dependencies.
2. Each `HELD` job is released, and then waits only for its unfinished dependencies.

As in pending_restorations.py, the entries are rows of the `due` table that never become due. Their `at_ms` names the
list, and their `kind` is the ID of the bulk operation.
"""

from typing import Final

from glassraft.jobqueue.machine.store import Store
from glassraft.jobqueue.machine.workflows import dependencies
from glassraft.jobqueue.machine.workflows.pending_restorations import NEVER_MS
from glassraft.jobqueue.machine.workflows.restoration import restore_before_retry
from glassraft.jobqueue.states import READY, WAITING

POSTPONED: Final = NEVER_MS + 1
HELD: Final = NEVER_MS + 2

OLDEST_ENTRY_SQL: Final = "SELECT id FROM due WHERE at_ms = ? AND kind = ? ORDER BY id LIMIT 1"


def add(store: Store, stage: int, bulk_id: int, job_id: int) -> None:
    store.write_rows("due", [(stage, bulk_id, job_id)])


def discard(store: Store, stage: int, bulk_id: int, job_id: int) -> None:
    store.write_rows("due done", [(stage, bulk_id, job_id)])


def find_next(store: Store, bulk_id: int) -> tuple[int, int] | None:
    """Return the list and the ID of the job that a bulk operation must handle next, or None if none remains."""
    for stage in (POSTPONED, HELD):
        if row := store.read(OLDEST_ENTRY_SQL, (stage, bulk_id)).fetchone():
            return stage, row[0]
    return None


def release(store: Store, job_id: int) -> bool:
    """End the hold on a job. Return False if pending restorations exceed the command's budget, so that it remains."""
    job = store.job(job_id)
    if job is None or job.state != WAITING:
        return True
    if not restore_before_retry(store, job, lambda _: False):
        return False
    if waits_for := dependencies.reset_dependencies_for_retry(store, job):
        store.write_rows("job waits for", [(waits_for, job.id)])
    else:
        [n] = store.record_job_state_transition([job], "dependencies_done", READY)
        store.write_rows("job waits no more", [(READY, store.now_ms, n, job.id)])
    return True
