"""The runner for lessons on simulated clusters.

A learner who acts in the playground starts a new branch of its history. `return_to_lesson` goes back.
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
    """The playground's history steps before and after one lesson step."""

    before: Step
    after: Step


class Guide(Way):
    """Runs a lesson on simulated clusters, with one playground for each part."""

    def __init__(self, parts: Sequence[Part], say: Texts = ENGLISH) -> None:
        """Set up the first part of the lesson. Raise ScenarioError if its setup fails."""
        super().__init__(parts, say)
        self._playgrounds: dict[int, Playground] = {}
        self._stands: dict[int, Stand] = {}
        """Playground positions by the index of the lesson step."""
        self._arrive()

    @property
    def playground(self) -> Playground:
        """The playground of the current lesson part."""
        return self._playgrounds[self.here.part]

    @property
    def is_off(self) -> bool:
        return self.playground.here is not self._stand

    # Navigation

    def go_on(self) -> None:
        """Run the current step, or move to the next step if there is nothing left to run or show.

        If a command or the next part's setup fails, raise ScenarioError and stay at the current step.
        """
        if self.is_over:
            return
        if self.has_happened or not self.step.lines:
            return self._next()
        self._let_happen()
        if not self.step.stops:
            self._next()

    def go_back(self) -> None:
        super().go_back()
        self.follow()

    def skip_to(self, step: int) -> None:
        """Run all lesson steps before the step with the given index, without pausing."""
        while self.at < min(step, self.count - 1):
            self.go_on()

    def follow(self) -> None:
        """Move the playground to the lesson's current position. The learner's own actions remain as a branch."""
        self.playground.go_to(self._stand)

    def close(self) -> None:
        """Shut down the playgrounds of all lesson parts."""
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
        """Prepare the current step: create its part's playground if needed, and start where the previous step ended."""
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
        """Run the commands of the current lesson step as a single playground step."""
        self.follow()
        self.playground.do("\n".join(self.step.lines))
        here = self.playground.here
        self._stands[self.at] = self._stands[self.at]._replace(after=here)
        self.here.told = here.told
        self.has_happened = True
