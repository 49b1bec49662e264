"""Mutation tests of the simulator: its external checks must catch every mutant.

`python -m glassraft.simulation --broken all` measures how many seeds that takes. These tests catch each mutant
once, and one of them again from other seeds.
"""

import os
from random import Random

import pytest

from glassraft.raft.assertions import NoAssertions
from glassraft.simulation import __main__ as command
from glassraft.simulation.mutants.raft import MUTANTS
from glassraft.simulation.mutants.runner import (
    MAX_SEEDS_PER_TRIAL,
    MutantTrialResults,
    format_detection_table,
    run_seed_with_mutant,
    run_seeds_until_caught,
)

DAY = int(os.environ.get("GLASSRAFT_DAY", "1"))

START_SEEDS = {
    "stale-terms-accepted": 9,
    "commits-beyond-what-was-checked": 9,
    "emptied-node-votes": 11,
    "reads-before-their-index-is-applied": 235,
    "reads-without-a-quorum": 17,
    "lease-lasts-too-long": 26,
    "grace-without-end": 38,
    "retry-forgets-the-key": 12,
    "limit-of-a-partitions-take": 22,
    "votes-twice": 2000,
    "learners-vote": 9,
    "votes-before-catching-up": 5,
    "late-reply-counts-after-a-rejoin": 30,
    "entries-read-unchecked": 6,
    "lost-entries-unnoticed": 2,
    "turns-forgotten": 42,
    "removes-what-others-need": 26,
    "expiry-uses-no-attempt": 21,
    "declared-attempts-ignored": 35,
    "scripts-repeat-closed-maps": 5,
    "first-end-is-enough": 27,
    "refusals-are-not-kept": 9,
    "released-after-cancel-is-ready": 24,
    "key-freed-at-the-start": 3,
}
"""Starting seeds for mutants that are slow to catch. Each seed once caught its mutant; they only save time."""


SLOWEST_MUTANTS = {"grace-without-end", "rate-of-takes", "retry-forgets-the-key"}
"""Mutants that need many seeds or long runs to be caught."""


def marks_for(name: str) -> list[pytest.MarkDecorator]:
    """Return the pytest marks for the test that catches the mutant."""
    return [pytest.mark.lengthy if name in SLOWEST_MUTANTS else pytest.mark.thorough]


@pytest.mark.sampled(12, others="lengthy")
@pytest.mark.parametrize("name", [pytest.param(name, marks=marks_for(name)) for name in MUTANTS])
def test_mutant_is_caught_by_external_check(name: str) -> None:
    detection = run_seeds_until_caught(name, START_SEEDS.get(name, 0), MAX_SEEDS_PER_TRIAL)
    assert detection is not None
    assert detection.failure.from_outside


@pytest.mark.thorough
def test_sampled_mutant_is_caught_from_other_seeds() -> None:
    """Detection must not depend on the known seeds. Set GLASSRAFT_DAY to choose another mutant and other seeds."""
    name = Random(DAY).choice(list(MUTANTS))
    assert run_seeds_until_caught(name, DAY * 1_000, MAX_SEEDS_PER_TRIAL) is not None, f"{name} on day {DAY}"


def test_every_mutant_is_documented_and_has_assertions_disabled() -> None:
    assert len(MUTANTS) >= 24
    for rule in MUTANTS.values():
        assert isinstance(rule.components.assertions, NoAssertions)
        assert rule.description.endswith(".")
        assert rule.section
        assert rule.violated_property


@pytest.mark.thorough
def test_catching_seed_reproduces_failure() -> None:
    detection = run_seeds_until_caught("votes-twice", START_SEEDS["votes-twice"] - 1, 50)
    assert detection is not None
    assert run_seed_with_mutant(MUTANTS["votes-twice"], detection.seed) == detection.failure


def test_command_fails_only_if_mutant_survives(capsys: pytest.CaptureFixture[str]) -> None:
    assert command.main(["--broken", "votes-twice", "--tries", "1", "--within", "0"]) == 1
    assert ">0" in capsys.readouterr().out
    assert command.main(["--broken", "applies-before-commit", "--tries", "1"]) == 0
    assert "Only committed entries are applied" in capsys.readouterr().out


def test_table_shows_uncaught_mutant_as_above_seed_limit() -> None:
    row = MutantTrialResults(MUTANTS["votes-twice"], [None, None, None], 10)
    assert not row.is_caught
    assert format_detection_table([row]).splitlines()[1].split() == ["votes-twice", "§5.2", ">10", "nothing"]
