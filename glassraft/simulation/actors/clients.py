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
from glassraft.jobqueue.commands.commands import MAX_OPEN
from glassraft.jobqueue.states import FINISHED
from glassraft.replica.inputs import CommandArrived, ReadArrived, Resolvable
from glassraft.simulation.actors.client_call import Answer, Call
from glassraft.simulation.actors.workload import enrich, link
from glassraft.simulation.settings import TASKS

if TYPE_CHECKING:
    from glassraft.simulation.world.node import Node
    from glassraft.simulation.world.world import World

Submission = tuple[Any, ...]

LIST_LIMIT = 1_000
"""Page size for listing jobs. It exceeds the number of jobs in a run, so that one page shows them all."""

POLL_S = 0.3
"""Seconds between polls while a client waits for a job to finish."""


class Session:
    """A client session, which assigns sequence numbers to commands and tracks those that await a response."""

    def __init__(self, random: Random) -> None:
        self.id = f"{random.getrandbits(128):032x}"
        self.has_begun = False
        self.is_over = False
        self._last = 0
        self._open: set[int] = set()

    @property
    def may_open(self) -> bool:
        """Whether a new command may start. Commands wait until number 1 has established the session."""
        return not self._open or (self.has_begun and self._last + 1 - min(self._open) < MAX_OPEN)

    @property
    def is_open(self) -> bool:
        """Whether any command of the session still awaits a response."""
        return bool(self._open)

    def open(self) -> tuple[int, int]:
        """Allocate the next sequence number. Return it with the lowest number that still awaits a response."""
        self._last += 1
        self._open.add(self._last)
        return self._last, min(self._open)

    def command(self, op: str, arguments: str) -> "tuple[int, Callable[[Node, Resolvable], CommandArrived]]":
        """Allocate a sequence number, and return it with a function that builds the command's replica input."""
        number, low = self.open()
        return number, lambda node, completion: CommandArrived(
            op, arguments, completion, self.id, number, low
        )

    def close(self, number: int, *, was_answered: bool) -> None:
        """Stop waiting for a sequence number. If the session's first command failed, the session becomes unusable."""
        self._open.discard(number)
        self.has_begun = self.has_begun or was_answered
        self.is_over = self.is_over or not self.has_begun


