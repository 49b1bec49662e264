"""Parsing of a scenario script as a lesson: steps that each have a text, commands and an optional question.

The first comment holds the title and an introduction, and the commands below it set up the cluster. Each later
comment starts a step. Comment lines that begin with `# ?` are answer choices:

    # ? It is lost | n2 leader    term=2 commit=2   log 1 2
    # ? It stays

The correct choice is the one whose expected line, after the `|`, appears first in the step's transcript. If none
appears, it is the choice without an expected line. A `# =` comment explains the result afterwards. An
expected line in the wording of an earlier release is translated when the lesson is parsed.

A `# /` comment is a question under which the search finds the step. A final comment that begins with `Recap:` is a step
without commands. `# Picture: queues` in the introduction selects a picture without the details of Raft.
"""

import random
import re
import zlib
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace
from typing import Final, NamedTuple

from glassraft.errors import GlassraftError
from glassraft.simulation.scenario import (
    LESSON_EXPLANATION_PREFIX,
    QUIZ_CHOICE_PREFIX,
    SEARCH_QUESTION_PREFIX,
    read_comment,
    to_current_wording,
)
from glassraft.simulation.scenario.interpreter import PICTURES_BY_COMMENT, LessonPicture

READING_TIME_PER_WORD_S: Final = 0.3
THINKING_TIME_PER_QUESTION_S: Final = 15.0
ESTIMATED_VIEWING_TIME_PER_STEP_S: Final = 6.0
"""Estimated seconds that a learner spends watching a step, in addition to reading and answering."""

RECAP_PREFIX: Final = "Recap:"
"""The start of a comment that ends a lesson. Any other comment after the last command is the author's own note."""

TRANSCRIPT_COMMANDS: Final = frozenset({"quiet", "show", "logs", "jobs", "refusals"})
"""The scenario commands that affect only the transcript, and leave the cluster as it is."""

_REFERENCE_TO_ORDER_PATTERN: Final = re.compile(
    r"(?i:\b(?:the above|oben|obigen?)\b)|\b(?:[A-F] (?:and|n?or|und|oder|noch)|[Aa]nswer|[Cc]hoice|Antwort) [A-F]\b"
)
"""Pattern for words that make sense only in the author's order, such as "None of the above" and "Both A and B"."""


class LessonError(GlassraftError):
    """A lesson file cannot be read or is malformed."""


class AnswerChoice(NamedTuple):
    """A multiple-choice answer, correct if the step prints its expected line or, without one, if no other matches."""

    text: str
    expected_line: str = ""


@dataclass(frozen=True, slots=True)
class LessonStep:
    """One step of a lesson: its text, scenario commands, answer choices and closing explanation."""

    text: str
    lines: Sequence[str] = ()
    choices: Sequence[AnswerChoice] = ()
    explanation: str = ""
    choice_order: Sequence[int] = field(default=(), compare=False)
    """A permutation of the indexes of `choices`. It is fixed before translation, so every language has the same."""
    search_questions: Sequence[str] = ()
    """The questions that the step answers, in general terms, because its text speaks of particular nodes and jobs."""
    translated_from: "LessonStep | None" = field(default=None, compare=False)

    @property
    def original(self) -> "LessonStep":
        """The step before translation. Its words determine the picture, so that every language has the same."""
        return self.translated_from or self

    @property
    def checksum(self) -> int:
        """A number that is the same in every language, and changes if the step's commands or choices are edited."""
        original = self.original
        return zlib.crc32("\n".join([*original.lines, *(choice.text for choice in original.choices)]).encode())

    @property
    def displayed_choices(self) -> Sequence[int]:
        """The indexes of `choices`, in the order in which learners see them."""
        return self.choice_order or range(len(self.choices))

    @property
    def pauses_to_show_result(self) -> bool:
        """Whether the lesson pauses after running this step, to show the correct answer or an explanation."""
        return bool(self.choices or self.explanation)

    @property
    def acts_on_cluster(self) -> bool:
        """Whether running this step makes anything happen, unlike a question about what is already shown."""
        return any(line.split()[0] not in TRANSCRIPT_COMMANDS for line in self.lines)

    @property
    def estimated_duration_s(self) -> float:
        texts = [self.text, self.explanation, *(choice.text for choice in self.choices)]
        word_count = sum(len(each.split()) for each in texts)
        return (
            ESTIMATED_VIEWING_TIME_PER_STEP_S
            + READING_TIME_PER_WORD_S * word_count
            + THINKING_TIME_PER_QUESTION_S * bool(self.choices)
        )


