"""The record of which cluster and node a database file belongs to, and checks shared by all storage code.

config.json only bootstraps a cluster. Its values are stored in each node's files, and a later start with different
values is rejected, because changing the quorum manually can lose committed entries.
"""

import json
import sqlite3
import sys
from collections.abc import Mapping
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Self

from glassraft.errors import StorageError
from glassraft.jobqueue.payload_checksums import DamagedPayload
from glassraft.raft.configuration import Address, Configuration, encode_configuration
from glassraft.storage.address_overrides import load_address_overrides
from glassraft.storage.sqlite_pages import wal_path
from glassraft.util import host_port
from glassraft.util.bug_reports import WrappedBug
from glassraft.util.fsync import sync_file
from glassraft.util.suggested_commands import format_command

SQLITE_APPLICATION_ID = 0x676C7266  # "glrf", stored in the header of each file
FORMAT_VERSION = 2
"""The format of the Raft file, and the highest that this version reads. Format 2 added the checksums."""
QUEUE_FILE_HEADER_VERSION = 1
"""The same field in a queue file. It stays at 1, so that nodes of earlier releases can install snapshots."""

MIN_SQLITE_VERSION = (3, 37, 0)
"""The first SQLite version with STRICT tables. Older versions report the Raft file as corrupt."""

_IS_SYNCED_BY_APPLE_SQL = "SELECT synchronous >= 2 AND sqlite_source_id() LIKE '%apl' FROM pragma_synchronous"


class DamagedFile(StorageError):
    """The file is not a database, or its contents are inconsistent or do not match their checksums."""

    _problem = ""

    @classmethod
    def at(cls, path: Path, problem: str) -> Self:
        """Return the error for a `problem` in the file at `path`. The caller knows the remedy, if one is needed."""
        error = cls(f"{path} is damaged ({problem})")
        error._problem = problem
        return error

    @property
    def problem(self) -> str:
        """The description of the damage, without the file's path."""
        return self._problem or str(self)


class DamagedRaftFile(DamagedFile):
    """The Raft file is damaged or has lost writes, so the node may have forgotten votes or acknowledged entries."""


class DamagedQueueFile(DamagedFile):
    """The queue file is damaged. The log or a snapshot can rebuild it."""


class StatementFailed(StorageError, WrappedBug):
    """SQLite rejected a statement. That is a bug, unless a verification of the file then finds damage."""


class MissingOrMismatchedFile(StorageError):
    """A node's file is missing, replaced by a recovery, or made for another node, cluster, member list or version."""


class DiskFailed(StorageError):
    """A read or write failed because the disk is full or faulty, or permission was denied."""


class FileInUse(DiskFailed):
    """Another process has locked the file, which means that the node is already running."""


@dataclass(frozen=True, slots=True)
class Identity:
    """The cluster and node that a set of files belongs to. `members` maps initial members' IDs to "host:port".

    In a stored identity, `members` is empty if the node joined an existing cluster or the membership has changed.
    The configuration in the log then applies instead of config.json.
    """

    cluster_id: str
    cluster: str
    node_id: int
    members: Mapping[int, str]

    def encode_members(self) -> str:
        """Return the members as the canonical JSON that is stored in the Raft file."""
        return json.dumps({str(id): self.members[id] for id in sorted(self.members)}, separators=(",", ":"))

    def encode_initial_configuration(self) -> str:
        """Return the initial cluster configuration, encoded like a configuration entry in the log."""
        addresses = {id: host_port.parse_address(address) for id, address in self.members.items()}
        return encode_configuration(Configuration(tuple(sorted(addresses))), addresses, 0)

    def has_same_members(self, members: Mapping[int, str]) -> bool:
        """Return True if `members` equals this identity's members after normalising the addresses."""
        own, others = (
            {id: host_port.normalise_address(address) for id, address in each.items()}
            for each in (self.members, members)
        )
        return own == others

    def check_matches_stored(self, stored: "Identity", path: Path) -> None:
        """Raise `MissingOrMismatchedFile` if the node, cluster or members `stored` in a file differ from this
        configured identity.

        An empty `self.cluster_id` matches any cluster ID.
        """
        if stored.node_id != self.node_id:
            raise MissingOrMismatchedFile(
                f"{path} belongs to n{stored.node_id}, not to n{self.node_id}: give each node its own files"
            )
        if stored.cluster != self.cluster:
            raise MissingOrMismatchedFile(
                f'{path} belongs to the cluster "{stored.cluster}", but config.json describes "{self.cluster}": use '
                "that cluster's config.json or another data directory, or delete its data and start a new cluster "
                f"({format_command('cluster run --fresh')})"
            )
        if stored.members and not self.has_same_members(stored.members):
            raise MissingOrMismatchedFile(
                f"{path} was created for {describe_members(stored.members)}, but {describe_members(self.members)} are "
                "configured. Editing the member list can lose committed entries. Start with the original list, and "
                f"change the membership with {format_command('cluster add')} and remove. Only if the jobs are "
                "disposable, delete the data directory on every host to start a new cluster"
            )
        if self.cluster_id and stored.cluster_id != self.cluster_id:
            raise MissingOrMismatchedFile(
                f"{path} belongs to another cluster with the same name (ID {stored.cluster_id}, not "
                f"{self.cluster_id}): use a separate data directory, or delete its data and start a new cluster "
                f"({format_command('cluster run --fresh')})"
            )


