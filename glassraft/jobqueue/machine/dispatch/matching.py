"""The leader's search for ready jobs that suit a worker that supports only some tasks.

Most workers support every task in their queues, report nothing and receive the next jobs. A worker that receives
an unknown task reports the tasks it supports, and the leader then proposes its Takes with chosen job IDs. The log
holds only these few IDs, and other jobs pay nothing. An index by task would slow every submission, and setting
such jobs aside could move a million rows. If a scan skips many jobs, a cursor lets the next scan resume there.

A job that no worker supports is dispatched once and released, which records since when its task has been unknown.
It then stays ready for a suitable worker. After `unknown_task_for` it is dispatched again, and dies.

All state here is in memory and derived from the tables. `queues.select_chosen_jobs` applies the choice.
"""

import heapq
from bisect import insort
from collections.abc import Callable, Collection, Iterator, Sequence
from itertools import chain
from typing import Final, NamedTuple

from glassraft.jobqueue.machine.dispatch import partition_selection, partitions, queues
from glassraft.jobqueue.machine.dispatch.partition_cache import WITHOUT
from glassraft.jobqueue.machine.store import Store
from glassraft.jobqueue.states import READY

LOOKED_AT: Final = 1_000
"""Maximum number of rows that one scan of a queue reads, which takes about a millisecond."""
WORTH_KEEPING: Final = 100
"""Minimum number of scanned rows for which a cursor is saved. Rescanning fewer rows is cheaper."""
MOST_PLACES: Final = 256
"""Maximum number of saved scan cursors. There is one per queue and set of supported tasks."""
MOST_NOTED: Final = 10_000
"""Maximum number of newly ready jobs tracked between scans. Beyond this, all cursors are discarded."""

Position = tuple[int, int]
"""A ready job's position in its queue: (negated priority, job ID)."""

_SEEN: Final = "SELECT id, priority, task, partition, deadline_ms, unknown_since_ms FROM jobs INDEXED BY"
_INDEXES: Final = (
    f"{_SEEN} jobs_ready WHERE queue = ? AND state = 'ready' AND partition IS NULL",
    f"{_SEEN} jobs_ready_with WHERE queue = ? AND state = 'ready' AND partition IS NOT NULL",
)
"""The queries for ready jobs without a partition and for those with one."""
BECAME_READY: Final = (
    "SELECT queue, priority, task, unknown_since_ms FROM jobs WHERE id = ? AND state = 'ready'"
)
NEVER: Final = float("inf")

Row = tuple[int, int, str, str | None, int | None, int | None]
"""A ready job's (id, priority, task, partition, deadline_ms, unknown_since_ms)."""


class Knows(NamedTuple):
    """The tasks that one worker supports, and those that the other workers of a queue support."""

    tasks: frozenset[str]
    others: Callable[[str], frozenset[str] | None]
    """A function that returns the tasks of a queue's other workers, or None if one has not reported its tasks."""


class _Wanted(NamedTuple):
    """A filter for the jobs of one queue: those of `tasks` or, if `unknown_for_ms` is set, of all other tasks."""

    queue: str
    tasks: frozenset[str]
    unknown_for_ms: int | None = None
    """Milliseconds after which a job dies if no worker supports its task. Set only to search for such jobs."""

    def from_ms(self, task: str, unknown_since_ms: int | None) -> float:
        """Return the cluster time from which a job matches the filter: usually 0 (always) or `NEVER`."""
        if (task in self.tasks) is not (self.unknown_for_ms is None):
            return NEVER
        if self.unknown_for_ms is None or unknown_since_ms is None:
            return 0
        return unknown_since_ms + self.unknown_for_ms


class _Place:
    """A saved scan position. No matching job is ready up to `after`, except the newly ready ones in `early`.

    The cursor expires at the cluster time `until_ms`, when a skipped job may start to match.
    """

    def __init__(self, after: Position) -> None:
        self.after = after
        self.early: list[Position] = []
        self.until_ms = NEVER


