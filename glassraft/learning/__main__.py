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
from glassraft.learning.course import Lesson, left_out, read_lesson
from glassraft.learning.lesson import Choice, Step
from glassraft.learning.playground_runner import Guide
from glassraft.simulation.scenario import ScenarioError, played
from glassraft.util import console, text_input

MOST_WORDS: Final = 45
"""Maximum number of words in the text or the explanation of a lesson step. Learners skip longer texts."""

MOST_LETTERS: Final = 70
"""Maximum number of characters in an answer choice, which must fit on one line."""

TITLE_LETTERS: Final = 40
"""Maximum number of characters in a lesson title, which must fit on one line."""

UNANSWERED: Final = (
    "the run does not say which answer is right: the line of one must come, or one alone have none"
)


class Taken(NamedTuple):
    """An executed lesson step, its transcript lines and the index of its correct answer."""

    step: Step
    told: Sequence[str]
    right: int | None


def walk(guide: Guide) -> Iterator[Taken]:
    """Run the remaining steps of a lesson and yield their results. Raise ScenarioError if a command fails."""
    while not guide.is_over:
        step, playground = guide.step, guide.playground
        guide.go_on()
        yield Taken(step, playground.here.told if step.lines else (), _only(step.choices, guide.right))
        if step.lines and step.stops:
            guide.go_on()


def _only(choices: Sequence[Choice], right: int | None) -> int | None:
    """Return `correct`, or None if another choice has the same expected line, which makes the answer ambiguous."""
    lines = [choice.comes for choice in choices]
    return right if right is not None and lines.count(lines[right]) == 1 else None


def complaints(lesson: Lesson) -> Iterator[str]:
    """Yield a message for each title, text or answer choice that is too long for the lesson window."""
    for title in (lesson.title, *(part.title for part in lesson.parts[1:])):
        if len(title) > TITLE_LETTERS:
            yield f"a title has at most {TITLE_LETTERS} letters: {title}"
    for step in (step for part in lesson.parts for step in part.steps):
        for text in (step.text, step.seen):
            if len(text.split()) > MOST_WORDS:
                yield f"at most {MOST_WORDS} words are read at once, not {len(text.split())}: {text}"
        for choice in step.choices:
            if len(choice.text) > MOST_LETTERS:
                yield f"an answer has at most {MOST_LETTERS} letters: {choice.text}"


def _tell(taken: Taken) -> None:
    step = taken.step
    print(f"\n{step.text}")
    for at, choice in enumerate(step.choices):
        print(f"  {'*' if at == taken.right else ' '} {choice.text}")
    for line in taken.told:
        print(f"      {line}")
    if step.seen:
        print(step.seen)


def _play(file: Path) -> None:
    """Run a lesson file as a transcript, so that a failing command raises ScenarioError with its line number.

    The lesson runner does not track line numbers, and it skips setup commands that fail.
    """
    try:
        played(text_input.text(file))
    except ScenarioError as error:
        raise ScenarioError(f"{file}, {error}") from None


def _go_through(lesson: Lesson) -> Iterator[str]:
    """Print the result of each step, and yield a message for each question that has no unique correct answer."""
    with closing(Guide(lesson.parts)) as guide:
        for taken in walk(guide):
            _tell(taken)
            if taken.step.choices and taken.right is None:
                yield f"{UNANSWERED}: {taken.step.text}"


@console.program
def main(arguments: list[str] | None = None) -> int:
    """Check a lesson file. Return 1 if it has problems, 2 if it cannot be read or run, and 0 otherwise."""
    parser = argparse.ArgumentParser(
        prog="python -m glassraft.learning",
        description="Goes through a lesson: what comes of each step, which answers are right (*), what is wrong.",
    )
    parser.add_argument("file", type=Path, help="such as lessons/own/24_mine.txt")
    file = parser.parse_args(arguments).file
    try:
        lesson = read_lesson(file)
        print(f"Lesson {lesson.number}: {lesson.title}, {lesson.minutes} min")
        try:
            found = [*complaints(lesson), *_go_through(lesson)]
        finally:
            _play(file)
        place = file.resolve()
        found += [why for other, why in left_out(place.parent.parent).items() if other == place]
    except GlassraftError as error:
        print(error, file=sys.stderr)
        return 2
    for what in found:
        print(what, file=sys.stderr)
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
