"""The threads of a worker that see to a plain job each: processes.py and threads.py say how.

There are as many as jobs are under way: more than slots where some wait for other jobs, and lend theirs
(attempts.Holding). What is too much afterwards ends.
"""

import threading
from collections.abc import Callable
from queue import Empty, SimpleQueue
from typing import Final

from glassraft.worker.attempts import Attempt

SURPLUS_S: Final = 10.0
"""One that is too much ends after so long without a job: a new process takes longer than most jobs."""


class RunnerThreads:
    """Any thread may call `run`; those that `serve` is called in take `next`, and say `free` after each job."""

    def __init__(self, slots: int, serve: Callable[[], None]) -> None:
        self._slots = slots
        self._serve = serve
        self._waiting: SimpleQueue[Attempt | None] = SimpleQueue()
        self._lock = threading.Lock()
        self._threads: list[threading.Thread] = []
        self._serving = 0
        self._running = 0

    def start(self, count: int) -> None:
        """Have so many threads ready."""
        with self._lock:
            for _ in range(count):
                self._add()

    def run(self, attempt: Attempt) -> None:
        """Hand it to the next that is free. Returns at once."""
        with self._lock:
            self._running += 1
            if self._running > self._serving:
                self._add()
        self._waiting.put(attempt)

    def next(self) -> Attempt | None:
        """What to run next, waiting for it; None: end."""
        while True:
            is_surplus = self._serving > self._slots
            try:
                return self._waiting.get(timeout=SURPLUS_S if is_surplus else None)
            except Empty:
                with self._lock:
                    if self._serving > max(self._slots, self._running):
                        self._serving -= 1
                        return None

    def free(self) -> None:
        """A job is no longer run."""
        with self._lock:
            self._running -= 1

    def close(self, join_s: float = 0.0) -> None:
        """No more comes; waits so long for each thread."""
        with self._lock:
            threads = tuple(self._threads)
        for _ in threads:
            self._waiting.put(None)
        for thread in threads:
            thread.join(join_s)

    def _add(self) -> None:
        self._serving += 1
        # Not waited for at the program's end, as threads of concurrent.futures are.
        thread = threading.Thread(target=self._serve, name=f"slot-{self._serving}", daemon=True)
        self._threads = [*(each for each in self._threads if each.is_alive()), thread]
        thread.start()
