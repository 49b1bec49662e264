"""The little that is kept in memory of queues' partitions, and what a command has changed of them so far.

Which queues tell partitions apart, their exceptions, and how many idle partitions each remembers. All of
it is read from the tables when a node starts. Next: partitions.py, which settles what changed.
"""

import sqlite3
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Final

from glassraft.jobqueue.machine.dispatch.limits import PartitionException, PartitionLimits, QueueSettings
from glassraft.jobqueue.states import READY, RUNNING

WITHOUT: Final = ""
"""The partition of the jobs that have none: like the others, in queues that tell partitions apart."""

MAX_BUCKETS: Final = 200_000
"""Partitions without jobs whose buckets are not full. Where a queue has so many, nothing of it starts until one is."""

FIRST_TO_OPEN: Final = (
    "SELECT opens_ms FROM partitions INDEXED BY partitions_to_open"
    " WHERE opens_ms IS NOT NULL ORDER BY opens_ms, queue, partition LIMIT 1"
)
FIRST_FULL: Final = (
    "SELECT full_ms FROM partitions INDEXED BY partitions_idle"
    " WHERE queue = ? AND full_ms IS NOT NULL ORDER BY full_ms, partition LIMIT 1"
)


class Change:
    """What moved in one partition since it was settled last."""

    __slots__ = ("ready", "running", "served", "started")

    def __init__(self) -> None:
        self.ready = 0
        self.running = 0
        self.started = 0
        self.served = 0
        """The number of the last start; 0 where none started."""


class PartitionMarks:
    """Of all queues."""

    def __init__(self, connection: sqlite3.Connection, settings: Mapping[str, QueueSettings]) -> None:
        self._settings = settings
        self.exceptions: dict[str, dict[str, PartitionException]] = {}
        for queue, partition, *rest in connection.execute(
            "SELECT queue, partition, max_running, starts, per_ms, since FROM partition_limits"
            " ORDER BY queue, partition"
        ):
            self.exceptions.setdefault(queue, {})[partition] = PartitionException(*rest)
        self.told_apart = {queue for queue in settings if self.are_told_apart(queue)}
        """The queues that limit partitions or go round them: Take goes by partition there."""
        self.swept = {queue for queue, each in settings.items() if each.sweep_after is not None}
        """The queues whose limits of partitions have changed, and whose rows are not all looked at yet."""
        self.in_use = {
            row[0] for row in connection.execute("SELECT DISTINCT queue FROM partitions ORDER BY queue")
        }
        """The queues that have had rows of partitions since this node started, or still have."""
        self.idle: dict[str, int] = dict(
            connection.execute(
                "SELECT queue, count(*) FROM partitions WHERE full_ms IS NOT NULL GROUP BY queue ORDER BY queue"
            )
        )
        self.changes: dict[tuple[str, str], Change] = {}
        self.startable: dict[str, tuple[int, int]] = {}
        """Per queue the index of an entry, and how many jobs its partitions allowed to start after it."""

    def are_told_apart(self, queue: str) -> bool:
        """Whether the queue's settings say anything of partitions."""
        settings = self._settings.get(queue)
        if settings is None:
            return False
        return settings.fair or not settings.partition_limits.are_none or bool(self.exceptions.get(queue))

    def settings_changed(self, queue: str) -> None:
        """The queue has other settings, or none any more."""
        settings = self._settings.get(queue)
        (self.told_apart.add if self.are_told_apart(queue) else self.told_apart.discard)(queue)
        is_swept = settings is not None and settings.sweep_after is not None
        (self.swept.add if is_swept else self.swept.discard)(queue)

    def drop(self, queue: str) -> None:
        """The queue is there no more."""
        self.exceptions.pop(queue, None)
        self.idle.pop(queue, None)
        self.changes = {where: change for where, change in self.changes.items() if where[0] != queue}

    def stalled(self) -> Sequence[str]:
        """The queues that remember so many buckets that nothing may start until one is full."""
        return sorted(filter(self.is_stalled, self.told_apart))

    def is_stalled(self, queue: str) -> bool:
        """Whether this queue is one of them."""
        return self.idle.get(queue, 0) >= MAX_BUCKETS and queue in self.told_apart

    def next_ms(self, read: Callable[..., sqlite3.Cursor], now_ms: int) -> Iterator[int]:
        """The cluster times at which partitions are to be looked at: the first of each kind."""
        if not self.told_apart and not self.swept:
            return
        yield from (row[0] for row in read(FIRST_TO_OPEN))
        if self.swept:
            yield now_ms
        for queue in self.stalled():
            yield from (row[0] for row in read(FIRST_FULL, (queue,)))

    def limits_of(self, queue: str, partition: str) -> PartitionLimits:
        """What this partition may do."""
        settings = self._settings.get(queue)
        if settings is None:
            return PartitionLimits()
        exception = self.exceptions.get(queue, {}).get(partition)
        default = settings.partition_limits
        return default if exception is None else exception.limits(default)

    def change_of(self, queue: str, partition: str | None) -> Change | None:
        """Where to note what moves in a partition; None where nobody has to know it."""
        if partition is None:
            if queue not in self.told_apart:
                return None
            partition = WITHOUT
        change = self.changes.get((queue, partition))
        if change is None:
            change = self.changes[queue, partition] = Change()
        return change

    def moved(self, queue: str, partition: str | None, before: str, after: str) -> None:
        """A job of the partition went from one state to another, or changed in its state."""
        if partition is None and queue not in self.told_apart:
            return
        if before not in (READY, RUNNING) and after not in (READY, RUNNING):
            return
        change = self.change_of(queue, partition)
        assert change is not None
        change.ready += (after == READY) - (before == READY)
        change.running += (after == RUNNING) - (before == RUNNING)
