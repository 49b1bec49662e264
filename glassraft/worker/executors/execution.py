"""An attempt as its executor sees it: the job, the permission to start, and the delivery of signals."""

import threading
import time
from collections.abc import Callable
from typing import Protocol

from glassraft.tasks.job_handle import Progress
from glassraft.worker.core.actions import AnswerStart, Signal
from glassraft.worker.core.attempt import Attempt
from glassraft.worker.core.events import Event, SharedProcessKilled


class RunningAttemptControl(Protocol):
    """Control over a running attempt, implemented by each executor. Methods are thread-safe."""

    def announce_shutdown(self) -> None:
        """Make `current_job().worker_is_stopping()` return True."""

    def request_stop(self) -> None:
        """Make `current_job().cancelled()` return True, and cancel the task if it is async."""

    def abort(self, *, has_timed_out: bool) -> None:
        """Terminate the task if the executor can. After a timeout, the task may clean up until `force_abort`."""

    def force_abort(self) -> None:
        """Kill a task that has ignored `abort` for several seconds, along with the other jobs in its process."""

    def get_latest_progress(self) -> Progress | None:
        """Return the progress that the task last reported."""

    def is_waiting_for_jobs(self) -> bool:
        """Return True if the task is waiting for another job."""


class Execution:
    """The thread-safe link between an attempt and the thread or process that runs it.

    A process runs one job after another, so the link is cut when the task ends. A late signal then has no effect.
    """

    def __init__(
        self, attempt: Attempt, ask_to_start: Callable[[Attempt], AnswerStart], step: Callable[[Event], None]
    ) -> None:
        self.record = attempt
        """The core's record of the attempt, which an executor only reads."""
        self.job = attempt.job
        if attempt.is_prefetched:  # The process that runs the task checks the time again.
            self.job = {**self.job, "start_by": time.time() + attempt.start_by - time.monotonic()}
        self.was_cancelled = False
        self.was_aborted = False
        self.loop_blocker = ""
        """A description of another async job that blocked the event loop during this attempt, or "" if none did."""
        self.drop_if_queued: Callable[[], object] | None = None
        """A function that removes the job from an external executor's queue, unless it is already running."""
        self._ask_to_start = ask_to_start
        self._step = step
        self._lock = threading.Lock()
        self._handle: RunningAttemptControl | None = None
        self._final_progress: Progress | None = None

    def start(self, handle: RunningAttemptControl) -> bool:
        """Return whether the task may be called now. This blocks if the start must first be recorded in the queue."""
        self._handle = handle
        answer = self._ask_to_start(self.record)
        for signal in answer.signals:
            self.deliver(signal)
        return answer.may_start

    def deliver(self, signal: Signal) -> None:
        if signal is Signal.DROP_IF_QUEUED and self.drop_if_queued is not None:
            self.drop_if_queued()  # This may call `detach`, so it must not hold the lock.
        with self._lock:
            if self._handle is None:
                return
            match signal:
                case Signal.WORKER_STOPPING:
                    self._handle.announce_shutdown()
                case Signal.CANCEL:
                    self.was_cancelled = True
                    self._handle.request_stop()
                case Signal.TIME_OUT | Signal.ABORT:
                    self.was_aborted = True
                    self._handle.abort(has_timed_out=signal is Signal.TIME_OUT)
                case Signal.KILL:
                    self._handle.force_abort()

    def report_shared_process_killed(self) -> None:
        self._step(SharedProcessKilled(self.record))

    def detach(self) -> None:
        """Keep the task's last progress report, and stop using its handle."""
        with self._lock:
            self._final_progress = self.get_latest_progress()
            self._handle = None

    def get_latest_progress(self) -> Progress | None:
        handle = self._handle
        progress = None if handle is None else handle.get_latest_progress()
        return self._final_progress if self._handle is None else progress  # The handle may already serve another job.

    def is_waiting_for_jobs(self) -> bool:
        handle = self._handle
        return handle is not None and handle.is_waiting_for_jobs()
