"""Side-by-side execution of a lesson on two clusters, one with a broken rule and one with the rule intact."""

from collections.abc import Sequence
from typing import NamedTuple

from glassraft.learning.lesson import Part, Step
from glassraft.playground import history_tree
from glassraft.playground.playground import Playground
from glassraft.simulation.scenario.differential import BROKEN, with_all_rules


class Stand(NamedTuple):
    """The history steps of the broken and the intact playground after one lesson step."""

    broken: history_tree.Step
    intact: history_tree.Step


class Duel:
    """A pair of playgrounds, with and without a broken rule, that execute the same commands in lockstep."""

    def __init__(self, part: Part) -> None:
        """Create both playgrounds from a part with a broken rule. Raise ScenarioError if its setup fails."""
        self.steps = part.steps
        self.broken = Playground(part.scene)
        self.intact = Playground(map(with_all_rules, part.scene))
        self._stands = [Stand(self.broken.here, self.intact.here)]
        self.at = 0
        """Number of lesson steps that have been executed up to the displayed position."""

    @property
    def step(self) -> Step | None:
        """The lesson step that runs next, or None at the end."""
        return self.steps[self.at] if self.at < len(self.steps) else None

    @property
    def contradictions(self) -> Sequence[str]:
        """Descriptions of the property violations so far in the run with the broken rule."""
        return [
            line.removeprefix(BROKEN)
            for step in self.broken.here.path
            for line in step.told
            if line.startswith(BROKEN)
        ]

    @property
    def last_words(self) -> tuple[str, str]:
        """The latest transcript line unique to the broken run and that unique to the intact run, or "" for none."""
        broken, intact = _told(self.broken.here), _told(self.intact.here)
        ends = (
            [line for line in one if line not in other] for one, other in ((broken, intact), (intact, broken))
        )
        first, second = ("".join(end[-1:]) for end in ends)
        return first, second

    def go_on(self) -> None:
        """Run the next step in both playgrounds, skipping commands that are impossible in one of them."""
        step = self.step
        if step is None:
            return
        if self.at + 1 == len(self._stands):
            for line in step.lines:
                self.broken.do(line, skip_problems=True)
                self.intact.do(line, skip_problems=True)
            self._stands.append(Stand(self.broken.here, self.intact.here))
        self.at += 1
        self._stand()

    def go_back(self) -> None:
        """Move both playgrounds back by one lesson step."""
        self.at = max(0, self.at - 1)
        self._stand()

    def _stand(self) -> None:
        stand = self._stands[self.at]
        self.broken.go_to(stand.broken)
        self.intact.go_to(stand.intact)

    def close(self) -> None:
        """Close both playgrounds in reverse order of creation, because each restores the tunables that it found."""
        self.intact.close()
        self.broken.close()


def _told(here: history_tree.Step) -> list[str]:
    """Return the transcript lines from the root to `current`, without the reports of property violations."""
    return [line for step in here.path for line in step.told if not line.startswith(BROKEN)]