class Matching:
    """One node's search for jobs by task. Only the leader uses it, but any node can, since the tables are equal."""

    def __init__(self, store: Store) -> None:
        self._store = store
        self._places: dict[_Wanted, _Place] = {}
        self._noted: list[int] = []
        self._now_ms = 0
        self._is_cut = False  # the last scan reached its row limit
        self.goes_on = False
        """Whether the last `find_jobs` call stopped early without a result, and should be repeated soon."""

    def applied(self, transitions: Sequence[tuple[int, str, str]]) -> None:
        """Record the jobs that became ready, because they may lie before a saved cursor."""
        if self._places:
            self._noted += [job for job, _, state in transitions if state == READY]
            if len(self._noted) > MOST_NOTED:
                self._places.clear()
                self._noted.clear()

    def find(
        self,
        names: Sequence[str],
        count: int,
        knows: Knows,
        promised: Collection[int],
        others: int,
        now_ms: int,
    ) -> list[int]:
        """Return the IDs of up to `count` jobs of these queues for a worker, in dispatch order.

        The result excludes the `reserved` jobs and the next `in_flight` jobs, which proposed Takes without a task
        filter will claim. If the worker supports no ready job, it gets jobs that no worker supports and releases
        them, so that they eventually die. `now_ms` is cluster time, which also advances between commands.
        """
        self.goes_on = False
        self._now_ms = now_ms
        self._sort_in()
        wanted = [_Wanted(name, knows.tasks) for name in names]
        found = self._find(wanted, count, promised, others)
        if found or self.goes_on:
            return found
        told = [(name, knows.others(name)) for name in names]
        for_ms = self._store.cluster.unknown_task_for_ms
        unknown = [_Wanted(name, knows.tasks | tasks, for_ms) for name, tasks in told if tasks is not None]
        return self._find(unknown, count, promised, others)

    def _find(
        self, wanted: Sequence[_Wanted], count: int, promised: Collection[int], others: int
    ) -> list[int]:
        found: list[int] = []
        for each in wanted:
            most = min(count - len(found), queues.may_be_taken(self._store, each.queue))
            if most > 0:
                found += self._find_in(each, most, promised, others)
            if self.goes_on or (found and self._is_cut):
                break  # the rest of this queue precedes the next queue
        return found

    def _find_in(self, wanted: _Wanted, count: int, promised: Collection[int], others: int) -> list[int]:
        store, now_ms = self._store, self._now_ms
        self._is_cut = False
        if wanted.queue not in store.partitions.told_apart:
            return self._look_on(wanted, count, promised, others)
        patience = partition_selection.ScanBudget(
            lambda job: wanted.from_ms(job.task, job.unknown_since_ms) <= now_ms and job.id not in promised,
            only_looks=True,
        )
        jobs = partition_selection.next_jobs(store, wanted.queue, count, 0, patience)
        if jobs or patience.left > 0:
            return [job.id for job in jobs]
        return self._look_on(wanted, count, promised, others)

    def _look_on(self, wanted: _Wanted, count: int, promised: Collection[int], others: int) -> list[int]:
        """Scan a queue's ready jobs for matches, starting at the saved cursor if there is one."""
        place = self._place_of(wanted)
        is_fair = partition_selection.is_fair(self._store, wanted.queue)
        found: list[tuple[int, str]] = []
        passed: Position | None = None
        until_ms = NEVER
        looked_at = 0
        is_first = True  # no match has been found after the cursor yet
        may_start = self._may_start(wanted.queue)
        for job, priority, task, partition, deadline_ms, unknown_ms in self._rows(wanted.queue, place):
            is_early = place is not None and (-priority, job) <= place.after
            looked_at += not is_early
            from_ms = wanted.from_ms(task, unknown_ms)
            if from_ms > self._now_ms:
                passed = (-priority, job) if is_first else passed
                until_ms = min(until_ms, from_ms)
            else:
                is_first &= is_early
                is_late = self._store.rules.deadline_has_passed(deadline_ms, self._store.now_ms)
                is_left = place is not None or looked_at > others
                if is_left and not is_late and job not in promised and may_start(partition):
                    found.append((job, partition or WITHOUT))
            if (len(found) == count and not is_fair) or looked_at == LOOKED_AT:
                break
        self._is_cut = looked_at == LOOKED_AT
        if passed is not None and (looked_at >= WORTH_KEEPING or place is not None):
            is_kept = self._remember(wanted, passed, until_ms)
            self.goes_on = is_first and self._is_cut and is_kept and not found
        return partition_selection.in_turn(self._store, wanted.queue, found)[:count]

    def _place_of(self, wanted: _Wanted) -> _Place | None:
        """Return the filter's unexpired cursor, or None if the scan must start at the head of the queue."""
        place = self._places.get(wanted)
        if place is not None and place.until_ms <= self._now_ms:
            del self._places[wanted]
            return None
        return place

    def _remember(self, wanted: _Wanted, passed: Position, until_ms: float) -> bool:
        """Save a cursor. Return False if that evicted another, since scans that evict each other would never end."""
        place = self._places.pop(wanted, None) or _Place(passed)
        is_full = len(self._places) >= MOST_PLACES
        if is_full:
            del self._places[next(iter(self._places))]  # the least recently used
        place.after = max(place.after, passed)
        self._holds_until(wanted, place, until_ms)
        self._places[wanted] = place
        return not is_full

    def _holds_until(self, wanted: _Wanted, place: _Place, until_ms: float) -> None:
        """Make a cursor expire when a skipped job starts to match, but at most 100 times per `unknown_for_ms`."""
        pace_ms = (wanted.unknown_for_ms or 0) / 100
        place.until_ms = min(place.until_ms, max(until_ms, self._now_ms + pace_ms))

    def _may_start(self, queue: str) -> Callable[[str | None], bool]:
        """Return a predicate that tests, for one job after another, whether its partition allows another start."""
        store = self._store
        if queue not in store.partitions.told_apart:
            return lambda partition: True
        room = partitions.Room(store)
        return lambda partition: room.take(queue, partition or WITHOUT)

    # Reading a queue's rows

    def in_order(self, queue: str, tasks: frozenset[str] | None) -> Iterator[Row]:
        """Yield a queue's ready jobs by priority and ID, omitting those that a cursor shows to be outside `tasks`.

        The round-robin order of a fair queue is ignored.
        """
        place = None if tasks is None else self._places.get(_Wanted(queue, tasks))
        if place is not None:
            self._sort_in()
        return self._rows(queue, place)

    def _rows(self, queue: str, place: _Place | None) -> Iterator[Row]:
        of_all = _INDEXES if queue in self._store.partitions.in_use else _INDEXES[:1]
        after = None if place is None else place.after
        walks = [self._walk(index, queue, after) for index in of_all]
        rows = walks[0] if len(walks) == 1 else heapq.merge(*walks, key=lambda row: (-row[1], row[0]))
        return rows if place is None else chain(self._early(queue, place), rows)

    def _walk(self, index: str, queue: str, after: Position | None) -> Iterator[Row]:
        read = self._store.read
        if after is None:
            yield from read(f"{index} ORDER BY priority DESC, id", (queue,))
            return
        priority, job = -after[0], after[1]
        yield from read(f"{index} AND priority = ? AND id > ? ORDER BY id", (queue, priority, job))
        yield from read(f"{index} AND priority < ? ORDER BY priority DESC, id", (queue, priority))

    def _early(self, queue: str, place: _Place) -> Iterator[Row]:
        """Yield the jobs that became ready before the cursor, and forget those that have changed since."""
        for position in list(place.early):
            job = self._store.job(position[1])
            if job is None or (job.state, job.queue, -job.priority) != (READY, queue, position[0]):
                place.early.remove(position)
            else:
                yield job.id, job.priority, job.task, job.partition, job.deadline_ms, job.unknown_since_ms

    def _sort_in(self) -> None:
        noted, self._noted = self._noted, []
        for job in noted:
            row = self._store.read(BECAME_READY, (job,)).fetchone()
            if row is None:
                continue
            queue, priority, task, unknown_ms = row
            position = (-priority, job)
            for wanted, place in self._places.items():
                if wanted.queue != queue or position > place.after:
                    continue
                from_ms = wanted.from_ms(task, unknown_ms)
                if from_ms == NEVER:
                    continue
                if from_ms > self._now_ms:
                    self._holds_until(wanted, place, from_ms)
                    if position in place.early:
                        place.early.remove(position)  # it was dispatched and released
                elif position not in place.early:
                    insort(place.early, position)
