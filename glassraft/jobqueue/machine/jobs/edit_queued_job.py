"""Changes to the arguments, priority, start time or queue of a job that is waiting, scheduled or ready.

The Update command makes such changes, as does a submission that replaces the holder of its unique key.
"""

from dataclasses import dataclass

from glassraft.jobqueue.machine.jobs import unique_keys
from glassraft.jobqueue.machine.schema import TIMER_KIND_JOB_DEADLINE, TIMER_KIND_JOB_START
from glassraft.jobqueue.machine.state_machine_versions import STATE_MACHINE_V13
from glassraft.jobqueue.machine.store import Job, Store
from glassraft.jobqueue.payload_checksums import arguments_checksum, read_arguments
from glassraft.jobqueue.states import READY, SCHEDULED, STATE_OF_NONEXISTENT_JOB, WAITING


@dataclass(frozen=True, slots=True)
class JobChanges:
    """The changes to make to a job. None leaves a field unchanged. `args` and `kwargs` are JSON strings."""

    args: str | None = None
    kwargs: str | None = None
    priority: int | None = None
    at_ms: int | None = None
    delay_ms: int | None = None
    """Delay before the job may start, instead of `at_ms`. It counts from now, or from when its dependencies finish."""
    queue: str | None = None


def apply_changes(store: Store, job: Job, changes: JobChanges, event: str = "updated") -> str:
    """Apply changes to a job and return its new state. Its unique key, if any, must be free in the new queue."""
    at_ms = job.at_ms if changes.at_ms is None else max(changes.at_ms, store.now_ms)
    if changes.delay_ms is not None:
        at_ms = store.now_ms + changes.delay_ms
    after = job.state
    if job.state != WAITING:
        after = SCHEDULED if at_ms > store.now_ms else READY
    if changes.queue is not None and changes.queue != job.queue:
        store.counts.record_transition(job.queue, event, job.state, STATE_OF_NONEXISTENT_JOB)
        store.counts.record_transition(changes.queue, event, STATE_OF_NONEXISTENT_JOB, job.state)
        store.partitions.record_job_transition(job.queue, job.partition, job.state, STATE_OF_NONEXISTENT_JOB)
        store.partitions.record_job_transition(changes.queue, job.partition, STATE_OF_NONEXISTENT_JOB, job.state)
        unique_keys.move_key_to_queue(store, job, changes.queue)
        job = job._replace(queue=changes.queue)
    [n] = store.record_job_state_transition([job], event, after)
    if job.state == WAITING and (changes.at_ms, changes.delay_ms) != (None, None):
        store.write_rows("job delayed", [(changes.delay_ms, job.id)])
    if changes.args is None and changes.kwargs is None:
        store.write_rows("job changed", [(after, job.queue, changes.priority, at_ms, job.size, n, job.id)])
    else:
        args, kwargs = read_arguments(store.read, job.id)  # verified, so that the new checksum cannot cover up damage
        args, kwargs = changes.args or args, changes.kwargs or kwargs
        size, checksum = len(args) + len(kwargs), arguments_checksum(job.id, job.task, args, kwargs)
        store.write_rows("job changed", [(after, job.queue, changes.priority, at_ms, size, n, job.id)])
        store.write_rows("arguments changed", [(checksum, changes.args, changes.kwargs, job.id)])
        if store.is_version_at_least(STATE_MACHINE_V13):  # The job now does other work, with other follow-up jobs.
            store.write_rows("job pending calls", [(None, job.id)])
    if job.state == SCHEDULED:
        store.write_rows("due done", [(job.at_ms, TIMER_KIND_JOB_START, job.id)])
        store.invalidate_next_timer_cache()
    if after == SCHEDULED:
        store.add_job_start_timers([(at_ms, job.id)])
    return after


def change_deadline(store: Store, job: Job, deadline_ms: int | None) -> None:
    """Replace or remove the deadline of a job that has had no attempts."""
    if job.deadline_ms is not None:
        store.write_rows("due done", [(job.deadline_ms, TIMER_KIND_JOB_DEADLINE, job.id)])
        store.invalidate_next_timer_cache()
    store.write_rows("job deadline", [(deadline_ms, job.id)])
    if deadline_ms is not None:
        store.add_deadline_timers([(deadline_ms, job.id)])
