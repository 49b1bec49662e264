"""The choice of the extra jobs that a Take grants to a worker that claims ahead.

A prefetched job is running as far as the queue is concerned, although it waits in the worker's buffer. That must not
weaken a guarantee, so only some jobs qualify. The extra jobs continue the dispatch order and end at the first job
that does not qualify, so prefetching never changes the order in which jobs are claimed.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from glassraft.jobqueue.machine.dispatch.queue_partition_cache import NO_PARTITION
from glassraft.jobqueue.machine.dispatch.queues import count_jobs_within_queue_limits
from glassraft.jobqueue.machine.state_machine_versions import STATE_MACHINE_V5
from glassraft.jobqueue.machine.store import Job, Store

DEADLINE_MARGIN_MS: Final = 5_000
"""Minimum time from a claim to the deadline of an extra job. A worker starts it within a second or not at all."""


def queue_allows_prefetch(store: Store, queue: str) -> bool:
    """Return whether jobs of this queue may be prefetched.

    A prefetched job counts as running, so under a concurrency limit it would keep another job from starting. Version 4
    refunds neither rates nor turns, and therefore also excludes queues with a rate limit or with partitions.
    """
    settings = store.settings.get(queue)
    if settings is None:
        return True
    needs_refunds = settings.starts is not None or queue in store.partitions.partitioned_queues
    return settings.max_running is None and (not needs_refunds or store.is_version_at_least(STATE_MACHINE_V5))


def may_wait_in_buffer(store: Store, job: Job) -> bool:
    """Return whether a job may be claimed before the worker has a free slot for it."""
    if job.is_on_last_attempt or job.is_suspect:  # Its start must be on record before it runs.
        return False
    if job.never_started or job.releases:  # These counters have limits, which a job must not reach in buffers.
        return False
    if not queue_allows_prefetch(store, job.queue) or _has_partition_concurrency_limit(store, job):
        return False
    if not store.is_version_at_least(STATE_MACHINE_V5):
        return job.key is None and job.deadline_ms is None
    return not store.rules.deadline_has_passed(job.deadline_ms, store.now_ms + DEADLINE_MARGIN_MS)


def _has_partition_concurrency_limit(store: Store, job: Job) -> bool:
    if job.queue not in store.partitions.partitioned_queues:
        return False
    return store.partitions.effective_limits(job.queue, job.partition or NO_PARTITION).max_running is not None


def iter_following_jobs(store: Store, queues: Sequence[str], granted: Sequence[Job], count: int) -> Iterator[Job]:
    """Yield the jobs that follow `granted` in state machine version 4, up to `count` per queue.

    Stop at a queue that does not allow prefetching if it might have a job that can start.
    """
    granted_ids = {job.id for job in granted}
    granted_counts = Counter(job.queue for job in granted)
    for queue in queues:
        if count_jobs_within_queue_limits(store, queue) <= granted_counts[queue]:
            continue
        if not queue_allows_prefetch(store, queue):
            return
        for job in store.iter_ready_jobs(queue, granted_counts[queue] + count):
            if job.id not in granted_ids:
                yield job


def select_jobs(store: Store, candidates: Iterable[Job], count: int, max_bytes: int) -> list[Job]:
    """Return the first `count` candidates, or fewer if one must not wait in a buffer or exceeds `max_bytes` in all."""
    jobs: list[Job] = []
    for job in candidates:
        max_bytes -= job.size
        if len(jobs) == count or max_bytes < 0 or not may_wait_in_buffer(store, job):
            break
        jobs.append(job)
    return jobs
