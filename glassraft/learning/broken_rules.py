"""Rules that can be broken, each with the shortest run in which it matters: files in lessons/rules/.

Such a file begins with what happens without the rule, the rule itself and where it stands, what breaks, and how short
the run is. Next: duel.py, which plays it beside the same run intact.
"""

import re
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Final, NamedTuple

from glassraft.learning.course import parts_of
from glassraft.learning.lesson import LessonError, Part

FOLDER: Final = "rules"

HEAD: Final = re.compile(r"If (.+?), (?!and not |not |too, )(.+)\.")
ABOUT: Final = re.compile(r"(.+?): (.+) Breaks: (.+)\. Shortest: (\d+ \w+), (.+)\.")
"""The lines below it, as one."""


class Rule(NamedTuple):
    """A rule as a page tells of it."""

    name: str
    """As scenarios have it: broken=NAME."""
    title: str
    """What is done wrong."""
    so: str
    """What comes of it."""
    section: str
    about: str
    """The rule itself."""
    breaks: str
    """The property that does not hold then."""
    length: str
    """How long its shortest run is."""
    found: str
    """How it is known to be the shortest."""
    part: Part

    @property
    def is_proved(self) -> bool:
        """Whether no shorter run can be, within the bounds that `found` names."""
        return self.found.startswith("proved")


def read_rules(folder: Path) -> Sequence[Rule]:
    """All rules of a folder of lessons, the shortest runs first. Raises LessonError where a file is none."""
    return sorted(map(_read, (folder / FOLDER).glob("*.txt")), key=_how_short)


def _read(file: Path) -> Rule:
    parts = parts_of(file)
    head = HEAD.fullmatch(parts[0].title) if len(parts) == 1 else None
    about = ABOUT.fullmatch(parts[0].steps[0].text) if head else None
    if head is None or about is None:
        raise LessonError(f"{file}: it must begin like the others of its folder")
    [part] = parts
    title = head[1][:1].upper() + head[1][1:]
    section, rule, breaks, length, found = about.groups()
    shown = replace(part, title=title, steps=part.steps[1:])
    return Rule(file.stem, title, head[2], section, rule, breaks, length, found, shown)


def _how_short(rule: Rule) -> tuple[bool, int, str]:
    return not rule.is_proved, int(rule.length.split()[0]), rule.title
