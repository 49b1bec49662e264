"""The base class of lesson runners, which tracks the current step, the learner's answers and the score.

The subclasses in playground_runner.py and live_runner.py execute the steps.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from glassraft.learning.lesson import LessonError, Part, Step, right
from glassraft.learning.translations import ENGLISH, Texts


@dataclass(slots=True)
class Place:
    """A lesson step with the index of its part, the learner's answer and the step's result."""

    part: int
    step: Step
    guess: int | None = None
    first: int | None = None
    """The answer that the learner chose before the step first ran. Only this answer counts for the score."""
    told: Sequence[str] | None = None
    """Transcript lines that the step produced, or None if it has not run yet."""


class Way:
    """A learner's position and answers in one pass through a lesson."""

    is_happening = False
    """Whether a step is currently executing in the background."""

    def __init__(self, parts: Sequence[Part], say: Texts = ENGLISH) -> None:
        """Start at the first step. Raise LessonError if a part has no step with commands."""
        for part in parts:
            if not any(step.lines for step in part.steps):
                raise LessonError(
                    f"{part.title}: no step follows its scene; a line such as # Who leads? begins one"
                )
        self.parts, self.say = parts, say
        self.places = [Place(at, step) for at, part in enumerate(parts) for step in part.steps]
        self.at = 0
        """Index of the current step. Equals the number of steps when the lesson is finished."""
        self.has_happened = False
        """Whether the current step has run and its result is being shown."""

    @property
    def is_off(self) -> bool:
        """Whether the learner has left the lesson's script to experiment in the playground."""
        return False

    @property
    def here(self) -> Place:
        """The record of the current step, or of the last step if the lesson is finished."""
        return self.places[min(self.at, self.count - 1)]

    @property
    def title(self) -> str:
        """The title of the current lesson part."""
        return self.parts[self.here.part].title

    @property
    def step(self) -> Step:
        """The current lesson step."""
        return self.here.step

    @property
    def count(self) -> int:
        """The number of steps in all parts of the lesson."""
        return len(self.places)

    @property
    def is_over(self) -> bool:
        """Whether the learner has moved past the last step."""
        return self.at == self.count

    @property
    def is_asked(self) -> bool:
        """Whether the learner can still choose an answer for the current step."""
        return not (self.has_happened or self.is_happening or self.is_over or self.is_off)

    @property
    def seconds_left(self) -> float:
        """Estimated seconds needed for the current step and all later steps."""
        return sum(place.step.seconds for place in self.places[self.at :])

    @property
    def guess(self) -> int | None:
        """Index of the answer that the learner chose for the current step, or None."""
        return self.here.guess

    @property
    def right(self) -> int | None:
        """Index of the correct answer for the current step, or None until the step has run."""
        told = self.here.told if self.has_happened else None
        return None if told is None else right(self.step.choices, told)

    @property
    def score(self) -> tuple[int, int]:
        """The number of questions answered correctly on the first attempt, and the total number of questions."""
        asked = [place for place in self.places if place.step.choices]
        known = [place for place in asked if place.first is not None and place.told is not None]
        return sum(place.first == right(place.step.choices, place.told or ()) for place in known), len(asked)

    def go_back(self) -> None:
        """Go back to the current step's question, or to the previous step. Chosen answers are retained."""
        if self.has_happened and not self.is_over:
            self.has_happened = False
        elif self.at:
            self.at -= 1
            self.has_happened = bool(self.step.stops and self.step.lines)

    def _next(self) -> None:
        self.at += 1
        self.has_happened = False

    def choose(self, answer: int) -> None:
        """Record the learner's answer for the current step, if the step still accepts one."""
        if self.is_asked and answer < len(self.step.choices):
            self.here.guess = answer
            if self.here.told is None:
                self.here.first = answer
