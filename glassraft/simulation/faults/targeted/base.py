"""Execution of targeted faults, whose steps each wait for the most damaging point in time.

A fault script is a generator that cuts links, holds back messages and crashes nodes. It yields what it waits for:
a condition or a number of seconds. Everything that it does is possible in a real network, but is too unlikely to
occur at random. Only one script runs at a time.
"""

from collections.abc import Callable, Generator, Iterable, Sequence
from functools import partial
from random import Random
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from glassraft.raft.messages import Message
    from glassraft.simulation.world.network import Hold, Link
    from glassraft.simulation.world.node import Node
    from glassraft.simulation.world.world import World

Awaited = Callable[[], bool] | float
"""A fault script's wait condition: a predicate that must become true, or a number of seconds."""

FaultScript = Generator[Awaited, None, None]

PATIENCE: Final = 8
"""How long a fault script waits for one condition, in multiples of the maximum election timeout."""

SMALLEST_CAST: Final = 3


def has_begun(leader: "Node") -> bool:
    """Return True if the node is a leader that has committed an entry from its current term."""
    server = leader.server
    return server.role == "leader" and server.log.term_at(server.commit_index) == server.current_term


class TargetedFault:
    """A running fault script, with the nodes that it uses and the links and messages that it blocks."""

    def __init__(
        self, world: "World", leader: "Node", which: int, story: Callable[["TargetedFault"], FaultScript]
    ) -> None:
        """Prepare the script. `seed` determines the roles of the voters other than the leader."""
        self.world = world
        self.leader = leader
        voters = leader.server.configuration.voters
        self.others = [world.nodes[id] for id in voters if id != leader.id]
        """The voters in the leader's configuration, except the leader, in random order."""
        self.random = Random(which)
        self.random.shuffle(self.others)
        self._lives = {node: node.life for node in (leader, *self.others)}
        self._cut: list[Link] = []
        self._holds: list[Hold] = []
        self._stand: Sequence[Node] = ()
        self._awaited: Callable[[], bool] | None = None
        self._steps = 0
        self._is_over = False
        self.name = story.__name__
        self._story = story(self)

    @staticmethod
    def has_its_cast(world: "World", leader: "Node") -> bool:
        """Return True if there are at least three voters, all are running, and the leader is one of them."""
        voters = leader.server.configuration.voters
        running = [node.id for node in world.running if node.id in voters]
        return len(running) == len(voters) >= SMALLEST_CAST and leader.id in voters

    # Queries for scripts

    @property
    def voters(self) -> int:
        return 1 + len(self.others)

    @property
    def majority(self) -> int:
        """Number of voters that form a majority."""
        return self.voters // 2 + 1

    @property
    def shortest_s(self) -> float:
        return self.world.settings.raft.election_shortest_s

    def successor(self, nodes: "Sequence[Node]", term: int) -> "Node | None":
        """Return a node among `nodes` that is the leader in a term later than `term`, or None."""
        return next(
            (node for node in nodes if node.server.role == "leader" and node.server.current_term > term), None
        )

    def next_leader(self, nodes: "Sequence[Node]", term: int) -> "Generator[Awaited, None, Node]":
        """Wait until one of `nodes` is the leader in a term later than `term`, and return that node."""
        while True:
            successor = self.successor(nodes, term)
            if successor is not None:
                return successor
            yield lambda: self.successor(nodes, term) is not None

    # Actions for scripts

    def only(self, *groups: "Sequence[Node]") -> None:
        """Partition the network into the given groups. Nodes that are in no group are isolated."""
        whole = [{node.id for node in group} for group in groups]
        parts = [", ".join(f"n{id}" for id in sorted(group)) for group in whole]
        self.world.tell(f"from now on hear each other: {' | '.join(parts) or 'none'}")
        members = self.world.members
        links = [(a, b) for a in members for b in members if a != b]
        self.cut(link for link in links if not any(group.issuperset(link) for group in whole))

    def cut(self, links: "Iterable[Link]") -> None:
        """Cut the given links, and restore all links that this script cut earlier."""
        self.world.network.join(self._cut)
        self._cut = list(links)
        self.world.network.cut(self._cut)

    def hold(self, wanted: "Callable[[Message], bool]") -> "Hold":
        """Hold back matching messages until they are released, at the latest when the script ends."""
        held = self.world.network.hold(wanted)
        self._holds.append(held)
        return held

    def crash(self, node: "Node", down_s: float) -> None:
        """Crash a node without aborting the script, as a crash of one of its nodes otherwise would."""
        del self._lives[node]
        self.world.crash(node, down_s, power=False)

    def restart(self, node: "Node") -> None:
        """Restart a node, and abort the script if the node crashes again unexpectedly."""
        self.world.restart(node)
        self._lives[node] = node.life

    def let_queues_stand(self, nodes: "Sequence[Node]") -> None:
        """Stall I/O on the nodes' queue databases until the script resumes it or ends."""
        self._stand = nodes
        for node in nodes:
            node.queue_stands = True

    # Running the script

    def begin(self) -> None:
        self._go_on()

    def look(self) -> None:
        """Resume the script if its condition holds. This is called after every Ready loop iteration."""
        if self._awaited is not None and (not self._all_live or self._awaited()):
            self._awaited = None
            self.world.after(0.0, self._go_on)  # the node must finish its iteration first

    @property
    def _all_live(self) -> bool:
        return all(node.replica is not None and node.life == life for node, life in self._lives.items())

    def _go_on(self) -> None:
        if self._is_over:
            return
        if not self._all_live:
            return self.end()
        awaited = next(self._story, None)
        self._steps += 1
        if awaited is None:
            if self._steps > 1:  # otherwise the script does not apply to this cluster
                self.world.coverage.saw(self.name)
            self.end()
        elif callable(awaited):
            self._awaited = awaited
            patience_s = PATIENCE * self.world.settings.raft.election_longest_s
            self.world.after(patience_s, partial(self._give_up, self._steps))
            self.look()
        else:
            self.world.after(awaited, self._go_on)

    def _give_up(self, step: int) -> None:
        if step == self._steps:
            self.end()

    def end(self) -> None:
        """Stop the script, restore its links, release its held messages and resume stalled I/O."""
        if self._is_over:
            return
        self._is_over = True
        self._awaited = None
        self.world.network.join(self._cut)
        for held in self._holds:
            held.release()
        for node in self._stand:
            node.queue_stands = False
        self.world.fault = None
