"""Destinations that accept no output, for the standard streams of a subprocess."""

import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress

import pytest

FAILING_OUTPUTS = ["full", "closed"]


@contextmanager
def open_broken_output(kind: str) -> Iterator[int]:
    """Yield the descriptor of a full disk, of a pipe without a reader, or of a full pipe that is never read.

    The kinds are "full", "closed" and "stalled". The last one needs POSIX.
    """
    if kind == "full":
        if sys.platform != "linux":
            pytest.skip("this system has no /dev/full")
        with open("/dev/full", "wb") as full:
            yield full.fileno()
        return
    read, write = os.pipe()
    with open(read, "rb") as reader, open(write, "wb"):
        if kind == "closed":
            reader.close()
        else:
            fill_pipe(write)
        yield write


def fill_pipe(descriptor: int) -> None:
    os.set_blocking(descriptor, False)
    for size in (4_096, 1):
        with suppress(BlockingIOError):
            while True:
                os.write(descriptor, b"\n" * size)
    os.set_blocking(descriptor, True)
