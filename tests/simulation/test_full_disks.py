"""Simulations with full disks: the cluster keeps accepting jobs as long as a majority has free space."""

import pytest

from glassraft.simulation.faults.fault_schedule import FaultSchedulePhase
from glassraft.simulation.faults.kinds import FillDisk
from glassraft.simulation.single_run import Result, draw_run_inputs, simulate

THREE_NODE_SEEDS = [seed for seed in range(30) if draw_run_inputs(seed).settings.nodes == 3]


def simulate_full_disks(*nodes: str, seed: int = THREE_NODE_SEEDS[0]) -> Result:
    """Simulate three nodes whose only faults are that the disks of `nodes` are full for 6 s each."""
    faults = tuple(FillDisk(float(at), node, 6.0) for at, node in enumerate(nodes, 1))
    result = simulate(seed, schedule=(FaultSchedulePhase(8.0, faults),))
    assert result.failure is None
    return result


@pytest.mark.thorough
def test_leader_with_full_disk_transfers_leadership_and_rejects_no_submissions() -> None:
    coverage = simulate_full_disks("leader").coverage
    assert coverage["submissions_refused_for_room"] == 0
    assert coverage["turns_that_spared"] > 0
    assert coverage["elections"] == 2


def test_submissions_are_rejected_while_majority_of_disks_is_full() -> None:
    """In some runs, no client happens to submit a job while both disks are full."""
    runs = (simulate_full_disks("n1", "n2", seed=seed) for seed in THREE_NODE_SEEDS)
    assert any(run.coverage["submissions_refused_for_room"] > 0 for run in runs)
