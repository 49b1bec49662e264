"""The kinds of faults: how each is drawn from the seed, and what it does to the simulated world.

A fault often selects its target by role, such as "leader", because well-timed faults find the most bugs. If no
node has that role, nothing happens. A temporary fault undoes itself after its duration, and `World.heal` undoes
all of them at once. The class and field names appear in traces and in shrunk schedules.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from random import Random
from typing import TYPE_CHECKING, ClassVar, Final

from glassraft.simulation.faults.targeted import STORIES, snapshots
from glassraft.simulation.faults.targeted.base import FaultScript, TargetedFault
from glassraft.simulation.world.network import Weather
from glassraft.simulation.world.node import ArmedCut

if TYPE_CHECKING:
    from glassraft.simulation.world.network import Link
    from glassraft.simulation.world.node import Node
    from glassraft.simulation.world.world import World

EFFECTS: Final = (
    "save", "sync", "saved", "send", "apply", "commit", "answer", "elected", "first_commit",
    "chunk", "place", "install", "installed", "compact",
)  # fmt: skip
"""The effects before which a crash can be injected. "saved" is the point just after persisting."""

ROLES: Final = ("leader", "candidate", "ahead", "behind")

FEWEST_MEMBERS = 2
"""Cluster size at or below which no server is removed and no disk is wiped."""

LEASED_DRIFT = 0.4
"""Factor that scales clock drift when lease reads are enabled, to keep it within the assumed bound."""

UNHEARD = 0.6
"""Probability that a leader hit by `StillbornLeader` also loses its outgoing links."""


def _some_node(random: Random) -> str:
    """Return a random target for a fault: a role or a node name, with equal probability."""
    return random.choice(ROLES) if random.random() < 0.5 else f"n{random.randrange(1, 8)}"


def _short(random: Random, most_s: float) -> float:
    return round(random.uniform(0.05, most_s), 3)


def node_meant(world: "World", who: str) -> "Node | None":
    """Return the running node with a role ("leader") or name ("n3", modulo the node count), or None."""
    running = world.running
    if not running:
        return None
    if who == "leader":
        return max(world.leaders, key=lambda node: node.server.current_term, default=None)
    if who == "candidate":
        return next(
            (node for node in running if node.server.role != "leader" and node.server.leader_id is None), None
        )
    if who in ("ahead", "behind"):
        best = max if who == "ahead" else min
        return best(running, key=lambda node: (node.server.log.last.term, node.server.log.last.index))
    node = world.nodes[world.members[int(who[1:]) % len(world.members)]]
    return node if node.replica is not None else None


@dataclass(frozen=True)
class Fault(ABC):
    """A fault that is injected `at` seconds after the start of its fault phase."""

    at: float

    @classmethod
    @abstractmethod
    def draw(cls, random: Random, at: float) -> "Fault":
        """Return a fault of this kind with random parameters, scheduled for time `at`."""

    @abstractmethod
    def happen(self, world: "World") -> None:
        """Apply the fault to the simulated world."""


@dataclass(frozen=True)
class NumberedFault(Fault):
    """A fault that selects its target by `number` modulo the number of choices, to fit any cluster size."""

    number: int = 0

    @classmethod
    def draw(cls, random: Random, at: float) -> Fault:
        return cls(at, random.randrange(1 << 16))


@dataclass(frozen=True)
class NodeFault(Fault):
    """A fault that affects the node selected by `who`, a role or a name, if that node is running."""

    who: str

    def happen(self, world: "World") -> None:
        node = node_meant(world, self.who)
        if node is not None:
            self.strike(world, node)

    @abstractmethod
    def strike(self, world: "World", node: "Node") -> None:
        """Apply the fault to the node that `who` selects."""


@dataclass(frozen=True)
class LastingFault(NodeFault):
    """A fault that affects one node for `lasts_s` seconds."""

    lasts_s: float

    longest_s: ClassVar[float] = 1.5

    @classmethod
    def draw(cls, random: Random, at: float) -> Fault:
        return cls(at, _some_node(random), _short(random, cls.longest_s))


# Crashes and pauses


@dataclass(frozen=True)
class Crash(LastingFault):
    """A fault that kills a node's process and restarts it after `lasts_s` seconds."""

    power: bool = False
    """Whether the crash is a power failure, which also loses unsynced writes."""

    @classmethod
    def draw(cls, random: Random, at: float) -> Fault:
        return cls(at, _some_node(random), _short(random, 1.5), random.random() < 0.4)

    def strike(self, world: "World", node: "Node") -> None:
        world.crash(node, self.lasts_s, power=self.power)


