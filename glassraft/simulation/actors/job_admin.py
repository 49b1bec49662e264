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
from glassraft.simulation.actors.client_call import Answer, Call
from glassraft.simulation.actors.clients import Session
from glassraft.simulation.actors.workload import PARTITIONS, QUEUES, TAG

if TYPE_CHECKING:
    from glassraft.simulation.world.world import World

GAP_S: Final = 0.35
"""Mean number of seconds between the job administrator's calls."""

LOOKS_AT: Final = 25
"""Number of most recent jobs from which the administrator chooses."""

AIMED: Final = 0.85
"""Probability that the administrator chooses only among jobs in a state that the operation applies to."""

SWEEPS: Final[Mapping[str, Callable[[Any], str]]] = {
    "Cancel": commands.check_cancel,
    "Retry": commands.check_retry,
    "Purge": commands.check_purge,
}
"""The argument validator for each operation that can be applied to all jobs matching a filter."""

STOPS: Final = 0.6
"""Probability that a Cancel targets only running jobs, which are few and would otherwise rarely be chosen."""

SUITS: Final[Mapping[str, Sequence[str]]] = {
    "Cancel": (states.RUNNING, states.READY, states.SCHEDULED, states.WAITING),
    "Retry": (states.DEAD, states.CANCELLED),
    "Update": (states.READY, states.SCHEDULED, states.WAITING),
    "Purge": states.FINISHED,
}
"""The job states in which each administrative operation has an effect."""

LIMITS: Final[Sequence[dict[str, Any]]] = (
    {"paused": True},
    {"paused": False},
    {"paused": False, "max_running": 1},
    {"max_running": 2},
    {"max_running": None},
    {"rate": [2, 1_000]},
    {"rate": [1, 400]},
    {"rate": None, "paused": False},
)
LIMITS_OF_PARTITIONS: Final[Sequence[dict[str, Any]]] = (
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
LET_GO: Final[dict[str, Any]] = {
    "paused": False,
    "max_running": 8,
    "rate": None,
    "partition_max_running": None,
    "partition_rate": None,
    "partitions": dict.fromkeys(PARTITIONS),
}


class JobAdmin:
    """A simulated administrator that performs random operations on jobs and queues."""

    def __init__(self, world: "World", random: Random) -> None:
        self._world = world
        self._known = world.known_nodes()
        self._random = random
        self._session = _session(random)
        self._to_let_go = list(QUEUES)
        self.stopped = False
        self._pause()

    @property
    def is_done(self) -> bool:
        """Whether the administrator has stopped, has lifted the limits of all queues and has no call in progress."""
        return self.stopped and not self._to_let_go and not self._session.is_open

    def _pause(self) -> None:
        gap_s = 0.2 if self.stopped else self._random.expovariate(1 / GAP_S)
        self._world.after(gap_s, self._next)

    def _next(self) -> None:
        if self.stopped:
            return self._clear_up()
        fate = self._random.random()
        if fate < 0.28:
            limits = LIMITS if fate < 0.16 else LIMITS_OF_PARTITIONS
            return self._set_queue(self._random.choice(QUEUES), self._random.choice(limits))
        if fate > 0.92:
            return self._sweep()
        op = "Cancel" if fate < 0.54 else "Retry" if fate < 0.73 else "Update" if fate < 0.85 else "Purge"
        jobs = self._choose(op)
        if jobs:
            self._act(op, jobs)
        else:
            self._pause()

    def _clear_up(self) -> None:
        """Take one end-of-run step: lift a queue's limits, or cancel jobs that would otherwise run forever."""
        world = self._world
        running = [job for job in world.queue_checks.jobs.values() if job.state == states.RUNNING]
        wedged = [job.name for job in running if job.extended and not (job.told_to_stop or job.timeout_ms)]
        if world.finished:
            return
        if world.late_messages:  # A late request may still pause or limit a queue.
            self._pause()
        elif self._to_let_go:
            self._set_queue(self._to_let_go[0], LET_GO)
        elif wedged:
            self._act("Cancel", wedged)
        else:
            self._pause()

    def _choose(self, op: str) -> list[str]:
        """Return the IDs of up to three recent jobs to apply the operation to."""
        shown = [job for job in self._world.queue_checks.jobs.values() if not job.is_gone][-LOOKS_AT:]
        if self._random.random() < AIMED:
            suits = SUITS[op][:1] if op == "Cancel" and self._random.random() < STOPS else SUITS[op]
            shown = [job for job in shown if job.state in suits]
        count = min(len(shown), self._random.choice((1, 1, 1, 2, 3)))
        return [job.name for job in self._random.sample(shown, count)]

    def _act(self, op: str, jobs: list[str]) -> None:
        argument: Any = None
        if op == "Retry":
            argument = self._random.choice((None, None, 1, 3))
            arguments = commands.check_retry(jobs, argument, self._random.random() < 0.75)
        elif op == "Update":
            arguments = commands.check_update([{"job": job, **self._changes()} for job in jobs])
        else:
            arguments = SWEEPS[op](jobs)
        self._call(op, arguments, partial(self._acted, op, jobs, argument, self._world.time.now))

    def _sweep(self) -> None:
        """Cancel, retry or purge all jobs that have `BULK_TAG`, sometimes only those in one queue or state."""
        random = self._random
        tagged = {job.state for job in self._world.queue_checks.jobs.values() if job.tags}
        ops = [op for op in SWEEPS if not tagged.isdisjoint(SUITS[op])]
        if not ops:
            return self._pause()
        op = random.choice(ops)
        wanted: dict[str, Any] = {"tag": TAG}
        if random.random() < 0.2:
            wanted["queue"] = random.choice(QUEUES)
        if random.random() < 0.2:
            wanted["state"] = random.choice(SUITS[op])
        self._call(op, SWEEPS[op](wanted), lambda answer: None)

    def _changes(self) -> dict[str, Any]:
        random = self._random
        changes: list[dict[str, Any]] = [
            {"priority": random.randrange(-3, 4)},
            {"delay_ms": random.choice((0, 0, 600))},
            {"queue": random.choice(QUEUES)},
        ]
        return random.choice(changes)

    def _acted(self, op: str, jobs: list[str], argument: Any, called_at: float, answer: Answer) -> None:
        self._world.history.asked_by_hand("steward", called_at, op, jobs, argument, answer)

    # Queues

    def _set_queue(self, queue: str, settings: dict[str, Any]) -> None:
        is_last = self.stopped
        self._call("SetQueue", commands.check_set_queue(queue, settings), partial(self._set, queue, is_last))

    def _set(self, queue: str, is_last: bool, answer: Answer) -> None:
        if is_last and answer.value is not None:
            self._to_let_go.remove(queue)

    # Sending commands

    def _call(self, op: str, arguments: str, done: Callable[[Answer], None]) -> None:
        session = self._session
        number, item = session.command(op, arguments)
        Call(self._world, self._known, item, partial(self._answered, session, number, done))

    def _answered(
        self, session: Session, number: int, done: Callable[[Answer], None], answer: Answer
    ) -> None:
        session.close(number, was_answered=answer.value is not None)
        if session.is_over or answer.refusal is not None or answer.in_doubt:
            self._session = _session(self._random)
        done(answer)
        self._pause()


def _session(random: Random) -> Session:
    """Return a session that, like those of the command line, expires after ten idle minutes."""
    session = Session(random)
    session.id += "-600"
    return session
