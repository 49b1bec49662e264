"""The child process that runs all of a worker's async jobs in one event loop (see also child_main.py).

The process starts with the first async job and is replaced if it dies. A crash fails every job in it. If it is
killed because one job ignores an abort, the other jobs are released and their attempts do not count.
"""

import pickle
import threading
import time
from multiprocessing.connection import Connection
from multiprocessing.process import BaseProcess
from typing import Any

from glassraft.tasks.invocation import Done
from glassraft.tasks.job import Progress
from glassraft.worker.attempts import Attempt, Ending
from glassraft.worker.executors import child_main
from glassraft.worker.executors.base import Outcomes, Setup
from glassraft.worker.executors.process_slot import CLOSE_S, CannotStart, died, kill, started
from glassraft.worker.queue_protocol import LOG


class LoopChild:
    """The worker's thread-safe handle to the child process that runs async jobs."""

    def __init__(self, setup: Setup, outcomes: Outcomes) -> None:
        self._setup = setup
        self._outcomes = outcomes
        self._lock = threading.Lock()
        self._sending = threading.Lock()
        self._last = 0
        self._process: BaseProcess | None = None
        self._connection: Connection | None = None
        """The pipe to the child. Only the reader thread closes it, since a closed descriptor may be reused."""
        self._reader: threading.Thread | None = None
        self._runs: dict[int, tuple[Attempt, _AsyncReins]] = {}
        self._is_worn = False

    @property
    def is_over(self) -> bool:
        """Whether the process was due for recycling and has exited."""
        return self._is_worn and self._process is None

    def run(self, attempt: Attempt) -> bool:
        """Start an attempt. Return False if the process is being recycled and accepts no more jobs."""
        try:
            with self._lock:
                if self._is_worn:
                    return False
                self._start()
                self._last += 1
                reins = _AsyncReins(self, self._last)
                self._runs[reins.n] = (attempt, reins)
        except CannotStart as error:
            self._outcomes.not_started(attempt, str(error))
            return True
        # Send the job first, so that any later cancellation finds it in the child.
        self.send(("run", reins.n, attempt.job))
        if not attempt.begin(reins, time.monotonic()):
            self.send(("cancel", reins.n))
        return True

    def close(self) -> None:
        """Kill the process and wait briefly for its reader thread."""
        with self._lock:
            process, reader = self._process, self._reader
        if process is not None and reader is not None:
            kill(process)
            reader.join(CLOSE_S)

    def send(self, message: Any) -> None:
        """Send a message to the process. If the process has died, drop the message; the reader handles the death."""
        connection = self._connection
        if connection is None:
            return
        try:
            with self._sending:
                connection.send_bytes(pickle.dumps(message, pickle.HIGHEST_PROTOCOL))
        except OSError:
            return

    def force(self, n: int) -> None:
        """Kill the process to abort one job. The attempts of the other jobs in it do not count."""
        with self._lock:
            process = self._process
            others = [attempt for number, (attempt, _) in self._runs.items() if number != n]
        for attempt in others:
            attempt.mark(Ending.BESIDE_ANOTHER, time.monotonic())
        if process is not None:
            kill(process)

    def _start(self) -> None:
        if self._process is None:
            self._process, self._connection = started(child_main.serve_loop, self._setup)
            reading = (self._process, self._connection)
            self._reader = threading.Thread(target=self._read, args=reading, name="async jobs", daemon=True)
            self._reader.start()

    # Called in the reader thread, of which there is one per process

    def _read(self, process: BaseProcess, connection: Connection) -> None:
        try:
            while True:
                what, n, value = pickle.loads(connection.recv_bytes())
                if what == "told":
                    self._told(n, *value)
                elif what == "worn":
                    LOG.info("the process for async jobs is replaced: %s", value)
                    with self._lock:
                        self._is_worn = True
                else:
                    self._over(n, value)
        except (EOFError, OSError):
            pass
        done = Done(False, error=str(died(process)))
        with self._lock:
            if self._process is process:
                self._process = self._connection = None
            left = tuple(self._runs)
        with self._sending:
            connection.close()
        for n in left:
            self._over(n, done)

    def _told(self, n: int, progress: Progress | None, waits: bool) -> None:
        with self._lock:
            run = self._runs.get(n)
        if run is not None:
            run[1].told, run[1].waits = progress, waits

    def _over(self, n: int, done: Done) -> None:
        with self._lock:
            run = self._runs.pop(n, None)
            unwanted = self._process if self._is_worn and not self._runs else None
        if run is not None and run[0].over():
            self._outcomes.ended(run[0], done)
        if unwanted is not None:
            kill(unwanted)


class _AsyncReins:
    """The `ExecutionHandle` of one job in the process for async jobs."""

    def __init__(self, child: LoopChild, n: int) -> None:
        self._child = child
        self.n = n
        self.told: Progress | None = None
        self.waits = False

    def tell_to_stop(self) -> None:
        self._child.send(("cancel", self.n))

    def end(self) -> None:
        self._child.send(("cancel", self.n))

    def force(self) -> None:
        self._child.force(self.n)

    def is_waiting(self) -> bool:
        return self.waits

    def progress(self) -> Progress | None:
        return self.told
