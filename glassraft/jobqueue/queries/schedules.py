"""The queries behind ListSchedules and GetSchedule. `QueueReader` runs each in a read transaction."""

import sqlite3
from collections.abc import Mapping
from typing import Any, Final

from glassraft.jobqueue import ids
from glassraft.jobqueue.batch_lookup import rows_of
from glassraft.jobqueue.canonical import parse

PAGE: Final = 1_000

_COLUMNS: Final = "name, version, every_ms, cron, zone, overlap, catch_up, job, due_ms, last_job"
PAGE_AFTER: Final = f"SELECT {_COLUMNS} FROM schedules WHERE name > ? ORDER BY name LIMIT ?"
ONE: Final = f"SELECT {_COLUMNS} FROM schedules WHERE name = ?"
FIRINGS: Final = "SELECT n, ms, due_ms, event, job, reason FROM firings WHERE schedule = ? ORDER BY n"


def list_schedules(connection: sqlite3.Connection, after: str) -> dict[str, Any]:
    """Return a page of the schedules whose names follow `after`, as {"schedules": [...], "next": name or ""}.

    Only the task and queue of each schedule's job are included.
    """
    shown = []
    for row in _rows(connection.execute(PAGE_AFTER, (after, PAGE))):
        job = row.pop("job")
        shown.append({**row, "task": job["task"], "queue": job.get("queue", "default")})
    return {"schedules": shown, "next": shown[-1]["name"] if len(shown) == PAGE else ""}


def get_schedule(connection: sqlite3.Connection, name: str) -> dict[str, Any] | None:
    """Return a schedule with its last 50 firing events as "history", or None if it does not exist."""
    found = list(_rows(connection.execute(ONE, (name,))))
    if not found:
        return None
    rows = map(_without_nothing, rows_of(connection.execute(FIRINGS, (name,))))
    return {**found[0], "history": [_with_id(row, "job") for row in rows]}


def _rows(cursor: sqlite3.Cursor) -> Any:
    for found in rows_of(cursor):
        row = _with_id(_without_nothing(found), "last_job")
        job = parse(row["job"])
        for part in ("args", "kwargs"):
            if part in job:
                job[part] = parse(job[part])
        yield {**row, "job": job}


def _without_nothing(row: Mapping[str, Any]) -> dict[str, Any]:
    return {key: value for key, value in row.items() if value not in (None, "")}


def _with_id(row: dict[str, Any], which: str) -> dict[str, Any]:
    return {**row, which: ids.to_text(row[which])} if which in row else row
