"""A learner who leaves a lesson or the quiz, or reloads it, keeps the answers and the place."""

import json

import pytest

from glassraft.learning.course import MAX_QUIZ_POINTS
from glassraft.site.app.bridge import Message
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


def shown(visitor: Visitor) -> Message:
    return visitor.page.last("lesson")["content"]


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


def test_link_to_an_early_step_of_the_quiz_changes_neither_the_saved_place_nor_the_first_answers():
    with visit("quiz") as visitor:
        proceed(visitor, 5)
        before = stored(visitor)
        visitor.open("quiz&step=1")
        proceed(visitor, 3, choice=1)
        assert stored(visitor) == before


def test_link_to_a_rehearsed_question_of_a_lesson_asks_it_again_and_the_new_answer_counts():
    with visit("lesson=1") as visitor:
        proceed(visitor, 5)
        first, second, *_ = visitor.window.guide.answers
        visitor.open("lesson=1&step=2")
        entry = visitor.history_entry
        visitor.open("lessons")
        visitor.open(*entry)
        assert not any(answer["is_chosen"] for answer in shown(visitor)["answers"])
        proceed(visitor, 2, choice=1)
        visitor.open("lesson=1")
        guide = visitor.window.guide
        assert (guide.step_index, guide.answers[first], guide.answers[second]) == (5, 1, 0)


@pytest.mark.parametrize("is_bookmark", [False, True])
def test_score_page_of_a_finished_attempt_keeps_its_score_and_leaves_the_next_attempt_alone(whole_score, is_bookmark):
    with visit("lesson=1") as visitor:
        proceed(visitor)
        fragment, entry_state = visitor.history_entry
        visitor.open("lesson=1")
        proceed(visitor, 3, choice=1)
        answers = visitor.window.guide.answers
        visitor.open(fragment, None if is_bookmark else entry_state)
        assert visitor.window.guide.score == whole_score
        visitor.press("Left", "Left")
        visitor.open("lesson=1")
        assert (visitor.window.guide.step_index, visitor.window.guide.answers) == (3, answers)


@pytest.mark.parametrize("has_next_attempt_begun", [False, True])
def test_review_that_is_left_and_resumed_keeps_its_score(whole_score, has_next_attempt_begun):
    with visit("lesson=1") as visitor:
        proceed(visitor)
        visitor.press(*["Left"] * 6)
        review = visitor.history_entry
        visitor.open("lesson=1")
        proceed(visitor, 3 if has_next_attempt_begun else 0, choice=1)
        visitor.open(*review)
        proceed(visitor, choice=1)
        assert visitor.window.guide.score == whole_score


@pytest.mark.lengthy
def test_link_into_a_finished_quiz_of_an_earlier_release_shows_its_answers():
    with visit("quiz") as before:
        proceed(before)
        guide = before.window.guide
    record = {"step": 0, "answers": {}, "done": True, "final_answers": guide.answers}
    with visit("quiz&step=20", json.dumps({"quiz": record})) as after:
        proceed(after, choice=1)
        assert after.window.guide.score == guide.score


def test_older_history_entry_shows_the_answer_that_counts_and_accepts_no_other():
    with visit("lesson=1") as visitor:
        proceed(visitor, 1)
        question = visitor.history_entry
        proceed(visitor, 3, choice=1)
        visitor.open(*question)
        visitor.page.send("lesson_action", action="choose", choice=0)
        answers = shown(visitor)["answers"]
        assert [answer["choice"] for answer in answers if answer["is_chosen"]] == [1]
        assert all(answer["is_locked"] for answer in answers)


def test_question_that_a_link_has_skipped_is_asked_on_the_way_back_and_counts(whole_score):
    with visit("lesson=1&step=4") as visitor:
        while visitor.window.guide.step_index:
            visitor.press("Left")
            assert shown(visitor)["verdict"] == ""
        proceed(visitor)
        assert visitor.window.guide.score == whole_score


def test_damaged_or_outdated_answers_are_ignored():
    with visit("lesson=1") as before:
        proceed(before, 5)
        first, second, *_ = before.window.guide.answers
    answers = {first: 99, second: "a", first.partition(":")[0] + ":0": 0}
    with visit("lesson=1", json.dumps({"lesson 1": {"step": 5, "edition": 2, "answers": answers}})) as after:
        assert after.window.guide.answers == {}
