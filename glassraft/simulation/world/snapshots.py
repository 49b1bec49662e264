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
from glassraft.replica.inputs import Input, SnapshotTaken
from glassraft.simulation.world.queue_disk import Image, QueueDisk

if TYPE_CHECKING:
    from glassraft.simulation.world.node import Node

LONGEST_S = 0.15
"""Maximum simulated duration of a background task, in seconds."""

STANDS_S = 0.01
"""Seconds between checks of whether a stalled disk has recovered."""


@dataclass(slots=True)
class _Incoming:
    """A snapshot that is being received from the leader."""

    snapshot: SnapshotMeta
    data: bytearray = field(default_factory=bytearray)
    configuration: str = ""


class OwnTime:
    """A simulated background thread of one node incarnation. It runs tasks in order, each after a random delay."""

    def __init__(self, node: "Node") -> None:
        self.node = node
        self._life = node.life
        self._waiting: deque[Callable[[], Input | None]] = deque()
        """The task in progress, followed by the queued tasks."""

    def later(self, work: Callable[[], Input | None]) -> None:
        """Queue a background task. Its result, if any, is delivered to the node unless the process has exited."""
        self._waiting.append(work)
        if len(self._waiting) == 1:
            self._begin()

    def _begin(self) -> None:
        node = self.node
        node.world.at(node.clock.now + node.random.uniform(0.0, LONGEST_S), self._end)

    def _end(self) -> None:
        """Run the current task and deliver its result, unless the process exited. Wait if the disk is stalled."""
        node = self.node
        if node.replica is None or node.life != self._life:
            return
        if node.queue_stands:
            return node.world.after(STANDS_S, self._end)
        item = self._waiting[0]()
        self._waiting.popleft()
        if self._waiting:
            self._begin()
        if isinstance(item, SnapshotVerified):
            node.world.situations.snapshot_checked(node, item.snapshot)
        if item is not None:
            node.arrive(item)


class MemorySnapshots(OwnTime):
    """The in-memory snapshot storage of one incarnation of a node."""

    failure = ""
    """The last snapshot error, which is always empty because in-memory storage cannot run out of space."""

    def __init__(self, node: "Node", queue: QueueDisk) -> None:
        super().__init__(node)
        self._queue = queue
        self._made = Image(LogPosition(0, 0), b"")
        self._incoming: _Incoming | None = None

    # Background operations

    def sync(self, index: int) -> None:
        """Sync the queue's committed state in the background, then report it as durable up to `index`."""

        def sync() -> Input:
            self._queue.sync()
            return StateMachineSynced(index)

        self.later(sync)

    def make(self) -> None:
        """Create a snapshot of the queue's committed state in the background."""

        def make() -> Input:
            self._made = self._queue.committed
            return SnapshotTaken(self._made.last, len(self._made.data), _sha256(self._made.data))

        self.later(make)

    def drop(self) -> None:
        """Do nothing: an in-memory snapshot is kept until the next one replaces it."""

    def check(self, snapshot: SnapshotMeta) -> None:
        """Verify the size and SHA-256 hash of a received snapshot in the background."""
        incoming = self._the_incoming(snapshot)

        def check() -> Input | None:
            data = bytes(incoming.data)
            if len(data) != snapshot.size or _sha256(data) != snapshot.sha256:
                return SnapshotDamaged(snapshot)
            incoming.configuration = _configuration_in(data)
            return SnapshotVerified(snapshot) if self._incoming is incoming else None

        self.later(check)

    def remove_left(self) -> None:
        """Do nothing, because in-memory queue files use no disk space."""

    # Operations within the Ready loop

    def read(self, snapshot: SnapshotMeta, offset: int, size: int) -> bytes:
        """Return up to `size` bytes of the most recently created snapshot, starting at `offset`."""
        return self._made.data[offset : offset + size]

    def write(self, chunk: SnapshotChunk) -> None:
        """Store a received chunk. A chunk at offset 0, or of a different snapshot, discards the earlier chunks."""
        self.node.world.chunk_comes(self.node)
        incoming = self._incoming
        if incoming is None or incoming.snapshot != chunk.snapshot or chunk.offset == 0:
            incoming = self._incoming = _Incoming(chunk.snapshot)
        incoming.data[chunk.offset : chunk.offset + len(chunk.data)] = chunk.data

    def put_in_place(self, snapshot: SnapshotMeta) -> tuple[str, str]:
        """Store a verified snapshot as a new queue file. Return the file's name and its encoded configuration."""
        self.node.effect("place")
        incoming = self._the_incoming(snapshot)
        file = f"queue.{snapshot.last.index}.{self.node.life}"
        self._queue.place(file, Image(snapshot.last, bytes(incoming.data)))
        self._incoming = None
        self.node.effect("install")
        return file, incoming.configuration

    def _the_incoming(self, snapshot: SnapshotMeta) -> _Incoming:
        incoming = self._incoming
        if incoming is None or incoming.snapshot != snapshot:
            raise LookupError(f"n{self.node.id} has not received the snapshot {snapshot.id}")
        return incoming


def _sha256(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()


def _configuration_in(image: bytes) -> str:
    with closing(sqlite3.connect(":memory:")) as connection:
        connection.deserialize(image)
        return str(connection.execute("SELECT configuration FROM applied").fetchone()[0])
