"""Writing to a destination that may be slow, stalled, full or closed, without blocking for long or raising an error.

A background thread makes each write that could block, and the caller waits for it for a limited time. Output that the
destination has not accepted by then stays in a bounded backlog. protected_output.py connects this to `sys.stdout`.

A signal handler may print, or raise an exception, in the middle of a write. This module therefore uses the primitives
of `_thread`, which tolerate both. They also stay the same if a task's module applies gevent's patches later.
"""

import os
import stat
import sys
from _thread import LockType, RLock, allocate_lock, start_new_thread
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import cache
from time import monotonic, sleep
from typing import Final, NamedTuple

from glassraft.util.at_fork import init_now_and_after_fork
from glassraft.util.plurals import format_count

STALL_TIMEOUT_S: Final = 3.0
"""Seconds for which a destination may accept nothing before it counts as stalled. Only then is its output dropped."""

MAX_BACKLOG_BYTES: Final = 32 * 1024 * 1024
"""Approximate memory for waiting output. The oldest is dropped first, because a crash's error comes last."""

CHUNK_BYTES: Final = 4_096
"""Size of one write. Linux does not mix so small a write with those of other processes, and each shows progress."""
CHUNK_OVERHEAD_BYTES: Final = 120

RETRY_INTERVAL_S: Final = 0.01
"""Seconds between attempts to write to a full descriptor that another program has made non-blocking."""


class RawOutput(NamedTuple):
    """An open file's descriptor and its unbuffered `write` method, which a Windows console needs."""

    descriptor: int
    write: Callable[[bytes], int | None]


class _Chunk(NamedTuple):
    output: RawOutput
    data: bytes

    @property
    def size_bytes(self) -> int:
        return CHUNK_OVERHEAD_BYTES + len(self.data)


class OutputBacklog:
    """The output that one destination has not accepted yet, and the thread that writes it in order. Thread-safe."""

    def __init__(self) -> None:
        init_now_and_after_fork(self)

    def init_fork_unsafe_state(self) -> None:
        self._lock = RLock()
        self._chunks: deque[_Chunk] = deque()
        self._size_bytes = 0
        self._dropped_bytes = 0
        self._added_count = 0
        self._finished_count = 0
        """The number of chunks that have been written or dropped."""
        self._waiters: list[LockType] = []
        self._wake_thread = allocate_lock()
        self._has_thread = False
        self._is_writing = False
        self._is_behind = False
        """True from a write that gave up waiting until the backlog is empty. No write waits in that time."""
        self._progressed_at = 0.0

    def write(self, output: RawOutput, data: bytes, wait_s: float) -> None:
        """Write `data` after all earlier output, and wait until the destination has accepted nothing for `wait_s`.

        If the backlog is full, also wait for room, unless the destination is stalled.
        """
        if sys.is_finalizing():  # Other threads no longer run, and one of them may hold the lock.
            if self._is_empty():
                _write_all(output, data)
            return
        with self._lock:
            if self._is_empty() and not self._dropped_bytes:
                written = _write_without_blocking(output, data)
                data = data[written:]
            if not data:
                return
            if not self._start_thread():
                _write_all(output, data)
                return
            self._append(output, data)
            position = self._added_count
        if wait_s > 0 and not self._is_behind:
            is_written = self._wait_until(
                lambda: self._finished_count >= position, lambda: self._progressed_at + wait_s
            )
            if not is_written:
                self._is_behind = True
        if not self._wait_until(self._has_room, self._stalls_at):
            self._drop_oldest()

    def drain(self, timeout_s: float) -> bool:
        """Wait until the backlog is empty or the destination is stalled. Return False on timeout."""
        deadline = monotonic() + timeout_s
        is_empty = self._wait_until(self._is_empty, lambda: min(deadline, self._stalls_at()))
        return is_empty or self._stalls_at() <= deadline

    def _is_empty(self) -> bool:
        return not self._chunks and not self._is_writing

    def _has_room(self) -> bool:
        return self._size_bytes <= MAX_BACKLOG_BYTES

    def _stalls_at(self) -> float:
        return self._progressed_at + STALL_TIMEOUT_S

    def _start_thread(self) -> bool:
        """Start the thread if necessary. Return False if the process is at its limit of threads, or is exiting."""
        if not self._has_thread:
            with suppress(RuntimeError):
                start_new_thread(self._write_chunks, ())
                self._has_thread = True
        return self._has_thread

    def _append(self, output: RawOutput, data: bytes) -> None:
        if self._is_empty():
            self._progressed_at = monotonic()
            self._size_bytes = 0  # An exception from a signal handler may have left it wrong.
            self._is_behind = False
        if self._wake_thread.locked():
            self._wake_thread.release()
        for part in _split_into_chunks(data):
            chunk = _Chunk(output, part)
            self._chunks.append(chunk)
            self._size_bytes += chunk.size_bytes
            self._added_count += 1

    def _pop_oldest(self) -> _Chunk:
        chunk = self._chunks.popleft()
        self._size_bytes -= chunk.size_bytes
        return chunk

    def _drop_oldest(self) -> None:
        with self._lock:
            while self._chunks and not self._has_room():
                self._dropped_bytes += len(self._pop_oldest().data)

    def _wait_until(self, condition: Callable[[], bool], deadline: Callable[[], float]) -> bool:
        """Return True as soon as the condition holds, or False at the deadline, which may move."""
        while True:
            with self._lock:
                if condition():
                    return True
                remaining_s = deadline() - monotonic()
                if remaining_s <= 0:
                    return False
                waiter = allocate_lock()
                waiter.acquire()
                self._waiters.append(waiter)
            waiter.acquire(timeout=remaining_s)

    # The background thread

    def _write_chunks(self) -> None:
        while True:
            self._wake_thread.acquire()
            while chunk := self._take_chunk():
                self._report_dropped_output(chunk.output)
                unwritten_bytes = _write_all(chunk.output, chunk.data)
                with self._lock:
                    self._dropped_bytes += unwritten_bytes
                    self._progressed_at = monotonic()

    def _take_chunk(self) -> _Chunk | None:
        """Remove the oldest output from the backlog, joining small chunks, and wake the callers that are waiting."""
        with self._lock:
            self._finished_count = self._added_count - len(self._chunks)
            while self._waiters:
                self._waiters.pop().release()
            self._is_writing = bool(self._chunks)
            if not self._chunks:
                return None
            output, data = self._pop_oldest()
            while self._chunks and self._chunks[0].output is output:
                if len(data) + len(self._chunks[0].data) > CHUNK_BYTES:
                    break
                data += self._pop_oldest().data
            return _Chunk(output, data)

    def _report_dropped_output(self, output: RawOutput) -> None:
        if count := self._dropped_bytes:
            notice = f"Dropped {format_count(count, 'byte')} of output: the destination was full or stalled."
            if not _write_all(output, (notice + os.linesep).encode()):
                with self._lock:
                    self._dropped_bytes -= count


