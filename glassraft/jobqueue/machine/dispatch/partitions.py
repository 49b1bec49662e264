"""The partitions of queues: a row each, so that Take reads only those that may be served.

A row holds how many of its jobs are ready and run, its best ready job, when it was last served, and
what is in its bucket; `open` says that it has a ready job, a free place and a token, and only open rows are in
the indexes that Take reads. What moves is noted (partition_marks.py) and settled once a command, when the
jobs' own rows are written. Jobs that have a partition always have a row; those without only in queues that
tell partitions apart, where they are a partition too, so that plain queues pay nothing for this.
Next: serving.py, which goes by these rows.
"""

from dataclasses import replace
from typing import Final, NamedTuple

from glassraft.jobqueue.machine.dispatch.limits import (
    THOUSANDTHS,
    Bucket,
    PartitionLimits,
    free_places,
    starts_left,
)
from glassraft.jobqueue.machine.dispatch.partition_cache import WITHOUT, Change
from glassraft.jobqueue.machine.store import Store
from glassraft.jobqueue.machine.versions import V3
from glassraft.jobqueue.states import READY, RUNNING

OPENED_AT_ONCE: Final = 256
SWEPT_AT_ONCE: Final = 256
"""Rows that a command looks at where a rate allows the next start, or the limits have changed."""
IDLE_REMEMBERED: Final = 10_000
"""How many partitions without jobs a fair queue remembers the last start of."""


class Partition(NamedTuple):
    """One row. `served` is the number of the last job that began, as an id's; `full_ms` is of one without jobs."""

    queue: str
    partition: str
    ready: int
    running: int
    priority: int | None
    job: int | None
    served: int
    tokens: int
    tokens_ms: int
    open: int
    opens_ms: int | None
    full_ms: int | None


COLUMNS: Final = ", ".join(Partition._fields)
ONE: Final = f"SELECT {COLUMNS} FROM partitions WHERE queue = ? AND partition = ?"
BEST_OF: Final = (
    "SELECT priority, id FROM jobs INDEXED BY jobs_ready_of"
    " WHERE queue = ? AND partition = ? AND state = 'ready' ORDER BY priority DESC, id LIMIT 1"
)
BEST_WITHOUT: Final = (
    "SELECT priority, id FROM jobs INDEXED BY jobs_ready"
    " WHERE queue = ? AND partition IS NULL AND state = 'ready' ORDER BY priority DESC, id LIMIT 1"
)
TO_OPEN: Final = (
    "SELECT queue, partition FROM partitions INDEXED BY partitions_to_open"
    " WHERE opens_ms <= ? ORDER BY opens_ms, queue, partition LIMIT ?"
)
AFTER: Final = "SELECT partition FROM partitions WHERE queue = ? AND partition > ? ORDER BY partition LIMIT ?"
IDLE: Final = (
    "SELECT partition, served FROM partitions INDEXED BY partitions_idle"
    " WHERE queue = ? AND full_ms <= ? ORDER BY full_ms, partition LIMIT ?"
)
TOTALS: Final = "SELECT total(ready), total(running) FROM partitions WHERE queue = ?"


def find(store: Store, queue: str, partition: str) -> Partition | None:
    """The row as it was settled last."""
    row = store.read(ONE, (queue, partition)).fetchone()
    return None if row is None else Partition._make(row)


def room(store: Store, row: Partition, limits: PartitionLimits) -> int:
    """How many of its jobs may start now, as far as the partition's own limits go."""
    return min(
        free_places(limits.max_running, row.running), starts_left(bucket_of(store, row, limits), store.now_ms)
    )


class Room:
    """What partitions have room for, while jobs are picked that are to start together."""

    def __init__(self, store: Store) -> None:
        self._store = store
        self._left: dict[tuple[str, str], int] = {}

    def take(self, queue: str, partition: str) -> bool:
        """Whether one more of the partition's jobs may start, which is counted."""
        where = queue, partition
        if where not in self._left:
            row = find(self._store, queue, partition)
            limits = self._store.partitions.limits_of(queue, partition)
            self._left[where] = 0 if row is None else room(self._store, row, limits)
        self._left[where] -= 1
        return self._left[where] >= 0


def bucket_of(store: Store, row: Partition, limits: PartitionLimits) -> Bucket | None:
    """What is in it: full where nothing has started, or not since the rate was set."""
    if limits.starts is None:
        return None
    if row.tokens_ms == 0 or row.served < limits.since:
        return Bucket(limits.starts, limits.per_ms, limits.starts * THOUSANDTHS, store.now_ms)
    return Bucket(limits.starts, limits.per_ms, row.tokens, row.tokens_ms)


# Settling what a command changed


def settle(store: Store) -> None:
    """Brings the rows of all partitions up to date in which jobs moved, or whose limits changed."""
    changes, store.partitions.changes = store.partitions.changes, {}
    touched: dict[str, int] = {}
    for (queue, partition), change in changes.items():
        _settle_one(store, queue, partition, change)
        touched[queue] = touched.get(queue, 0) + 1
    for queue, count in touched.items():
        forget(store, queue, 2 * count)


def _settle_one(store: Store, queue: str, partition: str, change: Change) -> None:
    marks = store.partitions
    old = find(store, queue, partition)
    is_told_apart = queue in marks.told_apart
    if old is None:
        served = store.settings[queue].forgotten if is_told_apart else 0
        row = Partition(queue, partition, 0, 0, None, None, served, 0, 0, 0, None, None)
    else:
        row = old
    row = row._replace(ready=row.ready + change.ready, running=row.running + change.running)
    if partition == WITHOUT and not is_told_apart:
        _replace(store, old, None)
        return
    limits = marks.limits_of(queue, partition)
    row = _after_starts(store, row, limits, change)
    _replace(store, old, _assessed(store, row, limits))


