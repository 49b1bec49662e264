"""The part of the core that decides when job processes of one kind start, and which jobs they get.

A pool starts a process when it has more jobs than processes, up to one per slot. If a start fails, or is so slow that a
job must be released, the pool is *impaired*: the worker claims only for its ready processes (readiness.py), and tries
again after a delay that doubles each time. After a failure, it starts one process. After a slow start, it claims for
its empty slots, because only a claim reveals how many processes the backlog needs.
"""

import math
from collections.abc import Set
from typing import Final

from glassraft.worker.core.actions import ERROR, INFO, WARNING, Prepare, StartProcess, Step
from glassraft.worker.core.attempt import MAX_START_DELAY_S, Attempt, ReleaseReason
from glassraft.worker.core.pending_starts import MAX_SLOW_START_DELAY_S, PendingStarts
from glassraft.worker.core.settings import PoolSettings, ProcessId, WorkerSettings

START_FAILURE_DELAY_S: Final = 1.0
"""Seconds from a pool's first failure to its next start."""
MAX_START_FAILURE_DELAY_S: Final = 30.0
BACKLOG_GAP_S: Final = 1.0
"""A job that follows the end of another within this many seconds indicates a backlog."""


class ProcessPool:
    """The processes of one kind, and the attempts that use them or wait for them."""

    def __init__(self, settings: PoolSettings, worker: WorkerSettings, step: Step) -> None:
        self.kind = settings.kind
        self.tasks = settings.tasks
        self._step = step
        self._is_shared = settings.kind.is_shared
        self._full_size = 1 if self._is_shared else worker.slots
        self._can_abandon_starts = worker.can_kill
        self._lent_slots = 0
        self._starts_due = settings.initial_size
        self._last_number = 0
        self._starting = PendingStarts(self.kind, step)
        self._ready: set[ProcessId] = set()
        self._in_executor: set[Attempt] = set()
        self.queued: dict[Attempt, None] = {}
        """The attempts that have a slot and wait for a process, in order."""
        self.is_overdue = False
        """Whether a start has taken longer than a job may wait for it."""
        self.failure = ""
        """The reason for the last failure, or "" if a process has started since."""
        self._failure_delay_s = 0.0
        self._retry_at = math.inf
        self._last_job_ended_at = -math.inf
        self._backlog_stalls_at = -math.inf

    @property
    def is_impaired(self) -> bool:
        awaits_retry = self._retry_at < math.inf
        return bool(self.failure) or (self.is_overdue and (awaits_retry or not self._has_empty_slot()))

    @property
    def keeps_failing(self) -> bool:
        return bool(self.failure) and self._failure_delay_s > START_FAILURE_DELAY_S

    @property
    def has_lasting_impairment(self) -> bool:
        return self.is_overdue or self.keeps_failing

    @property
    def size(self) -> int:
        return len(self._ready) + len(self._starting)

    def is_surplus(self, process: ProcessId) -> bool:
        return process in self._starting.surplus

    def _has_empty_slot(self) -> bool:
        return self.size < self._full_size + self._lent_slots

    def describe_impairment(self) -> str:
        return self.failure or ReleaseReason.NO_READY_SLOT

    def describe_problem(self) -> str:
        """Return the problem that an operator should know about, or "" if there is none. A slow start is none."""
        if self.keeps_failing:
            return f"cannot start processes for {self.kind.value}: {self.failure}"
        if self._starting.has_hung_start:
            return f"has waited over {self._starting.hung_after_s:.0f} s for a process for {self.kind.value} to start"
        return ""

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
        if attempt in self.queued:
            del self.queued[attempt]
            self._delay_claims_for_slow_start()
        if attempt in self._in_executor:
            self._in_executor.remove(attempt)
            self._last_job_ended_at = self._step.now
        if attempt.has_started and not self.failure:  # Not at a start, because the process may then die idle.
            self._failure_delay_s = 0.0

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
        self._starting.kill_overdue_surplus()
        if not (self.queued or self._starting or self._starts_due or self.failure or self.is_overdue):
            return
        self._lent_slots = 0 if self._is_shared else len(self._in_executor & waiting)
        self._dispatch()
        if not is_stopping:
            self._start_without_jobs()
            if self._can_abandon_starts:
                self._starting.start_spare_if_due(self._emit_start)
        self._start_for_queued_jobs()
        self._check_for_overdue_start()

    def _start_for_queued_jobs(self) -> None:
        while self.queued and not self.failure and self._needs_process():
            self.start_process()

    def _needs_process(self) -> bool:
        if len(self._in_executor) + len(self.queued) > self._count_slots(self.size):
            return True
        return self._has_empty_slot() and self._starting.are_all_unusually_slow()

    def _check_for_overdue_start(self) -> None:
        was_overdue = self.is_overdue
        self.is_overdue = self._step.has_reached(self._starting.oldest_began_at + MAX_START_DELAY_S)
        if self.is_overdue and not was_overdue:
            message = "a process for %s is taking over %g s to start, so only ready slots get jobs"
            self._step.log(WARNING, message, self.kind.value, MAX_START_DELAY_S)

    def _start_without_jobs(self) -> None:
        for _ in range(self._starts_due):
            self.start_process()
        self._starts_due = 0
        if self._step.has_reached(self._retry_at):
            self._retry_at = math.inf
            if self.failure:
                self.start_process()

    def start_process(self) -> None:
        self.on_starting(self._emit_start())

    def _emit_start(self) -> ProcessId:
        self._last_number += 1
        process = ProcessId(self.kind, self._last_number)
        self._step.emit(StartProcess(process))
        return process

    def _delay_claims_for_slow_start(self) -> None:
        """Wait as long again as the oldest start has taken, because the next claim would only return the same job."""
        if self._starting and not self.failure:
            age_s = self._step.now - self._starting.oldest_began_at
            self._retry_at = self._step.now + min(age_s, MAX_SLOW_START_DELAY_S)

    # Reports from the executor

    def on_starting(self, process: ProcessId) -> None:
        self._ready.discard(process)
        self._starting.add(process)
        self._step.request_tick(self._step.now + MAX_START_DELAY_S)

    def on_ready(self, process: ProcessId) -> None:
        if self._starting.on_ready(process, has_empty_slot=self._has_empty_slot()):
            self._ready.add(process)
        if self.failure:
            self._step.log(INFO, "the worker can start %s again", self.kind.value)
        self.failure = ""
        self._retry_at = math.inf

    def on_failed(self, process: ProcessId, reason: str) -> None:
        if not self._starting.on_failed(process, reason) and process not in self._ready:
            return
        self._ready.discard(process)
        if not self.failure or self._retry_at == math.inf:  # Processes that fail together count once.
            doubled_s = min(2 * self._failure_delay_s, MAX_START_FAILURE_DELAY_S)
            self._failure_delay_s = max(START_FAILURE_DELAY_S, doubled_s)
            self._retry_at = self._step.now + self._failure_delay_s
            message = "the worker cannot start more %s, and tries again in %g s: %s"
            self._step.log(ERROR, message, self.kind.value, self._failure_delay_s, reason)
        self.failure = reason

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
