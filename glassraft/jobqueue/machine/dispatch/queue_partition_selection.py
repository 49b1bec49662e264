"""Selection of jobs from a queue with partitions (tenants), at a cost that depends only on the number selected.

Only open partitions are read, in serving order: by their best job or, in a fair queue, least recently served first.
A partition supplies one job at a time and then returns to a heap. The rows read are counted, and stay a small
multiple of the jobs granted, however many jobs are waiting or blocked.
"""

import heapq
from collections.abc import Callable, Iterator, Sequence
from itertools import zip_longest
from typing import Final

from glassraft.jobqueue import ids
from glassraft.jobqueue.machine.dispatch.queue_partition_cache import NO_PARTITION
from glassraft.jobqueue.machine.dispatch.queue_partitions import (
    PARTITION_COLUMNS,
    QueuePartition,
    count_allowed_job_starts,
    find_partition,
)
from glassraft.jobqueue.machine.store import JOB_COLUMNS, MAX_JOBS_SKIPPED_PER_CLAIM, Job, Store

MAX_PARTITIONS_READ_FOR_JOB_COUNT: Final = 32
"""Maximum number of queue partitions read to count startable jobs. This is enough to wake several workers."""

PARTITIONS_BY_PRIORITY_SQL: Final = (
    f"SELECT {PARTITION_COLUMNS} FROM partitions INDEXED BY partitions_by_priority"
    " WHERE queue = ? AND open = 1 ORDER BY priority DESC, job"
)
PARTITIONS_IN_ROUND_ROBIN_ORDER_SQL: Final = (
    f"SELECT {PARTITION_COLUMNS} FROM partitions INDEXED BY partitions_by_served"
    " WHERE queue = ? AND open = 1 ORDER BY served, job"
)
READY_JOBS_IN_PARTITION_SQL: Final = (
    f"SELECT {JOB_COLUMNS} FROM jobs INDEXED BY jobs_ready_of"
    " WHERE queue = ? AND partition = ? AND state = 'ready' ORDER BY priority DESC, id"
)
READY_JOBS_WITHOUT_PARTITION_SQL: Final = (
    f"SELECT {JOB_COLUMNS} FROM jobs INDEXED BY jobs_ready"
    " WHERE queue = ? AND partition IS NULL AND state = 'ready' ORDER BY priority DESC, id"
)


class JobSearchBudget:
    """A limit on the rows that one search for jobs may skip: expired or unwanted jobs, and outdated partition rows."""

    def __init__(self, job_filter: Callable[[Job], bool] | None = None, *, read_only: bool = False) -> None:
        """`job_filter` selects the wanted jobs. A `read_only` search does not mark outdated rows for updating."""
        self.job_filter = job_filter
        self.read_only = read_only
        self.remaining = MAX_JOBS_SKIPPED_PER_CLAIM


class _PartitionJobCursor:
    """An iterator over the ready jobs of one queue partition (tenant), which stops at the partition's limits."""

    def __init__(self, store: Store, row: QueuePartition, budget: JobSearchBudget) -> None:
        self._jobs = _iter_ready_jobs(store, row, budget)
        self.last_served = row.served
        self.free_capacity = count_allowed_job_starts(
            store, row, store.partitions.effective_limits(row.queue, row.partition)
        )
        self.next_job = next(self._jobs, None) if self.free_capacity else None

    def advance(self, served: int) -> None:
        self.last_served = served
        self.free_capacity -= 1
        self.next_job = next(self._jobs, None) if self.free_capacity else None

    def sort_key(self, *, is_fair: bool) -> tuple[int, int]:
        assert self.next_job is not None
        return (self.last_served if is_fair else -self.next_job.priority, self.next_job.id)


def next_jobs_to_claim(
    store: Store, queue: str, count: int, already_taken: int, budget: JobSearchBudget | None = None
) -> list[Job]:
    """Return the next `count` jobs of a queue with tenants, for a worker that has `already_taken` jobs so far."""
    return list(iter_jobs_to_claim(store, queue, count, already_taken, budget))


