"""The `-count` file next to a database, and the rule that decides whether the database may have lost writes.

After a crash, SQLite silently drops everything behind a damaged frame of its write-ahead log, because it looks like
a torn write, and it does not miss a log that was deleted. The writer copies the database's count after each commit
and before it replies, so a copy above the database's own count proves that transactions are gone. The copy is synced
only when the database is opened, and can only be too low.

A missing copy proves nothing either way. A database that holds acknowledged writes is therefore marked as open in its
main file, and a marked database is trusted only if its write-ahead log or its count is there.
"""

import struct
import zlib
from pathlib import Path
from typing import BinaryIO, Final, NamedTuple

from glassraft.storage.sqlite_pages import has_wal
from glassraft.util.fsync import sync_directory, sync_file
from glassraft.util.plurals import format_count
from glassraft.util.private_files import create_if_missing

SUFFIX: Final = "-count"

_FIELDS: Final = struct.Struct("<IQ")
_QUEUE_FIELDS: Final = struct.Struct("<QQ")
_CRC: Final = struct.Struct("<I")


class TransactionCount(NamedTuple):
    """The format of a database, and the number of transactions (for a queue, of log entries) that it has committed."""

    format: int
    transactions: int
    fingerprint: int = 0
    """A checksum of all pages of a queue file at that count, or 0. Version 0.2.0 ignores this field and the next."""
    content_checksum: int = 0
    """A checksum of the rows of a cleanly closed queue file (content_checksum.py), or 0."""


def count_file_path(database: Path) -> Path:
    return database.with_name(database.name + SUFFIX)


def read_transaction_count(database: Path) -> TransactionCount | None:
    """Return the copy of a database's count, or None if it is missing or invalid. Raises `OSError`."""
    try:
        with count_file_path(database).open("rb") as file:
            fields = _read_checked(file, _FIELDS.size)
            more = _read_checked(file, _QUEUE_FIELDS.size, covering=fields) or bytes(_QUEUE_FIELDS.size)
    except FileNotFoundError:
        return None
    return TransactionCount(*_FIELDS.unpack(fields), *_QUEUE_FIELDS.unpack(more)) if fields else None


def _read_checked(file: BinaryIO, size: int, covering: bytes = b"") -> bytes:
    """Return the next `size` bytes, or none unless they are followed by the CRC-32 of `covering` and themselves."""
    data, crc = file.read(size), file.read(_CRC.size)
    return data if crc == _CRC.pack(zlib.crc32(covering + data)) else b""


def describe_lost_writes(database: Path, counted: TransactionCount | None, present: int, opened_at: int | None) -> str:
    """Return why a database may lack committed transactions, or "" if it has them all. Raises `OSError`.

    `present` is its own count, and `opened_at` is the count at which it was marked as open, if it is marked.
    """
    if counted is not None and present < counted.transactions:
        return f"it has lost {format_count(counted.transactions - present, 'synced transaction')}"
    if opened_at is None or has_wal(database) or (counted is not None and counted.transactions >= opened_at):
        return ""
    return f"it was not closed, and its latest writes may have been lost with {database.name}-wal and -count"


class TransactionCountWriter:
    """An open count file, which is overwritten in place. The methods raise `OSError`."""

    def __init__(self, database: Path, count: TransactionCount) -> None:
        """Open or create the file, and write `count` durably."""
        self._path = path = count_file_path(database)
        create_if_missing(path, like=database)
        self._file = path.open("r+b", buffering=0)
        try:
            self.write(count)
            self.sync()
            sync_directory(path.parent)
        except BaseException:
            self._file.close()
            raise

    def write(self, count: TransactionCount) -> None:
        fields, more = _FIELDS.pack(*count[:2]), _QUEUE_FIELDS.pack(*count[2:])
        crc = zlib.crc32(fields)
        self._file.seek(0)
        self._file.write(fields + _CRC.pack(crc) + more + _CRC.pack(zlib.crc32(more, crc)))

    def sync(self) -> None:
        sync_file(self._path)

    def close(self) -> None:
        self._file.close()
