"""Tests of parsing strace output into file changes, syncs and guarantees."""

import os
from pathlib import Path

import pytest

from glassraft.evaluation.power_loss.disk_model import (
    INITIAL_FILE_NUMBER,
    NODE_DIRECTORY,
    PARENT_DIRECTORY,
    CreateDirectory,
    CreateFile,
    Disk,
    Remove,
    Rename,
    Resize,
    Sync,
    Write,
)
from glassraft.evaluation.power_loss.strace import Guarantee, RecordingError, parse_trace, record_process

OLD = INITIAL_FILE_NUMBER


def quoted(text: str) -> str:
    """Quote a string as `strace -xx` does."""
    return '"' + "".join(f"\\x{byte:02x}" for byte in text.encode()) + '"'


def steps(*lines: str) -> list[object]:
    """Return the operations that the lines perform on the directory /run/n1, which initially has a file `old`."""
    found = parse_trace(lines, Path("/run"), {"n1": Disk({"old": b"as it was"})})
    assert set(found) == {"n1"}
    return [step.operation for step in found["n1"].steps]


def opened(name: str, descriptor: int, flags: str = "O_RDWR|O_CREAT") -> str:
    return f"7 openat(AT_FDCWD, {quoted(os.path.normpath(f'/run/n1/{name}'))}, {flags}, 0644) = {descriptor}"


def test_writes_go_to_the_file_that_the_descriptor_is_of() -> None:
    assert steps(
        opened("new", 3),
        f"7 pwrite64(3, {quoted('abc')}, 3, 10)   = 3",
        f"7 write(3, {quoted('de')}, 2)      = 2",
        f"7 write(3, {quoted('fg')}, 2)      = 1",
        "7 lseek(3, 0, SEEK_SET)           = 0",
        f"7 write(3, {quoted('h')}, 1)       = 1",
        "7 ftruncate(3, 8)                 = 0",
        "7 close(3)                        = 0",
        f"7 write(3, {quoted('elsewhere')}, 9) = 9",
    ) == [
        CreateFile("new", 1),
        Write(1, 10, b"abc"),
        Write(1, 0, b"de"),
        Write(1, 2, b"f"),
        Write(1, 0, b"h"),
        Resize(1, 8),
    ]


def test_a_file_keeps_its_number_under_another_name() -> None:
    assert steps(
        opened("old", 3, "O_WRONLY|O_TRUNC"),
        f"7 rename({quoted('/run/n1/old')}, {quoted('/run/n1/new')}) = 0",
        f"7 write(3, {quoted('x')}, 1) = 1",
        f"7 unlink({quoted('/run/n1/new')}) = 0",
        f"7 unlink({quoted('/run/n1/new')}) = -1 ENOENT (No such file or directory)",
    ) == [Resize(OLD, 0), Rename("old", "new", OLD), Write(OLD, 0, b"x"), Remove("new")]


def test_a_sync_counts_from_when_it_began() -> None:
    """The sync starts in line 1, and another thread writes in line 2 before it finishes."""
    assert steps(
        opened("old", 3),
        "7 fdatasync(3 <unfinished ...>",
        f"8 pwrite64(3, {quoted('x')}, 1, 0) = 1",
        "7 <... fdatasync resumed>)        = 0",
        f"7 openat(AT_FDCWD, {quoted('/run/n1')}, O_RDONLY) = 4",
        "7 fsync(4)                        = 0",
    ) == [Write(OLD, 0, b"x"), Sync(OLD, started_at=1), Sync(NODE_DIRECTORY, started_at=5)]


def test_a_descriptor_is_free_once_its_closing_began() -> None:
    assert steps(
        opened("old", 3),
        "7 close(3 <unfinished ...>",
        opened("new", 3).replace("7 ", "8 ", 1),
        "7 <... close resumed>)            = 0",
        f"8 write(3, {quoted('x')}, 1)      = 1",
    ) == [CreateFile("new", 1), Write(1, 0, b"x")]


def test_what_the_program_says_stands_where_it_said_it() -> None:
    line = quoted('{"a":1}\n')
    assert steps(opened("../n1.said", 3), opened("old", 4), f"7 write(3, {line}, 8) = 8", "7 fsync(4) = 0") == [
        Guarantee({"a": 1}),
        Sync(OLD, started_at=3),
    ]


def test_a_folder_is_durable_once_the_one_above_is_synced() -> None:
    found = parse_trace(
        [
            f"7 mkdir({quoted('/run/n2')}, 0777)  = 0",
            f"7 openat(AT_FDCWD, {quoted('/run')}, O_RDONLY) = 4",
            "7 fsync(4)                        = 0",
        ],
        Path("/run"),
    )
    assert [step.operation for step in found["n2"].steps] == [CreateDirectory(), Sync(PARENT_DIRECTORY, started_at=2)]


def test_a_call_that_is_not_understood_is_refused() -> None:
    with pytest.raises(RecordingError, match="by writev"):
        steps(opened("old", 3), "7 writev(3, [], 0) = 0")


def test_a_system_without_strace_is_told_so(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("PATH", "")
    with pytest.raises(RecordingError, match="needs strace"):
        record_process([], tmp_path / "new")
