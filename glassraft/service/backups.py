"""MakeBackup and ReadBackup: the queue at one moment, handed out in pieces while the node goes on.

It is made as a snapshot is, on a thread of its own, of what was applied when a majority had confirmed the lead. The
file lies beside the node's own until it was read, or nobody has asked for it for long.
Next: storage/snapshot_file.py, how it is made; client/backup.py, who asks.
"""

import secrets
import threading
from typing import Any, Final

from glassraft.errors import BadArgument
from glassraft.replica.inputs import Completion
from glassraft.rpc.faults import Fault
from glassraft.service.backend import Backend
from glassraft.service.queue_reads import confirm
from glassraft.storage import snapshot_file
from glassraft.storage.identity import DiskFailed
from glassraft.storage.node_files import backup_beside

PIECE_BYTES: Final = 1024 * 1024
MAKING_S: Final = 1.0
"""A call waits so long for a backup that is being made; then its client asks again."""

KEPT_S: Final = 10.0
"""One that nobody reads on is removed after so long, and the next can be made."""


class _Backup:
    """One backup, from its making to its removal."""

    def __init__(self, backend: Backend) -> None:
        self.id = secrets.token_hex(8)
        self._queue = backend.queue
        self._path = backup_beside(backend.queue.path)
        self._is_made = threading.Event()
        self._is_read = threading.Event()
        self._failure: Fault | None = None
        self._is_wanted = True
        self.is_over = False
        """Whether nothing is left of it."""
        threading.Thread(target=self._live, name="backup", daemon=True).start()

    def _live(self) -> None:
        try:
            with self._queue.reading():  # so that the file stays, whatever takes its place
                self._made = snapshot_file.make(self._queue.path, self._path)
        except Exception as error:
            name = "full" if isinstance(error, DiskFailed) else "internal"
            self._failure = Fault.named(name, f"no backup was made: {error}")
        self._is_made.set()
        while self._is_wanted and self._is_read.wait(KEPT_S):
            self._is_read.clear()
        snapshot_file.remove(self._path)
        self.is_over = True

    def read(self, offset: int) -> dict[str, Any]:
        """A piece, with the size and checksum of the whole; a size of 0 while it is being made."""
        if not self._is_made.wait(MAKING_S):
            return {"size": 0, "sha256": "", "data": b""}
        if self._failure is not None:
            self._end()
            raise self._failure
        made = self._made
        if not 0 <= offset <= made.size:
            raise BadArgument(f"offset must be 0 to {made.size}, not {offset}")
        data = snapshot_file.read_chunk(self._path, offset, PIECE_BYTES) if offset < made.size else b""
        if data:
            self._is_read.set()
        else:
            self._end()
        return {"size": made.size, "sha256": made.sha256, "data": data}

    def _end(self) -> None:
        self._is_wanted = False
        self._is_read.set()


class Backups:
    """One node's, one at a time."""

    def __init__(self, backend: Backend) -> None:
        self._backend = backend
        self._lock = threading.Lock()
        self._latest: _Backup | None = None

    def make_backup(self) -> dict[str, Any]:
        """Begin to make a backup of all that was committed before this call; ReadBackup brings it."""
        confirm(self._backend, Completion())
        with self._lock:
            if self._latest is not None and not self._latest.is_over:
                raise Fault.named("busy", f"n{self._backend.id} hands out another backup just now")
            self._latest = _Backup(self._backend)
            return {"backup": self._latest.id}

    def read_backup(self, backup: str, offset: int) -> dict[str, Any]:
        """The bytes of a backup from `offset` on; none at its end, where it is forgotten."""
        latest = self._latest
        if latest is None or latest.id != backup or latest.is_over:
            raise Fault.named("not_found", f"n{self._backend.id} has no such backup (any more): take another")
        return latest.read(offset)
