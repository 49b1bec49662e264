"""Format entries, messages, trace events and results as transcript lines that a student can check by hand.

A log position is written as index@term. An entry is written as its position followed by its contents.
"""

import json
from collections.abc import Callable, Sequence
from typing import Any, Final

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
from glassraft.replica.inputs import Applied, Confirmed, NothingReady, Result, TransferCompleted
from glassraft.simulation.actors.membership_admin import IN_DOUBT

WRITTEN_OUT: Final = 5
"""Maximum number of entries listed on a transcript line. Longer lists show only the first and last entry."""

REASONS: Final = {
    "term_is_stale": "stale term",
    "may_grant_vote": "voted for another",
    "candidate_log_is_up_to_date": "candidate's log is behind",
    "leader_is_alive": "hears a leader",
    "has_forgotten_whom_it_heard": "has forgotten whom it heard",
    "may_grant_pre_vote": "not a newer term",
    "not_leader": "not the leader",
    "full": "too many entries wait to be committed",
    "term_not_committed": "no entry of its term is committed yet",
    "change_under_way": "the change before is not committed yet",
    "already_member": "it is a voter",
    "not_member": "it is no member",
    "last_voter": "it is the last voter",
    "no_quorum_left": "the others that answer are no majority",
    "knows_its_cluster": "does not know who votes",
    "not_caught_up": "it gets entries too slowly",
    "removed": "it was removed",
    "deposed": "the leadership ended",
    "overwritten": "another entry took its place",
    "no_quorum": "no majority answers",
    "transferring": "handing over",
    "transfer_failed": "nobody else leads",
}
"""Transcript wording for each rejection reason code."""


def reason_text(why: str) -> str:
    """Return the transcript wording for a rejection reason. An unlisted code is shown with spaces for underscores."""
    return REASONS.get(why, why.replace("_", " "))


# Entries


def position_text(position: LogPosition) -> str:
    """Format a log position as index@term."""
    return f"{position.index}@{position.term}"


def entries_text(entries: Sequence[Entry]) -> str:
    """Format a list of entries, showing only the first and last if there are more than `MAX_ENTRIES_SHOWN`."""
    if len(entries) > WRITTEN_OUT:
        return f"{entry_text(entries[0])}, ..., {entry_text(entries[-1])}"
    return ", ".join(entry_text(entry) for entry in entries)


def entry_text(entry: Entry) -> str:
    """Format an entry as index@term followed by a summary of its command or configuration."""
    return f"{entry.index}@{entry.term} {KINDS[entry.kind](entry.command)}"


def command_text(command: str) -> str:
    """Summarise a queue command: the task names of a Submit, otherwise the operation and its worker, if any."""
    op, arguments = commands.op_of(command), json.loads(command).get("a", {})
    if op == "Submit":
        return "+".join(job["task"] for job in arguments["jobs"])
    return f"{op} {arguments['worker']}" if "worker" in arguments else op


def configuration_text(command: str) -> str:
    """Format an encoded cluster configuration as a list of its voters and learners."""
    configuration = parse_configuration(command)
    return members_text(configuration.voters, configuration.learners)


def members_text(voters: Sequence[int], learners: Sequence[int]) -> str:
    text = " ".join(f"n{id}" for id in voters)
    return f"({text}, learning: {' '.join(f'n{id}' for id in learners)})" if learners else f"({text})"


KINDS: Final[dict[str, Callable[[str], str]]] = {
    "noop": lambda command: "(empty)",
    "command": command_text,
    "configuration": configuration_text,
}

# Messages


def _request_vote(message: RequestVote) -> str:
    kind = "pre-vote" if message.pre_vote else "RequestVote"
    return f"{kind} last={position_text(message.last_log)}"


def _request_vote_reply(message: RequestVoteReply) -> str:
    vote = "pre-vote" if message.pre_vote else "vote"
    return f"{vote} granted" if message.vote_granted else f"{vote} refused, {reason_text(message.why)}"


def _append_entries(message: AppendEntries) -> str:
    return f"AppendEntries prev={position_text(message.prev_log)} [{entries_text(message.entries)}]"


