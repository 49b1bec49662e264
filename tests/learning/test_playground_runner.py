"""Tests of lesson parsing and of `PlaygroundLessonRunner`, which checks each prediction against the run."""

from contextlib import closing

import pytest

from glassraft.learning.lesson import AnswerChoice, LessonError, LessonStep, find_correct_choice, parse_lesson_part
from glassraft.learning.playground_runner import PlaygroundLessonRunner
from glassraft.simulation.scenario import ScenarioError

SPLIT = """\
# Lesson 24, §5.2: Who leads?
# Three servers, and nobody leads yet.
cluster 3

# n1's timer runs out. Who leads?
# ? n2, which has more votes | n2 leads term 1
# ? n1 | n1 leads term 1
# ? Nobody
timeout n1
# = It has the votes of a majority.

# Its heartbeats go on.
heartbeat n1
"""

NOBODY = """\
# And if its requests are lost?
cluster 3
hold n1 -> *

# Its timer runs out.
# ? It leads | n1 leads term 1
# ? Nobody leads
timeout n1
drop
"""


@pytest.fixture
def guide():
    guide = PlaygroundLessonRunner([parse_lesson_part(text.splitlines()) for text in (SPLIT, NOBODY)])
    yield guide
    guide.close()


def test_a_script_is_read_as_steps():
    part = parse_lesson_part(SPLIT.splitlines())
    assert part.title == "Lesson 24, §5.2: Who leads?"
    assert part.setup_lines == ["cluster 3"]
    choices = (
        AnswerChoice("n2, which has more votes", "n2 leads term 1"),
        AnswerChoice("n1", "n1 leads term 1"),
        AnswerChoice("Nobody"),
    )
    assert part.steps == [
        LessonStep("Three servers, and nobody leads yet."),
        LessonStep("n1's timer runs out. Who leads?", ("timeout n1",), choices, "It has the votes of a majority."),
        LessonStep("Its heartbeats go on.", ("heartbeat n1",)),
    ]


@pytest.mark.parametrize("text", ["", "cluster 3\n", "# A title\n", "# A title\ntimeout n1\n"])
def test_what_is_no_lesson_is_refused(text):
    with pytest.raises(LessonError, match="begins with a remark"):
        parse_lesson_part(text.splitlines())


def test_of_two_answers_that_come_the_first_to_come_is_right():
    choices = [AnswerChoice("late", "n1   answers a"), AnswerChoice("soon", "n1 commits 2"), AnswerChoice("never")]
    assert find_correct_choice(choices, ["n2 ok", "n1 commits 2", "n1  answers a"]) == 1
    assert find_correct_choice(choices, ["n2 ok"]) == 2
    assert find_correct_choice(choices[:2], ["n2 ok"]) is None


def test_the_guess_is_compared_with_the_run(guide):
    guide.advance()
    guide.select_choice(0)
    assert (guide.step_index, guide.selected_choice, guide.correct_choice) == (1, 0, None)
    guide.advance()
    assert (guide.step_index, guide.selected_choice, guide.correct_choice) == (1, 0, 1)
    guide.select_choice(1)
    assert guide.selected_choice == 0  # the step has already run


def test_the_parts_follow_each_other_to_the_end_and_back(guide):
    seen = []
    while not guide.is_finished:
        seen.append((guide.title, guide.step_index, guide.has_step_run))
        guide.advance()
    assert [row[1:] for row in seen] == [(0, False), (1, False), (1, True), (2, False), (3, False), (3, True)]
    assert guide.title == "And if its requests are lost?"
    guide.go_back()
    assert guide.correct_choice == 1
    for _ in seen[1:]:
        guide.go_back()
    assert (guide.step_index, guide.has_step_run, guide.is_off_script) == (0, False, False)
    assert guide.playground.current is guide.playground.root


@pytest.mark.parametrize(
    "texts",
    [(SPLIT.replace("heartbeat n1", "hartbeat n1"), NOBODY), (SPLIT, NOBODY.replace("cluster 3", "cluster 3 size=x"))],
)
def test_where_a_lesson_cannot_go_on_one_stays(texts):
    """An error in a step, or in the setup of the next part, is raised again on every attempt."""
    with closing(PlaygroundLessonRunner([parse_lesson_part(text.splitlines()) for text in texts])) as guide:
        with pytest.raises(ScenarioError):
            guide.skip_to(guide.step_count)
        stuck = guide.step_index, guide.has_step_run, guide.title, guide.is_off_script
        with pytest.raises(ScenarioError):
            guide.advance()
        assert (guide.step_index, guide.has_step_run, guide.title, guide.is_off_script) == stuck
        assert not guide.is_off_script


def test_right_answers_are_counted_once_the_run_has_given_them(guide):
    scores = []
    while not guide.is_finished:
        guide.select_choice(1)
        scores.append(guide.score)
        guide.advance()
    assert scores == [(0, 2), (0, 2), (1, 2), (1, 2), (1, 2), (2, 2)]


def test_an_answer_after_the_run_s_own_does_not_count(guide):
    guide.advance()
    guide.select_choice(0)
    guide.advance()
    guide.go_back()
    guide.select_choice(1)
    guide.advance()
    assert (guide.selected_choice, guide.correct_choice, guide.score) == (1, 1, (0, 2))


def test_who_leaves_the_rails_comes_back_to_where_the_lesson_was(guide):
    guide.advance()
    guide.advance()
    here = guide.playground.current
    guide.playground.run_holding_messages("crash n1")
    assert guide.is_off_script
    guide.return_to_lesson()
    assert guide.playground.current is here
    assert len(here.children) == 1  # the off-script branch is retained


def test_the_time_that_is_left_falls_with_each_step(guide):
    left = [guide.seconds_left]
    while not guide.is_finished:
        guide.advance()
        left.append(guide.seconds_left)
    assert left == sorted(left, reverse=True)
    assert left[-1] == 0
