"""Simulated disks backed by real SQLite files, so that runs exercise SQLite's crash recovery.

A kill leaves the databases and their write-ahead logs as they are. A power failure also tears the last unsynced
Raft save at a random byte, and truncates the unsynced part of the queue's write-ahead log. At every start, the
Raft database is compared with what was saved.
"""

import shutil
import sqlite3
import tempfile
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from random import Random
from typing import TYPE_CHECKING

from glassraft.jobqueue.machine.state_machine import EntryApplyResult, StateMachine
from glassraft.raft.configuration import Configuration
from glassraft.raft.inputs import Persisted
from glassraft.raft.log import Log
from glassraft.raft.messages import Entry, LogPosition, SnapshotMeta
from glassraft.raft.ready import HardState, SnapshotChunk, SnapshotInstallation
from glassraft.replica.snapshots import SnapshotManager
from glassraft.simulation.checks.raft_invariants import PropertyViolation
from glassraft.simulation.world.raft_disk import CrashHook, InMemoryRaftDisk, RaftDiskContents
from glassraft.simulation.world.snapshots import SimulatedSnapshotThread
from glassraft.storage import node_files, repair
from glassraft.storage.node_files import NodeFiles
from glassraft.storage.node_identity import Identity
from glassraft.storage.snapshot_file import CreatedSnapshot, SnapshotPaths
from glassraft.storage.transaction_count import count_file_path

if TYPE_CHECKING:
    from glassraft.simulation.world.node import Node

TMPFS_DIRECTORY = Path("/dev/shm")
"""A memory-backed directory for the files of a run, used if it exists because syncing there is fast."""

DatabaseFileContents = tuple[bytes | None, bytes]
"""The contents of a database file, or None if a disk fault has deleted it, and of its write-ahead log."""


def create_run_directory() -> Path:
    """Create a temporary directory for the files of a run. The caller must remove it."""
    parent = TMPFS_DIRECTORY if TMPFS_DIRECTORY.is_dir() else None
    return Path(tempfile.mkdtemp(prefix="glassraft-", dir=parent))


def remove_run_directory(directory: Path) -> None:
    shutil.rmtree(directory, ignore_errors=True)


class SqliteRaftDisk(InMemoryRaftDisk):
    """A Raft disk that writes to a real `RaftStore` and keeps the expected contents in memory for comparison."""

    def __init__(self, directory: Path, identity: Identity, effect: CrashHook, may_crash: Callable[[], bool]) -> None:
        super().__init__(effect)
        self._may_crash = may_crash
        self.identity = identity
        self.directory = directory
        self.raft_file = directory / f"node-{identity.node_id}.raft.db"
        first_queue_file = directory / f"node-{identity.node_id}.queue.db"
        node_files.create(self.raft_file, first_queue_file, identity)
        self.contents.queue_file = first_queue_file.name
        self._image_before_save: DatabaseFileContents = (b"", b"")
        """The contents of the Raft database files before the latest save, kept to simulate a partly written save."""
        self._count_before_save: bytes | None = None
        self._write_to_file: Callable[[], None] | None = None
        """The real store's part of the save in progress. It remains set if the store raises an error."""

    def open_files(self, *, thorough: bool = False) -> NodeFiles:
        """Open the Raft and queue databases as a starting node does, with any local repair."""
        self.files = repair.open_and_repair(self.raft_file, self.identity, thorough)
        if any(each.kind == "compact" for each in self.files.repairs):
            self._discard_entries_through(self.files.log.base)
        return self.files

    def open(self) -> Log:
        """Check that the open Raft file is as saved, except for a torn last save, and return its log."""
        expected = [self.contents] + ([self._rollback_contents] if self._rollback_contents else [])
        found = [contents for contents in expected if self._database_has_expected_contents(contents)]
        if not found:
            raise PropertyViolation(
                "Persisted state is on disk",
                f"{self.raft_file.name} holds {self.files.raft.hard_state} and a log up to "
                f"{self.files.log.last_index}, but the node persisted {self.hard_state} "
                f"and a log up to {self.last_index}",
            )
        self._rollback_contents = self._write_to_file = None
        self.contents = found[0]
        return self.files.log

    def _database_has_expected_contents(self, contents: RaftDiskContents) -> bool:
        store = self.files.raft
        return (store.hard_state, store.last_compacted_position, store.queue_file) == (
            contents.hard_state,
            contents.base,
            contents.queue_file,
        ) and store.read_entries(1, self.files.log.last_index) == contents.entries

    def configuration_history(self, first: Configuration) -> list[tuple[int, Configuration]]:
        """Return the cluster memberships stored in the Raft database, including the initial one, with log indexes."""
        return self.files.raft.load_configurations()

    def save_hard_state_and_log(
        self, hard_state: HardState | None, truncate_from: int | None, entries: Sequence[Entry]
    ) -> None:
        """Save to the in-memory copy and to the real SQLite store. A simulated crash may precede the sync."""
        self._write_to_file = partial(self.files.raft.save_hard_state_and_log, hard_state, truncate_from, entries)
        super().save_hard_state_and_log(hard_state, truncate_from, entries)

    def install_snapshot(
        self,
        hard_state: HardState | None,
        truncate_from: int | None,
        entries: Sequence[Entry],
        installation: SnapshotInstallation,
        queue_file: str,
        configuration: str,
    ) -> None:
        arguments = (hard_state, truncate_from, entries, installation, queue_file, configuration)
        self._write_to_file = partial(self.files.raft.install_snapshot, *arguments)
        super().install_snapshot(*arguments)

    def compact(self, base: LogPosition) -> None:
        self._write_to_file = partial(self.files.raft.compact, base)
        super().compact(base)

    def _sync(self) -> None:
        assert self._write_to_file is not None
        if self._may_crash():
            self._image_before_save = _read_database_files(self.raft_file)
            self._count_before_save = _read_if_present(count_file_path(self.raft_file))
        self._write_to_file()
        self._write_to_file = None
        super()._sync()

    def make_write_completed_event(self, last_log: LogPosition) -> Persisted:
        return self.files.raft.make_write_completed_event(last_log)

    def simulate_process_exit(self, random: Random, *, power: bool) -> None:
        """Leave the SQLite files as a crash would, with no checkpoint. A power failure also tears an unsynced save."""
        image, count = _read_database_files(self.raft_file), _read_if_present(count_file_path(self.raft_file))
        self.files.raft.close()
        if power and self._rollback_contents is not None and self._image_before_save[0] == image[0]:
            before, after = self._image_before_save[1], image[1]
            written = random.randrange(len(after) + 1)
            image = (image[0], after[:written] + before[written:])
            count = self._count_before_save  # It is written after the sync.
        elif self._write_to_file is None:  # A save that failed may or may not have been committed.
            self._rollback_contents = None
        if count is not None:
            count_file_path(self.raft_file).write_bytes(count)
        _restore_database_files(self.raft_file, image)


