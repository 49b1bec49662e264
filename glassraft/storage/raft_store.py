"""node-N.raft.db: the SQLite database with a node's term, vote and log (the persistent state of Figure 2).

Everything that a `Ready` needs to persist is written in one transaction with one sync. The node locks the file
exclusively. raft_checksums.py describes how damage is detected, and transaction_count.py how lost writes are.
"""

import math
import os
import sqlite3
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, closing, suppress
from pathlib import Path

from glassraft.errors import StorageError
from glassraft.raft.configuration import Address, Configuration, parse_configuration
from glassraft.raft.inputs import Persisted
from glassraft.raft.log import MAX_BYTES_IN_MEMORY, MAX_ENTRIES_IN_MEMORY, Log
from glassraft.raft.messages import EMPTY_LOG_POSITION, Entry, LogPosition
from glassraft.raft.ready import HardState, SnapshotInstallation
from glassraft.storage import forced_recovery
from glassraft.storage.address_overrides import load_address_overrides
from glassraft.storage.expected_tables import describe_missing_columns, list_created_tables, read_tables
from glassraft.storage.node_identity import (
    FORMAT_VERSION,
    SQLITE_APPLICATION_ID,
    DamagedFile,
    DamagedRaftFile,
    DiskFailed,
    Identity,
    MissingOrMismatchedFile,
    check_addresses_unchanged,
    check_database_header,
    check_integrity,
    check_sqlite_version,
    fetch_required_row,
    finish_synced_commit,
    open_sqlite_connection,
    read_identity_from_database,
    read_last_log_position_from_database,
    translate_storage_errors,
    write_database_header,
)
from glassraft.storage.raft_checksums import (
    DamagedLogEntry,
    Seal,
    add_seal,
    compute_seal,
    entry_checksum,
    migrate_from_format_1,
    read_verified_seal,
)
from glassraft.storage.sqlite_files import measure_used_and_free_bytes, new_database, query_if_table_exists
from glassraft.storage.sqlite_pages import CACHE_BLOCK_BYTES, RawFile, wal_path
from glassraft.storage.transaction_count import (
    TransactionCount,
    TransactionCountWriter,
    describe_lost_writes,
    read_transaction_count,
)
from glassraft.util.fsync import sync_sqlite_wal

JOINED_SCHEMA = "CREATE TABLE joined (term INTEGER NOT NULL, idx INTEGER NOT NULL) STRICT"

SCHEMA = (
    "CREATE TABLE identity (id INTEGER PRIMARY KEY CHECK (id = 1), cluster_id TEXT NOT NULL,"
    " cluster TEXT NOT NULL, node_id INTEGER NOT NULL, members TEXT NOT NULL) STRICT",
    "CREATE TABLE hard_state (id INTEGER PRIMARY KEY CHECK (id = 1), term INTEGER NOT NULL, voted_for INTEGER) STRICT",
    "CREATE TABLE log (idx INTEGER PRIMARY KEY, term INTEGER NOT NULL, kind TEXT NOT NULL,"
    " command TEXT NOT NULL, checksum INTEGER) STRICT",
    # The first index of each term, so that startup does not have to read the whole log.
    "CREATE TABLE terms (term INTEGER PRIMARY KEY, first_idx INTEGER NOT NULL) STRICT",
    "CREATE TABLE membership (idx INTEGER PRIMARY KEY, term INTEGER NOT NULL, configuration TEXT NOT NULL) STRICT",
    "CREATE TABLE snapshot (id INTEGER PRIMARY KEY CHECK (id = 1), idx INTEGER NOT NULL, term INTEGER NOT NULL,"
    " queue_file TEXT NOT NULL) STRICT",
    JOINED_SCHEMA,
)

OPEN_MARK_SCHEMA = "CREATE TABLE IF NOT EXISTS opened (transactions INTEGER NOT NULL) STRICT"
"""The table has a row from a node's first write until its clean stop. See transaction_count.py."""

WAL_CHECKPOINT_THRESHOLD_PAGES = 2_000
"""Size in pages at which SQLite checkpoints and restarts its write-ahead log."""

