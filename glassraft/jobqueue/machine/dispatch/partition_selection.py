"""Which jobs a Take gets of a queue that tells partitions apart, at a cost that depends on these jobs alone.

Only open partitions are read, the one to be served first first: by its best job, or, where the queue is
fair, the one served longest ago. Each is then asked for job after job, and goes back into line. The rows that
are read are counted: so many for each job granted, however many wait or are blocked.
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
"""Partitions in which is counted what could start: enough to know whether to wake several workers."""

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
    """What may still be passed over: jobs that are late or not `wanted`, and rows that are no longer right."""

    def __init__(self, wanted: Callable[[Job], bool] | None = None, *, only_looks: bool = False) -> None:
        """A worker may be there for some jobs only. A leader that `only_looks` changes nothing."""
        self.wanted = wanted
        self.only_looks = only_looks
        self.left = SKIPPED


class _Line:
    """One open partition that a Take has reached: its next job, and how many more may start."""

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
    """Up to `count` jobs of the queue, in the order in which they are served; the Take has `before` already."""
    is_fair = store.settings[queue].fair
    patience = patience or ScanBudget()
    rows = _open_rows(store, queue, is_fair=is_fair)
    # A place belongs to one job alone: lines are never compared.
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
                store.partitions.change_of(queue, row.partition)  # open no more: the limits have changed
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
    """By priority and id, less those that are not wanted, or whose deadline has passed: the next commands end them."""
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
    """Whether its partitions take turns."""
    settings = store.settings.get(queue)
    return settings is not None and settings.fair


def in_turn(store: Store, queue: str, found: Sequence[tuple[int, str]]) -> list[int]:
    """Jobs that were found with their partitions: as they are, or where the queue is fair, one of each in turn."""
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
    """These jobs were taken, in this order: their partitions were served, and a token is gone for each."""
    for position, job in enumerate(jobs):
        change = store.partitions.change_of(job.queue, job.partition)
        if change is not None:
            change.started += 1
            change.served = ids.number(store.index, position)


def startable(store: Store, queue: str) -> int:
    """How many jobs the partitions of a queue allow to start now: exact up to those of LOOKED_AT partitions."""
    marks = store.partitions
    known = marks.startable.get(queue)
    if known is None or known[0] != store.index:
        found = 0
        for each in store.read(f"{BY_PRIORITY} LIMIT ?", (queue, LOOKED_AT)):
            row = Partition._make(each)
            found += min(row.ready, room(store, row, marks.limits_of(queue, row.partition)))
        known = marks.startable[queue] = (store.index, found)
    return known[1]
