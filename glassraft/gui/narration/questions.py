"""Selection of the `glassraft.explain` query that is answered when a sentence in the event list is clicked."""

from collections.abc import Callable, Mapping

from glassraft.events import Event, NodeFold
from glassraft.explain import (
    Answer,
    ClusterState,
    why_not_committed,
    why_not_leading,
    why_not_reached,
    why_refused,
    why_standing,
    why_voted,
)
from glassraft.gui.narration.event_text import on_majority

Ask = Callable[[ClusterState], Answer]
"""A function that explains an event, given the cluster's state immediately after that event."""


def about(event: Event, node: NodeFold) -> Ask | None:
    """Return a function that explains the event, or None. `node` is the node's state before the event."""
    find = _QUESTIONS.get(event["event"])
    return find(event, node) if find else None


def of_entry(id: int, index: int, term: int = 0) -> Ask:
    """Return a function that explains whether a node's entry is committed. `term` defaults to that in its log."""

    def ask(moment: ClusterState) -> Answer:
        there = term or moment.node(id).term_at(index)
        if not there:
            return Answer(f"Is entry {index} committed?", (), "Yes: only such entries leave a log (§7).")
        return why_not_committed(moment, index, there, None if term else id)

    return ask


def _election(event: Event, node: NodeFold) -> Ask:
    id, rule = node.id, event.get("why", "")
    if event.get("role") == "candidate":
        return lambda moment: why_standing(moment, id, rule)
    return lambda moment: why_not_leading(moment, id)


def _vote(event: Event, node: NodeFold) -> Ask:
    id, candidate, rule = node.id, event["candidate"], event.get("why", "")
    granted, pre_vote = event["granted"], event["event"] == "pre_vote"
    return lambda moment: why_voted(moment, id, candidate, rule, granted=granted, pre_vote=pre_vote)


def _send(event: Event, node: NodeFold) -> Ask:
    message = event["id"]
    return (
        _election(event, node)
        if event["kind"] == "RequestVote"
        else lambda moment: why_refused(moment, message)
    )


def _lost(event: Event, node: NodeFold) -> Ask:
    id, to = node.id, event["to"]
    return lambda moment: why_not_reached(moment, id, to)


def _append(event: Event, node: NodeFold) -> Ask:
    index, term, *_ = next(row for row in event["entries"] if row[2] == "noop")
    return of_entry(node.id, index, term)


def _truncate(event: Event, node: NodeFold) -> Ask:
    return of_entry(node.id, event["from"], node.term_at(event["from"]))


def _progress(event: Event, node: NodeFold) -> Ask:
    index = on_majority(event, node)
    return of_entry(node.id, index, node.term_at(index))


def _answer(event: Event, node: NodeFold) -> Ask:
    return of_entry(node.id, node.last_index, node.last_term)


_QUESTIONS: Mapping[str, Callable[[Event, NodeFold], Ask]] = {
    "role": _election,
    "leader": _election,
    "vote": _vote,
    "pre_vote": _vote,
    "send": _send,
    "lost": _lost,
    "append": _append,
    "truncate": _truncate,
    "progress": _progress,
    "answer": _answer,
}
"""The function that creates an explainer for each type of event. Other types have no explanation."""
