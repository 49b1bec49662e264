"""A variant of the simulator's `World` in which only the script causes events.

Time advances only on request, the script controls the network, background work takes no time, and a property
violation is reported without ending the run. The Ready loop, disks, job queue and checks are the same as in a
random simulation.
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
"""Number of consecutive message deliveries after which the cluster is assumed to be livelocked."""


RECORD_BEGINS: Final = 1_700_000_000.0
EVENT_S: Final = 0.02
"""Seconds between the timestamps of recorded events, so that a typical scenario plays in about ten seconds."""


class NeverQuiet(GlassraftError):
    """The nodes keep sending messages in response to each other, and the cluster never becomes idle."""


class Witness(Protocol):
    """Receiver of notifications about everything that happens in a scenario."""

    def received(self, message: Message) -> None:
        """Handle a message that is about to be processed by its receiver."""

    def lost(self, message: Message) -> None:
        """Handle a message that will never reach its receiver."""

    def held(self, message: Message) -> None:
        """Handle a message that the network has held back instead of delivering."""

    def noted(self, node: Node, note: TraceEvent) -> None:
        """Handle a trace event emitted by a node's Raft server."""

    def answered(self, node: Node, asked: str, result: Result) -> None:
        """Handle a node's response to the client request that `label` describes."""

    def ended(self, node: Node, why: str) -> None:
        """Handle a crash that the script had scheduled with `crash ... before`."""

    def broke(self, broken: PropertyViolation) -> None:
        """Handle a property violation detected by the simulator's checks."""


class ClocksByHand(ClusterClock):
    """A cluster clock that never reports clock skew, since firing a timer advances only one node's clock."""

    def ahead_ms(self, now: float, wall_ms: int) -> dict[int, int]:
        return {}


