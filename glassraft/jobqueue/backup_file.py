"""The backup file format: the queue's SQLite database, followed by a JSON trailer with its size and checksum.

SQLite ignores data after its last page, so `sqlite3 FILE` can open a backup directly. A backup contains no votes
or log entries, and every later release can read it. machine/backup_restore.py describes how one is restored.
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
from glassraft.jobqueue import payload_checksums
from glassraft.jobqueue.machine import schema
from glassraft.jobqueue.machine.cluster_ids import derive_log_index_to_job_id_offset
from glassraft.jobqueue.machine.state_machine_versions import LATEST_STATE_MACHINE_VERSION
from glassraft.util.fsync import sync_directory, sync_file
from glassraft.util.private_files import keep_permissions, private_opener
from glassraft.util.suggested_commands import format_command

BACKUP_FORMAT_VERSION: Final = 1

MAX_TRAILER_BYTES: Final = 4_096
READ_CHUNK_BYTES: Final = 1024 * 1024
_SQLITE_MAGIC: Final = b"SQLite format 3\0"

_BACKUP_METADATA_SQL: Final = (
    "SELECT format, machine_version, cluster_id, applied_index, applied_term, now_ms FROM applied WHERE one = 1"
)

_DAMAGE_ERRORS: Final = (sqlite3.Error, UnicodeDecodeError, payload_checksums.DamagedPayload)
"""What reading a damaged database raises. SQLite's message about a damaged schema may itself be undecodable."""


class BadBackup(StorageError):
    """The file is not a backup, is damaged or inaccessible, or was written by a newer Glassraft."""


class BackupWrittenBeside(BadBackup):
    """The destination holds a backup that may be another cluster's last copy, so the new one has another name."""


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

    def verify_checksum(self) -> None:
        """Read the whole backup and raise `BadBackup` if its checksum does not match."""
        for _ in self._read_chunks():
            pass

    def verify(self) -> None:
        """Check the SHA-256, the database's structure and every job's checksums. Raise `BadBackup` on damage."""
        self.verify_checksum()
        with open_database(self.path) as connection:
            verify_contents(connection, self.path)

    def copy_to(self, target: Path) -> None:
        """Copy the database to `target` without syncing it. Raise `BadBackup` if its checksum does not match."""
        try:
            with _raise_as_bad_backup(self.path), open(target, "wb", opener=private_opener) as copy:
                copy.writelines(self._read_chunks())
        except BadBackup:
            target.unlink(missing_ok=True)
            raise

    def _read_chunks(self) -> Iterator[bytes]:
        """Yield the database in chunks, then raise `BadBackup` if its checksum does not match."""
        digest, remaining = hashlib.sha256(), self.size
        with _raise_as_bad_backup(self.path), self.path.open("rb") as file:
            while remaining > 0 and (chunk := file.read(min(remaining, READ_CHUNK_BYTES))):
                remaining -= len(chunk)
                digest.update(chunk)
                yield chunk
        if digest.hexdigest() != self.sha256:
            raise BadBackup(f"{self.path} is damaged (SHA-256 checksum mismatch): take another backup")


@dataclass(frozen=True, slots=True)
class BackupMetadata:
    """Metadata of the database in a backup: its versions, cluster ID and last applied log entry."""

    format: int
    machine_version: int
    cluster_id: str
    index: int
    term: int
    now_ms: int


@contextmanager
def _raise_as_bad_backup(path: Path) -> Any:
    try:
        yield
    except OSError as error:
        raise BadBackup(f"{path}: {error.strerror or error}") from error
    except _DAMAGE_ERRORS as error:
        raise BadBackup(f"{path} is damaged ({error}): take another backup") from error


def write(path: Path, content: Iterable[bytes], sha256: str, made_ms: int, release: str) -> Backup:
    """Write a backup atomically and durably from chunks of the queue's database.

    A related cluster's backup at `path` is replaced, and a symbolic link is followed. Raise `BadBackup` if `path` is
    another kind of file, if the content does not match `sha256` or is damaged, or if writing fails. An existing
    backup is then left unchanged. If it is an unrelated cluster's, write next to it and raise `BackupWrittenBeside`.
    """
    if path.exists():
        read(path)
    target = Path(os.path.realpath(path))
    digest, size = hashlib.sha256(), 0
    with _raise_as_bad_backup(path):
        descriptor, name = tempfile.mkstemp(dir=target.parent, prefix=f"{target.name}.", suffix=".part")
    temporary = Path(name)
    try:
        with _raise_as_bad_backup(path):
            with os.fdopen(descriptor, "wb") as file:
                for chunk in content:
                    digest.update(chunk)
                    size += len(chunk)
                    file.write(chunk)
                trailer = {"glassraft_backup": BACKUP_FORMAT_VERSION, "size": size, "sha256": sha256}
                file.write(_encode_trailer(trailer | {"made_ms": made_ms, "release": release}))
            if digest.hexdigest() != sha256:
                raise BadBackup("the backup was corrupted in transit (SHA-256 checksum mismatch): take it again")
            _verify_before_replacing(temporary, path)
            sync_file(temporary)
            destination = _choose_destination(temporary, target)
            keep_permissions(destination, temporary)
            temporary.replace(destination)
            sync_directory(target.parent)
    except BaseException:
        with suppress(OSError):
            temporary.unlink()
        raise
    if destination != target:
        raise BackupWrittenBeside(
            f"{path} was kept, because it is not recognisable as this cluster's backup. The new backup is "
            f"{destination}. If the cluster has lost its data, restore the old backup; otherwise move or delete it"
        )
    return Backup(path, size, sha256, made_ms, release)


