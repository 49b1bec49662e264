"""Tests that every fault script runs to completion, and violates no property if the rules are intact."""

from collections import Counter

import pytest

from glassraft.simulation.faults.kinds import BeginCoup
from glassraft.simulation.faults.plan import FaultPhase
from glassraft.simulation.faults.targeted import FAULT_SCRIPTS
from glassraft.simulation.mutants.raft import MUTANTS
from glassraft.simulation.mutants.runner import schedule_for, settings_for
from glassraft.simulation.run import simulate

SEEDS = 4

AIMED = {
    fault.story: rule
    for rule in MUTANTS.values()
    if rule.conditions.exclusive
    for storm in schedule_for(rule, 0)
    for fault in storm.faults
    if isinstance(fault, BeginCoup)
}
"""The mutant that each fault script targets, by script name."""


def test_each_story_is_aimed_at_a_broken_rule() -> None:
    assert set(AIMED) == set(FAULT_SCRIPTS)


@pytest.mark.parametrize("story", FAULT_SCRIPTS)
def test_it_comes_to_its_end(story: str) -> None:
    seen: Counter[str] = Counter()
    for seed in range(SEEDS):
        rule = AIMED[story]
        result = simulate(seed, settings_for(rule, seed), schedule=schedule_for(rule, seed))
        assert result.failure is None, f"seed {seed} fails {result.failure}"
        seen.update(result.coverage)
    assert seen[story]


def test_the_transcript_tells_who_hears_whom_and_what_was_held_back() -> None:
    rule = AIMED["late_votes"]
    told: list[str] = []
    simulate(0, settings_for(rule, 0), schedule=schedule_for(rule, 0), listener=lambda at, text: told.append(text))
    assert "from now on hear each other: none" in told
    assert any(text.endswith("messages that were held back arrive") for text in told)


def test_one_is_under_way_at_a_time() -> None:
    """A targeted fault does not start while another is in progress."""
    rule = AIMED["late_append"]
    coups = tuple(BeginCoup(2.0 + number / 100, "late_append") for number in range(10))
    result = simulate(1, settings_for(rule, 1), schedule=(FaultPhase(6.0, coups),))
    assert result.failure is None
    assert result.coverage["late_append"] == 1
