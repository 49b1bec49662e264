"""Simulated workers, which claim jobs, renew or lose their leases, report results and sometimes crash.

Like a real worker, each sends one Take request at a time in its own session. The seed decides whether an attempt
is completed, failed, released or held past its lease. Outside fault phases workers behave well, so that every job
can finish.

A worker that prefetches also asks for extra jobs. It starts each one soon or releases it, and never extends the lease
of a job in its buffer. It also follows the rules under "Attempts" in docs/guarantees.md, so its starts are counted. A
test compares `must_record_start` and `report_interruption` with the real worker, which ../real_workers/ simulates.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from random import Random
from typing import TYPE_CHECKING, Any

from glassraft.jobqueue import ids
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.commands.job_options import DEFAULT_QUEUE
from glassraft.jobqueue.commands.records import Failure, Outcome, Release, ReleaseKind
from glassraft.jobqueue.machine.dispatch.worker_task_matching import SupportedTasks
from glassraft.replica.loop_inputs import CommandApplied, CommandRequest, Completion, JobClaimRequest
from glassraft.simulation.actors.clients import Session
from glassraft.simulation.actors.retrying_client_call import CallOutcome, ClientCall
from glassraft.simulation.checks.attempt_invariants import PROCESS_LOST_REASON, SHUTDOWN_REASON, Claim
from glassraft.simulation.checks.declared_attempts import DECLARED_ATTEMPTS

if TYPE_CHECKING:
    from glassraft.simulation.random_world import RandomWorld
    from glassraft.simulation.world.node import Node

JOB_LEASE_CHOICES_MS = (1_000, 1_500, 3_000)
JOBS_PER_CLAIM_CHOICES = (1, 1, 2, 4)
LONG_POLL_TIMEOUT_S = 0.8
"""Seconds for which a worker's request for jobs waits for one to become ready before it returns empty."""

PREFETCH_CHOICES = (0, 1, 4, 8)
PREFETCH_BYTES_CHOICES = (30, 1_000, 1_000, 1_000)
BUFFER_ONLY_CLAIM_PROBABILITY = 0.25
"""Probability that a request for extra jobs asks for no others, as when all of a worker's slots are busy."""
MAX_BUFFER_WAIT_S = 0.1
"""Seconds after which a worker releases the prefetched jobs that it has not started."""
CRASH_WITH_BUFFER_PROBABILITY = 0.15
"""Probability that a worker crashes right after filling its buffer, which a randomly timed fault would rarely hit."""

IMMEDIATE_CLAIM_PROBABILITY = 0.3
"""Probability that a claim does not wait and records starts, although it has no completions to carry."""
POSTPONE_PROBABILITY = 0.05
SHUTDOWN_PROBABILITY = 0.03
POISON_JOB_PROBABILITY = 0.06
"""Probability that a job kills its worker or a shared process whenever it starts during a fault phase."""

MAX_LEASE_OVERRUN_S = 4.0
"""Maximum seconds for which a stalled worker runs past its job lease, and then reports with a possibly stale token."""

PRUNED_ID_RANGE_LIMIT_DOTTED_NAME = "jobqueue.machine.retention.prunable_job_id_ranges.MAX_ID_RANGE_LENGTH"
BULK_JOB_COMPLETION_PROBABILITY = 0.7
"""Probability that jobs claimed together are completed in one command, in runs that test storing IDs as ranges."""


def must_record_start(claim: Claim) -> bool:
    """Return whether the lease must be extended before the task is called."""
    return (claim.job.is_on_last_attempt or claim.job.is_suspect) and not claim.job.is_start_recorded


def report_interruption(claim: Claim, *, is_lost: bool) -> Outcome:
    """Return the outcome of a task that was lost or shut down."""
    job, token = ids.format_job_id(claim.job.id), claim.job.token
    reason = PROCESS_LOST_REASON if is_lost else SHUTDOWN_REASON
    if claim.max_attempts == 1 or (is_lost and claim.job.is_suspect):
        return Failure(job, token, reason)
    return Release(job, token, 0, reason, ReleaseKind.LOST if is_lost else ReleaseKind.ORDINARY)


