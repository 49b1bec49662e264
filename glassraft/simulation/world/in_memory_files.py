"""A model of damage to the in-memory disks, and of what the checks in storage/ would find.

The damage is recorded next to the data, which stays intact, so the invariant checks can still see what the node
had stored. The model follows these rules of the production code:

- A log entry is verified when it is read from the disk. The entries that a running node holds in memory are not,
  and a starting node reads none that it does not need, like a real node with a large log.
- The term and vote, and the transaction count against its copy, are verified at start-up.
- A page of the queue file is verified when it is first changed, and when a snapshot is made. At start-up, the pages
  are verified only if the file is small, which the model decides at random.
- A deleted write-ahead log is found by the next write. It is harmless unless the node is killed before it closes.
- A scrub, or a start-up after an error, verifies everything.
- Damage disappears with the data that it hit: a compacted or truncated entry, or a queue file that a snapshot replaces.
"""

from collections.abc import Callable
from random import Random
from typing import Final

from glassraft.raft.configuration import Configuration
from glassraft.raft.messages import LogPosition
from glassraft.simulation.world.damageable_files import DAMAGE_KINDS, DamageTarget, FileFault
from glassraft.simulation.world.queue_disk import InMemoryQueueDisk, QueueFileDamage
from glassraft.simulation.world.raft_disk import SIDE_FILES_LOST, WAL_DELETED, InMemoryRaftDisk, RaftDiskContents
from glassraft.storage.node_identity import DamagedQueueFile, DamagedRaftFile
from glassraft.storage.repair import MAX_REPAIRS_PER_DAY, RepairRefused

TERM_AND_VOTE_HIT_PROBABILITY: Final = 0.2
ENTRIES_PER_PAGE: Final = 4
RAFT_FILE_MOVED: Final = "the Raft file has been moved away"

MAX_APPLIES_BEFORE_DAMAGED_PAGE: Final = 40
"""Maximum number of entries that a node applies before one of them changes a damaged page of its queue file."""


