"""Functions that make file contents and directory entries durable."""

import errno
import os
import sys
import time
from contextlib import suppress
from pathlib import Path

from glassraft.util.private_files import DIRECTORY_MODE, FILE_MODE

if sys.platform == "darwin":
    import fcntl

OPEN_RETRY_INTERVAL_S = 0.1

FULLFSYNC_UNSUPPORTED_ERRNOS = (errno.ENOTSUP, errno.EINVAL, errno.ENOTTY)
"""Error numbers with which the various macOS file systems reject F_FULLFSYNC."""


def sync_file(path: Path) -> None:
    """Make a file's contents durable. Do not call this on an open SQLite file, as closing it would drop SQLite's locks.

    If the process has run out of file descriptors, wait for one, since that is not a disk failure.
    """
    _fsync_path(path, os.O_RDWR)


def sync_directory(directory: Path) -> None:
    """Make a directory's entries durable. Windows has no such call, but its file systems journal names."""
    if sys.platform != "win32":
        _fsync_path(directory, os.O_RDONLY)


def sync_sqlite_wal(path: Path) -> None:
    """Make SQLite's committed transactions durable by syncing the WAL. SQLite syncs checkpointed pages itself.

    The database file must not be opened here, because closing it would drop SQLite's locks.
    """
    with suppress(FileNotFoundError):  # everything has been checkpointed
        sync_file(path.with_name(path.name + "-wal"))
    sync_directory(path.parent)


def make_directory_durably(directory: Path) -> None:
    """Create a private directory and its missing parents so that they survive a power failure.

    An existing directory's entry is synced too, because it may have been created only just before.
    """
    new = [directory, *(parent for parent in directory.parents if not parent.exists())]
    directory.mkdir(DIRECTORY_MODE, parents=True, exist_ok=True)
    for each in new:
        if not os.path.ismount(each):
            with suppress(PermissionError):  # an unreadable parent, which the system syncs eventually
                sync_directory(each.parent)


def open_with_retry(path: Path, flags: int) -> int:
    """Open a file like `os.open`, but wait for a free descriptor if the process has run out of them."""
    while True:
        try:
            return os.open(path, flags, FILE_MODE)
        except OSError as error:
            if error.errno not in (errno.EMFILE, errno.ENFILE):
                raise
        time.sleep(OPEN_RETRY_INTERVAL_S)


def _fsync_path(path: Path, flags: int) -> None:
    """Flush a file or directory to disk. On macOS, prefer F_FULLFSYNC, since fsync leaves data in the drive's cache."""
    descriptor = open_with_retry(path, flags)
    try:
        if sys.platform == "darwin":
            try:
                fcntl.fcntl(descriptor, fcntl.F_FULLFSYNC)
                return
            except OSError as error:
                if error.errno not in FULLFSYNC_UNSUPPORTED_ERRNOS:
                    raise
        os.fsync(descriptor)
    finally:
        os.close(descriptor)
