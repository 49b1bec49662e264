"""A folder on a disk whose power may fail: what must be there afterwards, and what may be.

Pure: changes and syncs go in, and out comes one of the folders that a file system may leave. What was synced is
there. Of what came later a sector may have seen any beginning, whatever its neighbours have, and so each name.
Next: recording.py, where the changes come from.
"""

from collections.abc import Iterator, Mapping
from copy import deepcopy
from dataclasses import dataclass, field
from random import Random
from typing import Final, NamedTuple

SECTOR_BYTES: Final = 512
"""Disks write so much whole or not at all. SQLite relies on no more."""

PAGE_BYTES: Final = 4_096
"""The system hands pages of this size to the disk, in any order."""

GRAINS: Final = (None, PAGE_BYTES, SECTOR_BYTES)
"""What of a file is as it was at one moment: all of it, or each page or sector for itself."""

LENGTH: Final = -1
"""In place of a page's number: where a file ends."""


class Write(NamedTuple):
    """Bytes were written into a file, which has a number, since names come and go."""

    file: int
    offset: int
    data: bytes


class Resize(NamedTuple):
    """A file was cut off, or lengthened by zeros."""

    file: int
    size: int


class Link(NamedTuple):
    """A file was made under this name."""

    name: str
    file: int


class Rename(NamedTuple):
    """A file got another name, and whichever had that before lost it."""

    old: str
    new: str
    file: int


class Remove(NamedTuple):
    """A name is gone."""

    name: str


class Appear(NamedTuple):
    """The folder itself was made."""


class Sync(NamedTuple):
    """All changes of a file before the moment `since` are durable; or what NAMES and ABOVE say."""

    file: int
    since: int


NAMES: Final = 0
"""In place of a file's number: the names in the folder."""

ABOVE: Final = -1
"""The names in the folder above, of which the folder itself is one."""

FIRST_FILES: Final = -2
"""Files that are there at first have this number and those below it, in their order."""

BEFORE: Final = -1
"""A moment before all others."""

Change = Write | Resize | Link | Rename | Remove | Appear


@dataclass(slots=True)
class _File:
    synced: bytearray = field(default_factory=bytearray)
    unsynced: list[tuple[int, Write | Resize]] = field(default_factory=list)
    """Each with its moment."""

    def sync(self, since: int) -> None:
        while self.unsynced and self.unsynced[0][0] < since:
            _change(self.synced, self.unsynced.pop(0)[1])

    def seen(self) -> bytes:
        """Its content for whoever reads it now."""
        content = bytearray(self.synced)
        for _, change in self.unsynced:
            _change(content, change)
        return bytes(content)

    def left(self, random: Random) -> bytes:
        """Its content after a power failure."""
        content = bytearray(self.synced)
        grain, count = random.choice(GRAINS), len(self.unsynced)
        if grain is None:
            for _, change in self.unsynced[: _draw_moment(count, random)]:
                _change(content, change)
            return bytes(content)
        seen: dict[int, int] = {}
        """How many of the changes each place has seen; the file's length is one, too."""
        for number, (_, change) in enumerate(self.unsynced):
            for place, piece in _pieces(change, grain):
                if place not in seen:
                    seen[place] = _draw_moment(count, random)
                if number < seen[place]:
                    _change(content, piece)
        return bytes(content)


class Disk:
    """One folder, with its first files. Moments are numbers that rise."""

    def __init__(self, files: Mapping[str, bytes]) -> None:
        self._names = {name: FIRST_FILES - number for number, name in enumerate(files)}
        self._files = {file: _File(bytearray(files[name])) for name, file in self._names.items()}
        self._unsynced_names: list[tuple[int, Link | Rename | Remove]] = []
        self._appeared: int | None = None
        """When, as long as the folder may be gone with all that is in it."""

    @property
    def names(self) -> dict[str, int]:
        """The files that a process sees, by name, with their numbers."""
        names = dict(self._names)
        for _, change in self._unsynced_names:
            _rename(names, change)
        return names

    def seen(self) -> dict[str, bytes]:
        """The files as a process sees them, synced or not."""
        return {name: self._files[file].seen() for name, file in self.names.items()}

    def copy(self) -> "Disk":
        """The same for the next process: all that was not synced is older than what that one does."""
        disk = deepcopy(self)
        disk._unsynced_names = [(BEFORE, change) for _, change in self._unsynced_names]
        disk._appeared = None if self._appeared is None else BEFORE
        for file in disk._files.values():
            file.unsynced = [(BEFORE, change) for _, change in file.unsynced]
        return disk

    def change(self, moment: int, change: Change) -> None:
        """This was done, and may be lost until it is synced."""
        if isinstance(change, Write | Resize):
            self._files[change.file].unsynced.append((moment, change))
            return
        if isinstance(change, Appear):
            self._appeared = moment
            return
        if isinstance(change, Link):
            self._files[change.file] = _File()
        self._unsynced_names.append((moment, change))

    def sync(self, sync: Sync) -> None:
        """This was durable when the call returned."""
        if sync.file == ABOVE:
            if self._appeared is not None and self._appeared < sync.since:
                self._appeared = None
            return
        if sync.file != NAMES:
            self._files[sync.file].sync(sync.since)
            return
        while self._unsynced_names and self._unsynced_names[0][0] < sync.since:
            _rename(self._names, self._unsynced_names.pop(0)[1])

    def left(self, random: Random) -> dict[str, bytes]:
        """The files that a power failure leaves, by name: one of the many ways."""
        if self._appeared is not None and random.random() < 0.5:
            return {}
        names, count = dict(self._names), len(self._unsynced_names)
        in_order = _draw_moment(count, random) if random.random() < 0.5 else None
        for number, (_, change) in enumerate(self._unsynced_names):
            if number < in_order if in_order is not None else random.random() < 0.5:
                _rename(names, change)
        return {name: self._files[file].left(random) for name, file in sorted(names.items())}


def _draw_moment(changes: int, random: Random) -> int:
    """Something has seen none of so many changes, or all, or the first few."""
    return random.choice((0, changes, random.randint(0, changes)))


def _pieces(change: Write | Resize, grain: int) -> Iterator[tuple[int, Write | Resize]]:
    """The same change, divided where sectors or pages begin: each with the number of its place."""
    if isinstance(change, Resize):
        yield LENGTH, change
        return
    file, offset, data = change
    for place in range(offset // grain, (offset + len(data) - 1) // grain + 1):
        begin, end = max(offset, place * grain), (place + 1) * grain
        yield place, Write(file, begin, data[begin - offset : end - offset])


def _change(content: bytearray, change: Write | Resize) -> None:
    if isinstance(change, Resize):
        del content[change.size :]
        content.extend(bytes(change.size - len(content)))
        return
    content.extend(bytes(max(0, change.offset - len(content))))
    content[change.offset : change.offset + len(change.data)] = change.data


def _rename(names: dict[str, int], change: Link | Rename | Remove) -> None:
    if isinstance(change, Remove):
        names.pop(change.name, None)
        return
    if isinstance(change, Rename):
        names.pop(change.old, None)
        names[change.new] = change.file
        return
    names[change.name] = change.file
