"""The queue's guarantees (docs/guarantees.md), checked after each applied entry and client response.

When the first node applies an entry, its response and the state of every job must match the reference model in
`queue_model`. Every other node must then produce the same response and the same digest.

The classes after `QueueChecks` check the guarantees about clocks and workers, which the model lacks.

These invariants are also checked:

- At the end, every node holds each submitted job exactly once, apart from purged and pruned jobs.
- A job whose completion was acknowledged stays succeeded.
- At the end, every node returns the reported result of each succeeded job that it holds.
- A lease keeps its remaining time across a power failure of all nodes.
- A worker gets only the jobs that the rules for unknown tasks allow. In a recovery phase, it gets a runnable job within
  1.5 s.
- Each due time of a schedule fires once and never early, and missed runs follow `catch_up`.
"""

import json
from collections.abc import Collection, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final

from glassraft.jobqueue import ids, states
from glassraft.jobqueue.machine.state_machine import EntryApplyResult
from glassraft.jobqueue.payload_checksums import read_result
from glassraft.jobqueue.states import RUNNING
from glassraft.raft.messages import Entry
from glassraft.simulation.checks.attempt_invariants import AttemptChecks
from glassraft.simulation.checks.raft_invariants import PropertyViolation
from glassraft.simulation.queue_model.attempts import LEASE_EXPIRED_EVENT
from glassraft.simulation.queue_model.job import Job
from glassraft.simulation.queue_model.model import JobSchedule, QueueModel, outcome_matches_model
from glassraft.simulation.settings import MAX_CLOCK_RATE, MIN_CLOCK_RATE, START_WALL_CLOCK_MS

if TYPE_CHECKING:
    from glassraft.simulation.world.node import Node

REFERENCE_MODEL_INVARIANT_NAME: Final = "The queue matches its specification"
"""The name under which a disagreement between the state machine and the reference model is reported."""

MAX_CATCH_UP_FIRINGS: Final = 100
MISFIRE_GRACE_MS: Final = 10_000
"""Milliseconds by which a periodic job with `catch_up="none"` may be late before it is skipped (docs/guarantees.md)."""

STARVATION_TIMEOUT_S: Final = 1.5
"""Maximum seconds that a ready job may wait while a capable worker is idle, in the absence of faults and limits."""


