"""A backup's file: the queue as an SQLite file, and behind it a line that says what it should be.

SQLite passes over what follows its last page, so `sqlite3 FILE` opens a backup as it is. Nothing of votes or the log
is in it. Every later release reads it. Next: machine/restoring.py, what becomes of it in a new cluster.
"""

import hashlib
import json
import os
import sqlite3
import tempfile
from collections.abc import Iterable, Iterator
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from glassraft.errors import StorageError
from glassraft.jobqueue.machine import schema
from glassraft.jobqueue.machine.versions import VERSION
from glassraft.util.fsync import sync_file, sync_folder

FORMAT: Final = 1
"""Of the last line, and of what it is about."""

LONGEST_LINE: Final = 4_096
READ_BYTES: Final = 1024 * 1024
_SQLITE: Final = b"SQLite format 3\0"

_APPLIED: Final = (
    "SELECT format, machine_version, cluster_id, applied_index, applied_term, now_ms FROM applied"
    " WHERE one = 1"
)


class BadBackup(StorageError):
    """The file is no backup, or not whole, or of a newer Glassraft."""


@dataclass(frozen=True, slots=True)
class Backup:
    """What a backup's last line says of it."""

    path: Path
    size: int
    """Of the queue's file, in bytes."""
    sha256: str
    """Of the same, in hex."""
    made_ms: int
    release: str
    """Of the program that wrote it."""

    def check(self) -> None:
        """Read all of it. Raises BadBackup where it is not what was written."""
        for _ in self._content():
            pass

    def copy_to(self, target: Path) -> None:
        """Write the queue's file out, while it is checked. Raises BadBackup; what is written is not synced."""
        try:
            with refusing(self.path), target.open("wb") as copy:
                copy.writelines(self._content())
        except BadBackup:
            target.unlink(missing_ok=True)
            raise

    def _content(self) -> Iterator[bytes]:
        """The queue's file in pieces. Raises BadBackup behind the last where they are not what was written."""
        digest, left = hashlib.sha256(), self.size
        with refusing(self.path), self.path.open("rb") as file:
            while left > 0 and (piece := file.read(min(left, READ_BYTES))):
                left -= len(piece)
                digest.update(piece)
                yield piece
        if digest.hexdigest() != self.sha256:
            raise BadBackup(f"{self.path} is damaged (its SHA-256 is not what it was): take another backup")


@dataclass(frozen=True, slots=True)
class Applied:
    """How far the queue of a backup had come."""

    format: int
    machine_version: int
    cluster_id: str
    index: int
    term: int
    now_ms: int


@contextmanager
def refusing(path: Path) -> Any:
    """What the system or SQLite says of the file becomes BadBackup."""
    try:
        yield
    except OSError as error:
        raise BadBackup(f"{path}: {error.strerror or error}") from error
    except sqlite3.Error as error:
        raise BadBackup(f"{path} is damaged ({error}): take another backup") from error


def write(path: Path, content: Iterable[bytes], sha256: str, made_ms: int, release: str) -> Backup:
    """Write a backup of this content, the queue's file in pieces. It has its name once all of it is on disk.

    A backup of that name is replaced then; another file is not. A link stays one. Raises BadBackup.
    """
    if path.exists():
        read(path)
    there = Path(os.path.realpath(path))
    digest, size = hashlib.sha256(), 0
    with refusing(path):
        number, name = tempfile.mkstemp(dir=there.parent, prefix=f"{there.name}.", suffix=".part")
    unfinished = Path(name)
    try:
        with refusing(path):
            with os.fdopen(number, "wb") as file:
                for piece in content:
                    digest.update(piece)
                    size += len(piece)
                    file.write(piece)
                line = {"glassraft_backup": FORMAT, "size": size, "sha256": sha256}
                file.write(_last_line(line | {"made_ms": made_ms, "release": release}))
            if digest.hexdigest() != sha256:
                raise BadBackup("the backup has changed on its way here: take it again")
            sync_file(unfinished)
            unfinished.replace(there)
            sync_folder(there.parent)
    except BaseException:
        with suppress(OSError):
            unfinished.unlink()
        raise
    return Backup(path, size, sha256, made_ms, release)


def _last_line(said: dict[str, Any]) -> bytes:
    return b"\n" + json.dumps(said).encode("ascii") + b"\n"


def read(path: Path) -> Backup:
    """What the file says of itself: check() sees whether that is true. Raises BadBackup."""
    with refusing(path), path.open("rb") as file:
        beginning = file.read(len(_SQLITE))
        length = file.seek(0, os.SEEK_END)
        file.seek(max(0, length - LONGEST_LINE))
        end = file.read()
    if beginning != _SQLITE:
        raise BadBackup(f"{path} is no backup of a Glassraft queue")
    last = end.rstrip(b"\n").rpartition(b"\n")[2]
    try:
        said = json.loads(last)
        format = int(said["glassraft_backup"])
        backup = Backup(path, said["size"], said["sha256"], said["made_ms"], said["release"])
    except (ValueError, KeyError, TypeError):
        raise BadBackup(
            f"{path} is not a whole backup: its end is missing, or it is another SQLite file"
        ) from None
    if format > FORMAT:
        raise _is_newer(path, f"format {format}, this one reads {FORMAT}")
    if backup.size + len(last) + 2 != length:
        raise BadBackup(
            f"{path} is damaged: it has {length:,} bytes, and its last line tells of {backup.size:,}"
        )
    return backup


def _is_newer(path: Path, what: str) -> BadBackup:
    return BadBackup(f"{path} was written by a newer Glassraft ({what}): use that version")


@contextmanager
def opened(path: Path) -> Any:
    """A connection to the queue of a backup, which changes nothing. Raises BadBackup."""
    place = path.resolve().as_uri()
    if not place.startswith("file:///"):  # a share of Windows: SQLite wants its host as a part of the path
        place = place.replace("file://", "file:////", 1)
    with (
        refusing(path),
        closing(sqlite3.connect(f"{place}?mode=ro&immutable=1", uri=True)) as connection,
    ):
        yield connection


def applied(connection: sqlite3.Connection, path: Path) -> Applied:
    """How far the queue had come. Raises BadBackup where this program does not know such tables or commands."""
    with refusing(path):
        row = connection.execute(_APPLIED).fetchone()
    found = Applied(*row)
    if found.format > schema.FORMAT:
        raise _is_newer(path, f"tables of format {found.format}, this one knows {schema.FORMAT}")
    if found.machine_version > VERSION:
        raise _is_newer(path, f"version {found.machine_version} of the queue, this one knows up to {VERSION}")
    return found
