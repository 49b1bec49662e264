"""Opening and closing one queue file, together with the checksums that protect it."""

import sqlite3
from contextlib import ExitStack, closing, suppress
from pathlib import Path
from typing import Final

from glassraft.errors import StorageError
from glassraft.jobqueue.machine import schema
from glassraft.jobqueue.payload_checksums import add_and_verify_checksums, verify_checksums
from glassraft.storage.checksum_file import ChecksumFile, checksum_file_path, delete_checksum_file, read_queue_version
from glassraft.storage.content_checksum import was_only_maintained
from glassraft.storage.expected_tables import TablesDiffer, describe_missing_in_queue, describe_missing_indexes
from glassraft.storage.node_identity import (
    DamagedFile,
    DamagedQueueFile,
    DiskFailed,
    Identity,
    MissingOrMismatchedFile,
    check_database_header,
    check_integrity,
    fetch_required_row,
    open_read_only,
    open_sqlite_connection,
    translate_storage_errors,
)
from glassraft.storage.page_checksums import PageChecksums, compute_checksums, find_damage_without_sqlite, record_damage
from glassraft.storage.sqlite_pages import RawFile, checksum_pages, has_wal
from glassraft.storage.transaction_count import read_transaction_count

MAX_BYTES_VERIFIED_AT_STARTUP: Final = 64 * 1024 * 1024
"""Maximum size of a queue file that is verified before it is used. The first scrub verifies a larger one."""

WRITE_LOCK_TIMEOUT_MS: Final = 30_000
"""How long to wait for another program's write lock. A checkpoint holds it while it waits for readers."""


