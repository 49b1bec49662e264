"""Tests of `OutputBacklog` with a destination whose writes the test controls."""

import errno
import math
import threading
from collections.abc import Iterator

import pytest

from glassraft.util import output_backlog
from glassraft.util.output_backlog import CHUNK_BYTES, OutputBacklog, RawOutput

FOREVER_S = 600.0
NO_DESCRIPTOR = -1


class Destination:
    """A destination that blocks while `is_open` is clear, and fails while `is_full` is true."""

    def __init__(self) -> None:
        self.is_open = threading.Event()
        self.is_full = False
        self.writes: list[bytes] = []
        self.output = RawOutput(NO_DESCRIPTOR, self._write)

    @property
    def lines(self) -> list[bytes]:
        return b"".join(self.writes).splitlines()

    def _write(self, data: bytes) -> int:
        self.is_open.wait()
        if self.is_full:
            raise OSError(errno.ENOSPC, "No space left on device")
        self.writes.append(data)
        return len(data)


@pytest.fixture
def destination(monkeypatch: pytest.MonkeyPatch) -> Iterator[Destination]:
    monkeypatch.setattr(output_backlog, "STALL_TIMEOUT_S", FOREVER_S)
    destination = Destination()
    yield destination
    destination.is_open.set()


def test_line_is_written_before_write_returns(destination: Destination) -> None:
    destination.is_open.set()
    OutputBacklog().write(destination.output, b"voted\n", FOREVER_S)
    assert destination.lines == [b"voted"]


def test_only_the_first_write_waits_for_a_blocked_destination(destination: Destination) -> None:
    backlog = OutputBacklog()
    backlog.write(destination.output, b"first\n", 0.001)
    backlog.write(destination.output, b"second\n", FOREVER_S)
    assert not backlog.drain(0.001)
    destination.is_open.set()
    assert backlog.drain(math.inf)
    backlog.write(destination.output, b"third\n", FOREVER_S)
    assert destination.lines == [b"first", b"second", b"third"]


def test_full_backlog_drops_nothing_unless_the_destination_is_stalled(
    destination: Destination, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(output_backlog, "MAX_BACKLOG_BYTES", 1_000)
    destination.is_open.set()
    backlog = OutputBacklog()
    lines = [b"%d" % number for number in range(500)]
    for line in lines:
        backlog.write(destination.output, line + b"\n", 0)
    backlog.drain(math.inf)
    assert destination.lines == lines


def test_stalled_destination_gets_the_newest_lines_and_the_size_of_the_others(
    destination: Destination, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(output_backlog, "MAX_BACKLOG_BYTES", 1_000)
    backlog = OutputBacklog()
    with monkeypatch.context() as patch:
        patch.setattr(output_backlog, "STALL_TIMEOUT_S", 0)
        for _ in range(100):
            backlog.write(destination.output, b"early\n", 0)
        backlog.write(destination.output, b"late\n", 0)
        assert backlog.drain(math.inf)
    destination.is_open.set()
    backlog.drain(math.inf)
    dropped_bytes = sum(int(line.split()[1]) for line in destination.lines if line.startswith(b"Dropped"))
    assert dropped_bytes > 0
    assert destination.lines.count(b"early") + dropped_bytes / len(b"early\n") == 100
    assert destination.lines[-1] == b"late"


def test_output_resumes_when_a_full_disk_has_room_again(destination: Destination) -> None:
    destination.is_open.set()
    destination.is_full = True
    backlog = OutputBacklog()
    backlog.write(destination.output, b"lost\n", FOREVER_S)
    destination.is_full = False
    backlog.write(destination.output, b"kept\n", FOREVER_S)
    assert destination.lines == [b"Dropped 5 bytes of output: the destination was full or stalled.", b"kept"]


def test_long_text_is_written_in_whole_lines_that_other_processes_cannot_split(destination: Destination) -> None:
    destination.is_open.set()
    text = b"one of many lines\n" * 1_000
    OutputBacklog().write(destination.output, text, FOREVER_S)
    assert b"".join(destination.writes) == text
    assert all(len(data) <= CHUNK_BYTES and data.endswith(b"\n") for data in destination.writes)
