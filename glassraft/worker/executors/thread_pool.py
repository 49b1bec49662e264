"""The pool of threads that the thread and process executors use, one per running sync job.

The pool grows beyond the slot count while jobs wait for other jobs and lend their slots (see `HeldAttempts`).
Surplus threads exit once they are idle.
"""

import threading
from collections.abc import Callable
from queue import Empty, SimpleQueue
from typing import Final

from glassraft.worker.attempts import Attempt

SURPLUS_S: Final = 10.0
"""Idle seconds before a surplus thread exits. Starting a new process takes longer than most jobs."""


class RunnerThreads:
    """A thread-safe pool whose threads run `serve`, which must call `next_attempt` and `mark_idle` for each job."""

    def __init__(self, slots: int, serve: Callable[[], None]) -> None:
        self._slots = slots
        self._serve = serve
        self._waiting: SimpleQueue[Attempt | None] = SimpleQueue()
        self._lock = threading.Lock()
        self._threads: list[threading.Thread] = []
        self._serving = 0
        self._running = 0

    def start(self, count: int) -> None:
        """Start `count` threads in advance."""
        with self._lock:
            for _ in range(count):
                self._add()

    def run(self, attempt: Attempt) -> None:
        """Enqueue an attempt for the next idle thread, adding a thread if all are busy. Does not block."""
        with self._lock:
            self._running += 1
            if self._running > self._serving:
                self._add()
        self._waiting.put(attempt)

    def next(self) -> Attempt | None:
        """Wait for the next attempt to run. Return None if the calling thread should exit."""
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
        """Record that the calling thread has finished its job."""
        with self._lock:
            self._running -= 1

    def close(self, join_s: float = 0.0) -> None:
        """Ask all threads to exit, and wait up to `join_s` seconds for each."""
        with self._lock:
            threads = tuple(self._threads)
        for _ in threads:
            self._waiting.put(None)
        for thread in threads:
            thread.join(join_s)

    def _add(self) -> None:
        self._serving += 1
        # Daemon threads, unlike those of `concurrent.futures`, do not delay interpreter exit.
        thread = threading.Thread(target=self._serve, name=f"slot-{self._serving}", daemon=True)
        self._threads = [*(each for each in self._threads if each.is_alive()), thread]
        thread.start()
