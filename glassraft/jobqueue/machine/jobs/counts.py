"""How many jobs are in which state, queue by queue: kept as jobs move, so that nothing is ever counted.

In memory they serve Take's waiters and Submit's bounds at once; they reach their table once a
transaction. They follow from the rows in the digest, so they are not in it themselves.

How many jobs a second came in, were done and failed over the last minute: from two counts, never a list. Pure.

A minute's count is kept beside the one of the minute before, which counts for as much of it as the last 60 s
still hold. So a rate costs the same at any load. Next: counts.py, which keeps them for each queue.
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
"""Events that are also counted over a queue's whole life and over the last minute, and the total's name."""


ALL: Final = "SELECT queue, what, n, minute, recent, before FROM counts ORDER BY queue, what"
CHANGED: Final = "REPLACE INTO counts (queue, what, n, minute, recent, before) VALUES (?,?,?,?,?,?)"

_TOTALS: Final = frozenset(TOTALS.values())

LARGE: Final = KEPT_AT_LEAST
"""Counts from here on are kept apart, so that the largest are found without a look at all."""


class Counts:
    """Counts by (queue, state) and totals by (queue, event)."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        self._connection = connection
        self._counts: dict[tuple[str, str], int] = {}
        self._recent: dict[tuple[str, str], Recent] = {}
        for queue, what, n, *recent in connection.execute(ALL):
            self._counts[queue, what] = n
            if what in _TOTALS:
                self._recent[queue, what] = Recent(*recent)
        self.minute = 0
        """Of cluster time, as of the command that is being applied."""
        self._queues = Counter(queue for queue, _ in self._counts)  # of each, how many counts are not zero
        self._changed: dict[tuple[str, str], None] = {}  # in order: a file's bytes depend on no hash
        self._large = {where for where, n in self._counts.items() if n >= LARGE}
        self._by_state = dict.fromkeys(states.STATES, 0)
        for (_, what), n in self._counts.items():
            if what in self._by_state:
                self._by_state[what] += n

    def moved(self, queue: str, event: str, before: str, after: str, jobs: int = 1) -> None:
        """`jobs` jobs of `queue` went from one state to another."""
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
        """One of the queue's counts is not zero any longer, or is again."""
        self._queues[queue] += more
        if not self._queues[queue]:
            del self._queues[queue]

    @property
    def running(self) -> int:
        """The number of leased jobs over all queues."""
        return self._by_state[states.RUNNING]

    def of(self, queue: str, state: str) -> int:
        """The number of jobs of `queue` in `state`."""
        return self._counts.get((queue, state), 0)

    def above(self, limits: Mapping[str, int]) -> list[tuple[str, str]]:
        """The (queue, state) of which there are more jobs than the state's limit, which is LARGE or more."""
        self._large = {where for where in self._large if self._counts.get(where, 0) >= LARGE}
        of = self._counts
        return [where for where in self._large if where[1] in limits and of[where] > limits[where[1]]]

    def drop(self, queue: str) -> None:
        """A queue without jobs is there no more."""
        for _, what in [where for where in self._counts if where[0] == queue]:
            self._counts[queue, what] = 0
            self._changed[queue, what] = None
            self._recent.pop((queue, what), None)
        self._queues.pop(queue, None)

    def unfinished(self, queue: str) -> int:
        """The number of jobs of `queue` that are not finished."""
        of = self._counts.get
        return sum([of((queue, state), 0) for state in states.UNFINISHED])

    def knows(self, queue: str) -> bool:
        """Whether the queue was ever used: a job or a total of it is counted."""
        return queue in self._queues

    @property
    def queues(self) -> int:
        """The number of queues that were ever used."""
        return len(self._queues)

    def by_state(self) -> dict[str, int]:
        """Each state with its number of jobs over all queues."""
        return dict(self._by_state)

    def flush(self) -> None:
        """Writes what changed since the last time. A count of zero has no row."""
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
    """What was counted in one minute of cluster time, and in the one before."""

    minute: int = 0
    jobs: int = 0
    before: int = 0

    def add(self, jobs: int, minute: int) -> None:
        """So many more jobs, in a minute that is not earlier."""
        if minute != self.minute:
            self.before = self.jobs if minute == self.minute + 1 else 0
            self.minute, self.jobs = minute, 0
        self.jobs += jobs

    def a_second(self, now_ms: int) -> float:
        """Jobs a second over the last minute."""
        minute, passed_ms = divmod(now_ms, MINUTE_MS)
        jobs, before = self.jobs, self.before
        if minute != self.minute:
            jobs, before = 0, jobs if minute == self.minute + 1 else 0
        return (jobs + before * (1 - passed_ms / MINUTE_MS)) * 1_000 / MINUTE_MS
