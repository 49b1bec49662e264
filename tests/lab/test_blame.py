"""Tests of the line that is blamed for a stalled follower, and of the naming of unsupported extensions."""

import pytest

from tests.lab.grading import failure_of, report_for
from tests.lab.mistakes import BACK_UP, MISTAKES, method
from tests.lab.variants import load_variant

HINT = "self.first_index_of_term(prev)"
ELECTION = 'self.role = "candidate"\n        self.current_term += 1\n        self.voted_for = self.id'

in_both_kinds_of_check = pytest.mark.parametrize(
    "check_id", ["replication/repair-follower-log", "replication/deposed-leader"]
)


def first_failure(*edits):
    return report_for(load_variant(*edits), seeds=()).failures[0]


@pytest.mark.thorough
@in_both_kinds_of_check
@pytest.mark.parametrize("hint", ["prev + 1", "prev + 50"])
def test_follower_is_blamed_for_a_hint_after_the_rejected_index(check_id, hint):
    failure = failure_of(check_id, (HINT, hint))
    assert failure.line_text.endswith(f"conflict_index={hint})")
    assert "shows both" in failure.explanation


@pytest.mark.sampled(2)
@in_both_kinds_of_check
def test_both_sides_are_shown_if_the_leader_ignores_a_plausible_hint(check_id):
    failure = failure_of(check_id, (BACK_UP, "old_next_index"))
    assert failure.line_text.startswith("def on_append_entries_reply(")
    assert "cannot tell which side is wrong" in failure.explanation
    assert "conflict_index=self.first_index_of" in failure.trace[-3]


@pytest.mark.sampled(2)
@in_both_kinds_of_check
def test_only_the_leader_is_blamed_if_there_is_no_hint(check_id):
    failure = failure_of(check_id, (BACK_UP, "old_next_index"), (HINT, "0"))
    assert failure.line_text.startswith("def on_append_entries_reply(")
    assert "shows both" not in failure.explanation


def test_wrong_reply_in_a_test_of_the_leader_is_reported_at_its_line():
    failure = failure_of("replication/repair-follower-log", ("self.log[prev].term != request.prev_log_term", "False"))
    assert failure.line_text == "return AppendEntriesReply(self.current_term, success=True)"


@pytest.mark.thorough
def test_stall_is_traced_to_the_earlier_line_that_lowered_next_index():
    [mistake] = [each for each in MISTAKES if each.check == "replication/long-log-late-rejection"]
    [failure] = report_for(mistake.load(), checks=[mistake.check]).failures
    assert failure.line_text == "self.next_index[peer] = reply.conflict_index"


@pytest.mark.parametrize(
    ("name", "edit"),
    [
        ("PreVote", (ELECTION, "pass")),
        ("PreVote", (ELECTION, 'self.role = "pre-candidate"')),
        ("PreVote", method("on_election_timeout", "class PreVote: pass", "self.send(2, PreVote())")),
        (
            "leader stickiness",
            method("on_request_vote", 'if self.role == "leader": return RequestVoteReply(self.current_term, False)'),
        ),
    ],
)
def test_unsupported_extension_is_named(name, edit):
    assert name in first_failure(edit).explanation.partition(". ")[2]


def test_forgotten_increment_is_not_taken_for_an_extension():
    assert "extension" not in first_failure(("self.current_term += 1", "pass  # without PreVote")).explanation