def _split_into_chunks(data: bytes) -> Iterator[bytes]:
    """Yield parts of at most `CHUNK_BYTES`, which end at a line break if possible."""
    start = 0
    while len(data) - start > CHUNK_BYTES:
        limit = start + CHUNK_BYTES
        end = data.rfind(b"\n", start, limit) + 1 or limit
        yield data[start:end]
        start = end
    yield data[start:]


def _write_without_blocking(output: RawOutput, data: bytes) -> int:
    """Write as much as is possible without waiting for a reader, and return the number of bytes.

    This saves two thread switches per line for a file or a terminal, and on recent Linux for a pipe or a socket.
    """
    try:
        status = os.fstat(output.descriptor)
        if stat.S_ISREG(status.st_mode):
            return output.write(data) or 0
        if stat.S_ISCHR(status.st_mode):
            terminal = _reopen_terminal(output.descriptor, status.st_rdev)
            if terminal is not None and os.fstat(terminal).st_rdev == status.st_rdev:  # A task may have closed it.
                return os.write(terminal, data)
        if sys.platform == "linux" and hasattr(os, "RWF_NOWAIT"):
            current_position = -1
            return os.pwritev(output.descriptor, [data], current_position, os.RWF_NOWAIT)
    except (OSError, ValueError, NotImplementedError) as error:
        if isinstance(error, TimeoutError) and error.errno is None:  # raised by a task's signal handler
            raise
    return 0


@cache
def _reopen_terminal(descriptor: int, device: int) -> int | None:
    """Return a non-blocking descriptor for a terminal, if possible. `device` only distinguishes the cached results.

    Making the original non-blocking would affect every process that shares it, including the shell.
    """
    if sys.platform == "linux":
        with suppress(OSError):
            path = os.ttyname(descriptor)
            if not path.endswith("ptmx"):  # Opening the master's device would create another terminal.
                return os.open(path, os.O_WRONLY | os.O_NONBLOCK | os.O_NOCTTY)
    return None


def _write_all(output: RawOutput, data: bytes) -> int:
    """Write `data`, however long that takes. Return the number of bytes that an error left unwritten."""
    with suppress(OSError, ValueError):
        while data:
            if written := output.write(data):
                data = data[written:]
            else:
                sleep(RETRY_INTERVAL_S)
    return len(data)
