"""Workers for the mixed workload, which submit follow-up jobs and may ignore cancellations and timeouts.

Each worker claims jobs from both queues, in its own order. A worker that ignores a cancellation or a timeout
keeps renewing its lease, so the state machine must end the attempt.
"""

from functools import partial
from random import Random
from typing import TYPE_CHECKING, Any, Final

from glassraft.jobqueue import ids
from glassraft.jobqueue.commands import commands
from glassraft.simulation.actors.client_call import Answer
from glassraft.simulation.actors.workers import Worker
from glassraft.simulation.actors.workload import QUEUES, RETENTION_MS

if TYPE_CHECKING:
    from glassraft.simulation.world.world import World

HANDS_ON: Final = 0.2
"""Probability that a worker submits follow-up jobs when it completes a job."""

OVERRUNS: Final = 0.4
"""Probability that a worker ignores a job's timeout and keeps running it."""

WEDGED: Final = 0.005
"""Probability that a job without a timeout hangs until it is cancelled."""

LASTS: Final = 0.12
"""Probability that a job runs long enough for its worker to learn of a cancellation from a lease renewal."""

OBEYS: Final = 0.6
STUBBORN: Final = 0.85
"""Cumulative probability that a worker stops or hangs when its job is cancelled. Otherwise it finishes the job."""


class HandyWorker(Worker):
    """A simulated worker that also submits follow-up jobs, reacts to cancellations and sometimes hangs."""

    def __init__(self, world: "World", name: str, random: Random) -> None:
        self._handed_on = 0
        self._told: set[tuple[str, int]] = set()
        self._stuck: set[tuple[str, int]] = set()
        """Attempts, as (job ID, token), that will not report a result because they hang or were stopped."""
        self._asking: set[tuple[str, int]] = set()
        """Attempts with an Extend request in flight. As in the real worker, the next renewal waits for its response."""
        super().__init__(world, name, random, random.sample(QUEUES, len(QUEUES)))

    def _begin(self, job: str, token: int) -> None:
        seen = self._world.queue_checks.jobs[ids.from_text(job)]
        overruns = WEDGED if seen.timeout_ms is None else OVERRUNS
        if self._random.random() < overruns and not self._world.all_is_calm:
            self.held.add(job)
            self._does_not_stop(job, token)
        elif self._random.random() < LASTS:
            self.held.add(job)
            runs_s = self._random.uniform(0.5, 2.5)
            self._keep(job, token, self._world.time.now + runs_s)
            self._world.after(runs_s, partial(self._report, job, token))
        else:
            super()._begin(job, token)

    def _does_not_stop(self, job: str, token: int) -> None:
        self._stuck.add((job, token))
        self._keep(job, token, float("inf"))

    def _extend(self, job: str, token: int, until: float) -> None:
        if (job, token) in self._asking:
            return self._keep(job, token, until)
        self._asking.add((job, token))
        super()._extend(job, token, until)

    def _report(self, job: str, token: int) -> None:
        if (job, token) in self._stuck:
            return
        if self.dead or self._world.all_is_calm or self._random.random() >= HANDS_ON:
            return super()._report(job, token)
        self.held.discard(job)
        self._handed_on += 1
        items = [self._next_step(position) for position in range(self._random.choice((1, 1, 2)))]
        if len(items) > 1 and self._random.random() < 0.5:
            items[1] |= {"after": [0], "on_dependency": self._random.choice(("cancel", "run"))}
        arguments = commands.check_complete([[job, token, self.name, items]])
        done = partial(self._handed, items, self._world.time.now)
        self._end("Complete", arguments, job, token, token, done)

    def _next_step(self, position: int) -> dict[str, Any]:
        random = self._random
        item: dict[str, Any] = {
            "task": "work",
            "args": [self.name, self._handed_on, position],
            "queue": random.choice(QUEUES),
            "max_attempts": random.choice((1, 3)),
            "backoff": {"base_ms": 50},
        }
        return item | ({"retention_ms": RETENTION_MS} if random.random() < 0.6 else {})

    def _handed(self, items: list[dict[str, Any]], called_at: float, answer: Answer) -> None:
        self._world.history.handed_on(self.name, called_at, items, answer)

    def _ended(self, op: str, job: str, token: int, argument: Any, called_at: float, answer: Answer) -> None:
        super()._ended(op, job, token, argument, called_at, answer)
        if op != "Extend":
            return
        self._asking.discard((job, token))
        if answer.value is None:
            return
        item = answer.value["jobs"][0]
        if not item["ok"]:
            self.held.discard(job)
            self._stuck.discard((job, token))
        elif item.get("cancel_requested") and (job, token) not in self._told:
            self._told.add((job, token))
            self._is_to_stop(job, token)

    def _is_to_stop(self, job: str, token: int) -> None:
        fate = self._random.random()
        if self.dead or (job, token) in self._stuck or job not in self.held:
            return
        if fate < OBEYS:
            self.held.discard(job)
            self._stuck.add((job, token))
            if fate < OBEYS * 0.7:
                arguments = commands.check_fail([[job, token, "stopped", "", True]])
                self._end("Fail", arguments, job, token, (token, True))
            else:
                self._end("Release", commands.check_release([[job, token, 0]]), job, token, token)
        elif fate < STUBBORN and not self._world.all_is_calm:
            self._does_not_stop(job, token)