class SqliteQueueDisk:
    """A simulated node's queue database in real SQLite files, with injected crashes."""

    def __init__(self, disk: SqliteRaftDisk, effect: CrashHook) -> None:
        self._disk = disk
        self._before_effect = effect
        self.synced_index = 0
        self._committed_index = 0

    def open(self) -> None:
        """Attach to the queue database, which was already opened together with the Raft database."""
        self.machine: StateMachine = self._disk.files.queue.machine
        self.connection: sqlite3.Connection = self._disk.files.queue.connection
        self._committed_index = self.machine.applied_index
        self._synced_image = _read_database_files(self.database_path)
        """The database and the part of its write-ahead log that survive any power failure."""

    def apply_entries(self, entries: Sequence[Entry]) -> list[EntryApplyResult]:
        """Apply entries one at a time, allowing a simulated crash before each."""
        outcomes = []
        for entry in entries:
            self._before_effect("apply")
            outcomes += self._disk.files.queue.apply_entries([entry])
        return outcomes

    def commit_transaction(self) -> None:
        """Commit the open SQLite transaction, allowing a simulated crash first."""
        if self.connection.in_transaction:
            self._before_effect("commit")
        self._disk.files.queue.commit_transaction()
        self._committed_index = self.machine.applied_index

    def flush_to_disk(self) -> None:
        """Sync the database, and record how much of its write-ahead log will survive a power failure."""
        self._disk.files.queue.flush_to_disk()
        self.synced_index = self._committed_index
        self._synced_image = _read_database_files(self.database_path)

    @property
    def database_path(self) -> Path:
        return self._disk.files.queue.database_path

    def create_snapshot(self, target: Path) -> CreatedSnapshot:
        return self._disk.files.queue.create_snapshot(target)

    def remove_pre_snapshot_databases(self) -> None:
        """Remove the queue database files that an installed snapshot has replaced."""
        self._disk.files.queue.remove_pre_snapshot_databases()

    def switch_to_snapshot_file(self, file: str) -> None:
        files = self._disk.files
        suspect = files.suspect_queue if files.needs_snapshot else None
        files.queue.switch_to_snapshot_file(file)
        if suspect is not None:
            repair.set_aside_queue_file(self._disk.raft_file, suspect)
        self.open()
        self.synced_index = self._committed_index

    def simulate_process_exit(self, random: Random, *, power: bool) -> None:
        """Lose the open transaction. If `power` is true, also truncate the unsynced part of the write-ahead log."""
        store = self._disk.files.queue
        database, log = _read_database_files(store.database_path)
        store.abandon()
        if power and database == self._synced_image[0]:  # Otherwise a checkpoint has synced the log since.
            synced = min(len(self._synced_image[1]), len(log))
            log = log[: random.randint(synced, len(log))]
        _restore_database_files(store.database_path, (database, log))


class FileSnapshotStore(SnapshotManager):
    """The production snapshot storage on real files, run with simulated background tasks and crashes."""

    def __init__(self, node: "Node", disk: SqliteRaftDisk, queue: SqliteQueueDisk) -> None:
        names = SnapshotPaths(disk.raft_file)
        super().__init__(names, disk.files.raft.identity, queue, SimulatedSnapshotThread(node).submit_snapshot_work)
        self._node = node

    def write_chunk(self, chunk: SnapshotChunk) -> None:
        """Write a received snapshot chunk, allowing a simulated crash first."""
        self._node.world.before_snapshot_chunk_write(self._node)
        super().write_chunk(chunk)

    def install_file(self, snapshot: SnapshotMeta) -> tuple[str, str]:
        """Turn a verified snapshot into a queue database file, allowing a simulated crash before and after."""
        self._node.crash_if_planned("place")
        placed = super().install_file(snapshot)
        self._node.crash_if_planned("install")
        return placed


def _read_database_files(path: Path) -> DatabaseFileContents:
    return _read_if_present(path), _read_if_present(_wal_path(path)) or b""


def _read_if_present(path: Path) -> bytes | None:
    return path.read_bytes() if path.exists() else None


def _restore_database_files(path: Path, image: DatabaseFileContents) -> None:
    """Rewrite an SQLite database and its write-ahead log from a copy, undoing the checkpoint made on closing it."""
    path.with_name(path.name + "-shm").unlink(missing_ok=True)
    if image[0] is not None:
        path.write_bytes(image[0])
    _wal_path(path).write_bytes(image[1])


def _wal_path(path: Path) -> Path:
    return path.with_name(path.name + "-wal")
