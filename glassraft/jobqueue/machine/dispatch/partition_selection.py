"""Selection of jobs from a partitioned queue, at a cost that depends only on the number of jobs granted.

Only open partitions are read, in serving order: by their best job or, in a fair queue, least recently served
first. A partition supplies one job at a time and then returns to a heap. The rows read are counted, and stay a
small multiple of the jobs granted, however many jobs are waiting or blocked.
"""

import heapq
from collections.abc import Callable, Iterator, Sequence
from itertools import zip_longest
from typing import Final

from glassraft.jobqueue import ids
from glassraft.jobqueue.machine.dispatch.partition_cache import WITHOUT
from glassraft.jobqueue.machine.dispatch.partitions import COLUMNS, Partition, find, room
from glassraft.jobqueue.machine.store import COLUMNS as JOB_COLUMNS
from glassraft.jobqueue.machine.store import SKIPPED, Job, Store

LOOKED_AT: Final = 32
"""Maximum number of partitions in which startable jobs are counted. This is enough to wake several workers."""

BY_PRIORITY: Final = (
    f"SELECT {COLUMNS} FROM partitions INDEXED BY partitions_by_priority"
    " WHERE queue = ? AND open = 1 ORDER BY priority DESC, job"
)
BY_SERVED: Final = (
    f"SELECT {COLUMNS} FROM partitions INDEXED BY partitions_by_served"
    " WHERE queue = ? AND open = 1 ORDER BY served, job"
)
READY_OF: Final = (
    f"SELECT {JOB_COLUMNS} FROM jobs INDEXED BY jobs_ready_of"
    " WHERE queue = ? AND partition = ? AND state = 'ready' ORDER BY priority DESC, id"
)
READY_WITHOUT: Final = (
    f"SELECT {JOB_COLUMNS} FROM jobs INDEXED BY jobs_ready"
    " WHERE queue = ? AND partition IS NULL AND state = 'ready' ORDER BY priority DESC, id"
)


class ScanBudget:
    """The number of rows that a selection may still skip: expired or unwanted jobs, and outdated partition rows."""

    def __init__(self, wanted: Callable[[Job], bool] | None = None, *, only_looks: bool = False) -> None:
        """Create a budget. `wanted` filters the jobs. With `read_only`, as for a leader's query, nothing changes."""
        self.wanted = wanted
        self.only_looks = only_looks
        self.left = SKIPPED


class _Line:
    """A Take's position in one open partition: the next job, and the number of jobs that may still start."""

    def __init__(self, store: Store, row: Partition, patience: ScanBudget) -> None:
        self._jobs = _ready_jobs(store, row, patience)
        self.served = row.served
        self.room = room(store, row, store.partitions.limits_of(row.queue, row.partition))
        self.job = next(self._jobs, None) if self.room else None

    def serve(self, served: int) -> None:
        self.served = served
        self.room -= 1
        self.job = next(self._jobs, None) if self.room else None

    def place(self, *, is_fair: bool) -> tuple[int, int]:
        assert self.job is not None
        return (self.served if is_fair else -self.job.priority, self.job.id)


def next_jobs(
    store: Store, queue: str, count: int, before: int, patience: ScanBudget | None = None
) -> list[Job]:
    """Return up to `count` jobs of a queue in dispatch order, for a Take that has `already_taken` jobs so far."""
    is_fair = store.settings[queue].fair
    patience = patience or ScanBudget()
    rows = _open_rows(store, queue, is_fair=is_fair)
    # Sort keys contain a job ID and so are unique. The heap never compares cursors.
    line: list[tuple[tuple[int, int], _Line]] = []
    jobs: list[Job] = []
    row = next(rows, None)
    while len(jobs) < count:
        while (
            row is not None and patience.left > 0 and (not line or _place(row, is_fair=is_fair) < line[0][0])
        ):
            reached = _Line(store, row, patience)
            if reached.job is not None:
                heapq.heappush(line, (reached.place(is_fair=is_fair), reached))
            elif not reached.room and not patience.only_looks:
                # The limits have changed, so the partition is not really open.
                store.partitions.change_of(queue, row.partition)
                patience.left -= 1
            row = next(rows, None)
        if not line:
            break
        first = heapq.heappop(line)[1]
        assert first.job is not None
        jobs.append(first.job)
        first.serve(ids.number(store.index, before + len(jobs) - 1))
        if first.job is not None:
            heapq.heappush(line, (first.place(is_fair=is_fair), first))
    return jobs


def _place(row: Partition, *, is_fair: bool) -> tuple[int, int]:
    assert row.job is not None
    assert row.priority is not None
    return (row.served if is_fair else -row.priority, row.job)


def _open_rows(store: Store, queue: str, *, is_fair: bool) -> Iterator[Partition]:
    for row in store.read(BY_SERVED if is_fair else BY_PRIORITY, (queue,)):
        store.rows_read += 1
        yield Partition._make(row)


def _ready_jobs(store: Store, row: Partition, patience: ScanBudget) -> Iterator[Job]:
    """Yield a partition's ready jobs by priority and ID, skipping unwanted jobs and those past their deadline."""
    if row.partition == WITHOUT:
        rows = store.read(READY_WITHOUT, (row.queue,))
    else:
        rows = store.read(READY_OF, (row.queue, row.partition))
    for each in rows:
        store.rows_read += 1
        job = Job._make(each)
        is_wanted = patience.wanted is None or patience.wanted(job)
        if is_wanted and not store.rules.deadline_has_passed(job.deadline_ms, store.now_ms):
            yield job
        else:
            patience.left -= 1
            if patience.left <= 0:
                return


def is_fair(store: Store, queue: str) -> bool:
    """Return whether a queue serves its partitions round-robin."""
    settings = store.settings.get(queue)
    return settings is not None and settings.fair


def in_turn(store: Store, queue: str, found: Sequence[tuple[int, str]]) -> list[int]:
    """Return the IDs from (job ID, partition) pairs: round-robin by partition in a fair queue, else in order."""
    if not is_fair(store, queue):
        return [job for job, _ in found]
    jobs: dict[str, list[int]] = {}
    for job, partition in found:
        jobs.setdefault(partition, []).append(job)
    rows = {partition: find(store, queue, partition) for partition in jobs}
    served = {partition: 0 if row is None else row.served for partition, row in rows.items()}
    line = sorted(jobs, key=lambda partition: (served[partition], jobs[partition][0]))
    rounds = zip_longest(*(jobs[partition] for partition in line))
    return [job for each in rounds for job in each if job is not None]


def started(store: Store, jobs: Sequence[Job]) -> None:
    """Mark the partitions of newly claimed jobs as served, in this order, and charge one token per job."""
    for position, job in enumerate(jobs):
        change = store.partitions.change_of(job.queue, job.partition)
        if change is not None:
            change.started += 1
            change.served = ids.number(store.index, position)


def startable(store: Store, queue: str) -> int:
    """Return how many jobs a queue's partitions allow to start, counting at most `MAX_PARTITIONS_COUNTED` of them."""
    marks = store.partitions
    known = marks.startable.get(queue)
    if known is None or known[0] != store.index:
        found = 0
        for each in store.read(f"{BY_PRIORITY} LIMIT ?", (queue, LOOKED_AT)):
            row = Partition._make(each)
            found += min(row.ready, room(store, row, marks.limits_of(queue, row.partition)))
        known = marks.startable[queue] = (store.index, found)
    return known[1]
