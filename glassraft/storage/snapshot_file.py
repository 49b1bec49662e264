"""Snapshot files: creating, transferring in chunks, verifying and installing them (§7).

A snapshot is a compact copy (`VACUUM INTO`) of the queue file as of one log entry. It contains no vote and no
log. Except for `read_chunk`, `write_chunk` and `rename_durably`, the operations are slow; replica/snapshots.py
decides which thread runs them.
"""

import hashlib
import shutil
import sqlite3
from contextlib import closing, suppress
from dataclasses import dataclass
from pathlib import Path

from glassraft.raft.configuration import parse_configuration
from glassraft.raft.messages import LogPosition, SnapshotMeta
from glassraft.storage import checksum_file, transaction_count
from glassraft.storage.checksum_file import checksum_file_path
from glassraft.storage.node_identity import (
    DamagedFile,
    DiskFailed,
    Identity,
    check_database_header,
    fetch_required_row,
    open_read_only,
    open_sqlite_connection,
    translate_storage_errors,
)
from glassraft.storage.queue_file import add_checksums_to_received_file
from glassraft.storage.sqlite_files import measure_used_and_free_bytes
from glassraft.util.fsync import sync_directory, sync_file
from glassraft.util.private_files import create_if_missing, private_opener

MIN_FREE_DISK_BYTES = 64 * 1024 * 1024
"""Disk space that must remain free after a snapshot is written, because the node stops if its own writes fail."""

HASH_CHUNK_BYTES = 1024 * 1024


@dataclass(frozen=True, slots=True)
class CreatedSnapshot:
    """A locally created snapshot's last included entry, size in bytes and SHA-256."""

    last: LogPosition
    size: int
    sha256: str


@dataclass(frozen=True, slots=True)
class SnapshotPaths:
    """The paths of a node's snapshot files, which are in the same directory as its Raft file."""

    raft_file: Path

    @property
    def file_name_prefix(self) -> str:
        """The common prefix of the node's file names, such as "node-1"."""
        return self.raft_file.name.removesuffix(".raft.db")

    def _sibling_path(self, suffix: str) -> Path:
        return self.raft_file.with_name(f"{self.file_name_prefix}.{suffix}.db")

    @property
    def outgoing_snapshot_path(self) -> Path:
        return self._sibling_path("snapshot")

    def incoming_snapshot_path(self, number: int) -> Path:
        """Return the path for the `number`th snapshot received since the node started."""
        return self._sibling_path(f"incoming.{number}")

    def installed_snapshot_path(self, index: int) -> Path:
        """Return the path that a snapshot up to log `index` gets when it is installed as the queue's database."""
        return self._sibling_path(f"queue.{index}")

    @property
    def placeholder_path(self) -> Path:
        """The path of the empty queue that stands in for a suspect one until a snapshot arrives."""
        return self.installed_snapshot_path(0)

    def alternative_snapshot_path(self, index: int) -> Path:
        """Return another path for the same snapshot, in the form that `inspect` and `--fresh` recognise."""
        return self._sibling_path(f"queue.0{index}")


def create(queue_file: Path, target: Path) -> CreatedSnapshot:
    """Create a snapshot by copying the queue's database to `target`, as last committed, without blocking the writer.

    This does not verify the pages that it copies, as `QueueStore.create_snapshot` does. Raises `DiskFailed` or
    `DamagedFile`, in which case `target` is deleted.
    """
    remove_database(target)
    try:
        with translate_storage_errors(queue_file), closing(open_read_only(queue_file)) as connection:
            check_free_space(measure_used_and_free_bytes(connection).used, target)
            with translate_storage_errors(target):
                create_if_missing(target)
            connection.execute("VACUUM INTO ?", (str(target),))
        with translate_storage_errors(target):
            with closing(open_sqlite_connection(target)) as connection:
                last = read_last_applied_position(connection, target)
            return CreatedSnapshot(last, target.stat().st_size, hash_file(target))
    except BaseException:
        remove_database(target)
        raise


def read_last_applied_position(connection: sqlite3.Connection, path: Path) -> LogPosition:
    """Return the term and index of the last entry applied to a queue file."""
    return LogPosition(*fetch_required_row(connection, path, "SELECT applied_term, applied_index FROM applied"))


