"""A checksum for every page of the queue file, so that a node can detect damage without its peers.

SQLite has no checksums for its database, and checks those of its write-ahead log (WAL) only after a crash. This
module follows SQLite's writes from the outside:

1. After each commit, it reads the new WAL frames and notes their checksums. It also verifies the previous version
   of each changed page, in the database or the WAL, because SQLite has just copied any damage into the new version.
2. It runs the checkpoints. Once all frames are in the database, their checksums go into the checksum file.
3. `verify` compares all other pages with their checksums.

The checksums stay valid if another program checkpoints the file. A frame that it adds is a foreign write, which counts
as damage. After each commit, the count file receives a fingerprint of all pages, which still verifies the file if the
process is killed and another program then checkpoints it.

After a crash, the WAL still holds every page that differs from the checksum file, so a torn checkpoint is not
mistaken for damage.

Comparing tables between nodes would need a majority to say which copy is wrong, and could not protect a single node or
an embedded queue. Checksums on every row would slow down each update. The cost of page checksums is that no other
program may write to the file, and that a VACUUM can look like such a write.
"""

import errno
import os
import sqlite3
import sys
import threading
import zlib
from array import array
from collections.abc import Callable, Collection, Iterable, Iterator
from contextlib import ExitStack, closing, suppress
from functools import partial
from itertools import groupby, islice
from pathlib import Path
from typing import Final, NoReturn

from glassraft.jobqueue.machine import schema
from glassraft.storage.checksum_file import ChecksumFile, QueueVersion, checksum_file_path, read_queue_version
from glassraft.storage.content_checksum import compute_content_checksum
from glassraft.storage.node_identity import DamagedQueueFile, DiskFailed, open_read_only, translate_storage_errors
from glassraft.storage.sqlite_pages import (
    WAL_HEADER_BYTES,
    Frame,
    RawFile,
    checksum_frame,
    checksum_pages,
    count_recoverable_frames,
    frame_offset,
    read_frames,
    read_wal_salt,
    wal_path,
)
from glassraft.storage.transaction_count import TransactionCount, TransactionCountWriter

SLICE_PAGES: Final = 112
"""Number of pages that are read and verified at a time. It equals the first three reads of `read_frames`."""

BAD_SECTOR_ERRNOS: Final = (errno.EIO, errno.EACCES) if sys.platform == "win32" else (errno.EIO,)
"""The errors of a read from a bad sector. Python reports Windows' ERROR_CRC as EACCES."""

MAINTENANCE: Final = "VACUUM, ANALYZE or a change of the journal mode"
FINGERPRINT_MODULUS: Final = 2**64


class FileWasRemoved(DamagedQueueFile):
    """A file was deleted or replaced while it was open. This is not recorded, because the next open can decide."""


def compute_checksums(path: Path, database: RawFile, page_bytes: int, version: QueueVersion) -> ChecksumFile:
    """Return checksums for the present contents of a queue file, and save them next to it."""
    pages = database.size() // page_bytes
    checksums = array("I")
    for first in range(1, pages + 1, SLICE_PAGES):
        checksums.extend(checksum_pages(database, page_bytes, first, min(SLICE_PAGES, pages + 1 - first)))
    computed = ChecksumFile(checksum_file_path(path), page_bytes, checksums, version)
    computed.save_or_delete()
    return computed


def _compare_pages(database: RawFile, recorded: ChecksumFile, first: int, count: int, skipped: Collection[int]) -> str:
    """Describe the first damage in `count` pages, starting at page `first`, or return "" if there is none."""
    expected = recorded.checksums[first - 1 : first - 1 + count]
    try:
        found = checksum_pages(database, recorded.page_bytes, first, len(expected))
    except OSError as error:
        if error.errno not in BAD_SECTOR_ERRNOS:
            raise
        return f"the disk cannot read page {first} or one of those that follow it"
    for page, (ours, theirs) in enumerate(zip(expected, found, strict=True), first):
        if ours != theirs and page not in skipped:
            return f"page {page} does not match its checksum" + (f", as after {MAINTENANCE}" if page == 1 else "")
    return ""


def find_damage_without_sqlite(path: Path, database: RawFile, recorded: ChecksumFile) -> str:
    """Describe the first damaged page of a queue file that SQLite may be unable to open, or return ""."""
    in_wal: set[int] = set()
    with suppress(FileNotFoundError), closing(RawFile(wal_path(path))) as wal:
        in_wal = {frame.page for frame in read_frames(wal, recorded.page_bytes, read_wal_salt(wal), 0)}
    slices = range(1, len(recorded.checksums) + 1, SLICE_PAGES)
    return next(filter(None, (_compare_pages(database, recorded, first, SLICE_PAGES, in_wal) for first in slices)), "")


