"""Recording of a node's activity in the event log (docs/events.md) and in counters for its metrics.

This is the only module that translates Raft messages and trace events into the event log's format. The counters
need no I/O or clock reading, so they are cheap enough to update for every message. Only the Ready loop does so.
"""

from bisect import bisect_left
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from typing import Any

from glassraft.events.writer import EventWriter
from glassraft.jobqueue import ids
from glassraft.jobqueue.commands.commands import op_of
from glassraft.jobqueue.machine.machine import Outcome
from glassraft.jobqueue.states import FINISHED
from glassraft.raft.messages import (
    AppendEntries,
    AppendEntriesReply,
    Entry,
    InstallSnapshot,
    InstallSnapshotReply,
    Message,
    RequestVote,
    RequestVoteReply,
    TimeoutNow,
    TimeoutNowReply,
)
from glassraft.raft.ready import TraceEvent
from glassraft.replica.inputs import MessageMetadata


def _request_vote(message: RequestVote) -> dict[str, Any]:
    fields: dict[str, Any] = {"last": [message.last_log.term, message.last_log.index]}
    if message.pre_vote:
        fields["pre_vote"] = True
    if message.transfer:
        fields["transfer"] = True
    return fields


def _request_vote_reply(message: RequestVoteReply) -> dict[str, Any]:
    fields: dict[str, Any] = {"granted": message.vote_granted}
    if message.pre_vote:
        fields["pre_vote"] = True
    return fields


def _append_entries(message: AppendEntries) -> dict[str, Any]:
    return {
        "prev": [message.prev_log.term, message.prev_log.index],
        "count": len(message.entries),
        "first": message.prev_log.index + 1,
        "commit": message.leader_commit,
        "round": message.round,
    }


def _append_entries_reply(message: AppendEntriesReply) -> dict[str, Any]:
    return {
        "success": message.success,
        "round": message.round,
        "match": message.match_index,
        "conflict": [message.conflict_term, message.conflict_index],
    }


def _install_snapshot(message: InstallSnapshot) -> dict[str, Any]:
    last = message.snapshot.last
    return {
        "last": [last.term, last.index],
        "snapshot": message.snapshot.id,
        "size": message.snapshot.size,
        "offset": message.offset,
        "count": len(message.data),
        "done": message.done,
        "round": message.round,
    }


def _install_snapshot_reply(message: InstallSnapshotReply) -> dict[str, Any]:
    return {"offset": message.offset, "installed": message.installed, "round": message.round}


def _nothing_more(message: TimeoutNow | TimeoutNowReply) -> dict[str, Any]:
    return {}


FIELDS: dict[type, Callable[[Any], dict[str, Any]]] = {
    RequestVote: _request_vote,
    RequestVoteReply: _request_vote_reply,
    AppendEntries: _append_entries,
    AppendEntriesReply: _append_entries_reply,
    InstallSnapshot: _install_snapshot,
    InstallSnapshotReply: _install_snapshot_reply,
    TimeoutNow: _nothing_more,
    TimeoutNowReply: _nothing_more,
}

KINDS = tuple(kind.__name__ for kind in FIELDS)
"""The names of the Raft message types, as they appear in events and metrics."""


