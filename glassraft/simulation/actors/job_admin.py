"""A simulated administrator that cancels, retries, updates and purges jobs, and pauses and limits queues.

It makes one call at a time, in a session like that of the command line. It mostly picks recent jobs in a state
that the operation applies to. At the end of a run it lifts the limits, so that all jobs can finish.
"""

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from random import Random
from typing import TYPE_CHECKING, Any, Final

from glassraft.jobqueue import states
from glassraft.jobqueue.commands import commands
from glassraft.simulation.actors.clients import Session
from glassraft.simulation.actors.random_job_options import BULK_OPERATION_TAG, QUEUE_NAMES, TENANT_NAMES
from glassraft.simulation.actors.retrying_client_call import CallOutcome, ClientCall

if TYPE_CHECKING:
    from glassraft.simulation.queue_model.job import Job
    from glassraft.simulation.random_world import RandomWorld

MEAN_CALL_INTERVAL_S: Final = 0.35

RECENT_JOBS_TO_CHOOSE_FROM: Final = 25
"""Number of most recent jobs among which the simulated administrator picks jobs to cancel, retry or change."""

PICK_JOB_IN_VALID_STATE_PROBABILITY: Final = 0.85
"""Probability that the administrator picks only jobs whose state allows the operation, such as dead ones to retry."""

BULK_OPERATION_VALIDATORS: Final[Mapping[str, Callable[[Any], str]]] = {
    "Cancel": commands.check_cancel_jobs_command,
    "Retry": commands.check_retry_jobs_command,
    "Purge": commands.check_purge_jobs_command,
}

CANCEL_RUNNING_JOB_PROBABILITY: Final = 0.6
"""Probability that a Cancel targets only running jobs, which are few and would otherwise rarely be chosen."""

ELIGIBLE_JOB_STATES_BY_OPERATION: Final[Mapping[str, Sequence[str]]] = {
    "Cancel": (states.RUNNING, states.READY, states.SCHEDULED, states.WAITING),
    "Retry": (states.DEAD, states.CANCELLED),
    "Update": (states.READY, states.SCHEDULED, states.WAITING),
    "Purge": states.FINISHED_STATES,
}

QUEUE_LIMIT_CHOICES: Final[Sequence[dict[str, Any]]] = (
    {"paused": True},
    {"paused": False},
    {"paused": False, "max_running": 1},
    {"max_running": 2},
    {"max_running": None},
    {"rate": [2, 1_000]},
    {"rate": [1, 400]},
    {"rate": None, "paused": False},
)
TENANT_LIMIT_CHOICES: Final[Sequence[dict[str, Any]]] = (
    {"fair": True},
    {"fair": True, "partition_rate": None},
    {"fair": True, "partition_max_running": 2, "max_running": None, "paused": False},
    {"fair": False},
    {"partition_max_running": 1},
    {"partition_max_running": None},
    {"partition_rate": [1, 400]},
    {"partition_rate": None},
    {"partitions": {"ada": {"max_running": 1}}},
    {"partitions": {"ada": {"rate": [2, 1_000]}, "bob": {"max_running": None}}},
    {"partitions": {"ada": None, "bob": None}},
)
END_OF_RUN_QUEUE_SETTINGS: Final[dict[str, Any]] = {
    "paused": False,
    "max_running": 8,
    "rate": None,
    "partition_max_running": None,
    "partition_rate": None,
    "partitions": dict.fromkeys(TENANT_NAMES),
}


