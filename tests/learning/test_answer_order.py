"""Tests that neither the position nor the length of an answer choice reveals whether it is correct."""

from collections import Counter
from contextlib import closing
from itertools import permutations
from pathlib import Path

import pytest

from glassraft.learning.__main__ import run_remaining_lesson_steps
from glassraft.learning.course import read_lesson_parts, read_lessons_by_id, read_quiz
from glassraft.learning.lesson import order_choices
from glassraft.learning.playground_runner import PlaygroundLessonRunner
from glassraft.learning.translations import load_translators

LESSONS = Path(__file__).parents[2] / "lessons"
LANGUAGES = pytest.mark.parametrize("say", load_translators(LESSONS), ids=lambda say: say.language)


@pytest.fixture(scope="module")
def questions():
    """Return the result of each question, by lesson ID or "quiz"."""
    lessons = {id: lesson.parts for id, lesson in read_lessons_by_id(LESSONS).items()} | {"quiz": read_quiz(LESSONS)}
    found = {}
    for name, parts in lessons.items():
        with closing(PlaygroundLessonRunner(parts)) as runner:
            found[name] = [result for result in run_remaining_lesson_steps(runner) if result.step.choices]
    return found


def show(choices, question="What happens?", explanation=""):
    return [choices[index] for index in order_choices(question, choices, explanation)]


def displayed_position(result):
    return result.step.displayed_choices.index(result.correct_choice)


@pytest.mark.lengthy
def test_always_choosing_one_letter_scores_about_as_well_as_chance(questions):
    results = [result for each in questions.values() for result in each]
    for position in range(3):
        offered = [result for result in results if position < len(result.step.choices)]
        by_chance = sum(1 / len(result.step.choices) for result in offered)
        margin = 1.5 * by_chance**0.5  # About two standard deviations.
        assert sum(displayed_position(result) == position for result in offered) < by_chance + margin, position


@pytest.mark.thorough
def test_no_long_lesson_has_one_letter_for_all_answers(questions):
    letters = {name: Counter(map(displayed_position, each)) for name, each in questions.items() if len(each) >= 5}
    assert {name: each for name, each in letters.items() if len(each) == 1} == {}


@pytest.mark.thorough
@LANGUAGES
@pytest.mark.parametrize("pick", [min, max])
def test_always_choosing_the_shortest_or_longest_scores_about_as_well_as_chance(questions, say, pick):
    score = by_chance = 0.0
    for step, _, correct in (result for each in questions.values() for result in each):
        lengths = [len(say(choice.text)) for choice in step.choices]
        score += (lengths[correct] == pick(lengths)) / lengths.count(pick(lengths))
        by_chance += 1 / len(lengths)
    assert score < 1.15 * by_chance


@pytest.mark.thorough
@LANGUAGES
def test_no_correct_choice_stands_out_by_its_length(questions, say):
    for step, _, correct in (result for each in questions.values() for result in each):
        lengths = [len(say(choice.text)) for choice in step.choices]
        length = lengths.pop(correct)
        assert min(lengths) - 15 <= length <= max(lengths) + 15, step.text


def test_choices_of_lessons_on_real_processes_have_similar_lengths():
    parts = [part for file in (LESSONS / "live").glob("*.txt") for part in read_lesson_parts(file)]
    lengths = {step.text: [len(choice.text) for choice in step.choices] for part in parts for step in part.steps}
    assert {text: each for text, each in lengths.items() if each and max(each) - min(each) > 15} == {}


def test_order_does_not_depend_on_the_order_in_the_file():
    assert len({tuple(show(choices)) for choices in permutations(["It waits", "n2 wins", "n3 wins", "Nothing"])}) == 1


def test_choice_that_an_author_always_puts_second_is_shown_in_every_position():
    positions = Counter(show(["Yes", "No", "Sometimes"], f"Question {i}?").index("No") for i in range(300))
    assert all(75 < positions[position] < 125 for position in range(3))


@pytest.mark.parametrize(
    "choices", [["3 times", "30 times", "1,000 times"], ["Term 1, which had no leader", "Term 2"], ["0.25 s", "0.5 s"]]
)
def test_numbers_are_shown_in_ascending_order(choices):
    assert all(show(each) == choices for each in permutations(choices))


def test_choices_with_the_same_first_word_stay_together():
    assert all(show(["No: n4 denies", "Yes", "No: n5 denies"], f"Question {i}?")[1] != "Yes" for i in range(20))


@pytest.mark.parametrize(
    ("last", "explanation"),
    [("None of the above", ""), ("Both A and B", ""), ("Weder A noch B", ""), ("n3", "Answer B is a common mistake.")],
)
def test_question_that_refers_to_its_order_keeps_it(last, explanation):
    choices = ["n1", "n2", last]
    assert all(show(choices, f"Question {i}?", explanation) == choices for i in range(20))


@LANGUAGES
def test_every_language_has_the_same_order(say):
    for part in read_quiz(LESSONS):
        orders = [step.displayed_choices for step in say.translate_lesson_part(part).steps]
        assert orders == [step.displayed_choices for step in part.steps]
