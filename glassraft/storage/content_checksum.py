"""A checksum of a queue file's rows, which still holds after maintenance has moved them to other pages.

Computing it reads every row, so a node does that only at a clean stop, and only for a small file. Any other file is
suspect after maintenance, because its new pages cannot be told from those of a foreign write.
"""

import sqlite3
import struct
import zlib
from typing import Final

from glassraft.storage.sqlite_pages import RawFile

MAX_BYTES_WITH_CONTENT_CHECKSUM: Final = 32 * 1024 * 1024
"""Maximum size of a file's used pages for which the checksum is computed."""

_CHANGE_COUNTERS: Final = struct.Struct(">24xI64xI")
"""The two copies of the counter that SQLite increments whenever it writes a file's header."""

_SCHEMA_SQL: Final = "SELECT name, type, sql FROM sqlite_master WHERE name NOT GLOB 'sqlite_*' ORDER BY name"


def compute_content_checksum(connection: sqlite3.Connection, database: RawFile) -> int:
    """Return the CRC-32 of a checkpointed file's schema and rows, with its change counter in the upper 32 bits."""
    schema = connection.execute(_SCHEMA_SQL).fetchall()
    checksum = zlib.crc32(ascii(schema).encode())
    for table in (name for name, kind, _ in schema if kind == "table" and str(name).isidentifier()):
        cursor = connection.execute(f'SELECT * FROM "{table}" NOT INDEXED')
        while rows := cursor.fetchmany(100):
            checksum = zlib.crc32(ascii(rows).encode(), checksum)
    return int(_CHANGE_COUNTERS.unpack(database.read(0, _CHANGE_COUNTERS.size))[0]) << 32 | checksum


def was_only_maintained(connection: sqlite3.Connection, database: RawFile, recorded: int) -> bool:
    """Return True if SQLite has rewritten a file since `recorded` was computed, without changing any of its rows."""
    counter, copy = _CHANGE_COUNTERS.unpack(database.read(0, _CHANGE_COUNTERS.size).ljust(_CHANGE_COUNTERS.size))
    return (
        counter == copy != recorded >> 32
        and compute_content_checksum(connection, database) % 2**32 == recorded % 2**32
        and connection.execute("PRAGMA integrity_check(1)").fetchone() == ("ok",)
    )
