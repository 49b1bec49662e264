"""Parsing of a scenario script as a lesson: steps that each have a text, commands and an optional question.

The first comment holds the title and an introduction, and the commands below it set up the cluster. Each later
comment starts a step. Comment lines that begin with `# ?` are answer choices:

    # ? It is lost | n2 leader    term=2 commit=2   log 1 2
    # ? It stays

The correct choice is the one whose expected line, after the `|`, appears first in the step's transcript. If none
appears, it is the choice without an expected line. A `# =` comment explains the result afterwards.
"""

import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Final, NamedTuple

from glassraft.errors import GlassraftError
from glassraft.simulation.scenario import CHOICE, SEEN

WORD_S: Final = 0.3
QUESTION_S: Final = 15.0
STEP_S: Final = 6.0
"""Estimated seconds that a learner spends watching a step, in addition to reading and answering."""


class LessonError(GlassraftError):
    """A lesson file cannot be read or is malformed."""


class Choice(NamedTuple):
    """An answer choice, and the transcript line that makes it correct. A choice without one is the fallback."""

    text: str
    comes: str = ""


@dataclass(frozen=True, slots=True)
class Step:
    """One step of a lesson: its text, scenario commands, answer choices and closing explanation."""

    text: str
    lines: Sequence[str] = ()
    choices: Sequence[Choice] = ()
    seen: str = ""

    @property
    def stops(self) -> bool:
        """Whether the lesson pauses after running this step, to show the correct answer or an explanation."""
        return bool(self.choices or self.seen)

    @property
    def seconds(self) -> float:
        """Estimated seconds that a learner needs for this step."""
        words = [self.text, self.seen, *(choice.text for choice in self.choices)]
        read = sum(len(each.split()) for each in words)
        return STEP_S + WORD_S * read + QUESTION_S * bool(self.choices)


@dataclass(frozen=True, slots=True)
class Part:
    """A section of a lesson that runs on one cluster: its title, setup commands and steps."""

    title: str
    scene: Sequence[str]
    steps: Sequence[Step]


def read_part(lines: Iterable[str]) -> Part:
    """Parse the script lines of one cluster, without output, as a lesson part. Raise LessonError if malformed."""
    said: list[str] = []
    done: list[str] = []
    found: list[tuple[list[str], list[str]]] = []
    for line in (*lines, "#"):
        if not line.startswith("#"):
            done += [line] if line.strip() else []
            continue
        remark = line.removeprefix("#").strip()
        if done and not remark.startswith(SEEN):
            found.append((said, done))
            said, done = [], []
        said += [remark] if remark else []
    if not found or not found[0][0] or not found[0][1][0].startswith("cluster "):
        raise LessonError("a lesson begins with a remark, its title, and a cluster, such as: cluster 5")
    (title, *about), scene = found[0]
    told = [_step(about, ())] if about else []
    return Part(title, scene, [*told, *(_step(*each) for each in found[1:])])


def _step(said: Sequence[str], done: Sequence[str]) -> Step:
    choices = [each.removeprefix(CHOICE).partition(" | ") for each in said if each.startswith(CHOICE)]
    return Step(
        " ".join(each for each in said if not each.startswith((CHOICE, SEEN))),
        tuple(done),
        tuple(Choice(words.strip(), _spaced(comes)) for words, _, comes in choices),
        " ".join(each.removeprefix(SEEN) for each in said if each.startswith(SEEN)),
    )


def right(choices: Sequence[Choice], told: Iterable[str]) -> int | None:
    """Return the index of the choice that a step's transcript shows to be correct, or None if there is none."""
    lines = [_spaced(line) for line in told]
    places = {at: lines.index(each.comes) for at, each in enumerate(choices) if each.comes in lines}
    if places:
        return min(places, key=lambda at: places[at])
    return next((at for at, each in enumerate(choices) if not each.comes), None)


def _spaced(line: str) -> str:
    """Collapse runs of whitespace, so that column widths do not affect the comparison of transcript lines."""
    return re.sub(r"\s+", " ", line).strip()
