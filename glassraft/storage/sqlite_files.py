"""Atomic creation of SQLite files, and measurement of their used and free space.

A new file gets its final name only when it is completely on disk, so a process that is killed while creating it
can start over. SQLite files never shrink, but their free pages are reused first.
"""

import sqlite3
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any, NamedTuple

from glassraft.storage.node_identity import (
    QUEUE_FILE_HEADER_VERSION,
    open_sqlite_connection,
    translate_storage_errors,
    write_database_header,
)
from glassraft.storage.node_identity import open_read_only as open_read_only
from glassraft.util.fsync import sync_directory
from glassraft.util.private_files import create_if_missing


@contextmanager
def new_database(path: Path, version: int = QUEUE_FILE_HEADER_VERSION) -> Iterator[sqlite3.Connection]:
    """Yield a connection that fills a new database in one transaction, then sync the file and rename it to `path`.

    Remnants of an earlier file of that name are deleted first, because SQLite would replay an old -wal file into
    the new database. Raises `DiskFailed`.
    """
    unfinished = path.with_name(path.name + ".new")
    with translate_storage_errors(path):
        for name in (path.name, unfinished.name):  # Not every file with this prefix: a user may keep "queue.db.old".
            for suffix in ("", "-wal", "-wal.kept", "-shm", "-journal", "-checksums", "-count"):
                path.with_name(name + suffix).unlink(missing_ok=True)
        create_if_missing(unfinished)  # SQLite would make it public. Its side files get the same mode.
        with closing(open_sqlite_connection(unfinished)) as connection:
            connection.execute("PRAGMA synchronous = FULL")
            connection.execute("BEGIN")
            yield connection
            write_database_header(connection, version)
            connection.execute("COMMIT")
            connection.execute("PRAGMA journal_mode = WAL")
        unfinished.replace(path)
        sync_directory(path.parent)


def query_if_table_exists(connection: sqlite3.Connection, table: str, query: str) -> list[Any]:
    """Return the rows of a query on `table`, or none if that table has not been created."""
    exists = connection.execute("SELECT 1 FROM sqlite_master WHERE name = ?", (table,)).fetchone()
    return connection.execute(query).fetchall() if exists else []


class SpaceUsage(NamedTuple):
    """The bytes in a SQLite file's used pages and in its free pages."""

    used: int
    free: int


def measure_used_and_free_bytes(connection: sqlite3.Connection) -> SpaceUsage:
    """Return the used and free bytes of a database, including the connection's uncommitted writes."""
    pages, free, size = (
        connection.execute(f"PRAGMA {name}").fetchone()[0] for name in ("page_count", "freelist_count", "page_size")
    )
    return SpaceUsage((pages - free) * size, free * size)
