"""Leads somebody through a lesson: what is said now, what was guessed, and how the run itself answered.

Whoever leaves the rails, by acting in the playground, begins a branch there; `follow` goes back to the lesson.
"""

from collections.abc import Sequence
from typing import NamedTuple

from glassraft.learning.lesson import Part
from glassraft.learning.runner import Way
from glassraft.learning.translations import ENGLISH, Texts
from glassraft.playground.history_tree import Step
from glassraft.playground.playground import Playground
from glassraft.simulation.scenario import ScenarioError


class Stand(NamedTuple):
    """Where the playground stood when a step was to happen, and then."""

    before: Step
    after: Step


class Guide(Way):
    """One way through a lesson on simulated clusters, a playground a part."""

    def __init__(self, parts: Sequence[Part], say: Texts = ENGLISH) -> None:
        """As `Way`. Raises ScenarioError where the first part's scene cannot be made."""
        super().__init__(parts, say)
        self._playgrounds: dict[int, Playground] = {}
        self._stands: dict[int, Stand] = {}
        """By the number of the step."""
        self._arrive()

    @property
    def playground(self) -> Playground:
        """That of the part one is in."""
        return self._playgrounds[self.here.part]

    @property
    def is_off(self) -> bool:
        """Whether somebody has left the rails, and plays on his own."""
        return self.playground.here is not self._stand

    # Ways through it

    def go_on(self) -> None:
        """Let the step happen; or go on to the next, once all is said of it.

        Raises ScenarioError where a line of it, or the next part's scene, cannot be carried out; one stays there.
        """
        if self.is_over:
            return
        if self.has_happened or not self.step.lines:
            return self._next()
        self._let_happen()
        if not self.step.stops:
            self._next()

    def go_back(self) -> None:
        """To what was said before; what was guessed is remembered."""
        super().go_back()
        self.follow()

    def skip_to(self, step: int) -> None:
        """Let everything before this step happen at once."""
        while self.at < min(step, self.count - 1):
            self.go_on()

    def follow(self) -> None:
        """Stand where the lesson is; what was done meanwhile stays a branch."""
        self.playground.go_to(self._stand)

    def close(self) -> None:
        """Put the simulated clusters away."""
        for playground in self._playgrounds.values():
            playground.close()

    @property
    def _stand(self) -> Step:
        stand = self._stands[min(self.at, self.count - 1)]
        return stand.after if self.has_happened or self.is_over else stand.before

    def _next(self) -> None:
        before = self.at, self.has_happened
        super()._next()
        try:
            self._arrive()
        except ScenarioError:
            self.at, self.has_happened = before
            raise

    def _arrive(self) -> None:
        """A part that begins has its scene made; a step begins where the one before ended."""
        if self.is_over:
            return
        part = self.here.part
        if part not in self._playgrounds:
            self._playgrounds[part] = Playground(self.parts[part].scene)
        if self.at not in self._stands:
            begins = not self.at or self.places[self.at - 1].part != part
            before = self.playground.here if begins else self._stands[self.at - 1].after
            self._stands[self.at] = Stand(before, before)
        self.follow()

    def _let_happen(self) -> None:
        """Its lines are one step of the playground."""
        self.follow()
        self.playground.do("\n".join(self.step.lines))
        here = self.playground.here
        self._stands[self.at] = self._stands[self.at]._replace(after=here)
        self.here.told = here.told
        self.has_happened = True
