"""Functions that make file contents and directory entries durable."""

import errno
import os
import sys
import time
from contextlib import suppress
from pathlib import Path

if sys.platform == "darwin":
    import fcntl

AGAIN_S = 0.1

NOT_KNOWN = (errno.ENOTSUP, errno.EINVAL, errno.ENOTTY)
"""Error numbers with which the various macOS file systems reject F_FULLFSYNC."""


def sync_file(path: Path) -> None:
    """Make a file's contents durable. SQLite must not have it open, because closing it would drop SQLite's locks.

    If the process has run out of file descriptors, wait for one, since that is not a disk failure.
    """
    _sync(path, os.O_RDWR)


def sync_folder(folder: Path) -> None:
    """Make a directory's entries durable. Windows has no such call, but its file systems journal names."""
    if sys.platform != "win32":
        _sync(folder, os.O_RDONLY)


def sync_database(path: Path) -> None:
    """Make SQLite's committed transactions durable by syncing the WAL. SQLite syncs checkpointed pages itself.

    The database file must not be opened here, because closing it would drop SQLite's locks.
    """
    with suppress(FileNotFoundError):  # everything has been checkpointed
        sync_file(path.with_name(path.name + "-wal"))
    sync_folder(path.parent)


def make_folder(folder: Path) -> None:
    """Create a directory and its missing parents so that they survive a power failure.

    An existing directory's entry is synced too, because it may have been created only just before.
    """
    new = [folder, *(above for above in folder.parents if not above.exists())]
    folder.mkdir(parents=True, exist_ok=True)
    for each in new:
        if not os.path.ismount(each):
            with suppress(PermissionError):  # an unreadable parent, which the system syncs eventually
                sync_folder(each.parent)


def _open(path: Path, flags: int) -> int:
    while True:
        try:
            return os.open(path, flags)
        except OSError as error:
            if error.errno not in (errno.EMFILE, errno.ENFILE):
                raise
        time.sleep(AGAIN_S)


def _sync(path: Path, flags: int) -> None:
    """Flush a file or directory to disk. On macOS, prefer F_FULLFSYNC, since fsync leaves data in the drive's cache."""
    descriptor = _open(path, flags)
    try:
        if sys.platform == "darwin":
            try:
                fcntl.fcntl(descriptor, fcntl.F_FULLFSYNC)
                return
            except OSError as error:
                if error.errno not in NOT_KNOWN:
                    raise
        os.fsync(descriptor)
    finally:
        os.close(descriptor)
