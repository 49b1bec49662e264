"""The event loop that runs async tasks, in a thread of the worker or of its child process."""

import asyncio
import threading
from collections.abc import Callable, Mapping
from typing import Any

from glassraft.tasks import invocation
from glassraft.tasks.current import Channel
from glassraft.tasks.hooks import Hooks
from glassraft.tasks.invocation import Done


class AsyncRuns:
    """A thread that runs async jobs in one event loop. Methods are thread-safe.

    `on_finished` is called in the loop's thread once per job, and must not block.
    """

    def __init__(self, hooks: Hooks, ended: Callable[[int, Done], None]) -> None:
        self._hooks = hooks
        self._ended = ended
        self._tasks: dict[int, asyncio.Task[Done]] = {}
        self._loop = asyncio.new_event_loop()
        threading.Thread(target=self._loop.run_forever, name="async tasks", daemon=True).start()

    def run(self, n: int, job: Mapping[str, Any], channel: Channel) -> None:
        """Start a job under the unique number `run_id`."""
        self._loop.call_soon_threadsafe(self._start, n, job, channel)

    def cancel(self, n: int) -> None:
        """Cancel a job's asyncio task if it is still running. The task may catch this and return a result."""
        self._loop.call_soon_threadsafe(self._cancel, n)

    def close(self) -> None:
        """Stop the event loop without waiting for running jobs."""
        self._loop.call_soon_threadsafe(self._loop.stop)

    # Called in the loop's thread

    def _start(self, n: int, job: Mapping[str, Any], channel: Channel) -> None:
        task = self._loop.create_task(invocation.call_async(job, channel, self._hooks))
        self._tasks[n] = task
        task.add_done_callback(lambda task: self._finish(n, task))

    def _cancel(self, n: int) -> None:
        if n in self._tasks:
            self._tasks[n].cancel()

    def _finish(self, n: int, task: "asyncio.Task[Done]") -> None:
        del self._tasks[n]
        # A task that is cancelled before its first step produces no outcome.
        self._ended(n, Done(False, error="cancelled") if task.cancelled() else task.result())
