"""Format entries, messages, trace events and results as transcript lines that a student can check by hand.

A log position is written as index@term. An entry is written as its position followed by its contents.
"""

import json
from collections.abc import Callable, Sequence
from typing import Any, Final

from glassraft.events.records import STUDENT_REASON
from glassraft.jobqueue.commands import commands
from glassraft.raft.configuration import parse_configuration
from glassraft.raft.messages import (
    AppendEntries,
    AppendEntriesReply,
    Entry,
    InstallSnapshot,
    InstallSnapshotReply,
    LogPosition,
    Message,
    RequestVote,
    RequestVoteReply,
    TimeoutNow,
    TimeoutNowReply,
)
from glassraft.raft.ready import TraceEvent
from glassraft.replica.loop_inputs import (
    CommandApplied,
    LeadershipTransferResult,
    NoJobsReady,
    ReadConfirmed,
    RequestResult,
)
from glassraft.simulation.client_outcome import ClientOutcome

OUTCOME_UNKNOWN_REASONS = frozenset({"deposed", "no_quorum", "shutting_down"})
"""Reasons for a failed request, such as lost leadership, after which its command may still take effect."""

MAX_ENTRIES_SHOWN: Final = 5
"""Maximum number of entries listed on a transcript line. Longer lists show only the first and last entry."""

REJECTION_REASON_TEXTS: Final = {
    "term_is_stale": "stale term",
    "may_grant_vote": "already voted",
    "candidate_log_is_up_to_date": "candidate's log is behind",
    "leader_is_alive": "leader is alive",
    "has_forgotten_whom_it_heard": "just restarted",
    "may_grant_pre_vote": "not a newer term",
    "not_leader": "not the leader",
    "full": "too many uncommitted entries",
    "term_not_committed": "no entry of its term is committed yet",
    "change_under_way": "the previous change is not committed yet",
    "already_member": "already a voter",
    "not_member": "not a member",
    "last_voter": "it is the last voter",
    "no_quorum_left": "no reachable majority would remain",
    "knows_its_cluster": "has no configuration",
    "log_reaches_joining": "has not caught up since it joined",
    "target_in_repair": "the target is being repaired",
    "not_caught_up": "the learner did not catch up",
    "removed": "the node was removed",
    "deposed": "leadership lost",
    "overwritten": "its entry was overwritten",
    "no_quorum": "no majority is reachable",
    "not_appended": "on_command appends nothing",
    "transferring": "leadership transfer in progress",
    "transfer_failed": "no other node became leader",
}
"""The text that a transcript shows for each reason why a node rejects a vote or a request."""


REPAIR_STAGE_TEXTS: Final = {
    "replay": "rebuilds its queue from its log",
    "snapshot": "keeps voting, and waits for a snapshot",
    "compact": "compacts its log past the damage",
    "waiting": "stops voting, and asks to be removed",
    "removed": "is removed",
    "rejoining": "sets its files aside, and starts with empty ones",
    "done": "is repaired",
}


def format_repair_stage(stage: str, text: str) -> str:
    """Describe what a node does at a stage of its repair. Only a refusal shows `text`, which is its reason."""
    return f"stops: {text}" if stage == "refused" else REPAIR_STAGE_TEXTS[stage]


def format_rejection_reason(reason: str) -> str:
    """Return the transcript wording for a rejection reason. An unlisted code is shown with spaces for underscores."""
    return REJECTION_REASON_TEXTS.get(reason, reason.replace("_", " "))


# Entries


def format_log_position(position: LogPosition) -> str:
    """Format a log position as index@term."""
    return f"{position.index}@{position.term}"


def format_entries(entries: Sequence[Entry]) -> str:
    """Format a list of entries, showing only the first and last if there are more than `MAX_ENTRIES_SHOWN`."""
    if len(entries) > MAX_ENTRIES_SHOWN:
        return f"{format_entry(entries[0])}, ..., {format_entry(entries[-1])}"
    return ", ".join(format_entry(entry) for entry in entries)


def format_entry(entry: Entry) -> str:
    """Format an entry as index@term followed by a summary of its command or configuration."""
    return f"{entry.index}@{entry.term} {ENTRY_FORMATTERS[entry.kind](entry.command)}"


def format_command(command: str) -> str:
    """Summarise a queue command: the task names of a Submit, otherwise the operation and its worker, if any."""
    op = commands.parse_operation_name(command)
    if not op:  # The model checker has no queue, so its commands are plain labels.
        return command
    arguments = json.loads(command).get("a", {})
    if op == "Submit":
        return "+".join(job["task"] for job in arguments["jobs"])
    return f"{op} {arguments['worker']}" if "worker" in arguments else op


def format_configuration(command: str) -> str:
    configuration = parse_configuration(command)
    return format_members(configuration.voters, configuration.learners)


def format_members(voters: Sequence[int], learners: Sequence[int]) -> str:
    text = " ".join(f"n{id}" for id in voters)
    return f"({text}, learners: {' '.join(f'n{id}' for id in learners)})" if learners else f"({text})"


ENTRY_FORMATTERS: Final[dict[str, Callable[[str], str]]] = {
    "noop": lambda command: "(no-op)",
    "command": format_command,
    "configuration": format_configuration,
}

# Messages


