"""The entry points of a worker's child processes, for sync jobs and for async jobs.

A child exits when its pipe closes or the worker exits for any reason. The worker's side is in process_slot.py and
async_process.py.
"""

import multiprocessing
import os
import pickle
import signal
import sys
import threading
import time
import warnings
from multiprocessing.connection import Connection, wait
from typing import Any, Final

from glassraft.tasks import invocation
from glassraft.tasks.invocation import Done
from glassraft.worker.executors.base import InProcessHandle, Setup
from glassraft.worker.executors.event_loop import AsyncRuns
from glassraft.worker.executors.recycling import NO_WEAR
from glassraft.worker.executors.shared_state import JobMemory
from glassraft.worker.signals import handle

PROGRESS_EVERY_S: Final = 0.5
"""Seconds between checks for unsent progress in the process for async jobs."""
NOTHING: Final = (None, False)
SAFE_PATH: Final = "PYTHONSAFEPATH"
FOR_ITSELF: Final = "glassraft"
"""The PYTHONSAFEPATH value that marks it as set by the worker.

The child then unsets the variable, because a script that a task starts may import from its own directory.
"""


def serve_slot(connection: Connection, memory: JobMemory, setup: Setup) -> None:
    """Run sync jobs one at a time until the pipe closes, replying to each with (Done, recycle reason or "")."""
    _begin(connection, setup)
    jobs = 0
    while (job := _received(connection)) is not None:
        done = invocation.sendable(invocation.call(job, memory, setup.hooks, whole_process=True))
        jobs += 1
        connection.send_bytes(pickle.dumps((done, setup.wear.worn(jobs)), pickle.HIGHEST_PROTOCOL))


def serve_loop(connection: Connection, setup: Setup) -> None:
    """Run async jobs concurrently until the pipe closes.

    The process receives ("run", run_id, job) and ("cancel", run_id). It sends ("done", run_id, Done), ("worn",
    run_id, recycle reason) and ("told", run_id, (Progress or None, is_waiting)).
    """
    _begin(connection, setup)
    _Loop(connection, setup).serve()
    os._exit(0)  # do not wait for running jobs


def _begin(connection: Connection, setup: Setup) -> None:
    """Ignore stop signals, arrange to exit with the worker, import the tasks and report readiness."""
    if sys.platform != "win32":
        os.setpgid(0, 0)  # a task's subprocesses join this group and are killed with it
    if os.environ.get(SAFE_PATH) == FOR_ITSELF:
        del os.environ[SAFE_PATH]
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    if sys.platform != "win32":
        signal.pthread_sigmask(signal.SIG_UNBLOCK, {signal.SIGINT})  # blocked by the parent until now
    # A service manager may signal every process. Use a handler, because subprocesses would inherit SIG_IGN.
    handle(signal.SIGTERM, lambda *_: None)
    parent = multiprocessing.parent_process()
    if parent is not None:
        threading.Thread(target=_end_with, args=(parent.sentinel,), name="parent", daemon=True).start()
    # Python 3.15 emits this warning for each traceback through the main module, which multiprocessing imports
    # without a spec. If warnings are errors, the process would die instead of reporting the failure.
    warnings.filterwarnings("ignore", "Module globals is missing a __spec__", DeprecationWarning)
    setup.begin()
    connection.send_bytes(b"")


def _end_with(sentinel: int) -> None:
    wait([sentinel])
    if sys.platform != "win32":
        os.killpg(0, signal.SIGKILL)
    os._exit(1)


def _received(connection: Connection) -> Any:
    """Return the next message from the worker, or None if the pipe has closed."""
    try:
        return pickle.loads(connection.recv_bytes())
    except (EOFError, OSError):
        return None


class _Loop:
    """The child's side of the process for async jobs. The main thread reads the pipe while another runs the jobs."""

    def __init__(self, connection: Connection, setup: Setup) -> None:
        self._connection = connection
        self._sending = threading.Lock()
        self._runs = AsyncRuns(setup.hooks, self._ended)
        self._channels: dict[int, InProcessHandle] = {}
        self._sent: dict[int, Any] = {}
        self._look_at = 0.0
        self._wear = setup.wear
        self._jobs = 0

    def serve(self) -> None:
        """Handle messages and send progress updates until the pipe closes."""
        while True:
            if self._connection.poll(PROGRESS_EVERY_S):
                message = _received(self._connection)
                if message is None:
                    return
                self._handle(*message)
            if time.monotonic() >= self._look_at:
                self._look_at = time.monotonic() + PROGRESS_EVERY_S
                self._send_told()

    def _handle(self, what: str, n: int, *job: Any) -> None:
        if what == "run":
            channel = self._channels[n] = InProcessHandle()
            self._runs.run(n, job[0], channel)
        elif n in self._channels:
            self._channels[n].tell_to_stop()
            self._runs.cancel(n)

    def _ended(self, n: int, done: Done) -> None:
        self._channels.pop(n, None)
        self._jobs += 1
        if why := self._wear.worn(self._jobs):
            self._wear = NO_WEAR  # request recycling only once
            self._send(("worn", n, why))
        self._send(("done", n, invocation.sendable(done)))

    def _send_told(self) -> None:
        for n, channel in tuple(self._channels.items()):
            told = (channel.progress(), channel.is_waiting())
            if told != self._sent.get(n, NOTHING):
                self._sent[n] = told
                self._send(("told", n, told))
        for n in self._sent.keys() - self._channels.keys():
            del self._sent[n]

    def _send(self, message: Any) -> None:
        with self._sending:
            try:
                self._connection.send_bytes(pickle.dumps(message, pickle.HIGHEST_PROTOCOL))
            except OSError:
                os._exit(1)  # the worker has exited
