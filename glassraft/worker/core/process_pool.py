"""The part of the core that decides when job processes of one kind start, and which jobs they get.

A pool starts a process when a job needs one. It is *impaired* from a failure until the next successful start, and while
any start is overdue. An impaired pool starts no process for a job, and retries on its own schedule instead.
"""

import math
from collections.abc import Set
from typing import Final

from glassraft.worker.core.actions import ERROR, INFO, WARNING, Prepare, StartProcess, Step
from glassraft.worker.core.attempt import MAX_START_DELAY_S, Attempt, ReleaseReason
from glassraft.worker.core.settings import PoolSettings, ProcessId

START_FAILURE_DELAY_S: Final = 1.0
"""Seconds from a pool's first failure to its next start. The delay doubles with each further failure."""
MAX_START_FAILURE_DELAY_S: Final = 30.0
OVERDUE_RETRY_DELAY_S: Final = 30.0
"""Seconds from an overdue start, which may never finish, to a further one.

The delay doubles until a start succeeds, because the hook may need minutes, and further processes slow it down.
"""
MAX_OVERDUE_RETRY_DELAY_S: Final = 600.0
BACKLOG_GAP_S: Final = 1.0
"""A job that follows the end of another within this many seconds indicates a backlog."""


class ProcessPool:
    """The processes of one kind, and the attempts that use them or wait for them."""

    def __init__(self, settings: PoolSettings, slots: int, step: Step) -> None:
        self.kind = settings.kind
        self.tasks = settings.tasks
        self._step = step
        self._is_shared = settings.kind.is_shared
        self._full_size = 1 if self._is_shared else slots
        self._starts_due = settings.initial_size
        self._last_number = 0
        self._starting: dict[ProcessId, float] = {}
        """The time at which each start is overdue, earliest first."""
        self._ready: set[ProcessId] = set()
        self._has_been_ready = False
        self._in_executor: set[Attempt] = set()
        self.queued: dict[Attempt, None] = {}
        """The attempts that have a slot and wait for a process, in order."""
        self.failure = ""
        """The reason for the last failure, or "" if a process has started since."""
        self._retry_delay_s = 0.0
        self._retry_at = math.inf
        self._is_overdue = False
        self._overdue_wait_began_at = math.inf
        self._overdue_retry_delay_s = OVERDUE_RETRY_DELAY_S
        self._last_job_ended_at = -math.inf
        self._backlog_stalls_at = -math.inf

    @property
    def is_impaired(self) -> bool:
        return self._is_overdue or bool(self.failure)

    @property
    def keeps_failing(self) -> bool:
        return bool(self.failure) and self._retry_delay_s > START_FAILURE_DELAY_S

    @property
    def has_lasting_impairment(self) -> bool:
        return self._is_overdue or self.keeps_failing

    @property
    def size(self) -> int:
        return len(self._ready) + len(self._starting)

    def describe_impairment(self) -> str:
        return self.failure or ReleaseReason.NO_READY_SLOT

    def count_ready_slots(self) -> float:
        return self._count_slots(len(self._ready))

    def count_free_ready_slots(self) -> float:
        return max(0, self.count_ready_slots() - len(self._in_executor) - len(self.queued))

    def expects_free_slot(self) -> bool:
        """Return whether a ready slot is free, or the ready processes are moving through a backlog."""
        if self.count_free_ready_slots():
            return True
        return bool(self._ready) and not self._step.has_reached(self._backlog_stalls_at)

    def _count_slots(self, processes: int) -> float:
        return math.inf if processes and self._is_shared else processes

    # Jobs

    def add(self, attempt: Attempt) -> None:
        attempt.pool = self.kind
        self.queued[attempt] = None
        self._dispatch()
        self._start_for_queued_jobs()

    def remove(self, attempt: Attempt) -> None:
        self.queued.pop(attempt, None)
        if attempt in self._in_executor:
            self._in_executor.remove(attempt)
            self._last_job_ended_at = self._step.now
        if attempt.has_started and not self.failure:  # Not at a start, because the process may then die idle.
            self._retry_delay_s = 0.0

    def list_jobs_without_process(self) -> list[Attempt]:
        """Return the queued attempts for which no process is starting."""
        expected_slots = self._count_slots(len(self._starting))
        return [attempt for position, attempt in enumerate(self.queued) if position >= expected_slots]

    def _dispatch(self) -> None:
        while self.queued and len(self._in_executor) < self.count_ready_slots():
            attempt = next(iter(self.queued))
            del self.queued[attempt]
            self._in_executor.add(attempt)
            self._step.emit(Prepare(attempt))
            if self._step.now < self._last_job_ended_at + BACKLOG_GAP_S:
                self._backlog_stalls_at = self._step.now + MAX_START_DELAY_S

    # Starts

    def advance(self, waiting: Set[Attempt], *, is_stopping: bool) -> None:
        """Pass queued jobs to ready processes, and make the starts that are due. `waiting` jobs lend their slots."""
        if not (self.queued or self._starting or self._starts_due or self.failure or self._is_overdue):
            return
        self._dispatch()
        self._check_for_overdue_start()
        if not is_stopping:
            self._start_without_jobs()
            self._retry_overdue_start(waiting)
        self._start_for_queued_jobs()

    def _start_for_queued_jobs(self) -> None:
        while self.queued and not self.is_impaired and self._is_too_small():
            self.start_process()

    def _is_too_small(self) -> bool:
        return len(self._in_executor) + len(self.queued) > self._count_slots(self.size)

    def _check_for_overdue_start(self) -> None:
        was_overdue = self._is_overdue
        self._is_overdue = self._step.has_reached(next(iter(self._starting.values()), math.inf))
        if self._is_overdue and not was_overdue:
            self._overdue_wait_began_at = self._step.now
            message = "a process for %s is taking over %g s to start, so only ready slots get jobs"
            self._step.log(WARNING, message, self.kind.value, MAX_START_DELAY_S)

    def _start_without_jobs(self) -> None:
        for _ in range(self._starts_due):
            self.start_process()
        self._starts_due = 0
        if self._step.has_reached(self._retry_at):
            self._retry_at = math.inf
            self.start_process()

    def _retry_overdue_start(self, waiting: Set[Attempt]) -> None:
        """Start a further process, up to one per slot. An overdue one counts, because it may use as much memory."""
        if not self._is_overdue or self.count_free_ready_slots():
            return
        lent_slots = 0 if self._is_shared else len(self._in_executor & waiting)
        if self.size >= self._full_size + lent_slots:
            return
        if self._step.has_reached(self._overdue_wait_began_at + self._overdue_retry_delay_s):
            self._overdue_wait_began_at = self._step.now
            self._overdue_retry_delay_s = min(2 * self._overdue_retry_delay_s, MAX_OVERDUE_RETRY_DELAY_S)
            self._step.request_tick(self._step.now + self._overdue_retry_delay_s)
            self.start_process()

    def start_process(self) -> None:
        self._last_number += 1
        process = ProcessId(self.kind, self._last_number)
        self.on_starting(process)
        self._step.emit(StartProcess(process))

    def on_starting(self, process: ProcessId) -> None:
        self._ready.discard(process)
        self._starting.pop(process, None)  # A repeated report moves it to the end.
        self._starting[process] = self._step.now + MAX_START_DELAY_S
        self._step.request_tick(self._starting[process])

    def on_ready(self, process: ProcessId) -> None:
        if self._starting.pop(process, None) is None:  # Another thread has already reported its failure.
            return
        self._ready.add(process)
        self._overdue_retry_delay_s = OVERDUE_RETRY_DELAY_S
        if not self._has_been_ready:  # The other initial processes are probably about to follow.
            self._has_been_ready = True
            self._overdue_wait_began_at = self._step.now
        if self.failure:
            self._step.log(INFO, "the worker can start %s again", self.kind.value)
        self.failure = ""
        self._retry_at = math.inf

    def on_failed(self, process: ProcessId, reason: str) -> None:
        if process not in self._starting and process not in self._ready:
            return
        self._starting.pop(process, None)
        self._ready.discard(process)
        self.failure = reason
        if self._retry_at == math.inf:  # Processes that fail together count once.
            self._retry_delay_s = max(START_FAILURE_DELAY_S, min(2 * self._retry_delay_s, MAX_START_FAILURE_DELAY_S))
            self._retry_at = self._step.now + self._retry_delay_s
            message = "the worker cannot start more %s, and tries again in %g s: %s"
            self._step.log(ERROR, message, self.kind.value, self._retry_delay_s, reason)

    def on_retired(self, process: ProcessId) -> None:
        """Replace a slot's own process at once, and a shared one only if a job was already on its way to it."""
        if process not in self._ready:
            return
        self._ready.remove(process)
        if self._is_shared:
            is_needed = any(not attempt.has_started for attempt in self._in_executor)
        else:
            is_needed = self.size < max(self._full_size, len(self._in_executor))
        if is_needed:
            self._starts_due += 1
