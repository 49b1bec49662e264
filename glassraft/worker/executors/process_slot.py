"""A child process that runs one sync job at a time, and is replaced if it dies.

A job that crashes or is killed therefore affects no other job. The process is spawned, never forked, on every
platform. Jobs and outcomes travel through a pipe, while progress and stop requests use shared memory. The child's
side is in child_main.py.
"""

import multiprocessing
import os
import pickle
import signal
import sys
import threading
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from multiprocessing.connection import Connection
from multiprocessing.process import BaseProcess
from typing import Any, Final

from glassraft.errors import GlassraftError
from glassraft.tasks.invocation import Done
from glassraft.tasks.job import Progress
from glassraft.worker.executors import child_main
from glassraft.worker.executors.base import Setup
from glassraft.worker.executors.shared_state import JobMemory

SPAWN: Final = multiprocessing.get_context("spawn")
LOOK_EVERY_S: Final = 1.0
"""Seconds between checks that the child is alive, needed if one of its descendants holds the pipe open."""
CLOSE_S: Final = 1.0

_starting: Final = threading.Lock()


class CannotStart(GlassraftError):
    """A child process could not be started. The cause appears on the worker's standard error."""


class ProcessDied(GlassraftError):
    """A child process exited while it was running a job."""


def started(target: Any, *args: Any) -> tuple[BaseProcess, Connection]:
    """Spawn a process that calls `target(connection, *args)`, and wait until it is ready.

    Return the process and the parent's end of the pipe, or raise `ProcessStartError`.
    """
    ours, theirs = SPAWN.Pipe()
    try:
        process = SPAWN.Process(target=target, args=(theirs, *args))
        with _without_this_folder(), _undisturbed():
            process.start()
    except OSError as error:
        ours.close()
        raise CannotStart(f"no process for jobs could be started ({error})") from error
    finally:
        theirs.close()
    try:
        ours.recv_bytes()
    except (EOFError, OSError):
        ours.close()
        process.join(CLOSE_S)
        raise CannotStart(f"a process for jobs ended before it was ready ({how_it_ended(process)})") from None
    return process, ours


@contextmanager
def _undisturbed() -> Iterator[None]:
    """Block SIGINT while spawning, so that Ctrl-C cannot interrupt the child's imports. The child unblocks it."""
    if sys.platform == "win32":
        yield
        return
    before = signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT})
    try:
        yield
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, before)


@contextmanager
def _without_this_folder() -> Iterator[None]:
    """Set PYTHONSAFEPATH for child processes started within the block.

    Otherwise a queue.py or signal.py in the working directory would shadow the standard library at startup.
    """
    with _starting:
        before = os.environ.get(child_main.SAFE_PATH)
        if before is None:
            os.environ[child_main.SAFE_PATH] = child_main.FOR_ITSELF
        try:
            yield
        finally:
            if before is None:
                del os.environ[child_main.SAFE_PATH]


def closed(process: BaseProcess, connection: Connection) -> None:
    """Close a child's pipe, and kill the child if it does not exit in time."""
    connection.close()  # an idle child exits now
    process.join(CLOSE_S)
    if process.is_alive():
        kill(process)
        process.join(CLOSE_S)


def kill(process: BaseProcess) -> None:
    """Kill a child and the processes that its tasks started, which would otherwise overlap the next attempt."""
    with suppress(OSError):
        if sys.platform != "win32" and process.pid is not None:
            os.killpg(process.pid, signal.SIGKILL)
    with suppress(OSError):
        process.kill()


def how_it_ended(process: BaseProcess) -> str:
    """Describe how a process exited, such as "SIGSEGV" or "exit status 7". Return "killed" if it has not yet."""
    process.join(CLOSE_S)
    code = process.exitcode
    if code is None:
        return "killed"
    if code >= 0:
        return f"exit status {code}"
    with suppress(ValueError):
        return signal.Signals(-code).name
    return f"signal {-code}"


def died(process: BaseProcess) -> ProcessDied:
    """Build the error for a job whose process died."""
    return ProcessDied(
        f"the process that ran it died ({how_it_ended(process)}): it crashed, was killed, or was out of memory"
    )


class Slot:
    """A child process for sync jobs, and the `ExecutionHandle` of its current job.

    Only one thread may run jobs, but any thread may call the handle's methods.
    """

    def __init__(self, setup: Setup) -> None:
        self._setup = setup
        self._memory = JobMemory()
        self._process: BaseProcess | None = None
        self._connection: Connection | None = None
        self.worn = ""
        """The reason to replace the process before the next job, or "" if there is none."""

    def start(self) -> None:
        """Clear the previous job's state and start a process if there is none. May raise `ProcessStartError`."""
        self._memory.clear()
        if self._process is None:
            self._process, self._connection = started(child_main.serve_slot, self._memory, self._setup)

    def run(self, job: Mapping[str, Any]) -> Done:
        """Run a job and return its outcome. If the process dies, raise `ProcessDied`; the slot remains usable."""
        process, connection = self._process, self._connection
        assert process is not None, "start comes first"
        assert connection is not None
        try:
            connection.send_bytes(pickle.dumps(job, pickle.HIGHEST_PROTOCOL))
            while not connection.poll(LOOK_EVERY_S):
                if not process.is_alive():
                    raise EOFError
            done: Done
            done, self.worn = pickle.loads(connection.recv_bytes())
            return done
        except (EOFError, OSError):
            error = died(process)
            kill(process)  # the job's subprocesses may have survived
            self.close()
            raise error from None

    def close(self) -> None:
        """Stop the process. The next call to `start` creates a new one."""
        process, connection = self._process, self._connection
        self._process = self._connection = None
        self.worn = ""
        if process is not None and connection is not None:
            closed(process, connection)

    # ExecutionHandle

    def tell_to_stop(self) -> None:
        self._memory.tell_to_stop()

    def end(self) -> None:
        """Kill the slot's process."""
        process = self._process
        if process is not None:
            kill(process)

    def force(self) -> None:
        self.end()

    def is_waiting(self) -> bool:
        return self._memory.is_waiting()

    def progress(self) -> Progress | None:
        return self._memory.progress()