class JobAdmin:
    def __init__(self, world: "RandomWorld", random: Random) -> None:
        self._world = world
        self._known_nodes = world.make_client_node_list()
        self._random = random
        self._session = _new_client_session(random)
        self._queues_to_reset = list(QUEUE_NAMES)
        self.stopped = False
        self._schedule_next_call()

    @property
    def is_done(self) -> bool:
        """Whether the administrator has stopped, has lifted the limits of all queues and has no call in progress."""
        return self.stopped and not self._queues_to_reset and not self._session.has_pending_commands

    def _schedule_next_call(self) -> None:
        delay_s = 0.2 if self.stopped else self._random.expovariate(1 / MEAN_CALL_INTERVAL_S)
        self._world.call_later(delay_s, self._send_random_admin_command)

    def _send_random_admin_command(self) -> None:
        if self.stopped:
            return self._unblock_remaining_jobs()
        roll = self._random.random()
        if roll < 0.28:
            limits = QUEUE_LIMIT_CHOICES if roll < 0.16 else TENANT_LIMIT_CHOICES
            return self._send_queue_settings(self._random.choice(QUEUE_NAMES), self._random.choice(limits))
        if roll > 0.92:
            return self._send_bulk_operation()
        op = "Cancel" if roll < 0.54 else "Retry" if roll < 0.73 else "Update" if roll < 0.85 else "Purge"
        jobs = self._choose_jobs(op)
        if jobs:
            self._send_command_for_chosen_jobs(op, jobs)
        else:
            self._schedule_next_call()

    def _unblock_remaining_jobs(self) -> None:
        """Help the last jobs finish at the end of a run: lift one queue's limits, or cancel jobs that hang."""
        world = self._world
        running = [job for job in world.queue_checks.jobs.values() if job.state == states.RUNNING]
        hung = [job.id_text for job in running if job.extended and not (job.cancel_requested or job.timeout_ms)]
        if world.finished:
            return
        if world.late_request_count:  # A late request may still pause or limit a queue.
            self._schedule_next_call()
        elif self._queues_to_reset:
            self._send_queue_settings(self._queues_to_reset[0], END_OF_RUN_QUEUE_SETTINGS)
        elif hung:
            self._send_command_for_chosen_jobs("Cancel", hung)
        else:
            self._schedule_next_call()

    def _choose_jobs(self, op: str) -> list[str]:
        """Return the IDs of up to three recent jobs on which to perform the administrative operation `op`."""
        candidates = [job for job in self._world.queue_checks.jobs.values() if not job.is_removed][
            -RECENT_JOBS_TO_CHOOSE_FROM:
        ]
        if self._random.random() < PICK_JOB_IN_VALID_STATE_PROBABILITY:
            eligible_states = (
                ELIGIBLE_JOB_STATES_BY_OPERATION[op][:1]
                if op == "Cancel" and self._random.random() < CANCEL_RUNNING_JOB_PROBABILITY
                else ELIGIBLE_JOB_STATES_BY_OPERATION[op]
            )
            candidates = [job for job in candidates if job.state in eligible_states]
        if op == "Retry":
            candidates = self._list_causes_of_cancellations() or candidates
        count = min(len(candidates), self._random.choice((1, 1, 1, 2, 3)))
        return [job.id_text for job in self._random.sample(candidates, count)]

    def _list_causes_of_cancellations(self) -> "list[Job]":
        """Return the failed jobs that have cancelled a recent job with a deadline. Chance rarely picks them."""
        jobs = self._world.queue_checks.jobs
        recent = list(jobs.values())[-RECENT_JOBS_TO_CHOOSE_FROM:]
        numbers = {number for job in recent if job.is_restorable and job.deadline_ms for number in job.dependencies}
        return [
            jobs[each] for each in sorted(numbers & jobs.keys()) if jobs[each].state in (states.DEAD, states.CANCELLED)
        ]

    def _send_command_for_chosen_jobs(self, op: str, jobs: list[str]) -> None:
        argument: Any = None
        if op == "Retry":
            argument = self._random.choice((None, None, 1, 3))
            arguments = commands.check_retry_jobs_command(jobs, argument, self._random.random() < 0.75)
        elif op == "Update":
            arguments = commands.check_update_jobs_command([{"job": job, **self._draw_job_update()} for job in jobs])
        else:
            arguments = BULK_OPERATION_VALIDATORS[op](jobs)
        self._send_command(
            op, arguments, partial(self._on_command_for_chosen_jobs_done, op, jobs, argument, self._world.time.now)
        )

    def _send_bulk_operation(self) -> None:
        """Cancel, retry or purge all jobs with a fixed tag, sometimes only those in one queue or state."""
        random = self._random
        tagged = {job.state for job in self._world.queue_checks.jobs.values() if job.tags}
        ops = [op for op in BULK_OPERATION_VALIDATORS if not tagged.isdisjoint(ELIGIBLE_JOB_STATES_BY_OPERATION[op])]
        if not ops:
            return self._schedule_next_call()
        op = random.choice(ops)
        if any(job.tags and job.is_restorable and not job.is_removed for job in self._world.queue_checks.jobs.values()):
            op = random.choice((op, "Retry"))  # The filter selects that job, but perhaps not its failed dependency.
        job_filter: dict[str, Any] = {"tag": BULK_OPERATION_TAG}
        if random.random() < 0.2:
            job_filter["queue"] = random.choice(QUEUE_NAMES)
        if random.random() < 0.2:
            job_filter["state"] = random.choice(ELIGIBLE_JOB_STATES_BY_OPERATION[op])
        self._send_command(op, BULK_OPERATION_VALIDATORS[op](job_filter), lambda outcome: None)

    def _draw_job_update(self) -> dict[str, Any]:
        random = self._random
        changes: list[dict[str, Any]] = [
            {"priority": random.randrange(-3, 4)},
            {"delay_ms": random.choice((0, 0, 600))},
            {"queue": random.choice(QUEUE_NAMES)},
        ]
        return random.choice(changes)

    def _on_command_for_chosen_jobs_done(
        self, op: str, jobs: list[str], argument: Any, called_at: float, outcome: CallOutcome
    ) -> None:
        self._world.history.record_admin_request("steward", called_at, op, jobs, argument, outcome)

    # Queues

    def _send_queue_settings(self, queue: str, settings: dict[str, Any]) -> None:
        is_last = self.stopped
        self._send_command(
            "SetQueue",
            commands.check_queue_settings_command(queue, settings),
            partial(self._on_queue_settings_done, queue, is_last),
        )

    def _on_queue_settings_done(self, queue: str, is_last: bool, outcome: CallOutcome) -> None:
        if is_last and outcome.value is not None:
            self._queues_to_reset.remove(queue)

    # Sending commands

    def _send_command(self, op: str, arguments: str, done: Callable[[CallOutcome], None]) -> None:
        session = self._session
        number, make_input = session.make_numbered_request_factory(op, arguments)
        ClientCall(self._world, self._known_nodes, make_input, partial(self._on_command_done, session, number, done))

    def _on_command_done(
        self, session: Session, number: int, done: Callable[[CallOutcome], None], outcome: CallOutcome
    ) -> None:
        session.finish_command(number, was_answered=outcome.value is not None)
        if session.is_unusable or outcome.rejection is not None or outcome.in_doubt:
            self._session = _new_client_session(self._random)
        done(outcome)
        self._schedule_next_call()


def _new_client_session(random: Random) -> Session:
    """Return a client session that expires after ten idle minutes, like those of Glassraft's command line."""
    session = Session(random)
    session.id += "-600"
    return session
