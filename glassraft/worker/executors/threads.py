"""The executor that runs jobs in threads of the worker's process, for I/O-bound tasks.

A thread cannot be killed. If a job overruns its timeout or ignores a cancellation, the worker stops renewing its
lease, so the queue ends the attempt. The slot is occupied until the function returns. Async jobs share one event
loop and can be cancelled.
"""

import threading
import time
from typing import TYPE_CHECKING

from glassraft.tasks import invocation
from glassraft.tasks.invocation import Done
from glassraft.worker.attempts import Attempt
from glassraft.worker.executors.base import NOT_BEGUN, InProcessHandle, Outcomes, Setup
from glassraft.worker.executors.event_loop import AsyncRuns
from glassraft.worker.executors.thread_pool import RunnerThreads

if TYPE_CHECKING:
    from glassraft.client.client import JobQueue


class ThreadRunner:
    """A runner with one thread per sync job, and one event loop thread for all async jobs."""

    def __init__(
        self,
        slots: int,
        setup: Setup,
        is_async: dict[str, bool],
        outcomes: Outcomes,
        queue: "JobQueue | None" = None,
    ) -> None:
        self._queue = queue
        self._setup = setup
        self._is_async = is_async
        self._outcomes = outcomes
        self._crew = RunnerThreads(slots, self._serve)
        self._lock = threading.Lock()
        self._loop: AsyncRuns | None = None
        self._in_loop: dict[int, Attempt] = {}
        self._last = 0

    def start(self) -> None:
        if self._setup.initializer is not None:
            self._setup.initializer()
        if any(self._is_async.values()):
            self._loop = AsyncRuns(self._setup.hooks, self._async_ended)

    def run(self, attempt: Attempt) -> None:
        if self._is_async[attempt.job["task"]]:
            self._run_async(attempt)
        else:
            self._crew.run(attempt)

    def close(self) -> None:
        self._crew.close()
        if self._loop is not None:
            self._loop.close()

    def _serve(self) -> None:
        while (attempt := self._crew.next()) is not None:
            here = InProcessHandle(self._queue)
            done = NOT_BEGUN
            if attempt.begin(here, time.monotonic()):
                done = invocation.call(attempt.job, here, self._setup.hooks)
            self._crew.free()
            if attempt.over():
                self._outcomes.ended(attempt, done)

    def _run_async(self, attempt: Attempt) -> None:
        loop = self._loop
        assert loop is not None, "start comes first"
        with self._lock:
            self._last += 1
            n = self._last
            self._in_loop[n] = attempt
        here = InProcessHandle(self._queue, lambda: loop.cancel(n))
        loop.run(n, attempt.job, here)
        if not attempt.begin(here, time.monotonic()):
            loop.cancel(n)

    def _async_ended(self, n: int, done: Done) -> None:
        with self._lock:
            attempt = self._in_loop.pop(n)
        if attempt.over():
            self._outcomes.ended(attempt, done)
