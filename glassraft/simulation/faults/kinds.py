"""All that can go wrong in a run, one class a kind: how it is drawn from the seed, and what it does to the world.

Whom a fault meets is often said by role ("leader"), since the faults that find most are those at the
worst moment; where nobody is of that role, nothing happens. What a fault does it undoes after its
time, and `World.heal` undoes all at once. Next: schedule.py, which draws them; coups/, those of many steps.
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
"""Where a process can be cut: before each of these; "saved" is right after persisting."""

ROLES: Final = ("leader", "candidate", "ahead", "behind")

FEWEST_MEMBERS = 2
"""No server is removed from so small a cluster."""

LEASED_DRIFT = 0.4
"""Of a drift this share is left where leases are on: clocks then differ by less than they may."""

UNHEARD = 0.6
"""How likely nobody hears a stillborn leader."""


def _some_node(random: Random) -> str:
    """Half of the time by role."""
    return random.choice(ROLES) if random.random() < 0.5 else f"n{random.randrange(1, 8)}"


def _short(random: Random, most_s: float) -> float:
    return round(random.uniform(0.05, most_s), 3)


def node_meant(world: "World", who: str) -> "Node | None":
    """The running node that is of this role, or "n3"; the number counts round, so it fits every size."""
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
    """Something goes wrong `at` so many seconds after its storm began."""

    at: float

    @classmethod
    @abstractmethod
    def draw(cls, random: Random, at: float) -> "Fault":
        """One that comes at this time."""

    @abstractmethod
    def happen(self, world: "World") -> None:
        """It comes."""


@dataclass(frozen=True)
class NumberedFault(Fault):
    """Whom it meets a number decides, by its remainder: so it fits clusters of every size."""

    number: int = 0

    @classmethod
    def draw(cls, random: Random, at: float) -> Fault:
        return cls(at, random.randrange(1 << 16))


@dataclass(frozen=True)
class NodeFault(Fault):
    """It meets one node, if there is such a one."""

    who: str

    def happen(self, world: "World") -> None:
        node = node_meant(world, self.who)
        if node is not None:
            self.strike(world, node)

    @abstractmethod
    def strike(self, world: "World", node: "Node") -> None:
        """It meets this node."""


@dataclass(frozen=True)
class LastingFault(NodeFault):
    """Something is wrong with one node for a while."""

    lasts_s: float

    longest_s: ClassVar[float] = 1.5

    @classmethod
    def draw(cls, random: Random, at: float) -> Fault:
        return cls(at, _some_node(random), _short(random, cls.longest_s))


# Processes that end


@dataclass(frozen=True)
class Crash(LastingFault):
    """A process ends, and comes back after a while."""

    power: bool = False
    """Whether what was not synced is lost, too."""

    @classmethod
    def draw(cls, random: Random, at: float) -> Fault:
        return cls(at, _some_node(random), _short(random, 1.5), random.random() < 0.4)

    def strike(self, world: "World", node: "Node") -> None:
        world.crash(node, self.lasts_s, power=self.power)


@dataclass(frozen=True)
class CutTurn(NodeFault):
    """A process ends between two effects of a turn."""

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
    """The next leader to be elected ends soon after, mostly unheard: so arise the logs of Figure 8."""

    cut: ArmedCut

    @classmethod
    def draw(cls, random: Random, at: float) -> Fault:
        left = 0 if random.random() < 0.1 else random.randrange(3, 25)
        return cls(at, ArmedCut("any", left, _short(random, 1.0), random.random() < 0.3))

    def happen(self, world: "World") -> None:
        """The world tells when one is elected."""
        world.stillborn.append(self)

    def is_elected(self, world: "World", node: "Node") -> None:
        if world.chance(UNHEARD):
            _cut_links(world, _from(world, node), self.cut.down_s)
        node.armed.append(replace(self.cut))


@dataclass(frozen=True)
class CutReceiver(Fault):
    """The next server that gets a chunk of a snapshot ends then, or at a step that follows."""

    cut: ArmedCut

    @classmethod
    def draw(cls, random: Random, at: float) -> Fault:
        return cls(at, snapshots.receiver_cut(random))

    def happen(self, world: "World") -> None:
        """The world tells when a chunk comes."""
        world.receiver_cuts.append(replace(self.cut))


@dataclass(frozen=True)
class MajorityDown(Fault):
    """The power of more than half of the nodes fails at once."""

    down_s: float

    @classmethod
    def draw(cls, random: Random, at: float) -> Fault:
        return cls(at, _short(random, 1.0))

    def happen(self, world: "World") -> None:
        for node in world.running[: len(world.members) // 2 + 1]:
            world.crash(node, self.down_s, power=True)


@dataclass(frozen=True)
class Blackout(Fault):
    """The power of all nodes fails, and is back after a quarter of an hour by everybody's clock."""

    passes_ms: int
    down_s: ClassVar[float] = 0.6

    @classmethod
    def draw(cls, random: Random, at: float) -> Fault:
        return cls(at, random.randrange(700_000, 1_200_000))

    def happen(self, world: "World") -> None:
        """The clocks go on while everybody is down."""
        for node in world.running:
            world.crash(node, self.down_s, power=True)
        world.after(self.down_s / 2, partial(self._time_passes, world))

    def _time_passes(self, world: "World") -> None:
        if world.running:
            return  # it was no blackout
        world.coverage.saw("blackouts")
        for node in world.nodes.values():
            node.clock.jump_wall(self.passes_ms)
        if not world.coverage["clock_jumps"]:
            world.queue_checks.all_is_dark(world.time.now, world.settings.clocks_apart_s)


