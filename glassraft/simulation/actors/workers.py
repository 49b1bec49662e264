"""Simulated workers, which claim jobs, renew or lose their leases, report results and sometimes crash.

Like a real worker, each sends one Take request at a time in its own session. The seed decides whether an attempt
is completed, failed, released or held past its lease. Outside fault phases workers behave well, so that every job
can finish.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from random import Random
from typing import TYPE_CHECKING, Any

from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.machine.dispatch.matching import Knows
from glassraft.replica.inputs import CommandArrived, TakeArrived
from glassraft.simulation.actors.client_call import Answer, Call
from glassraft.simulation.actors.clients import Session

if TYPE_CHECKING:
    from glassraft.simulation.world.node import Node
    from glassraft.simulation.world.world import World

QUEUE = "default"
LEASES_MS = (1_000, 1_500, 3_000)
COUNTS = (1, 1, 2, 4)
WAIT_S = 0.8
"""Seconds for which a Take request waits for a job before it returns none."""

TOO_LONG_S = 4.0
"""Maximum seconds by which a stalled worker overruns its lease before reporting with a possibly stale token."""

RUNS = "jobqueue.machine.retention.id_ranges.LONGEST"
TOGETHER = 0.7
"""Probability that jobs claimed together are completed in one command, if the ID range tunable is overridden."""


class Worker:
    """A simulated worker process, which claims and runs jobs until `kill` is called or the run ends."""

    def __init__(self, world: "World", name: str, random: Random, queues: Sequence[str] = (QUEUE,)) -> None:
        self._world = world
        self._known = world.known_nodes()
        self.name = name
        self._random = random
        self._session = Session(random)
        self.held: set[str] = set()
        self.dead = False
        self._queues = queues
        self._lease_ms = random.choice(LEASES_MS)
        self._next()

    def die(self) -> None:
        """Stop the worker abruptly. Its jobs stay leased until their leases expire."""
        self.dead = True

    # Claiming jobs

    def _next(self) -> None:
        if self.dead or self._world.finished:
            return
        session = self._session
        count = self._random.choice(COUNTS)
        arguments = commands.check_take(self.name, self._queues, count, self._lease_ms)
        number, command = session.command("Take", arguments)

        def item(node: "Node", completion: Any) -> TakeArrived:
            until = node.clock.monotonic() + WAIT_S
            return TakeArrived(
                command(node, completion), tuple(self._queues), count, until, knows=self._knows
            )

        done = partial(self._took, session, number, self._world.time.now)
        Call(self._world, self._known, item, done, wait_s=WAIT_S)

    def _knows(self) -> Knows | None:
        """Return the tasks that this worker has declared to the leader, or None if it supports every task."""
        tasks = self._world.queue_checks.known.get(self.name)
        return None if tasks is None else Knows(tasks, lambda queue: None)

    def _took(self, session: Session, number: int, called_at: float, answer: Answer) -> None:
        session.close(number, was_answered=answer.value is not None)
        if session.is_over or answer.refusal is not None:
            self._session = Session(self._random)
        self._world.history.took(self.name, called_at, (session.id, number), self._lease_ms, answer)
        if self.dead:
            return
        if answer.value is None and answer.refusal is None and not answer.in_doubt:
            world = self._world
            calm_since = world.calm_since if world.all_is_calm else float("inf")
            world.queue_checks.told_of_nothing(self.name, self._queues, world.time.now, calm_since)
        jobs = answer.value["jobs"] if answer.value else []
        if len(jobs) > 1 and RUNS in self._world.settings.bounds and self._random.random() < TOGETHER:
            self._world.after(self._random.uniform(0.0, 0.3), partial(self._complete_together, jobs))
        else:
            for job, token in jobs:
                self._begin(job, token)
        self._world.after(self._random.uniform(0.0, 0.15), self._next)

    # Running jobs

    def _complete_together(self, jobs: Sequence[tuple[str, int]]) -> None:
        """Complete several jobs with one command, and record the result of each separately."""
        if self.dead:
            return
        arguments = commands.check_complete([[job, token, self.name] for job, token in jobs])
        called_at = self._world.time.now

        def ended(answer: Answer) -> None:
            for position, (job, token) in enumerate(jobs):
                own = answer.value and {"jobs": [answer.value["jobs"][position]]}
                self._ended("Complete", job, token, token, called_at, replace(answer, value=own))

        Call(
            self._world,
            self._known,
            lambda _, completion: CommandArrived("Complete", arguments, completion),
            ended,
        )

    def _begin(self, job: str, token: int) -> None:
        self.held.add(job)
        lease_s = self._lease_ms / 1000
        fate = self._random.random()
        is_calm = self._world.all_is_calm
        if fate < 0.05 and not is_calm:
            return  # The job is never reported, so its lease expires.
        if fate < 0.15 and not is_calm:
            runs_s = lease_s + self._random.uniform(0.0, TOO_LONG_S)
        elif fate < 0.35:
            runs_s = self._random.uniform(0.3, 2.0)
        else:
            runs_s = self._random.uniform(0.0, 0.3)
        if fate >= 0.15 and runs_s > lease_s / 4:
            self._keep(job, token, self._world.time.now + runs_s)
        self._world.after(runs_s, partial(self._report, job, token))

    def _keep(self, job: str, token: int, until: float) -> None:
        """Schedule a lease renewal after a third of the lease duration. Renewals repeat until time `until`."""
        self._world.after(self._lease_ms / 3000, partial(self._extend, job, token, until))

    def _extend(self, job: str, token: int, until: float) -> None:
        if self.dead or job not in self.held or self._world.time.now >= until:
            return
        arguments = commands.check_extend(self.name, [[job, token]], self._lease_ms)
        self._end("Extend", arguments, job, token, token)
        self._keep(job, token, until)

    def _report(self, job: str, token: int) -> None:
        if self.dead:
            return
        self.held.discard(job)
        fate = self._random.random()
        if fate < 0.75 or self._world.all_is_calm:
            self._end("Complete", commands.check_complete([[job, token, self.name]]), job, token, token)
        elif fate < 0.9:
            retry = fate < 0.88
            arguments = commands.check_fail([[job, token, "it went wrong", "", retry]])
            self._end("Fail", arguments, job, token, (token, retry))
        else:
            delay_ms = self._random.choice((0, 200))
            self._end("Release", commands.check_release([[job, token, delay_ms]]), job, token, token)

    def _end(
        self,
        op: str,
        arguments: str,
        job: str,
        token: int,
        argument: Any,
        done: Callable[[Answer], None] | None = None,
    ) -> None:
        """Send a command for a job attempt. It needs no session, as the fencing token makes it idempotent."""

        def item(node: "Node", completion: Any) -> CommandArrived:
            return CommandArrived(op, arguments, completion)

        called_at = self._world.time.now

        def ended(answer: Answer) -> None:
            self._ended(op, job, token, argument, called_at, answer)
            if done is not None:
                done(answer)

        Call(self._world, self._known, item, ended)

    def _ended(self, op: str, job: str, token: int, argument: Any, called_at: float, answer: Answer) -> None:
        world = self._world
        world.history.ended(self.name, called_at, op, job, argument, answer)
        if answer.value is None:
            return
        item = answer.value["jobs"][0]
        if not item["ok"]:
            world.coverage.saw("stale_tokens_refused")
        elif op == "Complete":
            world.queue_checks.told_completed(job, token)
