"""The adapter that runs a student's Raft wherever Glassraft's own `Server` runs.

`StudentServer` makes no Raft decision. It passes each input to a handler of the student's, copies the resulting state
into the attributes of `Server`, and records the differences as trace events. The Raft loop, the simulator's checks
and the window therefore work unchanged. The disk receives only what the student persisted, and the state machine only
what the student applied.

The job queue needs two things beyond Figure 2, both from §8. The adapter passes a no-op command to each new leader,
and it serves a read once a majority has replied to later heartbeats.
"""

from collections import deque
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from functools import partial
from itertools import islice, takewhile
from typing import Any

from glassraft.events.records import STUDENT_REASON
from glassraft.jobqueue.commands.commands import parse_operation_name
from glassraft.lab.errors import StudentError
from glassraft.lab.interface import AppendEntries, AppendEntriesReply, Entry, RequestVote, RequestVoteReply
from glassraft.lab.loading import Submission
from glassraft.lab.sent_requests import SentRequests
from glassraft.lab.snapshot_interface import NO_SNAPSHOT, InstallSnapshot, Snapshot
from glassraft.lab.student_node import (
    PLACEHOLDER,
    CallResult,
    SavedState,
    SentRequest,
    StudentNode,
    common_prefix_length,
    replay_election,
)
from glassraft.lab.type_checks import ROLES, describe
from glassraft.raft import inputs
from glassraft.raft import messages as wire
from glassraft.raft.core import APPLY_BATCH_ENTRIES, Role
from glassraft.raft.election import tally
from glassraft.raft.extensions import flow_control, reads
from glassraft.raft.log import Log
from glassraft.raft.ready import HardState, Ready, TraceEvent
from glassraft.raft.server import Server
from glassraft.raft.settings import Settings

WHY = STUDENT_REASON
"""The reason in every trace event and reply. The lab sees what a student's code did, but not why."""

MAX_SLEEP_S = 3600.0
"""The time until the next tick of a node whose election timer has expired and was not reset."""

NEVER = float("inf")

StartStudent = Callable[[int, Sequence[int], SavedState], StudentNode]
"""A function that starts the student's code, given a node's ID, its peers and the state that was read from disk."""


def without_extensions(settings: Settings) -> Settings:
    """Turn off the extensions that Figure 2 lacks. Otherwise, the simulator's checks would expect them."""
    return replace(settings, pre_vote=False, check_quorum=False, lease_reads=False, rest_every_s=0, pipeline_batches=1)


def snapshot_at(last: wire.LogPosition) -> Snapshot:
    """Return the student's view of a snapshot. Its data stays in the node's files."""
    return NO_SNAPSHOT._replace(last_included_index=last.index, last_included_term=last.term)


def server_class(
    submission: Submission, *, persist_automatically: bool = False, on_print: Callable[[int, str], None] | None = None
) -> type["StudentServer"]:
    """Return a subclass of `Server` that runs a student's Raft. Its constructor and `step` raise `StudentError`.

    Args:
        submission: The student's file.
        persist_automatically: Whether the state is saved after every handler, even without a call of `persist`.
        on_print: Receives the node's ID and the text of each `print`, instead of standard output.
    """
    from glassraft.lab.snapshot_adapter import SnapshotStudentServer  # It extends this module.

    def start_student(id: int, peers: Sequence[int], saved_state: SavedState) -> StudentNode:
        if saved_state.snapshot != NO_SNAPSHOT and not submission.has_snapshots:
            raise StudentError(
                f"The log of n{id} begins with a snapshot, which needs `class Raft(SnapshotNode)`. Go back to that "
                "version of the file, or delete the cluster's data by starting it with --fresh.",
                filename=str(submission.path),
            )
        return StudentNode(
            submission,
            id,
            peers,
            saved_state,
            persist_automatically=persist_automatically,
            on_print=None if on_print is None else partial(on_print, id),
        )

    base: Any = SnapshotStudentServer if submission.has_snapshots else StudentServer

    class SubmissionServer(base):  # type: ignore[misc]
        def __init__(self, id: int, members: Iterable[int], **options: Any) -> None:
            super().__init__(id, members, start_student, **options)

    return SubmissionServer


