"""Descriptions of the events of a student's Raft, which say what a node did but give no reason and cite no rule.

In a simulation, every message and change of state gets a sentence, so that the student can step through them. A real
cluster is too busy for that, so its replication is summarised as usual.
"""

from typing import Final

from glassraft.events import EventsMissed, Fold, ReplayedNode, records
from glassraft.events.messages import AppendEntriesReply, Message
from glassraft.events.records import STUDENT_REASON, EventRecord
from glassraft.explain.node_id_formatting import format_node_set
from glassraft.explain.observations import format_message_arguments
from glassraft.narration.node_and_job_wording import format_entry_range
from glassraft.narration.node_records import NodeRecord, Verbatim
from glassraft.narration.single_event_descriptions import EventDescriber

EVENTS_OUTSIDE_RAFT: Final = (
    records.Start,
    records.Stop,
    records.Links,
    records.Remark,
    records.Trouble,
    records.Damage,
)
"""The events that Glassraft causes even if a student's code makes the Raft decisions."""


def is_student_event(event: EventRecord, node: ReplayedNode) -> bool:
    """Return whether an event comes from a node that runs a student's Raft. `node` is its state before the event."""
    return node.runs_student_code or event.why == STUDENT_REASON


class StudentEventDescriber:
    """Turns the events of a student's Raft into phrases. Pass them in order, before they update the node's state."""

    def __init__(self, general_describer: EventDescriber) -> None:
        self._general_describer = general_describer
        self._last_messages: dict[tuple[object, ...], object] = {}
        """The last message of each kind on each link, so that repeated heartbeats are omitted."""
        self._is_in_omitted_call = False
        """Whether the last message received was omitted, and has changed nothing that was described."""

    def describe(self, event: EventRecord, node: ReplayedNode, fold: Fold) -> NodeRecord | None:
        """Return the description of an event, whose rule is always "", or None if it is not worth reporting."""
        if isinstance(event, records.Stop) and event.reason == "crashed":
            return Verbatim(node.id, "crashes, and keeps only what it has persisted")
        is_real_loss = isinstance(event, records.Lost) and not node.is_simulated
        if isinstance(event, (*EVENTS_OUTSIDE_RAFT, EventsMissed)) or is_real_loss:
            return self._general_describer.describe(event, node)
        if isinstance(event, records.Send | records.Receive | records.Lost):
            text = self._describe_message(event, node, fold)
        elif isinstance(event, records.LabCall):
            text = "" if self._is_in_omitted_call else f"calls {event.method}()"
        else:
            text = _describe_change(event, node) or (_describe_detail(event, node) if node.is_simulated else "")
        if text or isinstance(event, records.Receive):
            self._is_in_omitted_call = not text
        return Verbatim(node.id, text) if text else None

    def _describe_message(
        self, event: records.Send | records.Receive | records.Lost, node: ReplayedNode, fold: Fold
    ) -> str:
        kind = event.kind
        peer = event.sender if isinstance(event, records.Receive) else event.to
        message = Message() if isinstance(event, records.Lost) else event.message
        is_played_by_test = node.is_simulated and peer not in fold.nodes
        if isinstance(event, records.Receive):
            text = f"receives {kind} from n{peer}: {format_message_arguments(event.message_term, message)}"
        elif isinstance(event, records.Lost):
            text = "" if peer == node.id else f"sent {kind} to n{peer}, which was lost"
        elif is_played_by_test or kind == "RequestVote" or message.is_rejection:
            text = f"sends {kind} to n{peer}: {format_message_arguments(event.message_term, message)}"
        else:
            return ""
        key = type(event), node.id, peer, kind
        match_index = message.match if isinstance(message, AppendEntriesReply) else None
        is_repeat = self._last_messages.get(key) == (text, match_index)
        self._last_messages[key] = text, match_index
        if isinstance(event, records.Receive) and kind == "AppendEntriesReply":
            self._last_messages.pop((records.Lost, node.id, peer, "AppendEntries"), None)
        is_routine = kind.startswith("AppendEntries") and not message.count and not is_played_by_test
        return "" if is_repeat and is_routine else text


def _describe_change(event: EventRecord, node: ReplayedNode) -> str:
    match event:
        case records.Term():
            return f"changes currentTerm from {event.was} to {event.term}"
        case records.Role() if event.role == "leader":
            votes = f" (votes in this term: {format_node_set(node.votes_granted)})" if node.votes_granted else ""
            return f"becomes leader of term {event.term}{votes}"
        case records.Role():
            return f"becomes a {event.role} in term {event.term}"
        case records.Vote() if event.granted:
            return f"votes for {'itself' if event.candidate == node.id else 'n' + str(event.candidate)}"
        case records.Vote():
            return f"denies n{event.candidate} its vote"
        case records.Truncate():
            return f"deletes {format_entry_range(event.first, event.last)}"
        case records.Compact():
            return f"compacts its log up to index {event.first - 1}"
        case records.Install():
            return f"installs a snapshot up to index {event.index}"
        case records.LabVerdict():
            return f"fails {event.check} here" if event.check else "fails here"
    return ""


def _describe_detail(event: EventRecord, node: ReplayedNode) -> str:
    match event:
        case records.Append() if entries := event.entries:
            terms = list(dict.fromkeys(str(entry.term) for entry in entries))
            of_terms = f"term{'s' if len(terms) > 1 else ''} {', '.join(terms)}"
            return f"appends {format_entry_range(entries[0].log_index, entries[-1].log_index)} of {of_terms}"
        case records.Commit():
            return f"changes commitIndex from {event.was} to {event.index}"
        case records.Apply():
            return f"applies {format_entry_range(event.first, event.last)}"
        case records.Progress():
            return f"sets nextIndex to {event.next} and matchIndex to {event.match} for n{event.peer}"
        case records.State() if changes := _list_changes(event, node):
            return f"now has {changes}"
    return ""


def _list_changes(state: records.State, node: ReplayedNode) -> str:
    """List what a `state` event changes, as it does after a restart or when a test prepares the node."""
    vote, last = state.voted_for, (state.last_log_index, state.last_log_term)
    texts = {
        f"the role {state.role}": state.role != node.role,
        f"currentTerm {state.term}": state.term != node.term,
        f"votedFor {f'n{vote}' if vote else 'none'}": vote != node.voted_for,
        f"a log that ends at index {last[0]} (term {last[1]})": last != (node.last_index, node.last_term),
        f"commitIndex {state.commit_index}": state.commit_index != node.commit_index,
    }
    return ", ".join(text for text, has_changed in texts.items() if has_changed)
