"""In-memory state about queue partitions, and the changes that the current command has made to them.

The cache records which queues are partitioned, their overrides and their numbers of idle partitions. It is loaded
from the tables when a node starts. partitions.py writes the pending changes to the tables.
"""

import sqlite3
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Final

from glassraft.jobqueue.machine.dispatch.limits import PartitionException, PartitionLimits, QueueSettings
from glassraft.jobqueue.states import READY, RUNNING

WITHOUT: Final = ""
"""The partition name for jobs without a partition. A partitioned queue treats it like any other partition."""

MAX_BUCKETS: Final = 200_000
"""Maximum number of idle partitions with non-full token buckets. A queue at this limit stalls until one fills."""

FIRST_TO_OPEN: Final = (
    "SELECT opens_ms FROM partitions INDEXED BY partitions_to_open"
    " WHERE opens_ms IS NOT NULL ORDER BY opens_ms, queue, partition LIMIT 1"
)
FIRST_FULL: Final = (
    "SELECT full_ms FROM partitions INDEXED BY partitions_idle"
    " WHERE queue = ? AND full_ms IS NOT NULL ORDER BY full_ms, partition LIMIT 1"
)


class Change:
    """The changes to one queue partition since its row was last updated."""

    __slots__ = ("ready", "running", "served", "started")

    def __init__(self) -> None:
        self.ready = 0
        self.running = 0
        self.started = 0
        self.served = 0
        """The start number of the partition's latest claimed job, or 0 if no job started."""


class PartitionMarks:
    def __init__(self, connection: sqlite3.Connection, settings: Mapping[str, QueueSettings]) -> None:
        self._settings = settings
        self.exceptions: dict[str, dict[str, PartitionException]] = {}
        for queue, partition, *rest in connection.execute(
            "SELECT queue, partition, max_running, starts, per_ms, since FROM partition_limits"
            " ORDER BY queue, partition"
        ):
            self.exceptions.setdefault(queue, {})[partition] = PartitionException(*rest)
        self.told_apart = {queue for queue in settings if self.are_told_apart(queue)}
        """The queues that are fair or limit their partitions. A Take selects their jobs by partition."""
        self.swept = {queue for queue, each in settings.items() if each.sweep_after is not None}
        """The queues whose partition limits have changed and whose partition rows are still being updated."""
        self.in_use = {
            row[0] for row in connection.execute("SELECT DISTINCT queue FROM partitions ORDER BY queue")
        }
        """The queues that have partition rows, or have had any since this node started."""
        self.idle: dict[str, int] = dict(
            connection.execute(
                "SELECT queue, count(*) FROM partitions WHERE full_ms IS NOT NULL GROUP BY queue ORDER BY queue"
            )
        )
        self.changes: dict[tuple[str, str], Change] = {}
        self.startable: dict[str, tuple[int, int]] = {}
        """For each queue, a log index and the number of jobs that its partitions allowed to start at that index."""

    def are_told_apart(self, queue: str) -> bool:
        """Return whether a queue is fair, has default partition limits or has partition overrides."""
        settings = self._settings.get(queue)
        if settings is None:
            return False
        return settings.fair or not settings.partition_limits.are_none or bool(self.exceptions.get(queue))

    def settings_changed(self, queue: str) -> None:
        settings = self._settings.get(queue)
        (self.told_apart.add if self.are_told_apart(queue) else self.told_apart.discard)(queue)
        is_swept = settings is not None and settings.sweep_after is not None
        (self.swept.add if is_swept else self.swept.discard)(queue)

    def drop(self, queue: str) -> None:
        self.exceptions.pop(queue, None)
        self.idle.pop(queue, None)
        self.changes = {where: change for where, change in self.changes.items() if where[0] != queue}

    def stalled(self) -> Sequence[str]:
        """Return the queues in which no job may start because they store too many token buckets."""
        return sorted(filter(self.is_stalled, self.told_apart))

    def is_stalled(self, queue: str) -> bool:
        """Return whether no job of a queue may start because it stores too many token buckets."""
        return self.idle.get(queue, 0) >= MAX_BUCKETS and queue in self.told_apart

    def next_ms(self, read: Callable[..., sqlite3.Cursor], now_ms: int) -> Iterator[int]:
        """Yield the next cluster times at which a partition opens, a sweep continues or a stalled queue resumes."""
        if not self.told_apart and not self.swept:
            return
        yield from (row[0] for row in read(FIRST_TO_OPEN))
        if self.swept:
            yield now_ms
        for queue in self.stalled():
            yield from (row[0] for row in read(FIRST_FULL, (queue,)))

    def limits_of(self, queue: str, partition: str) -> PartitionLimits:
        settings = self._settings.get(queue)
        if settings is None:
            return PartitionLimits()
        exception = self.exceptions.get(queue, {}).get(partition)
        default = settings.partition_limits
        return default if exception is None else exception.limits(default)

    def change_of(self, queue: str, partition: str | None) -> Change | None:
        """Mark a partition's row for updating and return its pending change, or None if it is not tracked."""
        if partition is None:
            if queue not in self.told_apart:
                return None
            partition = WITHOUT
        change = self.changes.get((queue, partition))
        if change is None:
            change = self.changes[queue, partition] = Change()
        return change

    def moved(self, queue: str, partition: str | None, before: str, after: str) -> None:
        """Record that a job of a partition changed state, or was modified without changing state."""
        if partition is None and queue not in self.told_apart:
            return
        if before not in (READY, RUNNING) and after not in (READY, RUNNING):
            return
        change = self.change_of(queue, partition)
        assert change is not None
        change.ready += (after == READY) - (before == READY)
        change.running += (after == RUNNING) - (before == RUNNING)
