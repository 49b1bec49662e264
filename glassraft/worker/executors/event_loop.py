"""The event loop that runs async tasks, in a thread of the worker or of its child process.

This module also detects an async job that blocks the loop, which delays every other async job of its worker. A job that
times out because of this is not at fault, so its error names the job that is.
"""

import asyncio
import inspect
import os
import sys
import threading
import traceback
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any, Final

import glassraft
from glassraft.attempts import invocation
from glassraft.attempts.attempt_outcome import AttemptOutcome
from glassraft.attempts.current_job_context import WorkerChannel
from glassraft.attempts.hooks import JobLifecycleHooks
from glassraft.attempts.process_hooks import start_process, stop_process
from glassraft.attempts.repeated_cancellation import INTERRUPTION_MESSAGE
from glassraft.worker.executors.execution import Execution
from glassraft.worker.executors.loop_thread_pool import HungThread, LoopThreadPool
from glassraft.worker.logger import LOGGER

LOOP_CLOSE_TIMEOUT_S: Final = 1.0
"""Seconds that closing an event loop waits for it to respond, and again for its cancelled tasks to end."""


BLOCKED_LOOP_CHECK_INTERVAL_S: Final = 0.5
"""Seconds between checks of an event loop. It counts as blocked if one task occupies it at two checks in a row."""


class EventLoopThread:
    """A thread that runs async jobs in one event loop. Methods are thread-safe.

    `on_finished` is called in the loop's thread once per job, and must not block. `on_blocked` is called in another
    thread, repeatedly, with the number and the source location of a job that is blocking the loop. The number is 0
    if the blocking code is not in a job's own asyncio task. `on_thread_hung` is called in the loop's thread.
    """

    def __init__(
        self,
        hooks: JobLifecycleHooks,
        on_finished: Callable[[int, AttemptOutcome], None],
        on_blocked: Callable[[int, str], None],
        on_thread_hung: Callable[[HungThread], None] = HungThread.log_warning,
    ) -> None:
        self._hooks = hooks
        self._on_finished = on_finished
        self._on_blocked = on_blocked
        self._tasks: dict[int, asyncio.Task[AttemptOutcome]] = {}
        self._loop = asyncio.new_event_loop()
        self._loop.set_default_executor(LoopThreadPool(self._loop, on_thread_hung))
        self._thread = threading.Thread(target=self._run_loop, name="async tasks", daemon=True)
        self._closed = threading.Event()

    def start(self, initializer: Callable[[], object] | None) -> None:
        """Start the loop, and call the initializer and the start hooks. The async ones run in the loop."""
        self._thread.start()
        try:
            start_process(initializer, loop=self._loop)
        except BaseException:
            self._loop.call_soon_threadsafe(self._loop.stop)
            raise
        arguments = (self._loop, self._thread, self._on_task_blocking, self._closed)
        threading.Thread(target=watch_for_blocking, args=arguments, name="loop watchdog", daemon=True).start()

    def submit_job(self, run_id: int, job: Mapping[str, Any], channel: WorkerChannel) -> None:
        """Start a job under the unique number `run_id`."""
        self._loop.call_soon_threadsafe(self._start_job_task, run_id, job, channel)

    def cancel_job(self, run_id: int) -> None:
        """Cancel a job's asyncio task if it is still running. The task may catch this and return a result."""
        with suppress(RuntimeError):  # the loop is closed
            self._loop.call_soon_threadsafe(self._cancel_job_task, run_id)

    def close(self) -> None:
        """Run the stop hooks, and then cancel the remaining tasks and stop the loop.

        If a job is blocking the loop, the hooks are left to the interpreter's exit, because async ones would hang.
        """
        self._closed.set()
        is_responsive = threading.Event()
        self._loop.call_soon_threadsafe(is_responsive.set)
        if is_responsive.wait(LOOP_CLOSE_TIMEOUT_S):
            stop_process(loop=self._loop)
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join(LOOP_CLOSE_TIMEOUT_S)

    def _on_task_blocking(self, task: "asyncio.Task[Any] | None", location: str) -> None:
        run_id = next((run_id for run_id, each in self._tasks.copy().items() if each is task), 0)
        self._on_blocked(run_id, location)

    # Called in the loop's thread

    def _run_loop(self) -> None:
        from glassraft.attempts.shared_event_loop import run_despite_exits  # Importing it registers exit handlers.

        with asyncio.Runner(loop_factory=lambda: self._loop):  # leaving the block cancels tasks and closes the loop
            run_despite_exits(self._loop)

    def _start_job_task(self, run_id: int, job: Mapping[str, Any], channel: WorkerChannel) -> None:
        task = self._loop.create_task(invocation.run_task_async(job, channel, self._hooks))
        self._tasks[run_id] = task
        task.add_done_callback(lambda task: self._on_job_task_done(run_id, task))

    def _cancel_job_task(self, run_id: int) -> None:
        if run_id in self._tasks:
            self._tasks[run_id].cancel(INTERRUPTION_MESSAGE)

    def _on_job_task_done(self, run_id: int, task: "asyncio.Task[AttemptOutcome]") -> None:
        del self._tasks[run_id]
        # A task that is cancelled before its first step produces no outcome.
        self._on_finished(run_id, AttemptOutcome(False, error="cancelled") if task.cancelled() else task.result())


def watch_for_blocking(
    loop: asyncio.AbstractEventLoop,
    thread: threading.Thread,
    on_blocked: Callable[["asyncio.Task[Any] | None", str], None],
    closed: threading.Event,
) -> None:
    """Call `on_blocked` with the running task and its source location while `loop` is blocked, until `closed`."""
    with suppress(RuntimeError):  # the loop is closed
        while not closed.is_set():
            has_responded = threading.Event()
            loop.call_soon_threadsafe(has_responded.set)
            previous: object = ...
            while not closed.wait(BLOCKED_LOOP_CHECK_INTERVAL_S) and not has_responded.is_set():
                task = asyncio.current_task(loop)
                if task is previous and (location := _find_location(thread, task)):
                    on_blocked(task, location)
                previous = task


def _find_location(thread: threading.Thread, task: "asyncio.Task[Any] | None") -> str:
    """Return the innermost line of a coroutine on a thread's stack, which is the one that should have awaited."""
    frame = sys._current_frames().get(thread.ident or 0)
    if task is None or frame is None:
        return ""
    own_directory = os.path.join(os.path.dirname(glassraft.__file__), "")
    for each, line in traceback.walk_stack(frame):
        code = each.f_code
        if code.co_flags & inspect.CO_COROUTINE and not code.co_filename.startswith(own_directory):
            return f"{code.co_filename}:{line}"
    return f"{frame.f_code.co_filename}:{frame.f_lineno}"


class BlockedLoopReporter:
    """The worker's side of the detection: it warns once per location, and marks the attempts that were delayed."""

    def __init__(self) -> None:
        self._logged_locations: set[str] = set()

    def report(self, attempts: Mapping[int, Execution], run_id: int, location: str) -> None:
        """Record that the attempt numbered `run_id` is blocking the loop in which all of `attempts` run."""
        blocker = attempts.get(run_id)
        name = "an asyncio task" if blocker is None else f"{blocker.job['id']} {blocker.job['task']}"
        for attempt in attempts.values():
            if attempt is not blocker:
                attempt.loop_blocker = f"{name} at {location}"
        if location not in self._logged_locations:
            self._logged_locations.add(location)
            LOGGER.warning(
                "%s is blocking the event loop at %s, which stalls all async jobs of this worker: await the call, "
                "move it to asyncio.to_thread, or define the task without async",
                name,
                location,
            )