def iter_jobs_to_claim(
    store: Store, queue: str, count: int, already_taken: int, budget: JobSearchBudget | None = None
) -> Iterator[Job]:
    """Yield the jobs that `next_jobs_to_claim` returns, reading their rows on demand."""
    is_fair = store.settings[queue].fair
    budget = budget or JobSearchBudget()
    rows = _iter_startable_partitions(store, queue, is_fair=is_fair)
    # Sort keys contain a job ID and so are unique. The heap never compares cursors.
    heap: list[tuple[tuple[int, int], _PartitionJobCursor]] = []
    row = next(rows, None)
    for position in range(already_taken, already_taken + count):
        while (
            row is not None
            and budget.remaining > 0
            and (not heap or _partition_sort_key(row, is_fair=is_fair) < heap[0][0])
        ):
            cursor = _PartitionJobCursor(store, row, budget)
            if cursor.next_job is not None:
                heapq.heappush(heap, (cursor.sort_key(is_fair=is_fair), cursor))
            elif not cursor.free_capacity and not budget.read_only:
                # The limits have changed, so the partition is not really open.
                store.partitions.mark_changed(queue, row.partition)
                budget.remaining -= 1
            row = next(rows, None)
        if not heap:
            break
        first = heapq.heappop(heap)[1]
        assert first.next_job is not None
        yield first.next_job
        first.advance(ids.make_job_id(store.index, position))
        if first.next_job is not None:
            heapq.heappush(heap, (first.sort_key(is_fair=is_fair), first))


def _partition_sort_key(row: QueuePartition, *, is_fair: bool) -> tuple[int, int]:
    assert row.job is not None
    assert row.priority is not None
    return (row.served if is_fair else -row.priority, row.job)


def _iter_startable_partitions(store: Store, queue: str, *, is_fair: bool) -> Iterator[QueuePartition]:
    for row in store.read(PARTITIONS_IN_ROUND_ROBIN_ORDER_SQL if is_fair else PARTITIONS_BY_PRIORITY_SQL, (queue,)):
        store.rows_read += 1
        yield QueuePartition._make(row)


def _iter_ready_jobs(store: Store, row: QueuePartition, budget: JobSearchBudget) -> Iterator[Job]:
    """Yield a queue partition's ready jobs by priority and ID, skipping unwanted jobs and those past their deadline."""
    if row.partition == NO_PARTITION:
        rows = store.read(READY_JOBS_WITHOUT_PARTITION_SQL, (row.queue,))
    else:
        rows = store.read(READY_JOBS_IN_PARTITION_SQL, (row.queue, row.partition))
    for each in rows:
        store.rows_read += 1
        job = Job._make(each)
        is_wanted = budget.job_filter is None or budget.job_filter(job)
        if is_wanted and not store.rules.deadline_has_passed(job.deadline_ms, store.now_ms):
            yield job
        else:
            budget.remaining -= 1
            if budget.remaining <= 0:
                return


def is_round_robin_queue(store: Store, queue: str) -> bool:
    settings = store.settings.get(queue)
    return settings is not None and settings.fair


def interleave_if_round_robin(store: Store, queue: str, found: Sequence[tuple[int, str]]) -> list[int]:
    """Return the IDs from (job ID, tenant) pairs, alternating between tenants if the queue serves them round-robin."""
    if not is_round_robin_queue(store, queue):
        return [job for job, _ in found]
    jobs: dict[str, list[int]] = {}
    for job, partition in found:
        jobs.setdefault(partition, []).append(job)
    rows = {partition: find_partition(store, queue, partition) for partition in jobs}
    served = {partition: 0 if row is None else row.served for partition, row in rows.items()}
    order = sorted(jobs, key=lambda partition: (served[partition], jobs[partition][0]))
    rounds = zip_longest(*(jobs[partition] for partition in order))
    return [job for each in rounds for job in each if job is not None]


def record_job_starts(store: Store, jobs: Sequence[Job]) -> None:
    """Charge newly claimed jobs to their tenants' rate limits, and move those tenants to the end of the round-robin."""
    for position, job in enumerate(jobs):
        change = store.partitions.mark_changed(job.queue, job.partition)
        if change is not None:
            change.started += 1
            change.served = ids.make_job_id(store.index, position)


def refund_turns(store: Store, jobs: Sequence[Job]) -> None:
    """Move the tenants of jobs that were claimed but did not start to the front of the round-robin, in that order."""
    for position, job in enumerate(jobs, 1):
        if is_round_robin_queue(store, job.queue):
            change = store.partitions.mark_changed(job.queue, job.partition)
            assert change is not None
            change.refunded_turn = change.refunded_turn or position


def count_startable_jobs(store: Store, queue: str) -> int:
    """Return how many jobs the per-tenant limits of a queue allow to start, reading only the first few tenants."""
    cache = store.partitions
    cached = cache.startable_job_counts.get(queue)
    if cached is None or cached[0] != store.index:
        found = 0
        for each in store.read(f"{PARTITIONS_BY_PRIORITY_SQL} LIMIT ?", (queue, MAX_PARTITIONS_READ_FOR_JOB_COUNT)):
            row = QueuePartition._make(each)
            found += min(row.ready, count_allowed_job_starts(store, row, cache.effective_limits(queue, row.partition)))
        cached = cache.startable_job_counts[queue] = (store.index, found)
    return cached[1]