def check_addresses_unchanged(configured: Identity, stored: Identity, last: tuple[int, int], path: Path) -> None:
    """Raise `MissingOrMismatchedFile` if only the members' addresses differ. The log ends at `last` (term, index)."""
    is_same_node = (stored.cluster, stored.node_id) == (configured.cluster, configured.node_id)
    has_same_ids = stored.members.keys() == configured.members.keys()
    if is_same_node and has_same_ids and not configured.has_same_members(stored.members):
        raise MissingOrMismatchedFile(
            f"{path} was created for {describe_members(stored.members)}, and its log ends at entry {last[1]} of term "
            f"{last[0]}, but {describe_members(configured.members)} are configured. If the addresses have changed, "
            "start every node once with --new-addresses, which loses nothing. Otherwise correct config.json"
        )


def describe_members(members: Mapping[int, str]) -> str:
    """Format a member list for an error message, such as "2 nodes (n1 at a:1, n2 at b:2)"."""
    return f"{len(members)} nodes (" + ", ".join(f"n{id} at {members[id]}" for id in sorted(members)) + ")"


def parse_members(text: str) -> dict[int, str]:
    return {int(id): str(address) for id, address in json.loads(text).items()}


def check_sqlite_version() -> None:
    """Raise `StorageError` if Python's SQLite library is too old for a node's files."""
    if sqlite3.sqlite_version_info < MIN_SQLITE_VERSION:
        needed = ".".join(map(str, MIN_SQLITE_VERSION))
        raise StorageError(
            f"this Python has SQLite {sqlite3.sqlite_version}, but a node needs {needed} or later: use a Python with "
            "a newer SQLite. Clients and workers do not have this requirement"
        )


def read_identity_from_file(raft_file: Path) -> Identity | None:
    """Return the cluster and node that a Raft database belongs to, or None if the file does not exist.

    Raises `StorageError` if the file is unreadable, and `FileInUse` if its node is running.
    """
    check_sqlite_version()
    if not raft_file.exists():
        return None
    with closing(open_read_only(raft_file)) as connection, translate_storage_errors(raft_file):
        check_database_header(connection, raft_file)
        return read_identity_from_database(connection, raft_file)


def read_identity_from_database(connection: sqlite3.Connection, path: Path) -> Identity:
    row = fetch_required_row(connection, path, "SELECT cluster_id, cluster, node_id, members FROM identity")
    (newest,) = fetch_required_row(connection, path, "SELECT max(idx) FROM membership")
    members = {} if newest else parse_members(row[3])
    for id, address in load_address_overrides(path, row[0]).addresses.items():
        if id in members:
            members[id] = host_port.format_address(*address)
    return Identity(row[0], row[1], row[2], members)


def read_latest_members(raft_file: Path) -> tuple[int, dict[int, Address]]:
    """Return the log index and the member addresses of the latest configuration in a Raft file.

    Raises `StorageError` if the file is unreadable, and `FileInUse` if its node is running.
    """
    check_sqlite_version()
    with closing(open_read_only(raft_file)) as connection, translate_storage_errors(raft_file):
        check_database_header(connection, raft_file)
        query = "SELECT cluster_id, idx, configuration FROM identity, membership ORDER BY idx DESC LIMIT 1"
        cluster_id, index, text = fetch_required_row(connection, raft_file, query)
    return index, load_address_overrides(raft_file, cluster_id).parse_addresses(text)