class Worker:
    """A simulated worker process, which claims and runs jobs until `kill` is called or the run ends."""

    def __init__(
        self,
        world: "RandomWorld",
        name: str,
        random: Random,
        queues: Sequence[str] = (DEFAULT_QUEUE,),
        *,
        prefetches: bool = False,
    ) -> None:
        self._world = world
        self._known_nodes = world.make_client_node_list()
        self.name = name
        self._random = random
        self._session = Session(random)
        self.held_jobs: set[str] = set()
        self.is_dead = False
        self._queues = queues
        self._prefetches = prefetches
        self._buffer: set[tuple[str, int]] = set()
        """The prefetched jobs that have been neither started nor released, as (job ID, token)."""
        self._claims = world.queue_checks.attempt_checks.claims
        self._started_tokens: dict[str, int] = {}
        self._is_claiming = False
        self._completed: list[tuple[str, int]] = []
        """The attempts that have succeeded since the last claim returned. The next claim reports them."""
        self._lease_ms = random.choice(JOB_LEASE_CHOICES_MS)
        self._request_jobs()

    def kill(self) -> None:
        """Stop the worker abruptly. Its jobs stay leased until their leases expire."""
        self.is_dead = True
        if self._buffer:
            self._world.coverage.record_hit("workers_died_with_a_buffer")

    # Claiming jobs

    def _request_jobs(self) -> None:
        if self.is_dead or self._world.finished:
            return
        session = self._session
        count = self._random.choice(JOBS_PER_CLAIM_CHOICES)
        prefetch = prefetch_bytes = 0
        if self._prefetches:
            prefetch, prefetch_bytes = (
                self._random.choice(PREFETCH_CHOICES),
                self._random.choice(PREFETCH_BYTES_CHOICES),
            )
            count = 0 if prefetch and self._random.random() < BUFFER_ONLY_CLAIM_PROBABILITY else count
        completed, self._completed, self._is_claiming = self._completed, [], True
        start = self._prefetches and (bool(completed) or self._random.random() < IMMEDIATE_CLAIM_PROBABILITY)
        wait_s = LONG_POLL_TIMEOUT_S if count and not start else 0.0
        arguments = commands.check_claim_jobs_command(
            self.name,
            self._queues,
            count,
            self._lease_ms,
            prefetch,
            prefetch_bytes,
            start=start,
            max_attempts=DECLARED_ATTEMPTS,
        )
        number, command = session.make_numbered_request_factory("Take", arguments)
        called_at, reported = self._world.time.now, Completion()
        report = CommandRequest("Complete", self._encode_completions(completed), reported) if completed else None

        def make_input(node: "Node", completion: Any) -> JobClaimRequest:
            take, until = command(node, completion), node.clock.monotonic() + wait_s
            return JobClaimRequest(
                take, tuple(self._queues), count, until, known_tasks=self._supported_tasks, report=report
            )

        def on_done(outcome: CallOutcome) -> None:
            self._is_claiming = False
            response = reported.result.outcome.response if isinstance(reported.result, CommandApplied) else None
            self._world.coverage.record_hit("completions_carried_by_a_claim", response is not None)
            completion = CallOutcome(response, in_doubt=response is None, was_retried=outcome.was_retried)
            self._on_command_for_jobs_done("Complete", completed, called_at, completion)
            self._on_job_request_done(session, number, wait_s, called_at, outcome)

        ClientCall(self._world, self._known_nodes, make_input, on_done, wait_s=LONG_POLL_TIMEOUT_S)

    def _supported_tasks(self) -> SupportedTasks | None:
        """Return the tasks that this worker has declared to the leader, or None if it supports every task."""
        tasks = self._world.queue_checks.tasks_by_worker.get(self.name)
        return None if tasks is None else SupportedTasks(tasks, lambda queue: None)

    def _on_job_request_done(
        self, session: Session, number: int, wait_s: float, called_at: float, outcome: CallOutcome
    ) -> None:
        session.finish_command(number, was_answered=outcome.value is not None)
        if session.is_unusable or outcome.rejection is not None:
            self._session = Session(self._random)
        self._world.history.record_job_claim(self.name, called_at, (session.id, number), self._lease_ms, outcome)
        jobs = outcome.value["jobs"] if outcome.value else []
        if self.is_dead:
            for job, token in jobs if wait_s else ():
                self._claims[job, token].is_abandoned = True
                self._world.coverage.record_hit("claimed_by_a_dead_worker")
            return
        if wait_s and outcome.value is None and outcome.rejection is None and not outcome.in_doubt:
            world = self._world
            fault_free_since = world.fault_free_since if world.is_fault_free else float("inf")
            world.queue_checks.check_no_ready_job_was_overlooked(
                self.name, self._queues, world.time.now, fault_free_since
            )
        if outcome.value and (extra_count := outcome.value.get("prefetched")):
            self._add_to_buffer([(job, token) for job, token in jobs[-extra_count:]])
            jobs = jobs[:-extra_count]
        if (
            len(jobs) > 1
            and PRUNED_ID_RANGE_LIMIT_DOTTED_NAME in self._world.settings.bounds
            and self._random.random() < BULK_JOB_COMPLETION_PROBABILITY
        ):
            self._world.call_later(self._random.uniform(0.0, 0.3), partial(self._complete_jobs_together, jobs))
        else:
            for job, token in jobs:
                self._start_claimed_job(job, token)
        self._world.call_later(self._random.uniform(0.0, 0.15), self._request_jobs)

    # Prefetched jobs

    def _add_to_buffer(self, jobs: Sequence[tuple[str, int]]) -> None:
        self._buffer.update(jobs)
        for job, token in jobs:
            wait_s = self._random.uniform(0.0, 1.5 * MAX_BUFFER_WAIT_S)
            self._world.call_later(wait_s, partial(self._start_buffered_job, job, token))
        self._world.call_later(MAX_BUFFER_WAIT_S, partial(self._release_buffered_jobs, jobs))
        if self._random.random() < CRASH_WITH_BUFFER_PROBABILITY and not self._world.is_fault_free:
            self._world.call_later(0.0, self._crash)

    def _crash(self) -> None:
        if not self.is_dead:
            self._world.replace_worker(self._world.workers.index(self))

    def _start_buffered_job(self, job: str, token: int) -> None:
        if not self.is_dead and (job, token) in self._buffer:
            self._buffer.remove((job, token))
            self._begin_attempt(job, token)

    def _release_buffered_jobs(self, jobs: Sequence[tuple[str, int]]) -> None:
        unstarted = [each for each in jobs if each in self._buffer]
        if unstarted and not self.is_dead:
            self._buffer.difference_update(unstarted)
            self._undo_claims(unstarted)

    def _undo_claims(self, jobs: Sequence[tuple[str, int]], delay_ms: int = 0) -> None:
        items = [
            Release(job, token, delay_ms, "not started", ReleaseKind.NEVER_STARTED).to_wire() for job, token in jobs
        ]
        self._send_command_for_jobs("Release", commands.check_release_jobs_command(items), jobs)

    # Running jobs

    def _start_claimed_job(self, job: str, token: int) -> None:
        if not self._prefetches:
            return self._start_job(job, token)
        if self._random.random() < POSTPONE_PROBABILITY and not self._world.is_fault_free:
            return self._undo_claims([(job, token)], self._random.choice((0, 250)))
        if not must_record_start(self._claims[job, token]):
            return self._begin_attempt(job, token)

        def start_if_extended(outcome: CallOutcome) -> None:
            if not self.is_dead and outcome.value is not None and outcome.value["jobs"][0]["ok"]:
                self._begin_attempt(job, token)

        arguments = commands.check_extend_leases_command(self.name, [[job, token]], self._lease_ms)
        return self._send_job_command("Extend", arguments, job, token, token, start_if_extended)

    def _begin_attempt(self, job: str, token: int) -> None:
        world = self._world
        world.queue_checks.attempt_checks.on_task_started(job, token)
        self._started_tokens[job] = token
        self._start_job(job, token)
        if world.is_fault_free:
            return
        if Random(job).random() < POISON_JOB_PROBABILITY:
            world.coverage.record_hit("poison_jobs_started")
            world.call_later(0.0, self._random.choice((self._crash, partial(self._interrupt_jobs, is_lost=True))))
        elif self._random.random() < SHUTDOWN_PROBABILITY:
            world.call_later(0.0, partial(self._interrupt_jobs, is_lost=False))

    def _interrupt_jobs(self, *, is_lost: bool) -> None:
        """Report all running jobs as lost with their shared process or as interrupted by a shutdown, and exit."""
        for job in () if self.is_dead else sorted(self.held_jobs):
            self._world.coverage.record_hit("attempts_interrupted")
            token = self._started_tokens[job]
            outcome = report_interruption(self._claims[job, token], is_lost=is_lost)
            encode = commands.check_fail_jobs_command if outcome.op == "Fail" else commands.check_release_jobs_command
            argument = (token, True) if outcome.op == "Fail" else token
            self._send_job_command(outcome.op, encode([outcome.to_wire()]), job, token, argument)
        self.held_jobs.clear()
        self._release_buffered_jobs(sorted(self._buffer))
        self._crash()

    def _complete_jobs_together(self, jobs: Sequence[tuple[str, int]]) -> None:
        if not self.is_dead:
            self._send_command_for_jobs("Complete", self._encode_completions(jobs), jobs)

    def _encode_completions(self, jobs: Sequence[tuple[str, int]]) -> str:
        run_ms = [self._random.randrange(300) for _ in jobs]
        return commands.check_complete_jobs_command([[job, token, self.name] for job, token in jobs], run_ms=run_ms)

    def _send_command_for_jobs(self, op: str, arguments: str, jobs: Sequence[tuple[str, int]]) -> None:
        """Complete or release several jobs with one command, and record the result of each separately."""
        on_done = partial(self._on_command_for_jobs_done, op, jobs, self._world.time.now)
        ClientCall(
            self._world, self._known_nodes, lambda _, completion: CommandRequest(op, arguments, completion), on_done
        )

    def _on_command_for_jobs_done(
        self, op: str, jobs: Sequence[tuple[str, int]], called_at: float, outcome: CallOutcome
    ) -> None:
        for position, (job, token) in enumerate(jobs):
            own = outcome.value and {"jobs": [outcome.value["jobs"][position]]}
            self._on_job_command_done(op, job, token, token, called_at, replace(outcome, value=own))

    def _start_job(self, job: str, token: int) -> None:
        self.held_jobs.add(job)
        lease_s = self._lease_ms / 1000
        roll = self._random.random()
        is_fault_free = self._world.is_fault_free
        if roll < 0.05 and not is_fault_free:
            return  # The job is never reported, so its lease expires.
        if roll < 0.15 and not is_fault_free:
            duration_s = lease_s + self._random.uniform(0.0, MAX_LEASE_OVERRUN_S)
        elif roll < 0.35:
            duration_s = self._random.uniform(0.3, 2.0)
        else:
            duration_s = self._random.uniform(0.0, 0.3)
        if roll >= 0.15 and duration_s > lease_s / 4:
            self._schedule_lease_renewal(job, token, self._world.time.now + duration_s)
        self._world.call_later(duration_s, partial(self._report_result, job, token))

    def _schedule_lease_renewal(self, job: str, token: int, until: float) -> None:
        """Schedule a lease renewal after a third of the lease duration. Renewals repeat until time `until`."""
        self._world.call_later(self._lease_ms / 3000, partial(self._renew_lease, job, token, until))

    def _renew_lease(self, job: str, token: int, until: float) -> None:
        if self.is_dead or job not in self.held_jobs or self._world.time.now >= until:
            return
        arguments = commands.check_extend_leases_command(self.name, [[job, token]], self._lease_ms)
        self._send_job_command("Extend", arguments, job, token, token)
        self._schedule_lease_renewal(job, token, until)

    def _report_result(self, job: str, token: int) -> None:
        if self.is_dead:
            return
        self.held_jobs.discard(job)
        roll = self._random.random()
        if roll < 0.75 or self._world.is_fault_free:
            if self._prefetches and not self._is_claiming:
                self._completed.append((job, token))
            else:
                self._complete_jobs_together([(job, token)])
        elif roll < 0.9:
            retry = roll < 0.88
            arguments = commands.check_fail_jobs_command([[job, token, "it went wrong", "", retry]])
            self._send_job_command("Fail", arguments, job, token, (token, retry))
        else:
            delay_ms = self._random.choice((0, 200))
            self._send_job_command(
                "Release", commands.check_release_jobs_command([[job, token, delay_ms]]), job, token, token
            )

    def _send_job_command(
        self,
        op: str,
        arguments: str,
        job: str,
        token: int,
        argument: Any,
        done: Callable[[CallOutcome], None] | None = None,
    ) -> None:
        """Send a command about a claimed job. No client session is needed: the fencing token makes it idempotent."""

        def make_input(node: "Node", completion: Any) -> CommandRequest:
            return CommandRequest(op, arguments, completion)

        called_at = self._world.time.now

        def on_done(outcome: CallOutcome) -> None:
            self._on_job_command_done(op, job, token, argument, called_at, outcome)
            if done is not None:
                done(outcome)

        ClientCall(self._world, self._known_nodes, make_input, on_done)

    def _on_job_command_done(
        self, op: str, job: str, token: int, argument: Any, called_at: float, outcome: CallOutcome
    ) -> None:
        world = self._world
        world.history.record_worker_request(self.name, called_at, op, job, argument, outcome)
        if outcome.value is None:
            return
        item = outcome.value["jobs"][0]
        if not item["ok"]:
            world.coverage.record_hit("stale_tokens_refused")
        elif op == "Complete":
            world.queue_checks.on_job_completion_acknowledged(job, token)
