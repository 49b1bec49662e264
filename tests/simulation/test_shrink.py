"""Tests of shrinking a failing seed to a minimal case, and of the transcript of that case."""

import pytest

from glassraft.simulation.mutants.raft import MUTANTS
from glassraft.simulation.mutants.runner import run_trial, schedule_for, settings_for
from glassraft.simulation.run import plan_run
from glassraft.simulation.shrink import SimulationCase, format_transcript, shrink


def case_of(name: str, first: int = 0) -> SimulationCase:
    catch = run_trial(name, first, 100)
    assert catch is not None
    rule = MUTANTS[name]
    return SimulationCase(catch.seed, settings_for(rule, catch.seed), schedule_for(rule, catch.seed), rule.components)


def faults_in(case: SimulationCase) -> int:
    return sum(len(storm.faults) for storm in case.schedule)


def test_a_failure_that_needs_no_fault_is_left_with_none() -> None:
    case = case_of("applies-before-commit", first=1)  # The clusters of seed 0 fail only with a fault.
    shrunk = shrink(case, max_runs=60)
    assert shrunk is not None
    assert faults_in(shrunk.case) == 0
    assert faults_in(case) > 0
    assert shrunk.case.settings.workers == 1
    assert shrunk.failure.property == "Only what is committed is applied"


def test_the_faults_that_matter_stay() -> None:
    case = case_of("vote-forgotten-at-a-crash")
    shrunk = shrink(case, max_runs=60)
    assert shrunk is not None
    assert 0 < faults_in(shrunk.case) < faults_in(case)
    again = shrunk.case.find_failure()
    assert again == shrunk.failure


@pytest.mark.thorough
def test_a_transcript_ends_with_the_property() -> None:
    shrunk = shrink(case_of("votes-twice"), max_runs=30)
    assert shrunk is not None
    lines = format_transcript(shrunk).splitlines()
    assert lines[-1].startswith("broken at ")
    assert "One vote a term" in lines[-1]
    assert any("stands in term" in line for line in lines)
    assert any("RequestVote last=" in line for line in lines)


def test_nothing_is_made_of_a_seed_that_holds() -> None:
    plan = plan_run(0)
    assert shrink(SimulationCase(0, plan.settings, plan.schedule)) is None
