"""A simulated series of deployments, each of which changes the declaration of a task.

Most simulated jobs name no queue, so a declaration redirects new jobs and moves those that are queued. The reference
model checks the effect of every command.
"""

from random import Random
from typing import TYPE_CHECKING, Any, Final

from glassraft.jobqueue.commands.declarations import Declaration, check_options_before_claim, encode_declare_commands
from glassraft.replica.loop_inputs import CommandRequest
from glassraft.simulation.actors.random_job_options import QUEUE_NAMES, TENANT_NAMES
from glassraft.simulation.actors.retrying_client_call import ClientCall
from glassraft.simulation.settings import TASK_NAMES

if TYPE_CHECKING:
    from glassraft.simulation.random_world import RandomWorld

MEAN_CALL_INTERVAL_S: Final = 1.0
DECLARED_QUEUE_CHOICES: Final = ((), (), ("default",), ("side",), ("side",), ("side",), QUEUE_NAMES)
"""The queues of a task's declarations. Two make its name ambiguous."""


class Declarer:
    def __init__(self, world: "RandomWorld", random: Random) -> None:
        self._world = world
        self._known_nodes = world.make_client_node_list()
        self._random = random
        self.stopped = False
        self.is_done = False
        self._schedule_next_call()

    def _schedule_next_call(self) -> None:
        self._world.call_later(self._random.expovariate(1 / MEAN_CALL_INTERVAL_S), self._declare)

    def _declare(self) -> None:
        if self.stopped:
            self.is_done = True
            return
        queues = self._random.choice(DECLARED_QUEUE_CHOICES)
        declared = tuple(Declaration(queue, queue, self._draw_options(queue)) for queue in queues)
        [arguments] = encode_declare_commands(dict.fromkeys(TASK_NAMES, declared))
        ClientCall(
            self._world,
            self._known_nodes,
            lambda node, completion: CommandRequest("Declare", arguments, completion),
            lambda outcome: self._schedule_next_call(),
        )

    def _draw_options(self, queue: str) -> dict[str, Any]:
        options = {
            "queue": queue,
            "priority": self._random.choice((-1, 2)),
            "partition": self._random.choice((None, *TENANT_NAMES)),
            "on_dependency": self._random.choice((None, "run")),
        }
        return check_options_before_claim(options)
