"""Direct reads of the pages in an SQLite database and its write-ahead log (sqlite.org/fileformat2.html).

The `sqlite3` module cannot return a page's bytes, and would serve them from its cache if it could.
"""

import os
import struct
import sys
import threading
import zlib
from collections.abc import Iterator
from pathlib import Path
from typing import Final, NamedTuple

LOCK_BYTE_OFFSET: Final = 2**30
"""SQLite stores nothing in the page at this offset. It locks the page, which makes it unreadable on Windows."""

WAL_HEADER_BYTES: Final = 32
WAL_SALT: Final = slice(16, 24)
FRAME_HEADER: Final = struct.Struct(">II8s8x")
"""A frame's page number, the size of the database if the frame ends a transaction (otherwise 0), and the salt."""

FIRST_READ_FRAMES: Final = 16
MAX_READ_FRAMES: Final = 256

CACHE_BLOCK_BYTES: Final = 2 * 1024 * 1024
"""Linux caches a file in aligned blocks of up to this size, and evicts only those that a range covers completely."""


def wal_path(database: Path) -> Path:
    """Return the path of a database's write-ahead log. SQLite puts it next to the target of a symbolic link."""
    target = database.resolve() if database.is_symlink() else database
    return target.with_name(target.name + "-wal")


def has_wal(database: Path) -> bool:
    """Return whether a database has a write-ahead log with contents. Any reader creates an empty one."""
    try:
        return wal_path(database).stat().st_size > 0
    except FileNotFoundError:
        return False


class RawFile:
    """A file that any thread may read at any offset.

    On POSIX systems, closing any descriptor of a file releases all of the process's locks on it. A database's
    `RawFile` must therefore be closed only after SQLite's connections.
    """

    def __init__(self, path: Path) -> None:
        self._path = os.fspath(path)
        self._file = path.open("rb", buffering=0)
        self._opened = os.fstat(self._file.fileno())
        self._lock = threading.Lock()

    def read(self, offset: int, size: int) -> bytes:
        """Return `size` bytes from `offset`, or fewer at the end of the file."""
        with self._lock:
            self._file.seek(offset)
            return self._file.read(size)

    def drop_from_cache(self, offset: int, size: int) -> None:
        """Evict the cache blocks that begin in this range, if the system can.

        A caller that passes consecutive ranges from the start of the file then reads all of them from the disk.
        """
        if sys.platform not in ("win32", "darwin") and hasattr(os, "posix_fadvise"):
            with self._lock:
                for start in range(offset + -offset % CACHE_BLOCK_BYTES, offset + size, CACHE_BLOCK_BYTES):
                    os.posix_fadvise(self._file.fileno(), start, CACHE_BLOCK_BYTES, os.POSIX_FADV_DONTNEED)

    def size(self) -> int:
        with self._lock:
            return os.fstat(self._file.fileno()).st_size

    def is_in_place(self) -> bool:
        """Return False if the file has been deleted or replaced since it was opened."""
        try:
            return os.path.samestat(self._opened, os.stat(self._path)) or self._has_new_inode_number()
        except FileNotFoundError:
            return False

    def _has_new_inode_number(self) -> bool:
        """Return True if only the file's number has changed, as on macOS at the first write to exFAT or FAT32."""
        with self._lock:
            if self._file.closed:
                return False
            self._opened = os.fstat(self._file.fileno())
            return os.path.samestat(self._opened, os.stat(self._path))

    def close(self) -> None:
        with self._lock:
            self._file.close()


def checksum_pages(database: RawFile, page_bytes: int, first: int, count: int) -> list[int]:
    """Return the CRC-32 of `count` pages, starting at page number `first`. Missing bytes count as zeros."""
    start, size = (first - 1) * page_bytes, count * page_bytes
    if start <= LOCK_BYTE_OFFSET < start + size:
        before, after = LOCK_BYTE_OFFSET - start, LOCK_BYTE_OFFSET + page_bytes
        data = database.read(start, before).ljust(before + page_bytes, b"\0")
        data += database.read(after, start + size - after)
    else:
        data = database.read(start, size)
    view = memoryview(data.ljust(size, b"\0"))
    return [zlib.crc32(view[offset : offset + page_bytes]) for offset in range(0, size, page_bytes)]


class Frame(NamedTuple):
    """One version of a page in the write-ahead log, with the CRC-32 of its contents."""

    page: int
    checksum: int
    is_commit: bool


def read_wal_salt(wal: RawFile) -> bytes:
    """Return the value that marks the current frames of a write-ahead log. It changes whenever the log restarts."""
    return wal.read(0, WAL_HEADER_BYTES)[WAL_SALT]


def frame_offset(page_bytes: int, number: int) -> int:
    """Return the position in the write-ahead log of the frame with this number, counting from 0."""
    return WAL_HEADER_BYTES + number * (FRAME_HEADER.size + page_bytes)


def checksum_frame(wal: RawFile, page_bytes: int, number: int) -> int:
    """Return the CRC-32 of the page in the frame with this number."""
    return zlib.crc32(wal.read(frame_offset(page_bytes, number) + FRAME_HEADER.size, page_bytes))


def read_frames(wal: RawFile, page_bytes: int, salt: bytes, first: int) -> Iterator[Frame]:
    """Yield the frames from number `first` on, until the file ends or a frame does not carry `salt`."""
    frame_bytes, count = FRAME_HEADER.size + page_bytes, FIRST_READ_FRAMES
    while True:
        view = memoryview(wal.read(frame_offset(page_bytes, first), count * frame_bytes))
        for end in range(frame_bytes, len(view) + 1, frame_bytes):
            page, database_pages, frame_salt = FRAME_HEADER.unpack_from(view, end - frame_bytes)
            if frame_salt != salt:
                return
            yield Frame(page, zlib.crc32(view[end - page_bytes : end]), database_pages > 0)
        if len(view) < count * frame_bytes:
            return
        first += count
        count = min(2 * count, MAX_READ_FRAMES)


def count_recoverable_frames(wal: RawFile, page_bytes: int) -> int:
    """Return the number of frames that SQLite accepts after a crash, by following its own checksums. This is slow."""
    header = wal.read(0, WAL_HEADER_BYTES)
    if len(header) < WAL_HEADER_BYTES:
        return 0
    byte_order = ">" if header[3] & 1 else "<"
    sums, committed = _extend_wal_checksum((0, 0), header[:24], byte_order), 0
    for number, frame in enumerate(read_frames(wal, page_bytes, header[WAL_SALT], 0)):
        data = wal.read(frame_offset(page_bytes, number), FRAME_HEADER.size + page_bytes)
        sums = _extend_wal_checksum(sums, data[:8] + data[FRAME_HEADER.size :], byte_order)
        if sums != struct.unpack_from(">II", data, 16):
            break
        if frame.is_commit:
            committed = number + 1
    return committed


def _extend_wal_checksum(sums: tuple[int, int], data: bytes, byte_order: str) -> tuple[int, int]:
    first, second = sums
    for even, odd in struct.iter_unpack(f"{byte_order}II", data):
        first = (first + even + second) & 0xFFFFFFFF
        second = (second + odd + first) & 0xFFFFFFFF
    return first, second
