"""The process in which all async jobs of a worker run, in one event loop. child.py is the other side.

It is started when the first such job comes, and replaced when it dies. A crash in it is a crash of all that
run in it; where one has to be ended that does not listen, the others are given back, uncounted.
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
    """Any thread may call."""

    def __init__(self, setup: Setup, outcomes: Outcomes) -> None:
        self._setup = setup
        self._outcomes = outcomes
        self._lock = threading.Lock()
        self._sending = threading.Lock()
        self._last = 0
        self._process: BaseProcess | None = None
        self._connection: Connection | None = None
        """Closed by its reader alone: once it is closed, its number may be another file's, which must not be read."""
        self._reader: threading.Thread | None = None
        self._runs: dict[int, tuple[Attempt, _AsyncReins]] = {}
        self._is_worn = False

    @property
    def is_over(self) -> bool:
        """Whether it is worn, and its process has ended."""
        return self._is_worn and self._process is None

    def run(self, attempt: Attempt) -> bool:
        """Begin to run it. False where the process is worn, and ends with what it runs: that is for another."""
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
        # Sent first, so that whoever cancels it from then on finds it there.
        self.send(("run", reins.n, attempt.job))
        if not attempt.begin(reins, time.monotonic()):
            self.send(("cancel", reins.n))
        return True

    def close(self) -> None:
        """Nothing is run any more."""
        with self._lock:
            process, reader = self._process, self._reader
        if process is not None and reader is not None:
            kill(process)
            reader.join(CLOSE_S)

    def send(self, message: Any) -> None:
        """To the process; lost where it has died, which its reader notices."""
        connection = self._connection
        if connection is None:
            return
        try:
            with self._sending:
                connection.send_bytes(pickle.dumps(message, pickle.HIGHEST_PROTOCOL))
        except OSError:
            return

    def force(self, n: int) -> None:
        """End the process for this run; the others' attempts will not count."""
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

    # The reader's thread, one a process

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
    """Of one run in that process."""

    def __init__(self, child: LoopChild, n: int) -> None:
        self._child = child
        self.n = n
        self.told: Progress | None = None
        self.waits = False

    def tell_to_stop(self) -> None:
        """As Reins."""
        self._child.send(("cancel", self.n))

    def end(self) -> None:
        """As Reins."""
        self._child.send(("cancel", self.n))

    def force(self) -> None:
        """As Reins."""
        self._child.force(self.n)

    def is_waiting(self) -> bool:
        """As Reins."""
        return self.waits

    def progress(self) -> Progress | None:
        """As Reins."""
        return self.told
