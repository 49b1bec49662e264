"""A run in which a rule is broken, and beside it the same run intact: the same lines are done on both, step by step."""

from collections.abc import Sequence
from typing import NamedTuple

from glassraft.learning.lesson import Part, Step
from glassraft.playground import history_tree
from glassraft.playground.playground import Playground
from glassraft.simulation.scenario.differential import BROKEN, with_all_rules


class Stand(NamedTuple):
    """Where both playgrounds stand."""

    broken: history_tree.Step
    intact: history_tree.Step


class Duel:
    """Both runs, and how far one has gone."""

    def __init__(self, part: Part) -> None:
        """`part` breaks a rule. Raises ScenarioError where its scene cannot be made."""
        self.steps = part.steps
        self.broken = Playground(part.scene)
        self.intact = Playground(map(with_all_rules, part.scene))
        self._stands = [Stand(self.broken.here, self.intact.here)]
        self.at = 0
        """How many steps have happened."""

    @property
    def step(self) -> Step | None:
        """What comes next; None at the end."""
        return self.steps[self.at] if self.at < len(self.steps) else None

    @property
    def contradictions(self) -> Sequence[str]:
        """The properties that do not hold by now, each with what shows it; of the run with the broken rule."""
        return [
            line.removeprefix(BROKEN)
            for step in self.broken.here.path
            for line in step.told
            if line.startswith(BROKEN)
        ]

    @property
    def last_words(self) -> tuple[str, str]:
        """What either run has told last that the other has not, by now."""
        broken, intact = _told(self.broken.here), _told(self.intact.here)
        ends = (
            [line for line in one if line not in other] for one, other in ((broken, intact), (intact, broken))
        )
        first, second = ("".join(end[-1:]) for end in ends)
        return first, second

    def go_on(self) -> None:
        """Do what comes next, on both; intact, some of it may no longer be possible."""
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
        """As it was a step before."""
        self.at = max(0, self.at - 1)
        self._stand()

    def _stand(self) -> None:
        stand = self._stands[self.at]
        self.broken.go_to(stand.broken)
        self.intact.go_to(stand.intact)

    def close(self) -> None:
        """Put both clusters away, the later one first: each gives the bounds back that it found."""
        self.intact.close()
        self.broken.close()


def _told(here: history_tree.Step) -> list[str]:
    """All lines that were told on the way, but for those of broken properties."""
    return [line for step in here.path for line in step.told if not line.startswith(BROKEN)]
