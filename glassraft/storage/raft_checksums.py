"""The checksums in the Raft file, and the migration that adds them to a file of format 1.

Each log entry has its own CRC-32. The one row of the table `seal` protects the rest of the file: it counts the
transactions, records where the log ends, and has a checksum of those two values, the schema and all other tables.
"""

import sqlite3
import zlib
from pathlib import Path
from typing import Final, NamedTuple

from glassraft.storage.node_identity import DamagedRaftFile, fetch_required_row

SEAL_SCHEMA: Final = (
    "CREATE TABLE seal (id INTEGER PRIMARY KEY CHECK (id = 1), transactions INTEGER NOT NULL,"
    " last_idx INTEGER NOT NULL, checksum INTEGER NOT NULL) STRICT"
)

_LAST_INDEX_SQL: Final = "SELECT coalesce((SELECT max(idx) FROM log), idx) FROM snapshot"


class DamagedLogEntry(DamagedRaftFile):
    """A log entry does not match its checksum, or is missing."""


def entry_checksum(index: int, term: int, kind: str, command: str) -> int:
    return zlib.crc32(f"{index} {term} {kind} {command}".encode())


class Seal(NamedTuple):
    """The number of transactions in a Raft file, its last log index, and the CRC-32 of everything but its log."""

    transactions: int
    last_index: int
    metadata_checksum: int

    @property
    def checksum(self) -> int:
        return zlib.crc32(f"{self.transactions} {self.last_index}".encode(), self.metadata_checksum)

    def write(self, connection: sqlite3.Connection) -> None:
        connection.execute(
            "UPDATE seal SET transactions = ?, last_idx = ?, checksum = ?",
            (self.transactions, self.last_index, self.checksum),
        )


def compute_seal(connection: sqlite3.Connection, path: Path, transactions: int, ignored: str = "sqlite_stat?") -> Seal:
    """Return the seal for the present contents of a Raft file. By default it ignores the tables that ANALYZE adds."""
    query = "SELECT name, sql FROM sqlite_master WHERE type = 'table' AND name NOT GLOB ? ORDER BY name"
    tables = connection.execute(query, (ignored,)).fetchall()
    rows = [
        connection.execute(f'SELECT * FROM "{name}" ORDER BY rowid').fetchall()
        for name, _ in tables
        if name not in ("log", "seal") and str(name).isidentifier()
    ]
    (last_index,) = fetch_required_row(connection, path, _LAST_INDEX_SQL)
    return Seal(transactions, last_index, zlib.crc32(ascii([tables, rows]).encode()))


def read_verified_seal(connection: sqlite3.Connection, path: Path) -> Seal:
    """Return a Raft file's seal, or raise `DamagedFile` if the file does not match it."""
    transactions, last_index, checksum = fetch_required_row(
        connection, path, "SELECT transactions, last_idx, checksum FROM seal"
    )
    seal = compute_seal(connection, path, transactions)
    if seal.checksum != checksum:  # Version 0.2.0 sealed any statistics that a file had when it was migrated.
        seal = compute_seal(connection, path, transactions, ignored="")
    if seal.last_index != last_index:
        raise DamagedRaftFile.at(path, f"its log ends at index {seal.last_index} instead of {last_index}")
    if seal.checksum != checksum:
        raise DamagedRaftFile.at(path, "its term, vote or membership does not match its checksum")
    return seal


def add_seal(connection: sqlite3.Connection, path: Path) -> None:
    """Seal a Raft file for the first time. Call within a transaction."""
    connection.execute(SEAL_SCHEMA)
    connection.execute("INSERT INTO seal VALUES (1, 0, 0, 0)")
    compute_seal(connection, path, transactions=1).write(connection)


def migrate_from_format_1(connection: sqlite3.Connection, path: Path) -> None:
    """Add the checksums to a Raft file of format 1. Call within a transaction, so that a kill undoes it."""
    connection.execute("ALTER TABLE log ADD COLUMN checksum INTEGER")
    entries = connection.execute("SELECT idx, term, kind, command FROM log")
    checksums = [(entry_checksum(index, term, kind, command), index) for index, term, kind, command in entries]
    connection.executemany("UPDATE log SET checksum = ? WHERE idx = ?", checksums)
    add_seal(connection, path)
