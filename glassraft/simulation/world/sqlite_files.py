"""Damage to the real files of a simulated node. The production code in storage/ decides what is found and repaired."""

import sqlite3
from collections.abc import Callable
from contextlib import closing, suppress
from functools import partial
from pathlib import Path
from random import Random
from typing import Final

from glassraft.simulation.world.damageable_files import DamageTarget, FileFault
from glassraft.simulation.world.raft_disk import RaftDiskContents
from glassraft.simulation.world.sqlite_disks import SqliteQueueDisk, SqliteRaftDisk
from glassraft.storage import repair
from glassraft.storage.node_identity import DamagedRaftFile
from glassraft.storage.raft_store import PAGE_BYTES
from glassraft.storage.sqlite_pages import RawFile, frame_offset, read_frames, read_wal_salt, wal_path

EMPTY_PAGE: Final = bytes(PAGE_BYTES)

FOREIGN_STATEMENTS: Final = {"foreign_write": "UPDATE jobs SET max_attempts = max_attempts + 1", "vacuum": "VACUUM"}


class SqliteFiles:
    """The files of a node whose disks are real SQLite databases."""

    def __init__(self, disk: SqliteRaftDisk, queue: SqliteQueueDisk) -> None:
        self._disk = disk
        self._queue = queue
        self.may_be_damaged = False
        """True from any damage until the next start. Only then does SQLite read its whole write-ahead log."""
        self.copied_contents: RaftDiskContents | None = None
        self._copy: dict[Path, bytes] = {}
        self._suspect_file: str | None = None
        self._moved_raft_file = disk.raft_file.with_name(f"moved-{disk.raft_file.name}")

    @property
    def needs_snapshot(self) -> bool:
        return self._suspect_file == self._disk.queue_database_name

    # Damage

    def damage(self, target: DamageTarget, kind: FileFault, random: Random, index: int | None = None) -> str:
        assert index is None, "damage to a real file cannot be aimed at a log entry"
        disk = self._disk
        database = disk.raft_file if target == "raft" else disk.directory / disk.queue_database_name
        if not database.exists():
            return ""
        if kind == "rollback":
            text = self._roll_back(database)
        elif kind == "lost_file":
            text = _delete([random.choice([path for path in (database, wal_path(database)) if path.exists()])])
        elif kind == "lost_wal":
            text = _delete([wal_path(database)])
        elif kind == "lost_side_files":
            text = _delete([path for path in self._list_files() if path.suffix != ".db"])
        elif kind == "moved_file":
            database.replace(self._moved_raft_file)
            text = f"{database.name} is moved away"
        elif kind in FOREIGN_STATEMENTS:
            text = _run_as_another_program(database, FOREIGN_STATEMENTS[kind])
        else:
            text = _damage_bytes(database, kind, random)
        self.may_be_damaged |= bool(text)
        return text

    def checkpoint_from_outside(self) -> None:
        for database in (self._disk.raft_file, self._disk.directory / self._disk.queue_database_name):
            _run_as_another_program(database, "PRAGMA wal_checkpoint(TRUNCATE)")

    def move_raft_file_back(self) -> None:
        if self._moved_raft_file.exists():
            self._moved_raft_file.replace(self._disk.raft_file)

    def _roll_back(self, database: Path) -> str:
        if database not in self._copy:
            return ""
        for path in (database, wal_path(database)):
            path.write_bytes(self._copy.get(path, b""))
        return f"{database.name} is replaced by an older copy"

    def _list_files(self) -> list[Path]:
        return sorted(self._disk.directory.glob(f"{self._disk.raft_file.name.partition('.')[0]}.*"))

    def keep_copy(self) -> None:
        self.copied_contents = self._disk.contents.copy()
        self._copy = {path: path.read_bytes() for path in self._list_files() if not path.name.endswith("-shm")}

    def restore_copy(self) -> None:
        assert self.copied_contents is not None, "no copy has been kept"
        for path in self._list_files():
            path.unlink()
        for path, data in self._copy.items():
            path.write_bytes(data)
        self._disk.replace_contents(self.copied_contents)

    # Checks and repairs

    def scrub(self) -> None:
        files = self._disk.files
        for _ in (*files.raft.scrub(), *files.queue.scrub()):
            pass

    def close_after_error(self) -> None:
        self._disk.files.close()

    def make_second_check(self) -> Callable[[], bool]:
        raft_file = self._disk.raft_file
        needed = repair.count_needed_transactions(raft_file)
        return partial(repair.is_raft_file_back, raft_file, self._disk.identity, needed)

    def verify_and_repair(self, *, thorough: bool) -> list[tuple[str, str]]:
        was_suspect = self.needs_snapshot
        try:
            files = self._disk.open_files(thorough=thorough)
        except DamagedRaftFile as damage:
            repair.check_repair_allowed(self._disk.raft_file, str(damage))
            raise
        self.may_be_damaged = False
        self._suspect_file = files.raft.queue_file if files.needs_snapshot else None
        if files.repairs or was_suspect:
            self._queue.synced_index = files.queue.machine.applied_index
        # Each start finds a suspect queue file again, which continues the same repair.
        return [(each.kind, each.cause) for each in files.repairs if not (was_suspect and each.kind == "snapshot")]

    def set_aside(self) -> None:
        repair.set_aside_files(self._disk.raft_file)


