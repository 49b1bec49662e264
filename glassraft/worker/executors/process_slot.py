"""A slot: one process that runs one plain job at a time, and is replaced when it dies.

So a job that crashes, or has to be ended, takes no other down with it. The process is spawned, never forked,
on every system. A job and what came of it go through a pipe; what its task tells meanwhile, and is told,
through memory that both see. Next: child.py, the other side.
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
"""A dead process is noticed at once, or after this where something that it started still holds its pipe."""
CLOSE_S: Final = 1.0

_starting: Final = threading.Lock()


class CannotStart(GlassraftError):
    """No process for jobs could be started: what was wrong stands in the worker's error output."""


class ProcessDied(GlassraftError):
    """The process ended while it ran a job."""


def started(target: Any, *args: Any) -> tuple[BaseProcess, Connection]:
    """A new process that runs `target` with its end of a pipe and `args`, once it is ready. Raises CannotStart."""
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
    """Ctrl-C is for the worker alone, also while the process still imports: child.py takes this back."""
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
    """A Python that is started inside looks for the standard library's modules where they are.

    Else it would begin by running the queue.py or signal.py of the folder that the worker is in.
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
    """The end of a process that runs nothing that is wanted."""
    connection.close()  # where it waits for a job, it ends now
    process.join(CLOSE_S)
    if process.is_alive():
        kill(process)
        process.join(CLOSE_S)


def kill(process: BaseProcess) -> None:
    """Ends a process at once, and what its tasks started: that would go on beside the next attempt."""
    with suppress(OSError):
        if sys.platform != "win32" and process.pid is not None:
            os.killpg(process.pid, signal.SIGKILL)
    with suppress(OSError):
        process.kill()


def how_it_ended(process: BaseProcess) -> str:
    """Such as "SIGSEGV" or "exit status 7"; "killed" where it still is on its way."""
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
    """What its job is told."""
    return ProcessDied(
        f"the process that ran it died ({how_it_ended(process)}): it crashed, was killed, or was out of memory"
    )


class Slot:
    """One process for plain jobs, and the reins of the one that runs in it. One thread runs; any may hold the reins."""

    def __init__(self, setup: Setup) -> None:
        self._setup = setup
        self._memory = JobMemory()
        self._process: BaseProcess | None = None
        self._connection: Connection | None = None
        self.worn = ""
        """Why its process is to be replaced before the next job."""

    def start(self) -> None:
        """Has a process ready, with nothing left of the job before. Raises CannotStart."""
        self._memory.clear()
        if self._process is None:
            self._process, self._connection = started(child_main.serve_slot, self._memory, self._setup)

    def run(self, job: Mapping[str, Any]) -> Done:
        """Runs a job to its end. Raises ProcessDied; the slot can go on."""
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
            kill(process)  # what the job started may have outlived it
            self.close()
            raise error from None

    def close(self) -> None:
        """Lets the process go; `start` makes a new one."""
        process, connection = self._process, self._connection
        self._process = self._connection = None
        self.worn = ""
        if process is not None and connection is not None:
            closed(process, connection)

    # Reins

    def tell_to_stop(self) -> None:
        """As attempts.Reins."""
        self._memory.tell_to_stop()

    def end(self) -> None:
        """As attempts.Reins: its process is ended."""
        process = self._process
        if process is not None:
            kill(process)

    def force(self) -> None:
        """As attempts.Reins."""
        self.end()

    def is_waiting(self) -> bool:
        """As attempts.Reins."""
        return self._memory.is_waiting()

    def progress(self) -> Progress | None:
        """As attempts.Reins."""
        return self._memory.progress()
