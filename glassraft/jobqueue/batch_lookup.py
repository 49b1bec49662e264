"""Reading the rows of many jobs with few statements: one for each costs twice as much."""

import sqlite3
from collections.abc import Callable, Iterator, Sequence
from typing import Any, Final

LOOKED_UP_AT_ONCE: Final = 512
"""Jobs that one statement asks for: older versions of SQLite take up to 999 values."""

STATES_OF: Final = "SELECT id, state FROM jobs WHERE id IN ({}) ORDER BY id"


def look_up(
    read: Callable[[str, Sequence[int]], sqlite3.Cursor], query: str, jobs: Sequence[int]
) -> list[tuple[Any, ...]]:
    """The rows of `query` for these jobs, by their numbers. It has {} in the place of them."""
    rows: list[tuple[Any, ...]] = []
    for start in range(0, len(jobs), LOOKED_UP_AT_ONCE):
        some = list(jobs[start : start + LOOKED_UP_AT_ONCE])
        count = 1 << (len(some) - 1).bit_length()  # of so few lengths that each stays prepared
        some += some[-1:] * (count - len(some))
        rows += read(query.format(",".join("?" * count)), some)
    return rows


def rows_of(cursor: sqlite3.Cursor) -> Iterator[dict[str, Any]]:
    """What a query finds, each row by the names of its columns."""
    names = [column[0] for column in cursor.description]
    return (dict(zip(names, row, strict=True)) for row in cursor)
