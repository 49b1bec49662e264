"""A lesson asks before it shows, and the run itself says who was right."""

from contextlib import closing

import pytest

from glassraft.learning.lesson import Choice, LessonError, Step, read_part, right
from glassraft.learning.playground_runner import Guide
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
    guide = Guide([read_part(text.splitlines()) for text in (SPLIT, NOBODY)])
    yield guide
    guide.close()


def test_a_script_is_read_as_steps():
    part = read_part(SPLIT.splitlines())
    assert part.title == "Lesson 24, §5.2: Who leads?"
    assert part.scene == ["cluster 3"]
    choices = (
        Choice("n2, which has more votes", "n2 leads term 1"),
        Choice("n1", "n1 leads term 1"),
        Choice("Nobody"),
    )
    assert part.steps == [
        Step("Three servers, and nobody leads yet."),
        Step("n1's timer runs out. Who leads?", ("timeout n1",), choices, "It has the votes of a majority."),
        Step("Its heartbeats go on.", ("heartbeat n1",)),
    ]


@pytest.mark.parametrize("text", ["", "cluster 3\n", "# A title\n", "# A title\ntimeout n1\n"])
def test_what_is_no_lesson_is_refused(text):
    with pytest.raises(LessonError, match="begins with a remark"):
        read_part(text.splitlines())


def test_of_two_answers_that_come_the_first_to_come_is_right():
    choices = [Choice("late", "n1   answers a"), Choice("soon", "n1 commits 2"), Choice("never")]
    assert right(choices, ["n2 ok", "n1 commits 2", "n1  answers a"]) == 1
    assert right(choices, ["n2 ok"]) == 2
    assert right(choices[:2], ["n2 ok"]) is None


def test_the_guess_is_compared_with_the_run(guide):
    guide.go_on()
    guide.choose(0)
    assert (guide.at, guide.guess, guide.right) == (1, 0, None)
    guide.go_on()
    assert (guide.at, guide.guess, guide.right) == (1, 0, 1)
    guide.choose(1)
    assert guide.guess == 0  # it has happened


def test_the_parts_follow_each_other_to_the_end_and_back(guide):
    seen = []
    while not guide.is_over:
        seen.append((guide.title, guide.at, guide.has_happened))
        guide.go_on()
    assert [row[1:] for row in seen] == [(0, False), (1, False), (1, True), (2, False), (3, False), (3, True)]
    assert guide.title == "And if its requests are lost?"
    guide.go_back()
    assert guide.right == 1
    for _ in seen[1:]:
        guide.go_back()
    assert (guide.at, guide.has_happened, guide.is_off) == (0, False, False)
    assert guide.playground.here is guide.playground.start


@pytest.mark.parametrize(
    "texts",
    [
        (SPLIT.replace("heartbeat n1", "hartbeat n1"), NOBODY),
        (SPLIT, NOBODY.replace("cluster 3", "cluster 3 size=x")),
    ],
)
def test_where_a_lesson_cannot_go_on_one_stays(texts):
    """What is wrong in a step, or in the next part's scene, is said as often as one tries."""
    with closing(Guide([read_part(text.splitlines()) for text in texts])) as guide:
        with pytest.raises(ScenarioError):
            guide.skip_to(guide.count)
        stuck = guide.at, guide.has_happened, guide.title, guide.is_off
        with pytest.raises(ScenarioError):
            guide.go_on()
        assert (guide.at, guide.has_happened, guide.title, guide.is_off) == stuck
        assert not guide.is_off


def test_right_answers_are_counted_once_the_run_has_given_them(guide):
    scores = []
    while not guide.is_over:
        guide.choose(1)
        scores.append(guide.score)
        guide.go_on()
    assert scores == [(0, 2), (0, 2), (1, 2), (1, 2), (1, 2), (2, 2)]


def test_an_answer_after_the_run_s_own_does_not_count(guide):
    guide.go_on()
    guide.choose(0)
    guide.go_on()
    guide.go_back()
    guide.choose(1)
    guide.go_on()
    assert (guide.guess, guide.right, guide.score) == (1, 1, (0, 2))


def test_who_leaves_the_rails_comes_back_to_where_the_lesson_was(guide):
    guide.go_on()
    guide.go_on()
    here = guide.playground.here
    guide.playground.act("crash n1")
    assert guide.is_off
    guide.follow()
    assert guide.playground.here is here
    assert len(here.after) == 1  # what was done stays


def test_the_time_that_is_left_falls_with_each_step(guide):
    left = [guide.seconds_left]
    while not guide.is_over:
        guide.go_on()
        left.append(guide.seconds_left)
    assert left == sorted(left, reverse=True)
    assert left[-1] == 0
