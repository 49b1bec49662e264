"""Queries for batches (named groups of jobs) and for the progress of operations on many jobs."""

import sqlite3
from collections.abc import Sequence
from itertools import pairwise
from typing import Any, Final

from glassraft.errors import BadArgument
from glassraft.jobqueue import ids
from glassraft.jobqueue.canonical_json import parse
from glassraft.jobqueue.machine.jobs import bulk_operations
from glassraft.jobqueue.machine.workflows.job_batches import BATCH_BY_ID_SQL, BATCH_BY_NAME_SQL, Batch
from glassraft.jobqueue.states import STATES
from glassraft.jobqueue.stored_messages import reword_job_results
from glassraft.jobqueue.validators import check_name

PAGE_SIZE: Final = 1_000
MAX_ROWS_COUNTED: Final = 2_048
"""Maximum number of rows that one query counts for a progress report. Beyond that, the number is estimated."""
ESTIMATE_SEGMENTS: Final = 4
"""Number of ranges of job IDs that are sampled separately, because the density of IDs varies with the load."""

_COLUMNS: Final = ", ".join(Batch._fields)
LIST_JOB_BATCHES_SQL: Final = f"SELECT {_COLUMNS} FROM batches WHERE id < ? ORDER BY id DESC LIMIT ?"
SELECT_LAST_JOB_UP_TO_ID_SQL: Final = "SELECT id, submitted_ms FROM jobs WHERE id <= ? ORDER BY id DESC LIMIT 1"
COUNT_ALL_JOBS_SQL: Final = f"SELECT total(n) FROM counts WHERE what IN ({', '.join(map(repr, STATES))})"
SELECT_BULK_OPERATION_BY_ID_SQL: Final = (
    "SELECT op, arguments, began_ms, finished_ms, at, looked_at, changed, refused FROM bulk WHERE id = ?"
)


def get_batch(connection: sqlite3.Connection, name: str) -> dict[str, Any] | None:
    """Return the job batch that has `name` as its name or else as its ID, or None if there is none.

    The keys are "id", "name", "opened_ms", "is_open", "is_finished", "jobs" and "counts" (by state), plus
    "closed_ms" and "finished_ms" if they apply.
    """
    row = connection.execute(BATCH_BY_NAME_SQL, (check_name(name, "a batch's name"),)).fetchone()
    if row is None:
        try:
            row = connection.execute(BATCH_BY_ID_SQL, (ids.parse_job_id(name),)).fetchone()
        except BadArgument:
            return None
    return None if row is None else _batch_to_dict(Batch._make(row))


def list_batches(connection: sqlite3.Connection, after: str) -> dict[str, Any]:
    """Return a page of job batches, newest first, as {"batches": [...], "next": cursor or ""}."""
    below = ids.parse_job_id(after) if after else 2**63 - 1
    found = [Batch._make(row) for row in connection.execute(LIST_JOB_BATCHES_SQL, (below, PAGE_SIZE))]
    return {
        "batches": [_batch_to_dict(batch) for batch in found],
        "next": ids.format_job_id(found[-1].id) if len(found) == PAGE_SIZE else "",
    }


def get_batch_name(connection: sqlite3.Connection, number: int) -> str:
    """Return the name of the job batch with this numeric ID, or the formatted ID if the batch does not exist."""
    row = connection.execute(BATCH_BY_ID_SQL, (number,)).fetchone()
    return ids.format_job_id(number) if row is None else str(Batch._make(row).name)


def get_batch_id(connection: sqlite3.Connection, name: str) -> int:
    """Return the numeric ID of the named job batch. For an unknown name, return 0, so that a filter finds no jobs."""
    found = get_batch(connection, name)
    return 0 if found is None else ids.parse_job_id(found["id"])


def get_bulk_operation_progress(connection: sqlite3.Connection, id: str) -> dict[str, Any] | None:
    """Return the progress ("done", in thousandths) of a bulk cancel, retry or purge, or None if it is unknown."""
    number = ids.parse_job_id(id)
    row = connection.execute(SELECT_BULK_OPERATION_BY_ID_SQL, (number,)).fetchone()
    if row is None:
        return None
    op, arguments, began_ms, finished_ms, cursor, looked_at, changed, refused = row
    stored = parse(arguments)
    criteria = stored["filter"]
    remaining = 0
    if finished_ms is None:
        until = (
            min(number, first_job_id_since(connection, criteria["before_ms"])) if "before_ms" in criteria else number
        )
        remaining = estimate_remaining_rows(connection, op, criteria, cursor, until)
    response = {
        "id": ids.format_job_id(number),
        "op": op,
        "filter": criteria,
        "is_done": finished_ms is not None,
        "done": 1_000 * looked_at // (looked_at + remaining) if remaining else 1_000,
        "looked_at": looked_at,
        "changed": changed,
        "refused": refused,
        "began_ms": began_ms,
    }
    if "refusals" in stored:
        response["refusals"] = reword_job_results(stored["refusals"])
    return response if finished_ms is None else response | {"finished_ms": finished_ms}


def estimate_remaining_rows(
    connection: sqlite3.Connection, op: str, job_filter: dict[str, Any], after_id: int, end_id: int
) -> int:
    """Return about how many rows a bulk operation has yet to scan. The result is exact for a few thousand."""
    estimate = 0
    for query, *values in bulk_operations.scan_queries_of(op, job_filter):
        backwards = query.replace("ORDER BY id", "ORDER BY id DESC")
        if last := connection.execute(backwards, (*values, after_id, end_id, 1)).fetchone():
            bounds = [after_id + (last[0] - after_id) * n // ESTIMATE_SEGMENTS for n in range(ESTIMATE_SEGMENTS + 1)]
            estimate += sum(_estimate_rows(connection, query, values, low, high) for low, high in pairwise(bounds))
    return min(estimate, int(connection.execute(COUNT_ALL_JOBS_SQL).fetchone()[0]))


def _estimate_rows(connection: sqlite3.Connection, query: str, values: Sequence[str], low: int, high: int) -> int:
    """Count a scan's rows with IDs above `low` and up to `high`, or extrapolate from the first of them."""
    count, first, last = connection.execute(
        f"SELECT count(*), min(id), max(id) FROM ({query})", (*values, low, high + 1, MAX_ROWS_COUNTED)
    ).fetchone()
    return int(count if count < MAX_ROWS_COUNTED else count * (high - first + 1) // (last - first + 1))


def first_job_id_since(connection: sqlite3.Connection, ms: int) -> int:
    """Binary-search for the first job ID submitted at or after the time `ms`. IDs increase with time."""
    low, high = 0, 2**63 - 1
    while low < high:
        middle = (low + high) // 2
        row = connection.execute(SELECT_LAST_JOB_UP_TO_ID_SQL, (middle,)).fetchone()
        if row is None or row[1] < ms:
            low = middle + 1
        else:
            high = row[0]
    return low


def _batch_to_dict(batch: Batch) -> dict[str, Any]:
    times = {"closed_ms": batch.closed_ms, "finished_ms": batch.finished_ms}
    return {
        "id": ids.format_job_id(batch.id),
        "name": batch.name,
        "opened_ms": batch.opened_ms,
        "is_open": batch.closed_ms is None,
        "is_finished": batch.is_finished,
        "jobs": sum(batch.counts.values()),
        "counts": batch.counts,
        **{name: ms for name, ms in times.items() if ms is not None},
    }
