"""Tests of the handler tests and of what their failures show. test_grader.py runs them on every style of solution."""

import re
from pathlib import Path

import pytest

from glassraft.lab.checks import SCENARIOS, find_check, run_check
from glassraft.lab.grader import record
from glassraft.lab.handler_checks import CHECKS
from glassraft.lab.loading import load_source
from glassraft.lab.report_text import WIDTH
from glassraft.lab.verdict import ALL_STAGES
from tests.lab.grading import failure_of
from tests.lab.solution_styles import BASE
from tests.lab.variants import REFERENCE, SNAPSHOT_REFERENCE, load_variant


def test_ids_are_unique_and_stages_are_in_order() -> None:
    ids = [check.id for check in CHECKS] + list(SCENARIOS)
    assert len(set(ids)) == len(ids)
    stages = [check.stage for check in CHECKS]
    assert stages == sorted(stages, key=ALL_STAGES.index)


@pytest.mark.thorough
def test_reference_passes_the_direct_tests() -> None:
    submission = load_source(SNAPSHOT_REFERENCE)
    assert [failure for check in CHECKS if (failure := check.run(submission))] == []


def test_failure_shows_state_input_expectation_and_line() -> None:
    failure = failure_of("replication/commit-stops-at-last-new-entry", ("commit, last_new_index)", "commit, 3)"))
    assert failure.explanation.startswith("The request covers the log up to index 1.")
    assert failure.explanation.endswith("Expected commit_index to be 1, but it is 3.")
    assert failure.line_text == "self.commit_index = max(self.commit_index, min(request.leader_commit, 3))"
    assert failure.trace == (
        "The cluster has 3 nodes.",
        "Entries are shown as (term,command). A log is shown from index 1, without the placeholder.",
        "n1 followed n3 in term 1.",
        'n1 has role="follower", current_term=1, voted_for=None, log=[(1,a) (1,b) (1,c)], commit_index=0,',
        "        last_applied=0",
        "n1 receives AppendEntries(term=2, leader_id=3, prev_log_index=1, prev_log_term=1, entries=[],",
        "        leader_commit=3)",
        "    sets current_term=2, commit_index=3, last_applied=3",
        "    resets its election timer, calls persist(), applies [(1,a) (1,b) (1,c)]",
        "    returns AppendEntriesReply(term=2, success=True)",
    )


def test_omission_is_reported_at_the_handler() -> None:
    failure = failure_of("elections/candidate-resets-timer", ("self.reset_election_timer()  # If", "# If"))
    assert failure.line_text.startswith("def on_election_timeout(")


def test_change_in_a_helper_is_reported_with_its_caller() -> None:
    failure = failure_of("elections/vote-from-earlier-term", (" or request.term != self.current_term", ""))
    assert failure.line_text == 'self.role = "leader"'
    caller = re.search(r"was reached from line (\d+) in on_request_vote_reply\.$", failure.explanation)
    assert caller is not None
    assert REFERENCE.splitlines()[int(caller[1]) - 1].strip() == "self.count_votes()"


def test_change_after_the_last_persist_is_shown() -> None:
    failure = failure_of("persistence/save-vote", ("self.persist()  # Otherwise", "# Otherwise"))
    assert "    does not call persist() after changing voted_for" in failure.trace


def test_failed_preparation_names_the_rule_that_it_relies_on() -> None:
    failure = failure_of("safety/earlier-term-not-counted", ("self.votes.add(peer)", "pass"))
    assert (failure.section, "majority" in failure.rule) == ("§5.2", True)


def test_exception_is_shown_with_the_input_that_caused_it() -> None:
    failure = failure_of("replication/missing-previous-entry", ("if prev > self.last_log_index:", "if False:"))
    assert failure.explanation.startswith("IndexError")
    assert "n1 receives AppendEntries(term=1, leader_id=3, prev_log_index=2," in "\n".join(failure.trace)


@pytest.mark.thorough
@pytest.mark.sampled(6, others="lengthy")
@pytest.mark.parametrize("handler", [name for name in vars(load_variant().raft_class) if name.startswith("on_")])
def test_every_failure_fits_a_screen_if_a_handler_is_not_written(handler: str) -> None:
    submission = load_source(f"{BASE}    {handler} = Node.{handler}\n")
    failures = [failure for check in CHECKS if (failure := run_check(submission, find_check(check.id))[0])]
    assert failures
    for failure in failures:
        assert len(failure.trace) <= 30, failure.check
        assert all(len(line) <= WIDTH for line in failure.trace), failure.check


@pytest.mark.parametrize(
    "check_id", ["elections/majority-of-one", "replication/repair-follower-log", "persistence/apply-after-restart"]
)
def test_direct_test_is_recorded(check_id: str, tmp_path: Path) -> None:
    assert record(load_variant(), check_id, tmp_path) is None
    assert list(tmp_path.iterdir())
