"""What a window offers to play: the lessons, and the paper's rules by section, as scripts in files.

Only their titles are read here; playing one is the simulator's (visualizer.py --play). Next: learn_window.py, the
lessons as a course.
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
"""What somebody adds."""

NUMBERED: Final = "Lessons"
BY_SECTION: Final = "The paper, by section"
BROKEN: Final = "What a broken rule does"

NUMBER: Final = re.compile(r"Lesson (\d+)[,:] ")
"""How the title of a lesson's script begins."""


class Lesson(NamedTuple):
    """One cluster of a file: `part` says which, from 1 on. Its title is the first line of the comment before it."""

    title: str
    file: Path
    part: int = 1
    is_broken: bool = False
    """Whether it has a rule that is broken on purpose."""

    @property
    def number(self) -> int:
        """Which lesson it belongs to, from 1 on; 0 for none."""
        found = NUMBER.match(self.title)
        return int(found[1]) if found else 0


class Lessons(NamedTuple):
    """What opens beside a window, until it is closed."""

    learn: Callable[[Theme], None] | None = None
    """The page to learn from, in these colours."""
    try_out: Callable[[Sequence[str], int, Theme], None] | None = None
    """A playground that has gone through these lines, so many steps before their end."""


NO_LESSONS: Final = Lessons()


def chapters(root: Path) -> Mapping[str, Sequence[Lesson]]:
    """All that there is to play, by chapter; nothing where Glassraft is no checkout."""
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
        with suppress(BadArgument):  # the page of lessons says so
            found += lessons_in(file)
    return found


def _is_of_the_dissertation(lesson: Lesson) -> bool:
    return lesson.title.lower().startswith("diss.")


def lessons_in(file: Path) -> Sequence[Lesson]:
    """One for each cluster of the file. Raises BadArgument where it cannot be read."""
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
