"""A simulated administrator that creates, changes, triggers and drops periodic job schedules.

It makes one call at a time and drops every schedule at the end of the run. The schedules use intervals of a few
seconds, because a run is too short for cron expressions.
"""

from functools import partial
from random import Random
from typing import TYPE_CHECKING, Any

from glassraft.jobqueue.commands import schedule_options
from glassraft.simulation.actors.clients import Session
from glassraft.simulation.actors.retrying_client_call import CallOutcome, ClientCall

if TYPE_CHECKING:
    from glassraft.simulation.random_world import RandomWorld

SCHEDULE_INTERVAL_CHOICES_MS = (1_000, 1_000, 1_700, 2_500)
MEAN_CALL_INTERVAL_S = 0.8


class JobScheduleAdmin:
    """A simulated administrator that maintains up to `max_schedules` periodic job schedules."""

    def __init__(self, world: "RandomWorld", random: Random, max_schedules: int) -> None:
        self._world = world
        self._known_nodes = world.make_client_node_list()
        self._random = random
        self._schedule_names = [f"s{number}" for number in range(1, max_schedules + 1)]
        self._session = Session(random)
        self.stopped = False
        self._schedule_next_call()

    @property
    def is_done(self) -> bool:
        """Whether the administrator has stopped, all schedules are dropped and no pending call could create one."""
        return self.stopped and not self._session.has_pending_commands and not self._world.queue_checks.schedules

    def _schedule_next_call(self) -> None:
        delay_s = 0.1 if self.stopped else self._random.expovariate(1 / MEAN_CALL_INTERVAL_S)
        self._world.call_later(delay_s, self._start_random_call)

    def _start_random_call(self) -> None:
        if self._world.finished:
            return
        existing = sorted(self._world.queue_checks.schedules)
        name = self._random.choice(self._schedule_names)
        roll = self._random.random()
        if self.stopped:
            if not existing:
                return self._schedule_next_call()
            self._send_command("DropSchedule", schedule_options.check_schedule_name(existing[0]))
        elif roll < 0.6 or name not in existing:
            self._send_command("SetSchedule", schedule_options.check_set_schedule_command(name, self._draw_schedule()))
        else:
            op = "RunSchedule" if roll < 0.85 else "DropSchedule"
            self._send_command(op, schedule_options.check_schedule_name(name))

    def _draw_schedule(self) -> dict[str, Any]:
        random = self._random
        return {
            "every_ms": random.choice(SCHEDULE_INTERVAL_CHOICES_MS),
            "overlap": random.choice(schedule_options.OVERLAPPING_RUN_POLICIES),
            "catch_up": random.choice(schedule_options.MISSED_RUN_POLICIES),
            "job": {"task": "work", "max_attempts": random.choice((1, 2)), "backoff": {"base_ms": 50}},
        }

    def _send_command(self, op: str, arguments: str) -> None:
        session = self._session
        number, make_input = session.make_numbered_request_factory(op, arguments)
        ClientCall(self._world, self._known_nodes, make_input, partial(self._on_command_done, session, number))

    def _on_command_done(self, session: Session, number: int, outcome: CallOutcome) -> None:
        rejection = outcome.rejection
        was_answered = outcome.value is not None or (rejection is not None and rejection.code_name == "not_found")
        session.finish_command(number, was_answered=was_answered)
        if session.is_unusable or (rejection is not None and rejection.code_name == "session_expired"):
            self._session = Session(self._random)
        self._schedule_next_call()
