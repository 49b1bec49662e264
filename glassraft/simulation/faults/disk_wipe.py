"""A machine whose disk was emptied, and what people do then: they start its node as new, beside others that have begun.

As a voter it would have forgotten what it promised. The product's own rule decides what becomes of it
(node/bootstrap.py asks the same over connections): refused, its server is removed, and then the machine
joins as a new one. Until then its node is down, and the old disk says what had been promised. Next: faults.py.
"""

from collections.abc import Mapping
from typing import TYPE_CHECKING, Final, Literal

from glassraft.replica.inputs import Applied, NotServed, Result
from glassraft.simulation.actors.membership_admin import Ticket

if TYPE_CHECKING:
    from glassraft.simulation.world.node import Node
    from glassraft.simulation.world.world import World

AGAIN_S: Final = 0.5
"""Between two tries."""

SEED: Final = "of its start as new"

Step = Literal["start it as new", "remove", "add", "done"]


def answer(node: "Node", founders: tuple[int, ...]) -> tuple[tuple[str, ...], Mapping[str, str]]:
    """Whom a node says that it founds its cluster with, and whom it has met: nobody, where its files were there."""
    if node.life > 1:
        return (), {}
    members = tuple(map(str, founders))
    return members, {member: f"of the first start of n{member}" for member in members}


class Emptied:
    """Whoever looks after the machine, one step after the other."""

    def __init__(self, world: "World", id: int) -> None:
        self._world = world
        self.id = id
        self._step: Step = "start it as new"
        self.stopped = False

    @property
    def is_down(self) -> bool:
        """Whether its process does not run, whatever else heals."""
        return self._step in ("start it as new", "remove")

    @property
    def is_done(self) -> bool:
        """Whether its node takes part again."""
        return self._step == "done"

    def go_on(self) -> None:
        """Try the next step; until it is done, again and again."""
        world = self._world
        if world.finished or self._step == "done":
            return
        if self._step == "start it as new":
            self._start_as_new()
        else:
            world.operator.ask(self._step, self.id, Ticket(self._answered))
        world.after(AGAIN_S, self.go_on)

    def _start_as_new(self) -> None:
        """It asks those with whom it would found a cluster, and begins only once all have answered."""
        world, rules = self._world, self._world.parts.rules
        others = [world.nodes[id] for id in world.founders if id != self.id]
        reached = [
            other
            for other in others
            if other.replica is not None
            and not other.paused
            and not world.network.cut_links.keys() & {(self.id, other.id), (other.id, self.id)}
        ]
        answers = [answer(other, world.founders) for other in reached]
        if any(rules.newcomer_is_refused(members, met, str(self.id), SEED) for members, met in answers):
            world.coverage.saw("emptied_nodes_refused")
            world.tell(f"n{self.id} is refused as a new node")
            self._step = "remove"
        elif len(reached) == len(others):
            world.replace_machine(self.id)
            self._step = "done"

    def _answered(self, result: Result) -> None:
        """The operator is told what came of it; whatever is in doubt is asked again."""
        why = result.why if isinstance(result, NotServed) else ""
        if self._step == "remove" and (isinstance(result, Applied) or why == "not_member"):
            self._world.join_anew(self.id)
            self._step = "add"
        elif self._step == "add" and (isinstance(result, Applied) or why == "already_member"):
            self._world.coverage.saw("emptied_nodes_back")
            self._step = "done"
