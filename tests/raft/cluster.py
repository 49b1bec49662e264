"""Helpers that build a simulated cluster from scenario commands, which docs/scenarios.md describes."""

from glassraft.simulation.scenario import Scenario
from glassraft.simulation.scenario.world import ScenarioWorld


def run_scenario(*lines: str) -> ScenarioWorld:
    """Run the scenario lines and return the resulting cluster."""
    scenario = Scenario()
    for line in lines:
        scenario.run(line)
    return scenario.world


def agreed_leader_id(world: ScenarioWorld) -> int:
    """Assert that all running nodes follow the same, only leader, and return its ID."""
    [id] = {node.server.leader_id for node in world.running_nodes}
    assert [node.id for node in world.leaders] == [id]
    return id


def applied_jobs(world: ScenarioWorld, id: int) -> list[str]:
    """Return the task names of the jobs that a node has applied, oldest first."""
    world.commit_sqlite_transaction(world.nodes[id])
    return [job["task"] for job in reversed(world.nodes[id].queue_reader.list_jobs()["jobs"])]