@dataclass(frozen=True)
class CutTurn(NodeFault):
    """A fault that crashes a node between two effects of a Ready loop iteration."""

    cut: ArmedCut

    @classmethod
    def draw(cls, random: Random, at: float) -> Fault:
        effect = random.choice((*EFFECTS, "saved", "saved", "compact", "commit", "any"))
        who = "leader" if random.random() < 0.5 and effect != "elected" else _some_node(random)
        down_s, left = _short(random, 1.2), random.choice((0, 0, 1, 3, 9))
        return cls(at, who, ArmedCut(effect, left, down_s, random.random() < 0.5))

    def strike(self, world: "World", node: "Node") -> None:
        node.armed.append(replace(self.cut))


@dataclass(frozen=True)
class StillbornLeader(Fault):
    """A fault that crashes the next leader soon after its election, which produces Figure 8's logs."""

    cut: ArmedCut

    @classmethod
    def draw(cls, random: Random, at: float) -> Fault:
        left = 0 if random.random() < 0.1 else random.randrange(3, 25)
        return cls(at, ArmedCut("any", left, _short(random, 1.0), random.random() < 0.3))

    def happen(self, world: "World") -> None:
        """Register the fault with the world, which triggers it at the next election."""
        world.stillborn.append(self)

    def is_elected(self, world: "World", node: "Node") -> None:
        if world.chance(UNHEARD):
            _cut_links(world, _from(world, node), self.cut.down_s)
        node.armed.append(replace(self.cut))


@dataclass(frozen=True)
class CutReceiver(Fault):
    """A fault that crashes the next node to receive a snapshot, during or just after the transfer."""

    cut: ArmedCut

    @classmethod
    def draw(cls, random: Random, at: float) -> Fault:
        return cls(at, snapshots.receiver_cut(random))

    def happen(self, world: "World") -> None:
        """Register the crash point with the world, which arms it when the next snapshot chunk arrives."""
        world.receiver_cuts.append(replace(self.cut))


