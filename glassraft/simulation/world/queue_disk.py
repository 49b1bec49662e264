"""An in-memory disk for the queue's SQLite database, which models the effects of crashes.

The database is synced only on request. A kill loses the open transaction. A power failure may also lose the
latest unsynced commits, but never part of one. An installed snapshot is a separate file, and the Raft disk
records which file is in use, as in storage/queue_store.py.
"""

import sqlite3
from collections import deque
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache
from random import Random
from typing import NamedTuple, Protocol

from glassraft.jobqueue.machine import schema
from glassraft.jobqueue.machine.state_machine import SUPPORTED_COMMANDS, EntryApplyResult, StateMachine
from glassraft.jobqueue.machine.store import Store
from glassraft.raft.messages import EMPTY_LOG_POSITION, Entry, LogPosition
from glassraft.replica import io_interfaces
from glassraft.simulation.world.raft_disk import INITIAL_QUEUE_DATABASE_NAME, CrashHook, RaftStorage
from glassraft.storage.node_identity import DamagedQueueFile

MAX_UNSYNCED_TRANSACTIONS = 12
"""Maximum number of recent SQLite commits that a power failure can undo. The OS is assumed to have synced the rest."""

SQLITE_PAGE_SIZE_BYTES = 1_024
"""Page size of the in-memory database, in bytes. Small pages make the database quick to serialize."""

ZERO_FREED_SPACE = "PRAGMA secure_delete = ON"
"""Makes the bytes that a simulated fault damages independent of how SQLite was compiled.

Debian's SQLite overwrites deleted content by default, whereas Pyodide's leaves it in the file.
"""


class QueueStorage(io_interfaces.JobQueueStorage, Protocol):
    """The simulated storage for a node's queue database, which persists across restarts."""

    connection: sqlite3.Connection
    synced_index: int
    """The highest log index whose effects on the queue will survive a power failure."""

    def open(self) -> None: ...

    def simulate_process_exit(self, random: Random, *, power: bool) -> None:
        """Simulate the exit of the process. If `power` is true, the latest unsynced commits may be lost."""


class SerializedQueueDatabase(NamedTuple):
    """A serialized queue database and the position of the last entry applied to it."""

    last: LogPosition
    data: bytes


@dataclass(slots=True)
class QueueFileDamage:
    """Damage to an in-memory queue file, and the moment at which the node finds it without a scrub."""

    text: str
    is_found_at_start: bool
    applies_until_found: int
    """Number of entries that the node can still apply before one changes the damaged page."""


@cache
def serialize_empty_queue(initial_configuration: str) -> bytes:
    """Return a serialized empty queue database with the given encoded initial configuration.

    The result is cached, because creating the tables for every node would make runs too slow.
    """
    connection = sqlite3.connect(":memory:", isolation_level=None)
    connection.execute(f"PRAGMA page_size = {SQLITE_PAGE_SIZE_BYTES}")
    connection.execute(ZERO_FREED_SPACE)
    schema.create(connection)
    connection.execute("UPDATE applied SET configuration = ?", (initial_configuration,))
    image = connection.serialize()
    connection.close()
    return image


