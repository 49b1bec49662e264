"""The named scenarios of the snapshot stage (§7). Each docstring states what the scenario expects."""

from functools import partial

from glassraft.lab.runs.scenarios import SETTLING_S, Scenario, add_scenario, start_with_leader
from glassraft.lab.runs.simulation import Simulation, no_message
from glassraft.lab.snapshot_interface import InstallSnapshot, InstallSnapshotReply

SCENARIOS: list[Scenario] = []
scenario = partial(add_scenario, SCENARIOS)


def commit_and_compact(run: Simulation, leader: int, *followers: int) -> None:
    """Isolate all other nodes, commit a few commands, and let these nodes take snapshots."""
    run.partition((leader, *followers))
    run.submit(leader, 4)
    run.expect_agreement(leader, *followers)
    for id in (leader, *followers):
        run.perform("snapshot", id)


@scenario("snapshots/restart-all", 1, 3)
def restart_all(run: Simulation) -> None:
    """Nodes that restart from their snapshots elect a leader, and apply only the later entries."""
    for _ in range(3):
        run.elect(1)
        commit_and_compact(run, *run.ids)
        run.expect_agreement()
        run.reboot(*run.ids)


@scenario("snapshots/follower-catches-up", 3)
def follower_catches_up(run: Simulation) -> None:
    """A follower that needs discarded entries catches up from a snapshot, which it can pass on as a leader."""
    start_with_leader(run)
    for leader, follower in ((1, 2), (3, 1), (2, 3)):
        run.partition((leader, follower))
        run.expect_agreement(leader, follower)
        run.elect(leader)
        commit_and_compact(run, leader, follower)


@scenario("snapshots/deposed-leader", 3)
def deposed_leader(run: Simulation) -> None:
    """A snapshot replaces the longer, conflicting log of a deposed leader."""
    start_with_leader(run)
    commit_and_compact(run, *run.ids)
    run.partition((2, 3))
    run.submit(1, 10)
    run.elect(2)
    commit_and_compact(run, 2, 3)


@scenario("snapshots/lost-snapshot", 3)
def lost_snapshot(run: Simulation) -> None:
    """A follower catches up although a snapshot or its reply was lost."""
    start_with_leader(run)
    _catch_up_after_losing(run, InstallSnapshot)
    _catch_up_after_losing(run, InstallSnapshotReply)


def _catch_up_after_losing(run: Simulation, kind: type) -> None:
    commit_and_compact(run, 1, 2)
    run.partition(run.ids)
    run.drop = lambda message: isinstance(message.body, kind)
    run.run(SETTLING_S)
    run.drop = no_message
    run.expect_agreement()


@scenario("snapshots/late-messages", 3)
def late_messages(run: Simulation) -> None:
    """Late copies of requests and replies do no harm, although their entries are in snapshots by now."""
    start_with_leader(run)
    commit_and_compact(run, 1, 2)
    commit_and_compact(run, *run.ids)
    for message in run.delivered_messages():
        run.perform("deliver", message.receiver, message)
        run.run(SETTLING_S / 10)


@scenario("snapshots/follower-compacts-first", 3)
def follower_compacts_first(run: Simulation) -> None:
    """Replication continues if a follower has compacted entries that the leader is still sending to it."""
    start_with_leader(run)
    run.drop = lambda message: message.sender == 3
    run.submit(1, 5)
    run.run(2 * SETTLING_S)
    run.perform("snapshot", 3)
    run.drop = no_message
    run.expect_agreement()