@dataclass(frozen=True)
class MajorityDown(Fault):
    """A simultaneous power failure of a majority of the nodes."""

    down_s: float

    @classmethod
    def draw(cls, random: Random, at: float) -> Fault:
        return cls(at, _short(random, 1.0))

    def happen(self, world: "World") -> None:
        for node in world.running[: len(world.members) // 2 + 1]:
            world.crash(node, self.down_s, power=True)


@dataclass(frozen=True)
class Blackout(Fault):
    """A power failure of all nodes, during which all wall clocks advance by about 15 minutes."""

    passes_ms: int
    down_s: ClassVar[float] = 0.6

    @classmethod
    def draw(cls, random: Random, at: float) -> Fault:
        return cls(at, random.randrange(700_000, 1_200_000))

    def happen(self, world: "World") -> None:
        for node in world.running:
            world.crash(node, self.down_s, power=True)
        world.after(self.down_s / 2, partial(self._time_passes, world))

    def _time_passes(self, world: "World") -> None:
        if world.running:
            return  # a node is still running, so this is not a blackout
        world.coverage.saw("blackouts")
        for node in world.nodes.values():
            node.clock.jump_wall(self.passes_ms)
        if not world.coverage["clock_jumps"]:
            world.queue_checks.all_is_dark(world.time.now, world.settings.clocks_apart_s)


class EmptyDisk(LastingFault):
    """A power failure that wipes a node's disk. An operator then tries to start the node as a new one."""

    def strike(self, world: "World", node: "Node") -> None:
        """Wipe the disk of an initial member, at most once per run and only if a majority remains."""
        is_possible = node.id in world.founders and node.id in world.cluster and world.emptied is None
        if not is_possible or len(world.cluster) <= FEWEST_MEMBERS:
            return
        if node.clock.busy_until <= world.time.now:
            world.coverage.saw("disks_emptied")
            world.empty_disk(node, self.lasts_s)


class Pause(LastingFault):
    """A fault that suspends a node's process while its connections stay open."""

    def strike(self, world: "World", node: "Node") -> None:
        """Pause the node, and resume it later unless it has restarted in the meantime."""
        if not node.paused:
            world.coverage.saw("pauses")
            node.paused = True
            world.after(self.lasts_s, partial(self._resume, node, node.life))

    def _resume(self, node: "Node", life: int) -> None:
        if node.life == life:
            node.resume()


# Network faults


def _from(world: "World", node: "Node") -> "list[Link]":
    return [(node.id, other) for other in world.members if other != node.id]


def _to(world: "World", node: "Node") -> "list[Link]":
    return [(other, node.id) for other in world.members if other != node.id]


def _cut_links(world: "World", links: "list[Link]", lasts_s: float) -> None:
    world.network.cut(links)
    world.until_calm(lasts_s, partial(world.network.join, links))


class Isolate(LastingFault):
    """A fault that disconnects a node from all other nodes in both directions."""

    @classmethod
    def draw(cls, random: Random, at: float) -> Fault:
        """Draw an isolation fault, usually for the leader or the node with the most up-to-date log."""
        return cls(at, random.choice(("leader", "ahead", _some_node(random))), _short(random, 2.5))

    def strike(self, world: "World", node: "Node") -> None:
        if node.server.role == "leader":
            world.coverage.saw("leader_isolated")
        elif self.who == "ahead":
            world.coverage.saw("ahead_isolated")
        _cut_links(world, _from(world, node) + _to(world, node), self.lasts_s)


class Deafen(LastingFault):
    """A one-way network partition in which a node can send messages but not receive them."""

    def strike(self, world: "World", node: "Node") -> None:
        world.coverage.saw("one_way_cuts")
        _cut_links(world, _to(world, node), self.lasts_s)


class Silence(LastingFault):
    """A one-way network partition in which a node can receive messages but not send them."""

    def strike(self, world: "World", node: "Node") -> None:
        world.coverage.saw("one_way_cuts")
        _cut_links(world, _from(world, node), self.lasts_s)


@dataclass(frozen=True)
class Split(Fault):
    """A network partition into two random groups. If `with_leader` is set, the first contains the leader."""

    with_leader: bool
    lasts_s: float
    number: int

    @classmethod
    def draw(cls, random: Random, at: float) -> Fault:
        return cls(at, random.choice((True, False)), _short(random, 2.5), random.randrange(1 << 16))

    def happen(self, world: "World") -> None:
        members = list(world.members)
        Random(self.number).shuffle(members)
        leader = node_meant(world, "leader") if self.with_leader else None
        if leader is not None:
            members.remove(leader.id)
            members.insert(0, leader.id)
        middle = 1 + self.number % max(1, len(members) - 1)
        one, other = members[:middle], members[middle:]
        world.coverage.saw("partitions")
        _cut_links(world, [link for a in one for b in other for link in ((a, b), (b, a))], self.lasts_s)


class Lag(LastingFault):
    """A fault that delays all messages to one node."""

    longest_s = 1.2

    def strike(self, world: "World", node: "Node") -> None:
        world.network.lagging[node.id] = world.time.now + self.lasts_s


@dataclass(frozen=True)
class BadWeather(Fault):
    """A fault that temporarily loses, duplicates and delays messages throughout the network."""

    lasts_s: float
    weather: Weather

    @classmethod
    def draw(cls, random: Random, at: float) -> Fault:
        """Draw a fault profile. Each rate is sometimes zero, so that one effect does not mask another."""

        def up_to(most: float) -> float:
            return round(random.choice((0.0, most / 4, most)), 3)

        weather = Weather(
            loss=up_to(0.2),
            doubled=up_to(0.2),
            slow=up_to(0.15),
            slow_s=random.choice((1.0, 4.0)),
            reported=random.choice((0.0, 0.5, 1.0)),
        )
        return cls(at, _short(random, 3.0), weather)

    def happen(self, world: "World") -> None:
        before, world.network.weather = world.network.weather, self.weather
        world.until_calm(self.lasts_s, partial(setattr, world.network, "weather", before))


@dataclass(frozen=True)
class UnheardRefusals(Fault):
    """A fault that drops the queue's rejections, so clients retry after the cause may have disappeared."""

    lasts_s: float

    @classmethod
    def draw(cls, random: Random, at: float) -> Fault:
        return cls(at, _short(random, 3.0))

    def happen(self, world: "World") -> None:
        world.refusals_unheard_until = world.time.now + self.lasts_s


# Clocks and disks


@dataclass(frozen=True)
class Jump(NodeFault):
    """A fault that sets a node's wall clock forwards or backwards by `by_ms` milliseconds."""

    by_ms: int

    @classmethod
    def draw(cls, random: Random, at: float) -> Fault:
        by_ms = random.choice((-1, 1)) * random.choice((200, 3_000, 60_000))
        return cls(at, _some_node(random), by_ms)

    def strike(self, world: "World", node: "Node") -> None:
        world.coverage.saw("clock_jumps")
        node.clock.jump_wall(self.by_ms)


@dataclass(frozen=True)
class Drift(NodeFault):
    """A fault that makes a node's clocks run faster or slower."""

    rate: float

    @classmethod
    def draw(cls, random: Random, at: float) -> Fault:
        """Draw a clock drift whose rate is between the slowest and fastest rates in world/clock.py."""
        return cls(at, _some_node(random), round(random.uniform(0.9, 1.1), 3))

    def strike(self, world: "World", node: "Node") -> None:
        """Set the node's clock rate. With lease reads, keep it within the drift that leases tolerate."""
        share = LEASED_DRIFT if world.settings.raft.lease_reads else 1.0
        node.clock.set_rate(1.0 + (self.rate - 1.0) * share)
        node.changed_clock()


@dataclass(frozen=True)
class SlowDisk(LastingFault):
    """A fault that makes each save to a node's Raft disk take `save_s` seconds."""

    save_s: float

    @classmethod
    def draw(cls, random: Random, at: float) -> Fault:
        return cls(at, _some_node(random), _short(random, 2.0), random.choice((0.02, 0.1, 0.4)))

    def strike(self, world: "World", node: "Node") -> None:
        world.coverage.saw("slow_disks")
        node.save_s = self.save_s
        world.after(self.lasts_s, partial(setattr, node, "save_s", 0.0))


class DiskFills(LastingFault):
    """A fault that temporarily takes a node's free disk space below the required minimum."""

    longest_s = 5.0

    def strike(self, world: "World", node: "Node") -> None:
        world.coverage.saw("disks_filled")
        node.is_full = True
        world.until_calm(self.lasts_s, partial(setattr, node, "is_full", False))


class QueueStands(LastingFault):
    """A fault that stalls I/O on a node's queue database: syncs and snapshot creation and verification."""

    longest_s = 2.5

    def strike(self, world: "World", node: "Node") -> None:
        node.queue_stands = True
        world.until_calm(self.lasts_s, partial(setattr, node, "queue_stands", False))


# Workers and operators


class WorkerDies(NumberedFault):
    """A fault that kills a worker without releasing its jobs, and starts a replacement."""

    def happen(self, world: "World") -> None:
        world.replace_worker(self.number)


class AddServer(NumberedFault):
    """An operator's request to add a server, issued among the faults to test bad timing."""

    def happen(self, world: "World") -> None:
        outside = [id for id in world.members if id not in world.cluster]
        if outside:
            world.operator.change("add", outside[self.number % len(outside)])


class RemoveServer(NodeFault):
    """An operator's request to remove a server, which is the leader at least half of the time."""

    @classmethod
    def draw(cls, random: Random, at: float) -> Fault:
        return cls(at, "leader" if random.random() < 0.5 else _some_node(random))

    def strike(self, world: "World", node: "Node") -> None:
        """Remove the server, unless it could then disrupt the cluster indefinitely (diss. §4.2.3)."""
        raft = world.settings.raft
        if (raft.pre_vote or raft.check_quorum) and len(world.cluster) > FEWEST_MEMBERS:
            world.operator.change("remove", node.id)


class Transfer(NumberedFault):
    """An operator's request for a leadership transfer (diss. §3.10)."""

    def happen(self, world: "World") -> None:
        members = [0, *world.cluster]
        world.operator.transfer(members[self.number % len(members)])


# Targeted faults


@dataclass(frozen=True)
class BeginCoup(Fault):
    """A fault that starts a targeted fault. `story` is the name of a script in `FAULT_SCRIPTS`."""

    story: str
    number: int = 0

    @classmethod
    def draw(cls, random: Random, at: float) -> Fault:
        return cls(at, random.choice(tuple(STORIES)), random.randrange(1 << 16))

    def happen(self, world: "World") -> None:
        """Start the script at the current leader, unless one is already running. `number` assigns the roles."""
        node = node_meant(world, "leader")
        if node is not None and world.fault is None and TargetedFault.has_its_cast(world, node):
            world.fault = TargetedFault(world, node, self.number, STORIES[self.story])
            world.fault.begin()


DrawFault = Callable[[Random, float], Fault]
"""A function that draws a fault with random parameters for a given time in a fault phase."""


def aimed(story: Callable[[TargetedFault], FaultScript]) -> DrawFault:
    """Return a function that draws faults that run the given fault script."""
    return lambda random, at: BeginCoup(at, story.__name__, random.randrange(1 << 16))
