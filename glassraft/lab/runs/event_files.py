"""Writing the history of a run as event files (docs/events.md), which the window can replay.

The events are derived from the state before and after each call, and give no reasons. Unlike the adapter, this also
works for a call that broke the interface, and for a handler test, whose other nodes do not exist.
"""

import json
from collections import Counter, defaultdict
from collections.abc import Sequence
from itertools import groupby
from pathlib import Path
from typing import Any, Final

from glassraft import __version__
from glassraft.events.records import STUDENT_REASON
from glassraft.events.types import EVENT_TYPES
from glassraft.lab.interface import AppendEntries, Entry, RequestVote, RequestVoteReply
from glassraft.lab.runs.cluster import NOOP_PREFIX
from glassraft.lab.runs.history import Call, Crash, History, NodeState
from glassraft.lab.snapshot_interface import InstallSnapshot, InstallSnapshotReply, Snapshot
from glassraft.lab.student_node import common_prefix_length
from glassraft.lab.verdict import Failure

WHY: Final = STUDENT_REASON
FIRST_TIMESTAMP: Final = 1_700_000_000.0
EVENT_INTERVAL_S: Final = 0.02


def write_event_files(history: History, failure: Failure | None, filename: str, directory: Path) -> None:
    """Write one file per node. A failure becomes the last event, `lab_verdict`."""
    recording = _Recording(history)
    if failure is not None and history:
        known = {**vars(failure), "file": filename}
        fields = {name: known[name] for name in EVENT_TYPES["lab_verdict"].fields if known.get(name) is not None}
        recording.write(history[-1].node, "lab_verdict", **fields)
    directory.mkdir(parents=True, exist_ok=True)
    for id, events in recording.events.items():
        lines = (json.dumps(event, separators=(",", ":")) + "\n" for event in events)
        (directory / f"node-{id}.jsonl").write_text("".join(lines), encoding="ascii")


