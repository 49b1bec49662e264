"""Buffering of table rows across consecutive commands, so that one SQL statement can write many rows.

Running a statement costs more than writing a row. Append-only inserts, updates of which only the last matters, and the
updates of cancelled and retried jobs are therefore buffered until the tables are read or the batch ends. The result is
the same as if each command had written immediately.
"""

import sqlite3
from collections.abc import Sequence
from itertools import chain, groupby, pairwise
from typing import Any, Final

from glassraft.jobqueue.job_row_lookup import statements_for_jobs
from glassraft.jobqueue.machine.schema import DELETE_JOBS_STATEMENTS, WRITE_STATEMENTS, multi_row_insert

SqlRow = tuple[Any, ...]

BUFFERED_INSERT_STATEMENT_NAMES: Final = (
    *("plain job", "job", "plain job v12", "job v12"),
    *("job arguments", "history", "due"),
)
"""The INSERT statements that are buffered. Their order relative to each other does not matter."""

BUFFERED_UPDATE_STATEMENT_NAMES: Final = ("job will not run", "job retried")
"""The UPDATE statements that are buffered, and run after the inserts. A job is read again before its state changes
again, so the buffer holds at most one of these updates per job."""

MAX_BUFFERED_ROWS: Final = 1_000
"""Number of rows buffered for one SQL statement at which the buffer is written out between commands."""

INSERT_BATCH_SIZES: Final = (64, 8, 1)
"""Rows per INSERT statement, tried from largest to smallest. A statement opens each index only once."""

GROUPED_UPDATE_STATEMENTS: Final = {
    name: WRITE_STATEMENTS[name].replace("UPDATE", "UPDATE OR ROLLBACK").replace("WHERE id = ?", "WHERE id IN ({})")
    for name in (
        *("job taken", "job marked", "job max attempts", "job declared options", "job ended"),
        *BUFFERED_UPDATE_STATEMENT_NAMES,
    )
}
"""Versions of UPDATE statements that give several jobs the same values. `multi_row_insert` explains OR ROLLBACK."""

MIN_ROWS_PER_GROUPED_UPDATE: Final = 4

JOB_EXISTS_IN_ID_RANGE_SQL: Final = "SELECT 1 FROM jobs WHERE id > ? AND id < ? LIMIT 1"


