"""Tests of playground goals (lesson 22), in which the player controls the network and has limited moves."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from glassraft.playground.goal import GOALS, evaluate_goal, move_cost, script_up_to_goal
from glassraft.playground.playground import Playground
from glassraft.simulation.scenario import ScenarioError, split_by_cluster

LESSON = Path(__file__).parents[2] / "lessons" / "classic" / "22_beat_it.txt"
PARTS = split_by_cluster(LESSON.read_text(encoding="utf-8"))


def told(playground: Playground) -> str:
    found = evaluate_goal(playground.current)
    assert found is not None
    return found.message


@pytest.fixture
def three() -> Iterator[Playground]:
    playground = Playground(["cluster 3", "goal leaderless 3"])
    yield playground
    playground.close()


@pytest.mark.parametrize(
    ("part", "begins", "ends"),
    [
        (0, "Break an invariant: 12 of 12 moves left", "Break an invariant: 9 of 12 moves left"),
        (1, "Let 3 terms in a row have no leader: 6 of 6 moves left", "Beaten in 6 moves: nobody led terms 1 to 3"),
        (2, "Break an invariant: 3 of 3 moves left", "Beaten in 1 move: One vote a term is broken"),
    ],
)
def test_one_begins_at_the_goal_and_the_script_knows_a_way(part: int, begins: str, ends: str) -> None:
    for script, words in ((script_up_to_goal(PARTS[part]), begins), (PARTS[part], ends)):
        playground = Playground.from_script(script)
        assert told(playground) == words
        playground.close()


def test_what_comes_by_itself_is_free_and_all_else_is_a_move(three: Playground) -> None:
    for lines, cost in (
        (["timeout n1"], 0),  # the requests to n2 and n3 are held
        (["release n1 -> n3 RequestVote 1"], 1),  # delivered out of order
        (["timeout n2"], 1),  # delays the two held messages
        (["aside n1 -> n2 RequestVote 1"], 1),
        (["release n3 -> n1 RequestVoteReply 1"], 0),  # the next message in order
        (["drop"], 5),  # a request to n2, two requests from n2, and the new leader's two AppendEntries
        (["heartbeat n1"], 0),
        (["cut n1 | n2", "cut n1 | n3"], 2),
        (["crash n3"], 1),
        (["restart n3"], 0),
        (["flow"], 0),
    ):
        three.run_holding_messages(*lines)
        assert move_cost(three.current) == cost, lines


def test_two_dead_of_three_are_enough(three: Playground) -> None:
    three.run_holding_messages("crash n2")
    three.run_holding_messages("crash n3")
    for _ in range(3):
        assert told(three) == "Let 3 terms in a row have no leader: 1 of 3 moves left"
        three.run_holding_messages("timeout n1")
        three.run_holding_messages("flow")
    assert told(three) == "Beaten in 2 moves: nobody led terms 1 to 3"
    assert evaluate_goal(three.current).winning_moves == 2


def test_who_has_spent_all_and_sees_a_leader_may_go_back(three: Playground) -> None:
    three.run_holding_messages("timeout n1")
    three.run_holding_messages("drop")
    three.run_holding_messages("crash n3")
    assert told(three).endswith("0 of 3 moves left")
    three.run_holding_messages("timeout n1")
    three.run_holding_messages("flow")
    assert told(three) == "3 moves spent, and that was not enough: go back, and try otherwise"
    three.undo()
    assert told(three).endswith("0 of 3 moves left")


def test_when_all_is_spent_and_nothing_broke_safety_stood() -> None:
    playground = Playground(["cluster 3", "goal broken 1"])
    playground.run_holding_messages("timeout n1")
    playground.run_holding_messages("timeout n2")
    assert told(playground) == "Break an invariant: 0 of 1 move left"
    playground.run_holding_messages("flow")
    assert told(playground) == "1 move spent, and all 9 invariants hold: safety stood"
    playground.close()


def test_what_took_too_many_moves_is_told_as_well() -> None:
    playground = Playground(["cluster 3 broken=votes-twice", "goal broken 1"])
    playground.run_holding_messages("crash n1")
    playground.run_holding_messages("restart n1")
    playground.run_holding_messages("timeout n1")
    playground.run_holding_messages("timeout n2")
    assert told(playground) == "1 move spent, and all 9 invariants hold: safety stood"
    playground.run_holding_messages("flow")
    assert told(playground) == "Beaten in 2 moves, 1 too many: One vote a term is broken"
    assert evaluate_goal(playground.current).winning_moves is None
    playground.close()


def test_another_playground_asks_for_nothing() -> None:
    playground = Playground.with_nodes(3)
    assert evaluate_goal(playground.current) is None
    playground.close()


def test_a_script_can_name_every_goal_and_no_other() -> None:
    for name in GOALS:
        Playground(["cluster 3", f"goal {name} 2"]).close()
    with pytest.raises(ScenarioError, match="'fame' is no goal; known are broken, leaderless"):
        Playground(["cluster 3", "goal fame 2"])
    with pytest.raises(ScenarioError, match="a whole number above 0, not '0'"):
        Playground(["cluster 3", "goal broken 0"])