class QueueChecks:
    """A checker that compares applied entries and client responses with the queue's reference model."""

    def __init__(self) -> None:
        self.model = model = QueueModel()
        self.jobs: dict[int, Job] = {}
        """All jobs that have ever existed, including purged and pruned ones."""
        self.schedules = model.schedules
        self.coverage_counts = model.coverage_counts
        self.tasks_by_worker: dict[str, frozenset[str]] = {}
        """The tasks that each worker supports. Workers that support all tasks are not listed."""
        self._routing_checks = TaskRoutingChecks(model, self.tasks_by_worker)
        self._schedule_checks = ScheduleChecks(model)
        self._outage_checks = JobLeasesSurviveOutageChecks(model)
        self.attempt_checks = AttemptChecks(model)
        self.digests: dict[int, str] = {}
        self.responses: dict[int, dict[str, Any] | None] = {}
        self.jobs_by_claim_request: dict[tuple[str, int], list[Job]] = {}
        """The jobs that each worker request claimed, by the request's (session, sequence number)."""
        self._job_by_submission: dict[Any, int] = {}
        """The job ID for each submission, which is identified by its unique arguments."""
        self._states: dict[int, str] = {}
        """The most recent state that the state machine reported for each job."""
        self.unfinished_count = 0

    @property
    def is_all_work_finished(self) -> bool:
        """Whether all jobs are finished and no bulk operation is in progress."""
        return not self.unfinished_count and all(bulk.is_done for bulk in self.model.bulk_operations.values())

    # Applied entries

    def on_entry_applied(self, node: "Node", entry: Entry, outcome: EntryApplyResult) -> None:
        """Check that a log entry produces the same state hash and the same response on every node."""
        digest = node.machine.state_digest
        known = self.digests.get(entry.index)
        if known is None:
            self.digests[entry.index] = digest
            self.responses[entry.index] = outcome.response
            self.compare_with_model(node.world.time.now, entry, outcome)
            self.attempt_checks.on_entry_applied(node.machine, entry, outcome)
            return
        if known != digest:
            raise PropertyViolation(
                "All nodes hold the same queue", f"after entry {entry.index}, the state digest of n{node.id} differs"
            )
        if self.responses[entry.index] != outcome.response:
            raise PropertyViolation(
                "All nodes hold the same queue",
                f"n{node.id} returns {outcome.response} for entry {entry.index}, "
                f"but another node returned {self.responses[entry.index]}",
            )

    def on_snapshot_installed(self, node: "Node") -> None:
        """Check that an installed snapshot has the state hash that other nodes had at its index (§7)."""
        index = node.machine.applied_index
        if self.digests.get(index) != node.machine.state_digest:
            raise PropertyViolation(
                "All nodes hold the same queue", f"n{node.id} installs a snapshot that differs at {index}"
            )

    def compare_with_model(self, at_s: float, entry: Entry, outcome: EntryApplyResult) -> None:
        """Apply a new entry to the reference model and compare the result with the state machine's."""
        model = self.model
        if entry.kind != "command":
            model.apply(entry.index, entry.term, entry.kind, entry.command)
            return
        command: dict[str, Any] = json.loads(entry.command)
        op = command["op"]
        self._schedule_checks.check_due_times(entry.index, command)
        reported = outcome.response["jobs"] if op == "Take" and outcome.response is not None else ()
        taken = [job for text, _ in reported if (job := model.jobs.get(ids.parse_job_id(text))) is not None]
        expected = model.apply(entry.index, entry.term, entry.kind, entry.command, taken)
        for number, old_state, state in outcome.transitions:
            self._states[number] = state
            self.unfinished_count += (state in states.UNFINISHED_STATES) - (old_state in states.UNFINISHED_STATES)
            if state == states.READY:
                self._routing_checks.ready_at_s[number] = at_s
        self._states |= {
            number: states.STATE_OF_NONEXISTENT_JOB for _, numbers in outcome.removed for number in numbers
        }
        self.jobs.update(model.jobs)
        if self._states != (model_states := {number: job.state for number, job in self.jobs.items()}):
            number = min(set(self._states.items()) ^ set(model_states.items()))[0]
            text = f"leaves job {ids.format_job_id(number)} {self._states.get(number) or 'absent'}"
            raise PropertyViolation(
                REFERENCE_MODEL_INVARIANT_NAME,
                f"entry {entry.index} ({op}) {text}; it should be {self.jobs.get(number, 'absent')}",
            )
        if not outcome_matches_model(outcome, expected):
            response = outcome.rejection or outcome.response
            raise PropertyViolation(
                REFERENCE_MODEL_INVARIANT_NAME,
                f"entry {entry.index} ({op}) returns {response}; it should return {expected}",
            )
        if op == "Take" and (started := [job for job in taken if job.token == entry.index]):
            self.jobs_by_claim_request[command["s"], command["n"]] = started
            self._routing_checks.on_jobs_claimed(entry.index, command["a"]["worker"], started)
        elif op == "Submit" and outcome.response is not None:
            for item, text in zip(command["a"]["jobs"], outcome.response["jobs"], strict=True):
                self._check_single_job_per_submission(tuple(json.loads(item.get("args", "[]"))), ids.parse_job_id(text))
        self._outage_checks.on_entry_applied(entry.index, at_s)

    def _check_single_job_per_submission(self, submission: Any, number: int) -> None:
        first = self._job_by_submission.setdefault(submission or number, number)
        if first != number:
            raise PropertyViolation(
                "Exactly once",
                f"{submission} created two jobs, {ids.format_job_id(first)} and {ids.format_job_id(number)}",
            )

    # Responses to clients

    def on_submit_acknowledged(self, submission: Any, job: str) -> None:
        """Check that an acknowledged submission was applied and has the job ID that the client received."""
        if self._job_by_submission.get(submission) != ids.parse_job_id(job):
            raise PropertyViolation(
                "Acknowledged jobs exist", f"{submission} was acknowledged as job {job}, which does not exist"
            )

    def check_no_ready_job_was_overlooked(
        self, worker: str, queues: Sequence[str], at_s: float, healed_at_s: float
    ) -> None:
        """Check that no ready job was overlooked when a worker's request for jobs returns empty."""
        self._routing_checks.check_no_ready_job_was_overlooked(worker, queues, at_s, healed_at_s)

    def on_job_completion_acknowledged(self, job: str, token: int) -> None:
        """Check that a job whose completion was acknowledged has succeeded with that fencing token."""
        model_job = self.jobs[ids.parse_job_id(job)]
        if model_job.state not in (states.SUCCEEDED, states.STATE_OF_NONEXISTENT_JOB) or model_job.token != token:
            raise PropertyViolation(
                "Completions are final",
                f"job {job} was completed with token {token}, but is {model_job.state} with token {model_job.token}",
            )

    def on_total_outage(self, at_s: float, clock_skew_s: float) -> None:
        """Record the job leases when all nodes lose power, to check later that the outage did not shorten them."""
        self._outage_checks.on_total_outage(at_s, clock_skew_s)

    # The end of the run

    def has_no_due_schedules(self, now_ms: int) -> bool:
        return all(schedule.due_ms > now_ms for schedule in self.schedules.values())

    def check_final_state(self, node: "Node") -> None:
        """Check that a node's tables contain exactly the model's jobs and results, and that all jobs are finished."""
        rows = node.queue.connection.execute(
            "SELECT id, state, queue, args FROM jobs JOIN arguments ON job = id ORDER BY id"
        ).fetchall()
        stored = {number: (state, queue, args) for number, state, queue, args in rows}
        expected = {number: (job.state, job.queue, job.args) for number, job in self.model.jobs.items()}
        if stored != expected:
            number = min(set(stored.items()) ^ set(expected.items()))[0]
            raise PropertyViolation(
                "Acknowledged jobs exist",
                f"n{node.id} stores {stored.get(number)} for job {ids.format_job_id(number)}, "
                f"but the model has {expected.get(number)}",
            )
        unfinished = [
            ids.format_job_id(number) for number, row in stored.items() if row[0] not in states.FINISHED_STATES
        ]
        if unfinished:
            raise PropertyViolation(
                "Every job is finished", f"n{node.id} still has unfinished jobs: {', '.join(unfinished[:5])}"
            )
        counts = node.machine.job_counts_by_state()
        if sum(counts.values()) != len(rows):
            raise PropertyViolation(
                "Job counts are correct", f"n{node.id} counts {counts}, but stores {len(rows)} jobs"
            )
        self._check_results(node)

    def _check_results(self, node: "Node") -> None:
        for job in self.model.jobs.values():
            if job.state != states.SUCCEEDED:
                continue
            stored = read_result(node.queue.connection.execute, job.number)
            if stored != job.result:
                raise PropertyViolation(
                    "Results are stored",
                    f"n{node.id} returns {stored} for job {job.id_text}, but its worker reported {job.result}",
                )


