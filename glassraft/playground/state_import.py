"""Conversion of a real cluster's state, as reconstructed from its events, into the setup of a scenario.

The playground continues from that state independently of the real cluster. The generated commands are implemented
in simulation/scenario/commands/initial_state.py.
"""

import re
from collections.abc import Iterable, Iterator
from dataclasses import replace

from glassraft.events import Flight, NodeFold
from glassraft.explain import ClusterState
from glassraft.playground.history_tree import HOLD_ALL

JOBS_NEED = 2
"""Commit index that every node needs for jobs to be imported: one entry submits them, and one claims them."""


def lines_of(moment: ClusterState, jobs: Iterable[tuple[str, str]] = ()) -> list[str]:
    """Return the scenario commands that recreate a cluster state.

    `jobs` holds the task name and state of each job in the queue, if known. Pre-vote and snapshot messages in
    flight are omitted, because the nodes send them again.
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
    """Return the cluster state with only those messages in flight that a scenario can recreate."""
    return replace(moment, held=[flight.id for flight in moment.under_way if any(_sent(moment, flight))])


def as_printed(moment: ClusterState) -> ClusterState:
    """Return the cluster state with the nodes' settings cleared, as a playground runs basic Raft without pre-vote."""
    return replace(moment, nodes={id: replace(node, settings={}) for id, node in moment.nodes.items()})


def _holds(jobs: Iterable[tuple[str, str]]) -> Iterator[str]:
    """Yield a `holds` command for the ready and running jobs, if there are any."""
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
    """Return the `given` command for a node, with the options in the order that the command requires."""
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
    """Yield the `sent` command for a message in flight, unless an endpoint is down or it cannot be recreated."""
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