def read_last_log_position(raft_file: Path) -> tuple[int, int]:
    """Return the last term and index in a Raft file's log or snapshot. Raises `StorageError` or `FileInUse`."""
    check_sqlite_version()
    with closing(open_read_only(raft_file)) as connection, translate_storage_errors(raft_file):
        check_database_header(connection, raft_file)
        return read_last_log_position_from_database(connection, raft_file)


def read_last_log_position_from_database(connection: sqlite3.Connection, path: Path) -> tuple[int, int]:
    entries = "SELECT term, idx FROM log UNION ALL SELECT term, idx FROM snapshot"
    term, index = fetch_required_row(connection, path, f"{entries} ORDER BY idx DESC LIMIT 1")
    return term, index


def fetch_required_row(connection: sqlite3.Connection, path: Path, query: str) -> tuple[Any, ...]:
    """Return the first row of a query that must have a result. Raises `DamagedFile` if it has none."""
    row: tuple[Any, ...] | None = connection.execute(query).fetchone()
    if row is None:
        raise DamagedFile.at(path, f"{query} returned no rows")
    return row


def open_sqlite_connection(path: Path) -> sqlite3.Connection:
    """Open a SQLite connection in autocommit mode that may be passed between threads."""
    with translate_storage_errors(path):
        connection = sqlite3.connect(path, isolation_level=None, check_same_thread=False, timeout=1.0)
        # Debian's SQLite overwrites deleted data with zeros, which stalls a node for seconds after a large delete.
        connection.execute("PRAGMA secure_delete = OFF")
        if sys.platform == "darwin":  # on macOS, a plain fsync does not flush the drive's cache
            connection.execute("PRAGMA fullfsync = 1")
            connection.execute("PRAGMA checkpoint_fullfsync = 1")
        return connection


def finish_synced_commit(connection: sqlite3.Connection, path: Path) -> None:
    """Flush the drive's cache after a commit that must be durable, if SQLite has not. Raises `OSError`.

    Apple's build of SQLite only orders writes when it is asked for a full sync. Its source ID ends in "apl".
    """
    if sys.platform == "darwin" and connection.execute(_IS_SYNCED_BY_APPLE_SQL).fetchone()[0]:
        sync_file(wal_path(path))


def open_read_only(path: Path) -> sqlite3.Connection:
    """Open a connection that cannot change the database. Closing an ordinary one would checkpoint it."""
    uri = path.resolve().as_uri()
    if not uri.startswith("file:///"):  # a Windows network share: SQLite expects the host in the path
        uri = uri.replace("file://", "file:////", 1)
    with translate_storage_errors(path):
        return sqlite3.connect(f"{uri}?mode=ro", uri=True, isolation_level=None, check_same_thread=False, timeout=1.0)


def check_database_header(connection: sqlite3.Connection, path: Path) -> None:
    """Raise `MissingOrMismatchedFile` if the database is not a Glassraft file or has a newer format."""
    application_id = connection.execute("PRAGMA application_id").fetchone()[0]
    version = connection.execute("PRAGMA user_version").fetchone()[0]
    if application_id != SQLITE_APPLICATION_ID:
        raise MissingOrMismatchedFile(f"{path} is not a Glassraft file: move it away, or use another data directory")
    if version > FORMAT_VERSION:
        raise MissingOrMismatchedFile(
            f"{path} was written by a newer Glassraft version (format {version}; this version reads format "
            f"{FORMAT_VERSION}): start the node with the newer version"
        )


def write_database_header(connection: sqlite3.Connection, version: int = QUEUE_FILE_HEADER_VERSION) -> None:
    connection.execute(f"PRAGMA application_id = {SQLITE_APPLICATION_ID}")
    connection.execute(f"PRAGMA user_version = {version}")


def check_integrity(connection: sqlite3.Connection, path: Path) -> None:
    """Run SQLite's `quick_check` and raise `DamagedFile` if it fails."""
    result = connection.execute("PRAGMA quick_check(1)").fetchone()[0]
    if result != "ok":
        raise DamagedFile.at(path, " ".join(result.split()))


