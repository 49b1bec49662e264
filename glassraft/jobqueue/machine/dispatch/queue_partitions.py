"""The table with one row per queue partition (tenant), which lets job dispatch skip those that cannot start a job.

A row holds the partition's numbers of ready and running jobs, its best ready job, when it was last served, and its
token bucket. A partition is "open" if it has a ready job, a free slot and a token. Only open rows are in the
indexes that a Take reads. Changes are collected in `QueuePartitionCache` and written once per command, after the
jobs' own rows. Jobs with a partition always have a row. Jobs without one get a row only in a partitioned queue, so
that ordinary queues pay nothing for this feature.
"""

from dataclasses import replace
from typing import Final, NamedTuple

from glassraft.jobqueue import ids
from glassraft.jobqueue.machine.dispatch.queue_limits import (
    MILLITOKENS_PER_TOKEN,
    QueuePartitionLimits,
    TokenBucket,
    count_free_job_slots,
    count_jobs_allowed_by_rate_limit,
)
from glassraft.jobqueue.machine.dispatch.queue_partition_cache import NO_PARTITION, PartitionJobCountChange
from glassraft.jobqueue.machine.state_machine_versions import STATE_MACHINE_V3
from glassraft.jobqueue.machine.store import Store
from glassraft.jobqueue.states import READY, RUNNING

MAX_PARTITIONS_UNTHROTTLED_AT_ONCE: Final = 256
LIMIT_UPDATE_BATCH_SIZE: Final = 256
"""Maximum number of queue partition (tenant) rows that one command updates after a queue's limits change."""
MAX_IDLE_ROUND_ROBIN_PARTITIONS: Final = 10_000
"""Maximum number of tenants without jobs whose place in a queue's round-robin order is remembered."""
REFUNDED_TURN_OFFSET: Final = 2**63
"""The amount subtracted from the start number of a refunded turn, so that such turns come first, oldest first."""


class QueuePartition(NamedTuple):
    """One tenant of a queue, with its job counts, next job and rate limiter, as stored in the `partitions` table.

    `served` is the start number of its latest claimed job: the Take's log index and a position, encoded like an ID.
    After a refund of its turn, it is the same number for the Release, less `REFUNDED_TURN_OFFSET`.
    `full_ms` is set only if the partition is idle (nothing ready or running).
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


PARTITION_COLUMNS: Final = ", ".join(QueuePartition._fields)
PARTITION_BY_NAME_SQL: Final = f"SELECT {PARTITION_COLUMNS} FROM partitions WHERE queue = ? AND partition = ?"
NEXT_JOB_IN_PARTITION_SQL: Final = (
    "SELECT priority, id FROM jobs INDEXED BY jobs_ready_of"
    " WHERE queue = ? AND partition = ? AND state = 'ready' ORDER BY priority DESC, id LIMIT 1"
)
NEXT_JOB_WITHOUT_PARTITION_SQL: Final = (
    "SELECT priority, id FROM jobs INDEXED BY jobs_ready"
    " WHERE queue = ? AND partition IS NULL AND state = 'ready' ORDER BY priority DESC, id LIMIT 1"
)
PARTITIONS_TO_UNTHROTTLE_SQL: Final = (
    "SELECT queue, partition FROM partitions INDEXED BY partitions_to_open"
    " WHERE opens_ms <= ? ORDER BY opens_ms, queue, partition LIMIT ?"
)
PARTITIONS_AFTER_NAME_SQL: Final = (
    "SELECT partition FROM partitions WHERE queue = ? AND partition > ? ORDER BY partition LIMIT ?"
)
IDLE_PARTITIONS_SQL: Final = (
    "SELECT partition, served FROM partitions INDEXED BY partitions_idle"
    " WHERE queue = ? AND full_ms <= ? ORDER BY full_ms, partition LIMIT ?"
)
SUM_PARTITION_JOB_COUNTS_SQL: Final = "SELECT total(ready), total(running) FROM partitions WHERE queue = ?"


def find_partition(store: Store, queue: str, partition: str) -> QueuePartition | None:
    """Return a queue partition's stored row, without the current command's pending changes, or None if it has none."""
    row = store.read(PARTITION_BY_NAME_SQL, (queue, partition)).fetchone()
    return None if row is None else QueuePartition._make(row)


def count_allowed_job_starts(store: Store, row: QueuePartition, limits: QueuePartitionLimits) -> int:
    """Return the number of jobs that a queue partition's own concurrency and rate limits allow to start."""
    return min(
        count_free_job_slots(limits.max_running, row.running),
        count_jobs_allowed_by_rate_limit(token_bucket(store, row, limits), store.now_ms),
    )