def check_free_space(size: int, target: Path) -> None:
    """Raise `DiskFailed` if writing `size` bytes to `target` would leave too little free disk space."""
    free, needed = shutil.disk_usage(target.parent).free, size + MIN_FREE_DISK_BYTES
    if free < needed:
        raise DiskFailed(
            f"a copy of {size:,} bytes needs {needed:,} bytes free on the disk of {target}, which has {free:,}: free "
            "up disk space"
        )


def read_chunk(path: Path, offset: int, size: int) -> bytes:
    """Return up to `size` bytes of a file, starting at `offset`. Raises `DiskFailed`."""
    with translate_storage_errors(path), path.open("rb") as file:
        file.seek(offset)
        return file.read(size)


def write_chunk(path: Path, offset: int, data: bytes) -> None:
    """Write a snapshot chunk at `offset`. The file is not synced until `verify`. Raises `DiskFailed`."""
    with translate_storage_errors(path), open(path, "r+b" if offset else "wb", opener=private_opener) as file:
        file.seek(offset)
        file.write(data)


def verify(path: Path, snapshot: SnapshotMeta, identity: Identity) -> str:
    """Check a received snapshot file against its expected size and hash, write this node's ID into it, and sync it.

    Return the snapshot's encoded cluster configuration. Raises `DamagedFile` or `DiskFailed`.
    """
    with translate_storage_errors(path):
        if path.stat().st_size != snapshot.size or hash_file(path) != snapshot.sha256:
            raise DamagedFile(f"{path} does not match the snapshot {snapshot.id}: its size or SHA-256 checksum differs")
        with closing(open_sqlite_connection(path)) as connection:
            configuration = _check_contents(connection, path, snapshot, identity)
            # The commit also syncs all earlier writes to the file.
            connection.execute("PRAGMA synchronous = FULL")
            connection.execute("UPDATE applied SET node_id = ?", (identity.node_id,))
        add_checksums_to_received_file(path)
        sync_file(path)
    return configuration


def _check_contents(connection: sqlite3.Connection, path: Path, snapshot: SnapshotMeta, identity: Identity) -> str:
    check_database_header(connection, path)
    result = connection.execute("PRAGMA integrity_check(1)").fetchone()[0]
    if result != "ok":
        raise DamagedFile(f"{path} (snapshot {snapshot.id}) is damaged: {result}")
    term, index, cluster_id, configuration = fetch_required_row(
        connection, path, "SELECT applied_term, applied_index, cluster_id, configuration FROM applied"
    )
    if (LogPosition(term, index), cluster_id) != (snapshot.last, identity.cluster_id):
        raise DamagedFile(
            f"{path} (snapshot {snapshot.id}) does not match its metadata: it ends at entry {index} of term {term} of "
            f"the cluster {cluster_id}"
        )
    text = str(configuration)
    try:
        if parse_configuration(text) == snapshot.configuration:
            return text
    except ValueError:
        pass
    raise DamagedFile(f"{path} (snapshot {snapshot.id}) has an unexpected cluster configuration: {text[:200]}")


def rename_durably(path: Path, target: Path) -> None:
    """Rename a verified snapshot to `target` and sync the directory. The file must not be open."""
    with translate_storage_errors(path):
        path.replace(target)
        with suppress(FileNotFoundError):
            checksum_file_path(path).replace(checksum_file_path(target))
        sync_directory(target.parent)


def remove_database(path: Path) -> None:
    """Delete a database and its auxiliary files, ignoring errors."""
    for suffix in ("", "-wal", "-shm", "-journal", checksum_file.SUFFIX, transaction_count.SUFFIX):
        with suppress(OSError):  # missing, or still open on Windows; the next start deletes it
            path.with_name(path.name + suffix).unlink()


def hash_file(path: Path) -> str:
    """Return the SHA-256 of a file's contents as a hexadecimal string."""
    digest = hashlib.sha256()
    with path.open("rb") as file:
        while data := file.read(HASH_CHUNK_BYTES):
            digest.update(data)
    return digest.hexdigest()