def _format_request_vote(message: RequestVote) -> str:
    kind = "PreVote" if message.pre_vote else "RequestVote"
    return f"{kind} last={format_log_position(message.last_log)}"


def _format_request_vote_reply(message: RequestVoteReply) -> str:
    vote = "pre-vote" if message.pre_vote else "vote"
    if message.why == STUDENT_REASON and not message.vote_granted:
        return "vote denied"
    return f"{vote} granted" if message.vote_granted else f"{vote} denied, {format_rejection_reason(message.why)}"


def _format_append_entries(message: AppendEntries) -> str:
    return f"AppendEntries prev={format_log_position(message.prev_log)} [{format_entries(message.entries)}]"


def _format_append_entries_reply(message: AppendEntriesReply) -> str:
    if message.success:
        return f"ok, match={message.match_index}"
    if message.why == STUDENT_REASON:
        return "rejected"
    if message.conflict_term:
        return f"rejected, conflicting term {message.conflict_term} starts at {message.conflict_index}"
    if message.conflict_index:
        return f"rejected, log ends at {message.conflict_index - 1}"
    return f"rejected, {format_rejection_reason(message.why)}"


def _format_install_snapshot(message: InstallSnapshot) -> str:
    if_first, if_later = ("only", "last") if message.done else ("first", "next")
    chunk = if_first if message.offset == 0 else if_later
    return f"InstallSnapshot last={format_log_position(message.snapshot.last)}, {chunk} chunk"


def _format_install_snapshot_reply(message: InstallSnapshotReply) -> str:
    return "ok, snapshot installed" if message.installed else "ok, chunk received"


MESSAGE_FORMATTERS: Final[dict[type, Callable[[Any], str]]] = {
    RequestVote: _format_request_vote,
    RequestVoteReply: _format_request_vote_reply,
    AppendEntries: _format_append_entries,
    AppendEntriesReply: _format_append_entries_reply,
    InstallSnapshot: _format_install_snapshot,
    InstallSnapshotReply: _format_install_snapshot_reply,
    TimeoutNow: lambda message: "TimeoutNow",
    TimeoutNowReply: lambda message: "ok, starts an election",
}


def format_message(message: Message) -> str:
    """Format a Raft message as "n1 -> n2" followed by its type and main fields."""
    return f"n{message.sender} -> n{message.receiver} {MESSAGE_FORMATTERS[type(message)](message)}"


# Trace events


def format_trace_event(event: TraceEvent) -> str | None:
    """Format a Raft server's trace event as a transcript line, or return None if its messages already show it."""
    formatter = TRACE_EVENT_FORMATTERS.get(event.event)
    return formatter(event) if formatter is not None else None


def _format_role_change(event: TraceEvent) -> str:
    if event.fields["role"] == "candidate":
        return f"becomes candidate in term {event.term}"
    if event.fields["role"] == "leader":
        return f"becomes leader in term {event.term}"
    return f"steps down from {event.fields['was']} in term {event.term}"


def _format_log_truncation(event: TraceEvent) -> str:
    first, last = event.fields["first"], event.fields["last"]
    return f"deletes entry {first}" if first == last else f"deletes entries {first} to {last}"


def _format_configuration_change(event: TraceEvent) -> str:
    return f"uses configuration {format_members(event.fields['members'], event.fields['learners'])}"


def _format_leadership_transfer(event: TraceEvent) -> str | None:
    return f"transfers leadership to n{event.fields['target']}" if event.fields["state"] == "begun" else None


TRACE_EVENT_FORMATTERS: Final[dict[str, Callable[[TraceEvent], str | None]]] = {
    "role": _format_role_change,
    "commit": lambda note: f"commits {note.fields['index']}",
    "truncate": _format_log_truncation,
    "membership": _format_configuration_change,
    "transfer": _format_leadership_transfer,
    "compact": lambda note: f"compacts its log, which now starts at {note.fields['first']}",
    "install": lambda note: f"installs snapshot {note.fields['index']}@{note.fields['base_term']}",
}

# Results


def format_client_result(request: str, result: RequestResult) -> str:
    return classify_client_result(result).describe(request)


def classify_client_result(result: RequestResult) -> ClientOutcome:
    if isinstance(result, ReadConfirmed):
        return ClientOutcome("read", last_applied=result.index)
    if isinstance(result, LeadershipTransferResult):
        return ClientOutcome("transferred", leader=result.leader_id, term=result.term)
    if isinstance(result, NoJobsReady):
        return ClientOutcome("no_job")
    if isinstance(result, CommandApplied):
        return _classify_applied_result(result)
    is_unknown = result.reason in OUTCOME_UNKNOWN_REASONS
    return ClientOutcome("unknown" if is_unknown else "rejected", format_rejection_reason(result.reason))


def _classify_applied_result(result: CommandApplied) -> ClientOutcome:
    rejection = result.outcome.rejection
    if rejection is not None:
        return ClientOutcome("rejected", format_rejection_reason(rejection.code_name))
    [first, *_] = (result.outcome.response or {}).get("jobs") or [None]
    if isinstance(first, dict) and not first["ok"]:
        return ClientOutcome("rejected", format_rejection_reason(first["why"]))
    return ClientOutcome("acknowledged", token=first[1] if isinstance(first, list) else None)
