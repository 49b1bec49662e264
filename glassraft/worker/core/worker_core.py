"""`WorkerCore`, which moves attempts through their states, and the worker through the phases of its shutdown."""

import math
from collections.abc import Callable, Sequence
from enum import IntEnum, auto
from random import Random
from typing import Any, Final

from glassraft.attempts.attempt_outcome import AttemptOutcome
from glassraft.worker.core import claims, events
from glassraft.worker.core.actions import INFO, WARNING, Action, AnswerStart, Poll, SendSignal, Signal, Step
from glassraft.worker.core.attempt import AbortReason, Attempt, ReleaseReason, State, Trigger
from glassraft.worker.core.burst import Burst
from glassraft.worker.core.leases import Leases
from glassraft.worker.core.outbox import Outbox
from glassraft.worker.core.outcome_reports import build_outcome_report, build_unstarted_report
from glassraft.worker.core.problem_reports import ProblemReports
from glassraft.worker.core.readiness import Readiness
from glassraft.worker.core.settings import WorkerSettings
from glassraft.worker.core.slots import Slots
from glassraft.worker.core.suspect_jobs import SuspectJobs
from glassraft.worker.core.task_list import TaskList
from glassraft.worker.core.unknown_tasks import UnknownTasks

POLL_INTERVAL_S: Final = 0.1
"""Seconds between checks of the leases, timeouts and status of the jobs in the slots."""
FORCE_ABORT_DELAY_S: Final = 5.0
"""Seconds that an interrupted or cancelled task may take to finish before its process is killed."""
JOB_RELEASE_TIMEOUT_S: Final = 2.0
"""Seconds that a stopping worker spends trying to return its unfinished jobs to the queue."""


class Phase(IntEnum):
    """The phases of a worker, in order. Each phase of the shutdown ends early if it has nothing to wait for."""

    WORKING = auto()
    DRAINING = auto()
    """It claims no jobs, and the running ones have the grace period to finish."""
    ABORTING = auto()
    """It has aborted the remaining tasks, and waits for them to end."""
    RELEASING = auto()
    """It has abandoned the tasks that cannot be aborted, and waits for its last claim and its last reports."""
    STOPPED = auto()


