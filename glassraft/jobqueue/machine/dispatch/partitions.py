"""The `partitions` table: one row per queue partition, so that a Take reads only those it can serve.

A row holds the partition's numbers of ready and running jobs, its best ready job, when it was last served, and
its token bucket. A partition is "open" if it has a ready job, a free slot and a token. Only open rows are in the
indexes that a Take reads. Changes are collected in `PartitionCache` and written once per command, after the jobs'
own rows. Jobs with a partition always have a row. Jobs without one get a row only in a partitioned queue, so that
ordinary queues pay nothing for this feature.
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
"""Maximum number of partition rows that one command updates in a queue whose limits have changed."""
IDLE_REMEMBERED: Final = 10_000
"""Maximum number of idle partitions for which a fair queue remembers when they were last served."""


class Partition(NamedTuple):
    """A row of the `partitions` table. `full_ms` is set only if the partition is idle (nothing ready or running).

    `served` is the start number of its latest claimed job: the Take's log index and a position, encoded like an ID.
    """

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
    """Return a partition's row, without the current command's pending changes, or None if it has no row."""
    row = store.read(ONE, (queue, partition)).fetchone()
    return None if row is None else Partition._make(row)


def room(store: Store, row: Partition, limits: PartitionLimits) -> int:
    """Return the number of jobs that a partition's own concurrency and rate limits allow to start."""
    return min(
        free_places(limits.max_running, row.running), starts_left(bucket_of(store, row, limits), store.now_ms)
    )


class Room:
    """The remaining capacity of partitions while a set of jobs is being selected to start together."""

    def __init__(self, store: Store) -> None:
        self._store = store
        self._left: dict[tuple[str, str], int] = {}

    def take(self, queue: str, partition: str) -> bool:
        """Reserve capacity for one more job of a partition, and return whether there was any."""
        where = queue, partition
        if where not in self._left:
            row = find(self._store, queue, partition)
            limits = self._store.partitions.limits_of(queue, partition)
            self._left[where] = 0 if row is None else room(self._store, row, limits)
        self._left[where] -= 1
        return self._left[where] >= 0


def bucket_of(store: Store, row: Partition, limits: PartitionLimits) -> Bucket | None:
    """Return a partition's token bucket, or None. It is full if no job has started since the rate was set."""
    if limits.starts is None:
        return None
    if row.tokens_ms == 0 or row.served < limits.since:
        return Bucket(limits.starts, limits.per_ms, limits.starts * THOUSANDTHS, store.now_ms)
    return Bucket(limits.starts, limits.per_ms, row.tokens, row.tokens_ms)


# Writing a command's changes


def settle(store: Store) -> None:
    """Update the rows of all partitions whose jobs or limits have changed."""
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
    """Return a partition's row with its best job and open flag recomputed, or None if the row can be deleted."""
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


# Timers and changed limits


def advance(store: Store) -> None:
    """Open partitions whose rate limit allows a start again, and continue sweeps, in bounded steps."""
    marks = store.partitions
    for queue, partition in store.read(TO_OPEN, (store.now_ms, OPENED_AT_ONCE)).fetchall():
        marks.change_of(queue, partition)
    for queue in sorted(marks.swept):
        sweep(store, queue)
    for queue in marks.stalled():
        forget(store, queue, SWEPT_AT_ONCE)


def begin_sweep(store: Store, queue: str) -> None:
    """Start updating a queue's partition rows after its limits changed. The first step runs immediately."""
    marks = store.partitions
    if queue in marks.told_apart and find(store, queue, WITHOUT) is None:
        _count_without(store, queue)
    marks.change_of(queue, WITHOUT)
    store.set_settings(queue, replace(store.settings[queue], sweep_after=WITHOUT))
    sweep(store, queue)
    _expect_room(store, queue)


def sweep(store: Store, queue: str) -> None:
    """Update the next partition rows of a queue whose limits changed. A Take checks the limits directly anyway."""
    settings = store.settings[queue]
    rows = store.read(AFTER, (queue, settings.sweep_after, SWEPT_AT_ONCE)).fetchall()
    for (partition,) in rows:
        store.partitions.change_of(queue, partition)
    is_done = len(rows) < SWEPT_AT_ONCE
    store.set_settings(queue, replace(settings, sweep_after=None if is_done else rows[-1][0]))
    if not is_done:
        store.expect(store.now_ms)


def _expect_room(store: Store, queue: str) -> None:
    """If a queue is stalled by too many token buckets, make every node wake when the first bucket is full."""
    if store.partitions.is_stalled(queue) and store.since(V3):
        store.expect(store.now_ms)
        store.expect_less()


def _count_without(store: Store, queue: str) -> None:
    """Initialise the counts of `NO_PARTITION` with the queue's jobs that belong to no other partition."""
    ready, running = store.read(TOTALS, (queue,)).fetchone()
    change = store.partitions.change_of(queue, WITHOUT)
    assert change is not None
    change.ready = store.counts.of(queue, READY) - int(ready)
    change.running = store.counts.of(queue, RUNNING) - int(running)


# Idle partitions


def forget(store: Store, queue: str, most: int) -> None:
    """Delete up to `limit` rows of idle partitions whose buckets are full. A fair queue keeps the most recent."""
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
