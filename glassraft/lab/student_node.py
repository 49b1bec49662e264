"""One running instance of a student's Raft. This is the only code that calls the student's handlers.

It has no network, timer or disk. `StudentNode.call` runs one handler and returns what the handler did, which the
handler tests inspect and the adapter carries out.
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from glassraft.lab.errors import StudentError
from glassraft.lab.interface import (
    STATE_ATTRIBUTES,
    AppendEntries,
    AppendEntriesReply,
    Entry,
    Node,
    RequestVote,
    RequestVoteReply,
)
from glassraft.lab.line_recorder import LineRecorder
from glassraft.lab.loading import Submission, definition_line
from glassraft.lab.log_handlers import replacing_log_handlers
from glassraft.lab.snapshot_interface import (
    HOW_TO_COMPACT,
    NO_SNAPSHOT,
    InstallSnapshot,
    InstallSnapshotReply,
    Log,
    Request,
    Snapshot,
)
from glassraft.lab.student_module import MAX_STEPS, StudentModule
from glassraft.lab.type_checks import (
    describe,
    find_entries_problem,
    find_message_problem,
    find_number_problem,
    find_state_problem,
    find_vote_problem,
)

PLACEHOLDER = Entry(term=0, command=None)

EXTRA_STEPS_PER_ENTRY = 100
"""The steps by which a handler's limit grows for each entry in the log or the request."""

ENTRIES_COMPARED_PER_STEP = 1_000
"""`persist` compares the whole log with its copy, which counts as one step for this many entries."""

MAX_REQUESTS = 1_000
"""The requests that one call of a handler may send, in addition to one per log entry and peer."""

REPLY_TYPE_BY_HANDLER = {
    "on_request_vote": RequestVoteReply,
    "on_append_entries": AppendEntriesReply,
    "on_install_snapshot": InstallSnapshotReply,
}


class SavedState(NamedTuple):
    """The state that survives a crash. `log` has a placeholder, and then the entries that follow the snapshot."""

    current_term: int = 0
    voted_for: int | None = None
    log: Sequence[Entry] = (PLACEHOLDER,)
    snapshot: Snapshot = NO_SNAPSHOT


NOTHING_SAVED = SavedState()


def common_prefix_length(first: Sequence[object], second: Sequence[object]) -> int:
    """Return the first index at which two logs differ, or the length of the shorter one."""
    shared = min(len(first), len(second))
    return next((index for index in range(shared) if first[index] != second[index]), shared)


def with_snapshot(log: Log, snapshot: Snapshot) -> Log:
    """Return a log that has this snapshot, and the later entries of `log` if the snapshot is a prefix of it."""
    index = snapshot.last_included_index
    is_prefix = log.snapshot.last_included_index <= index < len(log) and log[index].term == snapshot.last_included_term
    return Log(snapshot, log[index + 1 :] if is_prefix else ())


class SentRequest(NamedTuple):
    """A call of `send`, and its line. The entries of an AppendEntries are a tuple, copied during that call."""

    peer: int
    request: Request
    line: int | None


@dataclass(slots=True)
class CallResult:
    """The effects of one call of a handler, apart from changed attributes."""

    reply: Any = None
    """The reply of a handler that received a request, and None for the other handlers."""
    sent: list[SentRequest] = field(default_factory=list)
    timer_resets: int = 0
    applied: list[Entry | Snapshot] = field(default_factory=list)
    """The arguments of `apply` and `restore`, in order."""
    persisted: bool = False
    """Whether the handler called `persist`. `StudentNode.saved_state` has what was saved."""
    log_changed_from: int | None = None
    """An index before which the log is unchanged, or None if all of it is. `with_snapshot` is not a change."""
    saved_log_changed_from: int | None = None
    """The same for the saved log."""