class SqlWriteBuffer:
    """A write buffer for one SQLite connection. All reads and writes of the tables must go through it."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        self._connection = connection
        self._rows_by_statement: dict[str, list[SqlRow]] = {
            name: [] for name in (*BUFFERED_INSERT_STATEMENT_NAMES, *BUFFERED_UPDATE_STATEMENT_NAMES)
        }
        self._session_updates: dict[str, SqlRow] = {}  # the latest "session used" row per session
        self._lowest_awaited: dict[str, int] = {}  # the lowest awaited sequence number per session
        self._responses: list[SqlRow] = []
        self._has_buffered_rows = False

    def buffer_or_execute_statement(self, name: str, rows: Sequence[SqlRow]) -> None:
        """Run the SQL statement `name` once per row.

        Some statements are buffered. They run before the next read, and all others run immediately.
        """
        buffer = self._rows_by_statement.get(name)
        if buffer is not None:
            buffer.extend(rows)
        elif name == "answer":
            self._responses.extend(rows)
        elif name == "session used":
            for row in rows:
                self._session_updates[row[2]] = row
        elif name == "answers below":
            self._lowest_awaited.update(rows)  # a session's lowest awaited number never decreases
        elif name not in WRITE_STATEMENTS:
            raise LookupError(f"{name!r} is not in WRITE_STATEMENTS (jobqueue/machine/schema.py)")
        else:
            self.flush_to_tables()
            self._execute(name, rows)
            return
        self._has_buffered_rows = True

    def delete_jobs(self, jobs: Sequence[int]) -> Sequence[tuple[int, int]]:
        """Delete the rows of these jobs by ID ranges, which takes half as long as deleting them one by one.

        Return the first and last ID of each range. The ranges cover all of these jobs and no others.
        """
        sorted_ids = sorted(jobs)
        ends = [sorted_ids[0]]
        for last, first in pairwise(sorted_ids):
            if first - last > 1 and self.flush_and_query(JOB_EXISTS_IN_ID_RANGE_SQL, (last, first)).fetchone():
                ends += last, first
        ranges = list(zip(ends[::2], [*ends[1::2], sorted_ids[-1]], strict=True))
        self.flush_to_tables()
        for statement in DELETE_JOBS_STATEMENTS.values():
            self._connection.executemany(statement, ranges)
        return ranges

    def flush_and_query(self, query: str, parameters: Sequence[Any] = ()) -> sqlite3.Cursor:
        """Run a query after writing any buffered rows."""
        if self._has_buffered_rows:
            self.flush_to_tables()
        return self._connection.execute(query, parameters)

    def flush_if_full(self) -> None:
        """Write the buffered rows if more would use noticeable memory or take too long to write at once."""
        if self.largest_buffer_size() >= MAX_BUFFERED_ROWS:
            self.flush_to_tables()

    def largest_buffer_size(self) -> int:
        return max(map(len, self._rows_by_statement.values()))

    def flush_to_tables(self) -> None:
        """Write all buffered rows to the tables. On failure, roll back the transaction, even during a read."""
        if not self._has_buffered_rows:
            return
        self._has_buffered_rows = False
        try:
            self._write_buffered_rows()
        except BaseException:
            self._connection.rollback()
            raise

    def _write_buffered_rows(self) -> None:
        for name, rows in self._rows_by_statement.items():
            if rows:
                self._execute(name, rows)
                rows.clear()
        if self._session_updates:
            self._execute("session used", list(self._session_updates.values()))
            self._session_updates.clear()
        if self._responses or self._lowest_awaited:
            self._write_session_responses()

    def _write_session_responses(self) -> None:
        low = self._lowest_awaited
        self._execute("answers below", list(low.items()))
        # A sequence number below the session's lowest awaited one never runs, so no response for it arrives later.
        self._execute("answer", [row for row in self._responses if row[1] >= low.get(row[0], 0)])
        low.clear()
        self._responses.clear()

    def _execute(self, name: str, rows: Sequence[SqlRow]) -> None:
        if len(rows) == 1:
            self._connection.execute(WRITE_STATEMENTS[name], rows[0])
        elif name in BUFFERED_INSERT_STATEMENT_NAMES:
            self._insert(name, rows)
        elif name in GROUPED_UPDATE_STATEMENTS and len(rows) >= MIN_ROWS_PER_GROUPED_UPDATE:
            self._update_jobs(name, rows)
        elif rows:
            self._connection.executemany(WRITE_STATEMENTS[name], rows)

    def _update_jobs(self, name: str, rows: Sequence[SqlRow]) -> None:
        """Update distinct jobs, with one statement for neighbouring rows that differ only in the final job ID."""
        single_rows = []
        for values, equal_rows in groupby(rows, lambda row: row[:-1]):
            group = list(equal_rows)
            if len(group) < MIN_ROWS_PER_GROUPED_UPDATE:
                single_rows += group
                continue
            for statement, jobs in statements_for_jobs(GROUPED_UPDATE_STATEMENTS[name], [row[-1] for row in group]):
                self._connection.execute(statement, (*values, *jobs))
        self._connection.executemany(WRITE_STATEMENTS[name], single_rows)

    def _insert(self, name: str, rows: Sequence[SqlRow]) -> None:
        done = 0
        for count in INSERT_BATCH_SIZES:
            end = len(rows) - (len(rows) - done) % count
            groups = (chain.from_iterable(rows[start : start + count]) for start in range(done, end, count))
            self._connection.executemany(multi_row_insert(name, count), map(tuple, groups))
            done = end
