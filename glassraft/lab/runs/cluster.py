"""A cluster of a student's nodes that takes only the steps it is given, and checks the rules after every step.

Steps may come in any order, because Raft's safety does not depend on timing. The cluster treats a node as the adapter
does: it runs the same timers, passes a no-op to each new leader, and loses replies to a node that has restarted.
"""

from collections import Counter
from dataclasses import dataclass
from typing import Any, Literal, NamedTuple

from glassraft.lab.interface import RequestVote
from glassraft.lab.loading import Submission
from glassraft.lab.runs.election_checks import ElectionChecks
from glassraft.lab.runs.history import Call, Crash, History, ObservedNode, last_position, snapshot_of
from glassraft.lab.runs.log_checks import LogChecks
from glassraft.lab.runs.snapshot_checks import check_snapshots
from glassraft.lab.runs.state_checks import check_election_state, check_replication_state
from glassraft.lab.student_node import NOTHING_SAVED
from glassraft.lab.verdict import ALL_STAGES

StepKind = Literal["timeout", "heartbeat", "command", "deliver", "crash", "restart", "snapshot"]

MessageKey = tuple[int, int, int]
"""The ID of the step that sent a message, its receiver, and its position among that step's messages to it."""

NOOP_PREFIX = "no-op "

HANDLER_BY_MESSAGE_TYPE = {
    "RequestVote": "on_request_vote",
    "RequestVoteReply": "on_request_vote_reply",
    "AppendEntries": "on_append_entries",
    "AppendEntriesReply": "on_append_entries_reply",
    "InstallSnapshot": "on_install_snapshot",
    "InstallSnapshotReply": "on_install_snapshot_reply",
}


@dataclass(slots=True)
class Message:
    """A request or a reply. `request` is `body` itself, or the request that it answers."""

    key: MessageKey
    sender: int
    receiver: int
    body: Any
    request: Any
    requester: ObservedNode
    """The process that sent `request`."""
    last_position: tuple[int, int]
    """The term and index of the sender's last entry."""

    @property
    def is_reply(self) -> bool:
        return self.body is not self.request

    @property
    def route(self) -> tuple[int, int, str]:
        """The sender, the receiver and the type."""
        return self.sender, self.receiver, type(self.body).__name__


class Step(NamedTuple):
    """Something that happens to a node. The ID stays the same when other steps are omitted."""

    id: int
    kind: StepKind
    node: int
    message: Message | None = None


