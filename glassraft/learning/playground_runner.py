"""The runner for lessons on simulated clusters.

A learner who acts in the playground starts a new branch of its history. `return_to_lesson` goes back.
"""

from collections.abc import Sequence
from contextlib import closing, suppress
from typing import NamedTuple

from glassraft.learning.lesson import LessonPart
from glassraft.learning.lesson_runner_base import LessonRunner
from glassraft.learning.translations import ENGLISH_TRANSLATOR, Translator
from glassraft.playground.history_tree import HistoryStep
from glassraft.playground.playground import Playground
from glassraft.simulation.scenario import ScenarioError


class LessonStepUndoRange(NamedTuple):
    """The positions in the playground's undo history before and after one lesson step."""

    before: HistoryStep
    after: HistoryStep


class PlaygroundLessonRunner(LessonRunner):
    """Runs a lesson on simulated clusters, with a separate playground for each cluster that the lesson sets up."""

    def __init__(self, parts: Sequence[LessonPart], translate: Translator = ENGLISH_TRANSLATOR) -> None:
        """Set up the lesson's first simulated cluster. Raise ScenarioError if its setup fails."""
        super().__init__(parts, translate)
        self._playgrounds: dict[int, Playground] = {}
        self._positions: dict[int, LessonStepUndoRange] = {}
        self._rehearsals: dict[int, HistoryStep] = {}
        self._prepare_current_step()

    @property
    def playground(self) -> Playground:
        """The playground, or simulated cluster, on which the current lesson step runs."""
        return self._playgrounds[self.current_step_with_outcome.part_index]

    @property
    def is_learner_experimenting(self) -> bool:
        return self.playground.current is not self.lesson_position_in_history

    def rehearse_current_part(self) -> HistoryStep:
        """Return the last step of a separate run of the current part, which ends early if a command fails."""
        index = self.current_step_with_outcome.part_index
        if index not in self._rehearsals:
            with closing(Playground(self.current_part.setup_lines)) as playground, suppress(ScenarioError):
                for step in self.current_part.steps:
                    playground.run_step("\n".join(step.lines))
            self._rehearsals[index] = playground.current
        return self._rehearsals[index]

    # Navigation

    def run_step_or_go_to_next(self, *, stay: bool = False) -> None:
        """Run the current step, or move to the next step if there is nothing left to run or show.

        With `stay`, a step that has no result to show remains the current one too, so that it can be animated.
        If a command or the next part's setup fails, raise ScenarioError and stay at the current step.
        """
        if self.is_finished:
            return
        if self.has_step_run or not self.current_step.lines:
            return self._move_to_next_step()
        self._execute_step()
        if not self.current_step.pauses_to_show_result and not stay:
            self._move_to_next_step()

    def go_back(self) -> None:
        super().go_back()
        self.return_to_lesson()

    def skip_to_step(self, step: int) -> None:
        """Run all lesson steps before the step with the given index, without pausing."""
        while self.step_index < min(step, self.step_count - 1):
            self.advance_without_scoring()

    def advance_without_scoring(self) -> None:
        """Do the same as `run_step_or_go_to_next`, but score the step's question only if it was asked before."""
        record = self.current_step_with_outcome
        is_skipped = not record.has_been_asked
        self.run_step_or_go_to_next()
        record.is_skipped = is_skipped

    def return_to_lesson(self) -> None:
        """Move the playground back to where the lesson is. The learner's own actions remain as a history branch."""
        self.playground.go_to_step(self.lesson_position_in_history)

    def close(self) -> None:
        for playground in self._playgrounds.values():
            playground.close()

    @property
    def lesson_position_in_history(self) -> HistoryStep:
        """The playground's step that the lesson has reached, without the learner's own actions."""
        positions = self._positions[min(self.step_index, self.step_count - 1)]
        return positions.after if self.has_step_run or self.is_finished else positions.before

    def _move_to_next_step(self) -> None:
        before = self.step_index, self.has_step_run
        super()._move_to_next_step()
        try:
            self._prepare_current_step()
        except ScenarioError:
            self.step_index, self.has_step_run = before
            raise

    def _prepare_current_step(self) -> None:
        """Prepare the current lesson step: create its cluster if needed, or start where the previous step ended."""
        if self.is_finished:
            return
        part = self.current_step_with_outcome.part_index
        if part not in self._playgrounds:
            self._playgrounds[part] = Playground(self.parts[part].setup_lines)
        if self.step_index not in self._positions:
            starts_part = not self.step_index or self.records[self.step_index - 1].part_index != part
            before = self.playground.current if starts_part else self._positions[self.step_index - 1].after
            self._positions[self.step_index] = LessonStepUndoRange(before, before)
        self.return_to_lesson()

    def _execute_step(self) -> None:
        """Run the commands of the current lesson step so that a single undo in the playground reverts them all."""
        self.return_to_lesson()
        self.playground.run_step("\n".join(self.current_step.lines))
        current = self.playground.current
        self._positions[self.step_index] = self._positions[self.step_index]._replace(after=current)
        self.current_step_with_outcome.transcript = current.transcript
        self.current_step_with_outcome.is_skipped = False
        self.has_step_run = True
