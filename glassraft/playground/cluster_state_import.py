"""Conversion of a real cluster's state, as reconstructed from its events, into the setup of a scenario.

The playground continues from that state independently of the real cluster. The generated commands are implemented
in simulation/scenario/commands/initial_state.py.
"""

import re
from collections.abc import Iterable, Iterator
from dataclasses import replace

from glassraft.events import MessageRecord, ReplayedNode, messages
from glassraft.events.field_types import LogPosition
from glassraft.explain import ClusterState
from glassraft.playground.history_tree import HOLD_ALL_MESSAGES_COMMAND

LOG_ENTRIES_NEEDED_TO_RECREATE_JOBS = 2
"""Entries that all nodes must have committed before jobs are imported: one submits the jobs, and one claims them."""


def cluster_state_to_script(cluster_state: ClusterState, jobs: Iterable[tuple[str, str]] = ()) -> list[str]:
    """Return the scenario commands that recreate a cluster state.

    `jobs` holds the task name and state of each job in the queue, if known. Pre-vote and snapshot messages in
    flight are omitted, because the nodes send them again.
    """
    cluster_state = drop_unimportable_messages(cluster_state)
    ids = _list_node_ids(cluster_state)
    names = "" if ids[-1] == len(ids) else f" names={','.join(map(_node_name, ids))}"
    paused = [f"pause n{id}" for id in ids if id in cluster_state.paused]
    waiting = [id for id in ids if cluster_state.node(id).is_waiting_for_removal]
    cut = [f"cut n{src} -> n{dst}" for src in ids for dst in ids if cluster_state.is_cut(src, dst)]
    return [
        f"cluster {len(ids)}{names}",
        *(_script_line_for_node_state(cluster_state, cluster_state.node(id)) for id in ids),
        *(_script_line_for_initial_jobs(jobs) if _has_room_for_jobs(cluster_state) else ()),
        HOLD_ALL_MESSAGES_COMMAND,
        "begin",
        *(line for flight in cluster_state.under_way for line in _script_line_for_message(cluster_state, flight)),
        *(line for id in waiting for line in (f"damage n{id} raft bit_flip vote", f"restart n{id}")),
        *paused,
        *cut,
    ]


def _list_node_ids(cluster_state: ClusterState) -> list[int]:
    """Return the IDs of the nodes in order, including members that have reported no events."""
    ids = set(cluster_state.nodes)
    for node in cluster_state.nodes.values():
        ids.update(node.members, node.learners, node.next_index)
    return sorted(ids) or [1]


def drop_unimportable_messages(cluster_state: ClusterState) -> ClusterState:
    """Return the cluster state with only those messages in flight that a scenario can recreate."""
    return replace(
        cluster_state,
        held=[flight.id for flight in cluster_state.under_way if any(_script_line_for_message(cluster_state, flight))],
    )


def with_basic_raft_settings(cluster_state: ClusterState) -> ClusterState:
    """Return the cluster state with the nodes' settings cleared, as a playground runs basic Raft without pre-vote."""
    return replace(cluster_state, nodes={id: replace(node, settings={}) for id, node in cluster_state.nodes.items()})


def _has_room_for_jobs(cluster_state: ClusterState) -> bool:
    """Return whether all nodes have committed enough entries to hold the jobs, apart from configuration entries."""
    nodes = [cluster_state.node(id) for id in _list_node_ids(cluster_state)]
    commit_index = min(node.commit_index for node in nodes)
    occupied = {index for index in map(_find_configuration_index, nodes) if 0 < index <= commit_index}
    return commit_index - len(occupied) >= LOG_ENTRIES_NEEDED_TO_RECREATE_JOBS


def _find_configuration_index(node: ReplayedNode) -> int:
    return max((index for index, (kind, _) in node.recent.items() if kind == "configuration"), default=0)


def _script_line_for_initial_jobs(jobs: Iterable[tuple[str, str]]) -> Iterator[str]:
    """Yield the scenario command (`holds`) that puts the ready and running jobs into the queue, if there are any."""
    by_state: dict[str, list[str]] = {"ready": [], "running": []}
    for task, state in jobs:
        if state in by_state and re.fullmatch(r"[\w.:-]+", task):
            by_state[state].append(task)
    args = [*by_state["ready"], *([f"running={','.join(by_state['running'])}"] if by_state["running"] else [])]
    if args:
        yield f"holds {' '.join(args)}"


def _is_node_alive(cluster_state: ClusterState, id: int) -> bool:
    return id in cluster_state.running or id in cluster_state.paused


def _script_line_for_node_state(cluster_state: ClusterState, node: ReplayedNode) -> str:
    """Return the scenario command (`given`) that sets a node's initial state. The order of its options matters."""
    base = node.first_log_index - 1
    base_term = node.base_term or (node.log[0][2] if node.log and base else 0)
    options = {
        "term": node.term,
        "vote": _node_name(node.voted_for),
        "leader": _node_name(node.leader_id),
        "base": f"{base}@{base_term}" if base else "",
        "log": ",".join(f"{term}*{last - first + 1}" for first, last, term in node.log),
        "commit": min(max(node.commit_index, base), node.last_index),
        "votes": ",".join(map(_node_name, node.votes_granted)),
        "refused": ",".join(map(_node_name, node.votes_refused)),
        "next": ",".join(f"n{peer}:{index}" for peer, index in sorted(node.next_index.items())),
        "match": ",".join(f"n{peer}:{index}" for peer, index in sorted(node.match_index.items())),
        "members": ",".join(map(_node_name, node.members)) or "none",
        "learners": ",".join(map(_node_name, node.learners)),
        "configured": _find_configuration_index(node),
    }
    role = node.role if _is_node_alive(cluster_state, node.id) else "down"
    return " ".join([f"given n{node.id} {role}", *(f"{key}={value}" for key, value in options.items() if value)])


def _script_line_for_message(cluster_state: ClusterState, flight: MessageRecord) -> Iterator[str]:
    """Yield the scenario command (`sent`) that recreates a message in flight, if possible and both nodes are up."""
    message, sender = flight.contents, cluster_state.node(flight.src)
    if (
        not (_is_node_alive(cluster_state, flight.src) and _is_node_alive(cluster_state, flight.dst))
        or message.pre_vote
    ):
        return
    head = f"sent n{flight.src} -> n{flight.dst} {flight.kind} term={flight.term}"
    match message:
        case messages.RequestVote():
            yield f"{head} last={_format_log_position(message.last)}"
        case messages.RequestVoteReply():
            yield f"{head} granted={_format_yes_or_no(message.granted)}"
        case messages.AppendEntries() if message.prev.log_index >= sender.first_log_index - 1:
            count = max(0, min(message.count, sender.last_index - message.prev.log_index))
            extra = f"commit={message.commit} round={message.round}"
            yield f"{head} prev={_format_log_position(message.prev)} count={count} {extra}"
        case messages.AppendEntriesReply():
            reply = f"success={_format_yes_or_no(message.success)} round={message.round} match={message.match}"
            yield f"{head} {reply} conflict={_format_log_position(message.conflict or LogPosition(0, 0))}"


def _node_name(id: int | None) -> str:
    return f"n{id}" if id else ""


def _format_log_position(position: LogPosition) -> str:
    term, index = position
    return f"{index}@{term}"


def _format_yes_or_no(value: bool) -> str:
    return "yes" if value else "no"
