"""An in-memory disk for a node's term, vote and log, which models the effects of crashes.

Every save is atomic and synced. A save that is interrupted during its sync survives a kill, but may be lost
entirely in a power failure. Installing a snapshot counts as one save. The disk also records its damage, which
in_memory_files.py injects, and raises where a checksum of the real Raft file would fail.
"""

from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from random import Random
from typing import Protocol

from glassraft.raft.configuration import Configuration, parse_configuration
from glassraft.raft.inputs import Persisted
from glassraft.raft.log import Log
from glassraft.raft.messages import EMPTY_LOG_POSITION, Entry, LogPosition
from glassraft.raft.ready import INITIAL_HARD_STATE, HardState, SnapshotInstallation
from glassraft.replica import io_interfaces
from glassraft.storage.node_identity import DamagedRaftFile

INITIAL_QUEUE_DATABASE_NAME = "queue"

MAX_LOST_TRANSACTIONS = 6
"""Maximum number of synced transactions that a truncated Raft file loses."""

SIDE_FILES_LOST = "the Raft file was not closed, and its side files are missing"
WAL_DELETED = "a write-ahead log was deleted while the node was running"

CrashHook = Callable[[str], None]
"""A hook that is called before each action of a node, such as "sync", and may raise to simulate a crash."""


class RaftStorage(io_interfaces.RaftStableStorage, Protocol):
    """The simulated storage for a node's Raft state, which persists across restarts."""

    contents: "RaftDiskContents"
    """The contents that the node has stored, regardless of any damage."""

    @property
    def hard_state(self) -> HardState:
        """The term and vote stored on disk."""

    @property
    def queue_database_name(self) -> str:
        """The name of the queue database file that is in use. Installing a snapshot changes it."""

    def open(self) -> Log:
        """Open the disk for a starting node and return its log."""

    def configuration_history(self, first: Configuration) -> list[tuple[int, Configuration]]:
        """Return the stored cluster memberships as (log index, configuration) pairs. `first` is the initial one."""

    def simulate_process_exit(self, random: Random, *, power: bool) -> None:
        """Simulate the exit of the process. If `power` is true, unsynced writes may be lost."""

    def term_at(self, index: int) -> int:
        """Return the term of the entry on disk at `index`, or 0 if there is none."""

    def has_entry(self, index: int, term: int) -> bool:
        """Return whether the entry is in the log on disk, or was compacted into the state machine."""

    @property
    def last_index(self) -> int: ...


@dataclass(slots=True)
class RaftDiskContents:
    """The state stored on a Raft disk: term, vote, log and the name of the current queue file."""

    hard_state: HardState = INITIAL_HARD_STATE
    base: LogPosition = EMPTY_LOG_POSITION
    base_configuration: tuple[int, Configuration] | None = None
    """The (log index, cluster membership) as of the last compacted entry, or None for the initial membership."""
    queue_file: str = INITIAL_QUEUE_DATABASE_NAME
    entries: list[Entry] = field(default_factory=list)
    transaction_count: int = 0

    def copy(self) -> "RaftDiskContents":
        return replace(self, entries=list(self.entries))

    @property
    def last_index(self) -> int:
        return self.base.index + len(self.entries)

    def term_at(self, index: int) -> int:
        """Return the term of the entry at `index`, even if it is the last compacted one, or 0 if there is none."""
        if index == self.base.index:
            return self.base.term
        offset = index - self.base.index - 1
        return self.entries[offset].term if 0 <= offset < len(self.entries) else 0

    def has_entry(self, index: int, term: int) -> bool:
        """Return whether the log has this entry. Compacted entries count, because they were committed and applied."""
        return index < self.base.index or self.term_at(index) == term