class translate_storage_errors:
    """A context manager that converts SQLite and OS errors to a `StorageError` that names the file and gives advice.

    A missing table or a violated constraint can result from damage or from a bug. It counts as damage only until the
    file has passed the checks for opening it. After that, pass `is_checked` to get `StatementFailed`.
    """

    def __init__(self, path: Path, *, is_checked: bool = False) -> None:
        self.path = path
        self._is_checked = is_checked

    def __enter__(self) -> None: ...

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        if error is not None:
            self._raise_translated(error)

    def _raise_translated(self, error: BaseException) -> None:
        """Raise the `StorageError` that corresponds to `error`, or return if there is none."""
        if isinstance(error, OSError):
            raise self._make_disk_error(error.strerror or str(error)) from error
        if isinstance(error, DamagedPayload):
            raise DamagedQueueFile.at(self.path, str(error)) from error
        if isinstance(error, UnicodeDecodeError) or _is_undecodable_text(error):
            raise DamagedFile.at(self.path, "it contains text that is not UTF-8") from error
        if not isinstance(error, sqlite3.Error):
            return
        code = getattr(error, "sqlite_errorcode", None)
        if code is None:
            return  # misuse of the sqlite3 module is a bug, not a storage error
        if code & SQLITE_PRIMARY_CODE_MASK in (sqlite3.SQLITE_BUSY, sqlite3.SQLITE_LOCKED):
            raise FileInUse(
                f"{self.path} is in use by another process: stop that node first, or end the other program's "
                "transaction"
            ) from error
        if code & SQLITE_PRIMARY_CODE_MASK in DISK_ERROR_CODES:
            raise self._make_disk_error(str(error)) from error
        may_be_damage = _may_show_damage(error, code)
        if is_statement_error(error) and (self._is_checked or not may_be_damage):
            raise StatementFailed(f"{self.path}: SQLite rejected a statement: {error}") from error
        if may_be_damage:
            raise DamagedFile.at(self.path, str(error)) from error
        name = getattr(error, "sqlite_errorname", code)
        raise StorageError(
            f"{self.path}: SQLite {sqlite3.sqlite_version} failed: {error} ({name}). This does not mean that the file "
            "is damaged: restart the node"
        ) from error

    def _make_disk_error(self, text: str) -> DiskFailed:
        return DiskFailed(f"{self.path}: {text}: check the free disk space and the permissions, then restart the node")


def is_statement_error(error: BaseException) -> bool:
    """Return True for the errors that wrong SQL or wrong parameters cause in an intact file."""
    code = getattr(error, "sqlite_errorcode", 0) & SQLITE_PRIMARY_CODE_MASK
    if code in (sqlite3.SQLITE_ERROR, sqlite3.SQLITE_CONSTRAINT, sqlite3.SQLITE_MISMATCH):
        return not str(error).startswith(DAMAGED_HEADER_MESSAGE)
    return isinstance(error, sqlite3.ProgrammingError)


def _may_show_damage(error: sqlite3.Error, code: int) -> bool:
    return code & SQLITE_PRIMARY_CODE_MASK in CORRUPTION_ERROR_CODES or str(error).startswith(CORRUPTION_MESSAGES)


def _is_undecodable_text(error: BaseException) -> bool:
    return isinstance(error, sqlite3.OperationalError) and str(error).startswith("Could not decode")


SQLITE_PRIMARY_CODE_MASK = 0xFF

DISK_ERROR_CODES = (
    sqlite3.SQLITE_CANTOPEN,
    sqlite3.SQLITE_FULL,
    sqlite3.SQLITE_IOERR,
    sqlite3.SQLITE_PERM,
    sqlite3.SQLITE_READONLY,
)
"""SQLite error codes that indicate a problem with the disk or with permissions."""

CORRUPTION_ERROR_CODES = (
    sqlite3.SQLITE_CONSTRAINT,
    sqlite3.SQLITE_CORRUPT,
    sqlite3.SQLITE_MISMATCH,
    sqlite3.SQLITE_NOTADB,
)
"""SQLite error codes that indicate a corrupt or inconsistent file."""

DAMAGED_HEADER_MESSAGE = "unsupported file format"
CORRUPTION_MESSAGES = ("no such ", DAMAGED_HEADER_MESSAGE)
"""Beginnings of the messages with which SQLite reports damage under its generic error code."""
