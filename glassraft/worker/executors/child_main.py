"""What runs in a worker's processes: plain jobs one after another, or async ones together in one event loop.

Both end when their pipe does, and with the worker, however that ends. slot.py and loop_child.py are the other
sides; calling.py calls the tasks.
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
"""How often the loop's process looks for what its jobs told and it has not sent yet."""
NOTHING: Final = (None, False)
SAFE_PATH: Final = "PYTHONSAFEPATH"
FOR_ITSELF: Final = "glassraft"
"""So SAFE_PATH is set for these processes alone: a program that a task starts may need its own folder."""


def serve_slot(connection: Connection, memory: JobMemory, setup: Setup) -> None:
    """Runs the jobs that come, one at a time, until the pipe ends. Goes: (Done, why this is worn or "")."""
    _begin(connection, setup)
    jobs = 0
    while (job := _received(connection)) is not None:
        done = invocation.sendable(invocation.call(job, memory, setup.hooks, whole_process=True))
        jobs += 1
        connection.send_bytes(pickle.dumps((done, setup.wear.worn(jobs)), pickle.HIGHEST_PROTOCOL))


def serve_loop(connection: Connection, setup: Setup) -> None:
    """Runs the async jobs that come, together, until the pipe ends.

    Comes: ("run", n, job) and ("cancel", n). Goes: ("done", n, Done), ("worn", n, why),
    and ("told", n, (Progress or None, whether it waits for another job)).
    """
    _begin(connection, setup)
    _Loop(connection, setup).serve()
    os._exit(0)  # nobody waits for what still runs


def _begin(connection: Connection, setup: Setup) -> None:
    """Leave signals to the worker, end when it ends, know the tasks, and say that this is ready."""
    if sys.platform != "win32":
        os.setpgid(0, 0)  # what a task starts belongs to this group, and is ended with it
    if os.environ.get(SAFE_PATH) == FOR_ITSELF:
        del os.environ[SAFE_PATH]
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    if sys.platform != "win32":
        signal.pthread_sigmask(signal.SIG_UNBLOCK, {signal.SIGINT})  # slot.py held it back until here
    # Who stops a service may signal all its processes. A handler, since what a task starts would inherit SIG_IGN.
    handle(signal.SIGTERM, lambda *_: None)
    parent = multiprocessing.parent_process()
    if parent is not None:
        threading.Thread(target=_end_with, args=(parent.sentinel,), name="parent", daemon=True).start()
    # Python 3.15 says so in each traceback through the program's file, which multiprocessing ran again without a spec.
    # Where warnings are errors, the process would die of it instead of reporting how the job failed.
    warnings.filterwarnings("ignore", "Module globals is missing a __spec__", DeprecationWarning)
    setup.begin()
    connection.send_bytes(b"")


def _end_with(sentinel: int) -> None:
    wait([sentinel])
    if sys.platform != "win32":
        os.killpg(0, signal.SIGKILL)
    os._exit(1)


def _received(connection: Connection) -> Any:
    """What comes next; None when the pipe has ended."""
    try:
        return pickle.loads(connection.recv_bytes())
    except (EOFError, OSError):
        return None


class _Loop:
    """The main thread reads the pipe, the loop's thread runs jobs."""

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
        """Until the pipe ends."""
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
            self._wear = NO_WEAR  # it is said once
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
                os._exit(1)  # the worker is gone
