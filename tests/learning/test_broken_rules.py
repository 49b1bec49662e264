"""Each broken rule is played beside the same run intact, and they part."""

from pathlib import Path

import pytest

from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.theme import LIGHT
from glassraft.gui.pages.comparison import DuelPage
from glassraft.gui.pages.context import PageContext
from glassraft.learning.broken_rules import read_rules
from glassraft.learning.comparison import Duel
from glassraft.learning.lesson import LessonError
from glassraft.raft import core
from glassraft.simulation.mutants.raft import ZOO

LESSONS = Path(__file__).parents[2] / "lessons"
RULES = {rule.name: rule for rule in read_rules(LESSONS)}


@pytest.fixture
def duel(request):
    duel = Duel(RULES[request.param].part)
    yield duel
    duel.close()


def test_every_rule_that_can_be_broken_has_its_run():
    assert set(RULES) == set(ZOO)


@pytest.mark.parametrize("duel", RULES, indirect=True)
def test_the_intact_run_breaks_nothing(duel):
    while duel.step is not None:
        duel.go_on()
    assert duel.contradictions or any(duel.last_words), "nobody is ever elected, and that breaks no property"
    told = [line for step in duel.intact.here.path for line in step.told]
    assert not [line for line in told if line.startswith("BROKEN")]


def test_bounds_that_a_run_needs_are_as_before_once_it_is_closed():
    usual = core.APPLY_BATCH_ENTRIES
    duel = Duel(RULES["reads-before-their-index-is-applied"].part)
    assert usual != core.APPLY_BATCH_ENTRIES
    duel.close()
    assert usual == core.APPLY_BATCH_ENTRIES


@pytest.mark.parametrize("duel", ["votes-twice"], indirect=True)
def test_both_go_back_together(duel):
    stands = [(duel.broken.here, duel.intact.here)]
    while duel.step is not None:
        duel.go_on()
        stands.append((duel.broken.here, duel.intact.here))
    while duel.at:
        assert (duel.broken.here, duel.intact.here) == stands[duel.at]
        duel.go_back()
    assert duel.contradictions == []


@pytest.mark.parametrize("size", [(1024, 584), (1360, 804)])
@pytest.mark.parametrize("duel", ["votes-twice"], indirect=True)
def test_the_page_shows_where_they_part(duel, size):
    opened = []
    page = DuelPage(RULES["votes-twice"], duel, type("Opens", (), {"go": opened.append}))
    sheet = PageContext(LIGHT, lambda text, font: 7.0 * len(text), *size, None)
    while duel.step is not None:
        page.choose(("on",))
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
    assert all(isinstance(spot.box, Box) and spot.box.y1 <= height for spot in picture.spots)
    page.choose(("on",))
    assert opened == [("rules",)]


def test_a_file_without_its_head_says_so(tmp_path):
    (tmp_path / "rules").mkdir()
    (tmp_path / "rules" / "mine.txt").write_text("# A title\ncluster 3\n")
    with pytest.raises(LessonError, match=r"mine\.txt: it must begin like"):
        read_rules(tmp_path)