class InMemoryFiles:
    """The damage to a node's in-memory disks, and the local repairs that storage/repair.py would make."""

    def __init__(self, id: int, disk: InMemoryRaftDisk, queue: InMemoryQueueDisk, initial: Configuration) -> None:
        self._id = id
        self._disk = disk
        self._queue = queue
        self._initial_configuration = initial
        self.repair_count = 0
        self.copied_contents: RaftDiskContents | None = None

    @property
    def may_be_damaged(self) -> bool:
        return self._disk.is_damaged or self._queue.damage is not None

    @property
    def needs_snapshot(self) -> bool:
        return self._queue.is_placeholder

    # Damage

    def damage(self, target: DamageTarget, kind: FileFault, random: Random, index: int | None = None) -> str:
        if kind == "rollback" and self.copied_contents is None:
            return ""
        if target == "queue":
            return self._damage_queue_file(kind, random)
        disk = self._disk
        if kind in ("lost_wal", "moved_file"):  # These can be undone, which must not undo other damage.
            disk.unreadable_because = disk.unreadable_because or (
                WAL_DELETED if kind == "lost_wal" else RAFT_FILE_MOVED
            )
            return disk.unreadable_because
        if kind == "lost_side_files":
            self._lose_tail(disk.earlier_contents[-1] if disk.earlier_contents else disk.contents)
            disk.unreadable_because = SIDE_FILES_LOST
            return disk.unreadable_because
        if kind == "lost_file":
            disk.unreadable_because = "the Raft file is missing"
            return disk.unreadable_because
        if kind == "rollback":
            assert self.copied_contents is not None
            return self._lose_tail(self.copied_contents)
        if kind == "truncation":
            return self._lose_tail(random.choice(disk.earlier_contents)) if disk.earlier_contents else ""
        return self._damage_raft_page(ENTRIES_PER_PAGE if kind == "zeroed_page" else 1, random, index)

    def _lose_tail(self, remaining: RaftDiskContents) -> str:
        lost_count = self._disk.contents.transaction_count - remaining.transaction_count
        if lost_count <= 0:
            return ""
        self._disk.contents_without_lost_tail = remaining
        return f"the Raft file has lost {lost_count} of its {self._disk.contents.transaction_count} transactions"

    def _damage_raft_page(self, entry_count: int, random: Random, index: int | None) -> str:
        disk = self._disk
        stored = range(disk.contents.base.index + 1, disk.last_index + 1)
        if index is None:
            index = random.choice(stored) if stored and random.random() >= TERM_AND_VOTE_HIT_PROBABILITY else 0
        if index == 0:
            disk.unreadable_because = "the term and vote do not match their checksum"
            return "the term and vote are damaged"
        if index not in stored:
            return ""
        last = min(index + entry_count - 1, disk.last_index)
        disk.damaged_indexes.update(range(index, last + 1))
        return f"log entry {index} is damaged" if last == index else f"log entries {index} to {last} are damaged"

    def _damage_queue_file(self, kind: FileFault, random: Random) -> str:
        if kind == "rollback" and self._queue_copy is self._queue.committed_database_copy:
            return ""
        text = {
            "lost_file": "the queue file is missing",
            "truncation": "the queue file is truncated",
            "rollback": "the queue file is older than its checksums",
            "lost_wal": WAL_DELETED,
            "foreign_write": "another program has written to the queue file",
            "vacuum": "another program has vacuumed the queue file",
        }.get(kind, "a page of the queue file does not match its checksum")
        is_found_at_start = kind not in ("bit_flip", "zeroed_page") or random.random() < 0.5
        applies = random.randrange(MAX_APPLIES_BEFORE_DAMAGED_PAGE) if kind in DAMAGE_KINDS else 0
        self._queue.damage = QueueFileDamage(text, is_found_at_start, applies)
        return text

    def checkpoint_from_outside(self) -> None:
        """Do nothing, because the model has no write-ahead log."""

    def move_raft_file_back(self) -> None:
        if self._disk.unreadable_because == RAFT_FILE_MOVED:
            self._disk.unreadable_because = ""

    def keep_copy(self) -> None:
        self.copied_contents = self._disk.contents.copy()
        self._queue_copy = self._queue.committed_database_copy

    def restore_copy(self) -> None:
        assert self.copied_contents is not None, "no copy has been kept"
        self._disk.replace_contents(self.copied_contents)
        self._queue.replace_database(self._queue_copy, self.copied_contents.queue_file)

    # Checks and repairs

    def scrub(self) -> None:
        self._disk.verify_state()
        self._disk.verify_entries(1, self._disk.last_index)
        self._queue.verify_pages()

    def close_after_error(self) -> None:
        if self._disk.unreadable_because == WAL_DELETED:
            self._disk.unreadable_because = ""
        if self._queue.damage is not None and self._queue.damage.text == WAL_DELETED:
            self._queue.damage = None

    def make_second_check(self) -> Callable[[], bool]:
        return lambda: not self.may_be_damaged and not self.needs_snapshot

    def verify_and_repair(self, *, thorough: bool) -> list[tuple[str, str]]:
        if not self.may_be_damaged:
            return []
        self._queue.open()
        damage = self._queue.damage
        try:
            self._disk.verify_state()
            if thorough or (damage is not None and damage.is_found_at_start):
                return self._repair_queue_file() + self._repair_log()
        except DamagedRaftFile as error:
            self._count_repair(error, needs_peers=True)
            raise
        return []

    def _repair_queue_file(self) -> list[tuple[str, str]]:
        try:
            self._queue.verify_pages()
        except DamagedQueueFile as error:
            self._disk.verify_entries(1, self._disk.last_index)
            is_compacted = self._disk.contents.base.index > 0
            self._count_repair(error, needs_peers=is_compacted)
            self._queue.replace_with_empty_database(is_placeholder=is_compacted)
            return [("snapshot" if is_compacted else "replay", str(error))]
        return []

    def _repair_log(self) -> list[tuple[str, str]]:
        """Compact the log past its damaged entries if the queue has applied them. Otherwise raise `DamagedRaftFile`."""
        disk = self._disk
        try:
            disk.verify_entries(1, disk.last_index)
        except DamagedRaftFile as error:
            index = self._queue.machine.applied_index
            if max(disk.damaged_indexes) > index:
                raise
            self._count_repair(error, needs_peers=False)
            self._queue.sync()
            disk.compact(LogPosition(disk.term_at(index), index))
            return [("compact", str(error))]
        return []

    def _count_repair(self, cause: Exception, *, needs_peers: bool) -> None:
        if needs_peers and self._disk.configuration_history(self._initial_configuration)[-1][1].voters == (self._id,):
            raise RepairRefused(f"{cause}, and n{self._id} is the only voter: restore a backup")
        if self.repair_count >= MAX_REPAIRS_PER_DAY:
            raise RepairRefused(f"{cause}, and n{self._id} has had {self.repair_count} repairs: replace its disk")
        self.repair_count += 1

    def set_aside(self) -> None:
        """Do nothing, because the node that rejoins gets new in-memory disks."""
