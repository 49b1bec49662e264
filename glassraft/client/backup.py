"""Taking a backup of a cluster that runs, over the wire, into a file here.

Next: backup_file.py, what the file is; service/backups.py, the other end.
"""

import time
from collections.abc import Callable, Iterator
from itertools import chain
from pathlib import Path
from typing import Any, Final

import glassraft
from glassraft.client.transport import Transport
from glassraft.jobqueue import backup_file
from glassraft.jobqueue.backup_file import Backup
from glassraft.rpc.faults import Fault

TRIES: Final = 3
"""A node that stops meanwhile takes its backup with it: another makes one."""

READ_S: Final = 10.0
"""How long a piece may take to come, beyond the usual patience."""

Tell = Callable[[int, int], None]
"""Told how many bytes have come, and of how many."""


def take(calls: Transport, path: Path, tell: Tell = lambda come, all: None) -> Backup:
    """Write a backup to `path`, where it appears whole or not at all. Raises BadBackup, and what calls raise."""
    for tries_left in reversed(range(TRIES)):
        made_ms = time.time_ns() // 1_000_000
        made = calls.call("MakeBackup", changes=False)["backup"]
        pieces = _pieces(calls, made, tell)
        try:
            first = next(pieces)
            content = (piece["data"] for piece in chain([first], pieces))
            return backup_file.write(path, content, first["sha256"], made_ms, glassraft.__version__)
        except Fault as fault:
            if fault.name != "not_found" or not tries_left:
                raise
    raise AssertionError("the last try returns or raises")


def _pieces(calls: Transport, backup: str, tell: Tell) -> Iterator[dict[str, Any]]:
    come = 0
    while True:
        piece = calls.call("ReadBackup", backup, come, wait_s=READ_S, changes=False)
        if piece["size"]:  # else it is being made
            come += len(piece["data"])
            tell(come, piece["size"])
            yield piece
            if not piece["data"]:
                return
