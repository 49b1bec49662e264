"""Tests that every fault script runs to completion, and violates no property if the rules are intact."""

from collections import Counter

import pytest

from glassraft.simulation.faults.fault_schedule import FaultSchedulePhase
from glassraft.simulation.faults.kinds import StartFaultScript
from glassraft.simulation.faults.targeted import FAULT_SCRIPTS
from glassraft.simulation.mutants.raft import MUTANTS
from glassraft.simulation.mutants.runner import fault_schedule_for_mutant, settings_for_mutant
from glassraft.simulation.single_run import simulate

pytestmark = pytest.mark.thorough

MIN_SEEDS = 2
MAX_SEEDS = 4
"""A script waits for conditions that not every seed reaches."""

TARGETED_MUTANTS = {
    fault.story: rule
    for rule in MUTANTS.values()
    if rule.conditions.only_listed_faults
    for storm in fault_schedule_for_mutant(rule, 0)
    for fault in storm.faults
    if isinstance(fault, StartFaultScript)
}
"""The mutant that each fault script targets, by script name."""


def test_every_fault_script_targets_some_mutant() -> None:
    assert set(TARGETED_MUTANTS) == set(FAULT_SCRIPTS)


@pytest.mark.sampled(9, others="lengthy")
@pytest.mark.parametrize("story", FAULT_SCRIPTS)
def test_fault_script_completes_without_violation(story: str) -> None:
    coverage: Counter[str] = Counter()
    for seed in range(MAX_SEEDS):
        rule = TARGETED_MUTANTS[story]
        result = simulate(seed, settings_for_mutant(rule, seed), schedule=fault_schedule_for_mutant(rule, seed))
        assert result.failure is None, f"seed {seed} fails {result.failure}"
        coverage.update(result.coverage)
        if coverage[story] and seed + 1 >= MIN_SEEDS:
            break
    assert coverage[story]


def test_transcript_reports_connectivity_and_held_messages() -> None:
    rule = TARGETED_MUTANTS["late_votes"]
    lines: list[str] = []
    simulate(
        0,
        settings_for_mutant(rule, 0),
        schedule=fault_schedule_for_mutant(rule, 0),
        listener=lambda at, text: lines.append(text),
    )
    assert "connected groups from now on: none" in lines
    assert any(text.endswith("delayed messages arrive") for text in lines)


def test_only_one_targeted_fault_runs_at_a_time() -> None:
    """A targeted fault does not start while another is in progress."""
    rule = TARGETED_MUTANTS["late_append"]
    faults = tuple(StartFaultScript(2.0 + number / 100, "late_append") for number in range(10))
    result = simulate(1, settings_for_mutant(rule, 1), schedule=(FaultSchedulePhase(6.0, faults),))
    assert result.failure is None
    assert result.coverage["late_append"] == 1
