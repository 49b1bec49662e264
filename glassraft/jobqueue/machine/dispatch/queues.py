"""SetQueue and DropQueue, and what Take asks of a queue's settings.

Pausing stops only Take; whatever else happens to jobs goes on. The limits hold over all workers and
leaders, since Take is a command. They count valid tokens: a worker that is cut off may still run
what another has begun anew. What a setting means is in settings.py, those of partitions are changed in
partition_settings.py.
"""

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from typing import Any, Final

from glassraft.jobqueue import ids
from glassraft.jobqueue.machine.dispatch import partition_selection, partition_settings, partitions
from glassraft.jobqueue.machine.dispatch.limits import QueueSettings
from glassraft.jobqueue.machine.dispatch.partition_cache import WITHOUT
from glassraft.jobqueue.machine.store import Book, Job, Refusal
from glassraft.jobqueue.states import READY, RUNNING, STATES

MAX_SETTINGS: Final = 1_000
"""Queues that have settings. The next start that a rate allows is looked for among all of them."""


def set_queue(book: Book, arguments: dict[str, Any]) -> dict[str, Any] | Refusal:
    """Changes what is given of a queue's settings. Answers {"paused", "max_running", "rate", ...}, all of them."""
    queue: str = arguments["queue"]
    changes: dict[str, Any] = arguments["set"]
    known = book.settings.get(queue)
    if known is None and len(book.settings) >= MAX_SETTINGS and not _forget_one(book):
        message = f"{MAX_SETTINGS:,} queues have settings, and no more may"
        return Refusal("full", message, {"queue": queue, "queues": MAX_SETTINGS})
    refusal = partition_settings.find_too_many(book, queue, changes)
    if refusal is not None:
        return refusal
    settings = known or QueueSettings()
    settings = replace(settings, paused=changes.get("paused", settings.paused))
    settings = replace(settings, max_running=changes.get("max_running", settings.max_running))
    if "rate" in changes:
        starts, per_ms = changes["rate"] or (None, settings.per_ms)
        settings = settings.with_rate(starts, per_ms, book.now_ms)
    book.set_settings(queue, settings)
    partition_settings.change(book, queue, changes)
    rate = None if settings.starts is None else [settings.starts, settings.per_ms]
    shown = {"paused": settings.paused, "max_running": settings.max_running, "rate": rate}
    return shown | partition_settings.shown(book, queue, changes)


def _forget_one(book: Book) -> bool:
    """Forgets the settings of a queue that has none by now; False where all have some."""
    for queue, settings in sorted(book.settings.items()):
        if settings.say_nothing and not book.partitions.exceptions.get(queue):
            book.forget_settings(queue)
            return True
    return False


def drop_queue(book: Book, arguments: dict[str, Any]) -> dict[str, Any] | Refusal:
    """Removes a queue that has no jobs, with its settings and counts. Answers {}."""
    queue: str = arguments["queue"]
    held = {state: count for state in STATES if (count := book.counts.of(queue, state))}
    if held:
        there = ", ".join(f"{count:,} {state}" for state, count in held.items())
        message = f"queue {queue!r} still holds jobs: {there}; cancel and purge them first"
        return Refusal("not_empty", message, {"queue": queue, "jobs": held})
    if queue not in book.settings and not book.counts.knows(queue):
        return Refusal("not_found", f"there is no queue {queue!r}", {"queue": queue})
    book.counts.drop(queue)
    book.drop_settings(queue)
    return {}


def may_be_taken(book: Book, queue: str) -> int:
    """How many of the queue's ready jobs may be taken now, as far as the queue's own limits go."""
    if book.cluster.paused:
        return 0
    ready = book.counts.of(queue, READY)
    settings = book.settings.get(queue)
    if settings is None or not ready:
        return ready
    if book.partitions.is_stalled(queue):
        return 0
    return min(ready, settings.may_start(book.counts.of(queue, RUNNING), book.now_ms))


def may_start(book: Book, queue: str) -> int:
    """How many jobs of the queue a Take would get now; where it tells partitions apart, that many at least."""
    allowed = may_be_taken(book, queue)
    if allowed and queue in book.partitions.told_apart:
        return min(allowed, partition_selection.startable(book, queue))
    return allowed


def next_jobs(book: Book, queue: str, wanted: int, before: int) -> list[Job]:
    """Up to `wanted` jobs of the queue, in the order in which they are served; the Take has `before` already."""
    count = min(wanted, may_be_taken(book, queue))
    if count <= 0:
        return []
    if queue in book.partitions.told_apart:
        return partition_selection.next_jobs(book, queue, count, before)
    return book.ready(queue, count)


def named_jobs(book: Book, queues: Sequence[str], names: Sequence[str]) -> list[Job]:
    """Of these jobs, which a leader found for the worker (matching.py), those that may be taken, in this order.

    Where partitions are told apart, others of the same tasks may be next by now, and are taken in their place.
    """
    numbers = [ids.from_text(name) for name in names]
    found = book.jobs(numbers)
    named = [found[number] for number in numbers if number in found]
    book.rows_read += len(names)
    jobs: list[Job] = []
    for queue in queues:
        ours = [job for job in named if job.queue == queue]
        count = min(len(ours), may_be_taken(book, queue))
        ready = [job for job in ours if _may_start(book, job)]
        if queue in book.partitions.told_apart and count:
            ready = _next_like(book, ours, count, len(jobs)) or _with_room(book, queue, ready)
        jobs += ready[:count]
    return jobs


def _next_like(book: Book, named: Sequence[Job], count: int, before: int) -> list[Job]:
    """Those whose turn it is, of the tasks of these jobs of one queue."""
    tasks = {job.task for job in named}
    return partition_selection.next_jobs(
        book, named[0].queue, count, before, partition_selection.Patience(lambda job: job.task in tasks)
    )


def _with_room(book: Book, queue: str, jobs: Sequence[Job]) -> list[Job]:
    """Those that their partitions allow to start together, in turn."""
    room = partitions.Room(book)
    found = {job.id: job for job in jobs if room.take(queue, job.partition or WITHOUT)}
    return [
        found[id]
        for id in partition_selection.in_turn(
            book, queue, [(job.id, job.partition or WITHOUT) for job in found.values()]
        )
    ]


def _may_start(book: Book, job: Job) -> bool:
    return job.state == READY and not book.rules.deadline_has_passed(job.deadline_ms, book.now_ms)


def started(book: Book, jobs: Sequence[Job]) -> None:
    """These jobs were taken: it counts for their queues' rates, and their partitions were served."""
    if book.settings:
        for queue, count in sorted(Counter(job.queue for job in jobs).items()):
            settings = book.settings.get(queue)
            if settings is not None and settings.starts is not None:
                book.set_settings(queue, settings.started(count, book.now_ms))
    if book.partitions.changes:
        partition_selection.started(book, jobs)
