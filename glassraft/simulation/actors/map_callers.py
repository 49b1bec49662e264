"""Simulated callers of named maps, which crash, repeat each other's maps and sometimes change the items.

They send the commands of `map` in a random order, as overlapping attempts would, and the reference model checks every
response. Their jobs have no arguments, so the history treats them like periodic jobs.
"""

from functools import partial
from random import Random
from typing import TYPE_CHECKING, Final

from glassraft.jobqueue.commands import commands
from glassraft.simulation.actors.clients import Session
from glassraft.simulation.actors.retrying_client_call import CallOutcome, ClientCall

if TYPE_CHECKING:
    from glassraft.simulation.random_world import RandomWorld

MEAN_CALL_INTERVAL_S: Final = 0.3
CALLS_PER_MAP: Final = 12
JOBS_PER_MAP: Final = 3
STRANGER_PROBABILITY: Final = 0.2
"""Probability that a call has another owner than most calls of its map, and likewise that it has other items."""


class MapCallers:
    def __init__(self, world: "RandomWorld", random: Random) -> None:
        self._world = world
        self._known_nodes = world.make_client_node_list()
        self._random = random
        self._session = Session(random)
        self._call_count = 0
        self._name = ""
        self._batch = ""
        self._owner = ""
        self.stopped = False
        self._schedule_next_call()

    @property
    def is_done(self) -> bool:
        return self.stopped and not self._session.has_pending_commands

    def _schedule_next_call(self) -> None:
        self._world.call_later(self._random.expovariate(1 / MEAN_CALL_INTERVAL_S), self._start_random_call)

    def _choose_owner(self) -> str:
        jobs = [job.id_text for job in self._world.queue_checks.jobs.values()]
        return self._random.choice(["", *jobs[-1:]])

    def _start_random_call(self) -> None:
        if self.stopped:
            return
        random = self._random
        if self._call_count % CALLS_PER_MAP == 0:
            self._name = f"map {self._call_count}"
            self._batch = ""
            self._owner = self._choose_owner()
        self._call_count += 1
        owner = self._choose_owner() if random.random() < STRANGER_PROBABILITY else self._owner
        checksum = "other items" if random.random() < STRANGER_PROBABILITY else "items"
        roll = random.random()
        if not self._batch or roll < 0.3:
            self._send_command("OpenBatch", commands.check_open_map_command(self._name, owner, checksum))
        elif roll < 0.85:
            start = random.choice((0, 0, 1, 2))
            items = [{"task": "work", "batch": self._name, "max_attempts": 1}] * random.randint(1, JOBS_PER_MAP - start)
            arguments = commands.check_submit_to_map_command(items, self._batch, owner, checksum, start)
            self._send_command("Submit", arguments)
        else:
            self._send_command("CloseBatch", commands.check_close_job_batch_command(self._name))

    def _send_command(self, op: str, arguments: str) -> None:
        session = self._session
        number, make_input = session.make_numbered_request_factory(op, arguments)
        ClientCall(self._world, self._known_nodes, make_input, partial(self._on_command_done, session, number))

    def _on_command_done(self, session: Session, number: int, outcome: CallOutcome) -> None:
        session.finish_command(number, was_answered=outcome.value is not None)
        if session.is_unusable or (outcome.rejection is not None and outcome.rejection.code_name == "session_expired"):
            self._session = Session(self._random)
        if outcome.value is not None:
            self._batch = outcome.value.get("batch", self._batch)
        self._schedule_next_call()
