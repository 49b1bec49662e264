"""Descriptions of the events of a student's Raft, which say what a node did but give no reason and cite no rule.

In a simulation, every message and change of state gets a sentence, so that the student can step through them. A real
cluster is too busy for that, so its replication is summarised as usual.
"""

from typing import Final

from glassraft.events import Event, Fold, ReplayedNode
from glassraft.events.types import STUDENT_REASON
from glassraft.explain.node_id_formatting import format_node_set
from glassraft.explain.observations import format_message_arguments
from glassraft.narration.node_and_job_wording import format_entry_range
from glassraft.narration.node_records import NodeRecord, Verbatim
from glassraft.narration.single_event_descriptions import EventDescriber

EVENTS_OUTSIDE_RAFT: Final = frozenset(("start", "stop", "links", "remark", "trouble", "damage"))
"""The events that Glassraft causes even if a student's code makes the Raft decisions."""


def is_student_event(event: Event, node: ReplayedNode | None) -> bool:
    """Return whether an event comes from a node that runs a student's Raft. `node` is its state before the event."""
    return (node is not None and node.runs_student_code) or event.get("why") == STUDENT_REASON


class StudentEventDescriber:
    """Turns the events of a student's Raft into phrases. Pass them in order, before they update the node's state."""

    def __init__(self, general_describer: EventDescriber) -> None:
        self._general_describer = general_describer
        self._last_messages: dict[tuple[object, ...], object] = {}
        """The last message of each kind on each link, so that repeated heartbeats are omitted."""
        self._is_in_omitted_call = False
        """Whether the last message received was omitted, and has changed nothing that was described."""

    def describe(self, event: Event, node: ReplayedNode, fold: Fold) -> NodeRecord | None:
        """Return the description of an event, whose rule is always "", or None if it is not worth reporting."""
        name = event["event"]
        if name == "stop" and event.get("reason") == "crashed":
            return Verbatim(node.id, "crashes, and keeps only what it has persisted")
        if name in EVENTS_OUTSIDE_RAFT or (name == "lost" and not node.is_simulated):
            return self._general_describer.describe(event, node)
        if name in ("send", "receive", "lost"):
            text = self._describe_message(event, node, fold)
        elif name == "lab_call":
            text = "" if self._is_in_omitted_call else f"calls {event['method']}()"
        else:
            text = _describe_change(event, node) or (_describe_detail(event, node) if node.is_simulated else "")
        if text or name == "receive":
            self._is_in_omitted_call = not text
        return Verbatim(node.id, text) if text else None

    def _describe_message(self, event: Event, node: ReplayedNode, fold: Fold) -> str:
        name, kind, peer = event["event"], event["kind"], event.get("to", event.get("from"))
        term = event["msg_term"] if "msg_term" in event else event["term"]
        arguments = format_message_arguments(term, event)
        is_played_by_test = node.is_simulated and peer not in fold.nodes
        if name == "receive":
            text = f"receives {kind} from n{peer}: {arguments}"
        elif name == "lost":
            text = "" if peer == node.id else f"sent {kind} to n{peer}, which was lost"
        elif is_played_by_test or kind == "RequestVote" or event.get("success") is False:
            text = f"sends {kind} to n{peer}: {arguments}"
        else:
            return ""
        key = name, node.id, peer, kind
        is_repeat = self._last_messages.get(key) == (text, event.get("match"))
        self._last_messages[key] = text, event.get("match")
        if name == "receive" and kind == "AppendEntriesReply":
            self._last_messages.pop(("lost", node.id, peer, "AppendEntries"), None)
        is_routine = kind.startswith("AppendEntries") and not event.get("count") and not is_played_by_test
        return "" if is_repeat and is_routine else text


def _describe_change(event: Event, node: ReplayedNode) -> str:
    match event["event"]:
        case "term":
            return f"changes currentTerm from {event['was']} to {event['term']}"
        case "role" if event["role"] == "leader":
            votes = f" (votes in this term: {format_node_set(node.votes_granted)})" if node.votes_granted else ""
            return f"becomes leader of term {event['term']}{votes}"
        case "role":
            return f"becomes a {event['role']} in term {event['term']}"
        case "vote" if event["granted"]:
            return f"votes for {'itself' if event['candidate'] == node.id else 'n' + str(event['candidate'])}"
        case "vote":
            return f"denies n{event['candidate']} its vote"
        case "truncate":
            return f"deletes {format_entry_range(event['from'], event['last'])}"
        case "compact":
            return f"compacts its log up to index {event['first'] - 1}"
        case "install":
            return f"installs a snapshot up to index {event['index']}"
        case "lab_verdict":
            return f"fails {event['check']} here" if event["check"] else "fails here"
    return ""


def _describe_detail(event: Event, node: ReplayedNode) -> str:
    match event["event"]:
        case "append" if entries := event["entries"]:
            terms = list(dict.fromkeys(str(term) for _, term, *_ in entries))
            of_terms = f"term{'s' if len(terms) > 1 else ''} {', '.join(terms)}"
            return f"appends {format_entry_range(entries[0][0], entries[-1][0])} of {of_terms}"
        case "commit":
            return f"changes commitIndex from {event['was']} to {event['index']}"
        case "apply":
            return f"applies {format_entry_range(event['first'], event['last'])}"
        case "progress":
            return f"sets nextIndex to {event['next']} and matchIndex to {event['match']} for n{event['peer']}"
        case "state" if changes := _list_changes(event, node):
            return f"now has {changes}"
    return ""


def _list_changes(state: Event, node: ReplayedNode) -> str:
    """List what a `state` event changes, as it does after a restart or when a test prepares the node."""
    vote, last = state["voted_for"], (state["last_log_index"], state["last_log_term"])
    texts = {
        f"the role {state['role']}": state["role"] != node.role,
        f"currentTerm {state['term']}": state["term"] != node.term,
        f"votedFor {f'n{vote}' if vote else 'none'}": vote != node.voted_for,
        f"a log that ends at index {last[0]} (term {last[1]})": last != (node.last_index, node.last_term),
        f"commitIndex {state['commit_index']}": state["commit_index"] != node.commit_index,
    }
    return ", ".join(text for text, has_changed in texts.items() if has_changed)
