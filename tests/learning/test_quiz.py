"""Tests of the quiz: the order and length of its questions, their answers and the score."""

from contextlib import closing
from pathlib import Path

import pytest

from glassraft.learning.course import read_quiz
from glassraft.learning.playground_runner import PlaygroundLessonRunner

PARTS = read_quiz(Path(__file__).parents[2] / "lessons")
QUESTIONS = range(1, 9)
MAX_TEXT_WORDS, MAX_ANSWER_CHARS = 45, 70
"""The most words in a text, and characters in an answer, that fit in the window."""


def test_questions_are_numbered_in_order():
    numbers = [int(part.title.removeprefix("Question ").partition(" of 8: ")[0]) for part in PARTS]
    assert sorted(set(numbers)) == [*QUESTIONS]
    assert numbers == sorted(numbers)


def test_texts_and_answers_are_within_length_limits():
    steps = [step for part in PARTS for step in part.steps]
    texts = [text for step in steps for text in (step.text, step.explanation)]
    assert [text for text in texts if len(text.split()) > MAX_TEXT_WORDS] == []
    answers = [choice.text for step in steps for choice in step.choices]
    assert [answer for answer in answers if len(answer) > MAX_ANSWER_CHARS] == []


def take_quiz(runner, guess):
    """Run the quiz, selecting `guess(step_index)`. Return the selected and the correct choice for each step."""
    found = {}
    while not runner.is_finished:
        choices = runner.current_step.choices
        if choices and runner.has_step_run:
            found[runner.step_index] = runner.selected_choice, runner.correct_choice_index
        elif choices:
            runner.select_choice(guess(runner.step_index) % len(choices))
        runner.run_step_or_go_to_next()
        assert [step.error for step in runner.playground.current.path_from_root if step.error] == []
    return found


@pytest.mark.thorough
@pytest.mark.sampled(5, others="lengthy")
@pytest.mark.parametrize("guess", [0, -1])
@pytest.mark.parametrize("question", QUESTIONS)
def test_every_question_has_correct_choice_and_is_scored(question, guess):
    parts = [part for part in PARTS if part.title.startswith(f"Question {question} ")]
    with closing(PlaygroundLessonRunner(parts)) as runner:
        found = take_quiz(runner, lambda index: guess)
        assert found, "nothing is asked"
        assert [index for index, (_, correct) in found.items() if correct is None] == [], "the run gives no answer"
        assert runner.score == (sum(chosen == correct for chosen, correct in found.values()), len(found))
    with closing(PlaygroundLessonRunner(parts)) as runner:
        take_quiz(runner, lambda index: found[index][1])
        assert runner.score == (len(found), len(found))
