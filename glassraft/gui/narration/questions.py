"""What can be asked about a sentence of the list: an answer of glassraft.explain for the moment at which it happened.

Next: narrate.py, which gives each sentence its question; asking.py, which puts the answer on a card.
"""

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
"""Of the cluster as it was right after the event."""


def about(event: Event, node: NodeFold) -> Ask | None:
    """What can be asked about this event; `node` is as it was before it."""
    find = _QUESTIONS.get(event["event"])
    return find(event, node) if find else None


def of_entry(id: int, index: int, term: int = 0) -> Ask:
    """Whether an entry of this node's log is committed; without a term, the one that it has then."""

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
"""By the events that tellers.py has words for. Of the others there is nothing to ask."""
