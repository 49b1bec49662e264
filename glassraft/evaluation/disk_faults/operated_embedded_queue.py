"""An embedded queue as a cluster whose only node is 1, in this process or in a child process that can be killed."""

import json
import os
import signal
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from multiprocessing import get_context
from multiprocessing.managers import BaseManager, RemoteError
from pathlib import Path
from typing import Any

from glassraft.embedded.transport import EmbeddedTransport
from glassraft.errors import GlassraftError
from glassraft.evaluation.disk_faults.cluster import REQUEST_TIMEOUT_S, JobRecord, Leadership, NodeStatus
from glassraft.evaluation.disk_faults.file_damage import NodeDirectory
from glassraft.evaluation.disk_faults.in_process import simulation_directory
from glassraft.evaluation.disk_faults.operator_cases import OperatorCase
from glassraft.evaluation.disk_faults.real_cluster import ALL_JOBS_QUERY, RpcJobCommands


@contextmanager
def open_embedded_queue(case: OperatorCase, in_child_process: bool) -> Iterator["OperatedEmbeddedQueue"]:
    with simulation_directory(case.seed) as directory:
        queue = OperatedEmbeddedQueue(directory, in_child_process)
        queue.start(1)
        try:
            yield queue
        finally:
            queue.stop(1)


class _Program(EmbeddedTransport):
    """The program that owns the queue."""

    def pid(self) -> int:
        return os.getpid()

    def scrub(self) -> None:
        for _ in self.queue.scrub():
            pass

    def copy_own_files(self) -> None:
        """Read the queue's files as a backup task does, which cancels the process's POSIX locks."""
        for path in self.queue.database_path.parent.iterdir():
            with suppress(PermissionError):  # Windows does not let it read locked bytes.
                path.read_bytes()


class _ChildProcess(BaseManager):
    """A process in which `Program(file)` opens a `_Program` and returns a proxy for it."""


_ChildProcess.register("Program", _Program)


class OperatedEmbeddedQueue(RpcJobCommands):
    """The implementation of `OperatedCluster` for an embedded queue. Its program exits after any error."""

    settle_s = 5.0

    def __init__(self, directory: Path, in_child_process: bool) -> None:
        self._file = directory / "node-1.queue.db"
        self._in_child_process = in_child_process
        self._child: Any = None
        self._program: _Program | None = None
        self._error = ""

    def raft_file(self, node: int) -> Path:
        """Return a path that does not exist, from which `NodeDirectory` derives the names of the queue's files."""
        return self._file.with_name("node-1.raft.db")

    def start(self, node: int) -> None:
        self._error = ""
        if self._in_child_process:
            self._child = _ChildProcess(ctx=get_context("spawn"))
            self._child.start()
        with suppress(GlassraftError), self._exit_on_error():
            self._program = self._open_in_child() if self._child else _Program(self._file)
            self._program.copy_own_files()

    def _open_in_child(self) -> Any:
        try:
            return self._child.Program(self._file)
        except RemoteError as error:  # A manager sends only the traceback of a constructor's exception.
            if "glassraft.errors.DamagedQueue:" not in str(error):
                raise
            raise GlassraftError(str(error).strip("-\n").splitlines()[-1]) from None

    def stop(self, node: int, *, kill: bool = False) -> None:
        program, self._program = self._program, None
        if program is not None:
            if not kill:
                program.close()
            elif self._child:
                os.kill(program.pid(), signal.SIGTERM)  # It has no handler, so this ends it as SIGKILL would.
            else:
                NodeDirectory(self.raft_file(node)).close_as_if_killed(program.close)
        if self._child:
            self._child.shutdown()
            self._child = None

    @contextmanager
    def _exit_on_error(self) -> Iterator[None]:
        try:
            yield
        except GlassraftError as error:
            self._error = str(error)
            self.stop(1)
            raise

    @contextmanager
    def _connect(self, timeout_s: float = REQUEST_TIMEOUT_S) -> Iterator[_Program]:
        if self._program is None:
            raise GlassraftError(self._error)
        with self._exit_on_error():
            self._program.timeout_s = timeout_s  # A proxy has only the methods.
            yield self._program

    def read_jobs(self, node: int) -> list[JobRecord] | None:
        with suppress(GlassraftError), self._connect() as program:
            return list(json.loads(program.call("List", ALL_JOBS_QUERY, True)["jobs"]))
        return None

    def scrub(self, node: int) -> None:
        with suppress(GlassraftError), self._connect() as program:
            program.scrub()

    def accept_damage(self, node: int) -> None:
        Path(f"{self._file}-checksums").unlink()
        self.start(node)

    def exit_cause(self, node: int) -> str:
        return self._error

    def status(self, node: int) -> NodeStatus | None:
        return NodeStatus("", (1,)) if self._program else None

    def leaders(self) -> Mapping[int, Leadership]:
        return {1: Leadership(1, (1,))} if self._program else {}

    def wait_until(self, condition: Callable[[], bool], timeout_s: float) -> bool:
        """Return the condition at once, because nothing happens between calls."""
        return condition()

    def repairs(self, node: int) -> Sequence[str]:
        return ()

    def run_doctor(self) -> str:
        return ""

    def make_leader(self, node: int) -> None:
        """Do nothing, because there is no other node."""

    def join(self, node: int, leader: int) -> None:
        """Do nothing, because there is no other node."""
