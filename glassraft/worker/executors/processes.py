"""The executor that runs each sync job in a separate child process, and all async jobs in a shared one."""

import os
import time
from contextlib import suppress

from glassraft.tasks.invocation import Done
from glassraft.worker.attempts import Attempt
from glassraft.worker.executors.async_process import LoopChild
from glassraft.worker.executors.base import NOT_BEGUN, Outcomes, Setup
from glassraft.worker.executors.process_slot import CannotStart, ProcessDied, Slot
from glassraft.worker.executors.thread_pool import RunnerThreads
from glassraft.worker.main_module import check_main_guard
from glassraft.worker.queue_protocol import LOG


class ProcessRunner:
    """A runner with one child process per concurrent sync job, each managed by its own thread."""

    def __init__(self, slots: int, setup: Setup, is_async: dict[str, bool], outcomes: Outcomes) -> None:
        self._slots = slots
        self._setup = setup
        self._is_async = is_async
        self._outcomes = outcomes
        self._loops = [LoopChild(setup, outcomes)]
        """The processes for async jobs. The last accepts new jobs, and the others exit when their jobs finish."""
        self._crew = RunnerThreads(slots, self._serve)

    def start(self) -> None:
        """Start up to one process per CPU; more start on demand. Raise `BadArgument` if the main guard is missing."""
        check_main_guard()
        if not all(self._is_async.values()):
            self._crew.start(min(self._slots, os.cpu_count() or 1))

    def run(self, attempt: Attempt) -> None:
        if self._is_async[attempt.job["task"]]:
            self._run_async(attempt)
        else:
            self._crew.run(attempt)

    def close(self) -> None:
        for loop in self._loops:
            loop.close()
        self._crew.close(1.0)

    def _run_async(self, attempt: Attempt) -> None:
        if not self._loops[-1].run(attempt):
            left = [loop for loop in self._loops if not loop.is_over]
            self._loops = [*left, LoopChild(self._setup, self._outcomes)]
            self._loops[-1].run(attempt)

    # Called in a slot's thread

    def _serve(self) -> None:
        slot = Slot(self._setup)
        with suppress(CannotStart):  # the error is reported with the first job
            slot.start()
        while (attempt := self._crew.next()) is not None:
            try:
                slot.start()
            except CannotStart as error:
                self._crew.free()
                self._outcomes.not_started(attempt, str(error))
            else:
                self._run(slot, attempt)
                if slot.worn:
                    self._replace(slot)
        slot.close()

    def _replace(self, slot: Slot) -> None:
        LOG.info("a process for jobs is replaced: %s", slot.worn)
        slot.close()
        with suppress(CannotStart):
            slot.start()

    def _run(self, slot: Slot, attempt: Attempt) -> None:
        done = NOT_BEGUN
        has_begun = attempt.begin(slot, time.monotonic())
        if has_begun:  # from here on, an abort has a process to kill
            try:
                done = slot.run(attempt.job)
            except ProcessDied as error:
                done = Done(False, error=str(error))
        is_new = attempt.over()
        if has_begun and attempt.ended_because is not None:
            slot.close()  # the process was killed, possibly just after the job finished
        self._crew.free()
        if is_new:
            self._outcomes.ended(attempt, done)