def _choose_destination(new: Path, target: Path) -> Path:
    """Return `target`, unless it holds an unrelated cluster's backup.

    A restore or a recovery changes the cluster's ID, but not the offset of its job IDs. The other name contains that
    offset, so a nightly backup keeps replacing one file, and a third cluster does not replace it.
    """
    offset = _read_job_id_offset(new)
    with suppress(*_DAMAGE_ERRORS, ValueError):  # A damaged backup may be another cluster's, too.
        if not target.exists() or _read_job_id_offset(target) == offset:
            return target
    return target.with_name(f"{target.name}.cluster-{offset:x}")


def _read_job_id_offset(path: Path) -> int:
    with closing(_connect_read_only(path)) as connection:
        (cluster_id,) = connection.execute("SELECT cluster_id FROM applied WHERE one = 1").fetchone() or (None,)
    if not isinstance(cluster_id, str):
        raise sqlite3.DatabaseError("it has no cluster ID")
    return derive_log_index_to_job_id_offset(cluster_id)


def _verify_before_replacing(temporary: Path, path: Path) -> None:
    with closing(_connect_read_only(temporary)) as connection:
        try:
            _check_database(connection)
        except _DAMAGE_ERRORS as error:
            raise BadBackup(
                f"{path} was not written, because the copy that the cluster sent is damaged ({error}): run "
                f"{format_command('doctor --deep')}, then take the backup again"
            ) from error


def _encode_trailer(trailer: dict[str, Any]) -> bytes:
    return b"\n" + json.dumps(trailer).encode("ascii") + b"\n"


def read(path: Path) -> Backup:
    """Read a backup's trailer, or raise `BadBackup`. Use `Backup.verify` to check its contents."""
    with _raise_as_bad_backup(path), path.open("rb") as file:
        magic = file.read(len(_SQLITE_MAGIC))
        length = file.seek(0, os.SEEK_END)
        file.seek(max(0, length - MAX_TRAILER_BYTES))
        tail = file.read()
    if magic != _SQLITE_MAGIC:
        raise BadBackup(f"{path} is not a Glassraft backup")
    last_line = tail.rstrip(b"\n").rpartition(b"\n")[2]
    try:
        trailer = json.loads(last_line)
        version = int(trailer["glassraft_backup"])
        backup = Backup(path, trailer["size"], trailer["sha256"], trailer["made_ms"], trailer["release"])
    except ValueError, KeyError, TypeError:
        raise BadBackup(f"{path} is not a complete backup: it is truncated, or is some other SQLite file") from None
    if version > BACKUP_FORMAT_VERSION:
        raise _newer_version_error(path, f"backup format {version}; this version reads up to {BACKUP_FORMAT_VERSION}")
    if backup.size + len(last_line) + 2 != length:
        raise BadBackup(
            f"{path} is damaged: it has {length:,} bytes, but its trailer records {backup.size:,} bytes of data"
        )
    return backup


def _newer_version_error(path: Path, detail: str) -> BadBackup:
    return BadBackup(f"{path} was written by a newer Glassraft ({detail}): use that version")


@contextmanager
def open_database(path: Path) -> Any:
    """Open a read-only SQLite connection to a backup. Errors are raised as `BadBackup`."""
    with _raise_as_bad_backup(path), closing(_connect_read_only(path)) as connection:
        payload_checksums.emulate_missing_checksum_columns(connection)
        yield connection


def _connect_read_only(path: Path) -> sqlite3.Connection:
    uri = path.resolve().as_uri()
    if not uri.startswith("file:///"):  # a Windows network share: SQLite expects the host in the path
        uri = uri.replace("file://", "file:////", 1)
    return sqlite3.connect(f"{uri}?mode=ro&immutable=1", uri=True)


def verify_contents(connection: sqlite3.Connection, path: Path) -> None:
    """Check the structure and the jobs' checksums of the backup at `path`, or of a copy. Raise `BadBackup`."""
    read_backup_metadata(connection, path)
    with _raise_as_bad_backup(path):
        _check_database(connection)


def _check_database(connection: sqlite3.Connection) -> None:
    (result,) = connection.execute("PRAGMA integrity_check(1)").fetchone()
    if result != "ok":
        raise sqlite3.DatabaseError(" ".join(result.split()))
    row = connection.execute("SELECT format FROM applied WHERE one = 1").fetchone()
    if row is None or row[0] <= schema.FORMAT_VERSION:  # A newer cluster's tables are unknown to this release.
        payload_checksums.verify_checksums(connection)


def read_backup_metadata(connection: sqlite3.Connection, path: Path) -> BackupMetadata:
    """Return the metadata of a backup's database. Raise `BadBackup` if a newer Glassraft wrote it."""
    with _raise_as_bad_backup(path):
        row = connection.execute(_BACKUP_METADATA_SQL).fetchone()
    if row is None:
        raise BadBackup(f"{path} is damaged (its table `applied` is empty): take another backup")
    state = BackupMetadata(*row)
    if state.format > schema.FORMAT_VERSION:
        raise _newer_version_error(
            path, f"schema version {state.format}; this version reads up to {schema.FORMAT_VERSION}"
        )
    if state.machine_version > LATEST_STATE_MACHINE_VERSION:
        raise _newer_version_error(
            path,
            f"state machine version {state.machine_version}; "
            f"this version supports up to {LATEST_STATE_MACHINE_VERSION}",
        )
    return state
