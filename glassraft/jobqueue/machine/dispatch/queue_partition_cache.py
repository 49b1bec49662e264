"""An in-memory cache about queue partitions (tenants), with the changes that are not yet written to their table.

The cache records which queues are partitioned, their overrides and their numbers of idle partitions. It is loaded
from the tables when a node starts. queue_partitions.py writes the pending changes to the tables.
"""

import sqlite3
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Final

from glassraft.jobqueue.machine.dispatch.queue_limits import QueuePartitionLimits, QueueSettings, TenantLimitOverride
from glassraft.jobqueue.states import READY, RUNNING

NO_PARTITION: Final = ""
"""The name of the default queue partition (tenant), which holds the jobs that were submitted without one."""

MAX_IDLE_TOKEN_BUCKETS: Final = 200_000
"""Maximum number of idle tenants whose rate limiters a queue stores. At this limit, no job starts until one refills."""

NEXT_RATE_LIMITED_START_SQL: Final = (
    "SELECT opens_ms FROM partitions INDEXED BY partitions_to_open"
    " WHERE opens_ms IS NOT NULL ORDER BY opens_ms, queue, partition LIMIT 1"
)
NEXT_TOKEN_BUCKET_REFILL_SQL: Final = (
    "SELECT full_ms FROM partitions INDEXED BY partitions_idle"
    " WHERE queue = ? AND full_ms IS NOT NULL ORDER BY full_ms, partition LIMIT 1"
)


class PartitionJobCountChange:
    """The changes to the job counts of one queue partition (tenant) since its row was last written."""

    __slots__ = ("ready", "refunded", "refunded_turn", "running", "served", "started")

    def __init__(self) -> None:
        self.ready = 0
        self.running = 0
        self.started = 0
        self.refunded = 0
        """The thousandths of a token that return to the partition's rate limit."""
        self.refunded_turn = 0
        """The partition's position, from 1, among those that return to the front of the round-robin, or 0."""
        self.served = 0
        """The round-robin timestamp of the partition's most recently started job, or 0 if no job started."""


class QueuePartitionCache:
    def __init__(self, connection: sqlite3.Connection, settings: Mapping[str, QueueSettings]) -> None:
        self._settings = settings
        self.overrides: dict[str, dict[str, TenantLimitOverride]] = {}
        for queue, partition, *rest in connection.execute(
            "SELECT queue, partition, max_running, starts, per_ms, since FROM partition_limits"
            " ORDER BY queue, partition"
        ):
            self.overrides.setdefault(queue, {})[partition] = TenantLimitOverride(*rest)
        self.partitioned_queues = {queue for queue in settings if self.is_partitioned(queue)}
        """The queues that serve their partitions (tenants) round-robin or limit them, and so pick jobs by partition."""
        self.queues_applying_new_limits = {queue for queue, each in settings.items() if each.sweep_after is not None}
        """The queues whose per-tenant limits have changed, and whose partition rows are still being updated."""
        self.queues_with_partition_rows = {
            row[0] for row in connection.execute("SELECT DISTINCT queue FROM partitions ORDER BY queue")
        }
        """The queues that have rows in the `partitions` table, or have had any since this node started."""
        self.idle_counts: dict[str, int] = dict(
            connection.execute(
                "SELECT queue, count(*) FROM partitions WHERE full_ms IS NOT NULL GROUP BY queue ORDER BY queue"
            )
        )
        self.changes: dict[tuple[str, str], PartitionJobCountChange] = {}
        self.startable_job_counts: dict[str, tuple[int, int]] = {}
        """For each queue, the cached number of jobs that its per-tenant limits allow to start, with its log index."""

    def is_partitioned(self, queue: str) -> bool:
        """Return whether a queue serves its partitions (tenants) round-robin or has any limits for them."""
        settings = self._settings.get(queue)
        if settings is None:
            return False
        return settings.fair or not settings.per_tenant_limits.is_unlimited or bool(self.overrides.get(queue))

    def on_settings_changed(self, queue: str) -> None:
        settings = self._settings.get(queue)
        (self.partitioned_queues.add if self.is_partitioned(queue) else self.partitioned_queues.discard)(queue)
        is_sweeping = settings is not None and settings.sweep_after is not None
        (self.queues_applying_new_limits.add if is_sweeping else self.queues_applying_new_limits.discard)(queue)

    def drop_queue(self, queue: str) -> None:
        self.overrides.pop(queue, None)
        self.idle_counts.pop(queue, None)
        self.changes = {key: change for key, change in self.changes.items() if key[0] != queue}

    def queues_with_too_many_token_buckets(self) -> Sequence[str]:
        """Return the queues that start no jobs because they store the rate limiters of too many idle tenants."""
        return sorted(filter(self.has_too_many_token_buckets, self.partitioned_queues))

    def has_too_many_token_buckets(self, queue: str) -> bool:
        """Return whether a queue starts no jobs because it stores the rate limiters of too many idle tenants."""
        return self.idle_counts.get(queue, 0) >= MAX_IDLE_TOKEN_BUCKETS and queue in self.partitioned_queues

    def next_timer_times_ms(self, read: Callable[..., sqlite3.Cursor], now_ms: int) -> Iterator[int]:
        """Yield when queue partitions (tenants) next need work: a rate limit refills or new limits are applied."""
        if not self.partitioned_queues and not self.queues_applying_new_limits:
            return
        yield from (row[0] for row in read(NEXT_RATE_LIMITED_START_SQL))
        if self.queues_applying_new_limits:
            yield now_ms
        for queue in self.queues_with_too_many_token_buckets():
            yield from (row[0] for row in read(NEXT_TOKEN_BUCKET_REFILL_SQL, (queue,)))

    def effective_limits(self, queue: str, partition: str) -> QueuePartitionLimits:
        settings = self._settings.get(queue)
        if settings is None:
            return QueuePartitionLimits()
        override = self.overrides.get(queue, {}).get(partition)
        default = settings.per_tenant_limits
        return default if override is None else override.effective_limits(default)

    def mark_changed(self, queue: str, partition: str | None) -> PartitionJobCountChange | None:
        """Mark a queue partition's row for updating and return its pending change, or None if it needs no row."""
        if partition is None:
            if queue not in self.partitioned_queues:
                return None
            partition = NO_PARTITION
        change = self.changes.get((queue, partition))
        if change is None:
            change = self.changes[queue, partition] = PartitionJobCountChange()
        return change

    def record_job_transition(self, queue: str, partition: str | None, before: str, after: str) -> None:
        if partition is None and queue not in self.partitioned_queues:
            return
        if before not in (READY, RUNNING) and after not in (READY, RUNNING):
            return
        change = self.mark_changed(queue, partition)
        assert change is not None
        change.ready += (after == READY) - (before == READY)
        change.running += (after == RUNNING) - (before == RUNNING)
