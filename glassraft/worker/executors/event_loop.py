"""Async tasks that run together in one event loop, which has a thread of its own: in a worker, or in its child."""

import asyncio
import threading
from collections.abc import Callable, Mapping
from typing import Any

from glassraft.tasks import invocation
from glassraft.tasks.current import Channel
from glassraft.tasks.hooks import Hooks
from glassraft.tasks.invocation import Done


class AsyncRuns:
    """Any thread may call. `ended` is called in the loop's thread, once for each run: it must not wait."""

    def __init__(self, hooks: Hooks, ended: Callable[[int, Done], None]) -> None:
        self._hooks = hooks
        self._ended = ended
        self._tasks: dict[int, asyncio.Task[Done]] = {}
        self._loop = asyncio.new_event_loop()
        threading.Thread(target=self._loop.run_forever, name="async tasks", daemon=True).start()

    def run(self, n: int, job: Mapping[str, Any], channel: Channel) -> None:
        """Begin to run a job, known by a number of its own."""
        self._loop.call_soon_threadsafe(self._start, n, job, channel)

    def cancel(self, n: int) -> None:
        """Cancel its asyncio task, unless it has ended. It may catch that, and return a result still."""
        self._loop.call_soon_threadsafe(self._cancel, n)

    def close(self) -> None:
        """What still runs is not waited for."""
        self._loop.call_soon_threadsafe(self._loop.stop)

    # In the loop's thread

    def _start(self, n: int, job: Mapping[str, Any], channel: Channel) -> None:
        task = self._loop.create_task(invocation.call_async(job, channel, self._hooks))
        self._tasks[n] = task
        task.add_done_callback(lambda task: self._finish(n, task))

    def _cancel(self, n: int) -> None:
        if n in self._tasks:
            self._tasks[n].cancel()

    def _finish(self, n: int, task: "asyncio.Task[Done]") -> None:
        del self._tasks[n]
        # One that is cancelled before its first step has no outcome of its own.
        self._ended(n, Done(False, error="cancelled") if task.cancelled() else task.result())
