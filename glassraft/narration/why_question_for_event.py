"""Choice of the "why" question to answer when the user clicks an event in the window's list of events."""

__lazy_modules__ = ["glassraft.explain"]

from collections.abc import Callable

from glassraft.events import EventRecord, ReplayedNode, records
from glassraft.explain import (
    Answer,
    ClusterState,
    why_campaigning,
    why_not_committed,
    why_not_leader,
    why_rejected,
    why_unreachable,
    why_voted,
)
from glassraft.explain.observations import observe_node
from glassraft.narration.single_event_descriptions import majority_match_index

EventExplainer = Callable[[ClusterState], Answer]
"""A function that explains an event, given the cluster's state immediately after that event."""


def make_event_explainer(event: EventRecord, node: ReplayedNode) -> EventExplainer | None:
    """Return a function that explains the event, or None. `node` is the node's state before the event."""
    id = node.id
    match event:
        case records.Role(role="candidate"):
            return lambda state: why_campaigning(state, id, event.why)
        case records.Role() | records.Leader() | records.Send(kind="RequestVote"):
            return lambda state: why_not_leader(state, id)
        case records.Vote() | records.PreVote():
            pre_vote = isinstance(event, records.PreVote)
            return lambda state: why_voted(
                state, id, event.candidate, event.why, granted=event.granted, pre_vote=pre_vote
            )
        case records.Send():
            return lambda state: why_rejected(state, event.id)
        case records.Lost():
            return lambda state: why_unreachable(state, id, event.to)
        case records.Append() if noop := event.noop:
            return make_log_entry_commit_explainer(id, noop.log_index, noop.term)
        case records.Truncate():
            return make_log_entry_commit_explainer(id, event.first, node.term_at(event.first))
        case records.Progress():
            index = majority_match_index(event, node)
            return make_log_entry_commit_explainer(id, index, node.term_at(index))
        case records.Answer():
            return make_log_entry_commit_explainer(id, node.last_index, node.last_term)
    return None


def make_student_event_explainer(event: EventRecord, node: ReplayedNode) -> EventExplainer:
    """Return a function that reports the state of a student's node just after the event."""
    id = node.id
    return lambda state: observe_node(state, id)


def make_log_entry_commit_explainer(id: int, index: int, term: int = 0) -> EventExplainer:
    """Return a function that explains whether a log entry is committed. By default, the node's log gives `term`."""

    def explain(state: ClusterState) -> Answer:
        entry_term = term or state.node(id).term_at(index)
        if not entry_term and not state.runs_student_code:
            return Answer(
                f"Is entry {index} committed?", (), "Yes. It was compacted, and only committed entries are (§7)."
            )
        return why_not_committed(state, index, entry_term, None if term else id)

    return explain
