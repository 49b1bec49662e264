"""Job counts per queue and state, and recent throughput, maintained incrementally as jobs change state.

The counts are held in memory for waiting Take requests and for Submit's limits, and are written to their table
once per transaction. They follow from rows that the digest covers, so they are not part of the digest.

Rates are estimated from two counters: the current minute's, and the previous minute's weighted by its overlap
with the last 60 seconds. A rate therefore costs the same at any load.
"""

import sqlite3
from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

from glassraft.jobqueue import states
from glassraft.jobqueue.commands.cluster_settings import MIN_RETAINED_JOBS_LIMIT

COUNTER_NAME_BY_JOB_EVENT: Final = {
    "submitted": "submitted",
    "completed": "completed",
    "failed": "failed",
    "lease_expired": "failed",
    "timed_out": "failed",
}
"""The throughput counter that each job event increments, both for the queue's lifetime and for the last minute."""


ALL_JOB_COUNTS_SQL: Final = "SELECT queue, what, n, minute, recent, before FROM counts ORDER BY queue, what"
WRITE_JOB_COUNT_SQL: Final = "REPLACE INTO counts (queue, what, n, minute, recent, before) VALUES (?,?,?,?,?,?)"

_THROUGHPUT_COUNTER_NAMES: Final = frozenset(COUNTER_NAME_BY_JOB_EVENT.values())

LARGE_QUEUE_MIN_JOBS: Final = MIN_RETAINED_JOBS_LIMIT
"""Job count from which a queue is tracked as large, so that queues over a limit are found without a full scan."""


class JobCounts:
    """The number of jobs in each queue by state, and each queue's totals of submitted, completed and failed jobs."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        self._connection = connection
        self._counts: dict[tuple[str, str], int] = {}
        self._rate_counters: dict[tuple[str, str], JobRateCounter] = {}
        for queue, name, n, *recent in connection.execute(ALL_JOB_COUNTS_SQL):
            self._counts[queue, name] = n
            if name in _THROUGHPUT_COUNTER_NAMES:
                self._rate_counters[queue, name] = JobRateCounter(*recent)
        self.minute = 0
        """The minute of cluster time in which the current command is applied."""
        self._nonzero_per_queue = Counter(queue for queue, _ in self._counts)  # non-zero counts per queue
        # An ordered set, so that the file's bytes do not depend on hash order.
        self._changed: dict[tuple[str, str], None] = {}
        self._large_keys = {key for key, n in self._counts.items() if n >= LARGE_QUEUE_MIN_JOBS}
        self._by_state = dict.fromkeys(states.STATES, 0)
        for (_, name), n in self._counts.items():
            if name in self._by_state:
                self._by_state[name] += n

    def record_transition(self, queue: str, event: str, before: str, after: str, jobs: int = 1) -> None:
        if before:
            self._by_state[before] -= jobs
            self._add_to_counter((queue, before), -jobs)
        if after:
            self._by_state[after] += jobs
            self._add_to_counter((queue, after), jobs)
        if event in COUNTER_NAME_BY_JOB_EVENT:
            key = (queue, COUNTER_NAME_BY_JOB_EVENT[event])
            self._add_to_counter(key, jobs)
            recent = self._rate_counters.get(key)
            if recent is None:
                recent = self._rate_counters[key] = JobRateCounter()
            recent.add(jobs, self.minute)

    def _add_to_counter(self, key: tuple[str, str], jobs: int) -> None:
        before = self._counts.get(key, 0)
        n = self._counts[key] = before + jobs
        self._changed[key] = None
        if not n or not before:
            self._track_nonzero_counters(key[0], bool(n) - bool(before))
        if n >= LARGE_QUEUE_MIN_JOBS:
            self._large_keys.add(key)

    def _track_nonzero_counters(self, queue: str, delta: int) -> None:
        """Track how many of a queue's counters are non-zero, and forget the queue when all of them are zero."""
        self._nonzero_per_queue[queue] += delta
        if not self._nonzero_per_queue[queue]:
            del self._nonzero_per_queue[queue]

    @property
    def running_job_count(self) -> int:
        return self._by_state[states.RUNNING]

    @property
    def dead_job_count(self) -> int:
        return self._by_state[states.DEAD]

    def count_jobs(self, queue: str, state: str) -> int:
        return self._counts.get((queue, state), 0)

    def find_queues_over_job_limit(self, limits: Mapping[str, int]) -> list[tuple[str, str]]:
        """Return each (queue, job state) with more jobs than its limit. Limits are at least `LARGE_QUEUE_MIN_JOBS`."""
        self._large_keys = {key for key in self._large_keys if self._counts.get(key, 0) >= LARGE_QUEUE_MIN_JOBS}
        counts = self._counts
        return [key for key in self._large_keys if key[1] in limits and counts[key] > limits[key[1]]]

    def drop_queue(self, queue: str) -> None:
        for _, name in [key for key in self._counts if key[0] == queue]:
            self._counts[queue, name] = 0
            self._changed[queue, name] = None
            self._rate_counters.pop((queue, name), None)
        self._nonzero_per_queue.pop(queue, None)

    def count_unfinished(self, queue: str) -> int:
        get_count = self._counts.get
        return sum([get_count((queue, state), 0) for state in states.UNFINISHED_STATES])

    def has_queue_ever_had_jobs(self, queue: str) -> bool:
        """Return whether a queue has any jobs, or has had any since it was created."""
        return queue in self._nonzero_per_queue

    @property
    def number_of_queues(self) -> int:
        """The number of queues that have, or have had, any jobs."""
        return len(self._nonzero_per_queue)

    def by_state(self) -> dict[str, int]:
        return dict(self._by_state)

    def flush(self) -> None:
        """Write the changed counts to their table. A count of zero has no row."""
        zero_keys = [key for key in self._changed if not self._counts[key]]
        rows = [
            (*key, self._counts[key], *self._throughput_column_values(key))
            for key in self._changed
            if self._counts[key]
        ]
        self._changed.clear()
        if rows:
            self._connection.executemany(WRITE_JOB_COUNT_SQL, rows)
        if zero_keys:
            self._connection.executemany("DELETE FROM counts WHERE queue = ? AND what = ?", zero_keys)
            for key in zero_keys:
                del self._counts[key]

    def _throughput_column_values(self, key: tuple[str, str]) -> tuple[int, int, int]:
        recent = self._rate_counters.get(key)
        return (0, 0, 0) if recent is None else (recent.minute, recent.current_count, recent.previous_count)


MINUTE_MS: Final = 60_000


@dataclass(slots=True)
class JobRateCounter:
    """Job counts for one minute of cluster time and for the previous minute, from which a rate is estimated."""

    minute: int = 0
    current_count: int = 0
    previous_count: int = 0

    def add(self, jobs: int, minute: int) -> None:
        """Count `jobs` more jobs in `minute`, which must not be earlier than the last minute counted."""
        if minute != self.minute:
            self.previous_count = self.current_count if minute == self.minute + 1 else 0
            self.minute, self.current_count = minute, 0
        self.current_count += jobs

    def per_second(self, now_ms: int) -> float:
        """Return the estimated number of jobs per second over the last minute."""
        minute, elapsed_ms = divmod(now_ms, MINUTE_MS)
        jobs, before = self.current_count, self.previous_count
        if minute != self.minute:
            jobs, before = 0, jobs if minute == self.minute + 1 else 0
        return (jobs + before * (1 - elapsed_ms / MINUTE_MS)) * 1_000 / MINUTE_MS
