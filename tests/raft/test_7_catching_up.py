"""A follower catches up from a snapshot while the leader continues to commit at full rate (§7)."""

from dataclasses import replace
from random import Random

import pytest

from glassraft.jobqueue.commands import commands
from glassraft.raft.settings import Settings
from glassraft.replica.loop_inputs import CommandRequest, RequestResult
from glassraft.simulation.random_world import RandomWorld
from glassraft.simulation.scenario.world import scenario_settings
from glassraft.simulation.world.clock import NodeClock
from glassraft.simulation.world.node import Node
from glassraft.simulation.world.snapshots import InMemorySnapshotStore
from glassraft.simulation.world.swappable_node_classes import UNMUTATED_NODE_COMPONENTS
from glassraft.simulation.world.world import make_node_in_memory

SCALE = 50
"""Divisor for both the entry rate and the log retention of a real node, which leaves the race unchanged."""

ENTRIES_PER_SECOND = 5_000 // SCALE
BATCH_INTERVAL_S = 0.01
"""Seconds between batches of client commands."""

TASK_DURATIONS_S = {"make": 1.0, "check": 4.0}
"""Seconds to create and to verify a snapshot. Meanwhile, the leader appends twice as many entries as it retains."""

CANCEL_UNKNOWN_JOB = commands.check_cancel_jobs_command(["a100"])
"""Arguments of a Cancel command that matches no job."""


class NullCompletion:
    """A completion that discards its result."""

    def deliver_result(self, result: RequestResult) -> None: ...


class SlowSnapshots(InMemorySnapshotStore):
    """Snapshots that take simulated time to create and verify."""

    def _schedule_snapshot_work(self) -> None:
        duration_s = TASK_DURATIONS_S.get(self._tasks[0].__name__, 0.0)
        self.node.world.call_at(self.node.clock.now + duration_s, self._finish_snapshot_work)


def make_node(world: RandomWorld, id: int, clock: NodeClock, random: Random) -> Node:
    return make_node_in_memory(world, id, clock, random, SlowSnapshots)


class LoadedWorld(RandomWorld):
    """A cluster of three servers with an elected leader, to which a test can apply a constant load."""

    def __init__(self, raft: Settings) -> None:
        scaled = {
            name: getattr(raft, name) // SCALE for name in ("kept_entries", "kept_for_snapshot", "compact_entries")
        }
        super().__init__(0, scenario_settings(3, 0, replace(raft, **scaled)), UNMUTATED_NODE_COMPONENTS, make_node)
        self.installs = 0
        self.run(3.0)
        [self.leader] = self.leaders
        self.follower = next(node for node in self.running_nodes if node is not self.leader)

    def on_snapshot_installed(self, node: Node, applied_before: int) -> None:
        super().on_snapshot_installed(node, applied_before)
        self.installs += 1

    def run_under_load(self, seconds: float) -> None:
        """Submit commands at a constant rate for `seconds`, and assert that the leader commits them promptly."""
        batch_size = round(ENTRIES_PER_SECOND * BATCH_INTERVAL_S)
        for _ in range(round(seconds / BATCH_INTERVAL_S)):
            self.leader.inbox += [
                CommandRequest("Cancel", CANCEL_UNKNOWN_JOB, NullCompletion()) for _ in range(batch_size)
            ]
            self.leader.run_raft_loop()
            self.run(BATCH_INTERVAL_S)
            assert self.leader.server.log.last_index - self.leader.server.commit_index <= 3 * batch_size

    @property
    def follower_lag(self) -> int:
        """Number of committed entries that the follower has not applied."""
        return self.leader.server.commit_index - self.follower.server.last_applied

    def restart_follower_after_compaction(self) -> None:
        """Stop the follower until the entries that it needs are compacted, and then restart it."""
        self.follower.stop(power=False)
        self.run_under_load(4.0)
        assert self.leader.server.log.base.index > self.follower.disk.last_index, "what it lacks is compacted"
        self.follower.start()


@pytest.mark.thorough
def test_follower_catches_up_from_snapshot_at_5000_entries_per_second() -> None:
    world = LoadedWorld(Settings())
    world.restart_follower_after_compaction()
    assert world.follower_lag >= 15_000 // SCALE
    world.run_under_load(sum(TASK_DURATIONS_S.values()) + 2.0)
    assert world.follower_lag <= ENTRIES_PER_SECOND * 0.1
    assert world.installs == 1
    assert world.leaders == [world.leader], "nobody else was elected meanwhile"
    world.run_under_load(2.0)
    assert world.follower_lag <= ENTRIES_PER_SECOND * 0.1, "and it stays so"


@pytest.mark.lengthy
def test_follower_never_catches_up_without_extra_log_retention() -> None:
    """This is why a leader retains extra entries for a follower that is receiving a snapshot."""
    settings = Settings()
    world = LoadedWorld(replace(settings, kept_for_snapshot=settings.kept_entries))
    world.restart_follower_after_compaction()
    world.run_under_load(3 * sum(TASK_DURATIONS_S.values()))
    assert world.installs == 0, "each is out of date before it is checked"
