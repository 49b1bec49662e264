"""Simulated clients, which submit and query jobs concurrently and use sessions as the real client does.

The arguments of each job identify it uniquely, as (client name, submission number, position). The results that
clients observe are recorded in the history for the linearizability check.
"""

from collections.abc import Callable, Sequence
from functools import partial
from random import Random
from typing import TYPE_CHECKING, Any

from glassraft.jobqueue import ids
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.commands.commands import MAX_PENDING_COMMANDS_PER_SESSION
from glassraft.jobqueue.states import FINISHED_STATES
from glassraft.replica.loop_inputs import CommandRequest, ReadRequest, RequestResultCallback
from glassraft.simulation.actors.random_job_options import (
    add_random_dependencies,
    add_random_options,
    debounce_if_possible,
)
from glassraft.simulation.actors.retrying_client_call import CallOutcome, ClientCall
from glassraft.simulation.checks.declared_attempts import omit_declared_attempts
from glassraft.simulation.settings import TASK_NAMES

if TYPE_CHECKING:
    from glassraft.simulation.random_world import RandomWorld
    from glassraft.simulation.world.node import Node

SubmittedJobArguments = tuple[Any, ...]

JOB_LIST_PAGE_SIZE = 1_000
"""Page size for listing jobs. It exceeds the number of jobs in a run, so that one page shows them all."""

JOB_POLL_INTERVAL_S = 0.3


class Session:
    """A client session, which assigns sequence numbers to commands and tracks those that await a response."""

    def __init__(self, random: Random) -> None:
        self.id = f"{random.getrandbits(128):032x}"
        self.is_established = False
        self.is_unusable = False
        self._last_number = 0
        self._pending_numbers: set[int] = set()

    @property
    def can_start_command(self) -> bool:
        """Whether the client may send another command. Until the first one has established the session, others wait."""
        return not self._pending_numbers or (
            self.is_established
            and self._last_number + 1 - min(self._pending_numbers) < MAX_PENDING_COMMANDS_PER_SESSION
        )

    @property
    def has_pending_commands(self) -> bool:
        return bool(self._pending_numbers)

    def allocate_sequence_number(self) -> tuple[int, int]:
        """Allocate the next sequence number. Return it with the lowest number that still awaits a response."""
        self._last_number += 1
        self._pending_numbers.add(self._last_number)
        return self._last_number, min(self._pending_numbers)

    def make_numbered_request_factory(
        self, op: str, arguments: str
    ) -> "tuple[int, Callable[[Node, RequestResultCallback], CommandRequest]]":
        """Allocate a sequence number, and return it with a function that builds the request for the command."""
        number, low = self.allocate_sequence_number()
        return number, lambda node, completion: CommandRequest(op, arguments, completion, self.id, number, low)

    def reuse_last_number(self) -> None:
        """Make the next command a retry of the current one, even if that is the session's first."""
        self._last_number -= 1
        self.is_established = True

    def finish_command(self, number: int, *, was_answered: bool) -> None:
        """Stop waiting for a sequence number. If the session's first command failed, the session becomes unusable."""
        self._pending_numbers.discard(number)
        self.is_established = self.is_established or was_answered
        self.is_unusable = self.is_unusable or not self.is_established


