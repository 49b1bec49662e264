"""Tests of `Playground`: held messages, the branching history of steps, and saving and loading scripts."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from glassraft.events import Fold
from glassraft.playground.diff import compare_steps
from glassraft.playground.history_tree import list_branches
from glassraft.playground.playground import Playground
from glassraft.simulation.scenario import ScenarioError, regenerate_transcript, split_by_cluster
from tests.support.scripts import ROOT


@pytest.fixture
def three() -> Iterator[Playground]:
    playground = Playground.with_nodes(3)
    yield playground
    playground.close()


def waiting(playground: Playground) -> list[str]:
    return [each.selector for each in playground.current.held_messages]


def roles(playground: Playground) -> dict[int, str]:
    fold = Fold()
    for event in playground.events:
        fold.apply(event)
    return {id: node.role for id, node in fold.nodes.items()}


def test_each_message_waits_until_it_is_let_go(three: Playground) -> None:
    three.run_holding_messages("timeout n1")
    assert waiting(three) == ["n1 -> n2 RequestVote 1", "n1 -> n3 RequestVote 1"]
    three.run_holding_messages("release n1 -> n2 RequestVote 1")
    assert roles(three)[1] == "candidate"
    three.run_holding_messages("release n2 -> n1 RequestVoteReply 1")
    assert roles(three) == {1: "leader", 2: "follower", 3: "follower"}
    assert waiting(three)[0] == "n1 -> n3 RequestVote 1"


def test_what_is_done_in_the_past_begins_a_branch_and_nothing_is_lost(three: Playground) -> None:
    three.run_holding_messages("timeout n1")
    three.run_holding_messages("flow")
    first = three.current
    assert three.undo()
    three.run_holding_messages("crash n1")
    assert (three.current.process_states[1], first.process_states[1]) == ("refusing", "running")
    assert [run.steps[-1] for run in list_branches(three.root)] == [first, three.current]
    three.go_to(first)
    assert roles(three)[1] == "leader"
    three.run_holding_messages("propose n1 a")
    assert three.script_lines() == ["cluster 3 batch=1", "hold * -> *", "timeout n1", "flow", "propose n1 a"]


def test_runs_stand_in_the_order_in_which_they_began(three: Playground) -> None:
    """The branch from the root is listed last, although it forks at an earlier step than the other branch."""
    three.run_holding_messages("timeout n1")
    three.run_holding_messages("flow")
    three.undo()
    three.run_holding_messages("crash n1")
    three.go_to(three.root)
    three.run_holding_messages("timeout n2")
    assert [(run.steps[0].line, run.parent) for run in list_branches(three.root)][1:] == [
        ("crash n1", 0),
        ("timeout n2", 0),
    ]


def test_one_goes_on_by_what_was_done_last(three: Playground) -> None:
    for line in ("timeout n1", "timeout n2", "timeout n1"):
        three.go_to(three.root)
        three.run_holding_messages(line)
    three.undo()
    assert three.redo()
    assert three.current.line == "timeout n1"


def test_what_was_done_before_is_not_done_anew(three: Playground) -> None:
    three.run_holding_messages("timeout n1")
    once = three.current
    three.undo()
    three.run_holding_messages("timeout n1")
    assert three.current is once
    three.undo()
    assert three.redo()
    assert three.current is once
    assert not three.redo()


def test_one_cannot_go_back_behind_the_beginning(three: Playground) -> None:
    while three.undo():
        pass
    assert three.current is three.root


def test_the_same_lines_give_the_same_events(three: Playground) -> None:
    three.run_holding_messages("timeout n1")
    three.run_holding_messages("flow")
    other = Playground(three.script_lines())
    assert other.events == three.events
    other.close()


def test_a_line_that_cannot_be_carried_out_changes_nothing(three: Playground) -> None:
    three.run_holding_messages("timeout n1")
    before = three.current
    with pytest.raises(ScenarioError, match="there is no n9"):
        three.run_holding_messages("timeout n9")
    assert three.current is before
    three.run_holding_messages("flow")
    assert roles(three)[1] == "leader"


def test_a_saved_script_plays_to_the_same_end(three: Playground, tmp_path: Path) -> None:
    for line in ("timeout n1", "flow", "propose n1 a", "flow"):
        three.run_holding_messages(line)
    three.save(tmp_path / "mine.txt")
    text = (tmp_path / "mine.txt").read_text(encoding="utf-8")
    assert regenerate_transcript(text) == text
    again = Playground.from_script(text)
    assert again.events == three.events
    again.close()


def test_an_edited_script_skips_what_is_no_longer_possible() -> None:
    playground = Playground(["cluster 3", "timeout n1", "heartbeat n2", "propose n1 a"])
    problems = [step.error for step in playground.current.path]
    assert [bool(problem) for problem in problems] == [False, False, True, False]
    assert "n2 does not lead" in problems[2]
    assert "heartbeat n2" not in playground.script_lines()
    playground.close()


def test_from_any_step_of_a_lesson_one_can_go_on_by_hand() -> None:
    lesson = ROOT / "lessons" / "classic" / "06_an_old_entry_on_a_majority.txt"
    playground = Playground.from_script(split_by_cluster(lesson.read_text(encoding="utf-8"))[0])
    assert not [step for step in playground.current.path if step.error]
    playground.go_to(playground.current.path[3])
    playground.run_holding_messages("crash n1")
    assert playground.current.path[-2].line == "hold * -> *"
    playground.close()


def test_no_clock_is_wrong_because_a_timer_ran_out(three: Playground) -> None:
    for _ in range(40):
        three.run_holding_messages("timeout n2")
    three.run_holding_messages("flow")
    assert "leader" in {event.get("role") for event in three.events}
    assert "trouble" not in {event["event"] for event in three.events}


@pytest.mark.parametrize("size", [0, 2, 8, 100])
def test_a_playground_has_three_to_seven_nodes(size: int) -> None:
    with pytest.raises(ScenarioError, match=f"3 to 7 nodes, not {size}"):
        Playground.with_nodes(size)


@pytest.mark.parametrize("text", ["", "# nothing\n", "timeout n1\n"])
def test_a_script_begins_with_a_cluster(text: str) -> None:
    with pytest.raises(ScenarioError, match="begins with a cluster"):
        Playground.from_script(text)


def test_a_broken_first_line_is_told() -> None:
    with pytest.raises(ScenarioError, match="'cluster none'"):
        Playground(["cluster none"])


def test_two_runs_are_compared(three: Playground) -> None:
    three.run_holding_messages("timeout n1")
    three.run_holding_messages("flow")
    led = three.current
    three.undo()
    three.run_holding_messages("crash n1")
    answer = compare_steps(three.current, led)
    rows = {each.words: each.values for each in answer.conditions}
    assert rows["n1: role"] == "does not run, there leader"
    assert rows["n2: log"] == "empty, there 1"
    assert answer.conclusion == "Both went the same way for 2 steps, of 3 and 3."
    assert compare_steps(led, led).conclusion.startswith("Nothing: every node is the same")
