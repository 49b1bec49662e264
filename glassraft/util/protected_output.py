"""Protection of a long-running process from its standard output and standard error.

Once a process is protected, a full disk, a closed pipe or a stalled reader neither raises an error in `print` nor
blocks it for long. Each line is still written before `print` returns, unless the destination is behind.

Only `write` and `flush` of each stream's binary buffer are replaced. The stream objects and the descriptors stay the
same, so existing log handlers are protected too, and `fileno`, `isatty`, `input` and subprocesses work as usual.
"""

import atexit
import io
import math
import os
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING, Any, Final

from glassraft.util.output_backlog import STALL_TIMEOUT_S, OutputBacklog, RawOutput

if TYPE_CHECKING:
    from _typeshed import ReadableBuffer

WRITE_WAIT_S: Final = 0.5
"""Seconds for which a write waits for a destination that accepts nothing, by default."""


class _ProtectedStream:
    """A standard stream whose bytes pass through a backlog between `install` and `uninstall`."""

    def __init__(self, stream: io.TextIOWrapper, backlog: OutputBacklog, wait_s: float) -> None:
        self.stream = stream
        self.backlog = backlog
        self.wait_s = wait_s
        self._buffer: Any = stream.buffer
        raw: Any = getattr(self._buffer, "raw", self._buffer)  # `python -u` has no buffer in between.
        self.output = RawOutput(raw.fileno(), raw.write)

    def install(self) -> None:
        with suppress(OSError):
            self._buffer.flush()
        self._buffer.write = self._write
        self._buffer.flush = lambda: None  # It would retry any bytes that the flush above could not write.
        self.stream.reconfigure(line_buffering=True)

    def uninstall(self) -> None:
        del self._buffer.write
        del self._buffer.flush

    def _write(self, data: "ReadableBuffer") -> int:
        copy = bytes(memoryview(data))
        self.backlog.write(self.output, copy, self.wait_s)
        return len(copy)


_streams: Final[list[_ProtectedStream]] = []
_users: Final[set[object]] = set()
"""A token for each reason to protect the streams. Several workers may run in the threads of one application."""
_users_lock = threading.Lock()


def protect_output(wait_s: float = WRITE_WAIT_S) -> None:
    """Protect this process until it exits, and make each line appear at once. Repeated calls have no effect.

    Args:
        wait_s: Seconds for which a write waits while the destination accepts nothing. After that, writes do not
            wait until the destination has caught up.
    """
    _add_user("the process", wait_s)


def _add_user(user: object, wait_s: float) -> None:
    with _users_lock:
        if not _users:
            _install(wait_s)
        _users.add(user)


def _remove_user(user: object) -> None:
    with _users_lock:
        _users.remove(user)
        if not _users:
            drain_output()
            atexit.unregister(_drain_at_exit)
            while _streams:
                _streams.pop().uninstall()


def _install(wait_s: float) -> None:
    for stream in (sys.__stdout__, sys.__stderr__):
        if isinstance(stream, io.TextIOWrapper):
            with suppress(OSError, ValueError):  # The program may have closed or detached the stream.
                protected = _ProtectedStream(stream, _choose_backlog(stream), wait_s)
                protected.install()
                _streams.append(protected)
    atexit.register(_drain_at_exit)


def shorten_output_wait(wait_s: float) -> None:
    """Lower the `wait_s` of `protect_output`, unless it is already lower."""
    for each in _streams:
        each.wait_s = min(each.wait_s, wait_s)


def _choose_backlog(stream: io.TextIOWrapper) -> OutputBacklog:
    """Share a backlog between streams with one destination, to keep their order. Others must not delay each other."""
    for other in _streams:
        if os.path.sameopenfile(other.output.descriptor, stream.fileno()):
            return other.backlog
    return OutputBacklog()


@contextmanager
def temporarily_protected_output() -> Iterator[None]:
    """Protect an application's process during the block. Afterwards, its write errors are raised again."""
    user = object()
    _add_user(user, WRITE_WAIT_S)
    try:
        yield
    finally:
        _remove_user(user)


def print_without_waiting(text: str) -> None:
    """Print a line on the standard output of a protected process, without waiting for the destination to accept it."""
    for each in _streams:
        if each.stream is sys.__stdout__:
            data = (text + os.linesep).encode(each.stream.encoding, "backslashreplace")
            each.backlog.write(each.output, data, wait_s=0)


def drain_output(timeout_s: float = math.inf) -> bool:
    """Wait until all output is written or its destination is stalled. Return False on timeout.

    A normal exit does this automatically, but `os._exit` does not.
    """
    for stream in (sys.stdout, sys.stderr):
        with suppress(Exception):  # The stream may be missing, closed or replaced.
            stream.flush()
    return all(each.backlog.drain(timeout_s) for each in _streams)


def _drain_at_exit() -> None:
    drain_output()
    _wait_until_stalled()  # Nothing would drain the output of later exit handlers.


def _wait_until_stalled() -> None:
    for each in _streams:
        each.wait_s = STALL_TIMEOUT_S


def _reset_after_fork() -> None:
    global _users_lock
    _users_lock = threading.Lock()
    _wait_until_stalled()  # A forked child usually ends with `os._exit`.


if sys.platform != "win32":
    os.register_at_fork(after_in_child=_reset_after_fork)
