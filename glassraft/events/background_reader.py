"""Reads a long run in a process of its own, beside the one that makes something of what came before.

Parsing takes a third of the time, and threads would take turns at it.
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
"""A run of fewer bytes is read in the time that another process takes to start."""

TOGETHER: Final = 1024
"""Events that are handed over at a time."""


class _End(NamedTuple):
    """What was passed over, in words, and what ended the reading early."""

    unread: list[str]
    error: OSError | None = None


def read_beside(folder: Path, merged: Merge, unread: list[str]) -> Iterator[Event]:
    """As `read_all`; a long run is read in another process, a piece ahead."""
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
    except (EOFError, OSError):  # between two pieces, or within one
        return _End(["the rest: the process that read it has ended"])
    return piece


def _hand_over(folder: Path, merged: Merge, theirs: Connection) -> None:
    """What the other process does."""
    unread: list[str] = []
    with contextlib.suppress(BrokenPipeError, KeyboardInterrupt):  # nobody wants the rest
        try:
            events = read_all(folder, merged, unread)
            while piece := list(islice(events, TOGETHER)):
                theirs.send(piece)
        except OSError as error:
            theirs.send(_End(unread, error))
        else:
            theirs.send(_End(unread))
