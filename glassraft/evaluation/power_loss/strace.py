"""Recording of a process's file operations with strace.

Each node's directory is treated as a separate disk. For a directory `n1`, the process appends a line to the file
`n1.said` as soon as n1 has guaranteed something. The trace therefore shows exactly which writes and syncs
preceded each guarantee.
"""

import json
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from types import MappingProxyType
from typing import Any, Final, NamedTuple

from glassraft.errors import GlassraftError
from glassraft.evaluation.power_loss.disk_model import (
    ABOVE,
    NAMES,
    Appear,
    Change,
    Disk,
    Link,
    Remove,
    Rename,
    Resize,
    Sync,
    Write,
)

SAID: Final = ".said"
"""Suffix of the file in which a node logs its guarantees, next to the node's directory."""

NOT_KEPT: Final = "-shm"
"""Suffix of SQLite's shared-memory files. They are ignored, because SQLite rebuilds them on the first open."""

CALLS: Final = (
    "open openat creat close lseek write pwrite64 ftruncate fsync fdatasync "
    "rename renameat renameat2 unlink unlinkat mkdir mkdirat"
)
NOT_READ: Final = "writev pwritev pwritev2 fallocate sendfile"
"""System calls that modify files but are not modelled. A recording that uses one on a node's file is rejected."""

LONGEST_STRING: Final = 1 << 24
"""Maximum length in bytes of a string argument in the trace. strace truncates longer ones."""

UNFINISHED: Final = "<unfinished ...>"
CALL: Final = re.compile(r"(\w+)\((.*)\) += (-?\d+)")

NO_DISKS: Final[Mapping[str, Disk]] = MappingProxyType({})


class NotRecorded(GlassraftError):
    """Recording failed: strace is missing or not permitted, or the process failed or used an unsupported call."""


class Said(NamedTuple):
    """A guarantee that the recorded process logged, as a parsed JSON object."""

    what: Any


class Step(NamedTuple):
    """One recorded file operation or guarantee, with its logical timestamp (a line number in the trace)."""

    moment: int
    what: Change | Sync | Said


class Call(NamedTuple):
    """A successful system call, with the trace lines at which it started and ended."""

    began: int
    ended: int
    name: str
    arguments: Sequence[str]
    result: int


@dataclass(frozen=True, slots=True)
class Recording:
    """The initial contents of one node's directory, and the steps that were recorded for it."""

    beginning: Disk
    steps: list[Step] = field(default_factory=list)
    promised: str = ""
    """The last state that the node had declared durable before the recording started."""

    def said(self, what: str) -> list[Any]:
        """Return the values of all logged guarantees of the kind `key`, in order."""
        said = (step.what.what for step in self.steps if isinstance(step.what, Said))
        return [each[what] for each in said if what in each]


def record(
    program: Sequence[str], folder: Path, disks: Mapping[str, Disk] = NO_DISKS
) -> dict[str, Recording]:
    """Run Python with `arguments` under strace, and return a recording for each subdirectory of `directory`.

    `directory` is created, and filled with the contents of `disks`. Raise `RecordingError` on failure.
    """
    strace = shutil.which("strace")
    if strace is None:
        raise NotRecorded("this needs strace, which Linux has (Debian: apt-get install strace)")
    folder.mkdir()
    for name, disk in disks.items():
        (folder / name).mkdir()
        for file, content in disk.seen().items():
            (folder / name / file).write_bytes(content)
    trace = folder.with_name(f"{folder.name}.trace")
    which = ",".join(f"?{name}" for name in f"{CALLS} {NOT_READ}".split())
    options = f"-f --seccomp-bpf -xx -s {LONGEST_STRING} -e trace={which}".split()
    command = [strace, *options, "-o", f"{trace}", sys.executable, *program]
    ran = subprocess.run(command, capture_output=True, text=True)
    if ran.returncode:
        raise NotRecorded(f"{' '.join(program)} failed: {ran.stderr.strip()[-2_000:]}")
    try:
        with trace.open(encoding="ascii") as lines:
            return read(lines, folder.resolve(), disks)
    finally:
        trace.unlink()


def read(lines: Iterable[str], folder: Path, disks: Mapping[str, Disk] = NO_DISKS) -> dict[str, Recording]:
    """Parse strace output into a recording per subdirectory of `directory`. `disks` gives the initial contents."""
    reader = _Reader(folder, {name: Recording(disk) for name, disk in disks.items()})
    for call in calls(lines):
        reader.take(call)
    return reader.recordings


def calls(lines: Iterable[str]) -> Iterator[Call]:
    """Yield the successful system calls in strace output, in the order in which they completed.

    A `close` counts as complete when it starts, because another thread may reuse the descriptor from then on.
    """
    unfinished: dict[str, tuple[int, str]] = {}
    for moment, line in enumerate(lines):
        thread, _, text = line.rstrip().partition(" ")
        text, began = text.lstrip(), moment
        if text.endswith(UNFINISHED):
            text = text.removesuffix(UNFINISHED).rstrip()
            if not text.startswith("close("):
                unfinished[thread] = (moment, text)
                continue
            text += ") = 0"
        elif text.startswith("<... "):
            if thread not in unfinished:
                continue
            began, beginning = unfinished.pop(thread)
            text = beginning + text.partition("resumed>")[2]
        found = CALL.match(text)
        if found and int(found[3]) >= 0:
            yield Call(began, moment, found[1], found[2].split(", "), int(found[3]))


