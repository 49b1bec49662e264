"""Keys make a job unique in its queue: which job holds a key, and until when.

A key is held from submission until its job is finished and, where the job was submitted with
unique_for, that long has passed since. A row of its own holds it, so that it outlives a job that has succeeded and was
removed; any other lets it go then, so that its work can be submitted anew.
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
    """The job that holds a key. `free_ms`: when it is free again; None while the job is not finished."""

    job: int
    free_ms: int | None


def holder(store: Store, queue: str, key: str) -> Holder | None:
    """Who holds the key in this queue."""
    row = store.read(HELD, (queue, key)).fetchone()
    return None if row is None else Holder(*row)


def hold(store: Store, queue: str, key: str, job: int) -> None:
    """The job holds the key from now on; nobody else does."""
    known = holder(store, queue, key)
    if known is not None:
        _let_go(store, queue, key, known)
    store.write("key", [(queue, key, job, None)])


def move(store: Store, job: Job, queue: str) -> None:
    """The unfinished job goes to another queue, and its key with it."""
    if job.key is not None:
        store.write("key gone", [(job.queue, job.key, job.id)])
        store.write("key", [(queue, job.key, job.id, None)])


def job_finished(store: Store, job: Job) -> None:
    """Its key, if it has one, is free now, or in a while."""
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
    """What the job's completion submits may have its key, unless that is held for longer than the job; says whether."""
    if job.key is None or _unique_for_ms(store, job):
        return False
    store.write("key gone", [(job.queue, job.key, job.id)])
    return True


def let_go(store: Store, queue: str, key: str, job: int) -> None:
    """The finished job holds its key no longer, though it was to."""
    known = holder(store, queue, key)
    if known is not None and known.job == job:
        _let_go(store, queue, key, known)


def take_back(store: Store, job: Job) -> None:
    """After `hand_on`, where the job is not completed after all."""
    store.write("key", [(job.queue, job.key, job.id, None)])


def _unique_for_ms(store: Store, job: Job) -> int | None:
    (unique_for_ms,) = store.read(UNIQUE_FOR, (job.id,)).fetchone()
    return unique_for_ms  # type: ignore[no-any-return]


def come_free(store: Store, at_ms: int, job: int) -> None:
    """The time is over for which a finished job still held its key."""
    for queue, key, free_ms in store.read(HELD_BY, (job,)).fetchall():
        if free_ms == at_ms:
            store.write("key gone", [(queue, key, job)])


def _let_go(store: Store, queue: str, key: str, known: Holder) -> None:
    store.write("key gone", [(queue, key, known.job)])
    if known.free_ms is not None:
        store.write("due done", [(known.free_ms, KIND_KEY, known.job)])
        store.expect_less()
