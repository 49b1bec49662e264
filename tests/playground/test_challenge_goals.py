"""Tests of playground goals (lesson 22), in which the player controls the network and has limited moves."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from glassraft.playground.challenge_goals import (
    GOAL_CLASSES_BY_NAME,
    count_injected_faults,
    evaluate_challenge,
    script_up_to_goal_command,
)
from glassraft.playground.playground import Playground
from glassraft.simulation.scenario import ScenarioError, split_by_cluster

LESSON = Path(__file__).parents[2] / "lessons" / "classic" / "22_beat_it.txt"
PARTS = split_by_cluster(LESSON.read_text(encoding="utf-8"))


def goal_message(playground: Playground) -> str:
    found = evaluate_challenge(playground.current)
    assert found is not None
    return found.message


@pytest.fixture
def leaderless_game() -> Iterator[Playground]:
    playground = Playground(["cluster 3", "goal leaderless 3"])
    yield playground
    playground.close()


@pytest.mark.parametrize(
    ("part", "begins", "ends"),
    [
        (0, "Violate an invariant: 12 of 12 moves left", "Violate an invariant: 9 of 12 moves left"),
        (
            1,
            "Cause 3 terms in a row without a leader: 6 of 6 moves left",
            "Solved in 6 moves: terms 1 to 3 had no leader",
        ),
        (
            2,
            "Violate an invariant (broken rule: votes-twice): 3 of 3 moves left",
            "Solved in 1 move: One vote per term is violated",
        ),
    ],
)
def test_each_part_starts_with_all_moves_and_script_reaches_expected_result(part: int, begins: str, ends: str) -> None:
    for script, message in ((script_up_to_goal_command(PARTS[part]), begins), (PARTS[part], ends)):
        playground = Playground.from_script(script)
        assert goal_message(playground) == message
        playground.close()


def test_only_faults_and_reordering_cost_moves(leaderless_game: Playground) -> None:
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
        leaderless_game.run_without_delivering_messages(*lines)
        assert count_injected_faults(leaderless_game.current) == cost, lines


def test_crashing_two_of_three_nodes_wins_leaderless_goal(leaderless_game: Playground) -> None:
    leaderless_game.run_without_delivering_messages("crash n2")
    leaderless_game.run_without_delivering_messages("crash n3")
    for _ in range(3):
        assert goal_message(leaderless_game) == "Cause 3 terms in a row without a leader: 1 of 3 moves left"
        leaderless_game.run_without_delivering_messages("timeout n1")
        leaderless_game.run_without_delivering_messages("flow")
    assert goal_message(leaderless_game) == "Solved in 2 moves: terms 1 to 3 had no leader"
    assert evaluate_challenge(leaderless_game.current).winning_moves == 2


def test_lost_game_can_be_undone(leaderless_game: Playground) -> None:
    leaderless_game.run_without_delivering_messages("timeout n1")
    leaderless_game.run_without_delivering_messages("drop")
    leaderless_game.run_without_delivering_messages("crash n3")
    assert goal_message(leaderless_game).endswith("0 of 3 moves left")
    leaderless_game.run_without_delivering_messages("timeout n1")
    leaderless_game.run_without_delivering_messages("flow")
    assert goal_message(leaderless_game) == "3 moves used, and the goal was not reached: undo and try again"
    leaderless_game.undo()
    assert goal_message(leaderless_game).endswith("0 of 3 moves left")


def test_safety_is_reported_if_moves_run_out_without_violation() -> None:
    playground = Playground(["cluster 3", "goal broken 1"])
    playground.run_without_delivering_messages("timeout n1")
    playground.run_without_delivering_messages("timeout n2")
    assert goal_message(playground) == "Violate an invariant: 0 of 1 move left"
    playground.run_without_delivering_messages("flow")
    assert goal_message(playground) == "1 move used, and all 9 invariants still hold"
    playground.close()


def test_goal_reached_over_move_limit_is_reported_but_not_won() -> None:
    playground = Playground(["cluster 3 broken=votes-twice", "goal broken 1"])
    playground.run_without_delivering_messages("crash n1")
    playground.run_without_delivering_messages("restart n1")
    playground.run_without_delivering_messages("timeout n1")
    playground.run_without_delivering_messages("timeout n2")
    assert goal_message(playground) == "1 move used, and all 9 invariants still hold"
    playground.run_without_delivering_messages("flow")
    assert goal_message(playground) == "Solved in 2 moves, 1 too many: One vote per term is violated"
    assert evaluate_challenge(playground.current).winning_moves is None
    playground.close()


def test_playground_without_goal_evaluates_to_none() -> None:
    playground = Playground.with_node_count(3)
    assert evaluate_challenge(playground.current) is None
    playground.close()


def test_goal_command_validates_name_and_move_count() -> None:
    for name in GOAL_CLASSES_BY_NAME:
        Playground(["cluster 3", f"goal {name} 2"]).close()
    with pytest.raises(ScenarioError, match="unknown goal 'fame'; choose from broken, leaderless"):
        Playground(["cluster 3", "goal fame 2"])
    with pytest.raises(ScenarioError, match="a positive integer, not '0'"):
        Playground(["cluster 3", "goal broken 0"])


@pytest.mark.parametrize(
    "lines",
    [
        "# The goal is to lose a job.\ngoal broken 3",
        "propose n1 a\ncrash n2\n\ngoal broken 3",
        "  goal\tbroken 3  # Three are enough.",
    ],
)
def test_everything_before_the_goal_is_setup_and_costs_no_moves(lines: str) -> None:
    playground = Playground.from_script(script_up_to_goal_command(f"cluster 3 leader=n1\n{lines}\ncrash n3\n"))
    assert goal_message(playground) == "Violate an invariant: 3 of 3 moves left"
    assert not playground.undo()
    playground.close()


def test_goal_of_a_later_cluster_does_not_extend_the_setup() -> None:
    assert Playground.split_into_steps(["cluster 3", "timeout n1", "cluster 5", "goal broken 3"])[0] == "cluster 3"