class Client:
    """A simulated client that makes up to `concurrency` random calls at a time until `stopped` is set."""

    def __init__(self, world: "World", name: str, random: Random, width: int, gap_s: float) -> None:
        self._world = world
        self._known = world.known_nodes()
        self.name = name
        self._random = random
        self._gap_s = gap_s
        self._session = Session(random)
        self._submissions = 0
        self._waiting: list[tuple[Sequence[dict[str, Any]], float]] = []
        """Submissions that wait until the session accepts another command, each with the time of its call."""
        self.jobs: list[tuple[str, Submission]] = []
        """The client's (job ID, submission) pairs. After a key conflict, a job may be another client's."""
        self.stopped = False
        for _ in range(width):
            self._pause()

    @property
    def is_submitting(self) -> bool:
        """Whether a submission is in progress, and so may still create a job."""
        return self._session.is_open or bool(self._waiting)

    def _pause(self) -> None:
        self._world.after(self._random.expovariate(1 / self._gap_s), self._next)

    def _next(self) -> None:
        if self.stopped:
            return
        fate = self._random.random()
        if fate < 0.5 or not self.jobs:
            self._submit(1)
        elif fate < 0.56:
            self._submit(self._random.randint(2, 4))
        elif fate < 0.84:
            self._get(*self._random.choice(self.jobs[-6:]))
        elif fate < 0.92:
            self._list()
        else:
            self._wait(*self._random.choice(self.jobs[-3:]))

    # Submitting

    def _submit(self, count: int) -> None:
        self._submissions += 1
        items = [self._job(position) for position in range(count)]
        if self._world.settings.mixed:
            link(self._random, items, [job for job, _ in self.jobs])
        elif self._random.random() < 0.5:
            for position in range(1, count):  # Build a chain whose jobs run even if a dependency fails.
                items[position] |= {"after": [position - 1], "on_dependency": "run"}
        if self._session.may_open:
            self._send(items, self._world.time.now)
        else:
            self._waiting.append((items, self._world.time.now))

    def _job(self, position: int) -> dict[str, Any]:
        random = self._random
        job: dict[str, Any] = {
            "task": "work",
            "args": [self.name, self._submissions, position],
            "max_attempts": random.choice((1, 2, 2, 3, 10)),
            "backoff": {"base_ms": random.choice((0, 50, 300)), "factor": 2_000, "cap_ms": 1_000},
        }
        if random.random() < 0.15:
            job["delay_ms"] = random.randrange(1, 1_500)
        if random.random() < 0.2:
            job["lease_ms"] = random.randrange(1_000, 3_000)
        if random.random() < 0.2:
            job["priority"] = random.randrange(-3, 4)
        if self._world.settings.mixed:
            enrich(random, job)
        # A job must not replace one of another task.
        if self._world.settings.specialists and "key" not in job:
            job["task"] = random.choice(TASKS)
        return job

    def _send(self, items: Sequence[dict[str, Any]], called_at: float) -> None:
        session = self._session
        number, item = session.command("Submit", commands.check_submit(list(items)))
        Call(self._world, self._known, item, partial(self._submitted, session, number, items, called_at))

    def _submitted(
        self, session: Session, number: int, items: Sequence[dict[str, Any]], called_at: float, answer: Answer
    ) -> None:
        refusal = answer.refusal
        expired = refusal is not None and refusal.code_name == "session_expired"
        session.close(number, was_answered=answer.value is not None)
        if session.is_over or expired:
            self._session = Session(self._random)
        if expired and number > 1:
            return self._send(items, called_at)
        submissions = [tuple(item["args"]) for item in items]
        self._world.history.submitted(self.name, called_at, items, answer)
        if answer.value is not None:
            checks = self._world.queue_checks
            for submission, job in zip(submissions, answer.value["jobs"], strict=True):
                checks.told_submitted(submission, job)
                self.jobs.append((job, checks.jobs[ids.from_text(job)].submission))
        self._pause()
        while self._waiting and self._session.may_open:
            self._send(*self._waiting.pop(0))

    # Queries

    def _read(self, look: Any, done: Any) -> None:
        Call(self._world, self._known, read_arrival, done, changes=False, look=look)

    def _get(self, job: str, submission: Submission) -> None:
        self._read(partial(_state_of, job), partial(self._got, submission, self._world.time.now))

    def _got(self, submission: Submission, called_at: float, answer: Answer) -> None:
        if answer.refusal is None and not answer.in_doubt:
            self._world.history.got(self.name, called_at, submission, answer.value)
        self._pause()

    def _list(self) -> None:
        known = [submission for _, submission in self.jobs]
        self._read(_all_states, partial(self._listed, known, self._world.time.now))

    def _listed(self, known: list[Submission], called_at: float, answer: Answer) -> None:
        """Record each known job's state from a listing, which is atomic. A job that is missing did not exist then."""
        if answer.refusal is None and not answer.in_doubt:
            ids_of = {submission: job for job, submission in self.jobs}
            for submission in known:
                state = answer.value.get(ids_of[submission])
                self._world.history.got(self.name, called_at, submission, state)
        self._pause()

    def _wait(self, job: str, submission: Submission, looks_left: int = 5) -> None:
        """Poll a job until it is finished, repeating the read at most `polls_left` times."""
        done = partial(self._waited, job, submission, self._world.time.now, looks_left)
        self._read(partial(_state_of, job), done)

    def _waited(
        self, job: str, submission: Submission, called_at: float, looks_left: int, answer: Answer
    ) -> None:
        if answer.refusal is None and not answer.in_doubt:
            self._world.history.got(self.name, called_at, submission, answer.value)
            if answer.value not in FINISHED and looks_left and not self.stopped:
                return self._world.after(POLL_S, partial(self._wait, job, submission, looks_left - 1))
        self._pause()


def read_arrival(node: "Node", completion: Any) -> ReadArrived:
    """Return the replica input that requests a linearizable read."""
    return ReadArrived(completion)


def _state_of(job: str, node: "Node") -> str | None:
    outcome = node.reader.outcome(job)
    return None if outcome is None else str(outcome["state"])


def _all_states(node: "Node") -> dict[str, str]:
    page = node.reader.list(limit=LIST_LIMIT)
    return {job["id"]: job["state"] for job in page["jobs"]}
