"""Rows that a batch of commands writes, gathered so that one statement takes many of them.

A command's own statements cost more than its rows. So what is only ever added to, and what
only the last word counts of, waits until somebody reads the tables or the batch ends. What
the tables hold then is the same as if each command had written at once.
Next: book.py, whose writes these are.
"""

import sqlite3
from collections.abc import Sequence
from itertools import chain, pairwise
from typing import Any, Final

from glassraft.jobqueue.machine.schema import REMOVALS, WRITES, of_many

Row = tuple[Any, ...]

ONLY_ADDED: Final = ("plain job", "job", "job arguments", "history", "due")
"""Inserts whose order among each other does not matter."""

MANY: Final = 1_000
"""No more new jobs, or rows of their history, wait for long."""

AT_ONCE: Final = (64, 8, 1)
"""So many rows one statement inserts, while there are as many. It opens each index of its table but once."""

BETWEEN: Final = "SELECT 1 FROM jobs WHERE id > ? AND id < ? LIMIT 1"


class WriteBehind:
    """The only way to the tables of one connection, for writing and for reading."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        self._connection = connection
        self._added: dict[str, list[Row]] = {name: [] for name in ONLY_ADDED}
        self._used: dict[str, Row] = {}  # session: its last row of "session used"
        self._low: dict[str, int] = {}  # session: the number below which no answer is awaited any more
        self._answers: list[Row] = []
        self._waits = False

    def write(self, name: str, rows: Sequence[Row]) -> None:
        """Run the statement of schema.WRITES once for each of the rows, now or before anybody can tell."""
        added = self._added.get(name)
        if added is not None:
            added.extend(rows)
        elif name == "answer":
            self._answers.extend(rows)
        elif name == "session used":
            for row in rows:
                self._used[row[2]] = row
        elif name == "answers below":
            self._low.update(rows)  # a session's low never falls
        else:
            self.drain()
            self._execute(name, rows)
            return
        self._waits = True

    def remove(self, jobs: Sequence[int]) -> Sequence[tuple[int, int]]:
        """Delete what there is of these jobs: by ranges, which takes half as long as one after another.

        Returns the first and the last id of each range. They hold all of these jobs, and no others.
        """
        rising = sorted(jobs)
        ends = [rising[0]]
        for last, first in pairwise(rising):
            if first - last > 1 and self.read(BETWEEN, (last, first)).fetchone():
                ends += last, first
        ranges = list(zip(ends[::2], [*ends[1::2], rising[-1]], strict=True))
        self.drain()
        for statement in REMOVALS.values():
            self._connection.executemany(statement, ranges)
        return ranges

    def read(self, query: str, parameters: Sequence[Any] = ()) -> sqlite3.Cursor:
        """Ask the tables; they hold everything that was written."""
        if self._waits:
            self.drain()
        return self._connection.execute(query, parameters)

    def drain_if_many(self) -> None:
        """Drain once so many rows wait that memory, and the turn that drains them, would notice."""
        if self.most_added() >= MANY:
            self.drain()

    def most_added(self) -> int:
        """How many rows wait for the table that most wait for."""
        return max(map(len, self._added.values()))

    def drain(self) -> None:
        """Bring everything that waits into the tables. Where that fails, the transaction is undone, whoever asked."""
        if not self._waits:
            return
        self._waits = False
        try:
            self._drain()
        except BaseException:
            self._connection.rollback()
            raise

    def _drain(self) -> None:
        for name, rows in self._added.items():
            if rows:
                self._execute(name, rows)
                rows.clear()
        if self._used:
            self._execute("session used", list(self._used.values()))
            self._used.clear()
        if self._answers or self._low:
            self._drain_answers()

    def _drain_answers(self) -> None:
        low = self._low
        self._execute("answers below", list(low.items()))
        # A number below its session's low is never run: no answer below it can come later.
        self._execute("answer", [row for row in self._answers if row[1] >= low.get(row[0], 0)])
        low.clear()
        self._answers.clear()

    def _execute(self, name: str, rows: Sequence[Row]) -> None:
        if len(rows) == 1:
            self._connection.execute(WRITES[name], rows[0])
        elif name in self._added:
            self._insert(name, rows)
        elif rows:
            self._connection.executemany(WRITES[name], rows)

    def _insert(self, name: str, rows: Sequence[Row]) -> None:
        done = 0
        for count in AT_ONCE:
            end = len(rows) - (len(rows) - done) % count
            groups = (chain.from_iterable(rows[at : at + count]) for at in range(done, end, count))
            self._connection.executemany(of_many(name, count), map(tuple, groups))
            done = end
