"""Rolling upgrades: the cluster stays available, and uses a new version only once every member supports it."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

import pytest

from glassraft.jobqueue import ids
from glassraft.jobqueue.machine.state_machine import COMMAND_HANDLERS, UnknownCommand, VersionedCommandHandlers
from glassraft.jobqueue.machine.state_machine_versions import LATEST_STATE_MACHINE_VERSION
from glassraft.raft.settings import Settings
from glassraft.replica.loop_inputs import CommandApplied, CommandRequest, RequestNotServed, RequestResult
from glassraft.simulation.queue_model import model
from glassraft.simulation.random_world import RandomWorld
from glassraft.simulation.scenario.world import scenario_settings
from glassraft.simulation.world.node import Node
from glassraft.simulation.world.queue_disk import InMemoryQueueDisk
from glassraft.simulation.world.swappable_node_classes import UNMUTATED_NODE_COMPONENTS
from glassraft.simulation.world.world import make_node_in_memory


def greet(store: Any, arguments: dict[str, Any]) -> dict[str, Any]:
    return {"greeted": ids.format_job_id(ids.make_job_id(store.index, 0))}


NEXT_VERSION = LATEST_STATE_MACHINE_VERSION + 1
NEXT_CAPABILITIES = VersionedCommandHandlers(
    NEXT_VERSION, {**COMMAND_HANDLERS, "Greet": greet}, {"Greet": NEXT_VERSION}
)
"""The capabilities of a future version, which adds one operation."""


@pytest.fixture
def world(monkeypatch: pytest.MonkeyPatch) -> Iterator[RandomWorld]:
    """A cluster of three nodes with a leader, and clients that submit continuously."""
    # the response is not compared with the model
    monkeypatch.setitem(model.COMMAND_HANDLERS, "Greet", lambda model, arguments: {})
    settings = replace(scenario_settings(3, 0, Settings()), client_concurrency=(1, 1, 1), client_interval_s=0.02)
    made = RandomWorld(7, settings, UNMUTATED_NODE_COMPONENTS, make_node_in_memory)
    made.run(3.0)
    yield made
    for node in made.nodes.values():
        node.close()


def count_acknowledged_jobs(world: RandomWorld) -> int:
    return sum(len(client.jobs) for client in world.clients)


def find_leader(world: RandomWorld) -> Node:
    [found] = world.leaders
    return found


def versions(world: RandomWorld) -> set[int]:
    return {node.machine.active_machine_version for node in world.running_nodes}


def send_greet(world: RandomWorld) -> RequestResult | None:
    """Send the leader a command that requires the next version, and return the result."""
    results: list[RequestResult] = []

    class RecordingCompletion:
        def deliver_result(self, result: RequestResult) -> None:
            results.append(result)

    find_leader(world).deliver_input(CommandRequest("Greet", "{}", RecordingCompletion()))
    world.run(1.0)
    return results[0] if results else None


def restart_with(world: RandomWorld, node: Node, capabilities: VersionedCommandHandlers) -> None:
    assert isinstance(node.queue, InMemoryQueueDisk)
    node.queue.capabilities = capabilities
    node.stop(power=False)
    world.run(0.3)
    node.start()
    world.run(5.0)


@pytest.mark.lengthy
def test_cluster_stays_available_during_rolling_upgrade(world: RandomWorld) -> None:
    for node in world.nodes.values():
        assert versions(world) == {LATEST_STATE_MACHINE_VERSION}
        if find_leader(world).machine.capabilities is NEXT_CAPABILITIES:
            assert send_greet(world) == RequestNotServed("too_new")
        before = count_acknowledged_jobs(world)
        restart_with(world, node, NEXT_CAPABILITIES)
        assert count_acknowledged_jobs(world) > before + 10
    assert versions(world) == {NEXT_VERSION}
    result = send_greet(world)
    assert isinstance(result, CommandApplied)
    assert result.outcome.response is not None
    before = count_acknowledged_jobs(world)
    world.run(2.0)
    assert count_acknowledged_jobs(world) > before + 10


@pytest.mark.thorough
def test_version_is_not_raised_while_one_member_is_outdated(world: RandomWorld) -> None:
    for id in (1, 2):
        restart_with(world, world.nodes[id], NEXT_CAPABILITIES)
    world.run(10.0)
    assert versions(world) == {LATEST_STATE_MACHINE_VERSION}


@pytest.mark.thorough
def test_version_is_not_raised_while_one_member_is_down(world: RandomWorld) -> None:
    world.nodes[3].stop(power=False)
    for id in (1, 2):
        restart_with(world, world.nodes[id], NEXT_CAPABILITIES)
    world.run(10.0)
    assert versions(world) == {LATEST_STATE_MACHINE_VERSION}


@pytest.mark.thorough
def test_old_version_fails_to_start_on_upgraded_files(world: RandomWorld) -> None:
    for node in world.nodes.values():
        restart_with(world, node, NEXT_CAPABILITIES)
    assert versions(world) == {NEXT_VERSION}
    with pytest.raises(UnknownCommand, match="upgrade Glassraft on this node"):
        restart_with(
            world, world.nodes[1], VersionedCommandHandlers(LATEST_STATE_MACHINE_VERSION, COMMAND_HANDLERS, {})
        )
