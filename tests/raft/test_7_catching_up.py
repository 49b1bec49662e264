"""§7: a follower that comes back by a snapshot catches up while the leader goes on committing at full rate."""

from dataclasses import replace
from random import Random

from glassraft.jobqueue.commands import commands
from glassraft.raft.settings import Settings
from glassraft.replica.inputs import CommandRequest, Result
from glassraft.simulation.run import make_node_in_memory
from glassraft.simulation.scenario.world import scenario_settings
from glassraft.simulation.world.clock import NodeClock
from glassraft.simulation.world.components import REAL_COMPONENTS
from glassraft.simulation.world.node import Node
from glassraft.simulation.world.snapshots import MemorySnapshots
from glassraft.simulation.world.world import World

SCALE = 50
"""A fiftieth of a real node's entries, of what comes in and of what is kept, is the same race."""

ENTRIES_A_SECOND = 5_000 // SCALE
BEAT_S = 0.01
"""So often clients hand over what came in since: a hundredth of a second's entries."""

TAKES_S = {"make": 1.0, "check": 4.0}
"""How long a snapshot takes to be made, and to be checked: then the leader has twice its tail more."""

NOTHING = commands.check_cancel(["a100"])
"""A command that finds no job."""


class Unanswered:
    """Nobody waits for what comes of a command."""

    def resolve(self, result: Result) -> None: ...


class SlowSnapshots(MemorySnapshots):
    """They take their time, and entries come in all the while."""

    def _start_task(self) -> None:
        takes_s = TAKES_S.get(self._tasks[0].__name__, 0.0)
        self.node.world.call_at(self.node.clock.now + takes_s, self._finish_task)


def make_node(world: World, id: int, clock: NodeClock, random: Random) -> Node:
    return make_node_in_memory(world, id, clock, random, SlowSnapshots)


class UnderLoad(World):
    """Three servers, one of which leads."""

    def __init__(self, raft: Settings) -> None:
        fewer = {
            name: getattr(raft, name) // SCALE for name in ("kept_entries", "kept_for_snapshot", "compact_entries")
        }
        super().__init__(0, scenario_settings(3, 0, replace(raft, **fewer)), REAL_COMPONENTS, make_node)
        self.installs = 0
        self.run(3.0)
        [self.leader] = self.leaders
        self.follower = next(node for node in self.running_nodes if node is not self.leader)

    def on_snapshot_installed(self, node: Node, applied_before: int) -> None:
        super().on_snapshot_installed(node, applied_before)
        self.installs += 1

    def go_on(self, seconds: float) -> None:
        """Entries come in for so long; the leader commits them as fast as they come."""
        a_beat = round(ENTRIES_A_SECOND * BEAT_S)
        for _ in range(round(seconds / BEAT_S)):
            self.leader.inbox += [CommandRequest("Cancel", NOTHING, Unanswered()) for _ in range(a_beat)]
            self.leader.run_iteration()
            self.run(BEAT_S)
            assert self.leader.server.log.last_index - self.leader.server.commit_index <= 3 * a_beat

    @property
    def gap(self) -> int:
        """How many committed entries the follower has not applied."""
        return self.leader.server.commit_index - self.follower.server.last_applied

    def come_back(self) -> None:
        """The follower is down until the log no longer goes back to its end; then it is started again."""
        self.follower.stop(power=False)
        self.go_on(4.0)
        assert self.leader.server.log.base.index > self.follower.disk.last_index, "what it lacks is compacted"
        self.follower.start()


def test_a_follower_with_a_snapshot_catches_up_while_5000_entries_a_second_come_in() -> None:
    world = UnderLoad(Settings())
    world.come_back()
    assert world.gap >= 15_000 // SCALE
    world.go_on(sum(TAKES_S.values()) + 2.0)
    assert world.gap <= ENTRIES_A_SECOND * 0.1
    assert world.installs == 1
    assert world.leaders == [world.leader], "nobody else was elected meanwhile"
    world.go_on(2.0)
    assert world.gap <= ENTRIES_A_SECOND * 0.1, "and it stays so"


def test_without_the_entries_that_follow_its_snapshot_it_would_be_chased_for_ever() -> None:
    """Why a leader keeps more than its ordinary tail for who gets a snapshot."""
    settings = Settings()
    world = UnderLoad(replace(settings, kept_for_snapshot=settings.kept_entries))
    world.come_back()
    world.go_on(3 * sum(TAKES_S.values()))
    assert world.installs == 0, "each is out of date before it is checked"
