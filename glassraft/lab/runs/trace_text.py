"""Describing a failed run in a few lines, which end with the state and log of each node."""

import textwrap
from collections.abc import Sequence
from itertools import groupby
from typing import Final

from glassraft.lab.interface import AppendEntriesReply, Entry, RequestVote, RequestVoteReply
from glassraft.lab.runs.cluster import NOOP_PREFIX, Cluster
from glassraft.lab.runs.history import Call, Crash
from glassraft.lab.runs.rules import name_nodes
from glassraft.lab.snapshot_interface import InstallSnapshot, InstallSnapshotReply, Request
from glassraft.lab.student_node import common_prefix_length
from glassraft.util.plurals import format_count

MAX_COLUMNS: Final = 96
MAX_LINES: Final = 25
MAX_LINES_IN_FULL: Final = 10
"""The number of steps above which an ordinary election is summarised, and heartbeat timeouts are omitted."""
MAX_RECENT_LINES: Final = 6
MAX_TERMS_SHOWN: Final = 6

LEGEND: Final = "<-> is a request and its reply; 3/2 is index 3, term 2"

Group = list[Call | Crash]
"""Consecutive events that one line describes."""


def format_shrunk_run(cluster: Cluster) -> list[str]:
    """Describe every step of a run, as far as a screen allows."""
    events = cluster.history[len(cluster.ids) :] or cluster.history[-1:]
    groups = _group_events(events, summarise_elections=False)
    if len(groups) > MAX_LINES_IN_FULL:
        *earlier, last = _group_events(events, summarise_elections=True)
        groups = [*(group for group in earlier if not _is_plain_heartbeat(group[0])), last]
    steps = [_wrap(f"{number:2}. ", _describe_group(group)) for number, group in enumerate(groups, 1)]
    table = _format_nodes(cluster, sorted({event.node for event in events}))
    omitted = 0
    while sum(map(len, steps[omitted:])) + len(table) + 1 + bool(omitted) > MAX_LINES and omitted < len(steps) - 1:
        omitted += 1
    note = [f"    (The replay also shows the first {omitted} steps.)"] if omitted else []
    return [f"The shortest run found ({LEGEND}):", *note, *(line for step in steps[omitted:] for line in step), *table]


def format_end_of_run(cluster: Cluster, ids: Sequence[int]) -> list[str]:
    """Describe what some nodes did last, and omit repetitions.

    This explains a run that made no progress or exceeded a budget.
    """
    calls = [
        call
        for call in cluster.history[len(cluster.ids) :][-400:]
        if isinstance(call, Call) and call.node in ids and call.sender in (None, *ids)
    ]
    texts = [_describe_group(group) for group in _group_events(calls, summarise_elections=False)]
    distinct = list(dict.fromkeys(reversed(texts)))[:MAX_RECENT_LINES][::-1]
    heading = f"The last distinct steps ({LEGEND}):"
    steps = [line for text in distinct for line in _wrap("  - ", text)]
    return [*([heading, *steps] if steps else []), *_format_nodes(cluster, ids)]


def format_entries(entries: Sequence[Entry], first: int) -> str:
    """Return entries as index/term, with one range per term: "1/1 2-5/3"."""
    parts = []
    for term, same_term in groupby(entry.term for entry in entries):
        last = first + len(list(same_term)) - 1
        parts.append(f"{first}/{term}" if first == last else f"{first}-{last}/{term}")
        first = last + 1
    return " ".join(parts if len(parts) <= MAX_TERMS_SHOWN else ["...", *parts[-MAX_TERMS_SHOWN:]])


def _wrap(prefix: str, text: str) -> list[str]:
    return textwrap.wrap(text, MAX_COLUMNS, initial_indent=prefix, subsequent_indent=" " * 6, break_on_hyphens=False)


def _format_nodes(cluster: Cluster, ids: Sequence[int]) -> list[str]:
    log_headings = f"{'commit_index':14}log (index/term)" if cluster.has_logs else ""
    lines = ["", f"{format_count(len(cluster.ids), 'node'):9}{'role':11}{'term':6}{'voted_for':11}{log_headings}"]
    notes = []
    for id in ids:
        if id not in cluster.nodes:
            continue
        state = cluster.nodes[id].state
        role = "crashed" if id in cluster.crashed else state.role
        log = f"{state.commit_index:<14}{format_entries(state.log[1:], 1) or 'empty'}" if cluster.has_logs else ""
        if state.snapshot_index:
            log += f" (snapshot up to {state.snapshot_index})"
        lines.append(f"n{id:<8}{role:11}{state.term:<6}{state.voted_for!s:11}{log}"[:MAX_COLUMNS])
        if role == "leader" and cluster.has_logs and state.progress:
            next_index, match_index = ({peer: pair[i] for peer, pair in state.progress.items()} for i in (0, 1))
            notes = [f"n{id}: next_index {next_index}, match_index {match_index}"[:MAX_COLUMNS]]
    return [line.rstrip() for line in lines + notes]


# Grouping


def _group_events(events: Sequence[Call | Crash], *, summarise_elections: bool) -> list[Group]:
    groups: list[Group] = []
    for event in events:
        if groups and _continues(groups[-1], event, is_last=event is events[-1]):
            groups[-1].append(event)
        else:
            groups.append([event])
        if summarise_elections and event is not events[-1] and isinstance(event, Call) and _is_elected(event):
            start = len(groups) - 1
            while start and _is_vote_for(event, groups[start]):
                start -= 1
            first = groups[start][0]
            if isinstance(first, Call) and (first.handler, first.node) == ("on_election_timeout", event.node):
                groups[start:] = [[each for group in groups[start:] for each in group]]
    return groups


