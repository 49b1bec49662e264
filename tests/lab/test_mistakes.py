"""Tests that the grader catches each planted mistake, and names the rule that it breaks."""

import pytest

from glassraft.lab.checks import find_check, run_check
from glassraft.lab.grader import grade
from glassraft.lab.handler_checks import CHECKS
from glassraft.lab.runs.history import ObservedNode
from glassraft.lab.verdict import Report
from tests.lab import mistakes
from tests.lab.mistakes import Mistake
from tests.lab.public_bugs import PUBLIC_BUGS
from tests.lab.snapshot_mistakes import SNAPSHOT_MISTAKES
from tests.support.sampling import mostly_lengthy

MISTAKES = [*mistakes.MISTAKES, *PUBLIC_BUGS, *SNAPSHOT_MISTAKES]
DIRECT_TEST_IDS = [check.id for check in CHECKS]
DIRECT_MISTAKES = [mistake for mistake in MISTAKES if mistake.check in DIRECT_TEST_IDS]


def each_mistake(mistakes: list) -> pytest.MarkDecorator:
    return pytest.mark.parametrize("mistake", mistakes, ids=lambda mistake: mistake.description)


def start_untraced_node(*args, **options) -> ObservedNode:
    """Start a node without the slow recording of lines, which only a failure needs."""
    return ObservedNode([], *args, **options | {"record_lines": False})


@pytest.mark.sampled(4)
@each_mistake(mostly_lengthy(DIRECT_MISTAKES, *DIRECT_MISTAKES[::15]))
def test_first_failing_direct_test_names_the_broken_rule(mistake: Mistake) -> None:
    submission = mistake.load()
    for earlier in CHECKS[: DIRECT_TEST_IDS.index(mistake.check)]:
        assert earlier.run(submission, start_untraced_node) is None
    failure, _ = run_check(submission, find_check(mistake.check))
    assert failure is not None
    assert failure.check == mistake.check
    assert mistake.rule in failure.rule
    assert failure.line_text


@pytest.mark.thorough
@pytest.mark.sampled(7, others="lengthy")
@each_mistake([mistake for mistake in MISTAKES if mistake.check not in DIRECT_TEST_IDS])
def test_scenario_names_the_broken_rule(mistake: Mistake) -> None:
    failure, _ = run_check(mistake.load(), find_check(mistake.check))
    assert failure is not None
    assert mistake.rule in failure.rule


@pytest.mark.lengthy
@each_mistake(MISTAKES)
def test_earlier_scenarios_and_seeds_do_not_blame_another_rule(mistake: Mistake) -> None:
    *_, report = grade(mistake.load(), seeds=range(3))
    assert isinstance(report, Report)
    assert [(failure.check, mistake.rule in failure.rule) for failure in report.failures] == [(mistake.check, True)]
