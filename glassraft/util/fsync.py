"""Making files durable: their contents, and their names."""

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
"""How the file systems of macOS refuse F_FULLFSYNC; each has its own way."""


def sync_file(path: Path) -> None:
    """Make a file's contents durable. Nobody else may have it open: closing it drops SQLite's locks.

    Where this process has no descriptor left it waits for one: that is no failure of the disk.
    """
    _sync(path, os.O_RDWR)


def sync_folder(folder: Path) -> None:
    """Make a new file's name durable too. Windows has no such call, and its file systems journal names."""
    if sys.platform != "win32":
        _sync(folder, os.O_RDONLY)


def sync_database(path: Path) -> None:
    """Make durable what SQLite has committed to a file: it writes its log, and syncs what it copies from there itself.

    The file itself must not be opened here: closing it would drop SQLite's locks on it.
    """
    with suppress(FileNotFoundError):  # all of it is in the file already
        sync_file(path.with_name(path.name + "-wal"))
    sync_folder(path.parent)


def make_folder(folder: Path) -> None:
    """Make a folder where there is none, with those above it, so that it is there after a power failure, too.

    One that is there may have been made a moment ago, so its name is made durable as well.
    """
    new = [folder, *(above for above in folder.parents if not above.exists())]
    folder.mkdir(parents=True, exist_ok=True)
    for each in new:
        if not os.path.ismount(each):
            with suppress(
                PermissionError
            ):  # of a folder that this user may not read; the system syncs it in time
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
    """On macOS, fsync leaves the data in the drive's own cache; what does more is not known to network folders."""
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
