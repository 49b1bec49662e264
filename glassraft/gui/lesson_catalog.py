"""The catalogue of playable scenario scripts: the lessons, and the paper's rules by section.

This module reads only the titles. The simulator plays the scripts (`visualizer.py --play`).
"""

import re
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

from glassraft.errors import BadArgument
from glassraft.gui.drawing.theme import Theme
from glassraft.util import text_input

PAPER: Final = "lessons/paper"
CLASSIC: Final = "lessons/classic"
OWN: Final = "lessons/own"
"""Directory for the lessons that users add."""

NUMBERED: Final = "Lessons"
BY_SECTION: Final = "The paper, by section"
BROKEN: Final = "What a broken rule does"

NUMBER: Final = re.compile(r"Lesson (\d+)[,:] ")
"""Pattern for the lesson number at the start of a script's title."""


class Lesson(NamedTuple):
    """One cluster of a scenario file, titled by the preceding comment. `part` is its 1-based position."""

    title: str
    file: Path
    part: int = 1
    is_broken: bool = False
    """Whether the scenario deliberately breaks a Raft rule."""

    @property
    def number(self) -> int:
        """The lesson number in the title, counted from 1, or 0 if the title has none."""
        found = NUMBER.match(self.title)
        return int(found[1]) if found else 0


class Lessons(NamedTuple):
    """Callbacks that open another window and block until the user closes it."""

    learn: Callable[[Theme], None] | None = None
    """Callback that opens the course window with the given theme."""
    try_out: Callable[[Sequence[str], int, Theme], None] | None = None
    """Callback that opens a playground, given its script lines, the number of steps to undo and a theme."""


NO_LESSONS: Final = Lessons()


def chapters(root: Path) -> Mapping[str, Sequence[Lesson]]:
    """Return all playable scenarios by chapter title. The result is empty outside a source checkout."""
    of_paper = _in_folder(root / PAPER)
    lessons = [each for folder in (CLASSIC, OWN) for each in _in_folder(root / folder)]
    found = {
        NUMBERED: sorted((each for each in lessons if each.number), key=lambda each: each.number),
        # The paper comes first, then the dissertation that extends it.
        BY_SECTION: sorted((each for each in of_paper if not each.is_broken), key=_is_of_the_dissertation),
        BROKEN: [each for each in of_paper + lessons if each.is_broken],
    }
    return {chapter: lessons for chapter, lessons in found.items() if lessons}


def _in_folder(folder: Path) -> list[Lesson]:
    found: list[Lesson] = []
    for file in sorted(folder.glob("*.txt")):
        with suppress(BadArgument):  # The course page reports unreadable files.
            found += lessons_in(file)
    return found


def _is_of_the_dissertation(lesson: Lesson) -> bool:
    return lesson.title.lower().startswith("diss.")


def lessons_in(file: Path) -> Sequence[Lesson]:
    """Return a `Lesson` for each cluster in a scenario file. Raises `BadArgument` if the file is unreadable."""
    found: list[Lesson] = []
    whole, title = "", ""
    for line in text_input.text(file).splitlines():
        if line.startswith("cluster "):
            about, _, _ = whole.partition(":")
            words = f"{about}: {title}" if found and about != whole else whole or file.stem
            found.append(Lesson(words.rstrip(":,"), file, len(found) + 1, "broken=" in line))
        elif line.startswith("#"):
            title = title or line.removeprefix("#").strip()
            whole = whole or title
        elif not line:
            title = ""
    return found
