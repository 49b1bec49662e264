"""The locks on an embedded queue's files, which must survive the user's code.

SQLite uses POSIX locks, and a process loses those when it closes any descriptor of the file. A task that copies the
queue's directory does that (sqlite.org/howtocorrupt.html, section 2.2). The locks here belong to one descriptor.
"""

import os
import sqlite3
import struct
import sys
from contextlib import ExitStack, closing, suppress
from io import FileIO
from pathlib import Path
from typing import Final
from weakref import WeakSet

from glassraft.storage.node_identity import FileInUse, open_sqlite_connection, translate_storage_errors
from glassraft.storage.sqlite_pages import LOCK_BYTE_OFFSET
from glassraft.util.private_files import create_if_missing

if sys.platform != "win32" and sys.platform != "emscripten":  # Windows ties every lock to a descriptor.
    import fcntl

SQLITE_PRESENCE_LOCKS: Final = (("", LOCK_BYTE_OFFSET + 2), ("-shm", 128))
"""The file suffixes and offsets of the shared locks by which SQLite knows that another connection is open."""

_FLOCK_STRUCT: Final = struct.Struct("hhqqi0q")

_locked_files: Final[WeakSet[FileIO]] = WeakSet()


def _close_in_forked_child() -> None:
    """Close the inherited descriptors, which would keep a queue locked after its own process was killed."""
    for file in _locked_files:
        file.close()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_close_in_forked_child)


class QueueLock:
    """An exclusive lock on a queue file, held until it is closed or the process exits. Close it after the queue."""

    def __init__(self, file: Path) -> None:
        self._file = file
        lock = file.with_name(f".{file.name}.lock")
        self._opened = ExitStack()
        with self._opened, translate_storage_errors(lock):
            try:
                # This lock is portable, and earlier releases know no other. Any user who can read it can hold it.
                create_if_missing(lock, like=file)
                connection = self._opened.enter_context(closing(open_sqlite_connection(lock)))
                connection.execute("PRAGMA locking_mode = EXCLUSIVE")
                connection.execute("BEGIN EXCLUSIVE")
                if sys.platform != "win32" and sys.platform != "emscripten":
                    create_if_missing(lock.with_suffix(".flock"), like=file)
                    fcntl.flock(self._open(lock.with_suffix(".flock"), "ab"), fcntl.LOCK_EX | fcntl.LOCK_NB)
            except sqlite3.OperationalError, BlockingIOError:
                raise FileInUse(
                    f"{file} is already open in this or another process: an embedded queue belongs to one process; "
                    "close it there, or use a cluster"
                ) from None
            self._opened = self._opened.pop_all()

    def _open(self, path: Path, mode: str) -> FileIO:
        file = self._opened.enter_context(FileIO(path, mode))
        _locked_files.add(file)
        return file

    def keep_sqlite_locks(self) -> ExitStack:
        """Duplicate the locks that keep another program from deleting the write-ahead log when it closes the file.

        Closing the result releases them. Only Linux has suitable locks. Elsewhere the queue notices the deletion before
        it acknowledges a command.
        """
        with ExitStack() as locks:
            if sys.platform == "linux":
                for suffix, offset in SQLITE_PRESENCE_LOCKS:
                    with suppress(OSError):  # The file system may not support them.
                        file = self._open(self._file.with_name(self._file.name + suffix), "rb")
                        request, release = (
                            _FLOCK_STRUCT.pack(kind, os.SEEK_SET, offset, 1, 0)
                            for kind in (fcntl.F_RDLCK, fcntl.F_UNLCK)
                        )
                        fcntl.fcntl(file, fcntl.F_OFD_SETLK, request)
                        locks.callback(fcntl.fcntl, file, fcntl.F_OFD_SETLK, release)
            return locks.pop_all()

    def close(self) -> None:
        self._opened.close()
