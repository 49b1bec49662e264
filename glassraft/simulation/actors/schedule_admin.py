"""A simulated administrator that creates, changes, triggers and drops periodic job schedules.

It makes one call at a time and drops every schedule at the end of the run. The schedules use intervals of a few
seconds, because a run is too short for cron expressions.
"""

from functools import partial
from random import Random
from typing import TYPE_CHECKING, Any

from glassraft.jobqueue.commands import schedule_options
from glassraft.simulation.actors.client_call import Answer, Call
from glassraft.simulation.actors.clients import Session

if TYPE_CHECKING:
    from glassraft.simulation.world.world import World

EVERY_MS = (1_000, 1_000, 1_700, 2_500)
GAP_S = 0.8
"""Mean number of seconds between the schedule administrator's calls."""


class Planner:
    """A simulated administrator that maintains up to `max_schedules` periodic job schedules."""

    def __init__(self, world: "World", random: Random, schedules: int) -> None:
        self._world = world
        self._known = world.known_nodes()
        self._random = random
        self._names = [f"s{number}" for number in range(1, schedules + 1)]
        self._session = Session(random)
        self.stopped = False
        self._pause()

    @property
    def is_done(self) -> bool:
        """Whether the administrator has stopped, all schedules are dropped and no pending call could create one."""
        return self.stopped and not self._session.is_open and not self._world.queue_checks.schedules

    def _pause(self) -> None:
        gap_s = 0.1 if self.stopped else self._random.expovariate(1 / GAP_S)
        self._world.after(gap_s, self._next)

    def _next(self) -> None:
        if self._world.finished:
            return
        left = sorted(self._world.queue_checks.schedules)
        name = self._random.choice(self._names)
        fate = self._random.random()
        if self.stopped:
            if not left:
                return self._pause()
            self._call("DropSchedule", schedule_options.check_named(left[0]))
        elif fate < 0.6 or name not in left:
            self._call("SetSchedule", schedule_options.check_set_schedule(name, self._schedule()))
        else:
            op = "RunSchedule" if fate < 0.85 else "DropSchedule"
            self._call(op, schedule_options.check_named(name))

    def _schedule(self) -> dict[str, Any]:
        random = self._random
        return {
            "every_ms": random.choice(EVERY_MS),
            "overlap": random.choice(schedule_options.OVERLAP),
            "catch_up": random.choice(schedule_options.CATCH_UP),
            "job": {"task": "work", "max_attempts": random.choice((1, 2)), "backoff": {"base_ms": 50}},
        }

    def _call(self, op: str, arguments: str) -> None:
        session = self._session
        number, item = session.command(op, arguments)
        Call(self._world, self._known, item, partial(self._answered, session, number))

    def _answered(self, session: Session, number: int, answer: Answer) -> None:
        refusal = answer.refusal
        was_answered = answer.value is not None or (refusal is not None and refusal.code_name == "not_found")
        session.close(number, was_answered=was_answered)
        if session.is_over or (refusal is not None and refusal.code_name == "session_expired"):
            self._session = Session(self._random)
        self._pause()
