"""The base class of lesson runners, which tracks the current step, the learner's answers and the score.

The subclasses in playground_runner.py and real_cluster_runner.py execute the steps.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from itertools import islice

from glassraft.learning.lesson import LessonError, LessonPart, LessonStep, find_correct_choice, round_to_minutes
from glassraft.learning.translations import ENGLISH_TRANSLATOR, Translator
from glassraft.playground.history_tree import HistoryStep


@dataclass(slots=True)
class LessonStepWithOutcome:
    """A lesson step together with the learner's answer to it and the output that it produced."""

    part_index: int
    step: LessonStep
    selected_choice: int | None = None
    transcript: Sequence[str] | None = None
    """Output lines that the step's commands produced, or None if the step has not run yet."""
    is_disturbed: bool = False
    """Whether the learner changed the real cluster before the step ended, so that its output proves no answer."""
    is_skipped: bool = False
    """Whether the step ran without asking the learner, because the lesson was opened at a later point."""
    is_restored: bool = False
    """Whether the learner saw the result in another window, from which `selected_choice` comes."""

    @property
    def has_been_asked(self) -> bool:
        """Whether this is a question whose result the learner has seen, after a chance to answer it."""
        return bool(self.step.choices) and (self.is_restored or (self.transcript is not None and not self.is_skipped))


