"""The leader's search for ready jobs that a worker can run, for workers that implement only some tasks.

Most workers support every task in their queues, report nothing and receive the next jobs. A worker that receives an
unknown task reports the tasks it supports, and the leader then proposes its Takes with chosen job IDs. The log
holds only these few IDs, and other jobs pay nothing. An index by task would slow every submission, and setting such
jobs aside could move a million rows. If a scan skips many jobs, a cursor lets the next scan resume there.

A job that no worker supports is dispatched once and released, which records since when its task has been unknown.
It then stays ready for a suitable worker. After `unknown_task_for` it is dispatched again, and dies.

All state here is in memory and derived from the tables. `queues.revalidate_jobs_chosen_by_leader` applies the choice.
"""

import heapq
import math
from bisect import insort
from collections.abc import Callable, Collection, Iterator, Sequence
from itertools import chain
from typing import Final, NamedTuple

from glassraft.jobqueue.machine.dispatch import queue_partition_selection, queue_partitions, queues
from glassraft.jobqueue.machine.dispatch.queue_partition_cache import NO_PARTITION
from glassraft.jobqueue.machine.store import Store
from glassraft.jobqueue.states import READY

MAX_ROWS_PER_TASK_SCAN: Final = 1_000
"""Maximum number of rows that one scan of a queue reads, which takes about a millisecond."""
MIN_ROWS_SCANNED_TO_SAVE_CURSOR: Final = 100
"""Minimum number of rows that a scan must read for its position to be saved. Rescanning fewer is cheaper."""
MAX_CACHED_READY_JOB_CURSORS: Final = 256
"""Maximum number of saved positions from which scans resume. There is one per queue and set of worker tasks."""
MAX_TRACKED_NEWLY_READY_JOBS: Final = 10_000
"""Maximum number of jobs tracked as having become ready between scans. Beyond this, all scans start over."""

JobPositionInQueue = tuple[int, int]
"""A ready job's position in its queue: (negated priority, job ID)."""

_READY_JOBS_SQL_PREFIX: Final = (
    "SELECT id, priority, task, partition, deadline_ms, unknown_since_ms FROM jobs INDEXED BY"
)
_READY_JOB_QUERIES: Final = (
    f"{_READY_JOBS_SQL_PREFIX} jobs_ready WHERE queue = ? AND state = 'ready' AND partition IS NULL",
    f"{_READY_JOBS_SQL_PREFIX} jobs_ready_with WHERE queue = ? AND state = 'ready' AND partition IS NOT NULL",
)
READY_JOB_BY_ID_SQL: Final = "SELECT queue, priority, task, unknown_since_ms FROM jobs WHERE id = ? AND state = 'ready'"

ReadyJobRow = tuple[int, int, str, str | None, int | None, int | None]
"""A ready job's (id, priority, task, partition, deadline_ms, unknown_since_ms)."""


class SupportedTasks(NamedTuple):
    """The tasks that one worker supports, and those that the other workers of a queue support."""

    tasks: frozenset[str]
    other_workers_tasks: Callable[[str], frozenset[str] | None]
    """A function that returns the tasks of a queue's other workers, or None if one has not reported its tasks."""


class _TaskFilter(NamedTuple):
    """A filter for a queue's jobs of the given `tasks`, or for those of all other tasks if `unknown_for_ms` is set."""

    queue: str
    tasks: frozenset[str]
    unknown_for_ms: int | None = None
    """Time after which a job fails for good if no worker supports its task. If set, the filter finds such jobs."""

    def job_eligible_from_ms(self, task: str, unknown_since_ms: int | None) -> float:
        """Return the cluster time from which a job passes the filter: usually 0 (always) or `math.inf` (never)."""
        if (task in self.tasks) is not (self.unknown_for_ms is None):
            return math.inf
        if self.unknown_for_ms is None or unknown_since_ms is None:
            return 0
        return unknown_since_ms + self.unknown_for_ms


class _ReadyJobScanCursor:
    """The position `after` at which a scan of ready jobs resumes. Earlier matches are all listed in `newly_ready`.

    The cursor expires at the cluster time `until_ms`, when a skipped job may start to match.
    """

    def __init__(self, after: JobPositionInQueue) -> None:
        self.after = after
        self.newly_ready: list[JobPositionInQueue] = []
        self.until_ms = math.inf


