"""Debounced submissions (`on_conflict="debounce"`, state machine version 4), of which the latest always runs last.

A debounced submission replaces the job that holds its key, as long as that job has not had any attempt yet. Otherwise
it *supersedes* the holder: a new job takes over the key and depends on the old one, so the two never run at the same
time. Further submissions replace the new job. A key thus has at most one running job and one that waits behind it.

A superseded job may finish its current attempt but gets no other, not even by a manual retry, because its arguments
are out of date. Its row records this as `attempts_allowed = 0`.
"""

from typing import Any, Final

from glassraft.jobqueue import ids
from glassraft.jobqueue.machine.jobs import unique_keys
from glassraft.jobqueue.machine.store import Job, Store
from glassraft.jobqueue.machine.workflows.dependencies import DEPENDENCY_FAILURE_POLICY_RUN
from glassraft.jobqueue.states import FINISHED_STATES, RUNNING, WAITING

SUPERSEDED_MESSAGE: Final = "superseded by a newer job with the same key"

FIRST_DEPENDENCY_SQL: Final = (
    "SELECT after FROM dependencies INDEXED BY dependencies_of_jobs WHERE job = ? ORDER BY after LIMIT 1"
)
SUBMISSION_TIME_SQL: Final = "SELECT submitted_ms FROM jobs WHERE id = ?"


def start_time_ms(store: Store, item: dict[str, Any], replaced_job: int | None = None) -> int:
    """Return the time at which a debounced job is due.

    The job is due after its delay. If it has `max_wait_ms`, it is due at most that long after its first submission.
    """
    at_ms: int = item.get("at_ms") or store.now_ms + item.get("delay_ms", 0)
    if "max_wait_ms" not in item:
        return at_ms
    first_ms = store.now_ms if replaced_job is None else store.read(SUBMISSION_TIME_SQL, (replaced_job,)).fetchone()[0]
    return min(at_ms, first_ms + int(item["max_wait_ms"]))


def prepare_new_job(store: Store, item: dict[str, Any], holder: int | None) -> dict[str, Any]:
    """Return a debounced item with a fixed start time, and with a dependency on `holder` if that is unfinished."""
    prepared = {option: value for option, value in item.items() if option != "delay_ms"}
    prepared["at_ms"] = start_time_ms(store, item)
    previous = None if holder is None else store.job(holder)
    if previous is not None and previous.state not in FINISHED_STATES:
        prepared |= {"after": [ids.format_job_id(previous.id)], "on_dependency": DEPENDENCY_FAILURE_POLICY_RUN}
    return prepared


def supersede(store: Store, queue: str, key: str, holder: int) -> None:
    """Free a key for a debounced job, and allow its holder no further attempts."""
    unique_keys.release_key_before_expiry(store, queue, key, holder)
    job = store.job(holder)
    if job is not None and job.state not in FINISHED_STATES:
        store.write_rows("job attempts allowed", [(0, holder)])
        if job.state != RUNNING:
            store.set_timer_to_update_dependents(holder)  # outcome_propagation.py then cancels it


def return_key_to_superseded_job(store: Store, job: Job) -> None:
    """Give the key of a job that ends while it is waiting back to the unfinished job that it superseded, if any.

    If the key stayed free, the next submission could overtake that job.
    """
    if job.key is None or job.state != WAITING:
        return
    row = store.read(FIRST_DEPENDENCY_SQL, (job.id,)).fetchone()
    previous = None if row is None else store.job(row[0])
    if (
        previous is not None
        and previous.is_superseded
        and previous.key == job.key
        and previous.state not in FINISHED_STATES
        and unique_keys.find_job_holding_key(store, previous.queue, job.key) is None
    ):
        unique_keys.assign_key_to_job(store, previous.queue, job.key, previous.id)
        store.write_rows("job attempts allowed", [(None, previous.id)])
