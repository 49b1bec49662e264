"""Online backups: the MakeBackup and ReadBackup RPCs, which client/backup.py calls.

After a majority confirms its leadership, the leader copies the queue on a separate thread, in the same way as for
a snapshot. The copy is stored next to the queue file until the client has read it or stops reading.
"""

import math
import secrets
import threading
import time
from typing import Any, Final

from glassraft.errors import BadArgument
from glassraft.replica.loop_inputs import Completion
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.service.queue_read_rpcs import await_read_barrier
from glassraft.service.replica_access import ReplicatedQueueBackend
from glassraft.storage import snapshot_file
from glassraft.storage.node_files import backup_path
from glassraft.storage.node_identity import DiskFailed

CHUNK_BYTES: Final = 1024 * 1024
BACKUP_READY_POLL_TIMEOUT_S: Final = 1.0
"""Seconds that ReadBackup waits for a backup that is still being created. The client then calls again."""

UNREAD_BACKUP_EXPIRY_S: Final = 120.0
"""Seconds without a read after which a backup is deleted. One chunk takes about 90 s at 128 kbit/s."""

REPLACEABLE_AFTER_S: Final = 10.0
"""Seconds without a read after which a new backup may replace this one, whose client has probably stopped."""

STOP_TIMEOUT_S: Final = 5.0


class _Backup:
    """A temporary copy of the queue, with the thread that creates it and later deletes it."""

    def __init__(self, backend: ReplicatedQueueBackend) -> None:
        self.id = secrets.token_hex(8)
        self._queue, self._serving = backend.queue, backend.serving
        self._path = backup_path(backend.queue.database_path)
        self._creation_finished = threading.Event()
        self._read_activity = threading.Event()
        self._failure: Fault | None = None
        self._is_needed = True
        self.idle_since = math.inf  # A backup is not idle while it is being created.
        self.is_deleted = False
        self._thread = threading.Thread(target=self._create_then_delete_when_idle, name="backup", daemon=True)
        self._thread.start()

    def _create_then_delete_when_idle(self) -> None:
        try:
            with self._queue.open_reader():  # keeps the file from being deleted if a snapshot replaces it
                self._snapshot = self._queue.create_snapshot(self._path)
        except Exception as error:
            self._serving.check_error_for_damage(error)  # if it is damage, the client starts again on another node
            name = "full" if isinstance(error, DiskFailed) else "internal"
            self._failure = Fault.named(name, f"the backup failed: {error}")
        self.idle_since = time.monotonic()
        self._creation_finished.set()
        while self._is_needed and self._read_activity.wait(UNREAD_BACKUP_EXPIRY_S):
            self._read_activity.clear()
        snapshot_file.remove_database(self._path)
        self.is_deleted = True

    def read(self, offset: int) -> dict[str, Any]:
        """Return a chunk of the backup, with the whole file's size and checksum. The size is 0 until it is ready."""
        if not self._creation_finished.wait(BACKUP_READY_POLL_TIMEOUT_S):
            return {"size": 0, "sha256": "", "data": b""}
        if self._failure is not None:
            self._discard()
            raise self._failure
        self.idle_since = time.monotonic()
        snapshot = self._snapshot
        if not 0 <= offset <= snapshot.size:
            raise BadArgument(f"offset must be from 0 to {snapshot.size}, not {offset}")
        data = snapshot_file.read_chunk(self._path, offset, CHUNK_BYTES) if offset < snapshot.size else b""
        if data:
            self._read_activity.set()
        else:
            self._discard()
        return {"size": snapshot.size, "sha256": snapshot.sha256, "data": data}

    def close(self) -> None:
        """Delete the backup, and wait briefly for that."""
        self._discard()
        self._thread.join(STOP_TIMEOUT_S)

    def _discard(self) -> None:
        self._is_needed = False
        self._read_activity.set()


class BackupRpcHandlers:
    """RPC handlers that create and serve backups, one backup at a time."""

    def __init__(self, backend: ReplicatedQueueBackend) -> None:
        self._backend = backend
        self._lock = threading.Lock()
        self._latest: _Backup | None = None

    def close(self) -> None:
        if self._latest is not None:
            self._latest.close()

    def make_backup(self) -> dict[str, Any]:
        """Start a backup of everything that was committed before the call.

        Returns `{"backup": id}`. The fault is `busy` if another backup is in progress.
        """
        await_read_barrier(self._backend, Completion())
        with self._lock:
            if self._latest is not None and time.monotonic() - self._latest.idle_since > REPLACEABLE_AFTER_S:
                self._latest.close()
            if self._latest is not None and not self._latest.is_deleted:
                raise Fault.named("busy", f"n{self._backend.id} is busy with another backup; try again later")
            self._latest = _Backup(self._backend)
            return {"backup": self._latest.id}

    def read_backup(self, backup: str, offset: int) -> dict[str, Any]:
        """Return about 1 MiB of a backup from `offset` as `data`.

        The response also has the `size` and `sha256` (hex) of the whole SQLite file. A `size` of 0 means that the
        backup is not ready, so call again. The fault is `full` if the node has no disk space for it.

        A read at the end of the file returns no data and discards the backup. The node also discards it after 120 s
        without a read, or after 10 s if another backup is requested, and then responds with `not_found`.
        """
        latest = self._latest
        if latest is None or latest.id != backup or latest.is_deleted:
            raise Fault.named(
                "not_found", f"this backup is unknown to n{self._backend.id} or has expired: start a new backup"
            )
        return latest.read(offset)
