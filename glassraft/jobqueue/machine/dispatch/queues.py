"""The SetQueue and DropQueue commands, and the enforcement of a queue's settings for Take requests.

Pausing a queue stops only Take. Limits hold across all workers and leaders, because Take is a replicated command.
They count valid fencing tokens, so a disconnected worker may still run a job that another has restarted.
"""

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from typing import Any, Final

from glassraft.jobqueue import ids
from glassraft.jobqueue.machine.dispatch import partition_selection, partition_settings, partitions
from glassraft.jobqueue.machine.dispatch.limits import QueueSettings
from glassraft.jobqueue.machine.dispatch.partition_cache import WITHOUT
from glassraft.jobqueue.machine.store import Job, Rejection, Store
from glassraft.jobqueue.states import READY, RUNNING, STATES

MAX_SETTINGS: Final = 1_000
"""Maximum number of queues with settings. All of them are scanned to find the next rate-limited start."""


def set_queue(store: Store, arguments: dict[str, Any]) -> dict[str, Any] | Rejection:
    """Apply SetQueue, which changes the given settings. Return all settings: {"paused", "max_running", ...}."""
    queue: str = arguments["queue"]
    changes: dict[str, Any] = arguments["set"]
    known = store.settings.get(queue)
    if known is None and len(store.settings) >= MAX_SETTINGS and not _forget_one(store):
        message = f"{MAX_SETTINGS:,} queues have settings, and no more may"
        return Rejection("full", message, {"queue": queue, "queues": MAX_SETTINGS})
    refusal = partition_settings.find_too_many(store, queue, changes)
    if refusal is not None:
        return refusal
    settings = known or QueueSettings()
    settings = replace(settings, paused=changes.get("paused", settings.paused))
    settings = replace(settings, max_running=changes.get("max_running", settings.max_running))
    if "rate" in changes:
        starts, per_ms = changes["rate"] or (None, settings.per_ms)
        settings = settings.with_rate(starts, per_ms, store.now_ms)
    store.set_settings(queue, settings)
    partition_settings.change(store, queue, changes)
    rate = None if settings.starts is None else [settings.starts, settings.per_ms]
    shown = {"paused": settings.paused, "max_running": settings.max_running, "rate": rate}
    return shown | partition_settings.shown(store, queue, changes)


def _forget_one(store: Store) -> bool:
    """Delete the settings row of one queue that has only default settings. Return False if there is none."""
    for queue, settings in sorted(store.settings.items()):
        if settings.say_nothing and not store.partitions.exceptions.get(queue):
            store.forget_settings(queue)
            return True
    return False


def drop_queue(store: Store, arguments: dict[str, Any]) -> dict[str, Any] | Rejection:
    """Apply DropQueue, which deletes an empty queue with its settings and counts. Return {}."""
    queue: str = arguments["queue"]
    held = {state: count for state in STATES if (count := store.counts.of(queue, state))}
    if held:
        there = ", ".join(f"{count:,} {state}" for state, count in held.items())
        message = f"queue {queue!r} still holds jobs: {there}; cancel and purge them first"
        return Rejection("not_empty", message, {"queue": queue, "jobs": held})
    if queue not in store.settings and not store.counts.knows(queue):
        return Rejection("not_found", f"there is no queue {queue!r}", {"queue": queue})
    store.counts.drop(queue)
    store.drop_settings(queue)
    return {}


def may_be_taken(store: Store, queue: str) -> int:
    """Return the number of a queue's ready jobs that its own limits allow to start, ignoring partition limits."""
    if store.cluster.paused:
        return 0
    ready = store.counts.of(queue, READY)
    settings = store.settings.get(queue)
    if settings is None or not ready:
        return ready
    if store.partitions.is_stalled(queue):
        return 0
    return min(ready, settings.may_start(store.counts.of(queue, RUNNING), store.now_ms))


def may_start(store: Store, queue: str) -> int:
    """Return the number of jobs that a Take could claim from a queue. For a partitioned queue it is a lower bound."""
    allowed = may_be_taken(store, queue)
    if allowed and queue in store.partitions.told_apart:
        return min(allowed, partition_selection.startable(store, queue))
    return allowed


def next_jobs(store: Store, queue: str, wanted: int, before: int) -> list[Job]:
    """Return up to `wanted` jobs of a queue in dispatch order, for a Take that has `already_taken` jobs so far."""
    count = min(wanted, may_be_taken(store, queue))
    if count <= 0:
        return []
    if queue in store.partitions.told_apart:
        return partition_selection.next_jobs(store, queue, count, before)
    return store.ready(queue, count)


def named_jobs(store: Store, queues: Sequence[str], names: Sequence[str]) -> list[Job]:
    """Return those of the jobs that the leader chose for a worker (matching.py) that may start, in order.

    In a partitioned queue, other jobs of the same tasks may have become next in line, and are returned instead.
    """
    numbers = [ids.from_text(name) for name in names]
    found = store.jobs(numbers)
    named = [found[number] for number in numbers if number in found]
    store.rows_read += len(names)
    jobs: list[Job] = []
    for queue in queues:
        ours = [job for job in named if job.queue == queue]
        count = min(len(ours), may_be_taken(store, queue))
        ready = [job for job in ours if _may_start(store, job)]
        if queue in store.partitions.told_apart and count:
            ready = _next_like(store, ours, count, len(jobs)) or _with_room(store, queue, ready)
        jobs += ready[:count]
    return jobs


def _next_like(store: Store, named: Sequence[Job], count: int, before: int) -> list[Job]:
    """Return the next jobs of a partitioned queue whose tasks are among those of the `chosen` jobs."""
    tasks = {job.task for job in named}
    return partition_selection.next_jobs(
        store, named[0].queue, count, before, partition_selection.ScanBudget(lambda job: job.task in tasks)
    )


def _with_room(store: Store, queue: str, jobs: Sequence[Job]) -> list[Job]:
    """Return the jobs that their partitions' limits allow to start together, in dispatch order."""
    room = partitions.Room(store)
    found = {job.id: job for job in jobs if room.take(queue, job.partition or WITHOUT)}
    return [
        found[id]
        for id in partition_selection.in_turn(
            store, queue, [(job.id, job.partition or WITHOUT) for job in found.values()]
        )
    ]


def _may_start(store: Store, job: Job) -> bool:
    return job.state == READY and not store.rules.deadline_has_passed(job.deadline_ms, store.now_ms)


def started(store: Store, jobs: Sequence[Job]) -> None:
    """Charge newly claimed jobs to their queues' rate limits, and mark their partitions as served."""
    if store.settings:
        for queue, count in sorted(Counter(job.queue for job in jobs).items()):
            settings = store.settings.get(queue)
            if settings is not None and settings.starts is not None:
                store.set_settings(queue, settings.started(count, store.now_ms))
    if store.partitions.changes:
        partition_selection.started(store, jobs)
