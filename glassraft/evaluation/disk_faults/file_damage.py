"""Damage to the bytes of a node's files. Files are changed in place, so a running node sees the damage too.

Most of a small database is unused space, where damage is harmless. Bit flips and zeroed pages are therefore aimed:
most hit a job's data, a page header or some other byte that is not zero.
"""

import re
from collections.abc import Callable, Mapping
from pathlib import Path
from random import Random
from typing import Final

from glassraft.evaluation.disk_faults.cases import Damage, File

PAGE_BYTES: Final = 4_096
PAGE_HEADER_BYTES: Final = 24
"""The start of a page that holds its type, its number of cells and the first cell pointers."""

AIM_WEIGHTS: Final = {"job data": 4, "used byte": 4, "page header": 1, "anywhere": 1}

RAFT_SUFFIXES: Final = {File.RAFT: "", File.RAFT_WAL: "-wal", File.RAFT_COUNT: "-count"}
QUEUE_SUFFIXES: Final = {
    File.QUEUE: "",
    File.QUEUE_WAL: "-wal",
    File.QUEUE_SHM: "-shm",
    File.QUEUE_CHECKSUMS: "-checksums",
    File.QUEUE_COUNT: "-count",
}

DirectoryCopy = Mapping[str, bytes]
"""The contents of all the files of one node, by name."""


class NodeDirectory:
    """The files of one node, in a data directory that it may share with others."""

    def __init__(self, raft_file: Path) -> None:
        self._raft_file = raft_file
        self._prefix = raft_file.name.removesuffix("raft.db")

    def path(self, file: File) -> Path:
        """Return the path of one of the node's files, which need not exist."""
        if file in RAFT_SUFFIXES:
            return Path(f"{self._raft_file}{RAFT_SUFFIXES[file]}")
        # A queue file that came from a snapshot has the snapshot's index in its name, and a placeholder has 0.
        queue = max(self._raft_file.parent.glob(f"{self._prefix}queue*.db"), key=_numbers_in_name)
        return Path(f"{queue}{QUEUE_SUFFIXES[file]}")

    def paths(self) -> list[Path]:
        return sorted(self._raft_file.parent.glob(f"{self._prefix}*"))

    def copy(self) -> DirectoryCopy:
        return {path.name: path.read_bytes() for path in self.paths()}

    def damage(self, file: File, damage: Damage, random: Random, older: DirectoryCopy, job_data: bytes) -> str:
        """Damage a file and return a description, or "" if this changed nothing.

        `older` is the copy that a rollback restores, and `job_data` is a regular expression for the bytes to aim at.
        """
        if file is File.DIRECTORY:
            self.restore(older)
            return "replaced all files with an older copy"
        path = self.path(file)
        if not path.exists():
            return ""
        if damage is Damage.LOSS:
            path.unlink()
            return f"deleted {path.name}"
        data = path.read_bytes()
        if damage is Damage.ROLLBACK:
            return _roll_back_file(path, data, older.get(path.name, b""))
        if not data.strip(b"\0"):
            return ""
        return damage_bytes_at(path, damage, choose_offset(data, random, job_data), random)

    def close_as_if_killed(self, close: Callable[[], None]) -> None:
        """Call `close`, and then undo everything that it has changed on disk."""
        copy = self.copy()
        close()
        self.restore(copy)

    def restore(self, copy: DirectoryCopy) -> None:
        for path in self.paths():
            path.unlink()
        for name, data in copy.items():
            self._raft_file.with_name(name).write_bytes(data)


def _numbers_in_name(path: Path) -> list[int]:
    return [int(number) for number in re.findall(r"\d+", path.name)]


def _roll_back_file(path: Path, data: bytes, older: bytes) -> str:
    if data == older:
        return ""
    with path.open("r+b") as file:
        file.write(older)
        file.truncate()
    return f"replaced {path.name} ({len(data):,} bytes) with an older copy ({len(older):,} bytes)"


def choose_offset(data: bytes, random: Random, job_data: bytes) -> int:
    """Return the position of a byte to damage in `data`, which must not be all zeros."""
    [aim] = random.choices(list(AIM_WEIGHTS), list(AIM_WEIGHTS.values()))
    if aim == "job data" and (matches := list(re.finditer(job_data, data))):
        return random.randrange(*random.choice(matches).span())
    offset = random.randrange(len(data))
    if aim == "page header":
        return min(offset - offset % PAGE_BYTES + random.randrange(PAGE_HEADER_BYTES), len(data) - 1)
    while aim != "anywhere" and not data[offset]:
        offset = random.randrange(len(data))
    return offset


def damage_bytes_at(path: Path, damage: Damage, offset: int, random: Random) -> str:
    """Flip a bit, zero a page or truncate a file at `offset`. Return a description, or "" if nothing changed."""
    size = path.stat().st_size
    with path.open("r+b") as file:
        if damage is Damage.TRUNCATION:
            file.truncate(length := random.choice((offset, offset - offset % PAGE_BYTES)))
            return f"truncated {path.name} from {size:,} to {length:,} bytes"
        if damage is Damage.ZEROED_PAGE:
            start = file.seek(offset - offset % PAGE_BYTES)
            page = file.read(PAGE_BYTES)
            file.seek(start)
            file.write(bytes(len(page)))
            return f"zeroed {len(page):,} bytes at {start:,} of {size:,} in {path.name}" if any(page) else ""
        bit = random.randrange(8)
        file.seek(offset)
        byte = file.read(1)[0]
        file.seek(offset)
        file.write(bytes([byte ^ 1 << bit]))
        return f"flipped bit {bit} of byte {offset:,} of {size:,} in {path.name}"