class StudentNode:
    """A node that has just started with the student's code, and whose `on_start` has run.

    Args:
        submission: The student's file.
        id: The node's ID.
        peers: The IDs of the other nodes.
        saved_state: What the node saved before it last stopped.
        persist_automatically: Whether the state is saved after every handler, even without a call of `persist`.
        record_lines: Whether `lines` also covers attributes and replies, which makes calls much slower.
        on_print: Receives what the student's code prints, instead of standard output.

    Attributes:
        raft: The student's object. A test may read and set its attributes between calls.
        start_result: What `on_start` did.
        lines: The student's line that last called each method of `Node` or sent each type of request, by name, such
            as "persist" or "AppendEntries". With `record_lines`, also the line that last changed each attribute or
            returned each type of reply, such as "voted_for" or "RequestVoteReply".

    Raises:
        StudentError: The student's constructor or `on_start` failed.
    """

    def __init__(
        self,
        submission: Submission,
        id: int,
        peers: Sequence[int],
        saved_state: SavedState = NOTHING_SAVED,
        *,
        persist_automatically: bool = False,
        record_lines: bool = False,
        on_print: Callable[[str], None] | None = None,
    ) -> None:
        self.id = id
        self.peers = tuple(peers)
        self.lines: dict[str, int] = {}
        self.saved_term, self.saved_vote = saved_state.current_term, saved_state.voted_for
        self.saved_log = Log(saved_state.snapshot, saved_state.log[1:])
        self.log = self.saved_log.copy()
        """A checked copy of the student's log, as of the last call."""
        self.first_unsaved_index = len(self.log)
        """An index before which the log and the saved log are the same."""
        self._has_snapshots = submission.has_snapshots
        self._given_snapshot = saved_state.snapshot
        """The snapshot that the current handler received, or else that of the log."""
        self._members = (id, *peers)
        self._persist_automatically = persist_automatically
        self._handler_name = "__init__"
        self._result = CallResult()
        self._module = StudentModule(submission.code, submission.source, id, on_print)
        self.raft: Node = self._module.run(self._create_raft)
        self._line_recorder = LineRecorder(self.raft, self._module.globals, self.lines) if record_lines else None
        with replacing_log_handlers(id):
            self.start_result = self.call("on_start")

    def _create_raft(self) -> Node:
        raft: Node = self._module.globals["Raft"](self.id, self.peers, self)
        if not all(hasattr(raft, name) for name in ("_environment", *STATE_ATTRIBUTES)):
            self._module.stop("Remove __init__, and initialise your own attributes in on_start(self).")
        raft.current_term, raft.voted_for, raft.log = self.saved_term, self.saved_vote, self._log_for_student()
        return raft

    def _log_for_student(self) -> Any:
        return self.log.copy() if self._has_snapshots else self.log[:]

    @property
    def saved_state(self) -> SavedState:
        """The state with which the node would restart."""
        return SavedState(self.saved_term, self.saved_vote, tuple(self.saved_log.retained), self.saved_log.snapshot)

    @property
    def request_limit(self) -> int:
        """The number of requests beyond which a node is considered to flood the network."""
        return MAX_REQUESTS + len(self.log.retained) * len(self.peers)

    def call(self, handler_name: str, *args: object) -> CallResult:
        """Call a handler, such as "on_request_vote", and return what it did.

        Raises:
            StudentError: The handler raised an exception, did not return, or produced a value of the wrong type.
        """
        self._handler_name = handler_name
        self._result = CallResult()
        self._given_snapshot = self.log.snapshot
        entry_count = len(self.log.retained)
        arguments = list(args)
        for position, argument in enumerate(args):
            if isinstance(argument, AppendEntries):  # The handler gets its own list, which it may keep or change.
                arguments[position] = argument._replace(entries=list(argument.entries))
                entry_count += len(argument.entries)
            elif isinstance(argument, Snapshot):
                self._given_snapshot = argument
            elif isinstance(argument, InstallSnapshot) and position == 0:
                self._given_snapshot = argument.snapshot
        problem = self._module.run(
            self._call_and_check, arguments, max_steps=MAX_STEPS + EXTRA_STEPS_PER_ENTRY * entry_count
        )
        if problem is not None:
            subject, message = problem
            raise self.error(message, subject)
        if self._persist_automatically:
            self._save()
        return self._result

    def replace_log(self, log: Log) -> None:
        """Set both the student's log and the saved log, without reporting a change."""
        self.log, self.saved_log = log.copy(), log.copy()
        self.raft.log = self._log_for_student()
        self.first_unsaved_index = len(log)

    def error(self, message: str, subject: str) -> StudentError:
        """Return an error that points to the line that last changed `subject`, which is a key of `lines`.

        If that line is unknown, the error points to the definition of the handler that was called last.
        """
        handler = getattr(type(self.raft), self._handler_name)
        line = self.lines.get(subject) or definition_line(handler, self._module.filename)
        return self._module.error_at(message, line)

    def callers(self, attribute: str) -> list[tuple[int, str]]:
        """Return the line and function of each call that led to the last change of an attribute.

        The list is empty unless this node records lines.
        """
        recorder = self._line_recorder
        return recorder.callers.get(attribute, []) if recorder and attribute in self.lines else []

    def _call_and_check(self, arguments: list[object]) -> tuple[str, str] | None:
        handler = getattr(self.raft, self._handler_name)
        reply = handler(*arguments) if self._line_recorder is None else self._line_recorder.run(handler, *arguments)
        return_line = self.lines.pop("return", None)
        if reply_type := REPLY_TYPE_BY_HANDLER.get(self._handler_name):
            name = reply_type.__name__
            if return_line is not None:
                self.lines[name] = return_line
            if not isinstance(reply, reply_type):
                return name, f"{self._handler_name} must return its {name}, but it returned {describe(reply)}."
            self._result.reply = reply
            if problem := find_message_problem(self._result.reply, self.id):
                return name, problem
        return self._check_state()

    def _check_state(self) -> tuple[str, str] | None:
        problem = self._copy_log()
        return ("log", problem) if problem else find_state_problem(self.raft, self._members)

    def _copy_log(self) -> str | None:
        """Bring `self.log` up to date with the student's log, or return what is wrong with that."""
        log: object = self.raft.log
        if not self._has_snapshots:
            if not isinstance(log, list):
                return f"self.log must be a list, but it is {describe(log)}."
            return self._copy_entries(log)
        if not isinstance(log, Log):
            return (
                f"self.log must be a Log, but it is {describe(log)}. Change it in place, as in `del self.log[index:]`, "
                "or assign Log(snapshot, entries)."
            )
        if log.snapshot != self.log.snapshot:
            if log.snapshot != self._given_snapshot:
                return "The snapshot of self.log can only be replaced with the one that the handler received."
            self.log = with_snapshot(self.log, self._given_snapshot)
        return self._copy_entries(log.retained)

    def _copy_entries(self, log: list[Entry]) -> str | None:
        copy = self.log.retained
        # Usually entries were only appended. Comparing lists of identical objects takes about a nanosecond each.
        first = len(copy)
        copy += log[first:]
        if copy != log:
            first = min(first, common_prefix_length(log, copy))
            copy[first:] = log[first:]
        elif first == len(log):
            return None
        offset, term, _ = self.log.snapshot
        if first == 0:
            advice = HOW_TO_COMPACT if self._has_snapshots else "Real entries start at index 1."
            return f"self.log[{offset}] must remain the placeholder {Entry(term, None)}. {advice}"
        first += offset
        self.first_unsaved_index = min(self.first_unsaved_index, first)
        self._result.log_changed_from = min(self._result.log_changed_from or first, first)
        return find_entries_problem("self.log", self.log, first)

    def _save(self) -> None:
        self.saved_term, self.saved_vote = self.raft.current_term, self.raft.voted_for
        first, snapshot = self.first_unsaved_index, self.log.snapshot
        if self.saved_log.snapshot is not snapshot:
            self.saved_log = with_snapshot(self.saved_log, snapshot)
            first = snapshot.last_included_index + common_prefix_length(self.saved_log.retained, self.log.retained)
        if first < max(len(self.log), len(self.saved_log)):
            self.saved_log[first:] = self.log[first:]
            self._result.saved_log_changed_from = min(self._result.saved_log_changed_from or first, first)
        self.first_unsaved_index = len(self.log)

    def _record_line(self, name: str) -> int | None:
        line = self._module.current_line()
        if line is not None:
            self.lines[name] = line
        return line

    # The `Environment` behind the methods of `Node`. Only the student's code calls these.

    def send(self, peer: int, request: Request) -> None:
        stop = self._module.stop
        if type(peer) is not int or peer not in self.peers:
            stop(f"The first argument of send() must be one of self.peers, {self.peers}, but it is {describe(peer)}.")
        if isinstance(request, InstallSnapshot):
            if not isinstance(self.raft.log, Log) or request.snapshot != self.raft.log.snapshot:
                stop("InstallSnapshot must carry self.log.snapshot, and needs `class Raft(SnapshotNode)`.")
        elif not isinstance(request, RequestVote | AppendEntries):
            stop(
                f"send() takes a RequestVote or an AppendEntries, but it was given {describe(request)}. "
                "To send a reply, return it from the handler."
            )
        if problem := find_message_problem(request, self.id):
            stop(problem)
        if len(self._result.sent) >= self.request_limit:
            stop("This handler sends requests without end. Send one and return: its reply arrives in a later call.")
        if isinstance(request, AppendEntries):
            request = request._replace(entries=tuple(request.entries))
        self._result.sent.append(SentRequest(peer, request, self._record_line(type(request).__name__)))

    def reset_election_timer(self) -> None:
        self._record_line("reset_election_timer")
        self._result.timer_resets += 1

    def persist(self) -> None:
        if self._handler_name == "__init__":
            self._module.stop("persist() cannot be called in __init__, because the saved state is restored after it.")
        if problem := (
            self._copy_log()
            or find_number_problem("self.current_term", self.raft.current_term)
            or find_vote_problem(self.raft.voted_for, self._members)
        ):
            self._module.stop(problem)
        self._module.add_steps(len(self.log.retained) // ENTRIES_COMPARED_PER_STEP)
        self._record_line("persist")
        self._result.persisted = True
        self._save()

    def apply(self, entry: Entry) -> None:
        if not isinstance(entry, Entry):
            self._module.stop(f"apply() takes an Entry of the log, but it was given {describe(entry)}.")
        self._record_line("apply")
        self._result.applied.append(entry)

    def restore(self, snapshot: Snapshot) -> None:
        if not isinstance(snapshot, Snapshot) or snapshot not in (self.log.snapshot, self._given_snapshot):
            self._module.stop("restore() takes self.log.snapshot, or the snapshot that the handler received.")
        self._record_line("restore")
        self._result.applied.append(snapshot)


def replay_election(student: StudentNode, voters: Iterable[int]) -> dict[int, RequestVote]:
    """Take a follower through the election of its current term, and return the requests that it sent, by peer.

    A scenario script needs this to declare a candidate or leader with `given`. Setting `role` would not be enough,
    because a solution initialises attributes of its own during an election. Everything else that the handlers send or
    append is discarded.
    """
    raft, log = student.raft, student.log.copy()
    raft.current_term -= 1
    sent = student.call("on_election_timeout").sent
    requests = {peer: request for peer, request, _ in sent if isinstance(request, RequestVote)}
    for peer in voters:
        if peer in requests and raft.role == "candidate":
            student.call("on_request_vote_reply", peer, requests[peer], RequestVoteReply(raft.current_term, True))
    student.replace_log(log)
    return requests
