"""The check that, without faults, no slot stays free while a job is ready, postponed, or held by a broken worker.

These runs set no limits, so the only exemptions are processes that do not start, and the separation of suspect jobs.
The latter is written from "Suspect jobs" in docs/guarantees.md, and uses neither the core's code nor
the losses and waits that a claim reports.
"""

import math
from collections import Counter
from typing import TYPE_CHECKING, Final

from glassraft.jobqueue.states import READY, RUNNING, SCHEDULED
from glassraft.simulation.checks.raft_invariants import PropertyViolation
from glassraft.simulation.queue_model.job import Job
from glassraft.simulation.real_workers.driver import RealWorker
from glassraft.simulation.real_workers.executor import LOST, Execution

if TYPE_CHECKING:
    from glassraft.simulation.real_workers.world import RealWorkerWorld

MAX_IDLE_S: Final = 2.5
"""Seconds for which a slot may be free while a job waits. A long poll that a fault has lost delays a claim by 2 s."""
SAMPLE_INTERVAL_S: Final = 0.25
MAX_SEPARATION_MS: Final = 60_000
DEADLINE_MARGIN_MS: Final = 60_000
MAX_REPORT_DELAY_S: Final = 1.0


class ProgressCheck:
    """A periodic comparison of the executors' free slots with the reference model's jobs."""

    def __init__(self, world: "RealWorkerWorld") -> None:
        self._world = world
        self._model = world.queue_checks.model
        self._losses: Counter[Job] = Counter()
        self._separated_ms: Counter[Job] = Counter()
        self._postponements: dict[tuple[Job, int], float] = {}
        """The time until which each postponement is exempt, by job and fencing token."""
        self._claims_ended_at: dict[tuple[str, int], float] = {}
        self._idle_samples: Counter[object] = Counter()
        world.call_later(SAMPLE_INTERVAL_S, self._sample)

    def on_claim_ended(self, worker: RealWorker, job: Job, *, has_expired: bool) -> None:
        execution = worker.executor.executions.get((job.id_text, job.token), Execution())
        self._claims_ended_at[job.id_text, job.token] = self._world.time.now
        if has_expired or execution.outcome is LOST:
            self._losses[job] += 1
        elif job.state == SCHEDULED and not execution.has_begun:
            self._world.coverage.record_hit("jobs_postponed")
            self._claims_ended_at[job.id_text, job.token] = -math.inf  # It never had a slot.
            exempt_ms = self._allowed_separation_ms(worker, job)
            self._postponements[job, job.token] = self._world.time.now + exempt_ms / 1_000
            self._separated_ms[job] += job.ready_at_ms - self._model.now_ms

    def _allowed_separation_ms(self, worker: RealWorker, job: Job) -> float:
        claims = self._world.queue_checks.attempt_checks.claims
        since = -math.inf if worker.is_impaired else self._world.time.now - MAX_REPORT_DELAY_S
        ended_at = {key: each.ended_at for key, each in worker.executor.executions.items()}
        for key in worker.received - ended_at.keys():  # These waited for a process.
            ended_at[key] = self._claims_ended_at.get(key, math.inf)
        runs_suspect = any(claims[key].job.is_suspect and time > since for key, time in ended_at.items())
        if not (runs_suspect and job.is_suspect and (self._losses[job] >= 2 or job.is_on_last_attempt)):
            return 0.0
        until_deadline_ms = (job.deadline_ms or math.inf) - job.claimed_ms
        return min(MAX_SEPARATION_MS - self._separated_ms[job], until_deadline_ms - DEADLINE_MARGIN_MS)

    def _sample(self) -> None:
        self._world.call_later(SAMPLE_INTERVAL_S, self._sample)
        if self._world.is_fault_free:
            for worker in self._undisturbed_workers:
                self._check_slots(worker)

    @property
    def _undisturbed_workers(self) -> list[RealWorker]:
        return [worker for worker in self._world.live_workers if not (worker.is_impaired or worker.is_stopping)]

    def _check_slots(self, worker: RealWorker) -> None:
        executor, name = worker.executor, worker.settings.name
        for attempt, execution in executor.occupied.items():
            if execution.awaits_answer and self._has_lasted_too_long(attempt):
                raise PropertyViolation("Each start is answered once", f"job {attempt.job['id']} gets no answer")
        if executor.free_since == math.inf or self._are_slots_waiting_for_processes(worker):
            return
        for job in filter(self._is_waiting, self._model.jobs.values()):
            if worker.processes.may_leave_slots_free(job.task):
                continue
            # An undone claim keeps the attempt number, so short postponements add up.
            if self._has_lasted_too_long(name, executor.free_since, job, job.attempt):
                details = f"{name} has had a free slot for {MAX_IDLE_S:g} s, but job {job.id_text} is {job}"
                raise PropertyViolation("No slot stays free while a job waits", details)

    def _are_slots_waiting_for_processes(self, worker: RealWorker) -> bool:
        """Return whether the slots that are free in the executor have jobs that wait for a process."""
        running = {(job.id_text, job.token) for job in self._model.jobs.values() if job.state == RUNNING}
        waiting = (running & worker.received) - worker.executor.executions.keys()
        return (
            worker.processes.is_start_pending and len(waiting) + len(worker.executor.occupied) >= worker.settings.slots
        )

    def _is_waiting(self, job: Job) -> bool:
        if job.state == RUNNING:
            return any((job.id_text, job.token) in each.received_while_broken for each in self._undisturbed_workers)
        if job.state == SCHEDULED:
            return self._postponements.get((job, job.token), math.inf) <= self._world.time.now
        return job.state == READY

    def _has_lasted_too_long(self, *situation: object) -> bool:
        """Count one more sample of a situation since the last fault, and return whether it exceeds the limit."""
        key = self._world.fault_free_since, situation
        self._idle_samples[key] += 1
        return self._idle_samples[key] * SAMPLE_INTERVAL_S > MAX_IDLE_S