class PartitionCapacityTracker:
    """The number of jobs that each queue partition (tenant) may still start, while a worker's jobs are selected."""

    def __init__(self, store: Store) -> None:
        self._store = store
        self._remaining: dict[tuple[str, str], int] = {}

    def try_reserve_job_start(self, queue: str, partition: str) -> bool:
        """Reserve a start for one more job of a queue partition. Return False if its limits allow no more."""
        key = queue, partition
        if key not in self._remaining:
            row = find_partition(self._store, queue, partition)
            limits = self._store.partitions.effective_limits(queue, partition)
            self._remaining[key] = 0 if row is None else count_allowed_job_starts(self._store, row, limits)
        self._remaining[key] -= 1
        return self._remaining[key] >= 0


def token_bucket(store: Store, row: QueuePartition, limits: QueuePartitionLimits) -> TokenBucket | None:
    """Return a queue partition's rate limiter, or None. It is full if no job has started since the rate was set."""
    if limits.starts is None:
        return None
    if row.tokens_ms == 0 or row.served % REFUNDED_TURN_OFFSET < limits.since:
        return TokenBucket(limits.starts, limits.per_ms, limits.starts * MILLITOKENS_PER_TOKEN, store.now_ms)
    return TokenBucket(limits.starts, limits.per_ms, row.tokens, row.tokens_ms)


def refund_job_starts(store: Store, queue: str, partition: str, claimed_ms: int, jobs: int) -> None:
    """Return to a queue partition's rate limit, if it has one, the tokens of jobs that were claimed in vain."""
    row = find_partition(store, queue, partition)
    bucket = None if row is None else token_bucket(store, row, store.partitions.effective_limits(queue, partition))
    if bucket is not None:
        change = store.partitions.mark_changed(queue, partition)
        assert change is not None
        change.refunded += bucket.refund_for_claim(claimed_ms, jobs)


# Writing a command's changes


def write_pending_changes(store: Store) -> None:
    changes, store.partitions.changes = store.partitions.changes, {}
    touched: dict[str, int] = {}
    for (queue, partition), change in changes.items():
        _write_partition_change(store, queue, partition, change)
        touched[queue] = touched.get(queue, 0) + 1
    for queue, count in touched.items():
        evict_idle_partitions(store, queue, 2 * count)


def _write_partition_change(store: Store, queue: str, partition: str, change: PartitionJobCountChange) -> None:
    cache = store.partitions
    old = find_partition(store, queue, partition)
    is_partitioned = queue in cache.partitioned_queues
    if old is None:
        served = store.settings[queue].forgotten if is_partitioned else 0
        row = QueuePartition(queue, partition, 0, 0, None, None, served, 0, 0, 0, None, None)
    else:
        row = old
    row = row._replace(
        ready=row.ready + change.ready, running=row.running + change.running, tokens=row.tokens + change.refunded
    )
    if partition == NO_PARTITION and not is_partitioned:
        _replace_partition_row(store, old, None)
        return
    limits = cache.effective_limits(queue, partition)
    row = _charge_partition_for_started_jobs(store, row, limits, change)
    # An earlier refund keeps its place, and a token bucket that is unused since its rate was set stays full.
    if change.refunded_turn and row.served >= limits.since:
        row = row._replace(served=ids.make_job_id(store.index, change.refunded_turn - 1) - REFUNDED_TURN_OFFSET)
    _replace_partition_row(store, old, _recompute_partition_row(store, row, limits))


def _charge_partition_for_started_jobs(
    store: Store, row: QueuePartition, limits: QueuePartitionLimits, change: PartitionJobCountChange
) -> QueuePartition:
    if not change.served:
        return row
    bucket = token_bucket(store, row, limits)
    if bucket is not None:
        spent = change.started * MILLITOKENS_PER_TOKEN
        row = row._replace(tokens=bucket.tokens_at(store.now_ms) - spent, tokens_ms=store.now_ms)
    return row._replace(served=change.served)


def _recompute_partition_row(store: Store, row: QueuePartition, limits: QueuePartitionLimits) -> QueuePartition | None:
    """Recompute a queue partition's next job and whether it may start. Return the row, or None to delete it."""
    bucket = token_bucket(store, row, limits)
    if not row.ready and not row.running:
        full_ms = store.now_ms if bucket is None else max(store.now_ms, bucket.full_at_ms())
        settings = store.settings.get(row.queue)
        if full_ms <= store.now_ms and (settings is None or not settings.fair):
            return None
        return row._replace(priority=None, job=None, open=0, opens_ms=None, full_ms=full_ms)
    priority, job = _find_highest_priority_job(store, row) if row.ready else (None, None)
    could_start = job is not None and (limits.max_running is None or row.running < limits.max_running)
    next_token_ms = None if bucket is None or not could_start else bucket.next_token_ms(store.now_ms)
    is_open = could_start and next_token_ms is None
    return row._replace(priority=priority, job=job, open=int(is_open), opens_ms=next_token_ms, full_ms=None)


def _find_highest_priority_job(store: Store, row: QueuePartition) -> tuple[int | None, int | None]:
    if row.partition == NO_PARTITION:
        found = store.read(NEXT_JOB_WITHOUT_PARTITION_SQL, (row.queue,)).fetchone()
    else:
        found = store.read(NEXT_JOB_IN_PARTITION_SQL, (row.queue, row.partition)).fetchone()
    return (None, None) if found is None else found


