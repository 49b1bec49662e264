"""Simulated workers that also submit follow-up jobs and may ignore cancellations and timeouts.

They are used in runs that cover all queue operations. Each claims jobs from both queues, in its own order. A worker
that ignores a cancellation or a timeout keeps renewing its lease, so the state machine must end the attempt.
"""

from functools import partial
from random import Random
from typing import TYPE_CHECKING, Any, Final

from glassraft.jobqueue import ids
from glassraft.jobqueue.commands import commands
from glassraft.simulation.actors.random_job_options import JOB_RETENTION_MS, QUEUE_NAMES
from glassraft.simulation.actors.retrying_client_call import CallOutcome
from glassraft.simulation.actors.workers import Worker

if TYPE_CHECKING:
    from glassraft.simulation.random_world import RandomWorld

FOLLOW_UP_JOB_PROBABILITY: Final = 0.2

HANG_PAST_JOB_TIMEOUT_PROBABILITY: Final = 0.4

JOB_HANG_PROBABILITY: Final = 0.005
"""Probability that a job without a timeout hangs until it is cancelled."""

LONG_JOB_PROBABILITY: Final = 0.12
"""Probability that a job runs long enough for its worker to learn of a cancellation from a lease renewal."""

STOP_ON_CANCEL_PROBABILITY: Final = 0.6
STOP_OR_HANG_ON_CANCEL_PROBABILITY: Final = 0.85
"""Probability that a worker either stops or hangs when its job is cancelled. Otherwise it finishes the job."""


class WorkflowWorker(Worker):
    """A simulated worker that also submits follow-up jobs, reacts to cancellations and sometimes hangs."""

    def __init__(self, world: "RandomWorld", name: str, random: Random, *, prefetches: bool = False) -> None:
        self._follow_up_count = 0
        self._cancelled_attempts: set[tuple[str, int]] = set()
        self._unreported_attempts: set[tuple[str, int]] = set()
        """Attempts, as (job ID, token), that will not report a result because they hang or were stopped."""
        self._renewals_in_flight: set[tuple[str, int]] = set()
        """Job attempts whose lease renewal awaits a response. As in the real worker, the next renewal waits for it."""
        super().__init__(world, name, random, random.sample(QUEUE_NAMES, len(QUEUE_NAMES)), prefetches=prefetches)

    def _start_job(self, job: str, token: int) -> None:
        model_job = self._world.queue_checks.jobs[ids.parse_job_id(job)]
        hang_probability = JOB_HANG_PROBABILITY if model_job.timeout_ms is None else HANG_PAST_JOB_TIMEOUT_PROBABILITY
        if self._random.random() < hang_probability and not self._world.is_fault_free:
            self.held_jobs.add(job)
            self._hang_job(job, token)
        elif self._random.random() < LONG_JOB_PROBABILITY:
            self.held_jobs.add(job)
            duration_s = self._random.uniform(0.5, 2.5)
            self._schedule_lease_renewal(job, token, self._world.time.now + duration_s)
            self._world.call_later(duration_s, partial(self._report_result, job, token))
        else:
            super()._start_job(job, token)

    def _hang_job(self, job: str, token: int) -> None:
        self._unreported_attempts.add((job, token))
        self._schedule_lease_renewal(job, token, float("inf"))

    def _renew_lease(self, job: str, token: int, until: float) -> None:
        if (job, token) in self._renewals_in_flight:
            return self._schedule_lease_renewal(job, token, until)
        self._renewals_in_flight.add((job, token))
        super()._renew_lease(job, token, until)

    def _report_result(self, job: str, token: int) -> None:
        if (job, token) in self._unreported_attempts:
            return
        if self.is_dead or self._world.is_fault_free or self._random.random() >= FOLLOW_UP_JOB_PROBABILITY:
            return super()._report_result(job, token)
        self.held_jobs.discard(job)
        self._follow_up_count += 1
        items = [self._make_follow_up_job(position) for position in range(self._random.choice((1, 1, 2)))]
        if len(items) > 1 and self._random.random() < 0.5:
            items[1] |= {"after": [0], "on_dependency": self._random.choice(("cancel", "run"))}
        arguments = commands.check_complete_jobs_command([[job, token, self.name, items]])
        done = partial(self._record_follow_up_jobs, items, self._world.time.now)
        self._send_job_command("Complete", arguments, job, token, token, done)

    def _make_follow_up_job(self, position: int) -> dict[str, Any]:
        random = self._random
        item: dict[str, Any] = {
            "task": "work",
            "args": [self.name, self._follow_up_count, position],
            "queue": random.choice(QUEUE_NAMES),
            "max_attempts": random.choice((1, 3)),
            "backoff": {"base_ms": 50},
        }
        return item | ({"retention_ms": JOB_RETENTION_MS} if random.random() < 0.6 else {})

    def _record_follow_up_jobs(self, items: list[dict[str, Any]], called_at: float, outcome: CallOutcome) -> None:
        self._world.history.record_follow_up_jobs(self.name, called_at, items, outcome)

    def _on_job_command_done(
        self, op: str, job: str, token: int, argument: Any, called_at: float, outcome: CallOutcome
    ) -> None:
        super()._on_job_command_done(op, job, token, argument, called_at, outcome)
        if op != "Extend":
            return
        self._renewals_in_flight.discard((job, token))
        if outcome.value is None:
            return
        item = outcome.value["jobs"][0]
        if not item["ok"]:
            self.held_jobs.discard(job)
            self._unreported_attempts.discard((job, token))
        elif item.get("cancel_requested") and (job, token) not in self._cancelled_attempts:
            self._cancelled_attempts.add((job, token))
            self._on_cancel_requested(job, token)

    def _on_cancel_requested(self, job: str, token: int) -> None:
        roll = self._random.random()
        if self.is_dead or (job, token) in self._unreported_attempts or job not in self.held_jobs:
            return
        if roll < STOP_ON_CANCEL_PROBABILITY:
            self.held_jobs.discard(job)
            self._unreported_attempts.add((job, token))
            if roll < STOP_ON_CANCEL_PROBABILITY * 0.7:
                arguments = commands.check_fail_jobs_command([[job, token, "stopped", "", True]])
                self._send_job_command("Fail", arguments, job, token, (token, True))
            else:
                self._send_job_command(
                    "Release", commands.check_release_jobs_command([[job, token, 0]]), job, token, token
                )
        elif roll < STOP_OR_HANG_ON_CANCEL_PROBABILITY and not self._world.is_fault_free:
            self._hang_job(job, token)
