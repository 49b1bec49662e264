"""The lessons on membership and on timers draw what their texts say, and what is true in their simulations."""

from collections.abc import Iterator
from contextlib import closing
from itertools import pairwise
from typing import NamedTuple

import pytest

from glassraft.gui.drawing.shapes import Arc, Text
from glassraft.gui.drawing.theme import LIGHT_THEME
from glassraft.gui.export.svg import measure_text
from glassraft.gui.playback.playground_state import PlaygroundDisplayState
from glassraft.gui.scene import RenderContext, header
from glassraft.gui.scene.cluster_diagram import cluster_panel
from glassraft.gui.scene.log_grid import log_panel
from glassraft.gui.view_state import ViewState
from glassraft.learning.course import read_lessons_by_id
from glassraft.learning.playground_runner import PlaygroundLessonRunner
from glassraft.learning.search import LessonIndex
from tests.support.scripts import ROOT
from tests.truth.membership_checks import check_membership
from tests.truth.picture_checks import check_sides_of_partition
from tests.truth.recording import Recorder
from tests.truth.state import History, Truth

LESSONS = read_lessons_by_id(ROOT / "lessons")


class Picture(NamedTuple):
    truth: Truth
    texts: dict[str, str]
    arcs: dict[str, float]

    @property
    def badges(self) -> dict[int, str]:
        return {id: self.texts[key] for id in self.truth.nodes if (key := f"n{id} badge text") in self.texts}


def play(lesson_id: int, part: int) -> Iterator[Picture]:
    """Yield the picture after each step of one part of a lesson, once its statements about members are checked."""
    history = History("playground")
    with pytest.MonkeyPatch.context() as patch:
        Recorder(history, patch)
        with closing(PlaygroundLessonRunner([LESSONS[lesson_id].parts[part]])) as runner:
            while not runner.is_finished:
                if runner.has_step_run or not runner.current_step.lines:
                    yield _draw_and_check(runner, history)
                runner.run_step_or_go_to_next(stay=True)


def _draw_and_check(runner: PlaygroundLessonRunner, history: History) -> Picture:
    display = PlaygroundDisplayState(runner.playground)
    view = ViewState(shows_details=False)
    context = RenderContext(
        display.model, view, LIGHT_THEME, measure_text, 700, 650, playground_step=display.step, lesson_runner=runner
    )
    truth = history.shown_in(context)
    check_membership(truth)
    check_sides_of_partition(truth)
    shapes = (*cluster_panel.draw(context).shapes, *header.draw(context).shapes, *log_panel.draw(context).shapes)
    texts = {shape.key: shape.text for shape in shapes if isinstance(shape, Text)}
    return Picture(truth, texts, {shape.key: shape.fraction for shape in shapes if isinstance(shape, Arc)})


def test_new_node_is_drawn_as_a_learner_until_it_is_promoted() -> None:
    _, added, promoted = play(12, 0)
    assert (added.texts["n4 caption"], added.badges) == ("learner", {1: "voters n1 n2 n3"})
    assert (promoted.texts["n4 caption"], promoted.badges) == ("follower", {1: "voters n1 n2 n3 n4 n5"})


def test_each_side_is_a_majority_of_its_own_configuration_after_two_changes_at_once() -> None:
    before, after = play(12, 1)
    assert before.texts["n3 caption"] == "leader"
    assert (after.badges[1], after.badges[5]) == ("voters n1 n2 n3", "voters n1 n2 n3 n4 n5")
    assert after.texts["side 0 label"] == after.texts["side 1 label"] == "majority"
    assert after.texts["invariants text"] == "Election Safety violated"


def test_leader_that_removes_itself_is_drawn_as_leader_until_the_removal_is_committed() -> None:
    before, removing, removed, _ = play(12, 2)
    assert before.badges == {}
    assert removing.texts["n1 caption"] == "leader · not a voter"
    assert removing.badges == {1: "voters n2 n3", 2: "voters n2 n3", 3: "voters n1 n2 n3"}
    assert removed.texts["n1 term"] == "not a member"


@pytest.mark.thorough
def test_node_that_only_the_leader_counts_as_a_learner_is_named_so() -> None:
    _, removal, *_ = play(13, 0)
    assert (removal.texts["n5 caption"], removal.badges[2]) == ("learner for n2", "voters n2 n3 n4")
    assert removal.badges[1] == removal.badges[5] == "voters n1 n2 n3 n4 n5"


def test_damaged_node_is_drawn_as_removed_before_it_rejoins() -> None:
    *_, removed, repaired = play(85, 1)
    assert (removed.texts["n2 caption"], removed.badges) == ("removed for repair", {1: "voters n1 n3"})
    assert repaired.badges == {1: "voters n1 n2 n3"}
    cells = [repaired.texts[f"row 1 {column} command"] for column in (3, 4, 5)]
    assert [cell.removesuffix(" n2") for cell in cells] == ["remove", "learner", "voter"]


def test_lesson_on_timers_marks_exactly_the_timers_that_were_reset_and_their_arcs_grow() -> None:
    pictures = list(play(82, 0))
    assert [list(each.badges) for each in pictures] == [[], [2], [3], [], [3], []]
    for before, after in pairwise(pictures):
        for node in (each for each in after.truth.running if each.role != "leader"):
            is_reset = node.election_deadline > before.truth.nodes[node.id].election_deadline
            assert (after.badges.get(node.id) == "timer reset") == is_reset
            assert (after.arcs[f"n{node.id} timer"] > before.arcs[f"n{node.id} timer"]) == is_reset


@pytest.mark.sampled(2)
@pytest.mark.parametrize("lesson_id", [1, 11])
def test_other_lessons_have_no_badges(lesson_id: int) -> None:
    assert {len(picture.badges) for picture in play(lesson_id, 0)} == {0}


def test_snapshot_in_flight_and_compacted_entries_are_named() -> None:
    _, _, sent, *_ = play(11, 0)
    assert {"snapshot", "compacted"} <= set(sent.texts.values())


def test_search_for_joint_consensus_finds_the_step_that_compares_it() -> None:
    best, *_ = LessonIndex(list(LESSONS.values())).search("joint consensus")
    assert (best.lesson.number, best.step) == (12, 2)
