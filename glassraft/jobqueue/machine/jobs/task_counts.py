"""Job counts per task, kept in memory and written once per transaction, like the counts per queue in counts.py.

Older releases would not maintain the `task_counts` table, so it is created with state machine version 5. The jobs
that exist by then are counted a few thousand per command, newest first. A task's row is deleted with its last job.
No command depends on these counts, and they are not part of the digest.
"""

import json
import sqlite3
from collections import Counter, defaultdict
from collections.abc import Callable, Sequence
from typing import Final

from glassraft.jobqueue.job_row_lookup import fetch_job_rows
from glassraft.jobqueue.states import STATES

HOUR_MS: Final = 3_600_000
MAX_JOBS_COUNTED_AT_ONCE: Final = 2_000
COUNTING_INTERVAL_MS: Final = 50
"""Longest gap between log entries while older jobs remain to be counted."""
PROGRESS_ROW: Final = ""
"""The name of the row that holds `uncounted_below` while older jobs remain to be counted."""
ATTEMPT_OUTCOMES: Final = ("completed", "failed")

CREATE_TABLE_SQL: Final = "CREATE TABLE task_counts (task TEXT PRIMARY KEY, counts TEXT NOT NULL) WITHOUT ROWID"
_COUNTS_SQL: Final = "SELECT task, counts FROM task_counts WHERE task >= ? ORDER BY task LIMIT ?"
_OLDER_JOBS_SQL: Final = "SELECT id, task, state FROM jobs WHERE id < ? ORDER BY id DESC LIMIT ?"
_JOBS_BY_IDS_SQL: Final = "SELECT task, state FROM jobs WHERE id IN ({}) ORDER BY id"


def has_table(connection: sqlite3.Connection) -> bool:
    return connection.execute("SELECT 1 FROM sqlite_master WHERE name = 'task_counts'").fetchone() is not None


def read_counts(connection: sqlite3.Connection, start: str = "", limit: int = -1) -> dict[str, Counter[str]]:
    """Return the stored counters of up to `limit` tasks, in name order from `start`."""
    rows = connection.execute(_COUNTS_SQL, (start, limit)) if has_table(connection) else ()
    return {task: Counter(json.loads(counts)) for task, counts in rows}


def advance_hour(counts: Counter[str], now_ms: int) -> None:
    """Shift a task's counters of this hour and the previous one if a new hour has begun."""
    hour = now_ms // HOUR_MS
    if hour > counts["hour"]:
        for outcome in ATTEMPT_OUTCOMES:
            latest = counts.pop(f"{outcome}_this_hour", 0)
            counts[f"{outcome}_previous_hour"] = latest if hour == counts["hour"] + 1 else 0
        counts["hour"] = hour


class TaskCounts:
    """The number of each task's jobs by state, and of its attempts by outcome."""

    def __init__(self, connection: sqlite3.Connection, read: Callable[..., sqlite3.Cursor]) -> None:
        self._connection = connection
        self._read = read
        self._changed: set[str] = set()
        self.by_task: defaultdict[str, Counter[str]] = defaultdict(Counter, read_counts(connection))
        self.is_enabled = has_table(connection)
        self.uncounted_below = self.by_task.pop(PROGRESS_ROW, Counter())["uncounted_below"]
        """The ID below which jobs are not counted yet, or 0."""

    def count_older_jobs(self) -> None:
        """Create the table if necessary, and count some more of the jobs that are older than it."""
        if not self.is_enabled:
            self._connection.execute(CREATE_TABLE_SQL)
            self.is_enabled, self.uncounted_below = True, 2**63 - 1
        if not self.uncounted_below:
            return
        rows = self._read(_OLDER_JOBS_SQL, (self.uncounted_below, MAX_JOBS_COUNTED_AT_ONCE)).fetchall()
        for (task, state), jobs in Counter(row[1:] for row in rows).items():
            self.record_transition(task, "", state, jobs)
        self.uncounted_below = rows[-1][0] if len(rows) == MAX_JOBS_COUNTED_AT_ONCE else 0
        self._changed.add(PROGRESS_ROW)

    def record_transition(self, task: str, before: str, after: str, jobs: int) -> None:
        if not self.is_enabled:
            return
        counts = self.by_task[task]
        self._changed.add(task)
        if before:
            counts[before] -= jobs
        if after:
            counts[after] += jobs
        elif not any(counts[state] for state in STATES):
            del self.by_task[task]

    def record_attempts(self, task: str, outcome: str, attempts: int, now_ms: int) -> None:
        """Count attempts that have ended. Call this after `record_transition`."""
        if counts := self.by_task.get(task):
            advance_hour(counts, now_ms)
            counts[outcome] += attempts
            counts[f"{outcome}_this_hour"] += attempts

    def record_deletion(self, job_ids: Sequence[int]) -> None:
        """Subtract jobs whose rows are about to be deleted."""
        counted = [job_id for job_id in job_ids if job_id >= self.uncounted_below]
        if self.is_enabled and counted:
            for (task, state), jobs in Counter(fetch_job_rows(self._read, _JOBS_BY_IDS_SQL, counted)).items():
                self.record_transition(task, state, "", jobs)

    def flush(self) -> None:
        for task in sorted(self._changed):
            counts = Counter(uncounted_below=self.uncounted_below) if task == PROGRESS_ROW else self.by_task.get(task)
            if counts and counts.total():
                row = (task, json.dumps(+counts, sort_keys=True))
                self._connection.execute("REPLACE INTO task_counts (task, counts) VALUES (?,?)", row)
            else:
                self._connection.execute("DELETE FROM task_counts WHERE task = ?", (task,))
        self._changed.clear()
