"""Creating, receiving and verifying snapshots, and syncing the queue file (§7).

Slow operations (sync, create, verify, delete) run one at a time on a background thread while the Ready loop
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
from glassraft.replica.inputs import Input, SnapshotTaken, WorkFailed
from glassraft.storage import snapshot_file
from glassraft.storage.identity import DamagedFile, DiskFailed, Identity
from glassraft.storage.snapshot_file import SnapshotNames

STOP_S = 5.0
"""Seconds that a stopping node waits for background work. Unfinished work is safe to abandon."""


@dataclass(slots=True)
class _Incoming:
    """A snapshot that is being received into the file at `path`. `configuration` is set once it is verified."""

    snapshot: SnapshotMeta
    path: Path
    configuration: str = ""


Work = Callable[[], Input | None]
"""A function to run on the background thread. Its result, unless None, becomes an input of the Ready loop."""


class OwnThread:
    """A thread that runs slow file operations in order and passes each result to `enqueue`."""

    def __init__(self, bring: Callable[[Input], None]) -> None:
        self._bring = bring
        self._work: SimpleQueue[Work | None] = SimpleQueue()
        self._thread = threading.Thread(target=self._go_through, name="snapshots", daemon=True)

    def later(self, work: Work) -> None:
        """Schedule `work` to run after all work that was submitted earlier. Never blocks."""
        self._work.put(work)

    def start(self) -> None:
        self._thread.start()

    def stop(self) -> None:
        """Finish the submitted work and stop the thread. Call this after the Ready loop has stopped."""
        self._work.put(None)
        if self._thread.is_alive():
            self._thread.join(STOP_S)

    def _go_through(self) -> None:
        while (work := self._work.get()) is not None:
            try:
                item = work()
            except BaseException as error:
                item = WorkFailed(error)
            if item is not None:
                self._bring(item)


class KeptQueue(Protocol):
    """The queue file from which snapshots are created: a `QueueStore` or a simulated one."""

    @property
    def path(self) -> Path: ...

    def sync(self) -> None:
        """Make the committed changes to the queue file durable."""

    def remove_left(self) -> None:
        """Delete the queue files that an installed snapshot has replaced."""


class SnapshotKeeper:
    """The file-based implementation of `Snapshots`. It passes slow operations to `run_in_background`."""

    def __init__(
        self, names: SnapshotNames, identity: Identity, queue: KeptQueue, later: Callable[[Work], None]
    ) -> None:
        self._names = names
        self._identity = identity
        self._queue = queue
        self._later = later
        self._incoming: _Incoming | None = None
        self._received = 0
        self.failure = ""

    # Run on the background thread

    def sync(self, index: int) -> None:

        def sync() -> Input:
            self._queue.sync()
            return StateMachineSynced(index)

        self._later(sync)

    def make(self) -> None:

        def make() -> Input:
            try:
                made = snapshot_file.make(self._queue.path, self._names.made)
            except DiskFailed as error:  # a lack of space for the copy must not stop the node
                self.failure = str(error)
                return SnapshotFailed()
            self.failure = ""
            return SnapshotTaken(made.last, made.size, made.sha256)

        self._later(make)

    def drop(self) -> None:
        self._later(lambda: snapshot_file.remove(self._names.made))

    def check(self, snapshot: SnapshotMeta) -> None:
        incoming = self._the_incoming(snapshot)

        def check() -> Input | None:
            try:
                incoming.configuration = snapshot_file.check(incoming.path, snapshot, self._identity)
            except DamagedFile:
                return SnapshotDamaged(snapshot)
            # Discard the result if another snapshot started to arrive during verification.
            return SnapshotVerified(snapshot) if self._incoming is incoming else None

        self._later(check)

    def remove_left(self) -> None:
        self._later(self._queue.remove_left)

    # Run inside the Ready loop

    def read(self, snapshot: SnapshotMeta, offset: int, size: int) -> bytes:
        """Return up to `size` bytes, starting at `offset`, of the snapshot that this node created."""
        return snapshot_file.read_chunk(self._names.made, offset, size)

    def write(self, chunk: SnapshotChunk) -> None:
        """Write a chunk of an incoming snapshot. The first chunk of a snapshot discards any earlier download."""
        if self._incoming is None or self._incoming.snapshot != chunk.snapshot or chunk.offset == 0:
            self._forget_incoming()
            self._received += 1
            self._incoming = _Incoming(chunk.snapshot, self._names.incoming(self._received))
        snapshot_file.write_chunk(self._incoming.path, chunk.offset, chunk.data)

    def put_in_place(self, snapshot: SnapshotMeta) -> tuple[str, str]:
        incoming = self._the_incoming(snapshot)
        assert incoming.configuration, "only what was checked is installed"
        target = self._names.installed(snapshot.last.index)
        assert target != self._queue.path, "never rename over a file that is open"
        snapshot_file.remove(target)
        snapshot_file.put_in_place(incoming.path, target)
        self._incoming = None
        return target.name, incoming.configuration

    def _the_incoming(self, snapshot: SnapshotMeta) -> _Incoming:
        incoming = self._incoming
        assert incoming is not None, "only what was received is installed"
        assert incoming.snapshot == snapshot, "chunks of two snapshots never mix"
        return incoming

    def _forget_incoming(self) -> None:
        if self._incoming is not None:
            path = self._incoming.path
            self._later(lambda: snapshot_file.remove(path))
            self._incoming = None
