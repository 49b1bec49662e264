"""Tests of the quiz: the order and length of its questions, their answers and the score."""

from contextlib import closing
from pathlib import Path

import pytest

from glassraft.learning.course import read_quiz
from glassraft.learning.playground_runner import PlaygroundLessonRunner

PARTS = read_quiz(Path(__file__).parents[2] / "lessons")
QUESTIONS = range(1, 9)
MOST_WORDS, MOST_LETTERS = 45, 70
"""The most words in a text, and characters in an answer, that fit in the window."""


def test_the_questions_are_asked_in_their_order():
    numbers = [int(part.title.removeprefix("Question ").partition(" of 8: ")[0]) for part in PARTS]
    assert sorted(set(numbers)) == [*QUESTIONS]
    assert numbers == sorted(numbers)


def test_the_texts_are_short():
    steps = [step for part in PARTS for step in part.steps]
    texts = [text for step in steps for text in (step.text, step.explanation)]
    assert [text for text in texts if len(text.split()) > MOST_WORDS] == []
    answers = [choice.text for step in steps for choice in step.choices]
    assert [answer for answer in answers if len(answer) > MOST_LETTERS] == []


def answer(guide, guess):
    """Run the quiz, selecting `guess(step_index)`. Return the selected and the correct choice for each step."""
    found = {}
    while not guide.is_finished:
        choices = guide.step.choices
        if choices and guide.has_step_run:
            found[guide.step_index] = guide.selected_choice, guide.correct_choice
        elif choices:
            guide.select_choice(guess(guide.step_index) % len(choices))
        guide.advance()
        assert [step.error for step in guide.playground.current.path if step.error] == []
    return found


@pytest.mark.parametrize("guess", [0, -1])
@pytest.mark.parametrize("question", QUESTIONS)
def test_the_run_answers_whatever_is_guessed(question, guess):
    parts = [part for part in PARTS if part.title.startswith(f"Question {question} ")]
    with closing(PlaygroundLessonRunner(parts)) as guide:
        found = answer(guide, lambda at: guess)
        assert found, "nothing is asked"
        assert [at for at, (_, right) in found.items() if right is None] == [], "the run gives no answer"
        assert guide.score == (sum(chosen == right for chosen, right in found.values()), len(found))
    with closing(PlaygroundLessonRunner(parts)) as guide:
        answer(guide, lambda at: found[at][1])
        assert guide.score == (len(found), len(found))
