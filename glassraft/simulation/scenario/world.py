"""The world of a scenario: the simulator's own, in which nothing happens but what the script says.

Time stands still unless it is let pass, messages go by a network that is led by hand, work beside
the turns is done at once, and a property that breaks is told instead of ending the run. Everything
else is real: turn, disks, queue and checks. Next: scenario.py, whose words act on it.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from random import Random
from typing import Final, Protocol

from glassraft.errors import GlassraftError
from glassraft.events.link_faults import CUT
from glassraft.jobqueue.machine.machine import Outcome
from glassraft.raft.messages import Entry, LogPosition, Message
from glassraft.raft.ready import TraceEvent
from glassraft.raft.settings import Settings as RaftSettings
from glassraft.replica.cluster_clock import ClusterClock
from glassraft.replica.inputs import Confirmed, Input, MessageMetadata, Result
from glassraft.simulation.checks.raft_invariants import Checks, PropertyViolation
from glassraft.simulation.run import node_in_memory
from glassraft.simulation.scenario.network import NetworkByHand
from glassraft.simulation.settings import Settings
from glassraft.simulation.world.clock import NodeClock
from glassraft.simulation.world.components import Components
from glassraft.simulation.world.node import ArmedCut, Cut, Node
from glassraft.simulation.world.snapshots import MemorySnapshots
from glassraft.simulation.world.world import FIRST_PORT, World

ENOUGH_DELIVERIES: Final = 100_000
"""A scenario that is not quiet after so many messages never will be."""


RECORD_BEGINS: Final = 1_700_000_000.0
EVENT_S: Final = 0.02
"""A recorded scenario takes some ten seconds, whatever its clocks say."""


class NeverQuiet(GlassraftError):
    """Messages lead to messages without end."""


class Witness(Protocol):
    """Sees everything that happens in a scenario."""

    def received(self, message: Message) -> None:
        """The receiver is about to step it."""

    def lost(self, message: Message) -> None:
        """It reaches nobody."""

    def held(self, message: Message) -> None:
        """It is kept back."""

    def noted(self, node: Node, note: TraceEvent) -> None:
        """A server noted what happened."""

    def answered(self, node: Node, asked: str, result: Result) -> None:
        """Who asked a node for something is told what came of it."""

    def ended(self, node: Node, why: str) -> None:
        """A process ended by itself, where it was to."""

    def broke(self, broken: PropertyViolation) -> None:
        """A property does not hold."""


class ClocksByHand(ClusterClock):
    """Time passes for one node alone where its timer runs out: no clock is wrong because of that."""

    def ahead_ms(self, now: float, wall_ms: int) -> dict[int, int]:
        """Of nobody, so that nobody is told to set a clock right."""
        return {}


class ScenarioWorld(World):
    """Servers n1 to nN, all started, and spare ones after them in no configuration yet."""

    network: NetworkByHand
    cluster_clock = ClocksByHand

    def __init__(
        self,
        size: int,
        raft: RaftSettings,
        parts: Components,
        witness: Witness,
        *,
        spares: int = 0,
        seed: object = 0,
        record: Path | None = None,
    ) -> None:
        """`seed` is all chance that there is: timeouts, and what a failing disk keeps. `record`: as World's."""
        self.witness = witness
        self._events = 0
        self._told_links: dict[tuple[int, int], list[tuple[int, int]]] = {}
        """By node and life, which ways its events say to be cut, by who sends to whom."""
        self._has_broken = False
        super().__init__(seed, settings_by_hand(size, spares, raft), parts, _make_node, record)

    def _make_network(self, random: Random) -> NetworkByHand:
        return NetworkByHand(self, random)

    def _make_checks(self) -> Checks:
        return ChecksThatTell(self)

    def event_time(self, node: Node) -> float:
        """Here time stands still, or passes for one node alone. So events are stamped one after another, to be seen."""
        self._events += 1
        return RECORD_BEGINS + self._events * EVENT_S

    def remark(self, text: str) -> None:
        """Let the event files say what the script's author does."""
        for node in self.nodes.values():
            if node.replica is not None:
                node.writer.write("remark", node.server.current_term, text=text)
                return

    def tell_links(self) -> None:
        """Let the event files say which links are cut, as real nodes do."""
        cut = set(self.network.cut_links)
        for node in self.nodes.values():
            if node.replica is None:
                continue
            ways = sorted(way for way in cut if node.id in way)
            if ways != self._told_links.get((node.id, node.life), []):
                self._told_links[node.id, node.life] = ways
                peers = [peer for peer in self.nodes if {(node.id, peer), (peer, node.id)} <= cut]
                rows = [[*way, *CUT] for way in ways]
                node.writer.write("links", node.server.current_term, cut=peers, ways=rows)

    # What is done

    def resolve(self) -> None:
        """Deliver until nothing is under way. No time passes."""
        for _ in range(ENOUGH_DELIVERIES):
            if not self.network.deliver_next():
                return
        raise NeverQuiet(f"still not quiet after {ENOUGH_DELIVERIES:,} messages")

    def stand_still(self, seconds: float) -> None:
        """So much time passes, and nothing happens: timers that are due meanwhile run out later."""
        self.time.now += seconds

    def let_run(self, seconds: float) -> None:
        """So much time passes, and each timer runs out when it is due."""

        def settled() -> bool:
            self.resolve()
            return False

        self.run(seconds, until=settled)

    def fire_timer(self, node: Node) -> None:
        """The server's next timer runs out: its own clocks move on to there."""
        node.clock.skip_to(node.server.next_deadline)
        node.take_turn()

    def act(self, node: Node, inputs: Sequence[Input]) -> None:
        """A node takes these in together, and does what comes of them."""
        node.inbox += inputs
        node.take_turn()

    def end(self, node: Node, *, power: bool) -> None:
        """A process ends; `power`: and with it all that was not synced."""
        self._ends(node, power)

    def add_machine(self) -> None:
        """One more starts, with the next number, in no configuration."""
        id = len(self.members) + 1
        self.members = (*self.members, id)
        self.addresses = {**self.addresses, id: ("sim", FIRST_PORT + id)}
        self.nodes[id] = self._make_node(self, id, self._make_clock(id), self.stream(f"n{id}"))
        self.nodes[id].start()

    def is_under_way(self, sender: Node, message: Message) -> None:
        """This message is on its way, as if it had been sent."""
        recorder = sender.up.recorder
        id = recorder.next_message_id()
        recorder.sent(message, id)
        self.network.take_over(
            sender, message, MessageMetadata(id, recorder.writer.clock, sender.clock.wall_ms())
        )

    def look(self, node: Node) -> None:
        """Let readers see what a node has applied."""
        try:
            node.commit()
        except Cut:
            self.node_died(node)

    def answer(self, node: Node, asked: str, result: Result, committed_before: int) -> None:
        """An answer goes out, from within the node's turn."""
        node.effect("answer")
        self.witness.answered(node, asked, result)
        if isinstance(result, Confirmed):
            self.read_answered(node, committed_before)

    # What nodes tell while they run

    @contextmanager
    def told(self) -> Iterator[None]:
        """A property that breaks is seen, and the run goes on.

        A check that was left in its middle has not noted all that a later one looks for.
        """
        try:
            yield
        except PropertyViolation as broken:
            self._has_broken = True
            self.witness.broke(broken)
        except LookupError:
            if not self._has_broken:
                raise

    def node_cut(self, node: Node, cut: ArmedCut) -> None:
        """The process ends between two effects."""
        super().node_cut(node, cut)
        self.witness.ended(node, f"before {node.last_cut_at}")

    def node_died(self, node: Node) -> None:
        """The turn was left, and nobody starts the process again but the script."""
        self.end(node, power=self._cut_with.power)

    def node_started(self, node: Node) -> None:
        """A process begins."""
        with self.told():
            super().node_started(node)
        self.tell_links()

    def node_sends(self, node: Node, message: Message) -> None:
        """A message goes out."""
        with self.told():
            super().node_sends(node, message)

    def node_noted(self, node: Node, note: TraceEvent) -> None:
        """A server noted what happened."""
        self.witness.noted(node, note)
        with self.told():
            super().node_noted(node, note)

    def node_applied(self, node: Node, entry: Entry, outcome: Outcome) -> None:
        """A node applied an entry."""
        with self.told():
            super().node_applied(node, entry, outcome)

    def node_installed(self, node: Node, applied_before: int) -> None:
        """A node went on from a snapshot."""
        with self.told():
            super().node_installed(node, applied_before)

    def node_settled(self, node: Node) -> None:
        """A node's turn is over."""
        with self.told():
            super().node_settled(node)

    def read_answered(self, node: Node, committed_before: int) -> None:
        """A linearizable read was answered by this node; so much was committed when it was asked for."""
        with self.told():
            super().read_answered(node, committed_before)


