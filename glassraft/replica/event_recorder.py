"""Recording of a node's activity in the event log (docs/events.md) and in counters for its metrics.

This is the only module that translates Raft messages and trace events into the event log's format. The counters
need no I/O or clock reading, so they are cheap enough to update for every message. Only the Raft loop does so.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from itertools import groupby
from json.encoder import encode_basestring_ascii
from operator import itemgetter
from typing import Any

from glassraft.events.writer import EventWriter
from glassraft.jobqueue import ids
from glassraft.jobqueue.commands.commands import parse_operation_name
from glassraft.jobqueue.machine.state_machine import EntryApplyResult
from glassraft.jobqueue.states import FINISHED_STATES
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
from glassraft.replica.custom_commands import describe_custom_command
from glassraft.replica.loop_inputs import MessageMetadata
from glassraft.util.histogram import Histogram as Histogram


def _request_vote_fields(message: RequestVote) -> dict[str, Any]:
    fields: dict[str, Any] = {"last": [message.last_log.term, message.last_log.index]}
    if message.pre_vote:
        fields["pre_vote"] = True
    if message.transfer:
        fields["transfer"] = True
    return fields


def _request_vote_reply_fields(message: RequestVoteReply) -> dict[str, Any]:
    fields: dict[str, Any] = {"granted": message.vote_granted}
    if message.pre_vote:
        fields["pre_vote"] = True
    return fields


def _append_entries_fields(message: AppendEntries) -> dict[str, Any]:
    return {
        "prev": [message.prev_log.term, message.prev_log.index],
        "count": len(message.entries),
        "first": message.prev_log.index + 1,
        "commit": message.leader_commit,
        "round": message.round,
    }


def _append_entries_reply_fields(message: AppendEntriesReply) -> dict[str, Any]:
    return {
        "success": message.success,
        "round": message.round,
        "match": message.match_index,
        "conflict": [message.conflict_term, message.conflict_index],
    }


def _install_snapshot_fields(message: InstallSnapshot) -> dict[str, Any]:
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


def _install_snapshot_reply_fields(message: InstallSnapshotReply) -> dict[str, Any]:
    return {"offset": message.offset, "installed": message.installed, "round": message.round}


def _timeout_now_fields(message: TimeoutNow | TimeoutNowReply) -> dict[str, Any]:
    return {}


EVENT_FIELDS_BY_MESSAGE_TYPE: dict[type, Callable[[Any], dict[str, Any]]] = {
    RequestVote: _request_vote_fields,
    RequestVoteReply: _request_vote_reply_fields,
    AppendEntries: _append_entries_fields,
    AppendEntriesReply: _append_entries_reply_fields,
    InstallSnapshot: _install_snapshot_fields,
    InstallSnapshotReply: _install_snapshot_reply_fields,
    TimeoutNow: _timeout_now_fields,
    TimeoutNowReply: _timeout_now_fields,
}

RAFT_MESSAGE_TYPE_NAMES = tuple(kind.__name__ for kind in EVENT_FIELDS_BY_MESSAGE_TYPE)
"""The names of the Raft message types, as they appear in events and metrics."""


class EventRecorder:
    """The writer of a node's Raft messages, state changes and applied entries to its diagnostic event log.

    `term` returns the current term. `incarnation` distinguishes this process from earlier runs of the node, so that
    message IDs are never reused, even if a crash lost the end of the event log.
    """

    def __init__(self, node: int, writer: EventWriter, term: Callable[[], int], incarnation: str = "0") -> None:
        self.writer = writer
        self._term = term
        self._id_prefix = f"n{node}-{incarnation}-"
        self._message_count = 0
        self.counters = NodeMetrics()

    def next_message_id(self) -> str:
        """Return a message ID that is unique across all runs of this node."""
        self._message_count += 1
        return f"{self._id_prefix}{self._message_count}"

    def record_sent_message(self, message: Message, id: str) -> None:
        kind = type(message)
        self.counters.sent[kind.__name__] += 1
        fields = EVENT_FIELDS_BY_MESSAGE_TYPE[kind](message)
        reason = (
            message.why if isinstance(message, RequestVoteReply | AppendEntriesReply | InstallSnapshotReply) else ""
        )
        self.writer.write(
            "send",
            self._term(),
            reason,
            to=message.receiver,
            kind=kind.__name__,
            id=id,
            msg_term=message.term,
            **fields,
        )

    def record_received_message(self, message: Message, metadata: MessageMetadata) -> None:
        """Record an incoming message, and advance the Lamport clock past that of its send event."""
        self.writer.heard(metadata.clock)
        kind = type(message)
        self.counters.received[kind.__name__] += 1
        fields = EVENT_FIELDS_BY_MESSAGE_TYPE[kind](message)
        fields["from"] = message.sender
        self.writer.write(
            "receive",
            self._term(),
            kind=kind.__name__,
            id=metadata.id,
            sent=metadata.clock,
            sent_ts=metadata.wall_ms / 1000,
            msg_term=message.term,
            **fields,
        )

    def record_lost_message(self, message: Message, id: str, reason: str) -> None:
        self.counters.lost[type(message).__name__] += 1
        self.writer.write("lost", self._term(), reason, to=message.receiver, kind=type(message).__name__, id=id)

    def record_trace_events(self, events: Iterable[TraceEvent]) -> None:
        for event in events:
            fields = event.fields
            if event.event == "append":
                fields = {"entries": _summarise_log_entries(fields["entries"])}
            elif event.event == "truncate":
                fields = {"from": fields["first"], "last": fields["last"]}
            self.writer.write(event.event, event.term, event.why, **fields)

    def record_applied_entries(self, entries: Sequence[Entry], outcomes: Sequence[EntryApplyResult]) -> None:
        """Log the applied entries and the job state changes that they caused.

        They share one event, which is cheaper than an event per entry.
        """
        finished = [state for each in outcomes for _, _, state in each.transitions if state in FINISHED_STATES]
        for state in set(finished):  # `Counter.update` is slower for a single job.
            self.counters.finished_jobs[state] += finished.count(state)
        jobs = ",".join(_encode_job_transitions(outcomes))
        causes = ",".join(_encode_causes(entries, outcomes))
        attempts = ",".join(_encode_later_attempts(outcomes))
        leases = _encode_leases(entries, outcomes)
        indexes = f'"first":{entries[0].index},"last":{entries[-1].index}'
        encoded = f'{{{indexes},"jobs":[{jobs}],"causes":[{causes}],"attempts":[{attempts}]{leases}}}'
        self.writer.write_encoded("apply", self._term(), encoded)
        for entry, outcome in zip(entries, outcomes, strict=True):
            if command := describe_custom_command(entry, outcome):
                self.writer.write("command", self._term(), **command)
            for name, due_ms, action, job, reason in outcome.schedule_events:
                optional: dict[str, Any] = {"due_ms": due_ms, "job": job or None, "reason": reason or None}
                given = {key: value for key, value in optional.items() if value is not None}
                self.writer.write("schedule", self._term(), schedule=name, what=action, **given)
            for event, fields in outcome.events:
                self.writer.write(event, self._term(), **fields)

    def record_health_warning(self, subject: str, message: str, is_over: bool) -> None:
        self.writer.write("trouble", self._term(), about=subject, text=message, over=is_over)

    def record_repair(self, stage: str, text: str) -> None:
        self.writer.write("repair", self._term(), stage=stage, text=text)


def _encode_job_transitions(outcomes: Sequence[EntryApplyResult]) -> list[str]:
    """Return the job state changes as JSON fragments for the event log.

    They are formatted directly because nothing needs escaping and the encoder would allocate four objects per job.
    """
    fragments = []
    for outcome in outcomes:
        for number, old_state, state in outcome.transitions:
            fragments.append(f'["{ids.format_job_id(number)}","{old_state}","{state}"]')
        for old_state, numbers in outcome.removed:
            end = f'","{old_state}",""]'
            fragments.append('["' + ids.join_ids(numbers, f'{end},["') + end)
    return fragments


def _encode_causes(entries: Sequence[Entry], outcomes: Sequence[EntryApplyResult]) -> list[str]:
    """Return the causes of the job state changes as JSON fragments, in the order of `_encode_job_transitions`."""
    fragments = []
    for entry, outcome in zip(entries, outcomes, strict=True):
        for count, cause, name in outcome.causes:
            fragments.append(f'[{entry.index},{count},"{cause}",{encode_basestring_ascii(name)}]')
        for _, numbers in outcome.removed:
            fragments.append(f'[{entry.index},{len(numbers)},"deleted",""]')
    return fragments


def _encode_later_attempts(outcomes: Sequence[EntryApplyResult]) -> list[str]:
    """Return the attempt numbers above 1 as JSON fragments, each with the position of its job state change."""
    fragments = []
    start = 0
    for outcome in outcomes:
        for position, attempt in outcome.later_attempts:
            fragments.append(f"[{start + position},{attempt}]")
        start += len(outcome.transitions)
        for _, numbers in outcome.removed:
            start += len(numbers)
    return fragments


def _encode_leases(entries: Sequence[Entry], outcomes: Sequence[EntryApplyResult]) -> str:
    """Return the optional fields about leases as a JSON fragment. Neighbouring jobs with the same lease share a row."""
    has_leases = False
    claims: list[str] = []
    renewals: list[str] = []
    for entry, outcome in zip(entries, outcomes, strict=True):
        has_leases |= outcome.has_leases
        if outcome.claimed_until_ms:
            claims += _encode_claims(entry.index, outcome)
        if outcome.renewals:
            renewals += _encode_renewals(entry.index, outcome)
    fragment = f',"lease_clock_ms":{outcomes[-1].lease_clock_ms}' if has_leases else ""
    if claims:
        fragment += f',"claims":[{",".join(claims)}]'
    if renewals:
        fragment += f',"renewals":[{",".join(renewals)}]'
    return fragment


def _encode_claims(index: int, outcome: EntryApplyResult) -> list[str]:
    return [
        f"[{index},{len(list(equal_ends))},{until_ms},{until_ms - outcome.lease_clock_ms}]"
        for until_ms, equal_ends in groupby(outcome.claimed_until_ms)
    ]


def _encode_renewals(index: int, outcome: EntryApplyResult) -> list[str]:
    fragments = []
    for (worker, token, until_ms), group in groupby(outcome.renewals, itemgetter(0, 1, 2)):
        lease = f"{encode_basestring_ascii(worker or '')},{token},{until_ms},{until_ms - outcome.lease_clock_ms}"
        jobs = '","'.join([ids.format_job_id(job) for *_, job in group])
        fragments.append(f'[{index},{lease},["{jobs}"]]')
    return fragments


def _summarise_log_entries(entries: Sequence[Entry]) -> list[list[Any]]:
    return [[entry.index, entry.term, entry.kind, _log_entry_command_name(entry)] for entry in entries]


def _log_entry_command_name(entry: Entry) -> str:
    return "Configuration" if entry.kind == "configuration" else parse_operation_name(entry.command)


DISK_WRITE_TIME_BUCKETS_S = (0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 1.0)
"""Bucket bounds for disk write times in seconds, from a fast sync to one slow enough to cause elections."""


@dataclass(slots=True)
class NodeMetrics:
    """Totals since the process started: loop iterations, messages by type, finished jobs and disk write times."""

    iterations: int = 0
    sent: Counter[str] = field(default_factory=Counter)
    received: Counter[str] = field(default_factory=Counter)
    lost: Counter[str] = field(default_factory=Counter)
    finished_jobs: Counter[str] = field(default_factory=Counter)
    """The number of jobs that reached each final state, as applied on this node."""
    save_durations: Histogram = field(default_factory=lambda: Histogram(DISK_WRITE_TIME_BUCKETS_S))
