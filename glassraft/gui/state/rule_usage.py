"""Tracking of when each Raft rule was last applied, for the Rules tab.

The rules are recognised in the nodes' events. Their names are those of figure_2_rules.py, and are also
stored in the learner's saved progress, so they must not change.
"""

from collections.abc import Sequence
from typing import Final, NamedTuple

from glassraft.events import Event, Fold
from glassraft.narration.student_event_descriptions import is_student_event

_RULES_OF_GRANTED_VOTE: Final = (
    "may_grant_vote",
    "candidate_log_is_up_to_date",
    "vote_resets_timer",
    "persists_before_reply",
)
_RULES_NAMED_BY_EVENT: Final = frozenset(
    ("term_is_newer", "entry_conflicts", "follower_commit_index", "commit_index_by_majority")
)
"""The rules that a term, truncate or commit event names in its `why` field."""


class RuleUse(NamedTuple):
    """One application of a rule: its wall-clock time in seconds, the node, and that node's term."""

    ts: float
    node: int
    term: int


def record_rule_uses(last_uses: dict[str, RuleUse], event: Event, fold: Fold, ts: float) -> None:
    """Update `last_uses` with the rules that an event shows in action. `fold` is the state before the event."""
    rules = _find_rules(event, fold)
    if rules and is_student_event(event, fold.nodes.get(event["node"])):
        return
    for rule in rules:
        last_uses[rule] = RuleUse(ts, event["node"], event["term"])


def _find_rules(event: Event, fold: Fold) -> Sequence[str]:
    match event["event"]:
        case "send":
            return _find_rules_of_sent_message(event)
        case "apply":
            return ("applied_in_order",)
        case "term" | "truncate" | "commit" if event.get("why") in _RULES_NAMED_BY_EVENT:
            return (event["why"],)
        case "append":
            return _find_rules_of_append(event, fold)
        case "progress" if event.get("why") == "log_holds_previous_entry":
            return ("decrements_next_index",)
        case "progress" if event["match"]:
            return ("advances_match_index",)
        case "role":
            return _find_rules_of_role_change(event)
        case "lost" if event["kind"] == "AppendEntries":
            return ("retried_for_ever",)
    return ()


def _find_rules_of_sent_message(event: Event) -> Sequence[str]:
    is_stale = event.get("why") == "term_is_stale"
    match event["kind"]:
        case "AppendEntries":
            return ("sends_missing_entries",) if event["count"] else ("sends_heartbeats",)
        case "AppendEntriesReply" if is_stale:
            return "replies_to_requests", "append_term_is_stale"
        case "AppendEntriesReply":
            failed_check = () if event["success"] else ("log_holds_previous_entry",)
            return "replies_to_requests", "leader_resets_timer", *failed_check
        case "RequestVoteReply" if not event.get("pre_vote"):
            if event["granted"]:
                return "replies_to_requests", *_RULES_OF_GRANTED_VOTE
            return "replies_to_requests", "vote_term_is_stale" if is_stale else event.get("why", "")
    return ()


def _find_rules_of_append(event: Event, fold: Fold) -> Sequence[str]:
    node = fold.nodes.get(event["node"])
    if node is None or node.role != "leader":
        return "appends_new_entries", "persists_before_reply"
    rules = {"noop": "opens_term_with_empty_entry", "command": "appends_client_command"}
    return [rules[kind] for _, _, kind, _ in event["entries"] if kind in rules]


def _find_rules_of_role_change(event: Event) -> Sequence[str]:
    why = event.get("why")
    match event["role"]:
        case "leader":
            return "is_majority", "initialises_next_index"
        case "candidate" if why == "leader_wants_it":  # A leadership transfer does not wait for a timeout.
            return ("starts_election",)
        case "candidate":
            return "starts_election", "restarts_election" if event["was"] == "candidate" else "election_timeout_elapsed"
    return ("heard_leader_of_its_term",) if why == "heard_leader_of_its_term" else ()
