"""A snapshot as a file: made of a queue's file, received in chunks, checked, and put in its place (§7).

A snapshot is `VACUUM INTO`: a whole queue.db without free pages, as it was after one entry. It
holds nothing of its maker's vote or log. What stands here takes its time, but for `write_chunk`,
`read_chunk` and `put_in_place`; who calls what on which thread is replica/snapshots.py's business.
"""

import hashlib
import shutil
import sqlite3
from contextlib import closing, suppress
from dataclasses import dataclass
from pathlib import Path

from glassraft.raft.configuration import parse_configuration
from glassraft.raft.messages import LogPosition, SnapshotMeta
from glassraft.storage.identity import (
    DamagedFile,
    DiskFailed,
    Identity,
    check_header,
    connect,
    the_row,
    translated_errors,
)
from glassraft.storage.sqlite_files import pages_of
from glassraft.util.fsync import sync_file, sync_folder

LEFT_FREE_BYTES = 64 * 1024 * 1024
"""What a snapshot leaves free on the disk: the node goes on writing meanwhile, and would stop where it cannot."""

READ_BYTES = 1024 * 1024


@dataclass(frozen=True, slots=True)
class MadeSnapshot:
    """A snapshot that was made here: the last entry that it stands for, its size in bytes, and its SHA-256."""

    last: LogPosition
    size: int
    sha256: str


@dataclass(frozen=True, slots=True)
class SnapshotNames:
    """Where a node keeps its snapshots, beside its raft file."""

    raft_file: Path

    @property
    def stem(self) -> str:
        """What the names of all files of this node begin with."""
        return self.raft_file.name.removesuffix(".raft.db")

    def _beside(self, ending: str) -> Path:
        return self.raft_file.with_name(f"{self.stem}.{ending}.db")

    @property
    def made(self) -> Path:
        """The snapshot that is sent to others."""
        return self._beside("snapshot")

    def incoming(self, number: int) -> Path:
        """One that is being received, the so manyeth since the node started."""
        return self._beside(f"incoming.{number}")

    def installed(self, index: int) -> Path:
        """The queue's file that begins with a snapshot which ends at this index."""
        return self._beside(f"queue.{index}")


def make(queue_file: Path, target: Path) -> MadeSnapshot:
    """Write what `queue_file` has committed to a new file, while its writer goes on.

    Raises DiskFailed or DamagedFile; then there is no such file.
    """
    remove(target)
    try:
        with translated_errors(queue_file), closing(connect(queue_file)) as connection:
            look_for_room(pages_of(connection).used, target)
            connection.execute("VACUUM INTO ?", (str(target),))
        with translated_errors(target):
            with closing(connect(target)) as connection:
                last = last_applied(connection, target)
            return MadeSnapshot(last, target.stat().st_size, sha256_of(target))
    except BaseException:
        remove(target)
        raise


def last_applied(connection: sqlite3.Connection, path: Path) -> LogPosition:
    """The last entry that a queue's file stands for."""
    return LogPosition(*the_row(connection, path, "SELECT applied_term, applied_index FROM applied"))


def look_for_room(size: int, target: Path) -> None:
    """Raises DiskFailed where a file of this size would leave too little of the disk."""
    free, needed = shutil.disk_usage(target.parent).free, size + LEFT_FREE_BYTES
    if free < needed:
        raise DiskFailed(
            f"a copy of {size:,} bytes needs {needed:,} free on the disk of {target}, which has {free:,}: "
            "make room there"
        )


def read_chunk(path: Path, offset: int, size: int) -> bytes:
    """So many bytes from `offset` on, fewer at the end. Raises DiskFailed."""
    with translated_errors(path), path.open("rb") as file:
        file.seek(offset)
        return file.read(size)


def write_chunk(path: Path, offset: int, data: bytes) -> None:
    """Put these bytes where they belong; not synced, which check() does. Raises DiskFailed."""
    with translated_errors(path), path.open("r+b" if offset else "wb") as file:
        file.seek(offset)
        file.write(data)


def check(path: Path, snapshot: SnapshotMeta, identity: Identity) -> str:
    """Make sure that a received file is what `snapshot` says, whole and sound, and this node's from now on.

    Returns its configuration's text. It is on disk when this returns. Raises DamagedFile or DiskFailed.
    """
    with translated_errors(path):
        if path.stat().st_size != snapshot.size or sha256_of(path) != snapshot.sha256:
            raise DamagedFile(f"{path} is not the snapshot {snapshot.id}: its size or its SHA-256 differs")
        with closing(connect(path)) as connection:
            configuration = _check_contents(connection, path, snapshot, identity)
            # Synced with its commit, like everything before it in the file.
            connection.execute("PRAGMA synchronous = FULL")
            connection.execute("UPDATE applied SET node_id = ?", (identity.node_id,))
        sync_file(path)
    return configuration


def _check_contents(
    connection: sqlite3.Connection, path: Path, snapshot: SnapshotMeta, identity: Identity
) -> str:
    check_header(connection, path)
    verdict = connection.execute("PRAGMA integrity_check(1)").fetchone()[0]
    if verdict != "ok":
        raise DamagedFile(f"{path}, the snapshot {snapshot.id}, is damaged: {verdict}")
    term, index, cluster_id, configuration = the_row(
        connection, path, "SELECT applied_term, applied_index, cluster_id, configuration FROM applied"
    )
    if (LogPosition(term, index), cluster_id) != (snapshot.last, identity.cluster_id):
        raise DamagedFile(
            f"{path}, the snapshot {snapshot.id}, stands for entry {index} of term {term} of the cluster {cluster_id}"
        )
    text = str(configuration)
    try:
        if parse_configuration(text) == snapshot.configuration:
            return text
    except ValueError:
        pass
    raise DamagedFile(f"{path}, the snapshot {snapshot.id}, has another configuration: {text[:200]}")


def put_in_place(path: Path, target: Path) -> None:
    """Give a checked snapshot the name under which it will be opened, durably. Nobody may have that file open."""
    with translated_errors(path):
        path.replace(target)
        sync_folder(target.parent)


def remove(path: Path) -> None:
    """Remove a queue's file or a snapshot's, and what SQLite left beside it. What cannot be removed stays."""
    for suffix in ("", "-wal", "-shm", "-journal"):
        with suppress(OSError):  # not there, or on Windows still open in a reader: the next start removes it
            path.with_name(path.name + suffix).unlink()


def sha256_of(path: Path) -> str:
    """Of the whole file, in hex."""
    digest = hashlib.sha256()
    with path.open("rb") as file:
        while data := file.read(READ_BYTES):
            digest.update(data)
    return digest.hexdigest()
