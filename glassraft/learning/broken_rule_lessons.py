"""Loading of the lessons that each disable one Raft rule and show the shortest run that then goes wrong.

A file's header states the consequence of breaking the rule, the rule and its section, the violated property, and
the length of the counterexample.
"""

import re
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Final, NamedTuple

from glassraft.learning.course import read_lesson_parts
from glassraft.learning.lesson import LessonError, LessonPart

BROKEN_RULE_LESSONS_DIR: Final = "rules"

LESSON_TITLE_PATTERN: Final = re.compile(r"If (?>(.+?), (?!and not |not |too, ))(.+)\.")
LESSON_HEADER_PATTERN: Final = re.compile(r"(?>(.+?): )(?>(.+?) Breaks: )(?>(.+?)\. Shortest: )(\d+ \w+), (.+)\.")
"""Pattern for a lesson's header: paper section, Raft rule, violated property and counterexample length."""


class BrokenRuleLesson(NamedTuple):
    """A lesson about a deliberately broken Raft rule: the rule, the consequence and a counterexample to play."""

    name: str
    """Name of the broken rule, as used in the scenario option `broken=NAME`."""
    title: str
    """The lesson's title, which describes the mistake that a server makes by breaking the rule."""
    consequence: str
    section: str
    statement: str
    """The correct Raft rule, stated in plain language."""
    violated_property: str
    """Name of the Raft property that the counterexample violates, such as Election Safety."""
    counterexample_length: str
    """Length of the shortest counterexample, such as "2 moves"."""
    minimality_note: str
    """Statement of whether, and within which bounds, the counterexample is proved to be the shortest."""
    part: LessonPart

    @property
    def shows_shortest_counterexample(self) -> bool:
        """Whether the model checker has proved that no shorter counterexample exists within the stated bounds."""
        return self.minimality_note.startswith("proved")


def read_broken_rule_lessons(lessons_dir: Path) -> Sequence[BrokenRuleLesson]:
    """Read the broken-rule lessons, proved minimal ones first, then by length. Raise LessonError if malformed."""
    return sorted(
        map(_read_broken_rule_lesson, (lessons_dir / BROKEN_RULE_LESSONS_DIR).glob("*.txt")), key=_lesson_sort_key
    )


def _read_broken_rule_lesson(file: Path) -> BrokenRuleLesson:
    parts = read_lesson_parts(file)
    title_match = LESSON_TITLE_PATTERN.fullmatch(parts[0].title) if len(parts) == 1 else None
    header_match = LESSON_HEADER_PATTERN.fullmatch(parts[0].steps[0].text) if title_match else None
    if title_match is None or header_match is None:
        raise LessonError(f"{file}: the header is invalid; copy its format from another file in this directory")
    [part] = parts
    title = title_match[1][:1].upper() + title_match[1][1:]
    section, rule, breaks, length, minimality_note = header_match.groups()
    shown = replace(part, title=title, steps=part.steps[1:])
    return BrokenRuleLesson(file.stem, title, title_match[2], section, rule, breaks, length, minimality_note, shown)


def _lesson_sort_key(rule: BrokenRuleLesson) -> tuple[bool, int, str]:
    return not rule.shows_shortest_counterexample, int(rule.counterexample_length.split()[0]), rule.title
