"""The catalogue of scenario scripts that the GUI can play: lessons, and demonstrations of the Raft paper's rules.

This module reads only the titles. The simulator plays the scripts (`visualizer.py --play`).
"""

import re
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

from glassraft.errors import BadArgument
from glassraft.gui.drawing.theme import Theme
from glassraft.util import text_file_decoding

PAPER_SCENARIOS_DIR: Final = "lessons/paper"
BUNDLED_LESSONS_DIR: Final = "lessons/classic"
USER_LESSONS_DIR: Final = "lessons/own"

LESSONS_CHAPTER_TITLE: Final = "Lessons"
RAFT_PAPER_CHAPTER_TITLE: Final = "The paper, by section"
BROKEN_RULES_CHAPTER_TITLE: Final = "Scenarios with a broken rule"

LESSON_NUMBER_PATTERN: Final = re.compile(r"Lesson (\d+)[,:] ")


class CatalogEntry(NamedTuple):
    """A scenario listed in the catalogue. A file may hold several; `part` is this one's position, counted from 1."""

    title: str
    file: Path
    part: int = 1
    has_broken_rule: bool = False
    """Whether the scenario deliberately breaks a Raft rule."""

    @property
    def lesson_number(self) -> int:
        """The lesson ID in the title, or 0 if the title has none."""
        found = LESSON_NUMBER_PATTERN.match(self.title)
        return int(found[1]) if found else 0


class WindowLaunchers(NamedTuple):
    """Callbacks that open another window and block until the user closes it."""

    open_course: Callable[[Theme], None] | None = None
    open_playground: Callable[[Sequence[str], int, Theme], None] | None = None
    """Callback that opens a playground, given its script lines, the number of steps to undo and a theme."""


EMPTY_WINDOW_LAUNCHERS: Final = WindowLaunchers()


def read_chapters(root: Path) -> Mapping[str, Sequence[CatalogEntry]]:
    """Return the playable scenarios by chapter title, or nothing if the source tree's lessons directory is absent."""
    paper_lessons = _read_lesson_directory(root / PAPER_SCENARIOS_DIR)
    lessons = [
        each
        for directory in (BUNDLED_LESSONS_DIR, USER_LESSONS_DIR)
        for each in _read_lesson_directory(root / directory)
    ]
    found = {
        LESSONS_CHAPTER_TITLE: sorted(
            (each for each in lessons if each.lesson_number), key=lambda each: each.lesson_number
        ),
        # The paper comes first, then the dissertation that extends it.
        RAFT_PAPER_CHAPTER_TITLE: sorted(
            (each for each in paper_lessons if not each.has_broken_rule), key=_is_from_raft_dissertation
        ),
        BROKEN_RULES_CHAPTER_TITLE: [each for each in paper_lessons + lessons if each.has_broken_rule],
    }
    return {chapter: lessons for chapter, lessons in found.items() if lessons}


def _read_lesson_directory(directory: Path) -> list[CatalogEntry]:
    found: list[CatalogEntry] = []
    for file in sorted(directory.glob("*.txt")):
        with suppress(BadArgument):  # The course page reports unreadable files.
            found += read_lessons(file)
    return found


def _is_from_raft_dissertation(lesson: CatalogEntry) -> bool:
    return lesson.title.lower().startswith("diss.")


def read_lessons(file: Path) -> Sequence[CatalogEntry]:
    """Return a catalogue entry for each scenario in a file. Raises `BadArgument` if the file is unreadable."""
    found: list[CatalogEntry] = []
    file_title, title = "", ""
    for line in text_file_decoding.read_text(file).splitlines():
        if line.startswith("cluster "):
            prefix, _, _ = file_title.partition(":")
            full_title = f"{prefix}: {title}" if found and prefix != file_title else file_title or file.stem
            found.append(CatalogEntry(full_title.rstrip(":,"), file, len(found) + 1, "broken=" in line))
        elif line.startswith("#"):
            title = title or line.removeprefix("#").strip()
            file_title = file_title or title
        elif not line:
            title = ""
    return found
