"""Tests that overlapping unreliable-network faults each apply for their own duration."""

from glassraft.simulation.faults.kinds import MakeNetworkUnreliable
from glassraft.simulation.random_world import RandomWorld
from glassraft.simulation.single_run import draw_run_inputs
from glassraft.simulation.world.network import HEALTHY_NETWORK, NetworkConditions
from glassraft.simulation.world.swappable_node_classes import UNMUTATED_NODE_COMPONENTS
from glassraft.simulation.world.world import make_node_in_memory

LOSSY = NetworkConditions(loss_rate=0.2)
SLOW = NetworkConditions(slow_rate=0.1)


def conditions_each_second(*faults: MakeNetworkUnreliable) -> list[NetworkConditions]:
    world = RandomWorld(0, draw_run_inputs(0).settings, UNMUTATED_NODE_COMPONENTS, make_node_in_memory)
    world.start_fault_phase(faults)
    seen = []
    for _ in range(4):
        world.run(1.0)
        seen.append(world.network.conditions)
    for node in world.nodes.values():
        node.close()
    return seen


def test_later_fault_continues_after_earlier_one_ends() -> None:
    seen = conditions_each_second(MakeNetworkUnreliable(0.5, 2.0, LOSSY), MakeNetworkUnreliable(1.5, 2.0, SLOW))
    assert seen == [LOSSY, SLOW, SLOW, HEALTHY_NETWORK]


def test_earlier_fault_resumes_after_shorter_one_ends() -> None:
    seen = conditions_each_second(MakeNetworkUnreliable(0.5, 3.0, LOSSY), MakeNetworkUnreliable(1.5, 1.0, SLOW))
    assert seen == [LOSSY, SLOW, LOSSY, HEALTHY_NETWORK]
