"""An estimate of the jobs that wait in workers' buffers, which are displayed as ready although they are leased.

The tables show that a prefetched job has started only when its lease is extended, about a second later. The leader
also knows how many slots each worker last reported as busy, and assumes that prefetched jobs fill them.
"""

import sqlite3
from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Any, Final, Literal

from glassraft.jobqueue import ids
from glassraft.jobqueue.machine.schema import PREFETCHED
from glassraft.jobqueue.states import READY, RUNNING

type BusySlots = Mapping[str, int]
"""The number of jobs that each worker is running, by its name."""

NO_BUSY_SLOTS: Final[BusySlots] = {}


def count_by(
    column: Literal["queue", "task", "batch"], connection: sqlite3.Connection, busy_slots: BusySlots
) -> Counter[Any]:
    """Return the number of buffered jobs per queue name, per task or per batch number."""
    rows = connection.execute(
        f"SELECT started & {PREFETCHED}, worker, {column}, count(*) FROM jobs INDEXED BY jobs_leased"
        " WHERE state = 'running' GROUP BY 1, 2, 3 ORDER BY 1, 2, 3"
    )
    unexplained_slots = Counter(busy_slots)
    buffered: Counter[Any] = Counter()
    for is_prefetched, worker, group, jobs in rows:
        in_slots = min(jobs, unexplained_slots[worker])
        unexplained_slots[worker] -= in_slots
        if is_prefetched and jobs > in_slots:
            buffered[group] += jobs - in_slots
    return buffered


def show_as_ready(counts: dict[str, int], buffered: int) -> None:
    """Move `buffered` jobs from running to ready in a table of counts by state."""
    counts[RUNNING] -= buffered
    counts[READY] = counts.get(READY, 0) + buffered


def correct_batches(connection: sqlite3.Connection, batches: Sequence[dict[str, Any]], busy_slots: BusySlots) -> None:
    """Count the buffered jobs of these batches as ready."""
    buffered = count_by("batch", connection, busy_slots)
    for batch in batches:
        if jobs := buffered[ids.parse_job_id(batch["id"])]:
            show_as_ready(batch["counts"], jobs)