@dataclass(slots=True)
class _Open:
    """The target of a file descriptor: a file, a node's directory, the parent directory or a guarantee log."""

    folder: str
    file: int
    tells: bool = False
    position: int = 0


@dataclass(slots=True)
class _Reader:
    """A converter from system calls to recorded steps, which tracks the process's descriptors and file names."""

    root: Path
    recordings: dict[str, Recording]
    _open: dict[int, _Open] = field(default_factory=dict)
    _files: dict[tuple[str, str], int] = field(default_factory=dict)
    """File numbers by (directory name, file name)."""
    _made: int = 0

    def __post_init__(self) -> None:
        for folder, recording in self.recordings.items():
            self._files |= {(folder, name): file for name, file in recording.beginning.names.items()}
        self._made = max((0, *self._files.values()))

    def take(self, call: Call) -> None:
        if call.name in ("open", "openat", "creat"):
            self._opens(call)
        elif call.name.startswith(("rename", "unlink", "mkdir")):
            self._names(call)
        elif (opened := self._open.get(int(call.arguments[0]))) is not None:
            self._uses(call, opened)

    def _opens(self, call: Call) -> None:
        path, flags = _paths(call)[0], " ".join(call.arguments)
        opened = self._what_is(path, call)
        if opened is None:
            self._open.pop(call.result, None)
            return
        self._open[call.result] = opened
        if "O_TRUNC" in flags and not opened.tells:
            self._adds(call, opened.folder, Resize(opened.file, 0))
        if "O_APPEND" in flags:
            raise NotRecorded(f"the program appends to {path}, which this does not read")

    def _what_is(self, path: Path, call: Call) -> _Open | None:
        if path == self.root:
            return _Open("", ABOVE)
        if path.parent == self.root:
            return _Open(path.name.removesuffix(SAID), NAMES, tells=path.suffix == SAID)
        place = self._place(path)
        if place is None:
            return None
        if place not in self._files:
            self._made += 1
            self._files[place] = self._made
            self._adds(call, place[0], Link(place[1], self._made))
        return _Open(place[0], self._files[place])

    def _names(self, call: Call) -> None:
        paths = _paths(call)
        if call.name.startswith("mkdir"):
            if paths[0].parent == self.root:
                self._adds(call, paths[0].name, Appear())
            return
        place = self._place(paths[0])
        if place is None:
            return
        file = self._files.pop(place)
        if call.name.startswith("unlink"):
            self._adds(call, place[0], Remove(place[1]))
            return
        target = self._place(paths[1])
        if target is None or target[0] != place[0]:
            raise NotRecorded(f"the program moved {paths[0]} to another folder, which this does not read")
        self._files[target] = file
        self._adds(call, place[0], Rename(place[1], target[1], file))

    def _uses(self, call: Call, opened: _Open) -> None:
        arguments = call.arguments
        if call.name == "close":
            del self._open[int(arguments[0])]
        elif call.name == "lseek":
            opened.position = call.result
        elif call.name == "write" and opened.tells:
            for line in _bytes(arguments[1]).splitlines():
                self._adds(call, opened.folder, Said(json.loads(line)))
        elif call.name in ("write", "pwrite64"):
            offset = int(arguments[3]) if call.name == "pwrite64" else opened.position
            data = _bytes(arguments[1])[: call.result]
            self._adds(call, opened.folder, Write(opened.file, offset, data))
            if call.name == "write":
                opened.position += call.result
        elif call.name == "ftruncate":
            self._adds(call, opened.folder, Resize(opened.file, int(arguments[1])))
        elif call.name in ("fsync", "fdatasync"):
            for folder in self.recordings if opened.file == ABOVE else (opened.folder,):
                self._adds(call, folder, Sync(opened.file, call.began))
        else:
            raise NotRecorded(f"the program changed a file by {call.name}, which this does not read")

    def _adds(self, call: Call, folder: str, what: Change | Sync | Said) -> None:
        recording = self.recordings.setdefault(folder, Recording(Disk({})))
        recording.steps.append(Step(call.ended, what))

    def _place(self, path: Path) -> tuple[str, str] | None:
        is_kept = path.parent.parent == self.root and not path.name.endswith(NOT_KEPT)
        return (path.parent.name, path.name) if is_kept else None


def _paths(call: Call) -> list[Path]:
    return [Path(os.fsdecode(_bytes(text))) for text in call.arguments if text.startswith('"')]


def _bytes(text: str) -> bytes:
    """Decode a string argument that `strace -xx` printed in hexadecimal."""
    return bytes.fromhex(text.strip('"').replace("\\x", ""))
