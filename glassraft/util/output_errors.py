"""Tolerance of a full disk or a closed pipe under stdout and stderr, for the processes that Glassraft itself starts."""

import io
import os
import sys
from contextlib import suppress
from functools import cache
from typing import Any

from glassraft.util.console import enable_line_buffering, set_output_encoding


@cache
def ignore_output_errors() -> None:
    """Write each line at once, and discard output that a file or pipe rejects. Repeated calls have no effect.

    A loss is reported before the next output that is accepted. Unencodable text is escaped. A write still waits for a
    slow reader, and a terminal's errors are raised. The stream objects stay the same, so this also applies to existing
    log handlers. Never call this in an application's process.
    """
    for stream in (sys.__stdout__, sys.__stderr__):
        if not isinstance(stream, io.TextIOWrapper) or stream.closed:
            continue
        if not stream.isatty():
            _ignore_errors_of(stream.buffer)
        with suppress(OSError):  # This flushes, and the terminal may be gone.
            set_output_encoding(stream)
    enable_line_buffering()


def _ignore_errors_of(buffer: Any) -> None:
    original_write = buffer.write
    original_flush = buffer.flush
    lost_bytes = 0
    cause = ""

    def write(data: Any) -> int:
        nonlocal lost_bytes
        size = memoryview(data).nbytes
        if lost_bytes and try_to_write(_format_loss(lost_bytes, cause)):
            lost_bytes = 0
        if lost_bytes or not try_to_write(data):
            lost_bytes += size
        return size

    def try_to_write(data: Any) -> bool:
        nonlocal cause
        try:
            written = original_write(data) or 0  # With `python -u`, a full non-blocking pipe returns None.
        except BlockingIOError as error:
            written = error.characters_written
        except OSError as error:
            if error.errno is None:  # A task's signal handler has raised `TimeoutError`.
                raise
            cause = os.strerror(error.errno)
            return False
        if written == memoryview(data).nbytes:
            return True
        _make_blocking(buffer)
        return try_to_write(bytes(data)[written:])

    def flush() -> None:
        try:
            original_flush()
        except BlockingIOError:
            _make_blocking(buffer)
            flush()
        except OSError as error:
            if error.errno is None:
                raise

    buffer.write = write
    buffer.flush = flush


def _format_loss(lost_bytes: int, cause: str) -> bytes:
    """Return the notice of a loss. It begins with a line break, because the last line may have been cut."""
    notice = f"glassraft: about {lost_bytes:,} bytes of output were lost here: {cause}"
    return f"{os.linesep}{notice}{os.linesep}".encode(errors="replace")


def _make_blocking(buffer: Any) -> None:
    """Make writes wait for the reader again. A task's subprocess, such as Node.js, may have changed the shared pipe."""
    with suppress(OSError):  # Windows supports this only for pipes.
        os.set_blocking(buffer.fileno(), True)