class StudentServer(Server):
    """A `Server` whose decisions are made by `student`. Use `server_class` to get one for a submission.

    The membership is fixed, and snapshot_adapter.py adds snapshots. The adapter ignores `assertions`, so that the
    simulator's checks report a broken rule.
    """

    RUNS_STUDENT_CODE = True
    HAS_SNAPSHOTS = False

    def __init__(self, id: int, members: Iterable[int], start_student: StartStudent, **options: Any) -> None:
        super().__init__(id, members, **options)
        self.settings = without_extensions(self.settings)
        entries = self._read_whole_log()
        terms = [(term, first) for first, _, term in self.log.index_ranges_by_term]
        # The log stays in memory, because the disk may lack some of it.
        self.log = Log(base=self.log.base, terms=terms, tail=entries)
        self._requests = SentRequests(self.current_term)
        self.round = self._requests.round
        self._requests_without_progress = 0
        self._copied_role = self.role
        """The role that the student's code chose. `role` differs after a scenario script has declared another."""
        self._noop = ""
        self._appends_commands = True
        """False for a leader whose `on_command` is not written yet, so that elections can be tried on their own."""

        self._applied_count = 0
        """The number of entries that the student has applied or restored since the node started."""
        self._entries_to_apply: deque[wire.Entry] = deque()
        self._disk_last_index = self.log.last_index
        self._disk_outdated_from: int | None = None
        self._events_awaiting_disk: list[TraceEvent] = []

        saved_log = [PLACEHOLDER, *map(_to_student_entry, entries)]
        saved_state = SavedState(self.current_term, self.voted_for, saved_log, snapshot_at(self.log.base))
        self.student = start_student(id, self.peers, saved_state)
        self._carry_out(self.student.start_result)

    def _read_whole_log(self) -> list[wire.Entry]:
        if self.needs_snapshot or self.configurations.newest_index:
            raise ValueError(
                f"the files of n{self.id} need a repair or membership changes, which a Raft from the lab does not "
                "have: start it with an empty data directory"
            )
        entries: list[wire.Entry] = []
        while (first := self.log.first_index + len(entries)) <= self.log.last_index:
            entries += self.log.slice(first, max_entries=APPLY_BATCH_ENTRIES, max_bytes=1 << 62)
        return entries

    def trace(self, event: str, why: str, /, **fields: Any) -> None:
        super().trace(event, WHY, **fields)

    @property
    def accepts_proposals(self) -> bool:
        return self.role == "leader" and self._appends_commands

    @property
    def next_deadline(self) -> float:
        return min(self.heartbeat_due if self.role == "leader" else self.election_deadline, self.now + MAX_SLEEP_S)

    # Inputs

    def step(self, event: inputs.RaftInput, now: float) -> None:
        self.now = max(self.now, now)
        if self.role != self._copied_role:
            self._adopt_declared_role()
        match event:
            case inputs.TimerTick():
                self._on_tick()
            case inputs.Persisted():
                self.durable_state = event.hard_state
                self.trace_events += self._events_awaiting_disk
                self._events_awaiting_disk.clear()
            case wire.AppendEntries() if event.sender in self.peers:
                self._on_append_entries(event)
            case wire.AppendEntriesReply():
                self._on_append_entries_reply(event)
            case wire.RequestVote() if event.sender in self.peers:
                self._on_request_vote(event)
            case wire.RequestVoteReply():
                self._on_request_vote_reply(event)
            case inputs.Propose():
                self._on_propose(event)
            case inputs.Read() if self.role == "leader" and not self._appends_commands:
                self.reject(event.completion, "not_appended")
            case inputs.Read():
                reads.on_read(self, event)
                self.heartbeat_due = min(self.heartbeat_due, self.now)
            case inputs.ChangeMembership() | inputs.TransferLeadership():
                self.reject(event.completion, "unsupported")
            case inputs.EntriesPartlyApplied() | inputs.ShutdownStarted():
                super().step(event, now)
            case _:
                self._on_snapshot_input(event)

    def _adopt_declared_role(self) -> None:
        self._copied_role, raft = self.role, self.student.raft
        voters = self.peers if self.role == "leader" else tally(self.votes)[0]
        for peer, request in replay_election(self.student, voters).items():
            self._requests.add_request_vote(peer, request)
        if self.role == raft.role == "leader":
            raft.commit_index = self.commit_index
            for peer, progress in self.progress.items():
                raft.next_index[peer], raft.match_index[peer] = progress.next_index, progress.match_index

    def _on_tick(self) -> None:
        if self.role == "leader":
            if self.now >= self.heartbeat_due:
                self.heartbeat_due = self.now + self.settings.heartbeat_s
                self._requests_without_progress = 0
                reads.reject_overdue_reads(self)
                self._call("on_heartbeat_timeout")
        elif self.now >= self.election_deadline:
            self.election_deadline = NEVER
            self._requests_without_progress = 0
            if not self.is_stopping:
                self._call("on_election_timeout")

    def _on_propose(self, event: inputs.Propose) -> None:
        if self.role != "leader":
            self.reject(event.completion, "not_leader")
        elif not self._appends_commands:
            self.reject(event.completion, "not_appended")
        elif flow_control.has_too_many_uncommitted_entries(self):
            self.reject(event.completion, "full")
        elif index := self._submit(event.command):
            self.report_appended(event.completion, index)
        else:
            raise self.student.error("on_command must append Entry(self.current_term, command) to the log.", "")

    def _submit(self, command: str) -> int | None:
        """Pass a command to the leader, and return the index at which it was appended, if it was."""
        first, entry = len(self.student.log), Entry(self.current_term, command)
        self._requests_without_progress = 0
        self._call("on_command", command)
        appended = self.student.log[first:]
        return first + appended.index(entry) if entry in appended else None

    def _on_request_vote(self, message: wire.RequestVote) -> None:
        candidate, last = message.sender, message.last_log
        was = self.hard_state
        reply = self._call("on_request_vote", RequestVote(message.term, candidate, last.index, last.term))
        is_traced = self.hard_state != was and self.voted_for == candidate
        if not (reply.vote_granted and is_traced):
            self.trace("vote", WHY, candidate=candidate, granted=reply.vote_granted)
        self.send(wire.RequestVoteReply(self.id, candidate, reply.term, reply.vote_granted, WHY))

    def _on_request_vote_reply(self, message: wire.RequestVoteReply) -> None:
        request = self._requests.find_request_vote(message.sender, message.term)
        if request is None:
            return
        if self.role == "candidate" and message.term == self.current_term:
            self._record_vote(message.sender, message.vote_granted)
        reply = RequestVoteReply(message.term, message.vote_granted)
        self._call("on_request_vote_reply", message.sender, request, reply)

    def _on_append_entries(self, message: wire.AppendEntries) -> None:
        leader, prev = message.sender, message.prev_log
        entries = [_to_student_entry(entry) for entry in message.entries]
        request = AppendEntries(message.term, leader, prev.index, prev.term, entries, message.leader_commit)
        result = self.student.call("on_append_entries", request)
        self._carry_out(result, leader if message.term == self.student.raft.current_term else None)
        term, success, conflict_index, conflict_term = result.reply
        reply = wire.AppendEntriesReply(self.id, leader, term, success, message.round, why=WHY)
        if success:
            self.send(reply._replace(match_index=prev.index + len(entries)))
        else:
            self.send(reply._replace(conflict_index=conflict_index, conflict_term=conflict_term))

    def _on_append_entries_reply(self, message: wire.AppendEntriesReply) -> None:
        request = self._requests.find_append_entries(message.sender, message.round)
        if request is None:
            return
        if self.role == "leader" and message.term == request.term == self.current_term:
            self.progress[message.sender].last_reply_at = self.now
            reads.record_leadership_confirmation(self, message)
        reply = AppendEntriesReply(message.term, message.success, message.conflict_index, message.conflict_term)
        self._call("on_append_entries_reply", message.sender, request, reply)

    # Copying what a handler did

    def _call(self, handler_name: str, *args: object) -> Any:
        result = self.student.call(handler_name, *args)
        self._carry_out(result)
        return result.reply

    def _carry_out(self, result: CallResult, heard_leader: int | None = None) -> None:
        """Copy the student's state after a call, and queue what it saved, applied and sent."""
        if (first := result.saved_log_changed_from) is not None:
            first = max(first, self.student.saved_log.snapshot.last_included_index + 1)
            self._disk_outdated_from = min(self._disk_outdated_from or first, first)
        was_elected = self._copy_term_and_role(heard_leader)
        # The command's timestamp continues from the last entry, so it is made before a student's own no-op is copied.
        if was_elected:
            self._noop = self.noop_command(self.now)
        if result.timer_resets and self.role != "leader":
            self.restart_election_timer(WHY)
        self._copy_snapshot(result)
        if result.log_changed_from is not None:
            self._copy_log(max(result.log_changed_from, self.log.first_index))
        self._copy_progress()
        self._copy_commit_index()
        for applied in result.applied:
            if isinstance(applied, Snapshot):
                self._applied_count = applied.last_included_index
            else:
                self._queue_applied_entry(applied)
        for sent in result.sent:
            self._send_request(sent)
        if was_elected:
            self.append_noop()

    def append_noop(self) -> None:
        self._appends_commands = self._submit(self._noop) is not None

    def _copy_term_and_role(self, heard_leader: int | None) -> bool:
        """Copy the term, role and vote, and infer the leader. Return True if this node has just been elected."""
        raft, was = self.student.raft, self.role
        role: Role = ROLES[ROLES.index(raft.role)]  # The student's value may be a member of a string enumeration.
        is_new_term = raft.current_term != self.current_term
        is_new_role = role != was or (is_new_term and role != "follower")
        self._enter_term(raft.current_term, WHY)

        known_leader = None if is_new_term or is_new_role else self.leader_id
        self.leader_id = {"leader": self.id, "candidate": None, "follower": heard_leader or known_leader}[role]
        if role == "follower" and self.leader_id != known_leader:
            self.trace("leader", WHY, leader_id=self.leader_id)

        if is_new_role and role == "leader" and not self.peers:  # A lone node wins within its timeout handler.
            self._change_role("candidate")
        elif is_new_role and role != "leader":
            self._change_role(role)
        if raft.voted_for != self.voted_for:
            self.voted_for = raft.voted_for
            if self.voted_for is not None:
                self.trace("vote", WHY, candidate=self.voted_for, granted=True)
        if self.role == "candidate" and self.voted_for == self.id and self.id not in self.votes:
            self._record_vote(self.id, granted=True)
        if is_new_role and role == "leader":
            self._change_role("leader")
        return is_new_role and role == "leader"

    def _change_role(self, role: Role) -> None:
        was = self.role
        self.role = self._copied_role = role
        self.votes = {}
        self.progress = {peer: self.new_progress() for peer in self.peers} if role == "leader" else {}
        self.trace("role", WHY, role=role, was=was, leader_id=None if role == "candidate" else self.leader_id)
        if role == "leader":
            self.heartbeat_due = self.now + self.settings.heartbeat_s
            if not self.peers:
                self._hold_last_event_until_saved()
        if was == "leader":
            reads.reject_all_pending_reads(self, "not_leader")
            self.start_election_timer(WHY)

    def _record_vote(self, voter: int, granted: bool) -> None:
        self.votes[voter] = granted or self.votes.get(voter, False)
        in_favour, against = tally(self.votes)
        self.trace("votes", WHY, granted=in_favour, refused=against, needed=len(self.members) // 2 + 1)

    def _copy_log(self, first: int) -> None:
        new = self._to_wire_entries(self.student.log[first:], first, "log")
        old = self.log.slice(first, max_entries=len(new), max_bytes=1 << 62)
        unchanged = common_prefix_length(old, new)
        if first + unchanged <= self.log.last_index:
            self.trace("truncate", WHY, first=first + unchanged, last=self.log.last_index)
            self.log.truncate(first + unchanged)
        if unchanged < len(new):
            self.append(*new[unchanged:])

    def _copy_progress(self) -> None:
        raft = self.student.raft
        for peer, progress in self.progress.items():
            next_index = max(0, raft.next_index.get(peer, progress.next_index))
            match_index = max(0, raft.match_index.get(peer, progress.match_index))
            if (next_index, match_index) != (progress.next_index, progress.match_index):
                progress.next_index, progress.match_index = next_index, match_index
                self._requests_without_progress = 0
                self.trace("progress", WHY, peer=peer, next=next_index, match=match_index)

    def _copy_commit_index(self) -> None:
        """Copy the commit index if it is the highest so far.

        The student's restarts at 0, although the job queue keeps its state. Rule 5 of AppendEntries, taken literally,
        can lower it too, which does no harm.
        """
        index = self.student.raft.commit_index
        if index <= self.commit_index:
            return
        if index > self.log.last_index:
            raise self.student.error(
                f"commit_index is {index}, but the log ends at index {self.log.last_index}. A node can commit only "
                "entries that it has (Figure 2, AppendEntries, rule 5).",
                "commit_index",
            )
        was, self.commit_index = self.commit_index, index
        fields: dict[str, Any] = {"index": index, "was": was}
        if self.role == "leader":
            followers = [peer for peer, progress in self.progress.items() if progress.match_index >= index]
            fields["holders"] = sorted([self.id, *followers])
        self.trace("commit", WHY, **fields)
        if self._events_awaiting_disk or (self.role == "leader" and index >= (self._disk_outdated_from or NEVER)):
            self._hold_last_event_until_saved()

    def _hold_last_event_until_saved(self) -> None:
        """Delay the last trace event if it depends on state that is not on disk yet.

        For the student, `persist` takes effect at once, but the state is written only when the loop calls `ready`.
        """
        if self._disk_outdated_from is not None or self._saved_hard_state != self.durable_state:
            self._events_awaiting_disk.append(self.trace_events.pop())

    def _queue_applied_entry(self, entry: Entry) -> None:
        self._applied_count = index = self._applied_count + 1
        log = self.student.log
        base = log.snapshot.last_included_index
        if index <= base:  # The same handler has compacted the entry, and the job queue has that snapshot.
            return
        if index >= len(log) or entry != log[index]:
            is_in_log = entry in log.retained
            given = f"the entry at index {log.index(entry, base)}" if is_in_log else "an entry that is not in the log"
            start = "continue after the snapshot that you restore" if base else "begin with index 1 after every start"
            raise self.student.error(
                f"apply() was given {given}, but the next index to apply is {index}. Apply each entry once, in log "
                f"order, and {start} (§5.3).",
                "apply",
            )
        if index > self.commit_index:
            raise self.student.error(
                f"apply() was given the entry at index {index}, but commit_index is {self.student.raft.commit_index}. "
                "Apply only committed entries (§5.3).",
                "apply",
            )
        if index > self.last_applied:  # The job queue has kept the effects of the entries before a restart.
            self._entries_to_apply += self.log.slice(index, max_entries=1, max_bytes=1)

    def _send_request(self, sent: SentRequest) -> None:
        peer, request, _ = sent
        self._requests_without_progress += 1
        if self._requests_without_progress > self.student.request_limit:
            raise self.student.error(
                "This node floods the network: its requests cause further requests without any progress. After a "
                "reply, send again only if the follower still lacks entries, and leave the rest to the next heartbeat.",
                type(request).__name__,
            )
        if isinstance(request, RequestVote):
            self._requests.add_request_vote(peer, request)
            last = wire.LogPosition(request.last_log_term, request.last_log_index)
            return self.send(wire.RequestVote(self.id, peer, request.term, last))
        if isinstance(request, InstallSnapshot):
            return self._send_snapshot(peer, request)
        terms = [request.prev_log_term, *(entry.term for entry in request.entries), request.term]
        if request.entries and terms != sorted(terms):  # A real node would refuse to decode the request.
            raise self.student.error(
                f"This AppendEntries has term {request.term} and prev_log_term {request.prev_log_term}, but entries "
                f"with the terms {list(dict.fromkeys(terms[1:-1]))}. Its entries must be those that follow "
                "prev_log_index in the leader's log, where terms never decrease (§5.3).",
                "AppendEntries",
            )
        prev = wire.LogPosition(request.prev_log_term, request.prev_log_index)
        entries = self._to_wire_entries(request.entries, prev.index + 1, "AppendEntries")
        self.round = self._requests.add_append_entries(peer, request)
        self.send(wire.AppendEntries(self.id, peer, request.term, prev, entries, request.leader_commit, self.round))

    def _to_wire_entries(self, entries: Sequence[Entry], first: int, subject: str) -> tuple[wire.Entry, ...]:
        converted = []
        for index, (term, command) in enumerate(entries, first):
            if command is None:
                converted.append(wire.Entry(index, term, "noop", ""))
            elif isinstance(command, str) and (operation := parse_operation_name(command)):
                converted.append(wire.Entry(index, term, "noop" if operation == "Noop" else "command", command))
            else:
                raise self.student.error(
                    f"The command of the entry at index {index} is {describe(command)}, which no client submitted. "
                    "Store each command unchanged, and use None for a no-op entry of your own.",
                    subject,
                )
        return tuple(converted)

    # The methods that snapshot_adapter.py overrides

    def _on_snapshot_input(self, event: inputs.RaftInput) -> None:
        if isinstance(event, wire.InstallSnapshot) and event.sender in self.peers:
            raise self.student.error(
                f"n{event.sender} sent a snapshot, but this node was started without `class Raft(SnapshotNode)`. "
                "Restart it, so that all nodes run the same version of the file.",
                "",
            )

    def _copy_snapshot(self, result: CallResult) -> None:
        """Compact the log or install a snapshot, if the handler did."""

    def _send_snapshot(self, peer: int, request: InstallSnapshot) -> None:
        raise AssertionError("StudentNode lets only a SnapshotNode send InstallSnapshot")

    # Output

    @property
    def _saved_hard_state(self) -> HardState:
        return HardState(self.student.saved_term, self.student.saved_vote)

    @property
    def may_have_output(self) -> bool:
        """Always True, because this server keeps its output elsewhere, and some of it waits for the disk."""
        return True

    def ready(self) -> Ready:
        ready, self.next_ready = self.next_ready, Ready()
        # Entries are applied only after the `Ready` that writes them. By then, a deposed leader has failed the
        # proposals that they replace, so no client receives the result of another client's command.
        unsaved = self.student.first_unsaved_index
        self.durable_index = min(unsaved, self._disk_outdated_from or unsaved) - 1
        if self._saved_hard_state != self.durable_state:
            ready.hard_state = self._saved_hard_state
        if (first := self._disk_outdated_from) is not None:
            ready.truncate_from = first if first <= self._disk_last_index else None
            ready.entries = self._to_wire_entries(self.student.saved_log[first:], first, "persist")
            self._disk_last_index, self._disk_outdated_from = len(self.student.saved_log) - 1, None
        if not ready.must_persist:
            self.trace_events += self._events_awaiting_disk
            self._events_awaiting_disk.clear()
        ready.messages_after, self._outbox = self._outbox, []
        ready.committed = self._take_next_entries_to_apply()
        if self.reads.pending:
            ready.reads = reads.take_reads_ready_to_serve(self)
        return ready

    def _take_next_entries_to_apply(self) -> tuple[wire.Entry, ...]:
        """Return the next entries that the student has applied and saved. The job queue must not overtake the disk."""
        queue = self._entries_to_apply
        while queue and queue[0].index <= self.last_applied:  # Only now, since the loop may hand some of them back.
            queue.popleft()
        entries = tuple(takewhile(lambda entry: entry.index <= self.durable_index, islice(queue, APPLY_BATCH_ENTRIES)))
        self.last_applied += len(entries)
        return entries


def _to_student_entry(entry: wire.Entry) -> Entry:
    return Entry(entry.term, entry.command or None)
