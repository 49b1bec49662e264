"""A learner who leaves a lesson or the quiz, or reloads it, keeps the answers and the place."""

import json

import pytest

from glassraft.learning.course import MAX_QUIZ_POINTS
from tests.site.visitor import Visitor, visit

pytestmark = pytest.mark.thorough


def proceed(visitor: Visitor, until: int = 999, *, choice: int = 0) -> None:
    """Choose the same answer to every question before the step with the index `until`."""
    window = visitor.window
    window.animate = False
    while not window.guide.is_finished and window.guide.step_index < until:
        window.select_choice(choice)
        window.next_step()
    visitor.page.send("tick")


def stored(visitor: Visitor) -> str:
    return visitor.app.router.progress.store.read()


@pytest.fixture(scope="module")
def whole_score() -> tuple[int, int]:
    """The score of lesson 1 without an interruption."""
    with visit("lesson=1") as visitor:
        proceed(visitor)
        right, asked = visitor.window.guide.score
    assert right > 0
    return right, asked


@pytest.mark.lengthy
@pytest.mark.parametrize("fragment", ["lesson=1", "lesson=1&step=6&edition=2", "lesson=1&lang=Deutsch"])
def test_resumed_lesson_has_the_score_of_an_uninterrupted_one(whole_score, fragment):
    with visit("lesson=1") as before:
        proceed(before, 5)
    with visit(fragment, stored(before)) as after:
        proceed(after)
        assert after.window.guide.score == whole_score


@pytest.mark.lengthy
def test_quiz_that_is_left_and_reloaded_saves_all_right_answers():
    with visit("quiz") as before:
        proceed(before, 14)
        fragment = before.fragment
        before.open("lessons")
        before.open(fragment)
        proceed(before, 22)
    with visit(before.fragment, stored(before)) as after:
        proceed(after)
        right, asked = after.window.guide.score
        assert asked == after.window.guide.question_count
        assert after.app.router.progress.best_score("quiz") == round(MAX_QUIZ_POINTS * right / asked, 1)


def test_score_survives_a_reload_and_the_next_attempt_starts_without_answers(whole_score):
    with visit("lesson=1") as visitor:
        proceed(visitor)
        visitor.open(visitor.fragment)
        assert visitor.window.guide.score == whole_score
        visitor.open("lesson=1")
        assert (visitor.window.guide.step_index, visitor.window.guide.answers) == (0, {})


def test_link_to_an_early_step_changes_neither_the_saved_place_nor_the_first_answers():
    with visit("lesson=1") as visitor:
        proceed(visitor, 5)
        before = json.loads(stored(visitor))["lesson 1"]
        visitor.open("lesson=1&step=1")
        proceed(visitor, 3, choice=1)
        assert json.loads(stored(visitor))["lesson 1"] == before


def test_damaged_or_outdated_answers_are_ignored():
    with visit("lesson=1") as before:
        proceed(before, 5)
        first, second, *_ = before.window.guide.answers
    answers = {first: 99, second: "a", first.partition(":")[0] + ":0": 0}
    with visit("lesson=1", json.dumps({"lesson 1": {"step": 5, "edition": 2, "answers": answers}})) as after:
        assert after.window.guide.answers == {}
