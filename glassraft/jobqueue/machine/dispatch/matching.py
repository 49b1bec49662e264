"""Which ready jobs are for a worker that has said what tasks it knows: the leader looks, and the Take names them.

Nearly all workers know whatever is in their queues and say nothing; their Takes get what is next, as ever. One
that was given a job of a task that it does not know says which it knows, and from then on its Takes are proposed
with the jobs that they are to get. So the log holds these few ids, and neither jobs nor submissions pay for it:
an index by task costs each submission something, and setting such jobs apart would move a million of them. Where
many are passed over, the leader remembers how far it looked, and goes on from there.
A job that no worker knows is handed out once, to be given back: so it is known since when. Then it lies ready for a
worker that knows it, and is handed out again when that has lasted so long that it is dead.
All of this is in memory, and follows from the tables. Next: queues.named_jobs, which takes what was found.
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
"""Rows that one look at a queue passes over, at most: about a millisecond's."""
WORTH_KEEPING: Final = 100
"""So many rows are passed over again each time, which costs less than to remember them."""
MOST_PLACES: Final = 256
"""Places that are remembered: one for each queue and kind of worker."""
MOST_NOTED: Final = 10_000
"""Jobs that became ready since somebody looked. After more, looking begins anew."""

Position = tuple[int, int]
"""Where a ready job is in its queue: less its priority, then its id."""

_SEEN: Final = "SELECT id, priority, task, partition, deadline_ms, unknown_since_ms FROM jobs INDEXED BY"
_INDEXES: Final = (
    f"{_SEEN} jobs_ready WHERE queue = ? AND state = 'ready' AND partition IS NULL",
    f"{_SEEN} jobs_ready_with WHERE queue = ? AND state = 'ready' AND partition IS NOT NULL",
)
"""Of the jobs without a partition, and of the others."""
BECAME_READY: Final = (
    "SELECT queue, priority, task, unknown_since_ms FROM jobs WHERE id = ? AND state = 'ready'"
)
NEVER: Final = float("inf")

Row = tuple[int, int, str, str | None, int | None, int | None]
"""Of a ready job: id, priority, task, partition, deadline_ms, unknown_since_ms."""


class Knows(NamedTuple):
    """What a worker has said, and what others of a queue may know."""

    tasks: frozenset[str]
    others: Callable[[str], frozenset[str] | None]
    """The tasks that the other workers of this queue know; None where one of them has not said."""


class _Wanted(NamedTuple):
    """Jobs of one queue: of these tasks, or of all but these."""

    queue: str
    tasks: frozenset[str]
    unknown_for_ms: int | None = None
    """Of all but these: after so long without a worker that knows its task, a job is dead. Else None."""

    def from_ms(self, task: str, unknown_since_ms: int | None) -> float:
        """From when on such a job is wanted (cluster time): mostly 0 or NEVER."""
        if (task in self.tasks) is not (self.unknown_for_ms is None):
            return NEVER
        if self.unknown_for_ms is None or unknown_since_ms is None:
            return 0
        return unknown_since_ms + self.unknown_for_ms


class _Place:
    """No wanted job is ready up to `after`, but for those that became ready since: `early`, in their order.

    From `until_ms` on (cluster time) that may be otherwise.
    """

    def __init__(self, after: Position) -> None:
        self.after = after
        self.early: list[Position] = []
        self.until_ms = NEVER


class Matching:
    """One node's. Only a leader asks; whatever node it is knows the same tables."""

    def __init__(self, store: Store) -> None:
        self._store = store
        self._places: dict[_Wanted, _Place] = {}
        self._noted: list[int] = []
        self._now_ms = 0
        self._is_cut = False  # the last look at a queue ended before its last ready job
        self.goes_on = False
        """Whether the last `find` found nothing so far, and is to be asked again soon."""

    def applied(self, transitions: Sequence[tuple[int, str, str]]) -> None:
        """Jobs moved: what became ready may be before a place that is remembered."""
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
        """Up to `count` jobs of these queues for this worker, in the order in which they are served.

        None of those `promised`, nor what the next `others` starts take, which are under way and take any. Where
        it knows none that is ready, it gets what nobody knows: to give it back, so that the job ends some time.
        `now_ms`: cluster time, which goes on without a command, too.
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
                break  # what is left of this queue comes before the next one's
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
        """Goes through the queue's ready jobs, from where all before are known not to be wanted."""
        place = self._place_of(wanted)
        is_fair = partition_selection.is_fair(self._store, wanted.queue)
        found: list[tuple[int, str]] = []
        passed: Position | None = None
        until_ms = NEVER
        looked_at = 0
        is_first = True  # behind the place no wanted job was met yet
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
        """From where to look on; None where that is the beginning."""
        place = self._places.get(wanted)
        if place is not None and place.until_ms <= self._now_ms:
            del self._places[wanted]
            return None
        return place

    def _remember(self, wanted: _Wanted, passed: Position, until_ms: float) -> bool:
        """False where another's place was forgotten for it: if all looked on at once, none would get to an end."""
        place = self._places.pop(wanted, None) or _Place(passed)
        is_full = len(self._places) >= MOST_PLACES
        if is_full:
            del self._places[next(iter(self._places))]  # the one that was used longest ago
        place.after = max(place.after, passed)
        self._holds_until(wanted, place, until_ms)
        self._places[wanted] = place
        return not is_full

    def _holds_until(self, wanted: _Wanted, place: _Place, until_ms: float) -> None:
        """A job before the place is wanted then. Whoever has a million of them looks anew a hundred times at most."""
        pace_ms = (wanted.unknown_for_ms or 0) / 100
        place.until_ms = min(place.until_ms, max(until_ms, self._now_ms + pace_ms))

    def _may_start(self, queue: str) -> Callable[[str | None], bool]:
        """Asked for one job after another: whether its partition allows that one, too."""
        store = self._store
        if queue not in store.partitions.told_apart:
            return lambda partition: True
        room = partitions.Room(store)
        return lambda partition: room.take(queue, partition or WITHOUT)

    # The rows of a queue

    def in_order(self, queue: str, tasks: frozenset[str] | None) -> Iterator[Row]:
        """Its ready jobs, the next first, but for those of which it is remembered that they are of none of these tasks.

        Partitions take no turns here.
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
        """Those that became ready before the place, less those that are so no more."""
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
                        place.early.remove(position)  # it was handed out, and is back
                elif position not in place.early:
                    insort(place.early, position)
