"""Somebody's way through a lesson: which step is spoken of, what was guessed, and how the run has answered.

Where it happens is another's: guide.py has a simulated cluster for it.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from glassraft.learning.lesson import LessonError, Part, Step, right
from glassraft.learning.translations import ENGLISH, Texts


@dataclass(slots=True)
class Place:
    """A step of one part, and what has become of it."""

    part: int
    step: Step
    guess: int | None = None
    first: int | None = None
    """What was guessed before it had ever happened."""
    told: Sequence[str] | None = None
    """What came of it, in words; None before it has happened."""


class Way:
    """One way through the parts of a lesson."""

    is_happening = False
    """Whether something takes its time."""

    def __init__(self, parts: Sequence[Part], say: Texts = ENGLISH) -> None:
        """`say` is how it is put into words. Raises LessonError where a part has no step."""
        for part in parts:
            if not any(step.lines for step in part.steps):
                raise LessonError(
                    f"{part.title}: no step follows its scene; a line such as # Who leads? begins one"
                )
        self.parts, self.say = parts, say
        self.places = [Place(at, step) for at, part in enumerate(parts) for step in part.steps]
        self.at = 0
        """The step that is spoken of, from 0 on; as many as there are once all is over."""
        self.has_happened = False
        """Whether what it tells of has happened."""

    @property
    def is_off(self) -> bool:
        """Whether somebody has left the rails, and plays on his own."""
        return False

    @property
    def here(self) -> Place:
        """The step that is spoken of; the last one when all is over."""
        return self.places[min(self.at, self.count - 1)]

    @property
    def title(self) -> str:
        """Of the part one is in."""
        return self.parts[self.here.part].title

    @property
    def step(self) -> Step:
        """The one that is spoken of."""
        return self.here.step

    @property
    def count(self) -> int:
        """How many steps there are."""
        return len(self.places)

    @property
    def is_over(self) -> bool:
        """Whether there is nothing more."""
        return self.at == self.count

    @property
    def is_asked(self) -> bool:
        """Whether somebody may still guess."""
        return not (self.has_happened or self.is_happening or self.is_over or self.is_off)

    @property
    def seconds_left(self) -> float:
        """How long the rest takes, more or less."""
        return sum(place.step.seconds for place in self.places[self.at :])

    @property
    def guess(self) -> int | None:
        """What was chosen as the answer."""
        return self.here.guess

    @property
    def right(self) -> int | None:
        """Which answer the run has given; None before it has happened."""
        told = self.here.told if self.has_happened else None
        return None if told is None else right(self.step.choices, told)

    @property
    def score(self) -> tuple[int, int]:
        """How many answers were right before the run said so, of all that are asked for."""
        asked = [place for place in self.places if place.step.choices]
        known = [place for place in asked if place.first is not None and place.told is not None]
        return sum(place.first == right(place.step.choices, place.told or ()) for place in known), len(asked)

    def go_back(self) -> None:
        """To what was said before; what was guessed is remembered."""
        if self.has_happened and not self.is_over:
            self.has_happened = False
        elif self.at:
            self.at -= 1
            self.has_happened = bool(self.step.stops and self.step.lines)

    def _next(self) -> None:
        self.at += 1
        self.has_happened = False

    def choose(self, answer: int) -> None:
        """Guess, before it happens."""
        if self.is_asked and answer < len(self.step.choices):
            self.here.guess = answer
            if self.here.told is None:
                self.here.first = answer
