"""The history of a run: every call of a handler, with the node's state before and after it."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from glassraft.lab.interface import Entry
from glassraft.lab.loading import Submission
from glassraft.lab.student_node import NOTHING_SAVED, CallResult, SavedState, StudentNode

Log = tuple[Entry, ...]

MAX_PRINTS_PER_CALL = 20


class NodeState(NamedTuple):
    """A copy of the attributes of Figure 2. `progress` has a leader's next_index and match_index by peer ID."""

    term: int
    voted_for: int | None
    role: str
    log: Log
    commit_index: int
    progress: dict[int, tuple[int, int]]


@dataclass(slots=True)
class Call:
    """A call of a handler. If it raised an error, `result` is empty and `after` is `before`."""

    node: int
    peers: tuple[int, ...]
    handler: str
    args: tuple[Any, ...]
    before: NodeState
    after: NodeState
    result: CallResult = field(default_factory=CallResult)
    output: list[str] = field(default_factory=list)

    @property
    def message(self) -> Any:
        """The request or reply that the handler received, or None."""
        return self.args[-1] if self.args and self.handler != "on_command" else None

    @property
    def sender(self) -> int | None:
        """The node that sent `message`."""
        if self.message is None:
            return None
        sender: int = self.args[0] if len(self.args) > 1 else self.message[1]
        return sender


class Crash(NamedTuple):
    """The end of a node's process."""

    node: int


History = list[Call | Crash]


class ObservedNode(StudentNode):
    """A `StudentNode` that appends its calls to `history`, together with what they print."""

    def __init__(
        self,
        history: History,
        submission: Submission,
        id: int,
        peers: Sequence[int],
        saved_state: SavedState = NOTHING_SAVED,
        **options: Any,
    ) -> None:
        self._history = history
        self._on_step = submission.on_step
        self._output: list[str] = []
        term, voted_for, log, _ = saved_state
        self.state = NodeState(term, voted_for, "follower", tuple(log), 0, {})
        """The state after the last call."""
        super().__init__(submission, id, peers, saved_state, **{**options, "on_print": self._keep_output})

    def call(self, handler_name: str, *args: object) -> CallResult:
        self._on_step()
        self._output = []
        self.last_call = call = Call(self.id, self.peers, handler_name, args, self.state, self.state)
        call.output = self._output
        self._history.append(call)
        call.result = super().call(handler_name, *args)
        log = self.state.log if call.result.log_changed_from is None else tuple(self.log)
        self.state = call.after = self._copy_state(log)
        return call.result

    def _copy_state(self, log: Log) -> NodeState:
        raft = self.raft
        progress = {}
        if raft.role == "leader":
            progress = {peer: (raft.next_index.get(peer, 0), raft.match_index.get(peer, 0)) for peer in self.peers}
        role = getattr(raft.role, "value", raft.role)  # It may be a member of a string enumeration.
        return NodeState(raft.current_term, raft.voted_for, role, log, raft.commit_index, progress)

    def _keep_output(self, text: str) -> None:
        if len(self._output) < MAX_PRINTS_PER_CALL:
            self._output.append(text[:1000])


class PreparedNode(ObservedNode):
    """An `ObservedNode` for a handler test, which may set the student's attributes between calls."""

    def call(self, handler_name: str, *args: object) -> CallResult:
        self.state = self._copy_state(tuple(self.raft.log))
        return super().call(handler_name, *args)


def last_position(log: Sequence[Entry]) -> tuple[int, int]:
    """Return the term and the index of the last entry. The log with the greater pair is more up to date (§5.4.1)."""
    return log[-1].term, len(log) - 1


def has_entry(log: Sequence[Entry], index: int, term: int) -> bool:
    """Return whether the log has an entry with this index and term."""
    return index < len(log) and log[index].term == term
