"""In-memory state about queue partitions, and the changes that the current command has made to them.

The cache records which queues are partitioned, their overrides and their numbers of idle partitions. It is loaded
from the tables when a node starts. partitions.py writes the pending changes to the tables.
"""

import sqlite3
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Final

from glassraft.jobqueue.machine.dispatch.limits import PartitionLimits, PartitionOverride, QueueSettings
from glassraft.jobqueue.states import READY, RUNNING

NO_PARTITION: Final = ""
"""The partition name for jobs without a partition. A partitioned queue treats it like any other partition."""

MAX_IDLE_BUCKETS: Final = 200_000
"""Maximum number of idle partitions with non-full token buckets. A queue at this limit stalls until one fills."""

SELECT_NEXT_OPEN_TIME: Final = (
    "SELECT opens_ms FROM partitions INDEXED BY partitions_to_open"
    " WHERE opens_ms IS NOT NULL ORDER BY opens_ms, queue, partition LIMIT 1"
)
SELECT_NEXT_BUCKET_FULL_TIME: Final = (
    "SELECT full_ms FROM partitions INDEXED BY partitions_idle"
    " WHERE queue = ? AND full_ms IS NOT NULL ORDER BY full_ms, partition LIMIT 1"
)


class PartitionChange:
    """The changes to one queue partition since its row was last updated."""

    __slots__ = ("ready", "running", "served", "started")

    def __init__(self) -> None:
        self.ready = 0
        self.running = 0
        self.started = 0
        self.served = 0
        """The start number of the partition's latest claimed job, or 0 if no job started."""


class PartitionCache:
    def __init__(self, connection: sqlite3.Connection, settings: Mapping[str, QueueSettings]) -> None:
        self._settings = settings
        self.overrides: dict[str, dict[str, PartitionOverride]] = {}
        for queue, partition, *rest in connection.execute(
            "SELECT queue, partition, max_running, starts, per_ms, since FROM partition_limits"
            " ORDER BY queue, partition"
        ):
            self.overrides.setdefault(queue, {})[partition] = PartitionOverride(*rest)
        self.partitioned_queues = {queue for queue in settings if self.is_partitioned(queue)}
        """The queues that are fair or limit their partitions. A Take selects their jobs by partition."""
        self.sweeping_queues = {queue for queue, each in settings.items() if each.sweep_after is not None}
        """The queues whose partition limits have changed and whose partition rows are still being updated."""
        self.queues_with_rows = {
            row[0] for row in connection.execute("SELECT DISTINCT queue FROM partitions ORDER BY queue")
        }
        """The queues that have partition rows, or have had any since this node started."""
        self.idle_counts: dict[str, int] = dict(
            connection.execute(
                "SELECT queue, count(*) FROM partitions WHERE full_ms IS NOT NULL GROUP BY queue ORDER BY queue"
            )
        )
        self.changes: dict[tuple[str, str], PartitionChange] = {}
        self.startable_counts: dict[str, tuple[int, int]] = {}
        """For each queue, a log index and the number of jobs that its partitions allowed to start at that index."""

    def is_partitioned(self, queue: str) -> bool:
        """Return whether a queue is fair, has default partition limits or has partition overrides."""
        settings = self._settings.get(queue)
        if settings is None:
            return False
        return settings.fair or not settings.partition_limits.is_unlimited or bool(self.overrides.get(queue))

    def on_settings_changed(self, queue: str) -> None:
        settings = self._settings.get(queue)
        (self.partitioned_queues.add if self.is_partitioned(queue) else self.partitioned_queues.discard)(queue)
        is_sweeping = settings is not None and settings.sweep_after is not None
        (self.sweeping_queues.add if is_sweeping else self.sweeping_queues.discard)(queue)

    def drop_queue(self, queue: str) -> None:
        self.overrides.pop(queue, None)
        self.idle_counts.pop(queue, None)
        self.changes = {key: change for key, change in self.changes.items() if key[0] != queue}

    def stalled_queues(self) -> Sequence[str]:
        """Return the queues in which no job may start because they store too many token buckets."""
        return sorted(filter(self.is_stalled, self.partitioned_queues))

    def is_stalled(self, queue: str) -> bool:
        """Return whether no job of a queue may start because it stores too many token buckets."""
        return self.idle_counts.get(queue, 0) >= MAX_IDLE_BUCKETS and queue in self.partitioned_queues

    def next_due_times(self, read: Callable[..., sqlite3.Cursor], now_ms: int) -> Iterator[int]:
        """Yield the next cluster times at which a partition opens, a sweep continues or a stalled queue resumes."""
        if not self.partitioned_queues and not self.sweeping_queues:
            return
        yield from (row[0] for row in read(SELECT_NEXT_OPEN_TIME))
        if self.sweeping_queues:
            yield now_ms
        for queue in self.stalled_queues():
            yield from (row[0] for row in read(SELECT_NEXT_BUCKET_FULL_TIME, (queue,)))

    def effective_limits(self, queue: str, partition: str) -> PartitionLimits:
        settings = self._settings.get(queue)
        if settings is None:
            return PartitionLimits()
        override = self.overrides.get(queue, {}).get(partition)
        default = settings.partition_limits
        return default if override is None else override.effective_limits(default)

    def mark_changed(self, queue: str, partition: str | None) -> PartitionChange | None:
        """Mark a partition's row for updating and return its pending change, or None if it is not tracked."""
        if partition is None:
            if queue not in self.partitioned_queues:
                return None
            partition = NO_PARTITION
        change = self.changes.get((queue, partition))
        if change is None:
            change = self.changes[queue, partition] = PartitionChange()
        return change

    def record_transition(self, queue: str, partition: str | None, before: str, after: str) -> None:
        """Record that a job of a partition changed state, or was modified without changing state."""
        if partition is None and queue not in self.partitioned_queues:
            return
        if before not in (READY, RUNNING) and after not in (READY, RUNNING):
            return
        change = self.mark_changed(queue, partition)
        assert change is not None
        change.ready += (after == READY) - (before == READY)
        change.running += (after == RUNNING) - (before == RUNNING)