class ChecksThatTell(Checks):
    """What a disk asks for by itself is seen like all else."""

    def __init__(self, world: ScenarioWorld) -> None:
        super().__init__(world)
        self._told = world.told

    def saved(self, node: Node, entries: Sequence[Entry]) -> None:
        """These entries are on a node's disk now."""
        with self._told():
            super().saved(node, entries)

    def committed_on(self, node: Node, first: int) -> LogPosition | None:
        """The last committed entry that this disk has at `first` or behind it."""
        with self._told():
            return super().committed_on(node, first)
        return None

    def compacted(self, node: Node, base: LogPosition) -> None:
        """Entries went from a node's log."""
        with self._told():
            super().compacted(node, base)

    def truncated(self, node: Node, committed: LogPosition) -> None:
        """A log was cut, and written on; that had been its last committed entry."""
        with self._told():
            super().truncated(node, committed)


class SnapshotsAtOnce(MemorySnapshots):
    """Work beside the turns takes no time: it is done after all that is under way."""

    def _begin(self) -> None:
        network = self.node.world.network
        assert isinstance(network, NetworkByHand)
        network.soon(self._end)


def _make_node(world: World, id: int, clock: NodeClock, random: Random) -> Node:
    return node_in_memory(world, id, clock, random, SnapshotsAtOnce)


def settings_by_hand(size: int, spares: int, raft: RaftSettings) -> Settings:
    """No clients and no workers but those of the script, and each arrival is stepped on its own."""
    return Settings(
        nodes=size,
        spares=spares,
        raft=raft,
        together=0.0,
        client_widths=(),
        client_gap_s=1.0,
        client_loss=0.0,
        clocks_apart_s=0.0,
        patience_s=1.0,
        workers=0,
    )
