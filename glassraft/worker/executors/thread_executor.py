"""The executor that runs jobs in threads of the worker's process, for I/O-bound tasks.

A thread cannot be killed. If a job overruns its timeout or ignores a cancellation, the worker stops renewing its
lease, so the queue ends the attempt. After a timeout, the core replaces its slot (core/slots.py). Async jobs share one
event loop and can be cancelled.
"""

import threading
from typing import TYPE_CHECKING

from glassraft.attempts import invocation, process_hooks
from glassraft.attempts.attempt_outcome import AttemptOutcome
from glassraft.worker.core.settings import ProcessId
from glassraft.worker.executors.base import (
    ABORTED_BEFORE_START_OUTCOME,
    EventCallback,
    InProcessJobHandle,
    JobProcessSetup,
    JobThreadPool,
    OutcomeListener,
)
from glassraft.worker.executors.event_loop import BlockedLoopReporter, EventLoopThread
from glassraft.worker.executors.execution import Execution

if TYPE_CHECKING:
    from glassraft.client.client import JobQueue


class ThreadRunner:
    """A backend that runs each sync job in a thread, and all async jobs in one event loop thread."""

    def __init__(
        self,
        slots: int,
        setup: JobProcessSetup,
        is_async: dict[str, bool],
        listener: OutcomeListener,
        queue: "JobQueue | None" = None,
    ) -> None:
        self._queue = queue
        self._setup = setup
        self._is_async = is_async
        self._listener = listener
        self._threads = JobThreadPool(slots, self._run_sync_job_thread)
        self._lock = threading.Lock()
        self._loop: EventLoopThread | None = None
        self._async_attempts: dict[int, Execution] = {}
        self._last_run_id = 0
        self._blocked_loop_reporter = BlockedLoopReporter()

    def start(self) -> None:
        if any(self._is_async.values()):
            self._loop = EventLoopThread(self._setup.hooks, self._on_async_job_finished, self._on_loop_blocked)
            self._loop.start(self._setup.initializer)
        else:
            process_hooks.start_process(self._setup.initializer)

    def start_process(self, process_id: ProcessId, report: EventCallback) -> None:
        raise AssertionError("the thread executor has no process pools")

    def abandon_start(self, process_id: ProcessId) -> None:
        raise AssertionError("the thread executor has no process pools")

    def run(self, attempt: Execution) -> None:
        if self._is_async[attempt.job["task"]]:
            self._run_async_job(attempt)
        else:
            self._threads.submit_attempt(attempt)

    def close(self) -> None:
        self._threads.close()
        if self._loop is not None:
            self._loop.close()
        else:
            process_hooks.stop_process()

    def _run_sync_job_thread(self) -> None:
        while (attempt := self._threads.wait_for_queued_attempt()) is not None:
            handle = InProcessJobHandle(self._queue)
            done = ABORTED_BEFORE_START_OUTCOME
            if attempt.start(handle):
                self._listener.started(attempt)
                done = invocation.run_task(attempt.job, handle, self._setup.hooks)
            self._threads.mark_idle()
            attempt.detach()
            self._listener.ended(attempt, done)

    def _run_async_job(self, attempt: Execution) -> None:
        loop = self._loop
        assert loop is not None, "start() must be called first"
        with self._lock:
            self._last_run_id += 1
            run_id = self._last_run_id
            self._async_attempts[run_id] = attempt
        handle = InProcessJobHandle(self._queue, lambda: loop.cancel_job(run_id))
        if not attempt.start(handle):
            self._on_async_job_finished(run_id, ABORTED_BEFORE_START_OUTCOME)
            return
        self._listener.started(attempt)
        loop.submit_job(run_id, attempt.job, handle)
        if attempt.was_cancelled or attempt.was_aborted:  # an earlier cancellation did not find the job in the loop
            loop.cancel_job(run_id)

    def _on_loop_blocked(self, run_id: int, location: str) -> None:
        with self._lock:
            attempts = dict(self._async_attempts)
        self._blocked_loop_reporter.report(attempts, run_id, location)

    def _on_async_job_finished(self, run_id: int, done: AttemptOutcome) -> None:
        with self._lock:
            attempt = self._async_attempts.pop(run_id)
        attempt.detach()
        self._listener.ended(attempt, done)