def _continues(group: Group, event: Call | Crash, *, is_last: bool) -> bool:
    previous = group[-1]
    if isinstance(event, Crash):
        return False
    if isinstance(previous, Crash) or event.handler == "on_start":
        return isinstance(previous, Crash) and previous.node == event.node
    if event.handler == "on_command":
        return _is_noop(event) or (
            previous.handler == "on_command" and previous.node == event.node and not _is_noop(previous) and not is_last
        )
    if event.handler == "on_election_timeout":
        return (previous.handler, previous.node) == (event.handler, event.node) and not is_last
    return not is_last and previous.result.reply is not None and previous.result.reply is event.message


def _is_noop(call: Call) -> bool:
    return call.handler == "on_command" and call.args[0].startswith(NOOP_PREFIX)


def _is_plain_heartbeat(event: Call | Crash) -> bool:
    return isinstance(event, Call) and event.handler == "on_heartbeat_timeout" and not _describe_changes(event, event)


def _is_elected(call: Call) -> bool:
    return call.after.role == "leader" and call.before.role != "leader"


def _is_vote_for(winner: Call, group: Group) -> bool:
    calls = [event for event in group if isinstance(event, Call)]
    return (
        len(calls) == len(group) == 2
        and isinstance(reply := calls[1].message, RequestVoteReply)
        and (calls[1].node, reply.term, reply.vote_granted) == (winner.node, winner.after.term, True)
    )


# Sentences


def _describe_group(group: Group) -> str:
    calls = [event for event in group if isinstance(event, Call)]
    if not calls:
        return f"n{group[0].node} crashes"
    first, node = calls[0], f"n{calls[0].node}"
    if first.handler == "on_start":
        state = first.after
        verb = "crashes and restarts" if len(group) > 1 else "starts"
        log = format_entries(state.log[1:], 1) or "empty"
        return f"{node} {verb} with term {state.term}, voted_for {state.voted_for}, log {log}"
    if first.handler == "on_election_timeout":
        count = sum(call.handler == first.handler for call in calls)
        text = f"{node} times out" + (f" {count} times" if count > 1 else "")
        if voters := sorted(call.node for call in calls if call.handler == "on_request_vote"):
            text += f" and wins term {calls[-1].after.term} with votes from {name_nodes(voters)}"
            return ", ".join([text, *_describe_log_changes(first, calls[-1])])
    elif first.handler == "on_heartbeat_timeout":
        text = f"{node} has a heartbeat timeout"
    elif first.handler == "on_snapshot":
        text = f"{node} takes a snapshot up to {first.args[0].last_included_index}"
    elif first.handler == "on_command":
        text = f"{node} receives " + (f"{len(calls)} commands" if len(calls) > 1 else "a command")
    else:
        is_exchange = len(calls) > 1 and first.result.reply is not None
        text = f"n{first.sender} {'<->' if is_exchange else '->'} {node} {_describe_message(first)}"
    for id, same_node in groupby(calls, lambda call: call.node):
        own = list(same_node)
        if changes := _describe_changes(own[0], own[-1]):
            text += (", " if first.message is None else f"; n{id} ") + ", ".join(changes)
    return text


def _describe_message(call: Call) -> str:
    message = call.message
    if isinstance(message, RequestVoteReply):
        return f"reply(term {message.term}, vote {_describe_reply(message)})"
    if isinstance(message, AppendEntriesReply):
        return f"reply(term {message.term}, {_describe_reply(message)}) to {_describe_request(call.args[1])}"
    if isinstance(message, InstallSnapshotReply):
        return f"reply(term {message.term}) to {_describe_request(call.args[1])}"
    text = type(message).__name__ + _describe_request(message)
    is_plain = call.result.reply is None or isinstance(message, InstallSnapshot)
    return text if is_plain else f"{text}: {_describe_reply(call.result.reply)}"


def _describe_request(request: Request) -> str:
    if isinstance(request, InstallSnapshot):
        index, term, _ = request.snapshot
        return f"(term {request.term}, snapshot up to {index}/{term})"
    if isinstance(request, RequestVote):
        return f"(term {request.term}, last {request.last_log_index}/{request.last_log_term})"
    entries = format_entries(request.entries, request.prev_log_index + 1)
    commit = f", commit {request.leader_commit}" if request.leader_commit else ""
    return f"(term {request.term}, prev {request.prev_log_index}/{request.prev_log_term}, [{entries}]{commit})"


def _describe_reply(reply: RequestVoteReply | AppendEntriesReply) -> str:
    if isinstance(reply, RequestVoteReply):
        return "granted" if reply.vote_granted else "refused"
    if reply.success:
        return "accepted"
    return f"rejected, conflict_index {reply.conflict_index}" if reply.conflict_index else "rejected"


def _describe_changes(first: Call, last: Call) -> list[str]:
    before, after = first.before, last.after
    changes = []
    if after.role != before.role or (after.term != before.term and after.role != "follower"):
        changes.append(f"becomes {after.role}" + (f" in term {after.term}" if after.term != before.term else ""))
    elif after.term != before.term and first.result.reply is None:
        changes.append(f"enters term {after.term}")
    return changes + _describe_log_changes(first, last)


def _describe_log_changes(first: Call, last: Call) -> list[str]:
    before, after = first.before, last.after
    kept = common_prefix_length(before.log, after.log)
    adds = "installs" if first.handler == "on_install_snapshot" else "appends"
    changes = [
        f"{verb} {format_entries(log[kept:], kept)}"
        for verb, log in (("deletes", before.log), (adds, after.log))
        if len(log) > kept
    ]
    for peer, (_, match) in after.progress.items():
        if match != before.progress.get(peer, (0, 0))[1]:
            changes.append(f"sets match_index[{peer}]={match}")
    if after.commit_index > before.commit_index:
        changes.append(f"commits {after.commit_index}")
    return changes
