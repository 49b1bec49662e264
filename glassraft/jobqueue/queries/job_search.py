"""Finding the IDs of the newest jobs that match a filter, with a bounded amount of work.

Most filters have an index that is ordered by job ID. If there are several filters, the search walks through the index
whose next few thousand entries reach furthest into the past, and tests the other filters in SQL. A search is
therefore complete in one call if any one filter is selective. Otherwise it may return a cursor before it has found
enough jobs.
"""

import heapq
import sqlite3
from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import islice
from typing import Final, NamedTuple

from glassraft.jobqueue.commands.job_filters import TEXT_FILTERS, build_conditions, get_cost_per_character
from glassraft.jobqueue.error_patterns.matching import has_pattern
from glassraft.jobqueue.error_patterns.rule_sets import find_rules
from glassraft.jobqueue.states import STATES

MAX_TEXT_SEARCHED_AT_ONCE: Final = 4 * 1024 * 1024
"""Approximate number of characters of arguments and errors that one call searches."""

_IN_RANGE: Final = "id >= ? AND id < ?"
ALL_JOBS_SQL: Final = f"SELECT id FROM jobs AS found WHERE {_IN_RANGE}"
JOBS_BY_STATE_SQL: Final = (
    f"SELECT id FROM jobs AS found INDEXED BY jobs_by_state WHERE state = ? AND queue = ? AND {_IN_RANGE}"
)
JOBS_BY_TASK_SQL: Final = f"SELECT id FROM jobs AS found INDEXED BY jobs_by_task WHERE task = ? AND {_IN_RANGE}"
JOBS_IN_JOB_BATCH_SQL: Final = f"SELECT id FROM jobs AS found INDEXED BY jobs_by_batch WHERE batch = ? AND {_IN_RANGE}"
JOBS_BY_QUEUE_PARTITION_SQL: Final = (
    f"SELECT id FROM jobs AS found INDEXED BY jobs_by_partition WHERE partition = ? AND {_IN_RANGE}"
)
JOBS_BY_TAG_SQL: Final = f"SELECT id FROM tags AS found WHERE tag = ? AND {_IN_RANGE}"
NTH_NEWEST_SQL: Final = "ORDER BY id DESC LIMIT 1 OFFSET ?"
QUEUES_WITH_JOBS_IN_STATE_SQL: Final = "SELECT what, queue FROM counts WHERE what = ? AND n > 0 ORDER BY queue"
COUNTERS_OF_QUEUE_SQL: Final = "SELECT what, queue FROM counts WHERE queue = ? AND n > 0 ORDER BY what"


class JobFilter(NamedTuple):
    """The values that a job must have. None matches any."""

    state: str | None = None
    queue: str | None = None
    task: str | None = None
    batch: int | None = None
    partition: str | None = None
    tag: str | None = None
    worker: str | None = None
    arguments: str | None = None
    error: str | None = None
    error_pattern: str | None = None

    def to_dict(self) -> dict[str, object]:
        return {name: value for name, value in self._asdict().items() if value is not None}


class _Index(NamedTuple):
    """A way to enumerate candidates: one query, run once for each set of parameters."""

    query: str
    scans: Sequence[tuple[object, ...]]
    covers: tuple[str, ...]
    """The filters that every candidate satisfies."""