def _after_starts(store: Store, row: Partition, limits: PartitionLimits, change: Change) -> Partition:
    if not change.served:
        return row
    bucket = bucket_of(store, row, limits)
    if bucket is not None:
        spent = change.started * THOUSANDTHS
        row = row._replace(tokens=bucket.at(store.now_ms) - spent, tokens_ms=store.now_ms)
    return row._replace(served=change.served)


def _assessed(store: Store, row: Partition, limits: PartitionLimits) -> Partition | None:
    """The row with its best job and whether it is open; None where nothing of it needs to be remembered."""
    bucket = bucket_of(store, row, limits)
    if not row.ready and not row.running:
        full_ms = store.now_ms if bucket is None else max(store.now_ms, bucket.full_ms())
        settings = store.settings.get(row.queue)
        if full_ms <= store.now_ms and (settings is None or not settings.fair):
            return None
        return row._replace(priority=None, job=None, open=0, opens_ms=None, full_ms=full_ms)
    priority, job = _best(store, row) if row.ready else (None, None)
    could_start = job is not None and (limits.max_running is None or row.running < limits.max_running)
    comes_ms = None if bucket is None or not could_start else bucket.comes_ms(store.now_ms)
    is_open = could_start and comes_ms is None
    return row._replace(priority=priority, job=job, open=int(is_open), opens_ms=comes_ms, full_ms=None)


def _best(store: Store, row: Partition) -> tuple[int | None, int | None]:
    if row.partition == WITHOUT:
        found = store.read(BEST_WITHOUT, (row.queue,)).fetchone()
    else:
        found = store.read(BEST_OF, (row.queue, row.partition)).fetchone()
    return (None, None) if found is None else found


def _replace(store: Store, old: Partition | None, new: Partition | None) -> None:
    if old == new:
        return
    marks = store.partitions
    queue = new.queue if new is not None else old.queue if old is not None else ""
    was_idle = old is not None and old.full_ms is not None
    is_idle = new is not None and new.full_ms is not None
    if was_idle != is_idle:
        marks.idle[queue] = marks.idle.get(queue, 0) + is_idle - was_idle
    if new is not None:
        marks.in_use.add(queue)
        store.write("partition", [new])
        if new.opens_ms is not None:
            store.expect(new.opens_ms)
        if is_idle:
            _expect_room(store, queue)
    elif old is not None:
        store.write("partition gone", [(queue, old.partition)])
    if old is not None and old.opens_ms is not None:
        store.expect_less()


# What time brings, and other limits


def advance(store: Store) -> None:
    """Opens partitions whose rate allows the next start, and goes on with changed limits: in bounded steps."""
    marks = store.partitions
    for queue, partition in store.read(TO_OPEN, (store.now_ms, OPENED_AT_ONCE)).fetchall():
        marks.change_of(queue, partition)
    for queue in sorted(marks.swept):
        sweep(store, queue)
    for queue in marks.stalled():
        forget(store, queue, SWEPT_AT_ONCE)


def begin_sweep(store: Store, queue: str) -> None:
    """Other limits hold for the queue's partitions: their rows are looked at again, the first of them at once."""
    marks = store.partitions
    if queue in marks.told_apart and find(store, queue, WITHOUT) is None:
        _count_without(store, queue)
    marks.change_of(queue, WITHOUT)
    store.set_settings(queue, replace(store.settings[queue], sweep_after=WITHOUT))
    sweep(store, queue)
    _expect_room(store, queue)


def sweep(store: Store, queue: str) -> None:
    """Looks at the next rows of a queue whose limits have changed. Take asks the limits themselves meanwhile."""
    settings = store.settings[queue]
    rows = store.read(AFTER, (queue, settings.sweep_after, SWEPT_AT_ONCE)).fetchall()
    for (partition,) in rows:
        store.partitions.change_of(queue, partition)
    is_done = len(rows) < SWEPT_AT_ONCE
    store.set_settings(queue, replace(settings, sweep_after=None if is_done else rows[-1][0]))
    if not is_done:
        store.expect(store.now_ms)


def _expect_room(store: Store, queue: str) -> None:
    """Where a queue stands since it remembers too much, the first bucket that is full comes due, on every node."""
    if store.partitions.is_stalled(queue) and store.since(V3):
        store.expect(store.now_ms)
        store.expect_less()


def _count_without(store: Store, queue: str) -> None:
    """From now on the jobs without a partition are one: so many as are in no other."""
    ready, running = store.read(TOTALS, (queue,)).fetchone()
    change = store.partitions.change_of(queue, WITHOUT)
    assert change is not None
    change.ready = store.counts.of(queue, READY) - int(ready)
    change.running = store.counts.of(queue, RUNNING) - int(running)


# What is remembered of partitions without jobs


def forget(store: Store, queue: str, most: int) -> None:
    """Removes rows that say nothing any more: a full bucket needs none, and fairness the latest only."""
    marks = store.partitions
    settings = store.settings.get(queue)
    is_fair = settings is not None and settings.fair
    surplus = marks.idle.get(queue, 0) - (IDLE_REMEMBERED if is_fair else 0)
    if surplus <= 0:
        return
    rows = store.read(IDLE, (queue, store.now_ms, min(surplus, most))).fetchall()
    if not rows:
        return
    store.write("partition gone", [(queue, partition) for partition, _ in rows])
    marks.idle[queue] -= len(rows)
    if settings is not None and is_fair:
        latest = max(served for _, served in rows)
        store.set_settings(queue, replace(settings, forgotten=max(settings.forgotten, latest)))