class PageChecksums:
    """The checksums of an open queue file. Only the writing thread may call `begin`, `commit` and `checkpoint`.

    The methods raise `DamagedQueueFile`, `OSError` or `sqlite3.Error`.
    """

    def __init__(self, path: Path, connection: sqlite3.Connection, database: RawFile, recorded: ChecksumFile) -> None:
        """Start to track the checksums of a queue file.

        SQLite may have recovered committed frames from the WAL when it opened the file. They are included in the
        checksums, and then checkpointed.
        """
        self._path, self._connection, self._database, self._recorded = path, connection, database, recorded
        self._lock = threading.RLock()
        self._is_closed = False
        self._frames = array("I")
        """The checksum of each committed frame in the WAL."""
        self._unsettled: dict[int, int] = {}
        """The newest checksum of each page that has changed since the last complete checkpoint."""
        self._newest_frames: dict[int, int] = {}
        """The number of the newest frame of each of those pages."""
        self._version = read_queue_version(connection, path)
        self._version_being_committed: QueueVersion | None = None
        self._blank_checksum = zlib.crc32(bytes(recorded.page_bytes))
        self._fingerprint = sum(
            _weigh(page, checksum - self._blank_checksum) for page, checksum in enumerate(recorded.checksums, 1)
        )
        self._count: TransactionCountWriter | None = None
        with ExitStack() as on_failure:
            self._wal = on_failure.enter_context(closing(RawFile(wal_path(path))))
            self._reader = on_failure.enter_context(closing(open_read_only(path)))
            self._salt = read_wal_salt(self._wal)
            self._take_over_wal()
            self._files = on_failure.pop_all()

    def check_fingerprint(self, counted: TransactionCount | None) -> None:
        """Verify the file against the fingerprint of its last commit, if the count file has that."""
        own = self._make_count()
        if counted and counted.transactions == own.transactions and counted.fingerprint not in (0, own.fingerprint):
            self.fail(f"it has changed since its last commit, as after a foreign write, {MAINTENANCE}")

    def start_counting(self) -> None:
        """Start to write the count file, once the old one has served as evidence."""
        self._count = self._files.enter_context(closing(TransactionCountWriter(self._path, self._make_count())))

    def stop_counting(self) -> None:
        count, self._count = self._count, None
        if count is not None:
            count.close()

    def record_contents(self) -> None:
        """Verify a checkpointed file, and add the checksum of its rows to the count file."""
        assert self._count is not None
        checksum = compute_content_checksum(self._connection, self._database)
        for _ in self.verify(from_disk=False):
            pass
        self._count.write(self._make_count()._replace(content_checksum=checksum))

    def _make_count(self) -> TransactionCount:
        fingerprint = self._fingerprint % FINGERPRINT_MODULUS
        return TransactionCount(schema.FORMAT_VERSION, self._version.applied_index, fingerprint)

    def _take_over_wal(self) -> None:
        try:
            # A checkpoint is the quick way to learn how many frames SQLite has accepted. Invalid ones may follow.
            with translate_storage_errors(self._path):
                frames, is_complete = self._run_checkpoint("PASSIVE")
        except DiskFailed:  # On a full disk, the WAL keeps its frames.
            frames, is_complete = count_recoverable_frames(self._wal, self._recorded.page_bytes), False
        self._add_frames(islice(self._read_frames(0), frames))
        if is_complete and self._wal.size():
            self._settle()
            self._connection.execute("PRAGMA busy_timeout = 0")  # Do not wait for an operator's `sqlite3`.
            self._run_checkpoint("TRUNCATE")
        elif next(self._read_frames(frames), None):  # They must not be mistaken for the next transaction's frames.
            os.truncate(wal_path(self._path), frame_offset(self._recorded.page_bytes, frames))

    @property
    def wal_frames(self) -> int:
        return len(self._frames)

    def _read_frames(self, first: int) -> Iterator[Frame]:
        return read_frames(self._wal, self._recorded.page_bytes, self._salt, first)

    def _add_frames(self, frames: Iterable[Frame]) -> None:
        for frame in frames:
            fingerprint = self._fingerprint + _weigh(frame.page, frame.checksum - self._checksum_of(frame.page))
            # These come first, so that an interrupted call can be repeated.
            self._unsettled[frame.page], self._fingerprint = frame.checksum, fingerprint
            self._frames.append(frame.checksum)
            self._newest_frames[frame.page] = len(self._frames) - 1

    def _checksum_of(self, page: int) -> int:
        if page in self._unsettled:
            return self._unsettled[page]
        checksums = self._recorded.checksums
        return checksums[page - 1] if page <= len(checksums) else self._blank_checksum

    def begin(self) -> None:
        """Begin a transaction. No other program can write until it ends, so the next committed frames are its own."""
        self._connection.execute("BEGIN IMMEDIATE")
        self.read_new_frames()

    def commit(self) -> None:
        """Commit the transaction and note its pages. Raises `FileWasRemoved` if a restart could not find them."""
        with self._lock:
            self._version_being_committed = read_queue_version(self._connection, self._path)
            try:
                # While this reader sees the old state, no other program can checkpoint the new frames.
                self._reader.execute("BEGIN")
                self._reader.execute("PRAGMA schema_version").fetchall()
                self._connection.execute("COMMIT")
                self.read_new_frames()
            finally:
                self._reader.rollback()
        self.check_files_are_in_place()

    def read_new_frames(self) -> None:
        """Note the frames of this connection's last commit, and fail if any other frame changes a page.

        The call after that commit normally notes them, but Ctrl-C may interrupt it.
        """
        with self._lock:
            self._raise_if_closed()
            self.raise_if_damaged()
            salt = read_wal_salt(self._wal)
            if salt != self._salt:
                self._settle()  # Pages remain only if another program ran the checkpoint.
                self._salt, self._frames = salt, array("I")
            transactions = _split_into_transactions(self._read_frames(len(self._frames)))
            if self._version_being_committed is not None:
                self._add_own_transaction(next(transactions, []), self._version_being_committed)
            for frames in transactions:
                if any(frame.checksum != self._checksum_of(frame.page) for frame in frames):
                    self.fail("another program has written to it, for example with VACUUM or ANALYZE")
                self._add_frames(frames)

    def _add_own_transaction(self, frames: list[Frame], version: QueueVersion) -> None:
        """Verify the versions from which a transaction's pages were made, and note the new ones."""
        changed = {frame.page for frame in frames}
        self._verify_pages(sorted(changed - self._unsettled.keys()))
        self._verify_newest_frames(changed & self._newest_frames.keys())
        self._add_frames(frames)
        self._version, self._version_being_committed = version if frames else self._version, None
        if self._count is not None:
            with suppress(OSError):  # A count that is too low is harmless.
                self._count.write(self._make_count())

    def _verify_pages(self, pages: list[int]) -> None:
        for _, run in groupby(enumerate(pages), key=lambda each: (each[1] - each[0], each[1] // SLICE_PAGES)):
            consecutive = [page for _, page in run]
            if damage := _compare_pages(self._database, self._recorded, consecutive[0], len(consecutive), ()):
                self.fail(damage)

    def _verify_newest_frames(self, pages: Iterable[int]) -> None:
        for page in pages:
            number = self._newest_frames[page]
            is_suspect = checksum_frame(self._wal, self._recorded.page_bytes, number) != self._frames[number]
            if is_suspect and (damage := self._find_damaged_frame(number)):
                self.fail(damage)

    def checkpoint(self) -> bool:
        """Copy the WAL into the database. Return False if a reader prevents that, so that a later call must do it."""
        with self._lock:
            self.read_new_frames()
            if self._unsettled and self._run_checkpoint("PASSIVE")[1]:
                for first in range(0, len(self._frames), SLICE_PAGES):
                    if damage := self._find_damaged_frame(first):
                        self.fail(damage)
                self._settle()
            return not self._unsettled

    def _run_checkpoint(self, mode: str) -> tuple[int, bool]:
        """Return the number of frames in the WAL, and whether all of them are now in the database."""
        is_busy, frames, copied = self._connection.execute(f"PRAGMA wal_checkpoint({mode})").fetchone()
        return max(0, frames), not is_busy and frames == copied

    def _settle(self) -> None:
        """Save the checksums of the pages that a complete checkpoint has written to the database."""
        if not self._unsettled:
            return
        recorded, changed = self._recorded, list(self._unsettled)
        # SQLite never writes a page that it allocates and frees within one transaction.
        added = range(len(recorded.checksums) + 1, max(changed) + 1)
        recorded.checksums.extend([self._blank_checksum] * len(added))
        for page, checksum in self._unsettled.items():
            recorded.checksums[page - 1] = checksum
        recorded.version = self._version
        recorded.save_or_delete([*changed, *added])
        self._newest_frames, self._unsettled = {}, {}

    def verify(self, *, from_disk: bool) -> Iterator[int]:
        """Verify all pages, and yield the number of bytes after each slice. Any thread may call this.

        With `from_disk`, bypass the operating system's cache. Raises `DiskFailed` if the file is closed before the end.
        """
        page_bytes = self._recorded.page_bytes
        self.check_files_are_in_place()
        self.read_new_frames()
        for first in range(0, len(self._frames), SLICE_PAGES):
            self._check_slice(partial(self._find_damaged_frame, first, from_disk))
            yield SLICE_PAGES * page_bytes
        first = 1
        while first <= len(self._recorded.checksums):
            self._check_slice(partial(self._find_damaged_page, first, from_disk))
            yield SLICE_PAGES * page_bytes
            first += SLICE_PAGES
        self.raise_if_damaged()

    def check_files_are_in_place(self) -> None:
        """Raise `FileWasRemoved` if the database or its WAL was deleted or replaced while it was open."""
        if not (self._database.is_in_place() and self._wal.is_in_place()):
            self._raise_if_closed()
            raise FileWasRemoved.at(self._path, "one of its files was deleted or replaced while it was open")

    def _raise_if_closed(self) -> None:
        if self._is_closed:
            raise DiskFailed(f"{self._path} was closed while it was being verified")

    def _check_slice(self, find_damage: Callable[[], str]) -> None:
        """Look for damage without delaying the writer. A checkpoint can fake a mismatch, so confirm it when locked."""
        with suppress(ValueError):  # The file is closed.
            if not find_damage():
                return
        with self._lock:
            self._raise_if_closed()
            if damage := find_damage():
                self.fail(damage)

    def _find_damaged_page(self, first: int, from_disk: bool) -> str:
        page_bytes = self._recorded.page_bytes
        if from_disk:
            self._database.drop_from_cache((first - 1) * page_bytes, SLICE_PAGES * page_bytes)
        return _compare_pages(self._database, self._recorded, first, SLICE_PAGES, self._unsettled)

    def _find_damaged_frame(self, first: int, from_disk: bool = False) -> str:
        if not self._unsettled:  # The frames are obsolete, and SQLite may be overwriting them.
            return ""
        if from_disk:
            start, end = (frame_offset(self._recorded.page_bytes, each) for each in (first, first + SLICE_PAGES))
            self._wal.drop_from_cache(start - WAL_HEADER_BYTES, end - start)
        expected = self._frames[first : first + SLICE_PAGES].tolist()
        if [frame.checksum for frame in islice(self._read_frames(first), len(expected))] == expected:
            return ""
        is_obsolete = read_wal_salt(self._wal) != self._salt and self._was_checkpointed_by_another_program()
        return "" if is_obsolete else "its write-ahead log does not match its checksums"

    def _was_checkpointed_by_another_program(self) -> bool:
        return all(
            checksum_pages(self._database, self._recorded.page_bytes, page, 1) == [checksum]
            for page, checksum in self._unsettled.copy().items()
        )

    def raise_if_damaged(self) -> None:
        if self._recorded.damage:
            raise DamagedQueueFile.at(self._path, self._recorded.damage)

    def record_damage(self, damage: str) -> None:
        """Mark the file as damaged for good. Otherwise the next checkpoint or restart could hide the evidence."""
        with self._lock:
            if not self._is_closed:
                record_damage(self._recorded, damage)

    def fail(self, damage: str) -> NoReturn:
        self.record_damage(damage)
        raise DamagedQueueFile.at(self._path, damage)

    def close(self) -> None:
        """Close the side files. Call this before closing the connection, which deletes the WAL."""
        with self._lock:
            self._is_closed = True
            self._files.close()


def _split_into_transactions(frames: Iterable[Frame]) -> Iterator[list[Frame]]:
    """Yield the frames of each committed transaction. Any others are left over from one that was rolled back."""
    transaction: list[Frame] = []
    for frame in frames:
        transaction.append(frame)
        if frame.is_commit:
            yield transaction
            transaction = []


def _weigh(page: int, checksum: int) -> int:
    """Return a page's term in the fingerprint. The fingerprint is a sum, so a commit updates only its own pages."""
    return (zlib.crc32(page.to_bytes(4, "little")) << 1 | 1) * checksum


def record_damage(recorded: ChecksumFile, damage: str) -> None:
    """Save the first damage found in a queue file, as far as the disk allows."""
    if not recorded.damage:
        recorded.damage = damage
        with suppress(OSError):
            recorded.save(())
