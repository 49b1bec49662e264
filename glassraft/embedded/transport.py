"""A queue in this process, called by the same methods as a node: theirs are served here, on one SQLite file.

service/queue_methods.py has them, checks and answers included; only what stands behind them is another:
driver.py instead of a cluster. Next: client/client.py, which calls.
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
"""Of no cluster: a node refuses such a file, and this refuses a node's. Newer files have a seed as well."""


class EmbeddedTransport(Caller):
    """One queue file and its methods. Any thread of this process may call; no other process may."""

    def __init__(self, path: str | os.PathLike[str] | None = None, clock: Clock | None = None) -> None:
        """`path` is made if it is not there; None keeps the queue in a folder that is removed by `close`.

        Raises StorageError where the file cannot be used, such as FileInUse.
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
        if file.is_symlink():  # the lock is beside the file itself, whatever else that is called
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
            if isinstance(error, DamagedFile):  # whose advice is for a server of a cluster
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
        """As jobqueue.client.calls.Calls. What a command does is on the disk when this returns."""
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
            if self._is_closed:  # while it was being read
                raise _closed() from None
            raise
        finally:
            CALLER.reset(before)

    def is_there(self) -> bool:
        """Whoever waits for an answer waits until the queue is closed."""
        return not self._is_closed

    def close(self) -> None:
        """Whoever waits is told; then the file is closed, and another process may open it."""
        if self._is_closed or self._process != os.getpid():
            return
        self._is_closed = True
        self._driver.close()
        self.queue.close()
        self._lock.close()
        if self._folder is not None:
            self._folder.cleanup()

    # What stands behind the methods

    def enqueue(self, item: Input) -> None:
        """Apply what arrived."""
        self._driver.bring(item)

    def unserved(self, result: Result | None) -> Fault:
        """Without a cluster there are two reasons."""
        if isinstance(result, NotServed) and result.why == "no_room":
            return Fault.named("full", result.detail)
        return Fault.named("shutting_down", "this queue is being closed")

    def no_quorum(self, name: str, fate: str) -> Fault:
        """A read that nobody confirms: the queue is being closed."""
        return self.unserved(None)

    def stale_ms(self) -> int | None:
        """This is who decides."""
        return None

    def now_ms(self) -> int:
        """By this queue's clock."""
        return self._clock.now_ms()

    def leads_in(self) -> int | None:
        """There are no terms."""
        return 1

    def leads_soon(self) -> bool:
        """At once."""
        return True

    def overview(self) -> Mapping[str, Any]:
        """There are no nodes to see."""
        return {"nodes": {}, "troubles": []}

    def leads_for_s(self) -> float:
        """Its workers are in this process: none is still to be heard of."""
        return NEVER

    def last_index(self) -> int:
        """There is no log before what is applied."""
        return self.queue.machine.applied_index

    @property
    def takes(self) -> LongPolls:
        """Those that wait in this process."""
        return self._driver.takes


def _closed() -> Fault:
    return Fault.named("shutting_down", "this queue is closed")


class _Lock:
    """Holds a file for this process, on every system, until it is closed or the process ends."""

    def __init__(self, file: Path) -> None:
        lock = file.with_name(f".{file.name}.lock")  # making the file removes whatever begins with its name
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
