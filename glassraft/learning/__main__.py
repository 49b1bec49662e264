"""Checks a lesson: `python -m glassraft.learning lessons/own/24_mine.txt`.

It is gone through to its end, and what comes of each step is told: those are the lines that an answer can name.
docs/lessons.md says how one is written.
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
"""Of what is said at once: more is not read."""

MOST_LETTERS: Final = 70
"""Of an answer: it has one line."""

TITLE_LETTERS: Final = 40
"""Of a title: it has one line, too."""

UNANSWERED: Final = (
    "the run does not say which answer is right: the line of one must come, or one alone have none"
)


class Taken(NamedTuple):
    """A step, what came of its lines, and which of its answers is right."""

    step: Step
    told: Sequence[str]
    right: int | None


def walk(guide: Guide) -> Iterator[Taken]:
    """Take each step that is left. Raises ScenarioError at a line that cannot be carried out."""
    while not guide.is_over:
        step, playground = guide.step, guide.playground
        guide.go_on()
        yield Taken(step, playground.here.told if step.lines else (), _only(step.choices, guide.right))
        if step.lines and step.stops:
            guide.go_on()


def _only(choices: Sequence[Choice], right: int | None) -> int | None:
    """The right answer; None where another has the same line, or none either: then the run has not decided."""
    lines = [choice.comes for choice in choices]
    return right if right is not None and lines.count(lines[right]) == 1 else None


def complaints(lesson: Lesson) -> Iterator[str]:
    """What is too long to be read in the window."""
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
    """Raises ScenarioError with the number of the line that cannot be carried out.

    The steps of a lesson know none, and pass over what its scenes cannot do.
    """
    try:
        played(text_input.text(file))
    except ScenarioError as error:
        raise ScenarioError(f"{file}, {error}") from None


def _go_through(lesson: Lesson) -> Iterator[str]:
    """Tell what comes of each step; the questions that the run does not answer. Raises ScenarioError as `walk`."""
    with closing(Guide(lesson.parts)) as guide:
        for taken in walk(guide):
            _tell(taken)
            if taken.step.choices and taken.right is None:
                yield f"{UNANSWERED}: {taken.step.text}"


@console.program
def main(arguments: list[str] | None = None) -> int:
    """Go through the lesson; 1 if something is wrong with it, 2 if it cannot be read or played."""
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