class ClaimableJobFinder:
    """The search for ready jobs whose tasks a worker supports. Every node has one, but only the leader uses it."""

    def __init__(self, store: Store) -> None:
        self._store = store
        self._cursors: dict[_TaskFilter, _ReadyJobScanCursor] = {}
        self._newly_ready: list[int] = []
        self._now_ms = 0
        self._was_scan_truncated = False  # the last scan reached its row limit
        self.is_search_incomplete = False
        """Whether the last `find_jobs` call stopped early without a result, and should be repeated soon."""

    def record_job_transitions(self, transitions: Sequence[tuple[int, str, str]]) -> None:
        """Record the jobs that became ready.

        A scan that resumes at a saved position would otherwise miss them.
        """
        if self._cursors:
            self._newly_ready += [job for job, _, state in transitions if state == READY]
            if len(self._newly_ready) > MAX_TRACKED_NEWLY_READY_JOBS:
                self._cursors.clear()
                self._newly_ready.clear()

    def find_jobs(
        self,
        queue_names: Sequence[str],
        count: int,
        supported: SupportedTasks,
        reserved: Collection[int],
        in_flight: int,
        now_ms: int,
    ) -> list[int]:
        """Return the IDs of up to `count` jobs of these queues for a worker, in dispatch order.

        The result excludes the `reserved` jobs and the next `in_flight` jobs, which proposed Takes without a task
        filter will claim. If the worker supports no ready job, it gets jobs that no worker supports and releases
        them, so that they eventually die. `now_ms` is cluster time, which also advances between commands.
        """
        self.is_search_incomplete = False
        self._now_ms = now_ms
        self._add_ready_jobs_to_scan_cursors()
        filters = [_TaskFilter(name, supported.tasks) for name in queue_names]
        found = self._find_in_queues(filters, count, reserved, in_flight)
        if found or self.is_search_incomplete:
            return found
        other_tasks = [(name, supported.other_workers_tasks(name)) for name in queue_names]
        for_ms = self._store.cluster.unknown_task_for_ms
        unknown = [
            _TaskFilter(name, supported.tasks | tasks, for_ms) for name, tasks in other_tasks if tasks is not None
        ]
        return self._find_in_queues(unknown, count, reserved, in_flight)

    def _find_in_queues(
        self, filters: Sequence[_TaskFilter], count: int, reserved: Collection[int], in_flight: int
    ) -> list[int]:
        found: list[int] = []
        for task_filter in filters:
            limit = min(count - len(found), queues.count_jobs_within_queue_limits(self._store, task_filter.queue))
            if limit > 0:
                found += self._find_in_queue(task_filter, limit, reserved, in_flight)
            if self.is_search_incomplete or (found and self._was_scan_truncated):
                break  # the rest of this queue precedes the next queue
        return found

    def _find_in_queue(
        self, task_filter: _TaskFilter, count: int, reserved: Collection[int], in_flight: int
    ) -> list[int]:
        store, now_ms = self._store, self._now_ms
        self._was_scan_truncated = False
        if task_filter.queue not in store.partitions.partitioned_queues:
            return self._scan_from_cursor(task_filter, count, reserved, in_flight)
        budget = queue_partition_selection.JobSearchBudget(
            lambda job: (
                task_filter.job_eligible_from_ms(job.task, job.unknown_since_ms) <= now_ms and job.id not in reserved
            ),
            read_only=True,
        )
        jobs = queue_partition_selection.next_jobs_to_claim(store, task_filter.queue, count, 0, budget)
        if jobs or budget.remaining > 0:
            return [job.id for job in jobs]
        return self._scan_from_cursor(task_filter, count, reserved, in_flight)

    def _scan_from_cursor(
        self, task_filter: _TaskFilter, count: int, reserved: Collection[int], in_flight: int
    ) -> list[int]:
        """Scan a queue for ready jobs that match a task filter, resuming at a saved position if there is one."""
        cursor = self._get_scan_cursor(task_filter)
        is_fair = queue_partition_selection.is_round_robin_queue(self._store, task_filter.queue)
        found: list[tuple[int, str]] = []
        last_skipped: JobPositionInQueue | None = None
        until_ms = math.inf
        scanned = 0
        no_match_yet = True  # no match has been found after the cursor yet
        may_start = self._make_tenant_limit_check(task_filter.queue)
        for job, priority, task, partition, deadline_ms, unknown_ms in self._iter_ready_job_rows(
            task_filter.queue, cursor
        ):
            is_before_cursor = cursor is not None and (-priority, job) <= cursor.after
            scanned += not is_before_cursor
            from_ms = task_filter.job_eligible_from_ms(task, unknown_ms)
            if from_ms > self._now_ms:
                last_skipped = (-priority, job) if no_match_yet else last_skipped
                until_ms = min(until_ms, from_ms)
            else:
                no_match_yet &= is_before_cursor
                is_late = self._store.rules.deadline_has_passed(deadline_ms, self._store.now_ms)
                is_available = cursor is not None or scanned > in_flight
                if is_available and not is_late and job not in reserved and may_start(partition):
                    found.append((job, partition or NO_PARTITION))
            if (len(found) == count and not is_fair) or scanned == MAX_ROWS_PER_TASK_SCAN:
                break
        self._was_scan_truncated = scanned == MAX_ROWS_PER_TASK_SCAN
        if last_skipped is not None and (scanned >= MIN_ROWS_SCANNED_TO_SAVE_CURSOR or cursor is not None):
            was_saved = self._save_scan_cursor(task_filter, last_skipped, until_ms)
            self.is_search_incomplete = no_match_yet and self._was_scan_truncated and was_saved and not found
        return queue_partition_selection.interleave_if_round_robin(self._store, task_filter.queue, found)[:count]

    def _get_scan_cursor(self, task_filter: _TaskFilter) -> _ReadyJobScanCursor | None:
        """Return the saved scan position for a task filter, or None if the scan must start at the head of the queue."""
        cursor = self._cursors.get(task_filter)
        if cursor is not None and cursor.until_ms <= self._now_ms:
            del self._cursors[task_filter]
            return None
        return cursor

    def _save_scan_cursor(self, task_filter: _TaskFilter, last_skipped: JobPositionInQueue, until_ms: float) -> bool:
        """Save a scan's position. Return False if that evicted another, since scans that evict each other never end."""
        cursor = self._cursors.pop(task_filter, None) or _ReadyJobScanCursor(last_skipped)
        is_full = len(self._cursors) >= MAX_CACHED_READY_JOB_CURSORS
        if is_full:
            del self._cursors[next(iter(self._cursors))]  # the least recently used
        cursor.after = max(cursor.after, last_skipped)
        self._expire_cursor_when_job_matches(task_filter, cursor, until_ms)
        self._cursors[task_filter] = cursor
        return not is_full

    def _expire_cursor_when_job_matches(
        self, task_filter: _TaskFilter, cursor: _ReadyJobScanCursor, until_ms: float
    ) -> None:
        """Expire a saved scan position when a skipped job starts to match, at most 100 times per `unknown_for_ms`."""
        min_lifetime_ms = (task_filter.unknown_for_ms or 0) / 100
        cursor.until_ms = min(cursor.until_ms, max(until_ms, self._now_ms + min_lifetime_ms))

    def _make_tenant_limit_check(self, queue: str) -> Callable[[str | None], bool]:
        """Return a predicate that admits jobs one by one while the limits of their queue partitions (tenants) allow."""
        store = self._store
        if queue not in store.partitions.partitioned_queues:
            return lambda partition: True
        capacity = queue_partitions.PartitionCapacityTracker(store)
        return lambda partition: capacity.try_reserve_job_start(queue, partition or NO_PARTITION)

    # Reading a queue's rows

    def iter_ready_jobs(self, queue: str, tasks: frozenset[str] | None) -> Iterator[ReadyJobRow]:
        """Yield a queue's ready jobs by priority and ID, skipping those already known not to belong to `tasks`.

        The round-robin order of a fair queue is ignored.
        """
        cursor = None if tasks is None else self._cursors.get(_TaskFilter(queue, tasks))
        if cursor is not None:
            self._add_ready_jobs_to_scan_cursors()
        return self._iter_ready_job_rows(queue, cursor)

    def _iter_ready_job_rows(self, queue: str, cursor: _ReadyJobScanCursor | None) -> Iterator[ReadyJobRow]:
        queries = (
            _READY_JOB_QUERIES if queue in self._store.partitions.queues_with_partition_rows else _READY_JOB_QUERIES[:1]
        )
        after = None if cursor is None else cursor.after
        scans = [self._scan_ready_job_index(index, queue, after) for index in queries]
        rows = scans[0] if len(scans) == 1 else heapq.merge(*scans, key=lambda row: (-row[1], row[0]))
        return rows if cursor is None else chain(self._iter_newly_ready_jobs(queue, cursor), rows)

    def _scan_ready_job_index(self, index: str, queue: str, after: JobPositionInQueue | None) -> Iterator[ReadyJobRow]:
        read = self._store.read
        if after is None:
            yield from read(f"{index} ORDER BY priority DESC, id", (queue,))
            return
        priority, job = -after[0], after[1]
        yield from read(f"{index} AND priority = ? AND id > ? ORDER BY id", (queue, priority, job))
        yield from read(f"{index} AND priority < ? ORDER BY priority DESC, id", (queue, priority))

    def _iter_newly_ready_jobs(self, queue: str, cursor: _ReadyJobScanCursor) -> Iterator[ReadyJobRow]:
        """Yield the newly ready jobs that precede a saved scan position.

        A job whose state, queue or priority has changed since it was recorded is forgotten.
        """
        for position in list(cursor.newly_ready):
            job = self._store.job(position[1])
            if job is None or (job.state, job.queue, -job.priority) != (READY, queue, position[0]):
                cursor.newly_ready.remove(position)
            else:
                yield job.id, job.priority, job.task, job.partition, job.deadline_ms, job.unknown_since_ms

    def _add_ready_jobs_to_scan_cursors(self) -> None:
        newly_ready, self._newly_ready = self._newly_ready, []
        for job in newly_ready:
            row = self._store.read(READY_JOB_BY_ID_SQL, (job,)).fetchone()
            if row is None:
                continue
            queue, priority, task, unknown_ms = row
            position = (-priority, job)
            for task_filter, cursor in self._cursors.items():
                if task_filter.queue != queue or position > cursor.after:
                    continue
                from_ms = task_filter.job_eligible_from_ms(task, unknown_ms)
                if from_ms == math.inf:
                    continue
                if from_ms > self._now_ms:
                    self._expire_cursor_when_job_matches(task_filter, cursor, from_ms)
                    if position in cursor.newly_ready:
                        cursor.newly_ready.remove(position)  # it was dispatched and released
                elif position not in cursor.newly_ready:
                    insort(cursor.newly_ready, position)