class InMemoryQueueDisk:
    """In-memory storage for a node's queue database, with the transaction behaviour of the real on-disk store."""

    def __init__(self, effect: CrashHook, store: type[Store], disk: RaftStorage, initial_configuration: str) -> None:
        self._before_effect = effect
        self._store_class = store
        self._disk = disk
        self._snapshot_files: dict[str, SerializedQueueDatabase] = {}
        self.capabilities = SUPPORTED_COMMANDS
        """The queue operations that this node's software version supports. A change applies at the next start."""
        self._empty_database = SerializedQueueDatabase(EMPTY_LOG_POSITION, serialize_empty_queue(initial_configuration))
        self.damage: QueueFileDamage | None = None
        self._placeholder_file: str | None = None
        self._load_database(INITIAL_QUEUE_DATABASE_NAME, self._empty_database)

    def _load_database(self, file: str, image: SerializedQueueDatabase) -> None:
        self._file = file
        self.synced_index = image.last.index
        self._recent_commits = deque([image], maxlen=MAX_UNSYNCED_TRANSACTIONS)
        self.connection = sqlite3.connect(":memory:", isolation_level=None, cached_statements=256)
        self.connection.deserialize(image.data)
        self.connection.execute(ZERO_FREED_SPACE)

    def set_applied_position(self, last: LogPosition) -> None:
        """Mark all entries up to `last` as applied, without changing the contents of the queue."""
        applied = "UPDATE applied SET applied_index = ?, applied_term = ?"
        self.connection.execute(applied, (last.index, last.term))
        self.replace_database(SerializedQueueDatabase(last, self.connection.serialize()))

    def replace_database(self, image: SerializedQueueDatabase, file: str = INITIAL_QUEUE_DATABASE_NAME) -> None:
        """Replace the queue database with an intact serialized copy. The state machine uses it from the next start."""
        self.connection.close()
        self.damage = self._placeholder_file = None
        self._load_database(file, image)

    def replace_with_empty_database(self, *, is_placeholder: bool) -> None:
        """Replace the queue database with an empty one, which is a placeholder if the log cannot rebuild it."""
        self.replace_database(self._empty_database, self._file)
        self._placeholder_file = self._file if is_placeholder else None

    @property
    def is_placeholder(self) -> bool:
        """Whether the queue database is an empty placeholder, until a snapshot is installed."""
        return self._placeholder_file == self._disk.queue_database_name

    def verify_pages(self) -> None:
        """Raise `DamagedQueueFile` if any page is damaged."""
        if self.damage is not None:
            raise DamagedQueueFile(self.damage.text)

    @property
    def committed_database_copy(self) -> SerializedQueueDatabase:
        """A serialized copy of the queue database as of its last transaction, from which snapshots are created."""
        return self._recent_commits[-1]

    def open(self) -> None:
        """Create a state machine on the current queue database file, whose name is stored with the Raft state."""
        if self._disk.queue_database_name != self._file:
            # The process exited after installing a snapshot but before switching to it.
            self.replace_database(self._snapshot_files[self._disk.queue_database_name], self._disk.queue_database_name)
        self.machine = StateMachine(self.connection, self._store_class, self.capabilities)

    def apply_entries(self, entries: Sequence[Entry]) -> list[EntryApplyResult]:
        """Apply entries in an SQLite transaction that stays open until `commit`. A simulated crash may come first."""
        if not self.connection.in_transaction:
            self.connection.execute("BEGIN")
        self._before_effect("apply")
        if self.damage is not None:
            self.damage.applies_until_found -= len(entries)
            if self.damage.applies_until_found < 0:
                self.verify_pages()
        return self.machine.apply_all((entry.index, entry.term, entry.kind, entry.command) for entry in entries)

    def commit_transaction(self) -> None:
        """Commit the open SQLite transaction, if any, and keep a copy of the database to simulate power failures."""
        if self.connection.in_transaction:
            self._before_effect("commit")
            self.machine.flush()
            self.connection.execute("COMMIT")
            last = LogPosition(self.machine.applied_term, self.machine.applied_index)
            self._recent_commits.append(SerializedQueueDatabase(last, self.connection.serialize()))

    def sync(self) -> None:
        """Make all SQLite transactions committed so far survive a power failure."""
        last = self._recent_commits[-1]
        self.synced_index = last.last.index
        self._recent_commits.clear()
        self._recent_commits.append(last)

    def store_snapshot(self, file: str, image: SerializedQueueDatabase) -> None:
        """Durably store a verified snapshot under the name `file`, without switching to it."""
        self._snapshot_files[file] = image

    def switch_to_snapshot_file(self, file: str) -> None:
        """Switch the database and the state machine to the installed snapshot `file`."""
        self.replace_database(self._snapshot_files[file], file)
        self.machine = StateMachine(self.connection, self._store_class, self.capabilities)

    def simulate_process_exit(self, random: Random, *, power: bool) -> None:
        """Roll back the open transaction. If `power` is true, also lose a random number of unsynced commits."""
        if self.connection.in_transaction:
            self.connection.rollback()
        if power:
            for _ in range(random.randrange(len(self._recent_commits))):
                self._recent_commits.pop()
            self.connection.close()
            self._load_database(self._file, self._recent_commits[-1])
