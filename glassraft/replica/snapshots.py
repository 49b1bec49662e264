"""Creating, receiving and verifying snapshots, and syncing the queue's database to disk (§7).

Slow operations (sync, create, verify, delete) run one at a time on a background thread while the Raft loop
continues, and their results reach the loop as inputs. Fast ones (reading or writing a chunk, renaming a file) run
inside the loop. The file operations themselves are in storage/snapshot_file.py.
"""

import threading
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from queue import SimpleQueue
from typing import Protocol

from glassraft.raft.inputs import SnapshotDamaged, SnapshotFailed, SnapshotVerified, StateMachineSynced
from glassraft.raft.messages import SnapshotMeta
from glassraft.raft.ready import SnapshotChunk
from glassraft.replica.loop_inputs import BackgroundWorkFailed, Input, SnapshotTaken
from glassraft.storage import snapshot_file
from glassraft.storage.node_identity import DamagedFile, DiskFailed, Identity
from glassraft.storage.snapshot_file import CreatedSnapshot, SnapshotPaths
from glassraft.util.private_files import keep_permissions

STOP_TIMEOUT_S = 5.0
"""Seconds that a stopping node waits for background work. Unfinished work is safe to abandon."""


@dataclass(slots=True)
class _IncomingSnapshot:
    """A snapshot that is being received into the file at `path`. `configuration` is set once it is verified."""

    snapshot: SnapshotMeta
    path: Path
    configuration: str = ""


BackgroundFunction = Callable[[], Input | None]
"""A slow file operation for the background thread. Its result, unless None, is passed to the node's Raft loop."""


class BackgroundThread:
    """A thread that runs slow file operations in order and passes each result to `enqueue`."""

    def __init__(self, enqueue: Callable[[Input], None]) -> None:
        self._enqueue = enqueue
        self._work: SimpleQueue[BackgroundFunction | None] = SimpleQueue()
        self._thread = threading.Thread(target=self._run, name="snapshots", daemon=True)

    def submit(self, work: BackgroundFunction) -> None:
        """Schedule `work` to run after all work that was submitted earlier. Never blocks."""
        self._work.put(work)

    def start(self) -> None:
        self._thread.start()

    def stop(self) -> None:
        """Finish the submitted work and stop the thread. Call this after the node's Raft loop has stopped."""
        self._work.put(None)
        if self._thread.is_alive():
            self._thread.join(STOP_TIMEOUT_S)

    def _run(self) -> None:
        while (work := self._work.get()) is not None:
            try:
                item = work()
            except BaseException as error:
                item = BackgroundWorkFailed(error)
            if item is not None:
                self._enqueue(item)


class SnapshottableDatabase(Protocol):
    """The queue's database, real or simulated, from which snapshots are created."""

    @property
    def database_path(self) -> Path: ...

    def create_snapshot(self, target: Path) -> CreatedSnapshot:
        """Copy the committed queue to `target` and verify the copy. Raises `DiskFailed` or `DamagedFile`."""

    def flush_to_disk(self) -> None:
        """Flush the committed SQLite transactions of the queue's database to disk."""

    def remove_pre_snapshot_databases(self) -> None: ...


class SnapshotManager:
    """The manager of a node's outgoing and incoming snapshot files. Slow operations go to `run_in_background`."""

    def __init__(
        self,
        names: SnapshotPaths,
        identity: Identity,
        queue: SnapshottableDatabase,
        run_in_background: Callable[[BackgroundFunction], None],
        suspect_queue: Path | None = None,
    ) -> None:
        self._suspect_queue = suspect_queue
        self._names = names
        self._identity = identity
        self._queue = queue
        self._run_in_background = run_in_background
        self._incoming: _IncomingSnapshot | None = None
        self._download_count = 0
        self.last_error = ""

    # Run on the background thread

    def start_database_sync(self, index: int) -> None:

        def sync() -> Input:
            self._queue.flush_to_disk()
            return StateMachineSynced(index)

        self._run_in_background(sync)

    def create(self) -> None:

        def create() -> Input:
            try:
                made = self._queue.create_snapshot(self._names.outgoing_snapshot_path)
            except DiskFailed as error:  # a lack of space for the copy must not stop the node
                self.last_error = str(error)
                return SnapshotFailed()
            self.last_error = ""
            return SnapshotTaken(made.last, made.size, made.sha256)

        self._run_in_background(create)

    def delete_outgoing_snapshot(self) -> None:
        self._run_in_background(lambda: snapshot_file.remove_database(self._names.outgoing_snapshot_path))

    def verify_incoming_file(self, snapshot: SnapshotMeta) -> None:
        incoming = self._get_incoming_snapshot(snapshot)

        def verify() -> Input | None:
            try:
                incoming.configuration = snapshot_file.verify(incoming.path, snapshot, self._identity)
            except DamagedFile:
                return SnapshotDamaged(snapshot)
            # Discard the result if another snapshot started to arrive during verification.
            return SnapshotVerified(snapshot) if self._incoming is incoming else None

        self._run_in_background(verify)

    def remove_pre_snapshot_databases(self) -> None:
        self._run_in_background(self._queue.remove_pre_snapshot_databases)

    # Run inside the Raft loop

    def read_outgoing_chunk(self, snapshot: SnapshotMeta, offset: int, size: int) -> bytes:
        """Return up to `size` bytes, starting at `offset`, of the snapshot that this node created."""
        return snapshot_file.read_chunk(self._names.outgoing_snapshot_path, offset, size)

    def write_chunk(self, chunk: SnapshotChunk) -> None:
        """Write a chunk of an incoming snapshot. The first chunk of a snapshot discards any earlier download."""
        if self._incoming is None or self._incoming.snapshot != chunk.snapshot or chunk.offset == 0:
            self._discard_incoming_snapshot()
            self._download_count += 1
            self._incoming = _IncomingSnapshot(chunk.snapshot, self._names.incoming_snapshot_path(self._download_count))
        snapshot_file.write_chunk(self._incoming.path, chunk.offset, chunk.data)

    def install_file(self, snapshot: SnapshotMeta) -> tuple[str, str]:
        incoming = self._get_incoming_snapshot(snapshot)
        assert incoming.configuration, "a snapshot must be verified before it is installed"
        target = self._names.installed_snapshot_path(snapshot.last.index)
        if target.exists() or target == self._suspect_queue:  # The Raft file still names that file.
            target = self._names.alternative_snapshot_path(snapshot.last.index)
        snapshot_file.remove_database(target)
        keep_permissions(self._queue.database_path, incoming.path)
        snapshot_file.rename_durably(incoming.path, target)
        self._incoming = None
        return target.name, incoming.configuration

    def _get_incoming_snapshot(self, snapshot: SnapshotMeta) -> _IncomingSnapshot:
        incoming = self._incoming
        assert incoming is not None, "a snapshot must be received before it is installed"
        assert incoming.snapshot == snapshot, "chunks of different snapshots must not be mixed"
        return incoming

    def _discard_incoming_snapshot(self) -> None:
        if self._incoming is not None:
            path = self._incoming.path
            self._run_in_background(lambda: snapshot_file.remove_database(path))
            self._incoming = None
