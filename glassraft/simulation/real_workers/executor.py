"""A simulated executor, whose tasks may ignore signals or kill their processes.

It also records what really happened to each attempt, so that the checks need not trust the core's own state.
"""

import math
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Final

from glassraft.attempts.attempt_outcome import AttemptOutcome
from glassraft.simulation.checks.raft_invariants import PropertyViolation
from glassraft.simulation.real_workers.workload import Behaviour
from glassraft.worker.core import actions, events
from glassraft.worker.core.actions import Signal
from glassraft.worker.core.attempt import AbortReason, Attempt
from glassraft.worker.core.settings import ProcessId

if TYPE_CHECKING:
    from glassraft.simulation.real_workers.driver import RealWorker

SLOW_ACCEPTANCE_PROBABILITY: Final = 0.04
MAX_ACCEPTANCE_S: Final = 7.0
IDLE_DEATH_PROBABILITY: Final = 0.02
RECYCLE_PROBABILITY: Final = 0.05
PROCESS_POLL_INTERVAL_S: Final = 0.05
OBEYS_SIGNAL_PROBABILITY: Final = 0.5

RETURNED: Final = AttemptOutcome(True, "null")
FAILED: Final = AttemptOutcome(False, error="it went wrong")
SNOOZED: Final = AttemptOutcome(False, snooze_s=0.2, is_deliberate=True)
LOST: Final = FAILED._replace(is_lost=True)


@dataclass
class Execution:
    """The executor's record of an attempt."""

    process: ProcessId | None = None
    awaits_answer: bool = False
    has_begun: bool = False
    times_out_at: float = math.inf
    was_aborted: bool = False
    is_hung: bool = False
    """Whether the task has outlasted its timeout and cannot be killed, so that another job may take its slot."""
    outcome: AttemptOutcome | None = None
    ended_at: float = math.inf


