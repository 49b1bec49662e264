"""The choice of the extra jobs that a Take grants to a worker that claims ahead (state machine version 4).

A prefetched job is running as far as the queue is concerned, although it waits in the worker's buffer. That must not
weaken a guarantee, so only some jobs qualify. The extra jobs continue the dispatch order and end at the first job
that does not qualify, so prefetching never changes the order in which jobs are claimed.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence

from glassraft.jobqueue.machine.dispatch.queues import count_jobs_within_queue_limits
from glassraft.jobqueue.machine.store import Job, Store


def queue_allows_prefetch(store: Store, queue: str) -> bool:
    """Return whether jobs of this queue may be prefetched.

    A prefetched job counts as running, so it would use up a limit or a partition's turn while it waits. Queues with
    limits or partitions therefore allow no prefetching.
    """
    settings = store.settings.get(queue)
    if settings is None:
        return True
    has_limits = settings.max_running is not None or settings.starts is not None
    return not has_limits and queue not in store.partitions.partitioned_queues


def may_wait_in_buffer(store: Store, job: Job) -> bool:
    """Return whether a job may be claimed before the worker has a free slot for it."""
    return (
        # A running job cannot be replaced by its key, and nothing stops it from starting after its deadline.
        job.key is None
        and job.deadline_ms is None
        # These counters kill a job at a limit, which a job must never reach by waiting in buffers.
        and not job.never_started
        and not job.releases
        # A worker extends a last attempt before it starts, which would cost the commit that prefetching saves.
        and job.failures + 1 < (job.attempts_allowed or job.max_attempts)
        and queue_allows_prefetch(store, job.queue)
    )


def iter_following_jobs(store: Store, queues: Sequence[str], granted: Sequence[Job], count: int) -> Iterator[Job]:
    """Yield the jobs that follow `granted` in dispatch order, up to `count` per queue.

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
