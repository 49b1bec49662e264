"""What can be read of queues: their settings, and one queue with its partitions. Part of reader.py."""

import sqlite3
from typing import Any, Final

from glassraft.jobqueue.machine.dispatch.limits import PartitionException
from glassraft.jobqueue.machine.dispatch.partition_settings import as_shown

PARTITIONS_LOOKED_AT: Final = 1_000

SETTINGS: Final = (
    "SELECT queue, paused, max_running, starts, per_ms, fair, partition_max_running, partition_starts,"
    " partition_per_ms FROM queues ORDER BY queue"
)
COUNTS: Final = "SELECT what, n FROM counts WHERE queue = ? ORDER BY what"
EXCEPTIONS: Final = (
    "SELECT partition, max_running, starts, per_ms, since FROM partition_limits"
    " WHERE queue = ? ORDER BY partition"
)
PARTITIONS: Final = (
    "SELECT partition, ready, running FROM partitions WHERE queue = ? AND partition >= ?"
    " ORDER BY partition LIMIT ?"
)


def settings(connection: sqlite3.Connection) -> dict[str, dict[str, Any]]:
    """Of the queues that have any: as SetQueue has them, those that apply."""
    found = {}
    for queue, paused, max_running, *rate, fair, of_each, starts, per_ms in connection.execute(SETTINGS):
        limits = {
            "max_running": max_running,
            "rate": None if rate[0] is None else rate,
            "partition_max_running": of_each,
            "partition_rate": None if starts is None else [starts, per_ms],
        }
        flags = {name: True for name, is_on in (("paused", paused), ("fair", fair)) if is_on}
        found[queue] = flags | {name: limit for name, limit in limits.items() if limit is not None}
    return found


def get_queue(connection: sqlite3.Connection, queue: str, start: str) -> dict[str, Any] | None:
    """{"queue", "jobs", "settings", "exceptions", "partitions", "next"}; None where there is none of this name.

    `jobs` are the counts that Stats has, `exceptions` partitions with limits of their own, `partitions` those that
    have jobs which are ready or run, by name from `start` on; `next` is the next page's `start`, "" at the end.
    """
    counts = dict(connection.execute(COUNTS, (queue,)))
    known = settings(connection)
    if not counts and queue not in known:
        return None
    rows = connection.execute(PARTITIONS, (queue, start, PARTITIONS_LOOKED_AT + 1)).fetchall()
    return {
        "queue": queue,
        "jobs": counts,
        "settings": known.get(queue, {}),
        "exceptions": {
            partition: as_shown(PartitionException(*limits))
            for partition, *limits in connection.execute(EXCEPTIONS, (queue,))
        },
        "partitions": [
            {"partition": partition, "ready": ready, "running": running}
            for partition, ready, running in rows[:PARTITIONS_LOOKED_AT]
            if ready or running
        ],
        "next": rows[-1][0] if len(rows) > PARTITIONS_LOOKED_AT else "",
    }