def _delete(paths: list[Path]) -> str:
    present = [path for path in paths if path.exists()]
    for path in present:
        path.unlink()
    return ", ".join(f"{path.name} is deleted" for path in present)


def _run_as_another_program(database: Path, statement: str) -> str:
    """Run a statement on a new connection and describe that. Return "" if the file is locked, missing or unreadable."""
    uri = f"{database.as_uri()}?mode=rw"
    with (
        suppress(sqlite3.DatabaseError),
        closing(sqlite3.connect(uri, timeout=0, isolation_level=None, uri=True)) as other,
    ):
        other.execute(statement).fetchall()
        return f"another program runs {statement} on {database.name}"
    return ""


def _damage_bytes(database: Path, kind: FileFault, random: Random) -> str:
    """Flip a bit, zero a page or truncate the file at a random place in a database or its write-ahead log."""
    places = [(path, offsets) for path, offsets in _find_used_pages(database).items() if offsets]
    if not places:
        return ""
    path, offsets = random.choice(places)
    offset = random.choice(offsets)
    with path.open("r+b") as file:
        if kind == "truncation":
            file.truncate(offset)
            return f"{path.name} is truncated to {offset} bytes"
        file.seek(offset)
        if kind == "zeroed_page":
            file.write(EMPTY_PAGE)
            return f"the page at byte {offset} of {path.name} is zeroed"
        page = file.read(PAGE_BYTES)
        # Most of a page is empty, and a flip there would rarely matter.
        within = random.choice([number for number, byte in enumerate(page) if byte] or [0])
        file.seek(offset + within)
        file.write(bytes([page[within] ^ 1 << random.randrange(8)]))
        return f"a bit flips in byte {offset + within} of {path.name}"


def _find_used_pages(database: Path) -> dict[Path, list[int]]:
    """Return the offsets of a database's pages that are not empty, and of the pages in its write-ahead log."""
    data, wal = database.read_bytes(), wal_path(database)
    used = {database: [at for at in range(0, len(data), PAGE_BYTES) if data[at : at + PAGE_BYTES] != EMPTY_PAGE]}
    if wal.exists():
        with closing(RawFile(wal)) as file:
            count = sum(1 for _ in read_frames(file, PAGE_BYTES, read_wal_salt(file), 0))
        used[wal] = [frame_offset(PAGE_BYTES, number + 1) - PAGE_BYTES for number in range(count)]
    return used
