"""A transport that serves the queue's RPC methods in the current process, on one SQLite file.

It uses the same handlers as a node (service/queue_methods.py), including their validation and responses. Only the
backend differs: driver.py replaces the cluster.
"""

import os
import sqlite3
import tempfile
from collections.abc import Mapping
from concurrent.futures import Future
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

from glassraft.embedded.clock import Clock
from glassraft.embedded.driver import EmbeddedDriver
from glassraft.errors import BadArgument, GlassraftError, StorageError
from glassraft.jobqueue.machine.initial_state import new_cluster_id
from glassraft.replica.inputs import Input, NotServed, Result
from glassraft.replica.job_waiters import FinishedJobs
from glassraft.replica.long_polls import NEVER, LongPolls
from glassraft.rpc.call_context import CALLER, Caller
from glassraft.rpc.faults import Fault
from glassraft.rpc.methods import ServedMethod, as_fault, find
from glassraft.service.queue_methods import queue_methods
from glassraft.service.worker_registry import WorkersSeen
from glassraft.storage.identity import (
    WHAT_TO_DO_WITH_DAMAGE,
    DamagedFile,
    FileInUse,
    Identity,
    connect,
    translated_errors,
)
from glassraft.storage.queue_store import QueueStore, cluster_of

TIMEOUT_S: Final = 15.0
EMBEDDED: Final = "embedded"
IDENTITY: Final = Identity(EMBEDDED, EMBEDDED, 1, {})
"""Identity of an embedded file, so that nodes and embedded queues reject each other's files. Newer files add a seed."""


class EmbeddedTransport(Caller):
    """A thread-safe transport and backend for one queue file. Only the process that opened it can use it."""

    def __init__(self, path: str | os.PathLike[str] | None = None, clock: Clock | None = None) -> None:
        """Open or create the queue file. If `path` is None, use a temporary directory that `close` removes.

        Raise `StorageError`, such as `FileInUse`, if the file cannot be used.
        """
        self.timeout_s = TIMEOUT_S
        self.id = IDENTITY.node_id
        self.finished = FinishedJobs()
        self.workers = WorkersSeen()
        self._folder: tempfile.TemporaryDirectory[str] | None = None
        if path is None:
            self._folder = tempfile.TemporaryDirectory(prefix="glassraft-")
            path = os.path.join(self._folder.name, "queue.db")
        file = Path(path)
        if file.is_symlink():  # Lock the real file, whichever link it is opened through.
            file = Path(os.path.realpath(file))
        if not file.parent.is_dir():
            raise StorageError(f"{file}: there is no folder {file.parent}")
        self._lock = _Lock(file)
        try:
            if not file.exists():
                QueueStore.create(file, replace(IDENTITY, cluster_id=new_cluster_id(EMBEDDED)))
            cluster_id = cluster_of(file)
            is_ours = cluster_id.endswith(EMBEDDED)
            self.queue = QueueStore(file, replace(IDENTITY, cluster_id=cluster_id) if is_ours else IDENTITY)
        except BaseException as error:
            self._lock.close()
            if isinstance(error, DamagedFile):  # Replace the advice that is meant for cluster nodes.
                what_to_do = "put a backup in its place, or move it away to begin anew"
                raise DamagedFile(str(error).replace(WHAT_TO_DO_WITH_DAMAGE, what_to_do)) from error
            raise
        self.queue.connection.execute(f"PRAGMA synchronous = {'FULL' if self._folder is None else 'OFF'}")
        self._is_closed = False
        self._process = os.getpid()
        self._clock = clock or Clock()
        try:
            self._driver = EmbeddedDriver(self.queue, self.finished, self._clock)
        except BaseException:
            self.queue.close()
            self._lock.close()
            raise
        self._methods = {name: ServedMethod(name, each) for name, each in queue_methods(self).items()}

    def call(
        self,
        method: str,
        *params: Any,
        timeout_s: float | None = None,
        wait_s: float = 0.0,
        changes: bool = True,
    ) -> Any:
        """Call an RPC handler directly. A command is committed to the file before this method returns."""
        if self._is_closed:
            raise _closed()
        if self._process != os.getpid():
            raise GlassraftError(
                "this queue belongs to the process that opened it, and this one was forked off from there: "
                "one process at a time may have the file open; for more, start a cluster"
            )
        before = CALLER.set(self)
        try:
            value = find(self._methods, method)(*params)
            return value.result() if isinstance(value, Future) else value
        except BadArgument as error:
            raise as_fault(method, error) from None
        except StorageError:
            if self._is_closed:  # The queue was closed during a read.
                raise _closed() from None
            raise
        finally:
            CALLER.reset(before)

    def is_there(self) -> bool:
        """Return True until the queue is closed, because an in-process caller cannot disconnect."""
        return not self._is_closed

    def close(self) -> None:
        """Reject all waiting requests and close the file, so that another process can open it."""
        if self._is_closed or self._process != os.getpid():
            return
        self._is_closed = True
        self._driver.close()
        self.queue.close()
        self._lock.close()
        if self._folder is not None:
            self._folder.cleanup()

    # Backend interface for the RPC handlers

    def enqueue(self, item: Input) -> None:
        """Process the input immediately, in the calling thread."""
        self._driver.bring(item)

    def unserved(self, result: Result | None) -> Fault:
        """Return the fault for a request that was not served: the file is full, or the queue is closing."""
        if isinstance(result, NotServed) and result.why == "no_room":
            return Fault.named("full", result.detail)
        return Fault.named("shutting_down", "this queue is being closed")

    def no_quorum(self, name: str, fate: str) -> Fault:
        """Return the `shutting_down` fault, because an embedded read goes unconfirmed only during shutdown."""
        return self.unserved(None)

    def stale_ms(self) -> int | None:
        """Return None, because an embedded queue's reads are never stale."""
        return None

    def now_ms(self) -> int:
        return self._clock.now_ms()

    def leads_in(self) -> int | None:
        """Return a constant term, because an embedded queue is always its own leader."""
        return 1

    def leads_soon(self) -> bool:
        return True

    def overview(self) -> Mapping[str, Any]:
        return {"nodes": {}, "troubles": []}

    def leads_for_s(self) -> float:
        """Return infinity, because all workers are in this process and need no time to find a new leader."""
        return NEVER

    def last_index(self) -> int:
        """Return the applied index, because an embedded queue has no unapplied log entries."""
        return self.queue.machine.applied_index

    @property
    def takes(self) -> LongPolls:
        return self._driver.takes


def _closed() -> Fault:
    return Fault.named("shutting_down", "this queue is closed")


class _Lock:
    """A portable exclusive lock on a queue file, held until it is closed or the process exits."""

    def __init__(self, file: Path) -> None:
        # The name starts with a dot because creating the queue file removes files that start with its name.
        lock = file.with_name(f".{file.name}.lock")
        with translated_errors(lock):
            self._connection = connect(lock)
            try:
                self._connection.execute("PRAGMA locking_mode = EXCLUSIVE")
                self._connection.execute("BEGIN EXCLUSIVE")
            except sqlite3.OperationalError:
                self._connection.close()
                raise FileInUse(
                    f"{file} is open already, here or in another process: an embedded queue belongs to one "
                    "process; close it there, or use a cluster"
                ) from None

    def close(self) -> None:
        self._connection.close()
