"""Tolerance of a full disk or a closed pipe under stdout and stderr, for the processes that Glassraft itself starts."""

import errno
import io
import sys
from functools import cache
from typing import Any

from glassraft.util.console import enable_line_buffering


@cache
def ignore_output_errors() -> None:
    """Write each line at once, and discard output that a file or pipe rejects. Repeated calls have no effect.

    A write still waits for a slow reader, and a terminal is left as it is. The stream objects stay the same, so this
    also applies to existing log handlers. Never call this in an application's process.
    """
    for stream in (sys.__stdout__, sys.__stderr__):
        if isinstance(stream, io.TextIOWrapper) and not stream.closed and not stream.isatty():
            _ignore_errors_of(stream.buffer)
    enable_line_buffering()


def _ignore_errors_of(buffer: Any) -> None:
    original_write = buffer.write
    original_flush = buffer.flush

    def write(data: Any) -> Any:
        try:
            return original_write(data)
        except OSError as error:
            if not _is_broken_destination(error):
                raise
            return memoryview(data).nbytes

    def flush() -> None:
        try:
            original_flush()
        except OSError as error:
            if not _is_broken_destination(error):
                raise

    buffer.write = write
    buffer.flush = flush


def _is_broken_destination(error: OSError) -> bool:
    """Return False for a `TimeoutError` from a task's signal handler, and for a non-blocking pipe that is only busy."""
    return error.errno not in (None, errno.EAGAIN)
