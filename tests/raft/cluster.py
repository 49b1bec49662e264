"""Whole clusters for tests by section: the simulator's, after the lines of a scenario.

docs/correctness.md has the words.
"""

from glassraft.simulation.scenario import Scenario
from glassraft.simulation.scenario.world import ScenarioWorld


def cluster(*lines: str) -> ScenarioWorld:
    """The nodes after these lines."""
    scenario = Scenario()
    for line in lines:
        scenario.run(line)
    return scenario.world


def only_leader(world: ScenarioWorld) -> int:
    """The one that leads, whom all that run follow."""
    [id] = {node.server.leader_id for node in world.running_nodes}
    assert [node.id for node in world.leaders] == [id]
    return id


def jobs_at(world: ScenarioWorld, id: int) -> list[str]:
    """The jobs that a node has applied, by their names, oldest first."""
    world.commit_queue(world.nodes[id])
    return [job["task"] for job in reversed(world.nodes[id].reader.list()["jobs"])]
