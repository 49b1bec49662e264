"""Each broken rule has a script in which it matters: played with the rule kept, the same lines break nothing."""

import re

import pytest

from glassraft.simulation import __main__ as command
from glassraft.simulation.exhaustive.cli import FOLDER, SEARCHED, lesson, shortest
from glassraft.simulation.exhaustive.report import bounds_text
from glassraft.simulation.mutants.raft import ZOO
from glassraft.simulation.scenario.differential import (
    Heading,
    broken_in,
    line_by_line,
    shortened,
    with_all_rules,
    written,
)

LIVENESS = "newer-terms-ignored"
"""Nothing wrong is ever done by it: nothing is done at all."""


def script_of(name: str) -> str:
    return written(lesson(name).read_text(encoding="utf-8"))


def test_every_rule_has_its_script() -> None:
    assert {path.stem for path in FOLDER.glob("*.txt")} == set(ZOO)


@pytest.mark.parametrize("name", ZOO)
def test_a_script_breaks_its_property_with_the_rule_alone(name: str) -> None:
    text = script_of(name)
    heading = Heading.of(text)
    broken, intact = line_by_line(text), line_by_line(with_all_rules(text))
    assert [each.problem for each in broken if each.problem] == []
    assert broken_in(intact) == []
    assert [one.outcome for one in broken] != [other.outcome for other in intact], "they part somewhere"
    if name == LIVENESS:
        assert broken_in(broken) == []
        leads = [any("leads" in line for each in run for line in each.outcome) for run in (broken, intact)]
        assert leads == [False, True]
    else:
        assert heading.breaks in broken_in(broken)


@pytest.mark.parametrize("name", ZOO)
def test_a_script_begins_with_what_it_is_about(name: str) -> None:
    heading = Heading.of(script_of(name))
    assert heading.title.startswith("If ")
    assert heading.says.endswith(".")
    assert heading.section.split(",")[0] == ZOO[name].section.split(",")[0]
    if name in SEARCHED:
        assert re.fullmatch(r"Shortest: \d+ moves?, proved within .*\.", heading.length)
        assert heading.length.endswith(f"proved within {bounds_text(SEARCHED[name])}.")
    else:
        assert re.fullmatch(r"Shortest: \d+ steps?, found by shrinking\.", heading.length)


@pytest.mark.thorough
@pytest.mark.parametrize("name", [name for name in ZOO if name not in SEARCHED])
def test_no_line_of_a_run_that_was_found_can_be_left_out(name: str) -> None:
    text = script_of(name)
    assert shortened(text, Heading.of(text).breaks) == text


@pytest.mark.thorough
@pytest.mark.parametrize("name", SEARCHED)
def test_a_run_that_is_called_the_shortest_is_so(name: str) -> None:
    result = shortest(name)
    if name == LIVENESS:
        assert (result.broken, result.is_complete) == ("", True)
    else:
        assert Heading.of(script_of(name)).length.startswith(f"Shortest: {len(result.run)} moves, ")


def test_the_command_finds_a_run_again(capsys: pytest.CaptureFixture[str]) -> None:
    assert command.main(["--shortest", "votes-twice"]) == 0
    told = capsys.readouterr().out
    assert "BROKEN Election Safety; no property breaks in fewer than 2 moves" in told
    assert "cluster 3 broken=votes-twice" in told
    assert command.main(["--shortest", "any-end-will-do"]) == 0
    assert "No search can reach this rule." in capsys.readouterr().out