class QueueFile:
    """The writing connection to a queue file, and its page checksums.

    Args:
        path: An existing queue file.
        identity: The cluster and node that the file must belong to.
        thorough: Verify everything, whatever the size of the file.
        accepts_older_copy: Use the file even if it is older than its checksums. If a node's file goes back in time,
            its disk has lost writes. An embedded queue's owner may have restored a copy.

    Raises:
        MissingOrMismatchedFile, DamagedQueueFile, DiskFailed: The file cannot be used.
    """

    def __init__(self, path: Path, identity: Identity, *, thorough: bool, accepts_older_copy: bool) -> None:
        self.path = path
        with translate_storage_errors(path):
            self._recorded = ChecksumFile.load(path)
            if self._recorded is not None and self._recorded.damage:
                _drop_suspicion_if_restored(path, self._recorded)
                thorough = True
            self._raw = RawFile(path)
        self._pages: PageChecksums | None = None
        try:
            self.connection = open_sqlite_connection(path)
        except BaseException:
            self._raw.close()
            raise
        try:
            with translate_storage_errors(path):
                self._open(identity, thorough, accepts_older_copy)
        except BaseException as error:
            self.close_after(error)
            raise

    @property
    def pages(self) -> PageChecksums:
        assert self._pages is not None
        return self._pages

    def _open(self, identity: Identity, thorough: bool, accepts_older_copy: bool) -> None:
        check_database_header(self.connection, self.path)
        self._check_owner_and_format(identity)
        self.connection.execute("PRAGMA journal_mode = WAL")
        self.connection.execute("PRAGMA synchronous = NORMAL")
        self.connection.execute("PRAGMA wal_autocheckpoint = 0")
        recorded = self._recorded
        # An operator accepts a file as it is by deleting its checksums.
        counted = None if recorded is None else read_transaction_count(self.path)
        if (
            counted
            and counted.content_checksum
            and was_only_maintained(self.connection, self._raw, counted.content_checksum)
        ):
            recorded = counted = None
        is_new = recorded is None or self._was_replaced(recorded, accepts_older_copy)
        if recorded is None or is_new:
            recorded = self._accept_present_contents()
        self._pages = PageChecksums(self.path, self.connection, self._raw, recorded)
        self._pages.check_fingerprint(counted)
        if not is_new and (thorough or self._raw.size() <= MAX_BYTES_VERIFIED_AT_STARTUP):
            for _ in self._pages.verify(from_disk=False):
                pass
        if missing := describe_missing_in_queue(self.connection):
            raise TablesDiffer(self.path, missing)  # `close_after` first verifies a file of any size.
        if not is_new and thorough:
            check_integrity(self.connection, self.path)
            verify_checksums(self.connection)
        self._pages.start_counting()
        self.connection.execute(f"PRAGMA busy_timeout = {WRITE_LOCK_TIMEOUT_MS}")

    def _check_owner_and_format(self, identity: Identity) -> None:
        cluster_id, node_id, format = fetch_required_row(
            self.connection, self.path, "SELECT cluster_id, node_id, format FROM applied"
        )
        if format != schema.FORMAT_VERSION:
            raise MissingOrMismatchedFile(
                f"{self.path} has schema format {format}, but this Glassraft version reads format "
                f"{schema.FORMAT_VERSION}: use the version that wrote it, or create a new cluster in another "
                "data directory"
            )
        if (cluster_id, node_id) != (identity.cluster_id, identity.node_id):
            raise MissingOrMismatchedFile(
                f"{self.path} belongs to n{node_id} of the cluster {cluster_id}, but the Raft file next to it "
                f"belongs to n{identity.node_id} of {identity.cluster_id}: restore the matching file"
            )

    def _was_replaced(self, recorded: ChecksumFile, accepts_older_copy: bool) -> bool:
        """Return True if another program has changed the file, so that the checksums no longer apply.

        For example, `sqlite3` checkpoints and deletes the write-ahead log that a killed node has left.
        """
        version, then = read_queue_version(self.connection, self.path), recorded.version
        is_older = version.applied_index < then.applied_index
        if version.is_another_version_than(then):
            if not has_wal(self.path) and (accepts_older_copy or not is_older):
                return True
            if not is_older and self._has_missed_checkpoint(recorded):
                return True
        if is_older:
            raise DamagedQueueFile.at(
                self.path,
                f"it has lost synced writes: its last applied entry went back from {then.applied_index} to "
                f"{version.applied_index}",
            )
        return False

    def _has_missed_checkpoint(self, recorded: ChecksumFile) -> bool:
        """Return True if the process was killed after the WAL had restarted behind another program's checkpoint.

        Every commit changes the page of the table `applied`, so only a checkpoint changes it in the main file.
        """
        (page,) = fetch_required_row(
            self.connection, self.path, "SELECT rootpage FROM sqlite_master WHERE name = 'applied'"
        )
        was_checkpointed = checksum_pages(self._raw, recorded.page_bytes, page, 1) != [
            *recorded.checksums[page - 1 : page]
        ]
        return was_checkpointed and bool(find_damage_without_sqlite(self.path, self._raw, recorded))

    def _accept_present_contents(self) -> ChecksumFile:
        """Check a file that has no valid page checksums by other means, and then compute them."""
        self._recorded = None
        delete_checksum_file(checksum_file_path(self.path))
        check_integrity(self.connection, self.path)
        self.connection.execute("PRAGMA wal_autocheckpoint = 4000")  # The next step may rewrite most of the file.
        add_and_verify_checksums(self.connection)
        # New checksums would make an incomplete file look intact.
        if missing := describe_missing_in_queue(self.connection) or describe_missing_indexes(self.connection):
            problem = f"it lacks {' and '.join(missing)}, and has no checksums that could show it to be intact"
            raise DamagedQueueFile.at(self.path, problem)
        self.connection.execute("DROP TABLE IF EXISTS sqlite_stat1")  # The queries are written for the default plans.
        self.connection.execute("PRAGMA wal_autocheckpoint = 0")
        self._recorded = _compute_checksums(self.path, self.connection, self._raw)
        return self._recorded

    def close_after(self, error: BaseException) -> None:
        """Close a file that could not be opened, and raise `DamagedQueueFile` if damage explains the `error`.

        Damage can cause almost any error, such as an unknown format or a value of the wrong type.
        """
        damage = error.problem if isinstance(error, DamagedFile) else ""
        try:
            if self._recorded is not None and self._may_be_caused_by_damage(error):
                with suppress(OSError):
                    damage = damage or find_damage_without_sqlite(self.path, self._raw, self._recorded)
                if damage:
                    record_damage(self._recorded, damage)
        finally:
            with suppress(sqlite3.Error):
                self.close()
        if damage and not isinstance(error, DamagedQueueFile):
            raise DamagedQueueFile.at(self.path, damage) from error

    def _may_be_caused_by_damage(self, error: BaseException) -> bool:
        if isinstance(error, DiskFailed):  # SQLite treats a file as read-only if these bytes of its header change.
            return self._raw.read(18, 2) != b"\2\2"
        return isinstance(error, Exception)

    def close(self, *, keep_wal: bool = True) -> None:
        """Close the file. Pass `keep_wal=False` only after a complete checkpoint. Raises `sqlite3.Error`.

        The last connection to close would checkpoint without updating the checksums, unless it is read-only.
        """
        with ExitStack() as files:
            files.callback(self._raw.close)
            with suppress(StorageError, sqlite3.Error, OSError):
                if keep_wal and has_wal(self.path):
                    files.enter_context(closing(open_read_only(self.path))).execute("PRAGMA schema_version").fetchall()
            files.callback(self.connection.close)
            if self._pages is not None:
                self._pages.close()


def _drop_suspicion_if_restored(path: Path, recorded: ChecksumFile) -> None:
    """Forget recorded damage if the file is again exactly what was checksummed. Otherwise raise `DamagedQueueFile`."""
    with closing(RawFile(path)) as raw:
        if has_wal(path) or not recorded.checksums or find_damage_without_sqlite(path, raw, recorded):
            raise DamagedQueueFile.at(path, recorded.damage)
    recorded.damage = ""
    recorded.save(())


def _compute_checksums(path: Path, connection: sqlite3.Connection, raw: RawFile) -> ChecksumFile:
    connection.execute("PRAGMA wal_checkpoint(PASSIVE)").fetchall()
    (page_bytes,) = connection.execute("PRAGMA page_size").fetchone()
    return compute_checksums(path, raw, page_bytes, read_queue_version(connection, path))


def add_checksums_to_received_file(path: Path) -> None:
    """Verify the payloads in a received snapshot, and compute its page checksums.

    Doing this in advance lets the node open the file without a delay.
    """
    with (
        translate_storage_errors(path),
        closing(RawFile(path)) as raw,
        closing(open_sqlite_connection(path)) as connection,
    ):
        connection.execute("PRAGMA journal_mode = WAL")
        add_and_verify_checksums(connection)
        _compute_checksums(path, connection, raw)