def _append_entries_reply(message: AppendEntriesReply) -> str:
    if message.success:
        return f"ok, match={message.match_index}"
    if message.conflict_term:
        return f"refused, has term {message.conflict_term} from {message.conflict_index} on"
    if message.conflict_index:
        return f"refused, log ends at {message.conflict_index - 1}"
    return f"refused, {reason_text(message.why)}"


def _install_snapshot(message: InstallSnapshot) -> str:
    piece = "from its start" if message.offset == 0 else "going on"
    end = " to its end" if message.done else ""
    return f"InstallSnapshot last={position_text(message.snapshot.last)}, {piece}{end}"


def _install_snapshot_reply(message: InstallSnapshotReply) -> str:
    return "has the snapshot" if message.installed else "takes the piece"


TEXTS: Final[dict[type, Callable[[Any], str]]] = {
    RequestVote: _request_vote,
    RequestVoteReply: _request_vote_reply,
    AppendEntries: _append_entries,
    AppendEntriesReply: _append_entries_reply,
    InstallSnapshot: _install_snapshot,
    InstallSnapshotReply: _install_snapshot_reply,
    TimeoutNow: lambda message: "TimeoutNow",
    TimeoutNowReply: lambda message: "stands",
}


def message_text(message: Message) -> str:
    """Format a Raft message as "n1 -> n2" followed by its type and main fields."""
    return f"n{message.sender} -> n{message.receiver} {TEXTS[type(message)](message)}"


# Trace events


def note_text(note: TraceEvent) -> str | None:
    """Format a trace event for the transcript, or return None if the messages already show what happened."""
    say = NOTES.get(note.event)
    return say(note) if say is not None else None


def _role(note: TraceEvent) -> str:
    if note.fields["role"] == "candidate":
        return f"stands in term {note.term}"
    if note.fields["role"] == "leader":
        return f"leads term {note.term}"
    return f"steps down from {note.fields['was']} in term {note.term}"


def _truncate(note: TraceEvent) -> str:
    first, last = note.fields["first"], note.fields["last"]
    return f"removes {first}" if first == last else f"removes {first} to {last}"


def _transfer(note: TraceEvent) -> str | None:
    return f"hands over to n{note.fields['target']}" if note.fields["state"] == "begun" else None


NOTES: Final[dict[str, Callable[[TraceEvent], str | None]]] = {
    "role": _role,
    "commit": lambda note: f"commits {note.fields['index']}",
    "truncate": _truncate,
    "membership": lambda note: f"uses {members_text(note.fields['members'], note.fields['learners'])}",
    "transfer": _transfer,
    "compact": lambda note: f"begins its log at {note.fields['first']}",
    "install": lambda note: f"goes on from the snapshot of {note.fields['index']}@{note.fields['base_term']}",
}

# Results


def answer_text(asked: str, result: Result) -> str:
    """Describe a node's response to `request`. A request that is "in doubt" may or may not take effect."""
    if isinstance(result, Confirmed):
        return f"answers {asked}, has applied {result.index}"
    if isinstance(result, TransferCompleted):
        return f"answers {asked}, n{result.leader_id} leads term {result.term}"
    if isinstance(result, NothingReady):
        return f"answers {asked}, no job is ready"
    if isinstance(result, Applied):
        return _applied_text(asked, result)
    if result.why in IN_DOUBT:
        return f"leaves {asked} in doubt, {reason_text(result.why)}"
    return f"refuses {asked}, {reason_text(result.why)}"


def _applied_text(asked: str, result: Applied) -> str:
    refusal = result.outcome.refusal
    if refusal is not None:
        return f"refuses {asked}, {reason_text(refusal.code_name)}"
    [first, *_] = (result.outcome.answer or {}).get("jobs") or [None]
    if isinstance(first, dict) and not first["ok"]:
        return f"refuses {asked}, {reason_text(first['why'])}"
    given = f", token {first[1]}" if isinstance(first, list) else ""
    return f"answers {asked}{given}"
