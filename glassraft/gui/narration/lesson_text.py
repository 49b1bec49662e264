"""The current content of a lesson: its text, answers and buttons, in the learner's language.

`scene/lessons/lesson.py` draws this in the Lesson tab, and the website shows it as HTML.
"""

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final, Literal, NamedTuple

from glassraft.learning import ui_strings

if TYPE_CHECKING:
    from glassraft.learning.lesson_runner_base import LessonRunner

ANSWER_LETTERS: Final = "ABCDEF"

AnswerMark = Literal["", "right", "wrong"]


class AnswerText(NamedTuple):
    """A multiple-choice answer. `mark` is empty until the result of the step is revealed."""

    choice: int
    """The answer's index in the lesson file. `letter` follows the order on the screen."""
    letter: str
    text: str
    is_chosen: bool
    mark: AnswerMark
    is_locked: bool
    """Whether the question is shown again, after the learner's answer has been counted."""


class LessonText(NamedTuple):
    """The content of the Lesson tab at one moment."""

    title: str
    progress: str
    step_index: int
    step_count: int
    text: str
    back_label: str
    next_label: str
    answers: Sequence[AnswerText] = ()
    explanation: str = ""
    """The step's explanation. It is empty until the step has run and its animation has finished."""
    violation: str = ""
    """In a comparison with a broken rule, the consequence of breaking it, once that has occurred."""
    question: tuple[int, int] | None = None
    """In the quiz, the number of the current question and that of all, which are shown instead of the steps."""


def describe_lesson(runner: "LessonRunner", *, is_playing: bool, has_next_lesson: bool) -> LessonText:
    """Return what to show for the runner's current step. `is_playing` is true while the step is animated."""
    is_on_step = not runner.is_finished and not runner.is_learner_experimenting
    is_revealed = is_on_step and runner.has_step_run and not is_playing
    return LessonText(
        runner.title.rpartition(": ")[2],  # The course page already shows the lesson's number and section.
        _progress_label(runner),
        runner.step_index,
        runner.step_count,
        _step_text(runner),
        runner.translate(ui_strings.BACK_BUTTON),
        runner.translate(_next_button_label(runner, is_playing=is_playing, has_next_lesson=has_next_lesson)),
        _list_answers(runner, is_revealed=is_revealed) if is_on_step else (),
        _explain_result(runner) if is_revealed else "",
        question=_count_questions(runner) if runner.is_quiz else None,
    )


def final_button_label(*, has_next_lesson: bool) -> str:
    """Return the English label of the button that leaves a finished lesson."""
    return ui_strings.NEXT_LESSON_BUTTON if has_next_lesson else ui_strings.CLOSE_BUTTON


def _list_answers(runner: "LessonRunner", *, is_revealed: bool) -> Sequence[AnswerText]:
    """Return all answers or, once the result is revealed, only the chosen and the right one."""
    step = runner.current_step
    chosen, right = runner.selected_choice, runner.correct_choice_index if is_revealed else None
    if is_revealed and right is None:
        return ()  # On its own, the chosen answer would look like the right one.
    return tuple(
        AnswerText(i, letter, step.choices[i].text, i == chosen, _choose_mark(i, right), runner.is_answer_locked)
        for letter, i in zip(ANSWER_LETTERS, step.displayed_choices, strict=False)
        if not is_revealed or i in (chosen, right)
    )


def _choose_mark(choice: int, right: int | None) -> AnswerMark:
    if right is None:
        return ""
    return "right" if choice == right else "wrong"


def _explain_result(runner: "LessonRunner") -> str:
    if runner.current_step_with_outcome.is_disturbed:
        return runner.translate(ui_strings.LEARNER_INTERFERED_MESSAGE)
    return runner.current_step.explanation


def _count_questions(runner: "LessonRunner") -> tuple[int, int]:
    """Return the number of the question that the current step asks or introduces, and the number of questions."""
    return 1 + sum(bool(record.step.choices) for record in runner.records[: runner.step_index]), runner.question_count


def _progress_label(runner: "LessonRunner") -> str:
    if runner.is_finished:
        return runner.translate(ui_strings.LESSON_DONE_LABEL)
    minutes = runner.estimated_minutes_left
    if runner.is_quiz:
        at, count = _count_questions(runner)
        return runner.translate(ui_strings.QUIZ_PROGRESS_LABEL, at=at, count=count, minutes=minutes)
    return runner.translate(
        ui_strings.LESSON_PROGRESS_LABEL, at=runner.step_index + 1, count=runner.step_count, minutes=minutes
    )


def _step_text(runner: "LessonRunner") -> str:
    if runner.is_learner_experimenting:
        return runner.translate(ui_strings.LEARNER_EXPERIMENTING_MESSAGE)
    if not runner.is_finished:
        return runner.current_step.text
    correct, asked = runner.score
    return (
        runner.translate(ui_strings.LESSON_END_WITH_SCORE_MESSAGE, right=correct, asked=asked)
        if asked
        else runner.translate(ui_strings.LESSON_END_MESSAGE)
    )


def _next_button_label(runner: "LessonRunner", *, is_playing: bool, has_next_lesson: bool) -> str:
    if runner.is_step_running:
        return ui_strings.LESSON_STEP_RUNNING_LABEL
    if is_playing:
        return ui_strings.SKIP_BUTTON
    if runner.is_learner_experimenting:
        return ui_strings.RETURN_TO_LESSON_BUTTON
    if runner.is_finished:
        return final_button_label(has_next_lesson=has_next_lesson)
    step = runner.current_step
    if runner.has_step_run or not step.lines:
        return ui_strings.CONTINUE_BUTTON
    if step.acts_on_cluster and not runner.is_step_result_final:
        return ui_strings.RUN_LESSON_STEP_BUTTON
    return ui_strings.SHOW_ANSWER_BUTTON if step.pauses_to_show_result else ui_strings.CONTINUE_BUTTON