def _replace_partition_row(store: Store, old: QueuePartition | None, new: QueuePartition | None) -> None:
    if old == new:
        return
    cache = store.partitions
    queue = new.queue if new is not None else old.queue if old is not None else ""
    was_idle = old is not None and old.full_ms is not None
    is_idle = new is not None and new.full_ms is not None
    if was_idle != is_idle:
        cache.idle_counts[queue] = cache.idle_counts.get(queue, 0) + is_idle - was_idle
    if new is not None:
        cache.queues_with_partition_rows.add(queue)
        store.write_rows("partition", [new])
        if new.opens_ms is not None:
            store.record_timer_due_time(new.opens_ms)
        if is_idle:
            _schedule_token_bucket_cleanup(store, queue)
    elif old is not None:
        store.write_rows("partition gone", [(queue, old.partition)])
    if old is not None and old.opens_ms is not None:
        store.invalidate_next_timer_cache()


# Timers and changed limits


def process_partition_timers(store: Store) -> None:
    """Unblock queue partitions whose rate limits have refilled, and apply changed limits, a few rows at a time."""
    cache = store.partitions
    for queue, partition in store.read(
        PARTITIONS_TO_UNTHROTTLE_SQL, (store.now_ms, MAX_PARTITIONS_UNTHROTTLED_AT_ONCE)
    ).fetchall():
        cache.mark_changed(queue, partition)
    for queue in sorted(cache.queues_applying_new_limits):
        continue_applying_new_limits(store, queue)
    for queue in cache.queues_with_too_many_token_buckets():
        evict_idle_partitions(store, queue, LIMIT_UPDATE_BATCH_SIZE)


def start_applying_new_limits(store: Store, queue: str) -> None:
    """Start updating a queue's partition (tenant) rows after its limits changed. The first rows are updated at once."""
    cache = store.partitions
    if queue in cache.partitioned_queues and find_partition(store, queue, NO_PARTITION) is None:
        _count_unpartitioned_jobs(store, queue)
    cache.mark_changed(queue, NO_PARTITION)
    store.set_queue_settings(queue, replace(store.settings[queue], sweep_after=NO_PARTITION))
    continue_applying_new_limits(store, queue)
    _schedule_token_bucket_cleanup(store, queue)


def continue_applying_new_limits(store: Store, queue: str) -> None:
    """Apply a queue's changed limits to its next partition rows. Dispatch enforces the limits in the meantime."""
    settings = store.settings[queue]
    rows = store.read(PARTITIONS_AFTER_NAME_SQL, (queue, settings.sweep_after, LIMIT_UPDATE_BATCH_SIZE)).fetchall()
    for (partition,) in rows:
        store.partitions.mark_changed(queue, partition)
    is_done = len(rows) < LIMIT_UPDATE_BATCH_SIZE
    store.set_queue_settings(queue, replace(settings, sweep_after=None if is_done else rows[-1][0]))
    if not is_done:
        store.record_timer_due_time(store.now_ms)


def _schedule_token_bucket_cleanup(store: Store, queue: str) -> None:
    """If a queue is blocked by storing too many rate limiters, set a timer for when the first one can be dropped."""
    if store.partitions.has_too_many_token_buckets(queue) and store.is_version_at_least(STATE_MACHINE_V3):
        store.record_timer_due_time(store.now_ms)
        store.invalidate_next_timer_cache()


def _count_unpartitioned_jobs(store: Store, queue: str) -> None:
    """Initialise the job counts of a queue's default partition, which holds the jobs submitted without a tenant."""
    ready, running = store.read(SUM_PARTITION_JOB_COUNTS_SQL, (queue,)).fetchone()
    change = store.partitions.mark_changed(queue, NO_PARTITION)
    assert change is not None
    change.ready = store.counts.count_jobs(queue, READY) - int(ready)
    change.running = store.counts.count_jobs(queue, RUNNING) - int(running)


# Idle partitions


def evict_idle_partitions(store: Store, queue: str, limit: int) -> None:
    """Delete up to `limit` rows of idle tenants with full token buckets. A round-robin queue keeps the latest."""
    cache = store.partitions
    settings = store.settings.get(queue)
    is_fair = settings is not None and settings.fair
    surplus = cache.idle_counts.get(queue, 0) - (MAX_IDLE_ROUND_ROBIN_PARTITIONS if is_fair else 0)
    if surplus <= 0:
        return
    rows = store.read(IDLE_PARTITIONS_SQL, (queue, store.now_ms, min(surplus, limit))).fetchall()
    if not rows:
        return
    store.write_rows("partition gone", [(queue, partition) for partition, _ in rows])
    cache.idle_counts[queue] -= len(rows)
    if settings is not None and is_fair:
        latest = max(served for _, served in rows)
        store.set_queue_settings(queue, replace(settings, forgotten=max(settings.forgotten, latest)))