class JobSearch:
    """Searches that test at most `max_rows` jobs, and merge at most `max_scans` ranges of one index."""

    def __init__(self, connection: sqlite3.Connection, max_rows: int, max_scans: int) -> None:
        self._connection = connection
        self._max_rows = max_rows
        self._max_scans = max_scans

    def find(self, job_filter: JobFilter, ids: range, limit: int) -> tuple[Sequence[int], int | None]:
        """Return up to `limit` matching IDs, newest first, and the ID below which to continue, or None at the end."""
        if job_filter.error_pattern is not None:
            matches, reach = self._search_by_pattern(job_filter, job_filter.error_pattern, ids)
            found = [number for number, _ in islice(matches, limit)]
        else:
            found, reach = self._search_in_sql(job_filter, ids, limit)
        return found, found[-1] if len(found) == limit else reach

    def _search_in_sql(self, job_filter: JobFilter, ids: range, limit: int) -> tuple[list[int], int | None]:
        wanted = job_filter.to_dict()
        indexes = self._list_indexes(job_filter)
        index, reach = indexes[0], None
        if wanted.keys() - set(index.covers):
            index, reach = self._plan_step(job_filter, ids)
        uncovered = {name: value for name, value in wanted.items() if name not in index.covers}
        checks, values = self._build_checks(uncovered)
        query = f"{index.query}{checks} ORDER BY id DESC LIMIT ?"
        scans = [
            self._connection.execute(query, (*scan, reach or ids.start, ids.stop, *values, limit))
            for scan in index.scans
        ]
        # Given a cursor, an interrupted `merge` would close it later, which fails once the connection is closed.
        numbers = [(number for (number,) in scan) for scan in scans]
        return list(islice(heapq.merge(*numbers, reverse=True), limit)), reach

    def _search_by_pattern(
        self, job_filter: JobFilter, pattern: str, ids: range
    ) -> tuple[Iterator[tuple[int, str]], int | None]:
        """Return the ID and state of each match in one step of a search, newest first, and the step's reach."""
        rules = find_rules(pattern)
        index, reach = self._plan_step(job_filter, ids)
        conditions, values = self._build_conditions(job_filter.to_dict())
        query = (
            f"SELECT id, state, CAST(error AS BLOB) FROM jobs NOT INDEXED WHERE id IN ({index.query}){conditions}"
            " ORDER BY id DESC"
        )
        scans = [
            self._connection.execute(query, (*scan, reach or ids.start, ids.stop, *values)).fetchall()
            for scan in index.scans
        ]
        rows = heapq.merge(*scans, reverse=True)
        matches = ((number, state) for number, state, error in rows if has_pattern(error, pattern, rules))
        return matches, reach

    def count(self, job_filter: JobFilter, ids: range) -> tuple[dict[str, int], int | None]:
        """Count the newest matching jobs by state. Also return the ID below which to continue, or None at the end."""
        if job_filter.error_pattern is not None:
            matches, reach = self._search_by_pattern(job_filter, job_filter.error_pattern, ids)
            return dict(Counter(state for _, state in matches)), reach
        index, reach = self._plan_step(job_filter, ids)
        conditions, values = self._build_conditions(job_filter.to_dict())
        query = (
            f"SELECT state, count(*) FROM jobs NOT INDEXED WHERE id IN ({index.query}){conditions}"
            " GROUP BY state ORDER BY state"
        )
        counts: Counter[str] = Counter()
        for scan in index.scans:
            counts.update(dict(self._connection.execute(query, (*scan, reach or ids.start, ids.stop, *values))))
        return dict(counts), reach

    def _plan_step(self, job_filter: JobFilter, ids: range) -> tuple[_Index, int | None]:
        """Return the index that reaches furthest within the limits on rows and on text, and its reach."""
        rows = self._max_rows
        reaches = [(each, self._find_reach(each, ids, rows)) for each in self._list_indexes(job_filter)]
        index, reach = min(reaches, key=lambda pair: pair[1] or 0)
        if TEXT_FILTERS.intersection(job_filter.to_dict()):
            max_text = MAX_TEXT_SEARCHED_AT_ONCE // get_cost_per_character(job_filter.to_dict())
            while rows > 1 and self._measure_text(index, reach or ids.start, ids.stop) > max_text:
                rows //= 4
                reach = self._find_reach(index, ids, rows)
        return index, reach

    def _measure_text(self, index: _Index, low: int, high: int) -> float:
        size = "size + coalesce(length(error), 0)"
        query = f"SELECT total({size}) FROM ({index.query}) CROSS JOIN jobs USING (id)"
        return float(sum(self._connection.execute(query, (*scan, low, high)).fetchone()[0] for scan in index.scans))

    def _list_indexes(self, wanted: JobFilter) -> Sequence[_Index]:
        """Return the indexes that apply to a filter, those that are usually more selective first."""
        single_valued = (
            ("tag", JOBS_BY_TAG_SQL, wanted.tag),
            ("batch", JOBS_IN_JOB_BATCH_SQL, wanted.batch),
            ("partition", JOBS_BY_QUEUE_PARTITION_SQL, wanted.partition),
            ("task", JOBS_BY_TASK_SQL, wanted.task),
        )
        indexes = [_Index(query, [(value,)], (name,)) for name, query, value in single_valued if value is not None]
        if wanted.queue is not None:
            counters = self._connection.execute(COUNTERS_OF_QUEUE_SQL, (wanted.queue,))
            scans = [row for row in counters if row[0] in STATES and wanted.state in (None, row[0])]
            indexes.append(_Index(JOBS_BY_STATE_SQL, scans, ("state", "queue")))
        elif wanted.state is not None:
            scans = self._connection.execute(QUEUES_WITH_JOBS_IN_STATE_SQL, (wanted.state,)).fetchall()
            if len(scans) <= self._max_scans:
                indexes.append(_Index(JOBS_BY_STATE_SQL, scans, ("state",)))
        return indexes or [_Index(ALL_JOBS_SQL, [()], ())]

    def _find_reach(self, index: _Index, ids: range, max_rows: int) -> int | None:
        """Return the lowest ID that an index reaches within the budget, or None if it gets to the end."""
        share = max(1, max_rows // max(1, len(index.scans)))
        query = f"{index.query} {NTH_NEWEST_SQL}"
        rows = (self._connection.execute(query, (*scan, ids.start, ids.stop, share - 1)) for scan in index.scans)
        return max((number for row in rows for (number,) in row), default=None)

    def _build_checks(self, wanted: dict[str, object]) -> tuple[str, Sequence[object]]:
        """Return SQL conditions that test a candidate against the given filters, and their parameters."""
        if not wanted:
            return "", ()
        conditions, values = self._build_conditions(wanted)
        return f" AND EXISTS (SELECT 1 FROM jobs NOT INDEXED WHERE id = found.id{conditions})", values

    def _build_conditions(self, wanted: dict[str, object]) -> tuple[str, Sequence[object]]:
        """Return the conditions that a bulk operation would use now, so that a list is an exact preview of it."""
        (version,) = self._connection.execute("SELECT machine_version FROM applied WHERE one = 1").fetchone()
        return build_conditions(wanted, version)
