"""Download of a backup from a running cluster into a local file.

jobqueue/backup_file.py defines the file format.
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
"""Maximum number of download attempts. If the node that made the backup stops, another node must make a new one."""

READ_S: Final = 10.0
"""Seconds allowed for reading one chunk, in addition to the client's normal timeout."""

Tell = Callable[[int, int], None]
"""A callback that receives the number of bytes downloaded and the total number of bytes."""


def take(calls: Transport, path: Path, tell: Tell = lambda come, all: None) -> Backup:
    """Download a backup and write it atomically to `path`. Raise `BadBackup` if it cannot be written."""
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
        if piece["size"]:  # The size is 0 while the node is still creating the backup.
            come += len(piece["data"])
            tell(come, piece["size"])
            yield piece
            if not piece["data"]:
                return