class _Recording:
    """The events of each node. One counter serves as every node's clock, so the events keep the order of the run."""

    def __init__(self, history: History) -> None:
        self.events: defaultdict[int, list[dict[str, Any]]] = defaultdict(list)
        self._clock = 0
        self._terms: dict[int, int] = {}
        self._leaders: dict[int, int | None] = {}
        self._votes: dict[int, dict[int, bool]] = {}
        self._applied = Counter[int]()
        self._starts = Counter[int]()
        self._rounds: dict[int, int] = {}
        """The number that pairs a reply with its request, by the request's identity."""
        self._sends: dict[tuple[int, int, int], dict[str, Any]] = {}
        """The `send` event of each message, by its identity, sender and receiver."""
        calls = [event for event in history if isinstance(event, Call)]
        self._originals = _find_original_messages(calls)
        self._received = {(self._originals.get(id(call)), call.sender, call.node) for call in calls}
        self._has_peers = len({call.node for call in calls}) > 1
        for event in history:
            if isinstance(event, Crash):
                self.write(event.node, "stop", reason="crashed")
            else:
                self._write_call(event, is_last=event is history[-1])

    def write(self, node: int, event: str, **fields: object) -> dict[str, Any]:
        self._clock += 1
        seconds = round(self._clock * EVENT_INTERVAL_S, 3)
        common = {"ts": FIRST_TIMESTAMP + seconds, "mono": seconds, "clock": self._clock, "node": node}
        written = {**common, "seq": len(self.events[node]) + 1, "event": event, "term": self._terms[node], **fields}
        self.events[node].append(written)
        return written

    def _write_call(self, call: Call, *, is_last: bool) -> None:
        node = call.node
        self._terms[node] = call.before.term
        if call.handler == "on_start":
            self._write_start(call)
        if call.message is not None:
            self._write_receive(call)
        self._write_election_changes(call)
        if call.after.snapshot_index != call.before.snapshot_index:
            self._write_new_snapshot(call)
        elif call.handler != "on_start" or not call.before.snapshot_index:
            self._write_log_changes(call)
        if call.result.persisted:
            self.write(node, "lab_call", method="persist")
        if call.result.timer_resets:
            self.write(node, "lab_call", method="reset_election_timer")
        after = call.after
        has_lost_vote = after.voted_for is None and call.before.voted_for is not None and after.term == call.before.term
        if has_lost_vote or after.commit_index < call.before.commit_index:  # No other event expresses these.
            self._write_state(call, after)
        for line in "".join(call.output).splitlines():
            self.write(node, "remark", text=f"n{node} prints: {line}")
        if call.result.reply is not None and call.sender is not None:
            self._write_send(node, call.sender, call.result.reply, call.message, is_last=is_last)
        for peer, request, _ in call.result.sent:
            self._write_send(node, peer, request, request, is_last=is_last)

    def _write_start(self, call: Call) -> None:
        node, members = call.node, sorted((call.node, *call.peers))
        self._starts[node] += 1
        self._leaders[node], self._votes[node], self._applied[node] = None, {}, call.before.snapshot_index
        names = {str(id): f"sim:{7000 + id}" for id in members}
        address = {"host": "sim", "port": 7000 + node, "cluster": "lab", "members": members, "names": names}
        self.write(node, "start", pid=self._pid(node), version=__version__, **address, reason="started")
        self._write_state(call, call.before)

    def _pid(self, node: int) -> int:
        return 1000 * node + self._starts[node]

    def _write_state(self, call: Call, state: NodeState) -> None:
        node = call.node
        if state.role != "follower":
            self._leaders[node] = node if state.role == "leader" else None
        first = state.snapshot_index + 1
        runs = [list(same_term) for _, same_term in groupby(range(first, len(state.log)), lambda i: state.log[i].term)]
        self.write(
            node,
            "state",
            why=WHY,
            role=state.role,
            voted_for=state.voted_for,
            leader_id=self._leaders[node],
            commit_index=max(state.commit_index, state.snapshot_index),
            last_applied=self._applied[node],
            last_log_index=len(state.log) - 1,
            last_log_term=state.log[-1].term,
            first_log_index=first,
            base_term=state.log[first - 1].term,
            log=[[run[0], run[-1], state.log[run[0]].term] for run in runs],
            peers={str(peer): list(pair) for peer, pair in state.progress.items()},
            members=sorted((node, *call.peers)),
            pid=self._pid(node),
        )

    def _write_election_changes(self, call: Call) -> None:
        node, before, after, message = call.node, call.before, call.after, call.message
        is_new_term = after.term != before.term
        if is_new_term:
            self._terms[node], self._leaders[node], self._votes[node] = after.term, None, {}
            self.write(node, "term", why=WHY, was=before.term)
        is_from_leader = isinstance(message, AppendEntries | InstallSnapshot) and message.term == after.term
        if is_from_leader and self._leaders[node] != call.sender:
            self._leaders[node] = call.sender
            self.write(node, "leader", why=WHY, leader_id=call.sender)
        role = before.role
        if is_new_term and after.role != "follower":
            role = self._write_role(node, "candidate", role)
        if isinstance(message, RequestVote) and call.result.reply is not None:
            self.write(node, "vote", why=WHY, candidate=call.sender, granted=call.result.reply.vote_granted)
        elif after.voted_for is not None and (is_new_term or after.voted_for != before.voted_for):
            self.write(node, "vote", why=WHY, candidate=after.voted_for, granted=True)
            self._write_votes(call, node, granted=True)
        if isinstance(message, RequestVoteReply) and role == "candidate" and message.term == after.term:
            self._write_votes(call, call.args[0], granted=message.vote_granted)
        if after.role != role:
            self._write_role(node, after.role, role)

    def _write_role(self, node: int, role: str, was: str) -> str:
        if "leader" in (role, was) and self._leaders[node] in (None, node):
            self._leaders[node] = node if role == "leader" else None
        self.write(node, "role", why=WHY, role=role, was=was, leader_id=self._leaders[node])
        return role

    def _write_votes(self, call: Call, voter: int, *, granted: bool) -> None:
        votes = self._votes[call.node]
        votes[voter] = granted or votes.get(voter, False)
        in_favour, against = (sorted(id for id in votes if votes[id] is value) for value in (True, False))
        self.write(
            call.node, "votes", why=WHY, granted=in_favour, refused=against, needed=(len(call.peers) + 1) // 2 + 1
        )

    def _write_new_snapshot(self, call: Call) -> None:
        node, after, index = call.node, call.after, call.after.snapshot_index
        fields = {"why": WHY, "base_term": after.log[index].term}
        if index > self._applied[node]:
            self.write(
                node, "install", **fields, index=index, id=str(index), size=1, keeps_log=len(after.log) > index + 1
            )
        else:
            self.write(node, "compact", **fields, first=index + 1, was=call.before.snapshot_index + 1)
        self._applied[node] = after.last_applied
        self._write_state(call, after)  # A wrong solution may have changed anything else too.

    def _write_log_changes(self, call: Call) -> None:
        node, before, after = call.node, call.before, call.after
        kept = common_prefix_length(before.log, after.log)
        if kept < len(before.log):
            self.write(node, "truncate", why=WHY, **{"from": kept, "last": len(before.log) - 1})
        if kept < len(after.log):
            self.write(node, "append", why=WHY, entries=_summarise_entries(after.log, kept))
        for peer, (next_index, match_index) in after.progress.items():
            if (next_index, match_index) != before.progress.get(peer):
                self.write(node, "progress", why=WHY, peer=peer, next=next_index, match=match_index)
        if (index := after.commit_index) > before.commit_index:
            holders = sorted([node, *(peer for peer, (_, match) in after.progress.items() if match >= index)])
            fields = {"holders": holders} if after.role == "leader" else {}
            self.write(node, "commit", why=WHY, index=index, was=before.commit_index, **fields)
        first = self._applied[node] + 1
        for item in call.result.applied:
            self._applied[node] = item.last_included_index if isinstance(item, Snapshot) else self._applied[node] + 1
        if self._applied[node] >= first:
            self.write(node, "apply", first=first, last=self._applied[node], jobs=[])

    def _write_send(self, node: int, peer: int, message: Any, request: Any, *, is_last: bool) -> None:
        key, kind = (id(message), node, peer), type(message).__name__
        message_id = f"n{node}-{self._starts[node]}-{self._clock}"
        reason = {} if message is request else {"why": WHY}
        fields = self._message_fields(message, request)
        self._sends[key] = self.write(node, "send", **reason, to=peer, id=message_id, **fields)
        if self._has_peers and key not in self._received and not is_last:
            self.write(node, "lost", why="no answer", to=peer, kind=kind, id=message_id)

    def _write_receive(self, call: Call) -> None:
        sender = call.args[0] if len(call.args) > 1 else call.message[1]
        unrecorded = {"id": f"n{sender}-0-{self._clock}", "clock": self._clock, "ts": self.events[call.node][-1]["ts"]}
        send = self._sends.get((self._originals.get(id(call), 0), sender, call.node), unrecorded)
        fields = self._message_fields(call.message, call.args[-2] if len(call.args) > 1 else call.message)
        self.write(
            call.node, "receive", **{"from": sender}, id=send["id"], sent=send["clock"], sent_ts=send["ts"], **fields
        )

    def _message_fields(self, message: Any, request: Any) -> dict[str, Any]:
        fields = {"kind": type(message).__name__, "msg_term": message.term}
        if isinstance(message, RequestVote):
            return {**fields, "last": [message.last_log_term, message.last_log_index]}
        if isinstance(message, RequestVoteReply):
            return {**fields, "granted": message.vote_granted}
        fields["round"] = self._rounds.setdefault(id(request), len(self._rounds) + 1)
        if isinstance(message, InstallSnapshot):  # It is shown as a single chunk of one byte.
            index, term, _ = message.snapshot
            chunk = {"size": 1, "offset": 0, "count": 1, "done": True}
            return {**fields, "last": [term, index], "snapshot": str(index), **chunk}
        if isinstance(message, InstallSnapshotReply):
            return {**fields, "offset": 0, "installed": message.term == request.term}
        prev, count = request.prev_log_index, len(request.entries)
        if message is request:
            position = [request.prev_log_term, prev]
            return {**fields, "prev": position, "count": count, "first": prev + 1, "commit": request.leader_commit}
        conflict = [message.conflict_term, message.conflict_index]
        return {
            **fields,
            "success": message.success,
            "match": prev + count if message.success else 0,
            "conflict": conflict,
        }


