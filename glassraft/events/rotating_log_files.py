"""A node's log files on disk: naming, appending, rotation and removal of a torn last line.

This module handles only bytes and paths. writer.py formats the lines, and reader.py parses them.
"""

import contextlib
import json
import math
import os
import re
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import NamedTuple

from glassraft.errors import StorageError
from glassraft.util.private_files import DIRECTORY_MODE, copy_permissions, private_opener

_READ_CHUNK_BYTES = 64 * 1024
BYTES_BETWEEN_FILE_MOVED_CHECKS = 64 * 1024
"""Number of bytes written between checks of whether the open event file has been deleted or renamed."""

LAUNCHER_FILE_NAME = "launcher.jsonl"

_EVENT_FILE_NAME_PATTERN = re.compile(r"node-(\d+)(?:\.(\d+))?\.jsonl(?:\.gz)?")


class EventSeqAndLamportClock(NamedTuple):
    """The sequence number and Lamport clock of the last complete event, from which a reopened log continues."""

    seq: int
    clock: int


def rotated_file_path(path: Path, age: int) -> Path:
    """Return the path of an event file after `age` rotations: node-3.jsonl, node-3.1.jsonl, node-3.2.jsonl, ..."""
    return path if age == 0 else path.with_name(f"{path.stem}.{age}{path.suffix}")


def _gzipped_file_path(path: Path, age: int) -> Path:
    return Path(f"{rotated_file_path(path, age)}.gz")


def find_event_files(directory: Path) -> dict[int, list[tuple[int, Path]]]:
    """Return the event files in `directory` by node ID, each as (age, path), with the newest (age 0) first."""
    found: dict[int, list[tuple[int, Path]]] = {}
    for path in directory.iterdir():
        name = _EVENT_FILE_NAME_PATTERN.fullmatch(path.name)
        if name:
            found.setdefault(int(name[1]), []).append((int(name[2] or 0), path))
    return {node: sorted(files) for node, files in sorted(found.items())}


def is_event_file(name: str) -> bool:
    """Return whether `name`, a file name without a directory, is that of a node's or the launcher's event file."""
    return name == LAUNCHER_FILE_NAME or _EVENT_FILE_NAME_PATTERN.fullmatch(name) is not None


class RotatingFile:
    """A log file that is opened by the first `append`, and of which `keep` rotated copies are retained."""

    extra_open_flags = 0

    def __init__(self, path: Path, keep: int, bytes_between_checks: int = BYTES_BETWEEN_FILE_MOVED_CHECKS) -> None:
        self.path = path
        self.size = 0
        self._max_rotated_files = max(keep, 0)
        self._descriptor: int | None = None
        self._rotated_status: os.stat_result | None = None
        """The status of the file that was rotated last, whose permissions its successor keeps."""
        self._next_check_size = self._bytes_between_checks = bytes_between_checks

    def append(self, data: bytes) -> None:
        """Append `data`, normally with one system call. On `OSError`, undo any partial write and re-raise."""
        if self._descriptor is None:
            self._open()
        descriptor = self._descriptor
        assert descriptor is not None
        try:
            written = os.write(descriptor, data)
            while written < len(data):  # A nearly full disk may accept only part of the data.
                written += os.write(descriptor, data[written:])
        except OSError:
            with contextlib.suppress(OSError):
                os.ftruncate(descriptor, self.size)
            raise
        self.size += len(data)

    def is_moved_or_deleted(self) -> bool:
        """Return whether another program, such as logrotate, took the contents away. It is checked periodically."""
        if self.size < self._next_check_size:
            return False
        self._next_check_size = self.size + self._bytes_between_checks
        return self._is_rotated_externally()

    def rotate(self) -> None:
        """Continue in a new file. The old ones are renamed, unless another program has already rotated this one."""
        is_rotated = self._is_rotated_externally()
        if self._descriptor is not None:
            self._rotated_status = os.fstat(self._descriptor)
        self.close()
        if not is_rotated:
            self._shift_files()
        self._open()

    def _is_rotated_externally(self) -> bool:
        if self._descriptor is None:
            return False
        try:
            status = os.fstat(self._descriptor)
            return status.st_size < self.size or not os.path.samestat(os.stat(self.path), status)
        except OSError:
            return True

    def _shift_files(self) -> None:
        """Shift this file and the older ones up by one number, and drop the oldest unless an operator gzipped it."""
        keep = self._max_rotated_files
        age = 0
        while _gzipped_file_path(self.path, age).exists() or (
            age < keep and rotated_file_path(self.path, age).exists()
        ):
            age += 1
        if age >= keep:
            rotated_file_path(self.path, keep).unlink(missing_ok=True)
        for younger in range(age - 1, -1, -1):
            for path_at in (rotated_file_path, _gzipped_file_path):
                with contextlib.suppress(FileNotFoundError):
                    os.replace(path_at(self.path, younger), path_at(self.path, younger + 1))

    def close(self) -> None:
        """Close the file without syncing it to disk."""
        if self._descriptor is not None:
            os.close(self._descriptor)
            self._descriptor = None

    def _truncate(self, size: int) -> None:
        assert self._descriptor is not None
        if size < self.size:
            os.ftruncate(self._descriptor, size)
            self.size = self._next_check_size = size

    def _open(self) -> None:
        self.path.parent.mkdir(DIRECTORY_MODE, parents=True, exist_ok=True)
        is_new = not self.path.exists()
        flags = os.O_RDWR | os.O_CREAT | os.O_APPEND | getattr(os, "O_BINARY", 0) | self.extra_open_flags
        self._descriptor = private_opener(self.path, flags)
        if is_new and self._rotated_status is not None:
            copy_permissions(self._rotated_status, self._descriptor)
        self.size = os.fstat(self._descriptor).st_size
        self._next_check_size = self.size + self._bytes_between_checks


