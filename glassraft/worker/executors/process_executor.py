"""The executor that runs each sync job in a separate child process, and all async jobs in a shared one."""

import threading
import time
from contextlib import suppress
from typing import Final

from glassraft.tasks.invocation import AttemptOutcome
from glassraft.util.available_cpus import count_available_cpus
from glassraft.worker.executors.async_job_process import AsyncJobProcess
from glassraft.worker.executors.base import (
    ABORTED_BEFORE_START_OUTCOME,
    JobProcessSetup,
    JobThreadPool,
    OutcomeListener,
)
from glassraft.worker.executors.child_processes import (
    EXIT_TIMEOUT_S,
    ORDERLY_EXIT_TIMEOUT_S,
    ProcessDied,
    ProcessStartError,
)
from glassraft.worker.executors.sync_job_process import SyncJobProcess
from glassraft.worker.job_attempt_tracking import Attempt
from glassraft.worker.queue_client_interface import LOGGER
from glassraft.worker.startup_checks import check_job_processes_can_start, check_main_guard

START_FAILURE_DELAY_S: Final = 1.0
"""Seconds that a slot pauses after its process failed to start, so that a backlog does not cause constant spawning."""


class ProcessRunner:
    """A backend that runs each concurrent sync job in its own child process, managed by its own thread."""

    def __init__(
        self, slots: int, setup: JobProcessSetup, is_async: dict[str, bool], listener: OutcomeListener
    ) -> None:
        self._slots = slots
        self._setup = setup
        self._is_async = is_async
        self._listener = listener
        self._async_processes = [AsyncJobProcess(setup, listener, slots)]
        """The processes for async jobs. The last accepts new jobs, and the others exit when their jobs finish."""
        self._suspect_async_processes = [AsyncJobProcess(setup, listener, slots)]
        """The same for suspect jobs, which must not crash the process of the others again."""
        self._threads = JobThreadPool(slots, self._run_process_manager_thread)
        self._closed = threading.Event()

    def start(self) -> None:
        """Start up to one process per CPU; more start on demand. Raise `BadArgument` if none could start."""
        check_main_guard()
        check_job_processes_can_start()
        if not all(self._is_async.values()):
            self._threads.start(min(self._slots, count_available_cpus()))

    def run(self, attempt: Attempt) -> None:
        if self._is_async[attempt.job["task"]]:
            self._run_async_job(attempt)
        else:
            self._threads.submit_attempt(attempt)

    def close(self) -> None:
        deadline = time.monotonic() + ORDERLY_EXIT_TIMEOUT_S + EXIT_TIMEOUT_S
        self._closed.set()
        self._threads.close()  # each thread stops its own process, so they all exit at the same time
        for process in (*self._async_processes, *self._suspect_async_processes):
            process.close()
        self._threads.join(deadline)

    def _run_async_job(self, attempt: Attempt) -> None:
        processes = self._suspect_async_processes if attempt.is_suspect else self._async_processes
        try:
            if not processes[-1].run(attempt):
                remaining = [process for process in processes if not process.has_exited_for_recycling]
                processes[:] = [*remaining, AsyncJobProcess(self._setup, self._listener, self._slots)]
                processes[-1].run(attempt)
        except ProcessStartError as error:
            self._release_and_pause(attempt, error)

    def _release_and_pause(self, attempt: Attempt, error: ProcessStartError) -> None:
        self._listener.not_started(attempt, str(error))
        self._closed.wait(START_FAILURE_DELAY_S)

    # Called in a slot's thread

    def _run_process_manager_thread(self) -> None:
        process = SyncJobProcess(self._setup)
        with suppress(ProcessStartError):  # the error is reported with the first job
            process.start()
        while (attempt := self._threads.wait_for_queued_attempt()) is not None:
            try:
                process.start()
            except ProcessStartError as error:
                self._threads.mark_idle()
                self._release_and_pause(attempt, error)
            else:
                self._run_in_child_process(process, attempt)
                if process.recycle_reason:
                    self._recycle_process(process)
        process.close()

    def _recycle_process(self, process: SyncJobProcess) -> None:
        LOGGER.info("replacing a job process: %s", process.recycle_reason)
        process.close()
        if not self._closed.is_set():
            with suppress(ProcessStartError):
                process.start()

    def _run_in_child_process(self, process: SyncJobProcess, attempt: Attempt) -> None:
        done = ABORTED_BEFORE_START_OUTCOME
        has_started = attempt.start(process, time.monotonic())
        if has_started:  # from here on, an abort has a process to kill
            self._listener.started(attempt)
            try:
                done = process.run(attempt.job)
            except ProcessDied as error:
                done = AttemptOutcome(False, error=str(error))
        if has_started and attempt.abort_reason is not None:
            process.close()  # until it has exited, the attempt keeps its lease and the process can be killed
        should_report = attempt.mark_finished()
        if has_started and attempt.abort_reason is not None:
            process.close()  # the abort may have come just after the job finished
        self._threads.mark_idle()
        if should_report:
            self._listener.ended(attempt, done)