class Cluster:
    """The nodes n1 to n`size`, with what `stage` requires of them. `start` starts them.

    A lenient cluster checks no rules, so a run continues after a mistake and shows whether it makes progress.
    """

    def __init__(
        self, submission: Submission, stage: str, size: int, *, is_lenient: bool = False, record_lines: bool = False
    ) -> None:
        self.submission = submission
        self.stage = stage
        self.is_lenient = is_lenient
        self.ids = tuple(range(1, size + 1))
        self.has_logs, self.has_restarts, self.has_safety = (
            ALL_STAGES.index(stage) >= ALL_STAGES.index(name) for name in ("replication", "persistence", "safety")
        )
        self.nodes: dict[int, ObservedNode] = {}
        """The latest process of each node, even if it has crashed."""
        self.crashed: set[int] = set()
        self.steps: list[Step] = []
        self.history: History = []
        majority = size // 2 + 1
        self.elections = ElectionChecks(majority, restricts_elections=self.has_safety)
        self.logs = LogChecks(self.nodes, majority, restricts_commits=self.has_safety)
        self._record_lines = record_lines
        self._command_count = 0
        self._sent: list[Message] = []

    def start(self) -> None:
        """Start every node for the first time."""
        for id in self.ids:
            self._start_node(id)

    def is_leader(self, id: int) -> bool:
        return id not in self.crashed and self.nodes[id].state.role == "leader"

    def is_possible(self, step: Step) -> bool:
        """Return whether the step can happen now."""
        if step.kind == "restart" or step.node in self.crashed:
            return step.kind == "restart" and step.node in self.crashed
        if step.kind == "snapshot":
            return self.nodes[step.node].state.last_applied > self.nodes[step.node].state.snapshot_index
        if (message := step.message) is None:
            return step.kind == "crash" or self.is_leader(step.node) != (step.kind == "timeout")
        if message.is_reply:
            return message.requester is self.nodes[step.node]
        # Until the safety stage, the network enforces the election restriction by losing the request (§5.4.1).
        is_restricted = isinstance(message.body, RequestVote) and not self.has_safety
        return not is_restricted or message.last_position >= last_position(self.nodes[step.node].state.log)

    def perform(self, step: Step) -> list[Message]:
        """Perform a possible step, and return the messages that it sends. Raises `Violation` or `StudentError`."""
        self.steps.append(step)
        self._sent = []
        if step.message is not None:
            self._deliver(step.message)
        elif step.kind == "timeout":
            self._call(step.node, "on_election_timeout")
        elif step.kind == "heartbeat":
            self._call(step.node, "on_heartbeat_timeout")
        elif step.kind == "command":
            self._command_count += 1
            self._call(step.node, "on_command", f"c{self._command_count}")
        elif step.kind == "snapshot":
            self._take_snapshot(step)
        elif step.kind == "crash":
            self.crashed.add(step.node)
            self.history.append(Crash(step.node))
        else:
            self.crashed.remove(step.node)
            self._start_node(step.node)
        if len(self._sent) > 1:
            counts = Counter[int]()
            for message in self._sent:
                message.key = step.id, message.receiver, counts[message.receiver]
                counts[message.receiver] += 1
        return self._sent

    def _start_node(self, id: int) -> None:
        node = self.nodes[id] = ObservedNode(
            self.history,
            self.submission,
            id,
            [peer for peer in self.ids if peer != id],
            self.nodes[id].saved_state if id in self.nodes else NOTHING_SAVED,
            persist_automatically=not self.has_restarts,
            record_lines=self._record_lines,
        )
        self._check(node.last_call)

    def _take_snapshot(self, step: Step) -> None:
        state = self.nodes[step.node].state
        # Writing a real snapshot takes time, so about every other one ends before the last applied entry.
        index = max(state.snapshot_index + 1, state.last_applied - step.id % 2)
        self._call(step.node, "on_snapshot", snapshot_of(state.log[1 : index + 1]))

    def _deliver(self, message: Message) -> None:
        id, handler = message.receiver, HANDLER_BY_MESSAGE_TYPE[type(message.body).__name__]
        if message.is_reply:
            self._call(id, handler, message.sender, message.request, message.body)
            return
        reply = self._call(id, handler, message.body).result.reply
        if handler == "on_append_entries" and reply.success and (reply.conflict_index or reply.conflict_term):
            reply = self.nodes[id].last_call.result.reply = reply._replace(conflict_index=0, conflict_term=0)
        self._send(id, message.sender, reply, message.request, message.requester)

    def _call(self, id: int, handler: str, *args: object) -> Call:
        node = self.nodes[id]
        node.lines.clear()  # Only a line of the last call is blamed.
        node.call(handler, *args)
        call = node.last_call
        self._check(call)
        for peer, request, _ in call.result.sent:
            self._send(id, peer, request, request, node)
        if self.has_logs and call.after.role == "leader" and call.before.role != "leader":
            self._call(id, "on_command", f"{NOOP_PREFIX}{call.after.term}")
        return call

    def _send(self, sender: int, receiver: int, body: object, request: object, requester: ObservedNode) -> None:
        key, position = (self.steps[-1].id, receiver, 0), last_position(self.nodes[sender].state.log)
        self._sent.append(Message(key, sender, receiver, body, request, requester, position))

    def _check(self, call: Call) -> None:
        if self.is_lenient:
            self.logs.record_applied(call)
            return
        self.elections.check(call)
        check_election_state(call)
        if self.has_logs:
            check_snapshots(call)
            self.logs.check(call)
            check_replication_state(call)