class Executor:
    """The slots of one worker. Jobs run in threads, in a process each, or in one shared process."""

    def __init__(self, worker: "RealWorker") -> None:
        self._worker = worker
        self._world = worker.world
        self._random = worker.world.random_stream(f"executor of {worker.settings.name}")
        self._processes = worker.processes
        self.occupied: dict[Attempt, Execution] = {}
        self.executions: dict[tuple[str, int], Execution] = {}
        """The records of all attempts, by job ID and fencing token."""
        self.free_since = self._world.time.now
        """The time since which at least one slot has been free, or infinity if none is."""

    def prepare(self, attempt: Attempt) -> None:
        if self.free_since == math.inf:
            raise PropertyViolation("Concurrency is limited", f"job {attempt.job['id']} has no free slot")
        self.occupied[attempt] = self.executions[attempt.job["id"], attempt.job["token"]] = Execution()
        if sum(not each.is_hung for each in self.occupied.values()) == self._worker.settings.slots:
            self.free_since = math.inf
        is_slow = self._processes.draw_fault("jobs_accepted_slowly", SLOW_ACCEPTANCE_PROBABILITY)
        delay_s = self._random.uniform(0.0, MAX_ACCEPTANCE_S) if is_slow else 0.0
        self._worker.call_later(delay_s, partial(self._ask_to_start, attempt))

    def _ask_to_start(self, attempt: Attempt) -> None:
        execution = self.occupied[attempt]
        busy = [each.process for each in self.occupied.values()]
        usable = (each for each in self._processes.ready if each.pool.is_shared or each not in busy)
        execution.process = next((each for each in usable if each.pool is attempt.pool), None)
        if attempt.pool is not None and execution.process is None:  # Its process has just been lost.
            self._worker.call_later(PROCESS_POLL_INTERVAL_S, partial(self._ask_to_start, attempt))
        else:
            execution.awaits_answer = True
            self._worker.step(events.Prepared(attempt))

    def _has_lost_process(self, attempt: Attempt) -> bool:
        """Return whether a job's process has died before it received the job. An idle process sometimes does."""
        process = self.occupied[attempt].process
        if process is None:
            return False
        is_idle = process in self._processes.ready and not self._list_neighbours(attempt)
        if is_idle and self._processes.draw_fault("idle_processes_died", IDLE_DEATH_PROBABILITY):
            self._processes.fail(process)
        return process not in self._processes.ready

    def answer(self, answer: actions.AnswerStart) -> None:
        attempt, job = answer.attempt, answer.attempt.job
        execution = self.executions[job["id"], job["token"]]
        if not execution.awaits_answer:
            raise PropertyViolation("Each start is answered once", f"job {job['id']} gets an unexpected answer")
        execution.awaits_answer = False
        if not answer.may_start:
            self._end(attempt, FAILED)
        elif self._has_lost_process(attempt):
            self._worker.step(events.NotStarted(attempt, "its process died"))
            self._end(attempt, FAILED)
        else:
            execution.has_begun = True
            execution.times_out_at = self._world.time.now + (job["timeout_ms"] or math.inf) / 1_000
            self._world.queue_checks.attempt_checks.on_task_started(job["id"], job["token"])
            finish = partial(self._finish_task, attempt, job["kwargs"]["behaviour"])
            self._worker.call_later(job["kwargs"]["duration_ms"] / 1_000, finish)
            for signal in answer.signals:
                self.deliver(attempt, signal)

    def _finish_task(self, attempt: Attempt, behaviour: Behaviour) -> None:
        if attempt not in self.occupied:
            return
        match Behaviour.RETURN if self._world.is_fault_free else behaviour:
            case Behaviour.RETURN:
                self._sometimes_recycle(self.occupied[attempt].process)
                self._end(attempt, RETURNED)
            case Behaviour.RAISE:
                self._end(attempt, FAILED)
            case Behaviour.SNOOZE:
                self._end(attempt, SNOOZED)
            case Behaviour.KILL_PROCESS if self._worker.settings.can_kill:
                self._kill_process(attempt)
            case _:
                self._world.coverage.record_hit("poison_jobs_started")
                self._worker.crash()

    def _sometimes_recycle(self, process: ProcessId | None) -> None:
        if process is None or process not in self._processes.ready:
            return
        if self._processes.draw_fault("processes_recycled", RECYCLE_PROBABILITY):
            recycle = self._processes.retire if process.pool.is_shared else self._processes.restart
            recycle(process)

    def deliver(self, attempt: Attempt, signal: Signal) -> None:
        execution = self.occupied.get(attempt)
        if execution is None or not execution.has_begun or signal is Signal.DROP_IF_QUEUED:
            return
        execution.was_aborted |= signal is Signal.ABORT
        self._world.coverage.record_hit("tasks_timed_out", signal is Signal.TIME_OUT)
        has_timed_out = attempt.abort_reason is AbortReason.TIMED_OUT and self._world.time.now >= execution.times_out_at
        if signal is Signal.KILL and has_timed_out and not self._worker.settings.can_kill:
            execution.is_hung = True
            self.free_since = min(self.free_since, self._world.time.now)
        if signal is Signal.KILL and self._worker.settings.can_kill:
            for neighbour in self._list_neighbours(attempt):
                self._worker.step(events.SharedProcessKilled(neighbour))
            self._kill_process(attempt)
        elif self._random.random() < OBEYS_SIGNAL_PROBABILITY:
            outcome = SNOOZED if signal is Signal.WORKER_STOPPING else FAILED
            self._worker.call_later(self._random.uniform(0.0, 0.5), partial(self._end, attempt, outcome))

    def _list_neighbours(self, attempt: Attempt) -> list[Attempt]:
        running = [each for each, execution in self.occupied.items() if execution.has_begun]
        process = self.occupied[attempt].process
        return [each for each in running if self.occupied[each].process == process and each is not attempt]

    def _kill_process(self, attempt: Attempt) -> None:
        neighbours = self._list_neighbours(attempt)
        self._world.coverage.record_hit("attempts_interrupted", len(neighbours))
        process = self.occupied[attempt].process
        if process is not None and process in self._processes.ready:
            self._processes.retire(process)
        for each in (attempt, *neighbours):
            self._end(each, LOST if neighbours else FAILED)

    def _end(self, attempt: Attempt, outcome: AttemptOutcome) -> None:
        if execution := self.occupied.pop(attempt, None):
            execution.outcome, execution.ended_at = outcome, self._world.time.now
            if not execution.is_hung:
                self.free_since = min(self.free_since, execution.ended_at)
            self._worker.step(events.Ended(attempt, outcome))