class Recorder:
    """The translator from Raft messages, trace events and applied entries to entries of the event log.

    `term` returns the current term. `incarnation` distinguishes this process from earlier runs of the node, so
    that message IDs are never reused, even if a crash lost the end of the event log.
    """

    def __init__(self, node: int, writer: EventWriter, term: Callable[[], int], life: str = "0") -> None:
        self.writer = writer
        self._term = term
        self._prefix = f"n{node}-{life}-"
        self._sent = 0
        self.counters = Counters()

    def next_message_id(self) -> str:
        """Return a message ID that is unique across all runs of this node."""
        self._sent += 1
        return f"{self._prefix}{self._sent}"

    def sent(self, message: Message, id: str) -> None:
        kind = type(message)
        self.counters.sent[kind.__name__] += 1
        fields = FIELDS[kind](message)
        why = (
            message.why
            if isinstance(message, RequestVoteReply | AppendEntriesReply | InstallSnapshotReply)
            else ""
        )
        self.writer.write(
            "send",
            self._term(),
            why,
            to=message.receiver,
            kind=kind.__name__,
            id=id,
            msg_term=message.term,
            **fields,
        )

    def received(self, message: Message, origin: MessageMetadata) -> None:
        """Record an incoming message, and advance the Lamport clock past that of its send event."""
        self.writer.heard(origin.clock)
        kind = type(message)
        self.counters.received[kind.__name__] += 1
        fields = FIELDS[kind](message)
        fields["from"] = message.sender
        self.writer.write(
            "receive",
            self._term(),
            kind=kind.__name__,
            id=origin.id,
            sent=origin.clock,
            sent_ts=origin.wall_ms / 1000,
            msg_term=message.term,
            **fields,
        )

    def lost(self, message: Message, id: str, why: str) -> None:
        self.counters.lost[type(message).__name__] += 1
        self.writer.write("lost", self._term(), why, to=message.receiver, kind=type(message).__name__, id=id)

    def notes(self, notes: Iterable[TraceEvent]) -> None:
        for note in notes:
            fields = note.fields
            if note.event == "append":
                fields = {"entries": _summaries(fields["entries"])}
            elif note.event == "truncate":
                fields = {"from": fields["first"], "last": fields["last"]}
            self.writer.write(note.event, note.term, note.why, **fields)

    def applied(self, entries: Sequence[Entry], outcomes: Sequence[Outcome]) -> None:
        """Record applied entries and their job state changes. All jobs share one event, which is cheaper."""
        self.counters.ended.update(
            state for outcome in outcomes for _, _, state in outcome.transitions if state in FINISHED
        )
        jobs = ",".join(_encoded_moves(outcomes))
        encoded = f'{{"first":{entries[0].index},"last":{entries[-1].index},"jobs":[{jobs}]}}'
        self.writer.write_encoded("apply", self._term(), encoded)
        for outcome in outcomes:
            for name, due_ms, what, job, reason in outcome.schedule_events:
                more: dict[str, Any] = {"due_ms": due_ms, "job": job or None, "reason": reason or None}
                given = {key: value for key, value in more.items() if value is not None}
                self.writer.write("schedule", self._term(), schedule=name, what=what, **given)
            for event, fields in outcome.events:
                self.writer.write(event, self._term(), **fields)

    def trouble(self, about: str, text: str, is_over: bool) -> None:
        """Record that a health warning has started or ended."""
        self.writer.write("trouble", self._term(), about=about, text=text, over=is_over)


def _encoded_moves(outcomes: Sequence[Outcome]) -> list[str]:
    """Return the job state changes as JSON fragments.

    They are formatted directly because nothing needs escaping and the encoder would allocate four objects per job.
    """
    moves = []
    for outcome in outcomes:
        for number, was, state in outcome.transitions:
            moves.append(f'["{ids.to_text(number)}","{was}","{state}"]')
        for was, numbers in outcome.removed:
            end = f'","{was}",""]'
            moves.append('["' + ids.joined(numbers, f'{end},["') + end)
    return moves


def _summaries(entries: Sequence[Entry]) -> list[list[Any]]:
    return [[entry.index, entry.term, entry.kind, _what(entry)] for entry in entries]


def _what(entry: Entry) -> str:
    return "Configuration" if entry.kind == "configuration" else op_of(entry.command)


SAVE_BOUNDS_S = (0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 1.0)
"""Bucket bounds for disk write times in seconds, from a fast sync to one slow enough to cause elections."""


class Histogram:
    """A histogram with inclusive upper bucket bounds, which also keeps the sum of its values."""

    def __init__(self, bounds: tuple[float, ...]) -> None:
        self.bounds = bounds
        self.counts = [0] * (len(bounds) + 1)
        """The number of values in each bucket. The last bucket holds the values above all bounds."""
        self.sum = 0.0

    def add(self, value: float) -> None:
        self.counts[bisect_left(self.bounds, value)] += 1
        self.sum += value


@dataclass(slots=True)
class Counters:
    """Totals since the process started: loop iterations, messages by type, finished jobs and disk write times."""

    turns: int = 0
    sent: Counter[str] = field(default_factory=Counter)
    received: Counter[str] = field(default_factory=Counter)
    lost: Counter[str] = field(default_factory=Counter)
    ended: Counter[str] = field(default_factory=Counter)
    """The number of jobs that reached each final state, as applied on this node."""
    saves: Histogram = field(default_factory=lambda: Histogram(SAVE_BOUNDS_S))
