"""Tests of lesson parsing and of `PlaygroundLessonRunner`, which checks each prediction against the run."""

from contextlib import closing

import pytest

from glassraft.learning.lesson import AnswerChoice, LessonError, LessonStep, find_correct_choice, parse_lesson_part
from glassraft.learning.playground_runner import PlaygroundLessonRunner
from glassraft.simulation.scenario import ScenarioError

FIRST_PART = """\
# Lesson 24, §5.2: Who leads?
# Three servers, and nobody leads yet.
cluster 3

# n1's timer runs out. Who leads?
# ? n2, which has more votes | n2 becomes leader in term 1
# ? n1 | n1 becomes leader in term 1
# ? Nobody
timeout n1
# = It has the votes of a majority.

# Its heartbeats go on.
heartbeat n1
"""

SECOND_PART = """\
# And if its requests are lost?
cluster 3
hold n1 -> *

# Its timer runs out.
# ? It leads | n1 becomes leader in term 1
# ? Nobody leads
timeout n1
drop
"""


@pytest.fixture
def runner():
    runner = PlaygroundLessonRunner([parse_lesson_part(text.splitlines()) for text in (FIRST_PART, SECOND_PART)])
    yield runner
    runner.close()


def test_script_is_parsed_into_steps():
    part = parse_lesson_part(FIRST_PART.splitlines())
    assert part.title == "Lesson 24, §5.2: Who leads?"
    assert part.setup_lines == ["cluster 3"]
    choices = (
        AnswerChoice("n2, which has more votes", "n2 becomes leader in term 1"),
        AnswerChoice("n1", "n1 becomes leader in term 1"),
        AnswerChoice("Nobody"),
    )
    assert part.steps == [
        LessonStep("Three servers, and nobody leads yet."),
        LessonStep("n1's timer runs out. Who leads?", ("timeout n1",), choices, "It has the votes of a majority."),
        LessonStep("Its heartbeats go on.", ("heartbeat n1",)),
    ]


@pytest.mark.parametrize("text", ["", "cluster 3\n", "# A title\n", "# A title\ntimeout n1\n"])
def test_script_without_title_or_cluster_raises_lesson_error(text):
    with pytest.raises(LessonError, match="must begin with its title"):
        parse_lesson_part(text.splitlines())


def test_choice_matching_earliest_transcript_line_is_correct():
    choices = [AnswerChoice("late", "n1   answers a"), AnswerChoice("soon", "n1 commits 2"), AnswerChoice("never")]
    assert find_correct_choice(choices, ["n2 ok", "n1 commits 2", "n1  answers a"]) == 1
    assert find_correct_choice(choices, ["n2 ok"]) == 2
    assert find_correct_choice(choices[:2], ["n2 ok"]) is None


def test_running_step_reveals_correct_choice_and_locks_selection(runner):
    runner.run_step_or_go_to_next()
    runner.select_choice(0)
    assert (runner.step_index, runner.selected_choice, runner.correct_choice_index) == (1, 0, None)
    runner.run_step_or_go_to_next()
    assert (runner.step_index, runner.selected_choice, runner.correct_choice_index) == (1, 0, 1)
    runner.select_choice(1)
    assert runner.selected_choice == 0  # the step has already run


def test_runner_advances_and_goes_back_across_parts(runner):
    seen = []
    while not runner.is_finished:
        seen.append((runner.title, runner.step_index, runner.has_step_run))
        runner.run_step_or_go_to_next()
    assert [row[1:] for row in seen] == [(0, False), (1, False), (1, True), (2, False), (3, False), (3, True)]
    assert runner.title == "And if its requests are lost?"
    runner.go_back()
    assert runner.correct_choice_index == 1
    for _ in seen[1:]:
        runner.go_back()
    assert (runner.step_index, runner.has_step_run, runner.is_learner_experimenting) == (0, False, False)
    assert runner.playground.current is runner.playground.root


@pytest.mark.parametrize(
    "texts",
    [
        (FIRST_PART.replace("heartbeat n1", "hartbeat n1"), SECOND_PART),
        (FIRST_PART, SECOND_PART.replace("cluster 3", "cluster 3 size=x")),
    ],
)
def test_runner_stays_at_step_if_advance_fails(texts):
    """An error in a step, or in the setup of the next part, is raised again on every attempt."""
    with closing(PlaygroundLessonRunner([parse_lesson_part(text.splitlines()) for text in texts])) as runner:
        with pytest.raises(ScenarioError):
            runner.skip_to_step(runner.step_count)
        stuck = runner.step_index, runner.has_step_run, runner.title, runner.is_learner_experimenting
        with pytest.raises(ScenarioError):
            runner.run_step_or_go_to_next()
        assert (runner.step_index, runner.has_step_run, runner.title, runner.is_learner_experimenting) == stuck
        assert not runner.is_learner_experimenting


def test_score_counts_correct_answer_after_step_runs(runner):
    scores = []
    while not runner.is_finished:
        runner.select_choice(1)
        scores.append(runner.score)
        runner.run_step_or_go_to_next()
    assert scores == [(0, 2), (0, 2), (1, 2), (1, 2), (1, 2), (2, 2)]


@pytest.mark.parametrize("first_answer", [0, None])
def test_answer_cannot_be_changed_after_the_result_was_shown(runner, first_answer):
    runner.run_step_or_go_to_next()
    if first_answer is not None:
        runner.select_choice(first_answer)
    runner.run_step_or_go_to_next()
    runner.go_back()
    runner.select_choice(1)
    runner.run_step_or_go_to_next()
    assert (runner.selected_choice, runner.correct_choice_index, runner.score) == (first_answer, 1, (0, 2))


def test_return_to_lesson_restores_step_after_going_off_script(runner):
    runner.run_step_or_go_to_next()
    runner.run_step_or_go_to_next()
    lesson_step = runner.playground.current
    runner.playground.run_without_delivering_messages("crash n1")
    assert runner.is_learner_experimenting
    runner.return_to_lesson()
    assert runner.playground.current is lesson_step
    assert len(lesson_step.children) == 1  # the off-script branch is retained


def test_seconds_left_decreases_to_zero(runner):
    left = [runner.estimated_seconds_left]
    while not runner.is_finished:
        runner.run_step_or_go_to_next()
        left.append(runner.estimated_seconds_left)
    assert left == sorted(left, reverse=True)
    assert left[-1] == 0