class ScheduleChecks:
    """A check that the commands that create and fire periodic job schedules carry the correct due times.

    A schedule must never fire early, and must handle missed runs as its `catch_up` option says. The due times of
    interval schedules are recomputed here. The queue model checks the effects of a firing.
    """

    def __init__(self, model: QueueModel) -> None:
        self._model = model

    def check_due_times(self, index: int, command: Mapping[str, Any]) -> None:
        """Check the due times in a command that sets or fires a job schedule, before it is first applied."""
        now_ms, arguments = command["t"], command["a"]
        schedule = self._model.schedules.get(arguments.get("name", ""))
        if command["op"] == "SetSchedule":
            is_correct = arguments["due_ms"] == now_ms + arguments["every_ms"]
        elif (
            command["op"] == "FireSchedule"
            and schedule is not None
            and schedule.matches_version_and_due_time(arguments)
        ):
            times = (arguments["for_ms"], arguments["next_ms"])
            is_correct = schedule.due_ms <= now_ms and times == _expected_firing_times(schedule, now_ms)
            self._model.coverage_counts["schedules_caught_up"] += (
                schedule.due_ms + schedule.options["every_ms"] <= now_ms
            )
        else:
            return
        if not is_correct:
            raise PropertyViolation(
                "Schedules fire at their due times", f"entry {index} is {command}; the schedule is {schedule}"
            )