class EmptyDisk(LastingFault):
    """The power fails, and a disk is empty when it is back; people start the node as new, and do what that says."""

    def strike(self, world: "World", node: "Node") -> None:
        """One such disaster a cluster survives, if a majority is left."""
        is_possible = node.id in world.founders and node.id in world.cluster and world.emptied is None
        if not is_possible or len(world.cluster) <= FEWEST_MEMBERS:
            return
        if node.clock.busy_until <= world.time.now:
            world.coverage.saw("disks_emptied")
            world.empty_disk(node, self.lasts_s)


class Pause(LastingFault):
    """A process stands still, with its connections open."""

    def strike(self, world: "World", node: "Node") -> None:
        """It goes on in the same life, or not at all."""
        if not node.paused:
            world.coverage.saw("pauses")
            node.paused = True
            world.after(self.lasts_s, partial(self._resume, node, node.life))

    def _resume(self, node: "Node", life: int) -> None:
        if node.life == life:
            node.resume()


# Links that are cut, and messages that are late


def _from(world: "World", node: "Node") -> "list[Link]":
    return [(node.id, other) for other in world.members if other != node.id]


def _to(world: "World", node: "Node") -> "list[Link]":
    return [(other, node.id) for other in world.members if other != node.id]


def _cut_links(world: "World", links: "list[Link]", lasts_s: float) -> None:
    world.network.cut(links)
    world.until_calm(lasts_s, partial(world.network.join, links))


class Isolate(LastingFault):
    """A node is cut off from all others, both ways."""

    @classmethod
    def draw(cls, random: Random, at: float) -> Fault:
        """Mostly the leader, or the one that is ahead."""
        return cls(at, random.choice(("leader", "ahead", _some_node(random))), _short(random, 2.5))

    def strike(self, world: "World", node: "Node") -> None:
        if node.server.role == "leader":
            world.coverage.saw("leader_isolated")
        elif self.who == "ahead":
            world.coverage.saw("ahead_isolated")
        _cut_links(world, _from(world, node) + _to(world, node), self.lasts_s)


class Deafen(LastingFault):
    """A node hears nobody, and is heard."""

    def strike(self, world: "World", node: "Node") -> None:
        world.coverage.saw("one_way_cuts")
        _cut_links(world, _to(world, node), self.lasts_s)


class Silence(LastingFault):
    """A node is heard by nobody, and hears."""

    def strike(self, world: "World", node: "Node") -> None:
        world.coverage.saw("one_way_cuts")
        _cut_links(world, _from(world, node), self.lasts_s)


@dataclass(frozen=True)
class Split(Fault):
    """The cluster falls in two; the leader is in the smaller part as often as not."""

    with_leader: bool
    lasts_s: float
    number: int

    @classmethod
    def draw(cls, random: Random, at: float) -> Fault:
        return cls(at, random.choice((True, False)), _short(random, 2.5), random.randrange(1 << 16))

    def happen(self, world: "World") -> None:
        """The number says who is where."""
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
    """Everything reaches a node late."""

    longest_s = 1.2

    def strike(self, world: "World", node: "Node") -> None:
        world.network.lagging[node.id] = world.time.now + self.lasts_s


