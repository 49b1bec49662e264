"""Simulations with full disks: the cluster keeps accepting jobs as long as a majority has free space."""

from glassraft.simulation.faults.kinds import DiskFills
from glassraft.simulation.faults.plan import FaultPhase
from glassraft.simulation.run import Result, plan_run, simulate


def play(*full: str) -> Result:
    """Simulate three nodes whose only faults are that the disks of `nodes` are full for 6 s each."""
    seed = next(seed for seed in range(100) if plan_run(seed).settings.nodes == 3)
    faults = tuple(DiskFills(float(at), who, 6.0) for at, who in enumerate(full, 1))
    result = simulate(seed, schedule=(FaultPhase(8.0, faults),))
    assert result.failure is None
    return result


def test_a_leader_without_room_hands_over_and_no_submission_is_refused() -> None:
    coverage = play("leader").coverage
    assert coverage["submissions_refused_for_room"] == 0
    assert coverage["turns_that_spared"] > 0
    assert coverage["elections"] == 2


def test_with_two_of_three_full_submissions_are_refused_until_there_is_room() -> None:
    assert play("n1", "n2").coverage["submissions_refused_for_room"] > 0