def _expected_firing_times(schedule: JobSchedule, now_ms: int) -> tuple[int | None, int]:
    """Return the due time that the schedule should fire for (None to skip) and its next due time."""
    due_ms, every_ms, catch_up = schedule.due_ms, schedule.options["every_ms"], schedule.options["catch_up"]
    latest_ms = due_ms + (now_ms - due_ms) // every_ms * every_ms
    if catch_up == "all":
        first_ms = max(due_ms, latest_ms - (MAX_CATCH_UP_FIRINGS - 1) * every_ms)
        return first_ms, first_ms + every_ms
    is_missed = catch_up == "none" and now_ms - latest_ms > MISFIRE_GRACE_MS
    return None if is_missed else latest_ms, latest_ms + every_ms


class TaskRoutingChecks:
    """Checks of job routing for the workers that have declared which tasks they support.

    A worker must receive only jobs that it can run, and must not be left idle while such a job is ready.
    """

    def __init__(self, model: QueueModel, tasks_by_worker: Mapping[str, frozenset[str]]) -> None:
        self._model = model
        self._tasks_by_worker = tasks_by_worker
        self.ready_at_s: dict[int, float] = {}
        """Simulated time at which each job last became ready."""

    def on_jobs_claimed(self, index: int, worker: str, claimed: Collection[Job]) -> None:
        """Check that the worker supports the task of every job that it has claimed."""
        tasks = self._tasks_by_worker.get(worker)
        unsupported = [job for job in claimed if tasks is not None and job.task not in tasks]
        if unsupported:
            raise PropertyViolation(
                "Workers claim only supported tasks",
                f"entry {index} assigns job {unsupported[0].id_text} to {worker}, which supports only {tasks}",
            )

    def check_no_ready_job_was_overlooked(
        self, worker: str, queues: Collection[str], at_s: float, healed_at_s: float
    ) -> None:
        """Check that a worker that got no jobs could run none that has long been ready. Limited queues are exempt."""
        tasks = self._tasks_by_worker.get(worker)
        if tasks is None:
            return
        cutoff_s = at_s - STARVATION_TIMEOUT_S
        unlimited_queues = set(queues) - self._model.limits.configured_queues
        waiting = [
            job for job in self._model.jobs.values() if job.state == states.READY and job.queue in unlimited_queues
        ]
        self._model.coverage_counts["left_to_others"] += any(job.task not in tasks for job in waiting)
        for job in waiting:
            if job.task in tasks and max(self.ready_at_s[job.number], healed_at_s) < cutoff_s:
                raise PropertyViolation(
                    "No job starves while a suitable worker is idle",
                    f"{worker} receives no job at {at_s:.3f} s, although job {job.id_text} is ready",
                )


class JobLeasesSurviveOutageChecks:
    """A check that job leases do not expire early because all nodes were down."""

    def __init__(self, model: QueueModel) -> None:
        self._model = model
        self._tracked_leases: dict[Job, tuple[int, int, float]] = {}
        """Per job: fencing token, lease expiry in ms, and earliest permitted expiry in simulated seconds."""

    def on_total_outage(self, at_s: float, clock_skew_s: float) -> None:
        """Record the minimum remaining time of each job lease when all nodes lose power, allowing for clock skew."""
        max_skew_s = clock_skew_s + (MAX_CLOCK_RATE - MIN_CLOCK_RATE) * at_s
        elapsed_ms = max(0.0, START_WALL_CLOCK_MS + (at_s + max_skew_s) * 1000 - self._model.now_ms)
        for job in self._model.jobs.values():
            remaining_ms = job.lease_until_ms - self._model.lease_clock_now_ms - elapsed_ms
            if job.state == RUNNING and remaining_ms > 0:
                self._tracked_leases[job] = (job.token, job.lease_until_ms, at_s + remaining_ms / 1000 / MAX_CLOCK_RATE)
                self._model.coverage_counts["leases_in_a_blackout"] += 1

    def on_entry_applied(self, index: int, at_s: float) -> None:
        """Check that a newly applied log entry has not prematurely expired a job lease held during an outage."""
        for job, (token, until_ms, until_s) in tuple(self._tracked_leases.items()):
            if job.state == RUNNING and (job.token, job.lease_until_ms) == (token, until_ms):
                continue
            del self._tracked_leases[job]
            has_expired = any(
                (event, event_token) == (LEASE_EXPIRED_EVENT, token) for event, event_token, _ in job.history
            )
            if has_expired and at_s < until_s:
                raise PropertyViolation(
                    "No lease is lost to an outage",
                    f"entry {index} expires the lease of job {job.id_text} at {at_s:.3f} s, before {until_s} s",
                )
