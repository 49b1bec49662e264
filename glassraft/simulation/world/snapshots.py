"""In-memory snapshots for a simulated node: creating, receiving, verifying and installing them.

A real node does the slow parts on a background thread (replica/snapshots.py). Here they run one at a time, each
after a random delay, and are abandoned if the process exits.
"""

import hashlib
import sqlite3
from collections import deque
from collections.abc import Callable
from contextlib import closing
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from glassraft.raft.inputs import SnapshotDamaged, SnapshotVerified, StateMachineSynced
from glassraft.raft.messages import LogPosition, SnapshotMeta
from glassraft.raft.ready import SnapshotChunk
from glassraft.replica.loop_inputs import Input, SnapshotTaken
from glassraft.simulation.world.queue_disk import InMemoryQueueDisk, SerializedQueueDatabase

if TYPE_CHECKING:
    from glassraft.simulation.world.node import Node

MAX_BACKGROUND_TASK_DURATION_S = 0.15

DISK_STALL_POLL_INTERVAL_S = 0.01


@dataclass(slots=True)
class _IncomingSnapshot:
    snapshot: SnapshotMeta
    data: bytearray = field(default_factory=bytearray)
    configuration: str = ""


class SimulatedSnapshotThread:
    """A simulated background thread of a node's process. It runs tasks in order, each after a random delay."""

    def __init__(self, node: "Node") -> None:
        self.node = node
        self._incarnation = node.incarnation
        self._tasks: deque[Callable[[], Input | None]] = deque()
        """The task in progress, followed by the queued tasks."""

    def submit_snapshot_work(self, task: Callable[[], Input | None]) -> None:
        """Queue a background task. Its result, if any, is delivered to the node unless the process has exited."""
        self._tasks.append(task)
        if len(self._tasks) == 1:
            self._schedule_snapshot_work()

    def _schedule_snapshot_work(self) -> None:
        node = self.node
        node.world.call_at(
            node.clock.now + node.random.uniform(0.0, MAX_BACKGROUND_TASK_DURATION_S), self._finish_snapshot_work
        )

    def _finish_snapshot_work(self) -> None:
        """Run the current background task and deliver its result, unless the node stopped. A stalled disk delays it."""
        node = self.node
        if node.replica is None or node.incarnation != self._incarnation:
            return
        if node.is_queue_disk_stalled:
            return node.world.call_later(DISK_STALL_POLL_INTERVAL_S, self._finish_snapshot_work)
        try:
            item = self._tasks[0]()
        except Exception as error:
            return node.world.disk_damage.on_node_error(node, error)
        self._tasks.popleft()
        if self._tasks:
            self._schedule_snapshot_work()
        if isinstance(item, SnapshotVerified):
            node.world.coverage_observer.on_snapshot_verified(node, item.snapshot)
        if item is not None:
            node.deliver_input(item)


class InMemorySnapshotStore(SimulatedSnapshotThread):
    """The in-memory snapshot storage of a simulated node's running process."""

    last_error = ""
    """The last snapshot error, which is always empty because in-memory storage cannot run out of space."""

    def __init__(self, node: "Node", queue: InMemoryQueueDisk) -> None:
        super().__init__(node)
        self._queue = queue
        self._created_snapshot = SerializedQueueDatabase(LogPosition(0, 0), b"")
        self._incoming: _IncomingSnapshot | None = None

    # Background operations

    def start_database_sync(self, index: int) -> None:
        """Sync the queue database in the background, then report that it is durable up to log index `index`."""

        def sync() -> Input:
            self._queue.sync()
            return StateMachineSynced(index)

        self.submit_snapshot_work(sync)

    def create(self) -> None:
        """Create a snapshot of the queue database, as of its last transaction, in the background."""

        def make() -> Input:
            self._queue.verify_pages()
            self._created_snapshot = self._queue.committed_database_copy
            return SnapshotTaken(
                self._created_snapshot.last, len(self._created_snapshot.data), _sha256(self._created_snapshot.data)
            )

        self.submit_snapshot_work(make)

    def delete_outgoing_snapshot(self) -> None:
        """Do nothing: an in-memory snapshot is kept until the next one replaces it."""

    def verify_incoming_file(self, snapshot: SnapshotMeta) -> None:
        """Verify the size and SHA-256 hash of a received snapshot in the background."""
        incoming = self._require_incoming_snapshot(snapshot)

        def check() -> Input | None:
            data = bytes(incoming.data)
            if len(data) != snapshot.size or _sha256(data) != snapshot.sha256:
                return SnapshotDamaged(snapshot)
            incoming.configuration = _read_snapshot_configuration(data)
            return SnapshotVerified(snapshot) if self._incoming is incoming else None

        self.submit_snapshot_work(check)

    def remove_pre_snapshot_databases(self) -> None:
        """Do nothing, because in-memory queue files use no disk space."""

    # Operations within the Raft loop

    def read_outgoing_chunk(self, snapshot: SnapshotMeta, offset: int, size: int) -> bytes:
        return self._created_snapshot.data[offset : offset + size]

    def write_chunk(self, chunk: SnapshotChunk) -> None:
        """Store a received chunk. A chunk at offset 0, or of a different snapshot, discards the earlier chunks."""
        self.node.world.before_snapshot_chunk_write(self.node)
        incoming = self._incoming
        if incoming is None or incoming.snapshot != chunk.snapshot or chunk.offset == 0:
            incoming = self._incoming = _IncomingSnapshot(chunk.snapshot)
        incoming.data[chunk.offset : chunk.offset + len(chunk.data)] = chunk.data

    def install_file(self, snapshot: SnapshotMeta) -> tuple[str, str]:
        """Store a verified snapshot as a new queue file. Return the file's name and its encoded configuration."""
        self.node.crash_if_planned("place")
        incoming = self._require_incoming_snapshot(snapshot)
        file = f"queue.{snapshot.last.index}.{self.node.incarnation}"
        self._queue.store_snapshot(file, SerializedQueueDatabase(snapshot.last, bytes(incoming.data)))
        self._incoming = None
        self.node.crash_if_planned("install")
        return file, incoming.configuration

    def _require_incoming_snapshot(self, snapshot: SnapshotMeta) -> _IncomingSnapshot:
        incoming = self._incoming
        if incoming is None or incoming.snapshot != snapshot:
            raise LookupError(f"n{self.node.id} has not received the snapshot {snapshot.id}")
        return incoming


def _sha256(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()


def _read_snapshot_configuration(image: bytes) -> str:
    with closing(sqlite3.connect(":memory:")) as connection:
        connection.deserialize(image)
        return str(connection.execute("SELECT configuration FROM applied").fetchone()[0])
