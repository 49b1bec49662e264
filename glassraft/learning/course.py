"""The course: lessons by chapter, in the order in which lessons/contents.txt has them.

A lesson is a file whose first remark is its number, where the paper has it, and its title, such as "Lesson 6, Figure 8:
An old entry on a majority". One that stands in no chapter is in the last. Next: lesson.py, a script as steps.
"""

import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from glassraft.errors import BadArgument
from glassraft.learning.lesson import LessonError, Part, read_part
from glassraft.simulation.scenario import clusters, parse
from glassraft.util import text_input

CONTENTS: Final = "contents.txt"
QUIZ: Final = "quiz"
"""The folder of the questions to test oneself by."""

LIVE: Final = "live"
"""The folder of lessons on real processes; their files begin with the lesson's number."""

PAPER: Final = "paper"
"""The folder of the paper's rules and figures, as scenarios."""

GAME: Final = "22_beat_it"
"""The lesson that is played against, by its file; the best results of its parts are noted by that and their number."""

POINTS: Final = 60
"""What all answers together are worth."""

FOLDERS: Final = ("classic", "own")
"""Where lessons are: those that come with Glassraft, and what somebody adds."""

OTHERS: Final = "More lessons"
TITLE: Final = re.compile(r"Lesson (\d+)(?:, ([^:]+))?: (.+)")


@dataclass(frozen=True, slots=True)
class Lesson:
    """A number, a title, where the paper has it, and its parts."""

    number: int
    title: str
    section: str
    parts: Sequence[Part]

    @property
    def minutes(self) -> int:
        """How long it takes, more or less."""
        seconds = sum(step.seconds for part in self.parts for step in part.steps)
        return max(1, round(seconds / 60))


@dataclass(frozen=True, slots=True)
class Chapter:
    """Some lessons that belong together."""

    title: str
    lessons: Sequence[Lesson]


def read_course(folder: Path) -> Sequence[Chapter]:
    """The chapters of a folder of lessons."""
    lessons: dict[int, Lesson] = {}
    for file in _files(folder):
        with suppress(LessonError):  # left_out tells of it, and of others with its number
            lesson = read_lesson(file)
            lessons.setdefault(lesson.number, lesson)
    found = []
    for title, numbers in _contents(folder / CONTENTS).items():
        found.append(Chapter(title, [lessons.pop(number) for number in numbers if number in lessons]))
    return [*found, Chapter(OTHERS, list(lessons.values()))] if lessons else found


def left_out(folder: Path) -> Mapping[Path, str]:
    """The files that are no lessons, or whose number an earlier one has, each with a sentence on that."""
    found: dict[Path, str] = {}
    owners: dict[int, Path] = {}
    for file in _files(folder):
        try:
            number = read_lesson(file).number
        except LessonError as error:
            found[file] = f"left out: {str(error).replace(str(file), file.name)}"
            continue
        owner = owners.setdefault(number, file)
        if owner is not file:
            found[file] = f"{file.name} is left out: the number {number} is taken by {owner.name}"
    return found


def _files(folder: Path) -> Sequence[Path]:
    return [file for inner in FOLDERS for file in sorted((folder / inner).glob("*.txt"))]


def read_lesson(file: Path) -> Lesson:
    """One file. Raises LessonError where it cannot be read, or is none."""
    parts = parts_of(file)
    named = TITLE.fullmatch(parts[0].title) if parts else None
    if named is None:
        raise LessonError(f"{file}: its first line must be like: # Lesson 24, §5.2: A title")
    return Lesson(int(named[1]), named[3], named[2] or "", parts)


def read_quiz(folder: Path) -> Sequence[Part]:
    """The questions of a folder of lessons, a part each. Raises LessonError where a file cannot be read as one."""
    return [part for file in sorted((folder / QUIZ).glob("*.txt")) for part in parts_of(file)]


def parts_of(file: Path) -> list[Part]:
    """A file's clusters, as parts of a lesson. Raises LessonError where it cannot be read as one."""
    try:
        scripts = clusters(text_input.text(file))
        return [read_part(line for block in parse(script) for line in block.lines) for script in scripts]
    except BadArgument as error:
        raise LessonError(str(error)) from error
    except LessonError as error:
        raise LessonError(f"{file}: {error}") from error


def _contents(file: Path) -> Mapping[str, Sequence[int]]:
    """By the chapters' titles, the numbers of their lessons."""
    found = {}
    for line in text_input.text(file).splitlines() if file.exists() else ():
        title, colon, numbers = line.rpartition(":")
        if colon and not line.startswith("#"):
            found[title] = [int(each) for each in numbers.split() if each.isdecimal()]
    return found
