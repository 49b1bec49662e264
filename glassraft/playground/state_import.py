"""A moment of a real cluster as the beginning of a script: what its events tell of terms, votes, logs and messages.

The playground goes on from there by the rules alone, and the real cluster by itself. Next:
simulation/scenario/commands/initial_state.py, which reads these lines.
"""

import re
from collections.abc import Iterable, Iterator
from dataclasses import replace

from glassraft.events import Flight, NodeFold
from glassraft.explain import ClusterState
from glassraft.playground.history_tree import HOLD_ALL

JOBS_NEED = 2
"""So many entries every node must have committed: the queue's jobs came of some."""


def lines_of(moment: ClusterState, jobs: Iterable[tuple[str, str]] = ()) -> list[str]:
    """The script's beginning. `jobs`: task and state of those that the queue has, where that is known.

    Pre-votes and snapshots that are under way are left out: they are sent anew.
    """
    moment = that_go_along(moment)
    ids = range(1, max(moment.nodes, default=1) + 1)
    paused = [f"pause n{id}" for id in ids if id in moment.paused]
    cut = [f"cut n{src} -> n{dst}" for src in ids for dst in ids if moment.is_cut(src, dst)]
    return [
        f"cluster {ids[-1]}",
        *(_given(moment, moment.node(id)) for id in ids),
        *(_holds(jobs) if all(moment.node(id).commit_index >= JOBS_NEED for id in ids) else ()),
        HOLD_ALL,
        "begin",
        *(line for flight in moment.under_way for line in _sent(moment, flight)),
        *paused,
        *cut,
    ]


def that_go_along(moment: ClusterState) -> ClusterState:
    """The same moment, in which only those messages are under way that a script can begin with."""
    return replace(moment, held=[flight.id for flight in moment.under_way if any(_sent(moment, flight))])


def as_printed(moment: ClusterState) -> ClusterState:
    """The same moment, going on as a playground does: by the paper as printed, without pre-votes."""
    return replace(moment, nodes={id: replace(node, settings={}) for id, node in moment.nodes.items()})


def _holds(jobs: Iterable[tuple[str, str]]) -> Iterator[str]:
    """Those that are still to be done."""
    by_state: dict[str, list[str]] = {"ready": [], "running": []}
    for task, state in jobs:
        if state in by_state and re.fullmatch(r"[\w.:-]+", task):
            by_state[state].append(task)
    words = [
        *by_state["ready"],
        *([f"running={','.join(by_state['running'])}"] if by_state["running"] else []),
    ]
    if words:
        yield f"holds {' '.join(words)}"


def _runs(moment: ClusterState, id: int) -> bool:
    return id in moment.running or id in moment.paused


def _given(moment: ClusterState, node: NodeFold) -> str:
    """One node, in the order in which the word wants it."""
    base = node.first_log_index - 1
    base_term = node.base_term or (node.log[0][2] if node.log and base else 0)
    options = {
        "term": node.term,
        "vote": _name(node.voted_for),
        "leader": _name(node.leader_id),
        "base": f"{base}@{base_term}" if base else "",
        "log": ",".join(f"{term}*{last - first + 1}" for first, last, term in node.log),
        "commit": min(max(node.commit_index, base), node.last_index),
        "votes": ",".join(map(_name, node.votes_granted)),
        "refused": ",".join(map(_name, node.votes_refused)),
        "next": ",".join(f"n{peer}:{index}" for peer, index in sorted(node.next_index.items())),
        "match": ",".join(f"n{peer}:{index}" for peer, index in sorted(node.match_index.items())),
        "members": ",".join(map(_name, node.members)) or "none",
        "learners": ",".join(map(_name, node.learners)),
        "configured": max(
            (index for index, (kind, _) in node.recent.items() if kind == "configuration"), default=0
        ),
    }
    role = node.role if _runs(moment, node.id) else "down"
    return " ".join(
        [f"given n{node.id} {role}", *(f"{key}={value}" for key, value in options.items() if value)]
    )


def _sent(moment: ClusterState, flight: Flight) -> Iterator[str]:
    """A message that is under way between two that run."""
    fields, sender = flight.fields, moment.node(flight.src)
    if not (_runs(moment, flight.src) and _runs(moment, flight.dst)) or fields.get("pre_vote"):
        return
    head = f"sent n{flight.src} -> n{flight.dst} {flight.kind} term={flight.term}"
    match flight.kind:
        case "RequestVote":
            yield f"{head} last={_position(fields['last'])}"
        case "RequestVoteReply":
            yield f"{head} granted={_yes(fields['granted'])}"
        case "AppendEntries" if fields["prev"][1] >= sender.first_log_index - 1:
            there = max(0, min(fields["count"], sender.last_index - fields["prev"][1]))
            more = f"commit={fields['commit']} round={fields['round']}"
            yield f"{head} prev={_position(fields['prev'])} count={there} {more}"
        case "AppendEntriesReply":
            said = f"success={_yes(fields['success'])} round={fields['round']} match={fields.get('match', 0)}"
            yield f"{head} {said} conflict={_position(fields.get('conflict', [0, 0]))}"


def _name(id: int | None) -> str:
    return f"n{id}" if id else ""


def _position(position: list[int]) -> str:
    term, index = position
    return f"{index}@{term}"


def _yes(said: bool) -> str:
    return "yes" if said else "no"