class LessonRunner:
    """Tracks a learner's current step, answers and score while the learner works through a lesson."""

    is_quiz = False
    """Whether the progress is counted in questions instead of steps."""
    attempt_number = 1
    """The attempt to which the answers belong. See attempt.py."""
    asks_again = False
    """Whether saved answers apply only to earlier steps, so that a lecturer can ask a rehearsed question in class."""
    is_step_running = False
    is_waiting_for_picture = False
    """Whether a window hides the result of a step on real processes, because it has not shown the whole step yet."""

    def __init__(self, parts: Sequence[LessonPart], translate: Translator = ENGLISH_TRANSLATOR) -> None:
        """Start at the first step. Raise LessonError if a section of the lesson has neither commands nor a recap."""
        for part in parts:
            if not any(step.lines for step in part.steps) and not part.is_recap:
                raise LessonError(
                    f"{part.title}: the lesson has no steps; start one with a comment such as # Which node wins?"
                )
        self.parts, self.translate = parts, translate
        self.records = [LessonStepWithOutcome(index, step) for index, part in enumerate(parts) for step in part.steps]
        self.step_index = 0
        """Index of the current step. Equals the number of steps when the lesson is finished."""
        self.has_step_run = False
        """Whether the current step has run and its result is being shown."""

    @property
    def is_learner_experimenting(self) -> bool:
        """Whether the learner has left the lesson's script to experiment in the playground."""
        return False

    @property
    def is_step_result_final(self) -> bool:
        """Whether the current step has run before, and cannot run again."""
        return False

    @property
    def current_step_with_outcome(self) -> LessonStepWithOutcome:
        """The answer and output of the current step, or of the last step if the lesson is finished."""
        return self.records[min(self.step_index, self.step_count - 1)]

    @property
    def title(self) -> str:
        """The title of the lesson section that contains the current step. A recap has the lesson's own title."""
        record = self.current_step_with_outcome
        is_recap = record is self.records[-1] and not record.step.lines
        return self.parts[0 if is_recap else record.part_index].title

    @property
    def current_part(self) -> LessonPart:
        return self.parts[self.current_step_with_outcome.part_index]

    @property
    def current_step(self) -> LessonStep:
        return self.current_step_with_outcome.step

    @property
    def step_count(self) -> int:
        return len(self.records)

    @property
    def is_finished(self) -> bool:
        return self.step_index == self.step_count

    @property
    def can_learner_still_answer(self) -> bool:
        """Whether the learner can still choose an answer for the current step."""
        return not (self.has_step_run or self.is_step_running or self.is_finished or self.is_learner_experimenting)

    @property
    def is_answer_locked(self) -> bool:
        """Whether the learner has returned to a question whose answer already counts."""
        return self.can_learner_still_answer and self.current_step_with_outcome.has_been_asked

    @property
    def nodes_about_to_time_out(self) -> Collection[int]:
        """The IDs of the nodes whose election timers the next commands fire, once the previous result has been left."""
        part = self.current_step_with_outcome.part_index
        ahead = self.records[self.step_index :] if self.can_learner_still_answer else ()
        lines = next((each.step.lines for each in ahead if each.part_index == part and each.step.lines), ())
        commands = (line.partition("#")[0].split() for line in lines)
        return {int(name[1:]) for words in commands if words[:1] == ["timeout"] for name in words if name[1:].isdigit()}

    @property
    def estimated_seconds_left(self) -> float:
        return sum(record.step.estimated_duration_s for record in self.records[self.step_index :])

    @property
    def estimated_minutes_left(self) -> int:
        return round_to_minutes(self.estimated_seconds_left)

    @property
    def selected_choice(self) -> int | None:
        """Index of the answer that the learner chose for the current step, or None."""
        return self.current_step_with_outcome.selected_choice

    @property
    def correct_choice_index(self) -> int | None:
        """Index of the correct answer for the current step, or None if the step has not run or was disturbed."""
        record = self.current_step_with_outcome
        transcript = record.transcript if self.has_step_run and not record.is_disturbed else None
        return None if transcript is None else find_correct_choice(self.current_step.choices, transcript)

    @property
    def question_count(self) -> int:
        return sum(bool(record.step.choices) for record in self.records)

    @property
    def score(self) -> tuple[int, int]:
        """The number of correct first answers, and the number of questions that were neither skipped nor disturbed."""
        questions = [
            record for record in self.records if record.step.choices and not (record.is_skipped or record.is_disturbed)
        ]
        answered = [
            record for record in questions if record.selected_choice is not None and record.transcript is not None
        ]
        return sum(
            record.selected_choice == find_correct_choice(record.step.choices, record.transcript or ())
            for record in answered
        ), len(questions)

    def rehearse_current_part(self) -> HistoryStep | None:
        """Return the step with which the current part's script will end, or None if that cannot be known."""
        return None

    def go_back(self) -> None:
        """Go back to the current step's question, or to the previous step. A skipped one hides its result."""
        if self.has_step_run and not self.is_finished:
            self.has_step_run = False
        elif self.step_index:
            self.step_index -= 1
            record = self.current_step_with_outcome
            is_open = record.step.choices and record.is_skipped
            self.has_step_run = bool(record.step.pauses_to_show_result and record.step.lines and not is_open)

    def _move_to_next_step(self) -> None:
        self.step_index += 1
        self.has_step_run = False

    def select_choice(self, answer: int) -> None:
        """Record the learner's answer for the current step, if the step still accepts one."""
        if self.can_learner_still_answer and not self.is_answer_locked and answer < len(self.current_step.choices):
            self.current_step_with_outcome.selected_choice = answer

    @property
    def answers(self) -> dict[str, int | None]:
        """The scored answers in a form that can be saved. A question that was left unanswered has None."""
        return {key: record.selected_choice for key, record in self._records_by_key.items() if record.has_been_asked}

    def restore_answers(self, answers: Mapping[str, int | None], end: int) -> None:
        """Adopt the saved `answers` to the questions before the step with the index `end`."""
        for key, record in islice(self._records_by_key.items(), end):
            if key in answers and answers[key] in (None, *record.step.displayed_choices):
                record.selected_choice = answers[key]
                record.is_restored = True
                record.is_skipped = False

    @property
    def _records_by_key(self) -> dict[str, LessonStepWithOutcome]:
        return {f"{index}:{record.step.checksum:x}": record for index, record in enumerate(self.records)}
