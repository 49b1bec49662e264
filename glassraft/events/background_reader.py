"""Reading of large event logs in a child process, while the caller processes the events already read.

Parsing takes a third of the total time. A thread could not do it in parallel, because of the GIL.
"""

import contextlib
import multiprocessing
from collections.abc import Iterator
from itertools import islice
from multiprocessing.connection import Connection
from pathlib import Path
from typing import Final, NamedTuple

from glassraft.events.files import log_files
from glassraft.events.merge import Merge, read_all
from glassraft.events.reader import Event

LONG_BYTES: Final = 20_000_000
"""Minimum size of the logs for using a child process. Smaller logs are read faster than a process starts."""

TOGETHER: Final = 1024
"""Number of events that the child process sends per message."""


class _End(NamedTuple):
    """The child process's last message: descriptions of skipped data, and any error that ended reading."""

    unread: list[str]
    error: OSError | None = None


def read_beside(folder: Path, merged: Merge, unread: list[str]) -> Iterator[Event]:
    """Yield the same events as `read_all`, but parse large logs ahead of the caller in a child process."""
    size = sum(path.stat().st_size for kept in log_files(folder).values() for _age, path in kept)
    if size < LONG_BYTES:
        yield from read_all(folder, merged, unread)
        return
    context = multiprocessing.get_context("spawn")
    ours, theirs = context.Pipe(duplex=False)
    process = context.Process(target=_hand_over, args=(folder, merged, theirs), daemon=True)
    with contextlib.closing(ours):
        process.start()
        theirs.close()
        while not isinstance(piece := _next(ours), _End):
            yield from piece
    process.join()
    unread += piece.unread
    if piece.error is not None:
        raise piece.error


def _next(ours: Connection) -> "list[Event] | _End":
    try:
        piece: list[Event] | _End = ours.recv()
    except (EOFError, OSError):  # The child exited between two messages, or while sending one.
        return _End(["the rest: the process that read it has ended"])
    return piece


def _hand_over(folder: Path, merged: Merge, theirs: Connection) -> None:
    """Read all events in the child process and send them to the parent in batches."""
    unread: list[str] = []
    with contextlib.suppress(BrokenPipeError, KeyboardInterrupt):  # The parent has stopped reading.
        try:
            events = read_all(folder, merged, unread)
            while piece := list(islice(events, TOGETHER)):
                theirs.send(piece)
        except OSError as error:
            theirs.send(_End(unread, error))
        else:
            theirs.send(_End(unread))
