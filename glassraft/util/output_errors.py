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

    Unencodable text is escaped. A write still waits for a slow reader, and a terminal's errors are raised. The stream
    objects stay the same, so this also applies to existing log handlers. Never call this in an application's process.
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

    def write(data: Any) -> int:
        size = memoryview(data).nbytes
        try:
            written = original_write(data) or 0  # With `python -u`, a full non-blocking pipe returns None.
        except BlockingIOError as error:
            written = error.characters_written
        except OSError as error:
            if error.errno is None:  # A task's signal handler has raised `TimeoutError`.
                raise
            return size
        if written < size:
            _make_blocking(buffer)
            write(bytes(data)[written:])
        return size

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


def _make_blocking(buffer: Any) -> None:
    """Make writes wait for the reader again. A task's subprocess, such as Node.js, may have changed the shared pipe."""
    if sys.platform != "win32" or sys.version_info >= (3, 12):
        with suppress(OSError):  # Windows supports this only for pipes.
            os.set_blocking(buffer.fileno(), True)
