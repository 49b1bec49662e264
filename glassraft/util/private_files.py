"""Permissions of the files that hold jobs or secrets: a new file is private, and an existing one keeps its permissions.

Each file gets its mode when it is created. The umask is left alone, because tasks and the host program share it.
Windows has no modes: a file inherits the access list of its directory, which Python restricts for mode 0o700.
"""

import os
import stat
import sys
from contextlib import suppress
from pathlib import Path
from typing import Final

FILE_MODE: Final = 0o600
DIRECTORY_MODE: Final = 0o700


def private_opener(path: str | Path, flags: int) -> int:
    """Open a file like `os.open`, and make it private if it is new. Pass this as the `opener` of `open`."""
    return os.open(path, flags, FILE_MODE)


def create_if_missing(path: Path, *, like: Path | None = None) -> None:
    """Create an empty file, which is private unless it gets the permissions of an existing file `like`.

    An existing file is not opened, because closing it would drop SQLite's locks.
    """
    with suppress(FileExistsError), open(path, "xb", opener=private_opener) as file:
        if like is not None and like.exists():
            copy_permissions(like.stat(), file.fileno())


def keep_permissions(old: Path, new: Path) -> None:
    """Give the finished file `new` the permissions of the file that it will replace, if there is one.

    Another user's file is ignored: in a shared directory, anyone could have put it there to read its successor.
    """
    with suppress(OSError), new.open("rb") as file:
        status = old.stat()
        if status.st_uid == os.fstat(file.fileno()).st_uid:
            copy_permissions(status, file.fileno(), at_least=0)


def copy_permissions(source: os.stat_result, target: int, *, at_least: int = FILE_MODE) -> None:
    """Give the new, private file `target` the group and mode of `source`. Root also gives it the same owner."""
    if sys.platform != "win32":
        with suppress(OSError):  # It stays private if this user is not in that group, or the file system has no modes.
            if os.geteuid() == 0 or os.fstat(target).st_gid != source.st_gid:
                os.fchown(target, source.st_uid if os.geteuid() == 0 else -1, source.st_gid)
            os.fchmod(target, stat.S_IMODE(source.st_mode) | at_least)


def is_open_to_other_users(file: Path) -> bool:
    """Return whether the modes of a file and its directories let a user other than its owner or root read or write."""
    owner = file.stat().st_uid
    can_enter = all(_grants_to_other_users(directory, stat.S_IXOTH, owner) for directory in file.resolve().parents)
    return can_enter and _grants_to_other_users(file, stat.S_IROTH | stat.S_IWOTH, owner)


def _grants_to_other_users(path: Path, bits_of_others: int, owner: int) -> bool:
    """Return whether the mode gives one of these permissions to everyone, or to a group with another member."""
    if sys.platform == "win32":
        return False
    import grp
    import pwd

    status = path.stat()
    if status.st_mode & bits_of_others:
        return True
    if not status.st_mode & bits_of_others << 3:
        return False
    members: list[str] = []
    with suppress(KeyError):  # in a container, a group often has no name
        members = grp.getgrgid(status.st_gid).gr_mem
    others = (user for user in pwd.getpwall() if user.pw_uid not in (0, owner))
    return any(user.pw_gid == status.st_gid or user.pw_name in members for user in others)
