"""Tests of shrinking a failing seed to a minimal case, and of the transcript of that case."""

import pytest

from glassraft.simulation.mutants.raft import MUTANTS
from glassraft.simulation.mutants.runner import fault_schedule_for_mutant, run_seeds_until_caught, settings_for_mutant
from glassraft.simulation.shrink import SimulationCase, format_shrunk_transcript, shrink
from glassraft.simulation.single_run import draw_run_inputs


def find_failing_case(name: str, first: int = 0) -> SimulationCase:
    detection = run_seeds_until_caught(name, first, 100)
    assert detection is not None
    rule = MUTANTS[name]
    return SimulationCase(
        detection.seed,
        settings_for_mutant(rule, detection.seed),
        fault_schedule_for_mutant(rule, detection.seed),
        rule.components,
    )


def count_faults(case: SimulationCase) -> int:
    return sum(len(phase.faults) for phase in case.schedule)


@pytest.mark.thorough
def test_shrink_removes_all_faults_if_failure_needs_none() -> None:
    case = find_failing_case("applies-before-commit", first=1)  # The clusters of seed 0 fail only with a fault.
    shrunk = shrink(case, max_runs=60)
    assert shrunk is not None
    assert count_faults(shrunk.case) == 0
    assert count_faults(case) > 0
    assert shrunk.case.settings.workers == 1
    assert shrunk.failure.property == "Only committed entries are applied"


@pytest.mark.thorough
def test_shrink_keeps_faults_that_failure_needs() -> None:
    case = find_failing_case("vote-forgotten-at-a-crash")
    shrunk = shrink(case, max_runs=60)
    assert shrunk is not None
    assert 0 < count_faults(shrunk.case) < count_faults(case)
    reproduced = shrunk.case.find_failure()
    assert reproduced == shrunk.failure


@pytest.mark.thorough
def test_transcript_ends_with_violated_property() -> None:
    shrunk = shrink(find_failing_case("votes-twice", first=2000), max_runs=30)
    assert shrunk is not None
    lines = format_shrunk_transcript(shrunk).splitlines()
    assert lines[-1].startswith("broken at ")
    assert "One vote per term" in lines[-1]
    assert any("becomes candidate in term" in line for line in lines)
    assert any("RequestVote last=" in line for line in lines)


@pytest.mark.thorough
def test_shrink_returns_none_for_passing_seed() -> None:
    plan = draw_run_inputs(3)
    assert shrink(SimulationCase(3, plan.settings, plan.schedule)) is None
