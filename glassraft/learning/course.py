"""Loading of the course: the lesson files, grouped into the chapters that lessons/contents.txt lists.

The first comment of a lesson file gives its ID, its section of the paper and its title, as in "Lesson 1,
§5.2: Leader election". Lessons that no chapter lists form an additional last chapter.

Files, flags, links and saved progress identify a lesson by its ID, which never changes. Learners see its position in
the course instead.
"""

import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from itertools import count
from pathlib import Path
from typing import Final

from glassraft.errors import BadArgument
from glassraft.learning.lesson import LessonError, LessonPart, parse_lesson_part, round_to_minutes
from glassraft.simulation.scenario import parse_transcript, split_by_cluster
from glassraft.util import text_file_decoding

TABLE_OF_CONTENTS_FILE: Final = "contents.txt"
QUIZ_SUBDIR: Final = "quiz"

REAL_CLUSTER_LESSONS_SUBDIR: Final = "live"
"""Name of the subdirectory of lessons that run on real processes. File names start with the lesson's ID."""

RAFT_PAPER_SCENARIOS_SUBDIR: Final = "paper"

CHALLENGE_LESSON_FILE_STEM: Final = "22_beat_it"
"""File stem of the lesson in which the learner tries to defeat Raft. It also prefixes the keys of saved scores."""

MAX_QUIZ_POINTS: Final = 60
"""The saved score for answering every quiz question correctly. Learners see the number of right answers instead."""

QUIZ_QUESTION_COUNT: Final = 19
"""The number of questions in the quiz, which the course page shows without reading them."""

LESSON_SUBDIRS: Final = ("classic", "own")
"""Names of the subdirectories that contain lessons: the bundled ones, then those that users add."""

UNLISTED_LESSONS_CHAPTER_TITLE: Final = "More lessons"
LESSON_TITLE_PATTERN: Final = re.compile(r"Lesson (\d+)(?:, ([^:]+))?: (.+)")


@dataclass(frozen=True, slots=True)
class Lesson:
    """A lesson: its ID, title, section of the Raft paper, and parts that each run on their own cluster."""

    number: int
    """The lesson's ID."""
    title: str
    section: str
    parts: Sequence[LessonPart]
    position: int = 0
    """The number that learners see: the place in the course, counted from 1. It is 0 outside a course."""

    @property
    def estimated_minutes(self) -> int:
        return round_to_minutes(sum(step.estimated_duration_s for part in self.parts for step in part.steps))


@dataclass(frozen=True, slots=True)
class Chapter:
    title: str
    lessons: Sequence[Lesson]


def read_course(lessons_dir: Path) -> Sequence[Chapter]:
    """Read the lessons under `lessons_dir` and group them into chapters, skipping invalid files."""
    lessons: dict[int, Lesson] = {}
    for file in _list_lesson_files(lessons_dir):
        with suppress(LessonError):  # `find_invalid_lesson_files` reports invalid files and duplicate IDs.
            lesson = read_lesson(file)
            lessons.setdefault(lesson.number, lesson)
    positions = count(1)

    def take_chapter(title: str, ids: Sequence[int]) -> Chapter:
        return Chapter(title, [replace(lessons.pop(id), position=next(positions)) for id in ids if id in lessons])

    chapters = [take_chapter(*each) for each in _read_table_of_contents(lessons_dir / TABLE_OF_CONTENTS_FILE).items()]
    return [*chapters, take_chapter(UNLISTED_LESSONS_CHAPTER_TITLE, sorted(lessons))] if lessons else chapters


def read_lessons_by_id(lessons_dir: Path) -> Mapping[int, Lesson]:
    """Return the lessons of the course by ID, in the order of the course."""
    return {lesson.number: lesson for chapter in read_course(lessons_dir) for lesson in chapter.lessons}


def find_invalid_lesson_files(lessons_dir: Path) -> Mapping[Path, str]:
    """Return an explanation for each lesson file that is invalid or repeats the ID of an earlier lesson."""
    skipped: dict[Path, str] = {}
    owners: dict[int, Path] = {}
    for file in _list_lesson_files(lessons_dir):
        try:
            number = read_lesson(file).number
        except LessonError as error:
            skipped[file] = f"skipped: {str(error).replace(str(file), file.name)}"
            continue
        owner = owners.setdefault(number, file)
        if owner is not file:
            skipped[file] = f"{file.name} is skipped: {owner.name} already has the ID {number}"
    return skipped


def _list_lesson_files(lessons_dir: Path) -> Sequence[Path]:
    return [file for subdirectory in LESSON_SUBDIRS for file in sorted((lessons_dir / subdirectory).glob("*.txt"))]


def read_lesson(file: Path) -> Lesson:
    """Read a lesson file. Raise LessonError if it is unreadable or malformed."""
    parts = read_lesson_parts(file)
    title_match = LESSON_TITLE_PATTERN.fullmatch(parts[0].title) if parts else None
    if title_match is None:
        raise LessonError(f"{file}: the first line must have this form: # Lesson 24, §5.2: A title")
    return Lesson(int(title_match[1]), title_match[3], title_match[2] or "", parts)


def read_quiz(lessons_dir: Path) -> Sequence[LessonPart]:
    """Read the quiz, with one `LessonPart` per question. Raise LessonError if a file is unreadable or malformed."""
    return [part for file in sorted((lessons_dir / QUIZ_SUBDIR).glob("*.txt")) for part in read_lesson_parts(file)]


def read_lesson_parts(file: Path) -> list[LessonPart]:
    """Read a lesson file, split at each `cluster` command. Raise LessonError if it is unreadable or malformed."""
    try:
        scripts = split_by_cluster(text_file_decoding.read_text(file))
        return [
            parse_lesson_part(line for block in parse_transcript(script) for line in block.lines) for script in scripts
        ]
    except BadArgument as error:
        raise LessonError(str(error)) from error
    except LessonError as error:
        raise LessonError(f"{file}: {error}") from error


def _read_table_of_contents(file: Path) -> Mapping[str, Sequence[int]]:
    """Read the table of contents, and return the lesson IDs for each chapter title."""
    chapters = {}
    for line in text_file_decoding.read_text(file).splitlines() if file.exists() else ():
        title, colon, numbers = line.rpartition(":")
        if colon and not line.startswith("#"):
            chapters[title] = [int(each) for each in numbers.split() if each.isdecimal()]
    return chapters
