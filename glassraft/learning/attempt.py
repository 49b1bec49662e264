"""An attempt at a lesson or the quiz, whose answers are one record in the learner's progress.

Several windows, tabs and entries of a browser's history can show one attempt, so each of them knows its number. The
progress has two records: the attempt in progress, and the last finished one, which every lower number refers to.
"""

from dataclasses import dataclass

from glassraft.learning.course import MAX_QUIZ_POINTS
from glassraft.learning.moved_steps import CURRENT_EDITION
from glassraft.learning.playground_runner import PlaygroundLessonRunner
from glassraft.learning.progress import LearnerProgress


@dataclass(slots=True)
class Attempt:
    """Keeps a runner and the progress record `name` in agreement."""

    progress: LearnerProgress
    name: str
    guide: PlaygroundLessonRunner
    saved_step: int
    """The index of the step at which the learner left the attempt in progress."""
    _kept_step: int = 0

    def resume(self) -> None:
        """Continue the attempt in progress where the learner left it."""
        self.open_step(self.saved_step, self.progress.current_attempt(self.name))
        if self.guide.current_step_with_outcome.is_restored:
            self.guide.advance_without_scoring()  # The learner left at its result.

    def open_step(self, step: int, number: int | None) -> None:
        """Go to the step with an index in the attempt `number`. A link or a search result has no number."""
        current = self.progress.current_attempt(self.name)
        self.guide.asks_again = number is None and not self.guide.is_quiz
        if number is None:
            number = current - 1 if self._does_link_review(step) else current
        self.guide.attempt_number = min(number, current)
        if step < self.saved_step:  # Opening an earlier step must not move the saved place.
            self._kept_step = self.saved_step
        self._restore_answers(step)
        self.guide.skip_to_step(step)

    def save(self) -> None:
        """Save the answers and the place, and adopt what other windows have saved. The last step ends the attempt."""
        progress, name, guide = self.progress, self.name, self.guide
        progress.reload()
        self._restore_answers(guide.step_index)
        answers = self._saved_answers | guide.answers
        if self._is_finished:
            progress.save_record_fields(name, final_answers=answers)
        elif guide.is_finished:
            following = guide.attempt_number + 1
            progress.save_record_fields(name, attempt=following, step=0, answers={}, final_answers=answers)
        else:
            step = max(guide.step_index, self._kept_step)
            progress.save_record_fields(name, step=step, edition=CURRENT_EDITION, answers=answers)
        if guide.is_finished:
            self._save_result()

    @property
    def _is_finished(self) -> bool:
        return self.guide.attempt_number < self.progress.current_attempt(self.name)

    @property
    def _saved_answers(self) -> dict[str, int | None]:
        return self.progress.saved_answers(self.name, of_finished_attempt=self._is_finished)

    def _does_link_review(self, step: int) -> bool:
        """Return whether a link leads to the score, or into the finished attempt while no other has begun."""
        if step >= self.guide.step_count:
            return True
        has_begun = self.saved_step > 0 or self.progress.saved_answers(self.name)
        return step > 0 and not has_begun and bool(self.progress.saved_answers(self.name, of_finished_attempt=True))

    def _restore_answers(self, step: int) -> None:
        self.guide.restore_answers(self._saved_answers, step if self.guide.asks_again else self.guide.step_count)

    def _save_result(self) -> None:
        """Mark the lesson as done, and keep the quiz's best score. Questions that a link has skipped earn no points."""
        self.progress.save_record_fields(self.name, done=True)
        if self.guide.is_quiz:
            right, _ = self.guide.score
            points = round(MAX_QUIZ_POINTS * right / self.guide.question_count, 1)
            self.progress.save_record_fields(self.name, best=max(points, self.progress.best_score(self.name) or 0.0))
