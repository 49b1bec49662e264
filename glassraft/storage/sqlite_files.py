"""Making a new database file so that it is there whole or not at all.

A process that is killed while it makes its files must be able to make them again. So a file
gets its name only when all of it is on disk. Next: node_files.py, which files a node has.

How much of an SQLite file is in use: it never gets smaller, and what is free in it is filled again first.
"""

import sqlite3
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import NamedTuple

from glassraft.storage.identity import connect, stamp_header, translated_errors
from glassraft.util.fsync import sync_folder


@contextmanager
def new_database(path: Path) -> Iterator[sqlite3.Connection]:
    """Fill a new file in one transaction; then it is synced together with its name.

    What an older file of that name left beside it is removed first: SQLite would read an old
    -wal into the new file. Raises DiskFailed.
    """
    unfinished = path.with_name(path.name + ".new")
    with translated_errors(path):
        for leftover in path.parent.glob(path.name + "*"):
            leftover.unlink()
        with closing(connect(unfinished)) as connection:
            connection.execute("PRAGMA synchronous = FULL")
            connection.execute("BEGIN")
            yield connection
            stamp_header(connection)
            connection.execute("COMMIT")
        unfinished.replace(path)
        sync_folder(path.parent)


class Pages(NamedTuple):
    """Bytes that hold something, and bytes that are free within the file."""

    used: int
    free: int


def pages_of(connection: sqlite3.Connection) -> Pages:
    """Of the connection's file, with what it wrote itself."""
    pages, free, size = (
        connection.execute(f"PRAGMA {name}").fetchone()[0]
        for name in ("page_count", "freelist_count", "page_size")
    )
    return Pages((pages - free) * size, free * size)
