"""Side-by-side execution of a lesson on two clusters, one with a broken rule and one with the rule intact."""

from collections.abc import Sequence
from typing import NamedTuple

from glassraft.learning.lesson import LessonPart, LessonStep
from glassraft.playground import history_tree
from glassraft.playground.playground import Playground
from glassraft.simulation.scenario.differential import VIOLATION_PREFIX, without_broken_rule


class PositionPair(NamedTuple):
    """The history steps of the broken and the intact playground after one lesson step."""

    broken: history_tree.HistoryStep
    intact: history_tree.HistoryStep


class RuleComparison:
    """A pair of playgrounds, with and without a broken rule, that execute the same commands in lockstep."""

    def __init__(self, part: LessonPart) -> None:
        """Create both playgrounds from a part with a broken rule. Raise ScenarioError if its setup fails."""
        self.steps = part.steps
        self.broken = Playground(part.setup_lines)
        self.intact = Playground(map(without_broken_rule, part.setup_lines))
        self._positions = [PositionPair(self.broken.current, self.intact.current)]
        self.step_index = 0
        """Number of lesson steps that have been executed up to the displayed position."""

    @property
    def next_step(self) -> LessonStep | None:
        """The lesson step that runs next, or None at the end."""
        return self.steps[self.step_index] if self.step_index < len(self.steps) else None

    @property
    def violations(self) -> Sequence[str]:
        """Descriptions of the property violations so far in the run with the broken rule."""
        return [
            line.removeprefix(VIOLATION_PREFIX)
            for step in self.broken.current.path
            for line in step.transcript
            if line.startswith(VIOLATION_PREFIX)
        ]

    @property
    def last_differing_lines(self) -> tuple[str, str]:
        """The latest transcript line unique to the broken run and that unique to the intact run, or "" for none."""
        broken, intact = _transcript_up_to(self.broken.current), _transcript_up_to(self.intact.current)
        unique_lines = (
            [line for line in one if line not in other] for one, other in ((broken, intact), (intact, broken))
        )
        first, second = ("".join(lines[-1:]) for lines in unique_lines)
        return first, second

    def advance(self) -> None:
        """Run the next step in both playgrounds, skipping commands that are impossible in one of them."""
        step = self.next_step
        if step is None:
            return
        if self.step_index + 1 == len(self._positions):
            for line in step.lines:
                self.broken.run_step(line, record_errors=True)
                self.intact.run_step(line, record_errors=True)
            self._positions.append(PositionPair(self.broken.current, self.intact.current))
        self.step_index += 1
        self._sync_playgrounds()

    def go_back(self) -> None:
        """Move both playgrounds back by one lesson step."""
        self.step_index = max(0, self.step_index - 1)
        self._sync_playgrounds()

    def _sync_playgrounds(self) -> None:
        position = self._positions[self.step_index]
        self.broken.go_to(position.broken)
        self.intact.go_to(position.intact)

    def close(self) -> None:
        """Close both playgrounds in reverse order of creation, because each restores the tunables that it found."""
        self.intact.close()
        self.broken.close()


def _transcript_up_to(current: history_tree.HistoryStep) -> list[str]:
    """Return the transcript lines from the root to `current`, without the reports of property violations."""
    return [line for step in current.path for line in step.transcript if not line.startswith(VIOLATION_PREFIX)]