class InMemoryRaftDisk:
    """An in-memory disk for the persistent state of Figure 2: currentTerm, votedFor and the log."""

    def __init__(self, effect: CrashHook) -> None:
        self.contents = RaftDiskContents()
        self._before_effect = effect
        self._rollback_contents: RaftDiskContents | None = None
        self.earlier_contents: deque[RaftDiskContents] = deque(maxlen=MAX_LOST_TRANSACTIONS)
        """The contents before each of the latest synced transactions."""
        self.damaged_indexes: set[int] = set()
        self.unreadable_because = ""
        """The damage that prevents the file from being opened, if any."""
        self.contents_without_lost_tail: RaftDiskContents | None = None
        """The remains of a file that has lost synced transactions. `contents` has the complete state."""

    @property
    def hard_state(self) -> HardState:
        return self.contents.hard_state

    @property
    def queue_database_name(self) -> str:
        return self.contents.queue_file

    @property
    def last_index(self) -> int:
        return self.contents.last_index

    def open(self) -> Log:
        """Build the `Log` for a starting server from the entries on disk."""
        terms: list[tuple[int, int]] = []
        for entry in self.contents.entries:
            if not terms or terms[-1][0] != entry.term:
                terms.append((entry.term, entry.index))
        contents = self.contents
        # Damaged entries are not loaded into memory, so that the node finds them when it needs them.
        tail = contents.entries[max(self.damaged_indexes, default=contents.base.index) - contents.base.index :]
        return Log(base=contents.base, terms=terms, tail=tail, last_index=self.last_index, read=self._read_entries)

    def _read_entries(self, first: int, last: int) -> Sequence[Entry]:
        """Return the entries from index `first` to `last` inclusive, for a `Log` that no longer caches them."""
        self.verify_entries(first, last)
        first_index = self.contents.base.index + 1
        return self.contents.entries[first - first_index : last - first_index + 1]

    @property
    def is_damaged(self) -> bool:
        return bool(self.damaged_indexes or self.unreadable_because or self.contents_without_lost_tail)

    def verify_entries(self, first: int, last: int) -> None:
        """Raise `DamagedRaftFile` if an entry from index `first` to `last` does not match its checksum."""
        for index in sorted(self.damaged_indexes):
            if first <= index <= last:
                raise DamagedRaftFile(f"log entry {index} does not match its checksum")

    def verify_state(self) -> None:
        """Raise `DamagedRaftFile` if the term and vote are unreadable, or the transaction count is below its copy."""
        if self.unreadable_because:
            raise DamagedRaftFile(self.unreadable_because)
        if self.contents_without_lost_tail is not None:
            raise DamagedRaftFile(
                f"the Raft file holds {self.contents_without_lost_tail.transaction_count} transactions, "
                f"but {self.contents.transaction_count} were synced"
            )

    def replace_contents(self, contents: RaftDiskContents) -> None:
        """Replace the file, and the copy of its transaction count, with intact ones that hold `contents`."""
        self.contents = contents.copy()
        self.earlier_contents.clear()
        self.damaged_indexes.clear()
        self.unreadable_because = ""
        self.contents_without_lost_tail = None

    def configuration_history(self, first: Configuration) -> list[tuple[int, Configuration]]:
        """Return the cluster membership as of the last compacted entry, and all later ones, with their log indexes."""
        return [self.contents.base_configuration or (0, first), *_extract_configurations(self.contents.entries)]

    def save_hard_state_and_log(
        self, hard_state: HardState | None, truncate_from: int | None, entries: Sequence[Entry]
    ) -> None:
        """Write and sync the changes. A power failure before the sync may undo all of them, but never only some."""
        self._begin_transaction()
        self.write_without_sync(hard_state, truncate_from, entries)
        self._sync()

    def install_snapshot(
        self,
        hard_state: HardState | None,
        truncate_from: int | None,
        entries: Sequence[Entry],
        installation: SnapshotInstallation,
        queue_file: str,
        configuration: str,
    ) -> None:
        """Install a snapshot and save the accompanying hard state and log changes in one transaction (§7)."""
        self._begin_transaction()
        self.write_without_sync(hard_state, truncate_from, ())
        snapshot = installation.snapshot
        if not installation.keeps_log:
            self.contents.entries.clear()
            self.damaged_indexes.clear()
            self.contents.base = snapshot.last
        self._discard_entries_through(snapshot.last)
        self.contents.base_configuration = (snapshot.configuration_index, parse_configuration(configuration))
        self.contents.queue_file = queue_file
        self.write_without_sync(None, None, entries)
        self._sync()

    def compact(self, base: LogPosition) -> None:
        """Discard the log entries up to and including `base`, which the state machine has already made durable."""
        self._begin_transaction()
        self._discard_entries_through(base)
        self._sync()

    def write_without_sync(
        self, hard_state: HardState | None, truncate_from: int | None, entries: Sequence[Entry]
    ) -> None:
        """Update the hard state, truncate the log and append entries, without syncing."""
        contents = self.contents
        if hard_state is not None:
            contents.hard_state = hard_state
        if truncate_from is not None:
            del contents.entries[max(0, truncate_from - contents.base.index - 1) :]
            self.damaged_indexes = {index for index in self.damaged_indexes if index < truncate_from}
        if entries:
            if entries[0].index != self.last_index + 1:
                raise ValueError(f"entry {entries[0].index} cannot follow {self.last_index} on disk")
            contents.entries.extend(entries)

    def _discard_entries_through(self, base: LogPosition) -> None:
        contents = self.contents
        discarded = contents.entries[: base.index - contents.base.index]
        for indexed_configuration in _extract_configurations(discarded):
            contents.base_configuration = indexed_configuration
        del contents.entries[: len(discarded)]
        contents.base = base
        self.damaged_indexes = {index for index in self.damaged_indexes if index > base.index}

    def _begin_transaction(self) -> None:
        self._rollback_contents = self.contents.copy()
        self.contents.transaction_count += 1

    def _sync(self) -> None:
        self._before_effect("sync")
        if self.unreadable_because == WAL_DELETED:
            raise DamagedRaftFile(WAL_DELETED)
        if self._rollback_contents is not None:
            self.earlier_contents.append(self._rollback_contents)
        self._rollback_contents = None

    def make_write_completed_event(self, last_log: LogPosition) -> Persisted:
        return Persisted(self.hard_state, last_log)

    def simulate_process_exit(self, random: Random, *, power: bool) -> None:
        """Simulate the exit of the process. A power failure loses an unsynced transaction half of the time."""
        if self._rollback_contents is not None and power and random.random() < 0.5:
            self.contents = self._rollback_contents
        self._rollback_contents = None

    def term_at(self, index: int) -> int:
        return self.contents.term_at(index)

    def has_entry(self, index: int, term: int) -> bool:
        return self.contents.has_entry(index, term)


def _extract_configurations(entries: Sequence[Entry]) -> list[tuple[int, Configuration]]:
    return [(entry.index, parse_configuration(entry.command)) for entry in entries if entry.kind == "configuration"]