class WorkerCore:
    """The state of a worker, and all of its decisions. It is not thread-safe."""

    def __init__(self, settings: WorkerSettings, random: Random) -> None:
        self.settings = settings
        self.phase = Phase.WORKING
        self._phase_ends_at = math.inf
        self._poll_at = -math.inf
        self._step = step = Step()
        self._readiness = Readiness(settings, step)
        self.slots = Slots(settings, step, self._readiness)
        self.outbox = Outbox(step)
        self.claims = claims.Claims(settings, step, self.slots, self.outbox)
        self.burst = Burst(step, self.claims, self.slots)
        self._leases = Leases(step)
        self._task_list = TaskList(settings, step, self._readiness)
        self._unknown_tasks = UnknownTasks(step, self.outbox, self._task_list)
        self._problem_reports = ProblemReports(step, self._readiness)
        self._suspects = SuspectJobs(random)
        pools = self._readiness.pools
        self._handlers: dict[type[events.Event], Callable[[Any], None]] = {
            events.Tick: lambda _: None,
            events.StopRequested: self._on_stop_requested,
            events.Claimed: self._on_claimed,
            events.ClaimFailed: self.claims.on_failure,
            events.Renewed: self._on_renewed,
            events.RenewalFailed: self._leases.on_failure,
            events.Reported: self.outbox.on_response,
            events.ReportFailed: self.outbox.on_failure,
            events.Advised: self._on_advised,
            events.ProblemSent: self._problem_reports.on_response,
            events.ProcessReady: lambda event: pools[event.process.pool].on_ready(event.process),
            events.ProcessRestarting: lambda event: pools[event.process.pool].on_starting(event.process),
            events.ProcessRetired: lambda event: pools[event.process.pool].on_retired(event.process),
            events.ProcessFailed: self._on_process_failed,
            events.Prepared: self._on_prepared,
            events.NotStarted: self._on_not_started,
            events.Polled: self._on_polled,
            events.SharedProcessKilled: lambda event: self._abort(event.attempt, AbortReason.SHARED_PROCESS_KILLED),
            events.Ended: self._on_ended,
        }

    @property
    def wake_at(self) -> float:
        """The time at which the core needs a `Tick`, unless another event comes first. It may be infinite."""
        return self._step.wake_at

    def step(self, event: events.Event, now: float) -> Sequence[Action]:
        """Handle an event at the monotonic time `now`, and return the actions to perform."""
        step, slots = self._step, self.slots
        step.begin(now)
        self._handlers[type(event)](event)
        if self.settings.is_burst and self.phase is Phase.WORKING and self.burst.is_over(event):
            self._on_stop_requested(events.StopRequested(immediately=True))
        if slots.buffer and step.has_reached(slots.buffer[0].start_by):
            slots.policy.record_late_job()
            self._withdraw_buffer(ReleaseReason.PREFETCH_EXPIRED)
        self._readiness.advance(slots.waiting, is_stopping=self.phase is not Phase.WORKING)
        if self.phase is not Phase.WORKING:
            self._continue_shutdown()
        elif not self.outbox.is_full:
            self._task_list.restore_if_due()
            slots.fill_from_buffer()
            self.claims.send_if_due()
            self._problem_reports.send_if_due()
        self.outbox.send_if_due(is_claim_imminent=self.claims.is_claim_imminent())
        if slots.occupied and step.has_reached(self._poll_at):
            self._poll_at = now + POLL_INTERVAL_S
            step.emit(Poll())
        return step.actions

    # From the claim to the start

    def _on_claimed(self, event: events.Claimed) -> None:
        for_slots = []
        rejection = self.claims.find_reason_to_reject(event)
        attempts = self.claims.on_response(event)
        if rejection is not None and any(attempt.is_prefetched for attempt in attempts):
            self.slots.policy.record_late_job()
        for attempt in attempts:
            if self.phase is not Phase.WORKING:
                self._withdraw(attempt, AbortReason.WORKER_STOPPING.value)
            elif attempt.job["task"] not in self.settings.tasks:
                attempt.apply(Trigger.WITHDRAW)
                self._release_unknown(
                    attempt, f"worker {self.settings.name} does not know task {attempt.job['task']!r}"
                )
            elif rejection is not None:
                self._withdraw(attempt, rejection)
            elif attempt.is_prefetched:
                self.slots.buffer.append(attempt)
            elif self._step.now >= attempt.start_by:
                self._withdraw_late(attempt)
            else:
                for_slots.append(attempt)
        delays = self._suspects.admit_or_postpone(for_slots, self.slots.waiting)
        for attempt in for_slots:
            if attempt in delays:
                self._postpone(attempt, delays[attempt])
            else:
                self._assign(attempt)
        for attempt in filter(self._readiness.waits_in_vain, for_slots):  # Their processes keep starting.
            self._withdraw(attempt, ReleaseReason.NO_READY_SLOT)
        if event.is_quiet:
            self._withdraw_buffer(ReleaseReason.WORKER_QUIET)
        elif any(attempt.has_unrecorded_declaration for attempt in self.slots.buffer):  # The next claim records it.
            self._withdraw_buffer(ReleaseReason.UNRECORDED_DECLARATION)

    def _assign(self, attempt: Attempt) -> None:
        """Give a job its slot, unless its pool has become impaired since the claim was sent."""
        pool = self._readiness.choose_pool(attempt)
        if pool is None or not self._readiness.lacks_slot_in(pool):
            self.slots.assign(attempt)
        elif self._readiness.claims_despite(pool):
            # If no other worker can run the job, it waits here, because the next claim would only return it.
            self.slots.assign(attempt)
            self._task_list.send(attempt.job["queue"], attempt.job["task"])
        else:
            self._withdraw(attempt, pool.describe_impairment())

    def _on_prepared(self, event: events.Prepared) -> None:
        if self._step.now >= event.attempt.start_by:
            self._withdraw_late(event.attempt)
        if not event.attempt.apply(Trigger.PREPARE):
            self._step.emit(AnswerStart(event.attempt, may_start=False))
        elif event.attempt.must_record_start:
            self._leases.send_if_due(self.slots.occupied)
        else:
            self._start(event.attempt)

    def _start(self, attempt: Attempt) -> None:
        if self._step.now >= attempt.start_by:
            self._withdraw_late(attempt)
        elif attempt.apply(Trigger.START):
            attempt.started_at = self._step.now
            signals = [Signal.CANCEL] if attempt.is_cancelled else []
            if self.phase is not Phase.WORKING:
                signals.append(Signal.WORKER_STOPPING)
            self._step.emit(AnswerStart(attempt, True, signals))

    # Jobs that do not start

    def _on_process_failed(self, event: events.ProcessFailed) -> None:
        if self.phase is Phase.STOPPED:  # The executor kills the processes that are still starting.
            return
        pool = self._readiness.pools[event.process.pool]
        pool.on_failed(event.process, event.reason)
        if pool.failure:
            for attempt in pool.list_jobs_without_process():
                self._withdraw(attempt, event.reason)

    def _on_advised(self, event: events.Advised) -> None:
        self._task_list.on_response(event)
        self._unknown_tasks.on_response(event)
        if not event.advice.get("others"):
            return
        for pool in filter(self._readiness.lacks_slot_in, self._readiness.pools.values()):
            for attempt in list(pool.queued):
                if (attempt.job["queue"], attempt.job["task"]) == (event.queue, event.task):
                    self._withdraw(attempt, pool.describe_impairment())

    def _on_not_started(self, event: events.NotStarted) -> None:
        if event.attempt.apply(Trigger.END):
            self._release_in_order(event.attempt, event.reason)
        else:
            self._withdraw(event.attempt, event.reason)

    def _withdraw(self, attempt: Attempt, reason: str) -> None:
        """Release a job unless it has started."""
        if attempt.state is State.READY:
            self._step.emit(AnswerStart(attempt, may_start=False))
        if attempt.apply(Trigger.WITHDRAW):
            self._release_in_order(attempt, reason)
        if self._readiness.find_awaited_pool(attempt):  # The executor never got the job, and sends no `Ended`.
            self.slots.free(attempt)

    def _withdraw_late(self, attempt: Attempt) -> None:
        """Release a job whose time to start has passed, and name what it was waiting for."""
        reason: str
        if self._step.now >= attempt.deadline:
            reason = ReleaseReason.DEADLINE
        elif attempt.is_prefetched:
            reason = ReleaseReason.PREFETCH_EXPIRED
        elif attempt.state is State.READY:
            reason = ReleaseReason.SLOW_RECORD
        elif pool := self._readiness.find_awaited_pool(attempt):
            reason = pool.failure or ReleaseReason.SLOW_PROCESS
        else:
            reason = ReleaseReason.SLOW_EXECUTOR
        self._withdraw(attempt, reason)

    def _withdraw_buffer(self, reason: str) -> None:
        buffered = list(self.slots.buffer)
        self.slots.buffer.clear()
        for attempt in buffered:
            self._withdraw(attempt, reason)

    def _release_in_order(self, attempt: Attempt, reason: str) -> None:
        """Undo a job's claim. No later job may overtake it, whether buffered, in flight or still in the queue."""
        log_message = "" if attempt.is_prefetched else f"was released: {reason}"
        self.outbox.add(build_unstarted_report(attempt, str(reason), log_message))
        self._withdraw_buffer(ReleaseReason.OUT_OF_ORDER)
        self.claims.preserve_order(attempt)

    def _postpone(self, attempt: Attempt, delay_s: float) -> None:
        attempt.apply(Trigger.WITHDRAW)
        cause = "it was lost with a process or a worker, and another such job is running"
        reason = f"postponed by {delay_s:.1f} s: {cause}"
        self.outbox.add(build_unstarted_report(attempt, reason, f"was {reason}", delay_s))

    def _release_unknown(self, attempt: Attempt, reason: str) -> None:
        self._unknown_tasks.add(attempt, reason)
        self.claims.wait_for_release(attempt)  # The leader then withholds such jobs.

    # Running jobs

    def _on_polled(self, event: events.Polled) -> None:
        self.slots.record_waiting(event.waiting)
        for attempt in list(self.slots.occupied):
            attempt.progress = event.progress.get(attempt) or attempt.progress
            self._enforce_time_limits(attempt)
        self._leases.send_if_due(self.slots.occupied)

    def _enforce_time_limits(self, attempt: Attempt) -> None:
        now = self._step.now
        if now >= attempt.start_by:
            attempt.start_by = math.inf
            self._withdraw_late(attempt)
            if attempt.is_prefetched:
                self._step.emit(SendSignal(attempt, Signal.DROP_IF_QUEUED))
        if now >= attempt.started_at + attempt.timeout_s:
            self._abort(attempt, AbortReason.TIMED_OUT)
        if now >= attempt.kill_at:
            attempt.kill_at = math.inf
            self._step.emit(SendSignal(attempt, Signal.KILL))
        if self._is_hung(attempt) and attempt not in self.slots.hung:
            self.slots.record_hung(attempt)

    def _is_hung(self, attempt: Attempt) -> bool:
        """Return whether a task that cannot be killed has outlived its timeout, whatever aborted it first."""
        has_ignored_abort = attempt.state is State.ABORTED and attempt.kill_at == math.inf
        is_overdue = self._step.now >= attempt.started_at + attempt.timeout_s + FORCE_ABORT_DELAY_S
        return has_ignored_abort and is_overdue and not self.settings.can_kill

    def _on_renewed(self, event: events.Renewed) -> None:
        self.claims.set_quiet(event.is_quiet)  # A worker whose slots are full sends no claims.
        for attempt, response in self._leases.on_response(event):
            if not response["ok"]:
                self._abort(attempt, AbortReason.LEASE_LOST)
                continue
            if "cancel_requested" in response and not attempt.is_cancelled:
                attempt.is_cancelled = True  # If the task ignores this, its lease expires soon.
                self._notify_task(attempt, Signal.CANCEL)
            attempt.is_start_recorded = True
            attempt.is_lease_in_doubt = False
            attempt.max_attempts_to_record = None
            attempt.options_to_record = None
            self._start(attempt)
        self._leases.send_if_due(self.slots.occupied)

    def _notify_task(self, attempt: Attempt, signal: Signal) -> None:
        """Signal a running task. One that starts later gets the signal from `_start`."""
        if attempt.state is State.RUNNING:
            self._step.emit(SendSignal(attempt, signal))

    def _abort(self, attempt: Attempt, reason: AbortReason) -> None:
        """End an attempt early. The first reason is the one that is reported.

        After a timeout, a task that can be killed may clean up. Any other reason also ends that clean-up.
        """
        self._withdraw(attempt, reason.value)
        may_clean_up = reason is AbortReason.TIMED_OUT and self.settings.can_kill
        if attempt.apply(Trigger.TIME_OUT if may_clean_up else Trigger.ABORT):
            attempt.abort_reason = attempt.abort_reason or reason
            attempt.kill_at = min(attempt.kill_at, self._step.now + FORCE_ABORT_DELAY_S)
            self._step.emit(SendSignal(attempt, Signal.TIME_OUT if may_clean_up else Signal.ABORT))

    def _on_ended(self, event: events.Ended) -> None:
        attempt = event.attempt
        self.slots.free(attempt)
        attempt.progress = event.progress or attempt.progress
        self._finish(attempt, event.done, event.loop_blocker)

    def _finish(self, attempt: Attempt, done: AttemptOutcome, loop_blocker: str = "") -> None:
        elapsed_s = self._step.now - attempt.started_at
        if not attempt.apply(Trigger.END):
            self._withdraw(attempt, done.error)
        elif done.is_too_late:
            self.slots.policy.record_late_job()
            self._release_in_order(attempt, done.error)
        elif done.is_unknown_task:
            self._release_unknown(attempt, done.error)
        elif attempt.abort_reason is AbortReason.LEASE_LOST and not done.ok:
            self._step.log_job(WARNING, attempt, "was aborted after %.2f s: %s", elapsed_s, attempt.abort_reason.value)
            attempt.apply(Trigger.CLOSE)
        else:
            if attempt.abort_reason is AbortReason.TIMED_OUT and not done.is_deliberate:
                done = done._replace(retry=self.settings.may_retry_after_timeout(attempt.job["task"], done))
            report = build_outcome_report(attempt, done, elapsed_s, loop_blocker)
            # A buffered job could crash the worker, and losing this outcome would then cost its job an attempt.
            is_at_risk = bool(self.slots.buffer) and attempt.is_start_recorded
            self.outbox.add(report, may_hold=self.settings.prefetch != 0 and not is_at_risk)

    # Shutdown

    def _on_stop_requested(self, event: events.StopRequested) -> None:
        if self.phase is Phase.WORKING:
            self._enter(Phase.DRAINING, self.settings.grace_s)
            self._withdraw_buffer(AbortReason.WORKER_STOPPING.value)
            for attempt in self.slots.occupied:
                self._notify_task(attempt, Signal.WORKER_STOPPING)
            if (running := self.count_running_jobs()) and not event.immediately:
                message = "running jobs (%d) have %g s to finish; a second signal releases them immediately"
                self._step.log(INFO, f"shutting down: {message}", running, self.settings.grace_s)
        if self.phase is Phase.DRAINING and event.immediately:
            self._phase_ends_at = self._step.now

    def _continue_shutdown(self) -> None:
        for pool in self._readiness.pools.values():
            if pool.failure:  # A stopping worker does not retry.
                for attempt in pool.list_jobs_without_process():
                    self._withdraw(attempt, AbortReason.WORKER_STOPPING.value)
        if self.phase is Phase.DRAINING and self._is_phase_over():
            self._enter(Phase.ABORTING, JOB_RELEASE_TIMEOUT_S / 2)
            self.outbox.backoff.hurry()
            self.claims.backoff.hurry()
            for attempt in list(self.slots.occupied):
                self._abort(attempt, AbortReason.WORKER_STOPPING)
        if self.phase is Phase.ABORTING and self._is_phase_over():
            self._enter(Phase.RELEASING, claims.CLAIM_LONG_POLL_S + JOB_RELEASE_TIMEOUT_S)
            for attempt in self.slots.occupied:
                self._finish(attempt, AttemptOutcome(False))
        # The last claim may still return jobs, even ones that were just released.
        awaits_claim = self.claims.in_flight is not None or self.claims.is_in_doubt
        if self.phase is Phase.RELEASING and self._is_phase_over(awaits_claim=awaits_claim):
            self._enter(Phase.STOPPED, math.inf)
        if self.phase is not Phase.STOPPED and self.claims.is_in_doubt:
            self.claims.send_if_due()  # Its last attempts would otherwise die without having run.

    def _enter(self, phase: Phase, max_duration_s: float) -> None:
        self.phase, self._phase_ends_at = phase, self._step.now + max_duration_s

    def _is_phase_over(self, *, awaits_claim: bool = False) -> bool:
        has_work = awaits_claim or self.outbox.unreported or self._unknown_tasks.pending or self.count_running_jobs()
        return not has_work or self._step.has_reached(self._phase_ends_at)

    def count_running_jobs(self) -> int:
        """Count the jobs in the slots, except those that have been released."""
        return sum(each.state not in (State.FINISHED, State.CLOSED) for each in self.slots.occupied)