@dataclass(frozen=True)
class BadWeather(Fault):
    """The whole network gets worse for a while."""

    lasts_s: float
    weather: Weather

    @classmethod
    def draw(cls, random: Random, at: float) -> Fault:
        """Each kind of trouble is left out of some, so that one does not hide another."""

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
    """For a while no client hears that the queue refuses something, so each asks again when that has changed."""

    lasts_s: float

    @classmethod
    def draw(cls, random: Random, at: float) -> Fault:
        return cls(at, _short(random, 3.0))

    def happen(self, world: "World") -> None:
        world.refusals_unheard_until = world.time.now + self.lasts_s


# Clocks and disks


@dataclass(frozen=True)
class Jump(NodeFault):
    """A wall clock is set."""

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
    """A machine's clocks run faster or slower."""

    rate: float

    @classmethod
    def draw(cls, random: Random, at: float) -> Fault:
        """Between clock.SLOWEST and clock.FASTEST."""
        return cls(at, _some_node(random), round(random.uniform(0.9, 1.1), 3))

    def strike(self, world: "World", node: "Node") -> None:
        """With leases the clocks are trusted, within rules.CLOCK_DRIFT."""
        share = LEASED_DRIFT if world.settings.raft.lease_reads else 1.0
        node.clock.set_rate(1.0 + (self.rate - 1.0) * share)
        node.changed_clock()


@dataclass(frozen=True)
class SlowDisk(LastingFault):
    """A disk takes long for a save."""

    save_s: float

    @classmethod
    def draw(cls, random: Random, at: float) -> Fault:
        return cls(at, _some_node(random), _short(random, 2.0), random.choice((0.02, 0.1, 0.4)))

    def strike(self, world: "World", node: "Node") -> None:
        world.coverage.saw("slow_disks")
        node.save_s = self.save_s
        world.after(self.lasts_s, partial(setattr, node, "save_s", 0.0))


class DiskFills(LastingFault):
    """A disk has less free than its node keeps, until somebody makes room."""

    longest_s = 5.0

    def strike(self, world: "World", node: "Node") -> None:
        world.coverage.saw("disks_filled")
        node.is_full = True
        world.until_calm(self.lasts_s, partial(setattr, node, "is_full", False))


class QueueStands(LastingFault):
    """A disk gets nowhere with the queue's file: nothing of it is synced, and no snapshot made or checked."""

    longest_s = 2.5

    def strike(self, world: "World", node: "Node") -> None:
        node.queue_stands = True
        world.until_calm(self.lasts_s, partial(setattr, node, "queue_stands", False))


# People


class WorkerDies(NumberedFault):
    """A worker dies with all that it holds; another one comes."""

    def happen(self, world: "World") -> None:
        world.replace_worker(self.number)


class AddServer(NumberedFault):
    """An operator adds a server: no fault, but at a bad moment."""

    def happen(self, world: "World") -> None:
        outside = [id for id in world.members if id not in world.cluster]
        if outside:
            world.operator.change("add", outside[self.number % len(outside)])


class RemoveServer(NodeFault):
    """An operator removes a server, the leader as often as not."""

    @classmethod
    def draw(cls, random: Random, at: float) -> Fault:
        return cls(at, "leader" if random.random() < 0.5 else _some_node(random))

    def strike(self, world: "World", node: "Node") -> None:
        """Without pre-vote and check-quorum who was removed would disturb the others for ever (diss. §4.2.3)."""
        raft = world.settings.raft
        if (raft.pre_vote or raft.check_quorum) and len(world.cluster) > FEWEST_MEMBERS:
            world.operator.change("remove", node.id)


class Transfer(NumberedFault):
    """An operator asks the leader to hand over (diss. §3.10)."""

    def happen(self, world: "World") -> None:
        members = [0, *world.cluster]
        world.operator.transfer(members[self.number % len(members)])


# Faults of many steps


@dataclass(frozen=True)
class BeginCoup(Fault):
    """A fault of several steps, each at the worst moment: one of coups.STORIES."""

    story: str
    number: int = 0

    @classmethod
    def draw(cls, random: Random, at: float) -> Fault:
        return cls(at, random.choice(tuple(STORIES)), random.randrange(1 << 16))

    def happen(self, world: "World") -> None:
        """One is under way at a time, around the leader; the number says who plays which part."""
        node = node_meant(world, "leader")
        if node is not None and world.fault is None and TargetedFault.has_its_cast(world, node):
            world.fault = TargetedFault(world, node, self.number, STORIES[self.story])
            world.fault.begin()


DrawFault = Callable[[Random, float], Fault]
"""Draws one that comes at this time."""


def aimed(story: Callable[[TargetedFault], FaultScript]) -> DrawFault:
    """This coup."""
    return lambda random, at: BeginCoup(at, story.__name__, random.randrange(1 << 16))