@dataclass(frozen=True, slots=True)
class LessonPart:
    """A section of a lesson that runs on one cluster: its title, setup commands and steps."""

    title: str
    setup_lines: Sequence[str]
    steps: Sequence[LessonStep]
    picture: LessonPicture | None = None
    """The picture that the simple view draws instead of the usual one of Raft."""
    marks_timer_resets: bool = False
    """Whether the picture marks the election timers that a step resets. The title decides that, before translation."""

    @property
    def is_recap(self) -> bool:
        """Whether the introduction is the lesson's recap, so that the setup only provides the picture for it."""
        return len(self.steps) == 1 and self.steps[0].original.text.startswith(RECAP_PREFIX)


def round_to_minutes(duration_s: float) -> int:
    """Return an estimated duration as learners see it, which is at least one minute."""
    return max(1, round(duration_s / 60))


def parse_lesson_part(lines: Iterable[str]) -> LessonPart:
    """Parse the script of a lesson section that runs on one cluster. Raise LessonError if it is malformed."""
    comments: list[str] = []
    commands: list[str] = []
    sections: list[tuple[list[str], list[str]]] = []
    for line in (*lines, "#"):
        if not line.startswith("#"):
            commands += [line] if line.strip() else []
            continue
        comment = read_comment(line)
        if commands and not comment.startswith(LESSON_EXPLANATION_PREFIX):
            sections.append((comments, commands))
            comments, commands = [], []
        comments += [comment] if comment else []
    if not sections or not sections[0][0] or not re.match(r"cluster\s", sections[0][1][0]):
        raise LessonError("a lesson must begin with its title in a comment, followed by a command such as: cluster 5")
    if comments and comments[0].startswith(RECAP_PREFIX):
        sections.append((comments, []))
    (title, *introduction), setup_lines = sections[0]
    picture = next((PICTURES_BY_COMMENT[each] for each in introduction if each in PICTURES_BY_COMMENT), None)
    introduction = [each for each in introduction if each not in PICTURES_BY_COMMENT]
    intro_steps = [_parse_lesson_step(introduction, ())] if introduction else []
    steps = [*intro_steps, *(_parse_lesson_step(*each) for each in sections[1:])]
    return LessonPart(title, setup_lines, steps, picture, marks_timer_resets="timer reset" in title.lower())


def _parse_lesson_step(comments: Sequence[str], commands: Sequence[str]) -> LessonStep:
    def select(prefix: str) -> tuple[str, ...]:
        return tuple(each.removeprefix(prefix) for each in comments if each.startswith(prefix))

    prefixes = (QUIZ_CHOICE_PREFIX, LESSON_EXPLANATION_PREFIX, SEARCH_QUESTION_PREFIX)
    choices = [re.sub(r"\s\|\s", " | ", each).partition(" | ") for each in select(QUIZ_CHOICE_PREFIX)]
    step = LessonStep(
        " ".join(each for each in comments if not each.startswith(prefixes)),
        tuple(commands),
        tuple(AnswerChoice(text.strip(), to_current_wording(_normalise_whitespace(line))) for text, _, line in choices),
        " ".join(select(LESSON_EXPLANATION_PREFIX)),
        search_questions=select(SEARCH_QUESTION_PREFIX),
    )
    order = order_choices(step.text, [choice.text for choice in step.choices], step.explanation)
    return replace(step, choice_order=order)


def find_correct_choice(choices: Sequence[AnswerChoice], transcript: Iterable[str]) -> int | None:
    """Return the index of the answer choice that a step's output shows to be correct, or None if there is none."""
    lines = [_normalise_whitespace(line) for line in transcript]
    positions = {
        index: lines.index(each.expected_line) for index, each in enumerate(choices) if each.expected_line in lines
    }
    if positions:
        return min(positions, key=lambda index: positions[index])
    return next((index for index, each in enumerate(choices) if not each.expected_line), None)


def _normalise_whitespace(line: str) -> str:
    """Collapse runs of whitespace, so that column widths do not affect the comparison of output lines."""
    return re.sub(r"\s+", " ", line).strip()


def order_choices(question: str, choices: Sequence[str], explanation: str) -> Sequence[int]:
    """Return the indexes of `choices` in display order: ascending if they are numbers, and otherwise shuffled.

    Authors tend to put the correct choice in the same place, so the order ignores the one in the file. It depends only
    on the texts, so a whole class sees the same order. Links and scores identify a choice by its index in the file.
    """
    indexes = range(len(choices))
    if any(_REFERENCE_TO_ORDER_PATTERN.search(text) for text in (*choices, explanation)):
        return tuple(indexes)
    numbered = [match for text in choices if (match := re.match(r"(\D*)\b(\d[\d,]*(?:\.\d+)?)", text))]
    values = [float(match[2].replace(",", "")) for match in numbered]
    if len({match[1] for match in numbered}) == 1 and len(set(values)) == len(choices):
        return sorted(indexes, key=lambda index: values[index])

    def rank(text: str) -> float:
        return random.Random(f"{text} {question}").random()

    # Choices with the same first word, such as "No:", stay together.
    return sorted(indexes, key=lambda index: (rank(choices[index].partition(" ")[0]), rank(choices[index])))
