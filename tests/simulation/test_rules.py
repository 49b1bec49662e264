"""Tests of the script for each broken rule: it violates a property, and violates none if the rule is intact."""

import re

import pytest

from glassraft.simulation import __main__ as command
from glassraft.simulation.exhaustive.cli import (
    BOUNDS_BY_BROKEN_RULE,
    RULE_LESSONS_DIR,
    find_shortest_counterexample,
    rule_lesson_path,
)
from glassraft.simulation.exhaustive.report import format_bounds
from glassraft.simulation.mutants.raft import MUTANTS
from glassraft.simulation.scenario.differential import (
    RuleHeader,
    minimise_script,
    run_each_line,
    strip_output,
    violated_properties,
    without_broken_rule,
)

LIVENESS = "newer-terms-ignored"
"""The mutant that violates only liveness: it never elects a leader, so it breaks no safety property."""


def script_of(name: str) -> str:
    return strip_output(rule_lesson_path(name).read_text(encoding="utf-8"))


def test_every_rule_has_its_script() -> None:
    assert {path.stem for path in RULE_LESSONS_DIR.glob("*.txt")} == set(MUTANTS)


@pytest.mark.parametrize("name", MUTANTS)
def test_a_script_breaks_its_property_with_the_rule_alone(name: str) -> None:
    text = script_of(name)
    heading = RuleHeader.parse(text)
    broken, intact = run_each_line(text), run_each_line(without_broken_rule(text))
    assert [each.error for each in broken if each.error] == []
    assert violated_properties(intact) == []
    assert [one.output for one in broken] != [other.output for other in intact], "they part somewhere"
    if name == LIVENESS:
        assert violated_properties(broken) == []
        leads = [any("leads" in line for each in run for line in each.output) for run in (broken, intact)]
        assert leads == [False, True]
    else:
        assert heading.violated_property in violated_properties(broken)


@pytest.mark.parametrize("name", MUTANTS)
def test_a_script_begins_with_what_it_is_about(name: str) -> None:
    heading = RuleHeader.parse(script_of(name))
    assert heading.title.startswith("If ")
    assert heading.rule.endswith(".")
    assert heading.section.split(",")[0] == MUTANTS[name].section.split(",")[0]
    if name in BOUNDS_BY_BROKEN_RULE:
        assert re.fullmatch(r"Shortest: \d+ moves?, proved within .*\.", heading.length)
        assert heading.length.endswith(f"proved within {format_bounds(BOUNDS_BY_BROKEN_RULE[name])}.")
    else:
        assert re.fullmatch(r"Shortest: \d+ steps?, found by shrinking\.", heading.length)


@pytest.mark.thorough
@pytest.mark.parametrize("name", [name for name in MUTANTS if name not in BOUNDS_BY_BROKEN_RULE])
def test_no_line_of_a_run_that_was_found_can_be_left_out(name: str) -> None:
    text = script_of(name)
    assert minimise_script(text, RuleHeader.parse(text).violated_property) == text


@pytest.mark.thorough
@pytest.mark.parametrize("name", BOUNDS_BY_BROKEN_RULE)
def test_a_run_that_is_called_the_shortest_is_so(name: str) -> None:
    result = find_shortest_counterexample(name)
    if name == LIVENESS:
        assert (result.violation, result.is_complete) == ("", True)
    else:
        assert RuleHeader.parse(script_of(name)).length.startswith(f"Shortest: {len(result.counterexample)} moves, ")


def test_the_command_finds_a_run_again(capsys: pytest.CaptureFixture[str]) -> None:
    assert command.main(["--shortest", "votes-twice"]) == 0
    told = capsys.readouterr().out
    assert "BROKEN Election Safety; no property breaks in fewer than 2 moves" in told
    assert "cluster 3 broken=votes-twice" in told
    assert command.main(["--shortest", "any-end-will-do"]) == 0
    assert "No search can reach this rule." in capsys.readouterr().out