PAGE_BYTES = 4_096

READ_BATCH_BYTES = 4 * 1024 * 1024
"""Bytes of log to read at a time for a lagging follower or state machine. This is more than either uses at once."""

MAX_FILE_BYTES_FOR_INTEGRITY_CHECK = 64 * 1024 * 1024
"""Maximum size of a Raft file that gets an integrity check at startup, so that the check takes about a second.

Damage in a larger file is detected when it is read or scrubbed.
"""

SCRUB_SLICE_ENTRIES = 500
SCRUB_SLICE_BYTES = 512 * 1024
"""These two limit one step of a scrub to about a millisecond, because it delays the Raft loop."""


class _translate_errors(translate_storage_errors):
    """The same translation, but any damage is raised as `DamagedRaftFile`, which determines the repair."""

    def _raise_translated(self, error: BaseException) -> None:
        try:
            super()._raise_translated(error)
        except DamagedFile as damage:
            raise DamagedRaftFile.at(self.path, damage.problem) from error
        if isinstance(error, DamagedFile) and not isinstance(error, DamagedRaftFile):
            raise DamagedRaftFile.at(self.path, error.problem) from error


class RaftStore:
    """A node's open Raft file, with its term, vote and log. Only one thread may use it at a time."""

    def __init__(self, path: Path, identity: Identity, thorough: bool = False) -> None:
        """Open a Raft file, migrate it if necessary, and check it against the node's configured `identity`.

        Entries are verified when they are read. Raises `MissingOrMismatchedFile`, `DamagedRaftFile` or `DiskFailed`.
        """
        check_sqlite_version()
        self.path = path
        with ExitStack() as on_failure, translate_storage_errors(path):
            self._raw = on_failure.enter_context(closing(RawFile(path)))
            self.connection = on_failure.enter_context(closing(open_sqlite_connection(path)))
            try:
                with _translate_errors(path):
                    self._open(identity, thorough)
            except DamagedRaftFile:
                self._close_and_keep_wal()
                raise
            self._wal = on_failure.enter_context(closing(RawFile(wal_path(path))))
            count = TransactionCount(FORMAT_VERSION, self._seal.transactions)
            self._count = on_failure.enter_context(closing(TransactionCountWriter(path, count)))
            self._preallocate_wal()
            on_failure.pop_all()

    def _open(self, identity: Identity, thorough: bool) -> None:
        connection, path = self.connection, self.path
        connection.execute("PRAGMA locking_mode = EXCLUSIVE")
        format = connection.execute("PRAGMA user_version").fetchone()[0]
        counted = read_transaction_count(path)
        if counted is not None and counted.format == FORMAT_VERSION:
            self._check_header_is_intact(format)
        check_database_header(connection, path)
        self._set_pragmas_and_lock_database()
        # A killed process may have left unsynced writes in the write-ahead log. SQLite reads them without
        # syncing, and Raft treats everything that it loads as durable.
        sync_sqlite_wal(path)
        if thorough or self.is_small:
            check_integrity(connection, path)
        needs_migration = not connection.execute("SELECT 1 FROM sqlite_master WHERE name = 'seal'").fetchone()
        if format == FORMAT_VERSION or not needs_migration:
            self._check_seal(counted)
        self.identity = read_identity_from_database(connection, path)
        forced_recovery.check_not_retired_by_recovery(connection, path, self.identity.node_id)
        check_addresses_unchanged(identity, self.identity, read_last_log_position_from_database(connection, path), path)
        identity.check_matches_stored(self.identity, path)
        self.hard_state = HardState(*fetch_required_row(connection, path, "SELECT term, voted_for FROM hard_state"))
        self.queue_file = str(fetch_required_row(connection, path, "SELECT queue_file FROM snapshot")[0])
        self.check_log_follows_snapshot()
        if needs_migration:
            self._write_atomically(self._migrate)
            self._check_seal(counted)
        self._check_columns()
        self.joined_after = LogPosition(*connection.execute("SELECT term, idx FROM joined").fetchone() or (0, 0))
        self._last_term = 0
        """The term of the last log entry, or 0 if it has to be looked up."""

    def _check_columns(self) -> None:
        """Detect damage to the names of columns, which no checksum covers."""
        if missing := describe_missing_columns(read_tables(self.connection), list_created_tables(SCHEMA, __file__)):
            raise DamagedRaftFile.at(self.path, f"it lacks {' and '.join(missing)}")

    def _migrate(self) -> None:
        self.connection.execute(JOINED_SCHEMA)
        migrate_from_format_1(self.connection, self.path)
        write_database_header(self.connection, FORMAT_VERSION)

    @property
    def is_small(self) -> bool:
        """Whether the file is small enough to be verified completely at every start."""
        return self._raw.size() <= MAX_FILE_BYTES_FOR_INTEGRITY_CHECK

    def _check_header_is_intact(self, format: int) -> None:
        application_id = self.connection.execute("PRAGMA application_id").fetchone()[0]
        if (application_id, format) != (SQLITE_APPLICATION_ID, FORMAT_VERSION):
            raise DamagedRaftFile.at(self.path, "its header has changed, or it is a copy from an earlier release")

    def _check_seal(self, counted: TransactionCount | None) -> None:
        self._seal = read_verified_seal(self.connection, self.path)
        marks = query_if_table_exists(self.connection, "opened", "SELECT transactions FROM opened")
        opened_at = marks[0][0] if marks else None
        if problem := describe_lost_writes(self.path, counted, self._seal.transactions, opened_at):
            raise DamagedRaftFile.at(self.path, problem)
        self._is_marked = opened_at is not None and opened_at + 1 < self._seal.transactions
        """Whether the mark is known to be in the main file, as it is before any later transaction."""

    @property
    def transaction_count(self) -> int:
        """The number of transactions in the file. It is 1 until the first write after its creation."""
        return self._seal.transactions

    def _close_and_keep_wal(self) -> None:
        """Close a damaged file. SQLite deletes the write-ahead log, which may hold the only copy of what it dropped."""
        wal = wal_path(self.path)
        kept = wal.with_name(wal.name + ".kept")
        with suppress(OSError):
            os.link(wal, kept)
        self.connection.close()
        with suppress(OSError):
            if not wal.exists():
                kept.rename(wal)
            kept.unlink(missing_ok=True)

    def _set_pragmas_and_lock_database(self) -> None:
        self.connection.execute("PRAGMA journal_mode = WAL")
        self.connection.execute("PRAGMA synchronous = FULL")
        self.connection.execute(f"PRAGMA wal_autocheckpoint = {WAL_CHECKPOINT_THRESHOLD_PAGES}")
        # Acquire the lock immediately, so that a second process fails at startup.
        self.connection.execute("BEGIN IMMEDIATE")
        self.connection.execute("COMMIT")

    def _preallocate_wal(self) -> None:
        """Grow the write-ahead log to its full size once, so that later writes overwrite it in place.

        Syncing a growing file also writes the file system's journal, which was measured to take twice as long. If
        the disk is too full for this, saves are slower but equally safe.
        """
        wal = wal_path(self.path)
        if wal.exists() and wal.stat().st_size >= WAL_CHECKPOINT_THRESHOLD_PAGES * PAGE_BYTES:
            return
        execute = self.connection.execute
        with suppress(sqlite3.OperationalError):
            execute("BEGIN IMMEDIATE")
            execute("CREATE TABLE filler (bytes BLOB)")
            for _ in range(WAL_CHECKPOINT_THRESHOLD_PAGES // 100):
                execute("INSERT INTO filler VALUES (zeroblob(?))", (100 * PAGE_BYTES,))
            execute("DROP TABLE filler")
            execute("COMMIT")
            execute("PRAGMA wal_checkpoint(RESTART)").fetchall()
        if self.connection.in_transaction:
            execute("ROLLBACK")

    @classmethod
    def create(
        cls,
        path: Path,
        identity: Identity,
        queue_file: str,
        base: LogPosition = EMPTY_LOG_POSITION,
        joined_after: LogPosition = EMPTY_LOG_POSITION,
    ) -> None:
        """Create a Raft file whose log starts after `base`, and sync it and its directory.

        A node that joins an existing cluster stores `joined_after`, which `Server` describes.
        """
        check_sqlite_version()
        if path.exists():
            raise MissingOrMismatchedFile(
                f"{path} already exists, and a new node must not overwrite it: move it away, or start without --new"
            )
        with new_database(path, FORMAT_VERSION) as connection:
            for statement in SCHEMA:
                connection.execute(statement)
            connection.execute(
                "INSERT INTO identity VALUES (1, ?, ?, ?, ?)",
                (identity.cluster_id, identity.cluster, identity.node_id, identity.encode_members()),
            )
            connection.execute("INSERT INTO hard_state VALUES (1, ?, NULL)", (base.term,))
            connection.execute("INSERT INTO membership VALUES (0, 0, ?)", (identity.encode_initial_configuration(),))
            connection.execute("INSERT INTO snapshot VALUES (1, ?, ?, ?)", (base.index, base.term, queue_file))
            connection.execute("INSERT INTO joined VALUES (?, ?)", joined_after)
            add_seal(connection, path)

    # Reading

    @property
    def last_compacted_position(self) -> LogPosition:
        """The position of the last compacted entry, after which the log starts (§7)."""
        return LogPosition(*fetch_required_row(self.connection, self.path, "SELECT term, idx FROM snapshot"))

    def check_log_follows_snapshot(self) -> None:
        """Raise `DamagedFile` if there is a gap or overlap between the last compacted entry and the first log entry."""
        first = self.connection.execute("SELECT min(idx) FROM log").fetchone()[0]
        base = self.last_compacted_position.index
        if first is not None and first != base + 1:
            raise DamagedFile.at(self.path, f"its log starts at index {first}, but was compacted up to index {base}")

    def load_log(self) -> Log:
        """Return a `Log` that holds the term boundaries and newest entries in memory and reads the rest on demand."""
        with _translate_errors(self.path, is_checked=True):
            base = self.last_compacted_position
            last_index = self._seal.last_index
            terms = self.connection.execute("SELECT term, first_idx FROM terms ORDER BY term").fetchall()
        return Log(
            base=base,
            terms=terms,
            tail=self._read_log_tail(last_index),
            last_index=last_index,
            read=self.read_entries_up_to_size,
        )

    def load_configurations(self) -> list[tuple[int, Configuration]]:
        """Return the stored cluster configurations as (log index, configuration) pairs, oldest first."""
        return [(index, parse_configuration(text)) for index, text in self._read_membership_rows()]

    def load_addresses(self) -> dict[int, Address]:
        """Return the latest address of every server that appears in a stored configuration."""
        addresses: dict[int, Address] = {}
        overrides = load_address_overrides(self.path, self.identity.cluster_id)
        for _, text in self._read_membership_rows():
            addresses.update(overrides.parse_addresses(text))
        return addresses

    def _read_membership_rows(self) -> list[tuple[int, str]]:
        with _translate_errors(self.path, is_checked=True):
            return self.connection.execute("SELECT idx, configuration FROM membership ORDER BY idx").fetchall()

    def _read_log_tail(self, last_index: int) -> list[Entry]:
        size, first = 0, last_index + 1
        with _translate_errors(self.path, is_checked=True):
            rows = self.connection.execute("SELECT idx, length(command) FROM log ORDER BY idx DESC")
            for index, length in rows:
                size += length or 0
                if last_index - index >= MAX_ENTRIES_IN_MEMORY or size > MAX_BYTES_IN_MEMORY:
                    break
                first = index
            rows.close()
        return self.read_entries(first, last_index)

    def read_entries(self, first: int, last: int) -> list[Entry]:
        """Return the stored log entries from index `first` to `last`, inclusive. Raises `DamagedLogEntry`."""
        with _translate_errors(self.path, is_checked=True):
            first = max(first, self.last_compacted_position.index + 1)
        return self._read_verified(first, min(last, self._seal.last_index), math.inf)

    def read_entries_up_to_size(self, first: int, last: int) -> list[Entry]:
        """Return the entries from `first` to `last`, but stop once they add up to `READ_BATCH_BYTES`."""
        return self._read_verified(first, min(last, self._seal.last_index), READ_BATCH_BYTES)

    def _read_verified(self, first: int, last: int, max_bytes: float) -> list[Entry]:
        entries: list[Entry] = []
        size = 0
        # As bytes, so that invalid UTF-8 is reported like any other damage to an entry.
        query = (
            "SELECT idx, term, CAST(kind AS BLOB), CAST(command AS BLOB), checksum FROM log"
            " WHERE idx BETWEEN ? AND ? ORDER BY idx"
        )
        with (
            _translate_errors(self.path, is_checked=True),
            closing(self.connection.execute(query, (first, last))) as rows,
        ):
            for expected in range(first, last + 1):
                index, term, kind, command, checksum = rows.fetchone() or (None, 0, b"", b"", 0)
                entry = Entry(index, term, _decode(kind), _decode(command))  # type: ignore[arg-type]
                if index != expected or entry_checksum(*entry) != checksum:
                    raise DamagedLogEntry.at(self.path, f"log entry {expected} does not match its checksum")
                entries.append(entry)
                size += len(entry.command)
                if size >= max_bytes:
                    break
        return entries

    def has_position(self, position: LogPosition) -> bool:
        """Return True if the log has an entry with this term and index, without reading that entry."""
        query = "SELECT max(term) FROM terms WHERE first_idx <= ?"
        with _translate_errors(self.path, is_checked=True):
            term = self.connection.execute(query, (position.index,)).fetchone()[0]
        return position.index <= self._seal.last_index and term == position.term

    # Verifying

    def verify_entries(self, first: int = 0) -> Iterator[int]:
        """Verify the log from index `first` on, and yield the bytes of each slice. It may change between slices."""
        last = self._seal.last_index
        while True:
            with _translate_errors(self.path, is_checked=True):
                first = max(first, self.last_compacted_position.index + 1)
            end = min(last, self._seal.last_index, first + SCRUB_SLICE_ENTRIES - 1)
            if first > end:
                return
            entries = self._read_verified(first, end, SCRUB_SLICE_BYTES)
            first += len(entries)
            yield sum(len(entry.command) for entry in entries)

    def scrub(self) -> Iterator[int]:
        """Read the whole file back from the disk and verify it, a slice per step. Raises `DamagedRaftFile`."""
        with _translate_errors(self.path, is_checked=True):
            self._check_files_are_in_place()
            for offset in range(0, self._raw.size(), CACHE_BLOCK_BYTES):
                self._raw.drop_from_cache(offset, CACHE_BLOCK_BYTES)
                yield 0
            self.connection.execute("PRAGMA shrink_memory")
            self._verify_metadata()
        yield PAGE_BYTES
        yield from self.verify_entries()

    def _check_files_are_in_place(self) -> None:
        """Raise `DamagedRaftFile` if SQLite is writing to a file that no restart can find."""
        if not (self._raw.is_in_place() and self._wal.is_in_place()):
            raise DamagedRaftFile.at(
                self.path, "it or its -wal file was deleted or replaced while the node was running"
            )

    def _verify_metadata(self) -> None:
        if read_verified_seal(self.connection, self.path) != self._seal:
            raise DamagedRaftFile.at(self.path, "it has lost its latest transactions")

    # Writing

    def save_hard_state_and_log(
        self, hard_state: HardState | None, truncate_from: int | None, entries: Sequence[Entry]
    ) -> None:
        """Persist the term, vote, truncation and entries atomically, with one sync. Raises `DiskFailed`."""

        def write() -> None:
            self._save_vote_and_truncate_log(hard_state, truncate_from)
            self._insert_entries(entries)

        only_appends = (
            hard_state is None
            and truncate_from is None
            and all(entry.term == self._last_term and entry.kind != "configuration" for entry in entries)
        )
        self._run_transaction(write, entries[-1].index if entries and only_appends else 0)
        if not only_appends and any(entry.kind == "configuration" for entry in entries):
            with suppress(DiskFailed):
                self._checkpoint()  # A node that loses its write-ahead log must still know whom to ask.
        if entries:
            self._last_term = entries[-1].term
        if hard_state is not None:
            self.hard_state = hard_state

    def install_snapshot(
        self,
        hard_state: HardState | None,
        truncate_from: int | None,
        entries: Sequence[Entry],
        installation: SnapshotInstallation,
        queue_file: str,
        configuration: str,
    ) -> None:
        """Replace the log with the snapshot in `queue_file` and save the term, vote and entries, atomically (§7).

        Either everything becomes durable, including the new queue file's name, or nothing does. Raises `DiskFailed`.
        """
        snapshot = installation.snapshot

        def write() -> None:
            execute = self.connection.execute
            self._save_vote_and_truncate_log(hard_state, truncate_from)
            if not installation.keeps_log:
                for table in ("log", "terms", "membership"):
                    execute(f"DELETE FROM {table}")
            self._discard_log_prefix(snapshot.last)
            execute("DELETE FROM membership WHERE idx <= ?", (snapshot.last.index,))
            execute("INSERT INTO membership VALUES (?, 0, ?)", (snapshot.configuration_index, configuration))
            execute("UPDATE snapshot SET queue_file = ?", (queue_file,))
            self._insert_entries(entries)

        self._run_transaction(write)
        if hard_state is not None:
            self.hard_state = hard_state
        self.queue_file = queue_file

    def mark_cluster_replaced(self, successor: str) -> None:
        """Mark the file as unusable for good, because a recovered cluster at `successor` replaced this cluster."""
        self._run_transaction(lambda: forced_recovery.mark_cluster_replaced(self.connection, successor))

    def force_new_cluster(self, identity: Identity, base: LogPosition, queue_file: str) -> None:
        """Atomically make this node the only member of a new cluster whose log starts after `base`."""
        addresses = self.load_addresses()
        self._run_transaction(
            lambda: forced_recovery.force_new_cluster(self.connection, identity, base, queue_file, addresses)
        )

    def _save_vote_and_truncate_log(self, hard_state: HardState | None, truncate_from: int | None) -> None:
        execute = self.connection.execute
        if hard_state is not None:
            execute("UPDATE hard_state SET term = ?, voted_for = ?", hard_state)
        if truncate_from is not None:
            execute("DELETE FROM log WHERE idx >= ?", (truncate_from,))
            execute("DELETE FROM terms WHERE first_idx >= ?", (truncate_from,))
            execute("DELETE FROM membership WHERE idx >= ?", (truncate_from,))

    def _run_transaction(self, write: Callable[[], None], appended_up_to: int = 0) -> None:
        """Commit `write` so that a restart either finds its changes or knows that they may be missing."""
        if not self._is_marked:
            self._mark_as_open()
        self._commit(write, appended_up_to)
        with _translate_errors(self.path, is_checked=True):
            self._check_files_are_in_place()

    def _mark_as_open(self) -> None:
        def write() -> None:
            self.connection.execute(OPEN_MARK_SCHEMA)
            self.connection.execute("DELETE FROM opened")
            self.connection.execute("INSERT INTO opened VALUES (?)", (self._seal.transactions,))

        self._commit(lambda: None)  # The mark must ask for a count that no earlier run has written.
        with _translate_errors(self.path, is_checked=True):
            self._count.sync()
        self._commit(write)
        self._checkpoint()
        self._is_marked = True

    def _checkpoint(self) -> None:
        with _translate_errors(self.path, is_checked=True):
            self.connection.execute("PRAGMA wal_checkpoint(RESTART)").fetchall()

    def _commit(self, write: Callable[[], object], appended_up_to: int = 0) -> None:
        """Run `write` in one synced transaction, seal the file, and copy the transaction count.

        Pass `appended_up_to` if `write` changes nothing but the end of the log. Otherwise the other tables are verified
        first, so that the new checksum cannot cover up damage in them.
        """
        transactions = self._seal.transactions + 1

        def write_and_seal() -> Seal:
            if appended_up_to:
                write()
                seal = Seal(transactions, appended_up_to, self._seal.metadata_checksum)
            else:
                self._last_term = 0
                self._verify_metadata()
                write()
                seal = compute_seal(self.connection, self.path, transactions)
            seal.write(self.connection)
            return seal

        with _translate_errors(self.path, is_checked=True):
            self._seal = self._write_atomically(write_and_seal)
            finish_synced_commit(self.connection, self.path)
            self._count.write(TransactionCount(FORMAT_VERSION, transactions))

    def _write_atomically[T](self, write: Callable[[], T]) -> T:
        try:
            self.connection.execute("BEGIN IMMEDIATE")
            result = write()
            self.connection.execute("COMMIT")
        except BaseException:
            if self.connection.in_transaction:
                self.connection.execute("ROLLBACK")
            raise
        return result

    def _insert_entries(self, entries: Sequence[Entry]) -> None:
        previous_term = self._last_term
        for entry in entries:
            if entry.term != previous_term:
                self.connection.execute("INSERT OR IGNORE INTO terms VALUES (?, ?)", (entry.term, entry.index))
                previous_term = entry.term
        self.connection.executemany(
            "INSERT INTO log VALUES (?, ?, ?, ?, ?)", [(*entry, entry_checksum(*entry)) for entry in entries]
        )
        for entry in entries:
            if entry.kind == "configuration":
                self.connection.execute(
                    "INSERT INTO membership VALUES (?, ?, ?)", (entry.index, entry.term, entry.command)
                )

    def compact(self, base: LogPosition) -> None:
        """Discard the log entries up to `base` in one transaction (§7). Their effects must already be synced to disk.

        Raises `DiskFailed`.
        """
        self._run_transaction(lambda: self._discard_log_prefix(base))

    def _discard_log_prefix(self, base: LogPosition) -> None:
        execute = self.connection.execute
        execute("UPDATE snapshot SET idx = ?, term = ?", (base.index, base.term))
        execute("DELETE FROM log WHERE idx <= ?", (base.index,))
        # Drop the terms that end at or before the base. A term that continues past it starts at base + 1.
        execute(
            "DELETE FROM terms WHERE first_idx <= :base AND term IS NOT (SELECT term FROM log WHERE idx = :base + 1)",
            {"base": base.index},
        )
        execute("UPDATE terms SET first_idx = :base + 1 WHERE first_idx <= :base", {"base": base.index})
        # Keep the last configuration at or before the base, because it stays in effect until the next one.
        execute("DELETE FROM membership WHERE idx < (SELECT max(idx) FROM membership WHERE idx <= ?)", (base.index,))

    def free_bytes(self) -> int:
        """Return the size of the Raft file's free pages. Call only from the thread that calls `save`."""
        with _translate_errors(self.path, is_checked=True):
            return measure_used_and_free_bytes(self.connection).free

    def make_write_completed_event(self, last_log: LogPosition) -> Persisted:
        """Return the `Persisted` event to pass to the Raft server to report that a `save` has completed."""
        return Persisted(self.hard_state, last_log)

    def close(self) -> None:
        """Remove the open mark if possible, and close the Raft file. Every completed `save` is already durable."""
        with suppress(StorageError, sqlite3.ProgrammingError):
            if self._is_marked:
                self._checkpoint()  # first, so that the main file is complete before it can lose its mark
                self._commit(lambda: self.connection.execute("DELETE FROM opened"))
        with _translate_errors(self.path, is_checked=True):
            self._wal.close()
            self.connection.close()
            self._count.close()
            self._raw.close()


def _decode(text: bytes | None) -> str:
    return (text or b"").decode(errors="replace")
