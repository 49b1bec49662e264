"""Tests that a node with a wiped disk cannot bootstrap again, and must rejoin as a new server."""

from glassraft.raft.rules import Rules
from glassraft.simulation.faults.kinds import EmptyDisk
from glassraft.simulation.faults.plan import FaultPhase
from glassraft.simulation.run import plan_run, simulate


def test_an_emptied_node_is_refused_removed_and_joins_as_a_new_server() -> None:
    seed = next(seed for seed in range(100) if plan_run(seed).settings.nodes == 3)
    result = simulate(seed, schedule=(FaultPhase(5.0, (EmptyDisk(2.0, "n2", 0.5),)),))
    assert result.failure is None
    seen = ("disks_emptied", "emptied_nodes_refused", "emptied_nodes_back")
    assert [result.coverage[name] for name in seen] == [1, 1, 1]


def test_who_has_begun_refuses_whom_it_has_not_met() -> None:
    is_refused = Rules().newcomer_is_refused
    assert is_refused("12", {"1": "a", "2": "b"}, "2", "c")
    assert is_refused("", {}, "2", "c")  # The node was bootstrapped before this process started.
    assert not is_refused("12", {"1": "a", "2": "b"}, "2", "b")
    assert not is_refused("12", {"1": "a"}, "2", "c")  # The node is still waiting for bootstrap itself.
