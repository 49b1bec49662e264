"""Unique keys, which prevent duplicate jobs in a queue: which job holds a key, and until when.

A job holds its key from submission until it finishes, plus its `unique_for` period if it has one. The key has its
own row, so it outlives a succeeded job that is deleted. Deleting any other job releases its key, so that the work
can be submitted again.
"""

from typing import Final, NamedTuple

from glassraft.jobqueue.machine.schema import KIND_KEY
from glassraft.jobqueue.machine.store import Job, Store

HELD: Final = "SELECT job, free_ms FROM keys WHERE queue = ? AND key = ?"
HELD_BY: Final = (
    "SELECT queue, key, free_ms FROM keys INDEXED BY keys_of_jobs WHERE job = ? ORDER BY queue, key"
)
UNIQUE_FOR: Final = "SELECT unique_for_ms FROM jobs WHERE id = ?"


class Holder(NamedTuple):
    """The job that holds a unique key, and the time at which the key expires (None until the job finishes)."""

    job: int
    free_ms: int | None


def holder(store: Store, queue: str, key: str) -> Holder | None:
    row = store.read(HELD, (queue, key)).fetchone()
    return None if row is None else Holder(*row)


def hold(store: Store, queue: str, key: str, job: int) -> None:
    """Assign a unique key to a job, replacing any previous holder."""
    known = holder(store, queue, key)
    if known is not None:
        _let_go(store, queue, key, known)
    store.write("key", [(queue, key, job, None)])


def move(store: Store, job: Job, queue: str) -> None:
    if job.key is not None:
        store.write("key gone", [(job.queue, job.key, job.id)])
        store.write("key", [(queue, job.key, job.id, None)])


def job_finished(store: Store, job: Job) -> None:
    """Release a finished job's unique key, immediately or after its `unique_for` period."""
    if job.key is None:
        return
    unique_for_ms = _unique_for_ms(store, job)
    if not unique_for_ms:
        store.write("key gone", [(job.queue, job.key, job.id)])
        return
    free_ms = store.now_ms + unique_for_ms
    store.write("key free at", [(free_ms, job.queue, job.key)])
    store.write("due", [(free_ms, KIND_KEY, job.id)])
    store.expect(free_ms)


def hand_on(store: Store, job: Job) -> bool:
    """Release a completing job's key for its follow-up jobs, unless it has `unique_for`. Return True if released."""
    if job.key is None or _unique_for_ms(store, job):
        return False
    store.write("key gone", [(job.queue, job.key, job.id)])
    return True


def let_go(store: Store, queue: str, key: str, job: int) -> None:
    """Release a finished job's unique key before its `unique_for` period ends."""
    known = holder(store, queue, key)
    if known is not None and known.job == job:
        _let_go(store, queue, key, known)


def take_back(store: Store, job: Job) -> None:
    """Undo `release_for_follow_up` when the job's completion is rejected."""
    store.write("key", [(job.queue, job.key, job.id, None)])


def _unique_for_ms(store: Store, job: Job) -> int | None:
    (unique_for_ms,) = store.read(UNIQUE_FOR, (job.id,)).fetchone()
    return unique_for_ms  # type: ignore[no-any-return]


def come_free(store: Store, at_ms: int, job: int) -> None:
    """Release the unique key of a finished job whose `unique_for` period ends at `at_ms`."""
    for queue, key, free_ms in store.read(HELD_BY, (job,)).fetchall():
        if free_ms == at_ms:
            store.write("key gone", [(queue, key, job)])


def _let_go(store: Store, queue: str, key: str, known: Holder) -> None:
    store.write("key gone", [(queue, key, known.job)])
    if known.free_ms is not None:
        store.write("due done", [(known.free_ms, KIND_KEY, known.job)])
        store.expect_less()
