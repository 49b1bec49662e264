"""Tracking of when each Raft rule was last applied, for the Rules tab.

The rules are recognised in the nodes' events. Their names are those of figure_2_rules.py, and are also
stored in the learner's saved progress, so they must not change.
"""

from collections.abc import Sequence
from typing import Final, NamedTuple

from glassraft.events import EventRecord, EventsMissed, ReplayedNode, records
from glassraft.events.handlers import HandlerTable
from glassraft.events.messages import AppendEntries, AppendEntriesReply, RequestVoteReply
from glassraft.gui.model.tracker import EventContext, Tracker, before_replay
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

_RULE_FINDERS: Final = HandlerTable[Sequence[str]]()


class RuleUse(NamedTuple):
    """One application of a rule: its wall-clock time in seconds, the node, and that node's term."""

    ts: float
    node: int
    term: int


class RuleUsage(Tracker):
    def __init__(self) -> None:
        self.last_uses: dict[str, RuleUse] = {}
        """The most recent known application of each rule, by the rule's name."""

    def record_gap(self, event: EventsMissed, context: EventContext) -> None:
        """Keep everything, because each use comes from a single event."""

    @before_replay
    def _record_uses(self, event: EventRecord, context: EventContext) -> None:
        for find_rules in _RULE_FINDERS[type(event)]:
            if not is_student_event(event, context.node):
                use = RuleUse(context.at, event.node, event.term)
                for rule in find_rules(event, context.node):
                    self.last_uses[rule] = use


@_RULE_FINDERS.register
def _find_named_rule(event: records.Term | records.Truncate | records.Commit, node: ReplayedNode) -> Sequence[str]:
    return (event.why,) if event.why in _RULES_NAMED_BY_EVENT else ()


@_RULE_FINDERS.register
def _find_other_rules(
    event: records.AppliedRange | records.Progress | records.Lost, node: ReplayedNode
) -> Sequence[str]:
    match event:
        case records.AppliedRange():
            return ("applied_in_order",)
        case records.Progress() if event.why == "log_holds_previous_entry":
            return ("decrements_next_index",)
        case records.Progress() if event.match:
            return ("advances_match_index",)
        case records.Lost(kind="AppendEntries", unnoticed=False):
            return ("retried_for_ever",)
    return ()


@_RULE_FINDERS.register
def _find_rules_of_sent_message(event: records.Send, node: ReplayedNode) -> Sequence[str]:
    is_stale = event.why == "term_is_stale"
    message = event.message
    match message:
        case AppendEntries():
            return ("sends_missing_entries",) if message.count else ("sends_heartbeats",)
        case AppendEntriesReply() if is_stale:
            return "replies_to_requests", "append_term_is_stale"
        case AppendEntriesReply():
            failed_check = () if message.success else ("log_holds_previous_entry",)
            return "replies_to_requests", "leader_resets_timer", *failed_check
        case RequestVoteReply() if not message.pre_vote:
            if message.granted:
                return "replies_to_requests", *_RULES_OF_GRANTED_VOTE
            return "replies_to_requests", "vote_term_is_stale" if is_stale else event.why
    return ()


@_RULE_FINDERS.register
def _find_rules_of_append(event: records.Append, node: ReplayedNode) -> Sequence[str]:
    if node.role != "leader":
        return "appends_new_entries", "persists_before_reply"
    rules = {"noop": "opens_term_with_empty_entry", "command": "appends_client_command"}
    return [rules[entry.kind] for entry in event.entries if entry.kind in rules]


@_RULE_FINDERS.register
def _find_rules_of_role_change(event: records.Role, node: ReplayedNode) -> Sequence[str]:
    why = event.why
    match event.role:
        case "leader":
            return "is_majority", "initialises_next_index"
        case "candidate" if why == "leader_wants_it":  # A leadership transfer does not wait for a timeout.
            return ("starts_election",)
        case "candidate":
            return "starts_election", "restarts_election" if event.was == "candidate" else "election_timeout_elapsed"
    return ("heard_leader_of_its_term",) if why == "heard_leader_of_its_term" else ()
