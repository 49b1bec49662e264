"""The runner for scripted fault sequences, whose steps each wait for the most damaging point in time.

A fault script is a generator that cuts links, holds back messages and crashes nodes. It yields what it waits for: a
condition or a number of seconds. Everything that it does is possible in a real network, but is too unlikely to
occur at random. Only one script runs at a time.
"""

from collections.abc import Callable, Generator, Iterable, Sequence
from functools import partial
from random import Random
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from glassraft.raft.messages import Message
    from glassraft.simulation.random_world import RandomWorld
    from glassraft.simulation.world.network import MessageWithholder, NetworkLink
    from glassraft.simulation.world.node import Node

WaitCondition = Callable[[], bool] | float
"""The wait between two steps of a scripted fault sequence: until a predicate is true, or a number of seconds."""

FaultScript = Generator[WaitCondition]

MAX_WAIT_IN_ELECTION_TIMEOUTS: Final = 8
"""How long a fault script waits for one condition, in multiples of the maximum election timeout."""

MIN_VOTERS_FOR_FAULT_SCRIPT: Final = 3


def has_committed_in_term(leader: "Node") -> bool:
    """Return True if the node is a leader that has committed an entry from its current term."""
    server = leader.server
    return server.role == "leader" and server.log.term_at(server.commit_index) == server.current_term


class FaultScriptRunner:
    """A scripted fault sequence in progress, with its nodes and the network links and messages that it blocks."""

    def __init__(
        self,
        world: "RandomWorld",
        leader: "Node",
        seed: int,
        script: Callable[["FaultScriptRunner"], FaultScript],
        name: str = "",
    ) -> None:
        """Prepare a fault script. `seed` shuffles the followers, which decides how the script uses each one."""
        self.world = world
        self.leader = leader
        voters = leader.server.configuration.voters
        self.others = [world.nodes[id] for id in voters if id != leader.id]
        """The voters in the leader's configuration, except the leader, in random order."""
        self.random = Random(seed)
        self.random.shuffle(self.others)
        self._incarnations = {node: node.incarnation for node in (leader, *self.others)}
        self._cut_links: list[NetworkLink] = []
        self._holds: list[MessageWithholder] = []
        self._stalled_nodes: Sequence[Node] = ()
        self._condition: Callable[[], bool] | None = None
        self._steps = 0
        self._has_ended = False
        self.name = name or script.__name__
        self._script = script(self)

    @staticmethod
    def can_start(world: "RandomWorld", leader: "Node") -> bool:
        """Return True if there are at least three voters, all are running, and the leader is one of them."""
        voters = leader.server.configuration.voters
        running = [node.id for node in world.running_nodes if node.id in voters]
        return len(running) == len(voters) >= MIN_VOTERS_FOR_FAULT_SCRIPT and leader.id in voters

    # Queries for scripts

    @property
    def voter_count(self) -> int:
        return 1 + len(self.others)

    @property
    def majority_size(self) -> int:
        return self.voter_count // 2 + 1

    @property
    def min_election_timeout_s(self) -> float:
        return self.world.settings.raft.election_shortest_s

    def find_newer_leader(self, nodes: "Sequence[Node]", term: int) -> "Node | None":
        """Return a node among `nodes` that is the leader in a term later than `term`, or None."""
        return next((node for node in nodes if node.server.role == "leader" and node.server.current_term > term), None)

    def wait_for_leader(self, nodes: "Sequence[Node]", term: int) -> "Generator[WaitCondition, None, Node]":
        """Wait until one of `nodes` is the leader in a term later than `term`, and return that node."""
        while True:
            successor = self.find_newer_leader(nodes, term)
            if successor is not None:
                return successor
            yield lambda: self.find_newer_leader(nodes, term) is not None

    # Actions for scripts

    def partition_network(self, *groups: "Sequence[Node]") -> None:
        """Partition the network into the given groups. Nodes that are in no group are isolated."""
        id_groups = [{node.id for node in group} for group in groups]
        labels = [", ".join(f"n{id}" for id in sorted(group)) for group in id_groups]
        self.world.add_transcript_line(f"connected groups from now on: {' | '.join(labels) or 'none'}")
        members = self.world.host_ids
        links = [(a, b) for a in members for b in members if a != b]
        self.cut_network_links(link for link in links if not any(group.issuperset(link) for group in id_groups))

    def cut_network_links(self, links: "Iterable[NetworkLink]") -> None:
        """Cut the given network links, and restore all links that this fault script cut earlier."""
        self.world.network.remove_link_cuts(self._cut_links)
        self._cut_links = list(links)
        self.world.network.add_link_cuts(self._cut_links)

    def withhold_messages(self, predicate: "Callable[[Message], bool]") -> "MessageWithholder":
        """Keep matching messages from being delivered until they are released or the fault script ends."""
        held = self.world.network.withhold_messages(predicate)
        self._holds.append(held)
        return held

    def crash_node(self, node: "Node", down_s: float) -> None:
        """Crash a node as a step of the fault script. Any other crash of one of its nodes aborts the script."""
        del self._incarnations[node]
        self.world.crash_node(node, down_s, power=False)

    def restart_node(self, node: "Node") -> None:
        """Restart a node, and abort the script if the node crashes again unexpectedly."""
        self.world.restart_node(node)
        self._incarnations[node] = node.incarnation

    def stall_queue_database_io(self, nodes: "Sequence[Node]") -> None:
        """Stall I/O on the nodes' queue databases until the script resumes it or ends."""
        self._stalled_nodes = nodes
        for node in nodes:
            node.is_queue_disk_stalled = True

    # Running the script

    def start(self) -> None:
        self._run_next_step()

    def check_wait_condition(self) -> None:
        """Resume the fault script if what it waits for has happened. Called whenever a node has handled inputs."""
        if self._condition is not None and (not self._no_node_has_crashed or self._condition()):
            self._condition = None
            self.world.call_later(0.0, self._run_next_step)  # the node must finish its iteration first

    @property
    def _no_node_has_crashed(self) -> bool:
        return all(
            node.replica is not None and node.incarnation == incarnation
            for node, incarnation in self._incarnations.items()
        )

    def _run_next_step(self) -> None:
        if self._has_ended:
            return
        if not self._no_node_has_crashed:
            return self.stop_and_undo_faults()
        awaited = next(self._script, None)
        self._steps += 1
        if awaited is None:
            if self._steps > 1:  # otherwise the script does not apply to this cluster
                self.world.coverage.record_hit(self.name)
            self.stop_and_undo_faults()
        elif callable(awaited):
            self._condition = awaited
            timeout_s = MAX_WAIT_IN_ELECTION_TIMEOUTS * self.world.settings.raft.election_longest_s
            self.world.call_later(timeout_s, partial(self._on_wait_timeout, self._steps))
            self.check_wait_condition()
        else:
            self.world.call_later(awaited, self._run_next_step)

    def _on_wait_timeout(self, step: int) -> None:
        if step == self._steps:
            self.stop_and_undo_faults()

    def stop_and_undo_faults(self) -> None:
        """Stop the fault script, restore the network links, deliver the withheld messages and resume stalled I/O."""
        if self._has_ended:
            return
        self._has_ended = True
        self._condition = None
        self.world.network.remove_link_cuts(self._cut_links)
        for held in self._holds:
            held.release_messages()
        for node in self._stalled_nodes:
            node.is_queue_disk_stalled = False
        self.world.fault_script = None
