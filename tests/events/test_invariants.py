"""Tests of checking Raft's invariants from events alone: correct runs pass despite faults, and broken runs fail."""

import shutil
from pathlib import Path
from typing import Any

import pytest

from glassraft.events import INVARIANTS, Fold, InvariantChecker, read_all
from glassraft.events.__main__ import main
from glassraft.simulation.run import simulate
from glassraft.simulation.scenario import Scenario, run_transcript, split_by_cluster

LESSONS = Path(__file__).parents[2] / "lessons" / "classic"


def play(name: str, part: int, folder: Path) -> None:
    """Record one part of a lesson, since a directory of event files describes a single cluster."""
    text = (LESSONS / f"{name}.txt").read_text("utf-8")
    run_transcript(split_by_cluster(text)[part - 1], Scenario(folder))


def broken_in(folder: Path) -> list[str]:
    """Return the invariants that the recorded run violated."""
    fold, invariants = Fold(), InvariantChecker()
    for event in read_all(folder):
        fold.apply(event)
        invariants.take(event, fold.nodes[event["node"]])
    return invariants.broken


@pytest.mark.thorough
@pytest.mark.parametrize("seed", range(500000000, 500000012))
def test_they_hold_whatever_fails(seed: int, tmp_path: Path) -> None:
    assert simulate(seed, record=tmp_path).failure is None
    assert broken_in(tmp_path) == []


@pytest.mark.parametrize(
    ("name", "part", "broken"),
    [
        ("13_the_bug_of_2015", 1, ["Leader Completeness", "State Machine Safety"]),
        ("06_an_old_entry_on_a_majority", 3, ["Leader Completeness", "State Machine Safety"]),
        ("12_three_become_five", 2, ["Election Safety", "Leader Completeness", "Log Matching", "State Machine Safety"]),
        ("20_two_votes_in_one_term", 1, ["Election Safety", "One vote a term"]),
    ],
)
def test_a_broken_rule_shows(name: str, part: int, broken: list[str], tmp_path: Path) -> None:
    play(name, part, tmp_path)
    assert sorted(broken_in(tmp_path)) == broken


class Told:
    """Feeds handwritten events of three nodes to an `InvariantChecker`."""

    def __init__(self) -> None:
        self.fold, self.invariants = Fold(), InvariantChecker()
        for node in (1, 2, 3):
            self.tell(node, "start", 0, pid=node, members=[1, 2, 3])
            self.tell(node, "state", 0, role="follower", commit_index=0, log=[], members=[1, 2, 3])

    def tell(self, node: int, event: str, term: int, **fields: Any) -> str:
        """Apply an event and return the invariants that it violates, separated by commas."""
        seq = self.fold.nodes[node].last_seq + 1 if node in self.fold.nodes else 1
        whole = {"node": node, "event": event, "term": term, "ts": 1.0, "seq": seq, **fields}
        self.fold.apply(whole)
        return ", ".join(each.invariant for each in self.invariants.take(whole, self.fold.nodes[node]))


def leading() -> Told:
    """Return a harness in which n1 is the leader of term 1 and has three committed entries."""
    told = Told()
    told.tell(1, "role", 1, role="leader", was="candidate", leader_id=1)
    told.tell(1, "append", 1, entries=[[index, 1, "command", "Submit"] for index in (1, 2, 3)])
    assert told.tell(1, "commit", 1, index=3, was=0) == ""
    return told


def test_a_term_that_was_told_is_never_taken_back() -> None:
    told = leading()
    told.tell(1, "send", 1, kind="AppendEntries", to=2, msg_term=1, id="a")
    assert told.tell(1, "start", 0, pid=9, members=[1, 2, 3]) == "Terms rise"
    assert told.tell(1, "state", 0, role="follower") == "", "it is told once"


def test_a_new_server_in_a_lost_one_s_place_has_told_nothing_yet() -> None:
    told = leading()
    told.tell(1, "send", 1, kind="RequestVote", to=2, msg_term=1, id="a")
    assert told.tell(1, "start", 0, pid=9, members=[]) == ""
    assert told.tell(1, "send", 1, kind="RequestVoteReply", to=2, msg_term=1, id="b", granted=True) == ""


def test_a_cluster_that_was_made_anew_owes_the_old_one_nothing() -> None:
    told = leading()
    told.tell(1, "send", 1, kind="AppendEntries", to=2, msg_term=1, id="a")
    told.fold = Fold()
    assert told.tell(1, "start", 0, pid=9, members=[1, 2, 3]) == ""
    assert told.tell(2, "role", 1, role="leader", was="candidate", leader_id=2) == ""


def test_one_event_may_break_two_invariants() -> None:
    told = leading()
    told.tell(1, "role", 2, role="leader", was="candidate", leader_id=1)
    broken = told.tell(3, "role", 2, role="leader", was="candidate", leader_id=3)
    assert broken == "Election Safety, Leader Completeness"


def test_what_is_committed_late_must_be_with_those_who_were_elected_since() -> None:
    told = leading()
    told.tell(1, "append", 1, entries=[[4, 1, "command", "Submit"]])
    told.tell(2, "append", 1, entries=[[index, 1, "command", "Submit"] for index in (1, 2, 3)])
    assert told.tell(2, "role", 2, role="leader", was="candidate", leader_id=2) == ""
    assert told.tell(1, "commit", 1, index=4, was=3) == "Leader Completeness"


def test_a_leader_removes_nothing_from_its_log() -> None:
    told = leading()
    assert told.tell(1, "truncate", 1, **{"from": 3, "last": 3}) == "Leader Append-Only"


def test_a_commit_index_is_never_taken_back() -> None:
    assert leading().tell(1, "commit", 1, index=2, was=3) == "Commit indexes rise"


def test_nothing_is_applied_before_it_is_committed() -> None:
    told = leading()
    told.tell(1, "append", 1, entries=[[4, 1, "command", "Submit"]])
    assert told.tell(1, "apply", 1, first=1, last=3, jobs=[]) == ""
    assert told.tell(1, "apply", 1, first=4, last=4, jobs=[]) == "Commit before apply"


def test_a_log_that_has_forgotten_its_beginning_accuses_nobody() -> None:
    told = leading()
    assert told.tell(2, "state", 1, role="follower", first_log_index=3, base_term=1, log=[[3, 3, 1]]) == ""
    assert told.tell(3, "state", 1, role="follower", first_log_index=3, base_term=0, log=[[3, 3, 1]]) == "Log Matching"


def test_a_folder_is_checked_from_the_command_line(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    for empty in (tmp_path, tmp_path / "missing"):
        assert main([str(empty)]) == 2
        assert "has no event files" in capsys.readouterr().err
    play("20_two_votes_in_one_term", 1, tmp_path)
    assert main([str(tmp_path)]) == 1
    first, *_, last = capsys.readouterr().out.splitlines()
    assert first.startswith("One vote a term is broken (§5.2, event ")
    assert last.startswith(f"{len(INVARIANTS) - 2} of {len(INVARIANTS)} invariants held in ")
    shutil.rmtree(tmp_path)
    simulate(500000000, record=tmp_path)
    assert main([str(tmp_path)]) == 0