class ScenarioWorld(World):
    """A simulated cluster of running nodes n1 to nN, followed by spare nodes that are not members yet."""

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
        """Create and start the nodes.

        `seed` determines all randomness: election timeouts, and which writes survive a power failure.
        `record_dir` is the directory for event files, if any.
        """
        self.witness = witness
        self._events = 0
        self._told_links: dict[tuple[int, int], list[tuple[int, int]]] = {}
        """Cut (sender, receiver) links last written to each event file, by node ID and incarnation."""
        self._has_broken = False
        super().__init__(seed, settings_by_hand(size, spares, raft), parts, _make_node, record)

    def _make_network(self, random: Random) -> NetworkByHand:
        return NetworkByHand(self, random)

    def _make_checks(self) -> Checks:
        return ChecksThatTell(self)

    def event_time(self, node: Node) -> float:
        """Return evenly spaced event timestamps, because simulated time is frozen or advances for one node only."""
        self._events += 1
        return RECORD_BEGINS + self._events * EVENT_S

    def remark(self, text: str) -> None:
        """Write a script comment to the event file of the first running node."""
        for node in self.nodes.values():
            if node.replica is not None:
                node.writer.write("remark", node.server.current_term, text=text)
                return

    def tell_links(self) -> None:
        """Write a `links` event, as real nodes do, for each running node whose cut links have changed."""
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

    # Operations used by commands

    def resolve(self) -> None:
        """Deliver messages until none is in flight, without advancing time."""
        for _ in range(ENOUGH_DELIVERIES):
            if not self.network.deliver_next():
                return
        raise NeverQuiet(f"still not quiet after {ENOUGH_DELIVERIES:,} messages")

    def stand_still(self, seconds: float) -> None:
        """Advance time without firing timers. Timers that become due fire when their node next runs."""
        self.time.now += seconds

    def let_run(self, seconds: float) -> None:
        """Advance time, firing each timer when it is due and delivering the resulting messages."""

        def settled() -> bool:
            self.resolve()
            return False

        self.run(seconds, until=settled)

    def fire_timer(self, node: Node) -> None:
        """Advance one node's clocks to its server's next deadline and fire that timer."""
        node.clock.skip_to(node.server.next_deadline)
        node.take_turn()

    def act(self, node: Node, inputs: Sequence[Input]) -> None:
        """Add inputs to a node's inbox and process them together in its Ready loop."""
        node.inbox += inputs
        node.take_turn()

    def end(self, node: Node, *, power: bool) -> None:
        """Terminate a node's process. If `power` is True, also discard its unsynced writes."""
        self._ends(node, power)

    def add_machine(self) -> None:
        """Start an additional node that has the next free ID and is not a cluster member."""
        id = len(self.members) + 1
        self.members = (*self.members, id)
        self.addresses = {**self.addresses, id: ("sim", FIRST_PORT + id)}
        self.nodes[id] = self._make_node(self, id, self._make_clock(id), self.stream(f"n{id}"))
        self.nodes[id].start()

    def is_under_way(self, sender: Node, message: Message) -> None:
        """Put a message in flight and record it in the sender's event file as if the node had sent it."""
        recorder = sender.up.recorder
        id = recorder.next_message_id()
        recorder.sent(message, id)
        self.network.take_over(
            sender, message, MessageMetadata(id, recorder.writer.clock, sender.clock.wall_ms())
        )

    def look(self, node: Node) -> None:
        """Commit a node's queue database so that readers see everything that the node has applied."""
        try:
            node.commit()
        except Cut:
            self.node_died(node)

    def answer(self, node: Node, asked: str, result: Result, committed_before: int) -> None:
        """Report a response to a client request, and check it if it is a read. Runs inside the node's Ready loop."""
        node.effect("answer")
        self.witness.answered(node, asked, result)
        if isinstance(result, Confirmed):
            self.read_answered(node, committed_before)

    # Callbacks from running nodes

    @contextmanager
    def told(self) -> Iterator[None]:
        """Pass a property violation raised in the `with` block to the observer, and let the run continue.

        A violation interrupts a check before it has recorded everything that later checks look up, so LookupError
        is ignored from then on.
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
        super().node_cut(node, cut)
        self.witness.ended(node, f"before {node.last_cut_at}")

    def node_died(self, node: Node) -> None:
        """Leave a crashed node down until the script restarts it."""
        self.end(node, power=self._cut_with.power)

    def node_started(self, node: Node) -> None:
        with self.told():
            super().node_started(node)
        self.tell_links()

    def node_sends(self, node: Node, message: Message) -> None:
        with self.told():
            super().node_sends(node, message)

    def node_noted(self, node: Node, note: TraceEvent) -> None:
        self.witness.noted(node, note)
        with self.told():
            super().node_noted(node, note)

    def node_applied(self, node: Node, entry: Entry, outcome: Outcome) -> None:
        with self.told():
            super().node_applied(node, entry, outcome)

    def node_installed(self, node: Node, applied_before: int) -> None:
        with self.told():
            super().node_installed(node, applied_before)

    def node_settled(self, node: Node) -> None:
        with self.told():
            super().node_settled(node)

    def read_answered(self, node: Node, committed_before: int) -> None:
        with self.told():
            super().read_answered(node, committed_before)


class ChecksThatTell(Checks):
    """Invariant checks that report violations detected during disk operations instead of raising them."""

    def __init__(self, world: ScenarioWorld) -> None:
        super().__init__(world)
        self._told = world.told

    def saved(self, node: Node, entries: Sequence[Entry]) -> None:
        with self._told():
            super().saved(node, entries)

    def committed_on(self, node: Node, first: int) -> LogPosition | None:
        with self._told():
            return super().committed_on(node, first)
        return None

    def compacted(self, node: Node, base: LogPosition) -> None:
        with self._told():
            super().compacted(node, base)

    def truncated(self, node: Node, committed: LogPosition) -> None:
        with self._told():
            super().truncated(node, committed)


class SnapshotsAtOnce(MemorySnapshots):
    """In-memory snapshots whose background work finishes right after the pending deliveries, in zero time."""

    def _begin(self) -> None:
        network = self.node.world.network
        assert isinstance(network, NetworkByHand)
        network.soon(self._end)


def _make_node(world: World, id: int, clock: NodeClock, random: Random) -> Node:
    return node_in_memory(world, id, clock, random, SnapshotsAtOnce)


def settings_by_hand(size: int, spares: int, raft: RaftSettings) -> Settings:
    """Return simulator settings with no automatic clients or workers, and no batching of inputs."""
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
