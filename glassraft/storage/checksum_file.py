"""node-N.queue.db-checksums: the CRC-32 of each page of the queue file, as of its last complete checkpoint.

The file has a header and four bytes per page. Its own checksum covers both, so that damage to it, or a torn write,
is not mistaken for damage to the queue. An invalid file counts as missing, and is computed again.
"""

import os
import sqlite3
import struct
import sys
import zlib
from array import array
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Final, NamedTuple

from glassraft.storage.node_identity import fetch_required_row
from glassraft.util.fsync import open_with_retry, sync_directory, sync_file
from glassraft.util.private_files import copy_permissions

SUFFIX: Final = "-checksums"

_MAGIC: Final = b"glrfcrc1"
_CRC: Final = struct.Struct("<I")
_HEADER: Final = struct.Struct("<8sIIIqI256s")
"""The magic, the page size, the number of pages, the three fields of a `QueueVersion`, and any damage found."""

_OPEN_FLAGS: Final = os.O_WRONLY | os.O_CREAT | getattr(os, "O_BINARY", 0)

_BLOCK_PAGES: Final = 1_024
"""Number of checksums that are rewritten together when one of them changes."""


class QueueVersion(NamedTuple):
    """Three values that together identify the contents of a queue file."""

    cluster_checksum: int
    applied_index: int
    digest_checksum: int

    def is_another_version_than(self, other: "QueueVersion") -> bool:
        """Return True if at least two values differ, as they do after any command. One difference is damage."""
        return sum(ours != theirs for ours, theirs in zip(self, other, strict=True)) >= 2


def read_queue_version(connection: sqlite3.Connection, path: Path) -> QueueVersion:
    cluster_id, index, digest = fetch_required_row(
        connection, path, "SELECT cluster_id, CAST(applied_index AS INTEGER), digest FROM applied"
    )
    return QueueVersion(zlib.crc32(str(cluster_id).encode()), index or 0, zlib.crc32(str(digest).encode()))


def checksum_file_path(database: Path) -> Path:
    return database.with_name(database.name + SUFFIX)


@dataclass(slots=True)
class ChecksumFile:
    """The contents of a checksum file. `checksums[0]` belongs to page 1."""

    path: Path
    page_bytes: int
    checksums: "array[int]"
    version: QueueVersion
    damage: str = ""
    """A description of the damage found in the queue file, which is then opened only if it matches again."""

    @classmethod
    def load(cls, database: Path) -> "ChecksumFile | None":
        """Return the checksums of a queue file, or None if they are missing or invalid. Raises `OSError`."""
        path = checksum_file_path(database)
        try:
            data = memoryview(path.read_bytes())
            (stored_crc,) = _CRC.unpack_from(data)
            magic, page_bytes, pages, cluster, index, digest, damage = _HEADER.unpack_from(data, _CRC.size)
        except FileNotFoundError, struct.error:
            return None
        start = _CRC.size + _HEADER.size
        end = start + pages * _CRC.size
        if magic != _MAGIC or len(data) < end or zlib.crc32(data[_CRC.size : end]) != stored_crc:
            return None
        checksums = array("I")
        checksums.frombytes(data[start:end])
        version = QueueVersion(cluster, index, digest)
        return cls(path, page_bytes, _little_endian(checksums), version, damage.rstrip(b"\0").decode(errors="ignore"))

    def save(self, changed_pages: Iterable[int] | None = None) -> None:
        """Write and sync the header and the checksums of `changed_pages`, or of all pages. Raises `OSError`."""
        body = memoryview(_little_endian(self.checksums)).cast("B")
        header = _HEADER.pack(_MAGIC, self.page_bytes, len(self.checksums), *self.version, self.damage.encode())
        is_new = not self.path.exists()
        if changed_pages is None or is_new:
            changed_pages = range(1, len(self.checksums) + 1, _BLOCK_PAGES)
        block_bytes = _BLOCK_PAGES * _CRC.size
        with body, os.fdopen(open_with_retry(self.path, _OPEN_FLAGS), "wb") as file:
            if is_new:
                with suppress(FileNotFoundError):  # Like SQLite's own side files, it follows the database.
                    copy_permissions(os.stat(str(self.path).removesuffix(SUFFIX)), file.fileno())
            file.write(_CRC.pack(zlib.crc32(body, zlib.crc32(header))) + header)
            for block in sorted({(page - 1) // _BLOCK_PAGES for page in changed_pages}):
                file.seek(_CRC.size + _HEADER.size + block * block_bytes)
                file.write(body[block * block_bytes : (block + 1) * block_bytes])
        sync_file(self.path)
        if is_new:
            sync_directory(self.path.parent)

    def save_or_delete(self, changed_pages: Iterable[int] | None = None) -> None:
        """Save the checksums or, if the disk is full, delete the file: outdated ones would report false damage."""
        try:
            self.save(changed_pages)
        except OSError:
            delete_checksum_file(self.path)


def delete_checksum_file(path: Path) -> None:
    """Delete a checksum file durably. Raises `OSError`."""
    if path.exists():
        path.unlink()
        sync_directory(path.parent)


def _little_endian(checksums: "array[int]") -> "array[int]":
    if sys.byteorder == "big":
        checksums = array("I", checksums)
        checksums.byteswap()
    return checksums
