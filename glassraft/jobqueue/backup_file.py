"""The backup file format: the queue's SQLite database, followed by a JSON trailer with its size and checksum.

SQLite ignores data after its last page, so `sqlite3 FILE` can open a backup directly. A backup contains no votes
or log entries, and every later release can read it. machine/restoring.py describes how a new cluster adopts one.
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
"""Version of the backup file format, recorded in the trailer."""

LONGEST_LINE: Final = 4_096
READ_BYTES: Final = 1024 * 1024
_SQLITE: Final = b"SQLite format 3\0"

_APPLIED: Final = (
    "SELECT format, machine_version, cluster_id, applied_index, applied_term, now_ms FROM applied"
    " WHERE one = 1"
)


class BadBackup(StorageError):
    """The file is not a backup, is damaged or inaccessible, or was written by a newer Glassraft."""


@dataclass(frozen=True, slots=True)
class Backup:
    """A backup file and the metadata in its trailer."""

    path: Path
    size: int
    """Size of the database in bytes, excluding the trailer."""
    sha256: str
    """SHA-256 of the database, in hexadecimal."""
    made_ms: int
    release: str
    """Glassraft version that wrote the backup."""

    def check(self) -> None:
        """Read the whole backup and raise `BadBackup` if its checksum does not match."""
        for _ in self._content():
            pass

    def copy_to(self, target: Path) -> None:
        """Copy the database to `target` without syncing it. Raise `BadBackup` if its checksum does not match."""
        try:
            with refusing(self.path), target.open("wb") as copy:
                copy.writelines(self._content())
        except BadBackup:
            target.unlink(missing_ok=True)
            raise

    def _content(self) -> Iterator[bytes]:
        """Yield the database in chunks, then raise `BadBackup` if its checksum does not match."""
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
    """The versions, cluster ID and last applied log entry of the queue in a backup."""

    format: int
    machine_version: int
    cluster_id: str
    index: int
    term: int
    now_ms: int


@contextmanager
def refusing(path: Path) -> Any:
    """Convert OS and SQLite errors raised inside the block to `BadBackup`."""
    try:
        yield
    except OSError as error:
        raise BadBackup(f"{path}: {error.strerror or error}") from error
    except sqlite3.Error as error:
        raise BadBackup(f"{path} is damaged ({error}): take another backup") from error


def write(path: Path, content: Iterable[bytes], sha256: str, made_ms: int, release: str) -> Backup:
    """Write a backup atomically and durably from chunks of the queue's database.

    An existing backup at `path` is replaced, and a symbolic link is followed. Raise `BadBackup` if `path` is
    another kind of file, if the content does not match `sha256`, or if writing fails.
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
    """Read a backup's trailer, or raise `BadBackup`. Use `Backup.check` to verify the checksum."""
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
    """Open a read-only SQLite connection to a backup. Errors are raised as `BadBackup`."""
    place = path.resolve().as_uri()
    if not place.startswith("file:///"):  # a Windows network share: SQLite expects the host in the path
        place = place.replace("file://", "file:////", 1)
    with (
        refusing(path),
        closing(sqlite3.connect(f"{place}?mode=ro&immutable=1", uri=True)) as connection,
    ):
        yield connection


def applied(connection: sqlite3.Connection, path: Path) -> Applied:
    """Return a backup's `AppliedState`. Raise `BadBackup` if its schema or state machine version is too new."""
    with refusing(path):
        row = connection.execute(_APPLIED).fetchone()
    found = Applied(*row)
    if found.format > schema.FORMAT:
        raise _is_newer(path, f"tables of format {found.format}, this one knows {schema.FORMAT}")
    if found.machine_version > VERSION:
        raise _is_newer(path, f"version {found.machine_version} of the queue, this one knows up to {VERSION}")
    return found
