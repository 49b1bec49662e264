"""Loading of the lessons in lessons/rules, each of which shows the shortest counterexample for a broken rule.

A file's header states the consequence of breaking the rule, the rule and its section, the violated property, and
the length of the counterexample.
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
"""Pattern for the header lines below the title of a rule lesson, joined into one line."""


class Rule(NamedTuple):
    """A lesson about one broken Raft rule: the fields of its header, and its counterexample."""

    name: str
    """Name of the broken rule, as used in the scenario option `broken=NAME`."""
    title: str
    """Description of the mistake that the faulty server makes."""
    so: str
    """Description of what goes wrong when the rule is broken."""
    section: str
    about: str
    """The correct Raft rule, stated in plain language."""
    breaks: str
    """Name of the property that the counterexample violates."""
    length: str
    """Length of the shortest counterexample, such as "2 moves"."""
    found: str
    """Statement of whether, and within which bounds, the counterexample is proved to be the shortest."""
    part: Part

    @property
    def is_proved(self) -> bool:
        """Whether the model checker has proved that no shorter counterexample exists within the stated bounds."""
        return self.found.startswith("proved")


def read_rules(folder: Path) -> Sequence[Rule]:
    """Read all rule lessons: proved ones first, then by length. Raise LessonError if a file is malformed."""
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
