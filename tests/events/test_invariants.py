"""Tests of checking Raft's invariants from events alone: correct runs pass despite faults, and broken runs fail."""

import shutil
from pathlib import Path
from typing import Any

import pytest

from glassraft.events import INVARIANTS, Fold, InvariantChecker, read_all
from glassraft.events.__main__ import main
from glassraft.simulation.scenario import Scenario, run_transcript, split_by_cluster
from glassraft.simulation.single_run import simulate

LESSONS = Path(__file__).parents[2] / "lessons" / "classic"


def record_lesson(name: str, part: int, directory: Path) -> None:
    """Record one part of a lesson, since a directory of event files describes a single cluster."""
    text = (LESSONS / f"{name}.txt").read_text("utf-8")
    run_transcript(split_by_cluster(text)[part - 1], Scenario(directory))


def violated_invariants(directory: Path) -> list[str]:
    """Return the invariants that the recorded run violated."""
    fold, invariants = Fold(), InvariantChecker()
    for event in read_all(directory):
        fold.apply(event)
        invariants.take(event, fold.nodes[event["node"]])
    return invariants.broken


@pytest.mark.thorough
@pytest.mark.sampled(6, others="lengthy")
@pytest.mark.parametrize("seed", range(500000000, 500000012))
def test_invariants_hold_in_simulations_with_faults(seed: int, tmp_path: Path) -> None:
    assert simulate(seed, record=tmp_path).failure is None
    assert violated_invariants(tmp_path) == []


@pytest.mark.parametrize(
    ("name", "part", "broken"),
    [
        ("13_the_bug_of_2015", 1, ["Leader Completeness", "State Machine Safety"]),
        ("06_an_old_entry_on_a_majority", 3, ["Leader Completeness", "State Machine Safety"]),
        ("12_three_become_five", 2, ["Election Safety", "Leader Completeness", "Log Matching", "State Machine Safety"]),
        ("20_two_votes_in_one_term", 1, ["Election Safety", "One vote per term"]),
    ],
)
def test_broken_rule_violates_expected_invariants(name: str, part: int, broken: list[str], tmp_path: Path) -> None:
    record_lesson(name, part, tmp_path)
    assert sorted(violated_invariants(tmp_path)) == broken


class CheckerHarness:
    """Feeds handwritten events of three nodes to an `InvariantChecker`."""

    def __init__(self) -> None:
        self.fold, self.invariants = Fold(), InvariantChecker()
        for node in (1, 2, 3):
            self.feed(node, "start", 0, pid=node, members=[1, 2, 3])
            self.feed(node, "state", 0, role="follower", commit_index=0, log=[], members=[1, 2, 3])

    def feed(self, node: int, event: str, term: int, **fields: Any) -> str:
        """Apply an event and return the invariants that it violates, separated by commas."""
        seq = self.fold.nodes[node].last_seq + 1 if node in self.fold.nodes else 1
        full_event = {"node": node, "event": event, "term": term, "ts": 1.0, "seq": seq, **fields}
        self.fold.apply(full_event)
        return ", ".join(each.invariant for each in self.invariants.take(full_event, self.fold.nodes[node]))


def harness_with_leader() -> CheckerHarness:
    """Return a harness in which n1 is the leader of term 1 and has three committed entries."""
    harness = CheckerHarness()
    harness.feed(1, "role", 1, role="leader", was="candidate", leader_id=1)
    harness.feed(1, "append", 1, entries=[[index, 1, "command", "Submit"] for index in (1, 2, 3)])
    assert harness.feed(1, "commit", 1, index=3, was=0) == ""
    return harness


def test_restart_below_previously_sent_term_is_reported_once() -> None:
    harness = harness_with_leader()
    harness.feed(1, "send", 1, kind="AppendEntries", to=2, msg_term=1, id="a")
    assert harness.feed(1, "start", 0, pid=9, members=[1, 2, 3]) == "Terms rise"
    assert harness.feed(1, "state", 0, role="follower") == "", "it is told once"


def test_replacement_server_does_not_inherit_term_or_vote() -> None:
    harness = harness_with_leader()
    harness.feed(1, "send", 1, kind="RequestVote", to=2, msg_term=1, id="a")
    assert harness.feed(1, "start", 0, pid=9, members=[]) == ""
    assert harness.feed(1, "send", 1, kind="RequestVoteReply", to=2, msg_term=1, id="b", granted=True) == ""


def test_recreated_cluster_is_not_checked_against_old_one() -> None:
    harness = harness_with_leader()
    harness.feed(1, "send", 1, kind="AppendEntries", to=2, msg_term=1, id="a")
    harness.fold = Fold()
    assert harness.feed(1, "start", 0, pid=9, members=[1, 2, 3]) == ""
    assert harness.feed(2, "role", 1, role="leader", was="candidate", leader_id=2) == ""


def test_one_event_can_violate_two_invariants() -> None:
    harness = harness_with_leader()
    harness.feed(1, "role", 2, role="leader", was="candidate", leader_id=1)
    broken = harness.feed(3, "role", 2, role="leader", was="candidate", leader_id=3)
    assert broken == "Election Safety, Leader Completeness"


def test_late_commit_missing_from_newer_leader_violates_leader_completeness() -> None:
    harness = harness_with_leader()
    harness.feed(1, "append", 1, entries=[[4, 1, "command", "Submit"]])
    harness.feed(2, "append", 1, entries=[[index, 1, "command", "Submit"] for index in (1, 2, 3)])
    assert harness.feed(2, "role", 2, role="leader", was="candidate", leader_id=2) == ""
    assert harness.feed(1, "commit", 1, index=4, was=3) == "Leader Completeness"


def test_truncation_by_leader_violates_leader_append_only() -> None:
    harness = harness_with_leader()
    assert harness.feed(1, "truncate", 1, **{"from": 3, "last": 3}) == "Leader Append-Only"


def test_decreasing_commit_index_is_violation() -> None:
    assert harness_with_leader().feed(1, "commit", 1, index=2, was=3) == "Commit indexes rise"


def test_apply_before_commit_is_violation() -> None:
    harness = harness_with_leader()
    harness.feed(1, "append", 1, entries=[[4, 1, "command", "Submit"]])
    assert harness.feed(1, "apply", 1, first=1, last=3, jobs=[]) == ""
    assert harness.feed(1, "apply", 1, first=4, last=4, jobs=[]) == "Commit before apply"


def test_compacted_log_violates_log_matching_only_if_base_term_differs() -> None:
    harness = harness_with_leader()
    assert harness.feed(2, "state", 1, role="follower", first_log_index=3, base_term=1, log=[[3, 3, 1]]) == ""
    assert (
        harness.feed(3, "state", 1, role="follower", first_log_index=3, base_term=0, log=[[3, 3, 1]]) == "Log Matching"
    )


@pytest.mark.thorough
def test_command_line_check_reports_violations_and_exit_status(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    for empty in (tmp_path, tmp_path / "missing"):
        assert main([str(empty)]) == 2
        assert "has no events" in capsys.readouterr().err
    record_lesson("20_two_votes_in_one_term", 1, tmp_path)
    assert main([str(tmp_path)]) == 1
    first, *_, last = capsys.readouterr().out.splitlines()
    assert first.startswith("One vote per term is violated (§5.2, event ")
    assert last.startswith(f"{len(INVARIANTS) - 2} of {len(INVARIANTS)} invariants held in ")
    shutil.rmtree(tmp_path)
    simulate(500000000, record=tmp_path)
    assert main([str(tmp_path)]) == 0