class Client:
    """A simulated client that makes up to `concurrency` random calls at a time until `stopped` is set."""

    def __init__(self, world: "RandomWorld", name: str, random: Random, concurrency: int, interval_s: float) -> None:
        self._world = world
        self._known_nodes = world.make_client_node_list()
        self.name = name
        self._random = random
        self._interval_s = interval_s
        self._session = Session(random)
        self._submission_count = 0
        self._queued_submissions: list[tuple[Sequence[dict[str, Any]], float]] = []
        """Submissions that wait until the session accepts another command, each with the time of its call."""
        self.jobs: list[tuple[str, SubmittedJobArguments]] = []
        """The client's (job ID, job arguments) pairs. A duplicate uniqueness key can yield another client's job."""
        self.stopped = False
        for _ in range(concurrency):
            self._schedule_next_call()

    @property
    def is_submitting(self) -> bool:
        """Whether a submission is in progress, and so may still create a job."""
        return self._session.has_pending_commands or bool(self._queued_submissions)

    def _schedule_next_call(self) -> None:
        self._world.call_later(self._random.expovariate(1 / self._interval_s), self._start_random_call)

    def _start_random_call(self) -> None:
        if self.stopped:
            return
        roll = self._random.random()
        if roll < 0.5 or not self.jobs:
            self._submit_jobs(1)
        elif roll < 0.56:
            self._submit_jobs(self._random.randint(2, 4))
        elif roll < 0.84:
            self._get_job(*self._random.choice(self.jobs[-6:]))
        elif roll < 0.92:
            self._list_jobs()
        else:
            self._poll_job(*self._random.choice(self.jobs[-3:]))

    # Submitting

    def _submit_jobs(self, count: int) -> None:
        self._submission_count += 1
        items = [self._make_job(position) for position in range(count)]
        if self._world.settings.mixed_workload:
            add_random_dependencies(self._random, items, [job for job, _ in self.jobs])
            for item in items:
                debounce_if_possible(item)
        elif self._random.random() < 0.5:
            for position in range(1, count):  # Build a chain whose jobs run even if a dependency fails.
                items[position] |= {"after": [position - 1], "on_dependency": "run"}
        if self._session.can_start_command:
            self._send_submission(items, self._world.time.now)
        else:
            self._queued_submissions.append((items, self._world.time.now))

    def _make_job(self, position: int) -> dict[str, Any]:
        random = self._random
        job: dict[str, Any] = {
            "task": "work",
            "args": [self.name, self._submission_count, position],
            "max_attempts": random.choice((1, 2, 2, 3, 10)),
            "backoff": {"base_ms": random.choice((0, 50, 300)), "factor": 2_000, "cap_ms": 1_000},
        }
        if random.random() < 0.15:
            job["delay_ms"] = random.randrange(1, 1_500)
        if random.random() < 0.2:
            job["lease_ms"] = random.randrange(1_000, 3_000)
        if random.random() < 0.2:
            job["priority"] = random.randrange(-3, 4)
        if self._world.settings.mixed_workload:
            add_random_options(random, job)
        # A job must not replace one of another task.
        if self._world.settings.specialised_workers and "key" not in job:
            job["task"] = random.choice(TASK_NAMES)
        return job

    def _send_submission(self, items: Sequence[dict[str, Any]], called_at: float) -> None:
        session = self._session
        number, make_input = session.make_numbered_request_factory(
            "Submit", commands.check_submit_jobs_command([omit_declared_attempts(item) for item in items])
        )
        ClientCall(
            self._world, self._known_nodes, make_input, partial(self._on_submit_done, session, number, items, called_at)
        )

    def _on_submit_done(
        self, session: Session, number: int, items: Sequence[dict[str, Any]], called_at: float, outcome: CallOutcome
    ) -> None:
        rejection = outcome.rejection
        expired = rejection is not None and rejection.code_name == "session_expired"
        session.finish_command(number, was_answered=outcome.value is not None)
        if session.is_unusable or expired:
            self._session = Session(self._random)
        if expired and number > 1:
            return self._send_submission(items, called_at)
        submissions = [tuple(item["args"]) for item in items]
        self._world.history.record_submit(self.name, called_at, items, outcome)
        if outcome.value is not None:
            checks = self._world.queue_checks
            for submission, job in zip(submissions, outcome.value["jobs"], strict=True):
                checks.on_submit_acknowledged(submission, job)
                self.jobs.append((job, checks.jobs[ids.parse_job_id(job)].submitted_arguments_or_job_id))
        self._schedule_next_call()
        while self._queued_submissions and self._session.can_start_command:
            self._send_submission(*self._queued_submissions.pop(0))

    # Queries

    def _send_linearizable_read(self, read: Any, done: Any) -> None:
        ClientCall(self._world, self._known_nodes, make_read_request, done, is_write=False, read=read)

    def _get_job(self, job: str, submission: SubmittedJobArguments) -> None:
        self._send_linearizable_read(
            partial(_read_job_state, job), partial(self._on_get_job_done, submission, self._world.time.now)
        )

    def _on_get_job_done(self, submission: SubmittedJobArguments, called_at: float, outcome: CallOutcome) -> None:
        if outcome.rejection is None and not outcome.in_doubt:
            self._world.history.record_job_read(self.name, called_at, submission, outcome.value)
        self._schedule_next_call()

    def _list_jobs(self) -> None:
        known = [submission for _, submission in self.jobs]
        self._send_linearizable_read(
            _read_all_job_states, partial(self._on_list_jobs_done, known, self._world.time.now)
        )

    def _on_list_jobs_done(self, known: list[SubmittedJobArguments], called_at: float, outcome: CallOutcome) -> None:
        """Record the state of each known job from an atomic listing. A job that is not listed did not exist then."""
        if outcome.rejection is None and not outcome.in_doubt:
            job_ids = {submission: job for job, submission in self.jobs}
            for submission in known:
                state = outcome.value.get(job_ids[submission])
                self._world.history.record_job_read(self.name, called_at, submission, state)
        self._schedule_next_call()

    def _poll_job(self, job: str, submission: SubmittedJobArguments, polls_left: int = 5) -> None:
        """Poll a job until it is finished, repeating the read at most `polls_left` times."""
        done = partial(self._on_poll_job_done, job, submission, self._world.time.now, polls_left)
        self._send_linearizable_read(partial(_read_job_state, job), done)

    def _on_poll_job_done(
        self, job: str, submission: SubmittedJobArguments, called_at: float, polls_left: int, outcome: CallOutcome
    ) -> None:
        if outcome.rejection is None and not outcome.in_doubt:
            self._world.history.record_job_read(self.name, called_at, submission, outcome.value)
            if outcome.value not in FINISHED_STATES and polls_left and not self.stopped:
                return self._world.call_later(
                    JOB_POLL_INTERVAL_S, partial(self._poll_job, job, submission, polls_left - 1)
                )
        self._schedule_next_call()


def make_read_request(node: "Node", completion: Any) -> ReadRequest:
    return ReadRequest(completion)


def _read_job_state(job: str, node: "Node") -> str | None:
    job_outcome = node.queue_reader.get_job_outcome(job)
    return None if job_outcome is None else str(job_outcome["state"])


def _read_all_job_states(node: "Node") -> dict[str, str]:
    page = node.queue_reader.list_jobs(limit=JOB_LIST_PAGE_SIZE)
    return {job["id"]: job["state"] for job in page["jobs"]}
