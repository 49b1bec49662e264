"""Unique keys, which prevent duplicate jobs in a queue: which job holds a key, and until when.

A job holds its key from submission until it finishes, plus its `unique_for` period if it has one. The key has its
own row, so it outlives a succeeded job that is deleted. Deleting any other job releases its key, so that the work
can be submitted again.

`unique_for` counts from the end of the job. An outbox keeps its rows for a fixed time after sending them. If the period
counted from submission, a job that waited for a day could be submitted again a minute after it ran.
"""

from collections.abc import Sequence
from typing import Final, NamedTuple

from glassraft.jobqueue.machine.schema import KEY_HOLDER_COLUMNS_SQL, TIMER_KIND_UNIQUE_KEY_EXPIRY
from glassraft.jobqueue.machine.state_machine_versions import STATE_MACHINE_V12
from glassraft.jobqueue.machine.store import Job, Store

JOB_HOLDING_KEY_SQL: Final = "SELECT job, free_ms FROM keys WHERE queue = ? AND key = ?"
KEYS_OF_JOB_SQL: Final = (
    "SELECT queue, key, free_ms FROM keys INDEXED BY keys_of_jobs WHERE job = ? ORDER BY queue, key"
)
HOLDER_DETAILS_SQL: Final = f"SELECT {KEY_HOLDER_COLUMNS_SQL} FROM jobs WHERE id = ?"
DELETED_HOLDER_DETAILS_SQL: Final = (
    "SELECT holder_task, holder_partition, holder_batch, holder_after FROM keys WHERE queue = ? AND key = ?"
)
SELECT_UNIQUE_KEY_TTL_SQL: Final = "SELECT unique_for_ms FROM jobs WHERE id = ?"


class KeyHolder(NamedTuple):
    """The job that holds a deduplication key, and when the key expires (None until the job finishes)."""

    job: int
    free_ms: int | None


class HolderDetails(NamedTuple):
    """The work of a key's holder, and its place in a workflow. See key_resolution.py."""

    task: str
    partition: str | None
    is_partition_open: bool
    """Whether the holder lacks a partition only because its task had declared none."""
    batch: int | None
    after: frozenset[int]


def find_job_holding_key(store: Store, queue: str, key: str) -> KeyHolder | None:
    row = store.read(JOB_HOLDING_KEY_SQL, (queue, key)).fetchone()
    return None if row is None else KeyHolder(*row)


def read_holder_details(store: Store, queue: str, key: str, holder: int) -> HolderDetails | None:
    """Return the details of a key's holder, or None if it was deleted before state machine version 12."""
    task, partition, batch, after = (
        store.read(HOLDER_DETAILS_SQL, (holder,)).fetchone()
        or store.read(DELETED_HOLDER_DETAILS_SQL, (queue, key)).fetchone()
    )
    if task is None:
        return None
    dependencies = frozenset(map(int, after.split(",") if after else ()))
    return HolderDetails(task, partition or None, partition is None, batch, dependencies)


def save_holder_details(store: Store, id_ranges: Sequence[tuple[int, int]]) -> None:
    """Copy the details of jobs that are about to be deleted to the keys that they hold. The ranges are inclusive."""
    if store.is_version_at_least(STATE_MACHINE_V12):
        store.write_rows("key outlives job", id_ranges)


def assign_key_to_job(store: Store, queue: str, key: str, job: int) -> None:
    """Assign a deduplication key to a job, replacing any job that held it before."""
    current = find_job_holding_key(store, queue, key)
    if current is not None:
        _delete_key(store, queue, key, current)
    store.write_rows("key", [(queue, key, job, None)])


def move_key_to_queue(store: Store, job: Job, queue: str) -> None:
    if job.key is not None and not job.is_superseded:
        store.write_rows("key gone", [(job.queue, job.key, job.id)])
        store.write_rows("key", [(queue, job.key, job.id, None)])


def on_job_finished(store: Store, job: Job) -> None:
    """Release a finished job's deduplication key, immediately or after the job's `unique_for` period."""
    if job.key is None or job.is_superseded:
        return
    unique_for_ms = _read_unique_key_ttl_ms(store, job)
    if not unique_for_ms:
        store.write_rows("key gone", [(job.queue, job.key, job.id)])
        return
    free_ms = store.now_ms + unique_for_ms
    store.write_rows("key free at", [(free_ms, job.queue, job.key)])
    store.write_rows("due", [(free_ms, TIMER_KIND_UNIQUE_KEY_EXPIRY, job.id)])
    store.record_timer_due_time(free_ms)


def release_key_of_completing_job(store: Store, job: Job) -> bool:
    """Free a completing job's deduplication key for the jobs it submits, unless it has `unique_for`. True if freed."""
    if job.key is None or job.is_superseded or _read_unique_key_ttl_ms(store, job):
        return False
    store.write_rows("key gone", [(job.queue, job.key, job.id)])
    return True


def release_key_before_expiry(store: Store, queue: str, key: str, job: int) -> None:
    current = find_job_holding_key(store, queue, key)
    if current is not None and current.job == job:
        _delete_key(store, queue, key, current)


def reacquire_key(store: Store, job: Job) -> None:
    """Give a job back the deduplication key that it freed for follow-up jobs, because its completion was rejected."""
    store.write_rows("key", [(job.queue, job.key, job.id, None)])


def _read_unique_key_ttl_ms(store: Store, job: Job) -> int | None:
    (unique_for_ms,) = store.read(SELECT_UNIQUE_KEY_TTL_SQL, (job.id,)).fetchone()
    return unique_for_ms  # type: ignore[no-any-return]


def expire_key(store: Store, at_ms: int, job: int) -> None:
    """Release the deduplication key of a finished job whose `unique_for` period ends at `at_ms`."""
    for queue, key, free_ms in store.read(KEYS_OF_JOB_SQL, (job,)).fetchall():
        if free_ms == at_ms:
            store.write_rows("key gone", [(queue, key, job)])


def _delete_key(store: Store, queue: str, key: str, current: KeyHolder) -> None:
    store.write_rows("key gone", [(queue, key, current.job)])
    if current.free_ms is not None:
        store.write_rows("due done", [(current.free_ms, TIMER_KIND_UNIQUE_KEY_EXPIRY, current.job)])
        store.invalidate_next_timer_cache()
