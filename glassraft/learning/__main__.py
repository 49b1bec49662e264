"""The lesson checker: `python -m glassraft.learning lessons/own/24_mine.txt`.

It runs a lesson to the end and prints the transcript lines of each step, which the answer choices can refer to.
docs/lessons.md explains how to write a lesson.
"""

import argparse
import sys
from collections.abc import Iterator, Sequence
from contextlib import closing
from pathlib import Path
from typing import Final, NamedTuple

from glassraft.errors import GlassraftError
from glassraft.learning.course import Lesson, find_invalid_lesson_files, read_lesson
from glassraft.learning.lesson import AnswerChoice, LessonStep
from glassraft.learning.playground_runner import PlaygroundLessonRunner
from glassraft.simulation.scenario import ScenarioError, run_transcript
from glassraft.util import console, text_file_decoding

MAX_STEP_TEXT_WORDS: Final = 45
"""Maximum number of words in the text or the explanation of a lesson step. Learners skip longer texts."""

MAX_ANSWER_CHOICE_CHARS: Final = 70
"""Maximum number of characters in an answer choice, which must fit on one line."""

MAX_TITLE_CHARS: Final = 40
"""Maximum number of characters in a lesson title, which must fit on one line."""

AMBIGUOUS_ANSWER_MESSAGE: Final = (
    "no choice is correct: the run must print one choice's line, or exactly one choice must have no line"
)


class LessonStepResult(NamedTuple):
    """An executed lesson step, the simulator output that it produced and the index of its correct answer."""

    step: LessonStep
    transcript: Sequence[str]
    correct_choice: int | None


def run_remaining_lesson_steps(runner: PlaygroundLessonRunner) -> Iterator[LessonStepResult]:
    """Run the remaining steps of a lesson and yield their results. Raise ScenarioError if a command fails."""
    while not runner.is_finished:
        step, playground = runner.current_step, runner.playground
        runner.run_step_or_go_to_next()
        yield LessonStepResult(
            step,
            playground.current.transcript if step.lines else (),
            _get_right_answer_if_unambiguous(step.choices, runner.correct_choice_index),
        )
        if step.lines and step.pauses_to_show_result:
            runner.run_step_or_go_to_next()


def _get_right_answer_if_unambiguous(choices: Sequence[AnswerChoice], correct: int | None) -> int | None:
    """Return the index `correct`, or None if another answer choice expects the same output and so is correct too."""
    lines = [choice.expected_line for choice in choices]
    return correct if correct is not None and lines.count(lines[correct]) == 1 else None


def find_overlong_texts(lesson: Lesson) -> Iterator[str]:
    """Yield a message for each title, text or answer choice that is too long for the lesson window."""
    for title in (lesson.title, *(part.title for part in lesson.parts[1:])):
        if len(title) > MAX_TITLE_CHARS:
            yield f"a title may have at most {MAX_TITLE_CHARS} characters: {title}"
    for step in (step for part in lesson.parts for step in part.steps):
        for text in (step.text, step.explanation):
            if len(text.split()) > MAX_STEP_TEXT_WORDS:
                yield f"a text may have at most {MAX_STEP_TEXT_WORDS} words, not {len(text.split())}: {text}"
        for choice in step.choices:
            if len(choice.text) > MAX_ANSWER_CHOICE_CHARS:
                yield f"an answer choice may have at most {MAX_ANSWER_CHOICE_CHARS} characters: {choice.text}"


def _print_step_result(result: LessonStepResult) -> None:
    step = result.step
    print(f"\n{step.text}")
    for index, choice in enumerate(step.choices):
        print(f"  {'*' if index == result.correct_choice else ' '} {choice.text}")
    for line in result.transcript:
        print(f"      {line}")
    if step.explanation:
        print(step.explanation)


def _run_lesson_as_scenario(file: Path) -> None:
    """Run a lesson file as a plain scenario script, so that a failing command raises ScenarioError with its line.

    The lesson runner does not track line numbers, and it skips setup commands that fail.
    """
    try:
        run_transcript(text_file_decoding.read_text(file))
    except ScenarioError as error:
        raise ScenarioError(f"{file}, {error}") from None


def _check_lesson_steps(lesson: Lesson) -> Iterator[str]:
    """Print the result of each step, and yield a message for each question that has no unique correct answer."""
    with closing(PlaygroundLessonRunner(lesson.parts)) as runner:
        for result in run_remaining_lesson_steps(runner):
            _print_step_result(result)
            if result.step.choices and result.correct_choice is None:
                yield f"{AMBIGUOUS_ANSWER_MESSAGE}: {result.step.text}"


@console.with_console_error_handling
def main(arguments: list[str] | None = None) -> int:
    """Check a lesson file. Return 1 if it has problems, 2 if it cannot be read or run, and 0 otherwise."""
    parser = argparse.ArgumentParser(
        prog="python -m glassraft.learning",
        description="Run a lesson, print each step's transcript and correct choice (*), and report problems.",
    )
    parser.add_argument("file", type=Path, help="the lesson file, such as lessons/own/24_mine.txt")
    file = parser.parse_args(arguments).file
    try:
        lesson = read_lesson(file)
        print(f"Lesson ID {lesson.number}: {lesson.title}, {lesson.estimated_minutes} min")
        try:
            problems = [*find_overlong_texts(lesson), *_check_lesson_steps(lesson)]
        finally:
            _run_lesson_as_scenario(file)
        path = file.resolve()
        problems += [reason for other, reason in find_invalid_lesson_files(path.parent.parent).items() if other == path]
    except GlassraftError as error:
        print(error, file=sys.stderr)
        return 2
    for problem in problems:
        print(problem, file=sys.stderr)
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
