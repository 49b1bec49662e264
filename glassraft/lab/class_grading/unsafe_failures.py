"""Distinguishing the failures that can lose or change a committed entry from those that only delay progress.

The lists name the second kind, so a new rule counts as a safety rule until it is added here.
"""

from typing import Final

from glassraft.lab.checks import HANDLER_RULE, SNAPSHOT_NODE_RULE
from glassraft.lab.handler_checks import CHECKS
from glassraft.lab.runs.rules import Rule
from glassraft.lab.verdict import Failure

PROGRESS_RULES: Final = (
    Rule.RESET_TIMER,
    Rule.KEEP_TIMER,
    Rule.GRANT_VOTE,
    Rule.GRANT_UP_TO_DATE,
    Rule.CANDIDATE_STEPS_DOWN,
    Rule.LEADER_ELECTED,
    Rule.LEADER_STAYS,
    Rule.NEXT_INDEX,
    Rule.MATCH_INDEX_GROWS,
    Rule.LEADER_COMMITS,
    Rule.COMMANDS_APPLIED,
    Rule.NO_FLOOD,
    Rule.MESSAGE_BUDGET,
    Rule.ENTRY_BUDGET,
    Rule.BACKTRACKING,
    Rule.DISCARDED_ENTRY,
)

PROGRESS_TESTS: Final = (
    "elections/repeat-election",
    "elections/repeated-vote-request",
    "elections/candidate-steps-down",
    "elections/refusal-is-no-vote",  # A refusal that counts as a vote also breaks the majority rule in runs.
    "elections/first-heartbeat",
    "elections/periodic-heartbeats",
    "replication/replicate-entries",
    "replication/advance-next-index",
    "replication/silent-follower",
    "replication/resend-lost-entries",
    "replication/repair-follower-log",
    "replication/late-confirmation",
    "replication/repeated-rejection",
    "safety/accept-equal-or-longer-log",
    "snapshots/request-is-a-heartbeat",
    "snapshots/send-snapshot",
    "snapshots/continue-after-snapshot",
)
"""The handler tests of such rules, besides those of the election timer."""

ELECTION_SAFETY_CHECKS: Final = (
    "elections/vote-once",
    "elections/candidate-refuses-rival",
    "elections/vote-outlasts-heartbeat",
    "elections/majority-of-four",
    "elections/vote-counted-once",
    "elections/vote-from-earlier-term",
    "elections/new-election-forgets-votes",
    "elections/votes-after-stepping-down",
    "persistence/save-candidacy",
    "persistence/save-vote",
)
"""The handler tests whose failure shows that a solution can elect two leaders in a term."""

MINORITY_SCENARIO: Final = "elections/no-majority"

_PROGRESS_RULE_TEXTS: Final = {
    HANDLER_RULE,  # An exception is a crash, which Raft tolerates.
    SNAPSHOT_NODE_RULE,
    *(rule.text for rule in PROGRESS_RULES),
    *(check.rule for check in CHECKS if check.id in PROGRESS_TESTS or check.id.endswith("-timer")),
}


def is_unsafe(failure: Failure) -> bool:
    return failure.rule not in _PROGRESS_RULE_TEXTS


def can_elect_two_leaders(failure: Failure) -> bool:
    """Return whether a failure shows a second vote in a term, or a leader without a majority."""
    if failure.check == MINORITY_SCENARIO:
        return failure.rule == Rule.MAJORITY_VOTES.text
    return failure.check in ELECTION_SAFETY_CHECKS and is_unsafe(failure)
