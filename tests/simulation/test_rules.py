"""Tests of the script for each broken rule: it violates a property, and violates none if the rule is intact."""

import re

import pytest

from glassraft.simulation import __main__ as command
from glassraft.simulation.exhaustive.cli import (
    BROKEN_RULE_LESSONS_PATH,
    SEARCH_BOUNDS_BY_MUTANT,
    counterexample_to_script,
    find_shortest_counterexample,
    format_search_bounds,
    lesson_path_for_broken_rule,
)
from glassraft.simulation.mutants.raft import MUTANTS
from glassraft.simulation.scenario.broken_rule_comparison import (
    BrokenRuleLessonHeader,
    minimise_script,
    run_script_line_by_line,
    strip_broken_rules_from_script,
    strip_transcript_output,
    violated_properties,
)

LIVENESS_MUTANT = "newer-terms-ignored"
"""The mutant that violates only liveness: it never elects a leader, so it breaks no safety property."""


def load_script(name: str) -> str:
    return strip_transcript_output(lesson_path_for_broken_rule(name).read_text(encoding="utf-8"))


def test_every_mutant_has_script() -> None:
    assert {path.stem for path in BROKEN_RULE_LESSONS_PATH.glob("*.txt")} == set(MUTANTS)


@pytest.mark.sampled(6)
@pytest.mark.parametrize("name", MUTANTS)
def test_script_violates_its_property_only_with_broken_rule(name: str) -> None:
    text = load_script(name)
    heading = BrokenRuleLessonHeader.parse(text)
    broken, intact = run_script_line_by_line(text), run_script_line_by_line(strip_broken_rules_from_script(text))
    assert [each.error for each in broken if each.error] == []
    assert violated_properties(intact) == []
    assert [one.output for one in broken] != [other.output for other in intact], "they part somewhere"
    if name == LIVENESS_MUTANT:
        assert violated_properties(broken) == []
        elects_leader = [
            any("becomes leader" in line for each in run for line in each.output) for run in (broken, intact)
        ]
        assert elects_leader == [False, True]
    else:
        assert heading.violated_property in violated_properties(broken)


@pytest.mark.parametrize("name", MUTANTS)
def test_script_header_states_rule_section_and_length(name: str) -> None:
    heading = BrokenRuleLessonHeader.parse(load_script(name))
    assert heading.title.startswith("If ")
    assert heading.rule.endswith(".")
    assert heading.section.split(",")[0] == MUTANTS[name].section.split(",")[0]
    if name in SEARCH_BOUNDS_BY_MUTANT:
        assert re.fullmatch(r"Shortest: \d+ moves?, proved within .*\.", heading.length)
        assert heading.length.endswith(f"proved within {format_search_bounds(SEARCH_BOUNDS_BY_MUTANT[name])}.")
    else:
        assert re.fullmatch(r"Shortest: \d+ steps?, found by shrinking\.", heading.length)


@pytest.mark.thorough
@pytest.mark.sampled(4, others="lengthy")
@pytest.mark.parametrize("name", [name for name in MUTANTS if name not in SEARCH_BOUNDS_BY_MUTANT])
def test_script_found_by_shrinking_is_minimal(name: str) -> None:
    text = load_script(name)
    assert minimise_script(text, BrokenRuleLessonHeader.parse(text).violated_property) == text


@pytest.mark.lengthy
@pytest.mark.parametrize("name", SEARCH_BOUNDS_BY_MUTANT)
def test_claimed_shortest_length_matches_model_checker(name: str) -> None:
    result = find_shortest_counterexample(name)
    if name == LIVENESS_MUTANT:
        assert (result.violation, result.is_complete) == ("", True)
    else:
        assert BrokenRuleLessonHeader.parse(load_script(name)).length.startswith(
            f"Shortest: {len(result.counterexample)} moves, "
        )
        script = counterexample_to_script(name, result.plan.bounds, result.counterexample)
        # The simulator has a property of its own for the deletion of an applied entry.
        expected = MUTANTS[name].violated_property if name == "every-append-truncates" else result.violation
        assert expected in violated_properties(run_script_line_by_line(script))


def test_shortest_option_prints_counterexample_or_reports_rule_unreachable(capsys: pytest.CaptureFixture[str]) -> None:
    assert command.main(["--shortest", "votes-twice"]) == 0
    output = capsys.readouterr().out
    assert "BROKEN Election Safety; no property is violated in fewer than 2 moves" in output
    assert "cluster 3 broken=votes-twice" in output
    assert command.main(["--shortest", "any-end-will-do"]) == 0
    assert "The model checker cannot reach this rule." in capsys.readouterr().out
