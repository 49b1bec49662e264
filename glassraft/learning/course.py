"""Loading of the course: the lesson files, grouped into the chapters that lessons/contents.txt lists.

The first comment of a lesson file gives its number, its section of the paper and its title, as in "Lesson 6,
Figure 8: An old entry on a majority". Lessons that no chapter lists form an additional last chapter.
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
"""Name of the subdirectory that contains the quiz questions."""

LIVE: Final = "live"
"""Name of the subdirectory of lessons that run on real processes. File names start with the lesson number."""

PAPER: Final = "paper"
"""Name of the subdirectory that contains scenarios for the rules and figures of the Raft paper."""

GAME: Final = "22_beat_it"
"""File stem of the challenge lesson. With a part number appended, it is the key of that part's best score."""

POINTS: Final = 60
"""Score for answering every quiz question correctly."""

FOLDERS: Final = ("classic", "own")
"""Names of the subdirectories that contain lessons: the bundled ones, then those that users add."""

OTHERS: Final = "More lessons"
TITLE: Final = re.compile(r"Lesson (\d+)(?:, ([^:]+))?: (.+)")


@dataclass(frozen=True, slots=True)
class Lesson:
    """A lesson: its number, title, section of the Raft paper and parts."""

    number: int
    title: str
    section: str
    parts: Sequence[Part]

    @property
    def minutes(self) -> int:
        """Estimated duration of the lesson in minutes."""
        seconds = sum(step.seconds for part in self.parts for step in part.steps)
        return max(1, round(seconds / 60))


@dataclass(frozen=True, slots=True)
class Chapter:
    """A titled group of related lessons."""

    title: str
    lessons: Sequence[Lesson]


def read_course(folder: Path) -> Sequence[Chapter]:
    """Read the lessons under `lessons_dir` and group them into chapters, skipping invalid files."""
    lessons: dict[int, Lesson] = {}
    for file in _files(folder):
        with suppress(LessonError):  # `find_skipped_lessons` reports invalid files and duplicate numbers.
            lesson = read_lesson(file)
            lessons.setdefault(lesson.number, lesson)
    found = []
    for title, numbers in _contents(folder / CONTENTS).items():
        found.append(Chapter(title, [lessons.pop(number) for number in numbers if number in lessons]))
    return [*found, Chapter(OTHERS, list(lessons.values()))] if lessons else found


def left_out(folder: Path) -> Mapping[Path, str]:
    """Return an explanation for each lesson file that is invalid or repeats the number of an earlier lesson."""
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
    """Read a lesson file. Raise LessonError if it is unreadable or malformed."""
    parts = parts_of(file)
    named = TITLE.fullmatch(parts[0].title) if parts else None
    if named is None:
        raise LessonError(f"{file}: its first line must be like: # Lesson 24, §5.2: A title")
    return Lesson(int(named[1]), named[3], named[2] or "", parts)


def read_quiz(folder: Path) -> Sequence[Part]:
    """Read the quiz, with one lesson part per question. Raise LessonError if a file is unreadable or malformed."""
    return [part for file in sorted((folder / QUIZ).glob("*.txt")) for part in parts_of(file)]


def parts_of(file: Path) -> list[Part]:
    """Read one lesson part per cluster from a file. Raise LessonError if it is unreadable or malformed."""
    try:
        scripts = clusters(text_input.text(file))
        return [read_part(line for block in parse(script) for line in block.lines) for script in scripts]
    except BadArgument as error:
        raise LessonError(str(error)) from error
    except LessonError as error:
        raise LessonError(f"{file}: {error}") from error


def _contents(file: Path) -> Mapping[str, Sequence[int]]:
    """Read the table of contents, and return the lesson numbers for each chapter title."""
    found = {}
    for line in text_input.text(file).splitlines() if file.exists() else ():
        title, colon, numbers = line.rpartition(":")
        if colon and not line.startswith("#"):
            found[title] = [int(each) for each in numbers.split() if each.isdecimal()]
    return found
