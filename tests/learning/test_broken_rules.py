"""Tests of the side-by-side comparison of a run with a broken rule and the same run with the rule intact."""

from pathlib import Path

import pytest

from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.theme import LIGHT
from glassraft.gui.pages.comparison import ComparisonPage
from glassraft.gui.pages.context import PageContext
from glassraft.learning.broken_rules import read_rule_lessons
from glassraft.learning.comparison import RuleComparison
from glassraft.learning.lesson import LessonError
from glassraft.raft import core
from glassraft.simulation.mutants.raft import MUTANTS

LESSONS = Path(__file__).parents[2] / "lessons"
RULES = {rule.name: rule for rule in read_rule_lessons(LESSONS)}


@pytest.fixture
def duel(request):
    duel = RuleComparison(RULES[request.param].part)
    yield duel
    duel.close()


def test_every_rule_that_can_be_broken_has_its_run():
    assert set(RULES) == set(MUTANTS)


@pytest.mark.parametrize("duel", RULES, indirect=True)
def test_the_intact_run_breaks_nothing(duel):
    while duel.next_step is not None:
        duel.advance()
    assert duel.violations or any(duel.last_differing_lines), "nobody is ever elected, and that breaks no property"
    told = [line for step in duel.intact.current.path for line in step.transcript]
    assert not [line for line in told if line.startswith("BROKEN")]


def test_bounds_that_a_run_needs_are_as_before_once_it_is_closed():
    usual = core.APPLY_BATCH_ENTRIES
    duel = RuleComparison(RULES["reads-before-their-index-is-applied"].part)
    assert usual != core.APPLY_BATCH_ENTRIES
    duel.close()
    assert usual == core.APPLY_BATCH_ENTRIES


@pytest.mark.parametrize("duel", ["votes-twice"], indirect=True)
def test_both_go_back_together(duel):
    stands = [(duel.broken.current, duel.intact.current)]
    while duel.next_step is not None:
        duel.advance()
        stands.append((duel.broken.current, duel.intact.current))
    while duel.step_index:
        assert (duel.broken.current, duel.intact.current) == stands[duel.step_index]
        duel.go_back()
    assert duel.violations == []


@pytest.mark.parametrize("size", [(1024, 584), (1360, 804)])
@pytest.mark.parametrize("duel", ["votes-twice"], indirect=True)
def test_the_page_shows_where_they_part(duel, size):
    opened = []
    page = ComparisonPage(RULES["votes-twice"], duel, type("Navigator", (), {"navigate": opened.append}))
    sheet = PageContext(LIGHT, lambda text, font: 7.0 * len(text), *size, None)
    while duel.next_step is not None:
        page.activate(("on",))
        assert page.advance(60.0) is False
    picture, height = page.body(sheet)
    texts = [shape.text for shape in picture.shapes if hasattr(shape, "text")]
    assert any(text.startswith("They part here. One vote a term") for text in texts)
    assert {shape.key for shape in picture.shapes if shape.key.startswith("parts ")} == {
        "parts 1",
        "parts 2",
        "parts 3",
    }
    assert height <= size[1] + 1, "all of it is in sight"
    assert all(isinstance(spot.region, Box) and spot.region.y1 <= height for spot in picture.hit_areas)
    page.activate(("on",))
    assert opened == [("rules",)]


def test_a_file_without_its_head_says_so(tmp_path):
    (tmp_path / "rules").mkdir()
    (tmp_path / "rules" / "mine.txt").write_text("# A title\ncluster 3\n")
    with pytest.raises(LessonError, match=r"mine\.txt: it must begin like"):
        read_rule_lessons(tmp_path)
