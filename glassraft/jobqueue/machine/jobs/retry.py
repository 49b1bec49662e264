"""A dead or cancelled job runs again: asked for by hand, or because the job it comes after does."""

from glassraft.jobqueue.machine.jobs import unique_keys
from glassraft.jobqueue.machine.jobs.attempts import too_late
from glassraft.jobqueue.machine.store import Job, Store
from glassraft.jobqueue.machine.workflows import batches, dependencies
from glassraft.jobqueue.states import READY, WAITING


def key_holder(store: Store, job: Job) -> int | None:
    """The other job that holds this job's key by now, so that it cannot run again."""
    held = None if job.key is None else unique_keys.holder(store, job.queue, job.key)
    return None if held is None or held.job == job.id else held.job


def retry_job(store: Store, job: Job, attempts: int | None, *, dependents: bool) -> str:
    """The job is ready, or waits again for jobs that are not finished; returns its state.

    With `dependents`, jobs that were cancelled because of it follow. Nothing is done, and its
    state stays, where another job holds its key.
    """
    if key_holder(store, job) is not None:
        return job.state
    if job.key is not None:
        unique_keys.hold(store, job.queue, job.key, job.id)
    waits_for = dependencies.wait_again(store, job) if job.linked else 0
    after = WAITING if waits_for else READY
    [n] = store.move([job], "retried", after)
    deadline_ms = None if too_late(store, job) else job.deadline_ms
    row = (after, store.now_ms, attempts, waits_for, int(dependents), deadline_ms, n, job.id)
    store.write("job retried", [row])
    if deadline_ms is not None:
        store.set_deadlines([(deadline_ms, job.id)])
    if dependents and job.linked:
        store.cascade(job.id)
    if job.batch is not None:
        batches.bring_back(store, job.batch, dependents)
    return after
