"""Tests of `Playground`: held messages, the branching history of steps, and saving and loading scripts."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from glassraft.events import Fold, records
from glassraft.playground.cluster_state_diff import compare_cluster_at_steps
from glassraft.playground.history_tree import list_branches
from glassraft.playground.playground import Playground
from glassraft.simulation.scenario import ScenarioError, regenerate_transcript, split_by_cluster
from tests.support.scripts import ROOT


@pytest.fixture
def playground() -> Iterator[Playground]:
    playground = Playground.with_node_count(3)
    yield playground
    playground.close()


def held_selectors(playground: Playground) -> list[str]:
    return [each.as_scenario_command_args for each in playground.current.held_messages]


def roles(playground: Playground) -> dict[int, str]:
    fold = Fold()
    for event in playground.events:
        fold.apply(event)
    return {id: node.role for id, node in fold.nodes.items()}


def test_messages_are_held_until_released(playground: Playground) -> None:
    playground.run_without_delivering_messages("timeout n1")
    assert held_selectors(playground) == ["n1 -> n2 RequestVote 1", "n1 -> n3 RequestVote 1"]
    playground.run_without_delivering_messages("release n1 -> n2 RequestVote 1")
    assert roles(playground)[1] == "candidate"
    playground.run_without_delivering_messages("release n2 -> n1 RequestVoteReply 1")
    assert roles(playground) == {1: "leader", 2: "follower", 3: "follower"}
    assert held_selectors(playground)[0] == "n1 -> n3 RequestVote 1"


def test_command_after_undo_starts_branch_and_keeps_old_one(playground: Playground) -> None:
    playground.run_without_delivering_messages("timeout n1")
    playground.run_without_delivering_messages("flow")
    first = playground.current
    assert playground.undo()
    playground.run_without_delivering_messages("crash n1")
    assert (playground.current.process_states[1], first.process_states[1]) == ("refusing", "running")
    assert [branch.steps[-1] for branch in list_branches(playground.root)] == [first, playground.current]
    playground.go_to_step(first)
    assert roles(playground)[1] == "leader"
    playground.run_without_delivering_messages("propose n1 a")
    assert playground.script_lines()[1:] == ["hold * -> *", "workers w1 w2", "timeout n1", "flow", "propose n1 a"]


def test_branches_are_listed_in_creation_order(playground: Playground) -> None:
    """The branch from the root is listed last, although it forks at an earlier step than the other branch."""
    playground.run_without_delivering_messages("timeout n1")
    playground.run_without_delivering_messages("flow")
    playground.undo()
    playground.run_without_delivering_messages("crash n1")
    playground.go_to_step(playground.root)
    playground.run_without_delivering_messages("timeout n2")
    assert [(branch.steps[0].line, branch.parent) for branch in list_branches(playground.root)][1:] == [
        ("crash n1", 0),
        ("timeout n2", 0),
    ]


def test_redo_follows_most_recently_used_branch(playground: Playground) -> None:
    for line in ("timeout n1", "timeout n2", "timeout n1"):
        playground.go_to_step(playground.root)
        playground.run_without_delivering_messages(line)
    playground.undo()
    assert playground.redo()
    assert playground.current.line == "timeout n1"


def test_repeating_command_reuses_existing_step(playground: Playground) -> None:
    playground.run_without_delivering_messages("timeout n1")
    first_step = playground.current
    playground.undo()
    playground.run_without_delivering_messages("timeout n1")
    assert playground.current is first_step
    playground.undo()
    assert playground.redo()
    assert playground.current is first_step
    assert not playground.redo()


def test_undo_stops_at_root(playground: Playground) -> None:
    while playground.undo():
        pass
    assert playground.current is playground.root


def test_same_script_produces_same_events(playground: Playground) -> None:
    playground.run_without_delivering_messages("timeout n1")
    playground.run_without_delivering_messages("flow")
    other = Playground(playground.script_lines())
    assert other.events == playground.events
    other.close()


def test_failed_command_leaves_state_unchanged(playground: Playground) -> None:
    playground.run_without_delivering_messages("timeout n1")
    before = playground.current
    with pytest.raises(ScenarioError, match="there is no n9"):
        playground.run_without_delivering_messages("timeout n9")
    assert playground.current is before
    playground.run_without_delivering_messages("flow")
    assert roles(playground)[1] == "leader"


def test_saved_script_replays_to_same_events(playground: Playground, tmp_path: Path) -> None:
    for line in ("timeout n1", "flow", "propose n1 a", "flow"):
        playground.run_without_delivering_messages(line)
    playground.save(tmp_path / "mine.txt")
    text = (tmp_path / "mine.txt").read_text(encoding="utf-8")
    assert regenerate_transcript(text) == text
    reloaded = Playground.from_script(text)
    assert reloaded.events == playground.events
    reloaded.close()


def test_loading_script_skips_commands_that_fail() -> None:
    playground = Playground(["cluster 3", "timeout n1", "heartbeat n2", "propose n1 a"])
    problems = [step.error for step in playground.current.path_from_root]
    assert [bool(problem) for problem in problems] == [False, False, True, False]
    assert "n2 is not the leader" in problems[2]
    assert "heartbeat n2" not in playground.script_lines()
    playground.close()


def test_manual_play_can_continue_from_lesson_step() -> None:
    lesson = ROOT / "lessons" / "classic" / "06_an_old_entry_on_a_majority.txt"
    playground = Playground.from_script(split_by_cluster(lesson.read_text(encoding="utf-8"))[0])
    assert not [step for step in playground.current.path_from_root if step.error]
    playground.go_to_step(playground.current.path_from_root[3])
    playground.run_without_delivering_messages("crash n1")
    assert playground.current.path_from_root[-2].line == "hold * -> *"
    playground.close()


def test_repeated_timeouts_cause_no_clock_warning(playground: Playground) -> None:
    for _ in range(40):
        playground.run_without_delivering_messages("timeout n2")
    playground.run_without_delivering_messages("flow")
    assert "leader" in {event.role for event in playground.events if isinstance(event, records.Role)}
    assert "trouble" not in {event.event for event in playground.events}


@pytest.mark.parametrize("size", [0, 2, 8, 100])
def test_size_outside_three_to_seven_is_rejected(size: int) -> None:
    with pytest.raises(ScenarioError, match=f"3 to 7 nodes, not {size}"):
        Playground.with_node_count(size)


@pytest.mark.parametrize("text", ["", "# nothing\n", "timeout n1\n"])
def test_script_without_cluster_command_is_rejected(text: str) -> None:
    with pytest.raises(ScenarioError, match="has no `cluster` command"):
        Playground.from_script(text)


def test_invalid_first_line_raises_scenario_error() -> None:
    with pytest.raises(ScenarioError, match="'cluster none'"):
        Playground(["cluster none"])


def test_compare_steps_lists_differences_between_branches(playground: Playground) -> None:
    playground.run_without_delivering_messages("timeout n1")
    playground.run_without_delivering_messages("flow")
    elected = playground.current
    playground.undo()
    playground.run_without_delivering_messages("crash n1")
    answer = compare_cluster_at_steps(playground.current, elected)
    rows = {each.words: each.values for each in answer.conditions}
    assert rows["n1: role"] == "not running here, leader there"
    assert rows["n2: log"] == "empty here, 1 there"
    assert answer.conclusion == "The two histories, of 3 and 3 steps, have 2 steps in common."
    assert compare_cluster_at_steps(elected, elected).conclusion.startswith("Every node has the same state")


def test_redo_stays_on_the_branch_that_was_visited_last() -> None:
    playground = Playground(["cluster 3", "timeout n1", "heartbeat n1"])
    end_of_first_branch = playground.current
    playground.go_to_step(playground.root)
    playground.run_step("timeout n2")
    playground.go_to_step(end_of_first_branch)
    for move in (playground.undo, playground.undo, playground.redo, playground.redo):
        move()
    assert playground.current is end_of_first_branch
    playground.close()
