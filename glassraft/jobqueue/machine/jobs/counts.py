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
from glassraft.jobqueue.commands.cluster_settings import KEPT_AT_LEAST

TOTALS: Final = {
    "submitted": "submitted",
    "completed": "completed",
    "failed": "failed",
    "lease_expired": "failed",
    "timed_out": "failed",
}
"""The total that each event increments. Totals cover both the queue's lifetime and the last minute."""


ALL: Final = "SELECT queue, what, n, minute, recent, before FROM counts ORDER BY queue, what"
CHANGED: Final = "REPLACE INTO counts (queue, what, n, minute, recent, before) VALUES (?,?,?,?,?,?)"

_TOTALS: Final = frozenset(TOTALS.values())

LARGE: Final = KEPT_AT_LEAST
"""Counts of at least this size are tracked separately, so that the largest are found without a full scan."""


class Counts:
    """Job counts by (queue, state) and event totals by (queue, total name)."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        self._connection = connection
        self._counts: dict[tuple[str, str], int] = {}
        self._recent: dict[tuple[str, str], Recent] = {}
        for queue, what, n, *recent in connection.execute(ALL):
            self._counts[queue, what] = n
            if what in _TOTALS:
                self._recent[queue, what] = Recent(*recent)
        self.minute = 0
        """The minute of cluster time in which the current command is applied."""
        self._queues = Counter(queue for queue, _ in self._counts)  # non-zero counts per queue
        # An ordered set, so that the file's bytes do not depend on hash order.
        self._changed: dict[tuple[str, str], None] = {}
        self._large = {where for where, n in self._counts.items() if n >= LARGE}
        self._by_state = dict.fromkeys(states.STATES, 0)
        for (_, what), n in self._counts.items():
            if what in self._by_state:
                self._by_state[what] += n

    def moved(self, queue: str, event: str, before: str, after: str, jobs: int = 1) -> None:
        """Record that `jobs` jobs of a queue moved from the state `before` to the state `after`."""
        if before:
            self._by_state[before] -= jobs
            self._add((queue, before), -jobs)
        if after:
            self._by_state[after] += jobs
            self._add((queue, after), jobs)
        if event in TOTALS:
            where = (queue, TOTALS[event])
            self._add(where, jobs)
            recent = self._recent.get(where)
            if recent is None:
                recent = self._recent[where] = Recent()
            recent.add(jobs, self.minute)

    def _add(self, where: tuple[str, str], jobs: int) -> None:
        before = self._counts.get(where, 0)
        n = self._counts[where] = before + jobs
        self._changed[where] = None
        if not n or not before:
            self._tell_known(where[0], bool(n) - bool(before))
        if n >= LARGE:
            self._large.add(where)

    def _tell_known(self, queue: str, more: int) -> None:
        """Adjust the number of non-zero counts of a queue, and forget the queue when there are none."""
        self._queues[queue] += more
        if not self._queues[queue]:
            del self._queues[queue]

    @property
    def running(self) -> int:
        return self._by_state[states.RUNNING]

    def of(self, queue: str, state: str) -> int:
        return self._counts.get((queue, state), 0)

    def above(self, limits: Mapping[str, int]) -> list[tuple[str, str]]:
        """Return each (queue, state) whose count exceeds the state's limit. Limits must be at least `LARGE_COUNT`."""
        self._large = {where for where in self._large if self._counts.get(where, 0) >= LARGE}
        of = self._counts
        return [where for where in self._large if where[1] in limits and of[where] > limits[where[1]]]

    def drop(self, queue: str) -> None:
        for _, what in [where for where in self._counts if where[0] == queue]:
            self._counts[queue, what] = 0
            self._changed[queue, what] = None
            self._recent.pop((queue, what), None)
        self._queues.pop(queue, None)

    def unfinished(self, queue: str) -> int:
        of = self._counts.get
        return sum([of((queue, state), 0) for state in states.UNFINISHED])

    def knows(self, queue: str) -> bool:
        """Return whether the queue has been used, that is, whether it has any jobs or totals."""
        return queue in self._queues

    @property
    def queues(self) -> int:
        """The number of queues that have any jobs or totals."""
        return len(self._queues)

    def by_state(self) -> dict[str, int]:
        return dict(self._by_state)

    def flush(self) -> None:
        """Write the changed counts to their table. A count of zero has no row."""
        gone = [where for where in self._changed if not self._counts[where]]
        kept = [
            (*where, self._counts[where], *self._recent_of(where))
            for where in self._changed
            if self._counts[where]
        ]
        self._changed.clear()
        if kept:
            self._connection.executemany(CHANGED, kept)
        if gone:
            self._connection.executemany("DELETE FROM counts WHERE queue = ? AND what = ?", gone)
            for where in gone:
                del self._counts[where]

    def _recent_of(self, where: tuple[str, str]) -> tuple[int, int, int]:
        recent = self._recent.get(where)
        return (0, 0, 0) if recent is None else (recent.minute, recent.jobs, recent.before)


MINUTE_MS: Final = 60_000


@dataclass(slots=True)
class Recent:
    """Job counts for one minute of cluster time and for the previous minute, from which a rate is estimated."""

    minute: int = 0
    jobs: int = 0
    before: int = 0

    def add(self, jobs: int, minute: int) -> None:
        """Count `jobs` more jobs in `minute`, which must not be earlier than the last minute counted."""
        if minute != self.minute:
            self.before = self.jobs if minute == self.minute + 1 else 0
            self.minute, self.jobs = minute, 0
        self.jobs += jobs

    def a_second(self, now_ms: int) -> float:
        """Return the estimated number of jobs per second over the last minute."""
        minute, passed_ms = divmod(now_ms, MINUTE_MS)
        jobs, before = self.jobs, self.before
        if minute != self.minute:
            jobs, before = 0, jobs if minute == self.minute + 1 else 0
        return (jobs + before * (1 - passed_ms / MINUTE_MS)) * 1_000 / MINUTE_MS