def _find_original_messages(calls: Sequence[Call]) -> dict[int, int]:
    """Return the identity of the sent message that each call received, by the call's identity.

    A handler test may deliver a copy, which is paired with the latest equal message on the same link.
    """

    def contents(message: Any) -> tuple[object, ...]:
        return type(message), *(len(value) if isinstance(value, list | tuple) else value for value in message)

    identities: set[int] = set()
    latest: dict[tuple[object, ...], int] = {}
    originals = {}
    for call in calls:
        if (message := call.message) is not None:
            copied = latest.get((call.sender, call.node, contents(message)), id(message))
            originals[id(call)] = id(message) if id(message) in identities else copied
        for peer, sent in [(call.sender, call.result.reply), *(each[:2] for each in call.result.sent)]:
            if sent is not None:
                identities.add(id(sent))
                latest[call.node, peer, contents(sent)] = id(sent)
    return originals


def _summarise_entries(log: Sequence[Entry], first: int) -> list[list[object]]:
    rows: list[list[object]] = []
    for index, (term, command) in enumerate(log[first:], first):
        name = command if isinstance(command, str) else ""
        is_noop = command is None or name.startswith(NOOP_PREFIX)
        rows.append([index, term, "noop", "Noop"] if is_noop else [index, term, "command", name[:20]])
    return rows