class TextLogFile(RotatingFile):
    """A log for people. Opening removes a torn end, because one zero byte makes `grep` treat a file as binary."""

    def __init__(self, path: Path, keep: int, max_bytes: float = math.inf) -> None:
        super().__init__(path, keep, bytes_between_checks=0)
        self._max_bytes = max_bytes

    def write(self, text: str, on_error: Callable[[OSError], None]) -> None:
        """Append `text` without fsync, in a new file if this one is full. A failed rotation loses nothing."""
        try:
            if self.size >= self._max_bytes or self.is_moved_or_deleted():
                self.rotate()
        except OSError as error:  # Windows cannot rename a file that is being read.
            on_error(error)
        try:
            self.append(text.encode("utf-8", "replace"))
        except OSError as error:
            on_error(error)

    def _open(self) -> None:
        super()._open()
        if self.size:
            intact_ends = (end for end, line in read_lines_backwards(self.path) if b"\0" not in line)
            self._truncate(next(intact_ends, 0))


class EventFile(RotatingFile):
    """An event file opened for appending. Opening removes a torn last line, and raises `StorageError` on failure."""

    def __init__(self, path: Path, keep: int) -> None:
        super().__init__(path, keep)
        try:
            self._open()
            self.last_event = self._truncate_torn_tail() or _find_last_rotated_event(path)
        except OSError as error:
            raise StorageError(
                f"cannot write the event log {path}: {error.strerror or error}; "
                "make its directory writable, or change folders.logs in config.json"
            ) from error

    def _truncate_torn_tail(self) -> EventSeqAndLamportClock | None:
        """Remove what a crash left after the last complete event, and return that event's seq and Lamport clock."""
        end, last = _find_last_complete_event(self.path)
        self._truncate(end)
        return last


def _find_last_rotated_event(path: Path) -> EventSeqAndLamportClock | None:
    """Return the sequence number and Lamport clock of the last event in the newest rotated file, or None."""
    before = rotated_file_path(path, 1)
    return _find_last_complete_event(before)[1] if before.exists() else None


def _find_last_complete_event(path: Path) -> tuple[int, EventSeqAndLamportClock | None]:
    """Return the last complete event's end offset and its (sequence number, Lamport clock), or (0, None)."""
    for end, line in read_lines_backwards(path):
        try:
            event = json.loads(line)
            return end, EventSeqAndLamportClock(int(event["seq"]), int(event["clock"]))
        except ValueError, TypeError, KeyError:
            continue
    return 0, None


def read_lines_backwards(path: Path) -> Iterator[tuple[int, bytes]]:
    """Yield (end offset, line) for each newline-terminated line of a file, from the last to the first."""
    with path.open("rb") as file:
        position = file.seek(0, os.SEEK_END)
        tail = b""  # The bytes from `position` up to and including the last newline not yet yielded.
        found_newline = False
        while position > 0:
            step = min(_READ_CHUNK_BYTES, position)
            position = file.seek(position - step)
            tail = file.read(step) + tail
            if not found_newline:
                cut = tail.rfind(b"\n") + 1
                found_newline, tail = cut > 0, tail[:cut]
            while found_newline and (start := tail.rfind(b"\n", 0, len(tail) - 1) + 1) > 0:
                yield position + len(tail), tail[start:]
                tail = tail[:start]
        if tail:
            yield len(tail), tail
