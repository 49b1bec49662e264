"""The description of a message between two nodes, and the card that shows its fields."""

from dataclasses import replace

from glassraft.events import MessageRecord, messages
from glassraft.events.field_types import LogPosition
from glassraft.explain import Answer, ClusterState, Condition
from glassraft.explain.observations import name_message_arguments
from glassraft.gui.narration.explanation_popup_text import ExplanationCard, explain_message
from glassraft.narration.node_and_job_wording import format_entry_range


def make_message_card(state: ClusterState, flight: MessageRecord) -> ExplanationCard:
    """List a message's fields, followed by the rules that decide the outcome of a vote or a rejection."""
    title, summary = describe_message(flight, state.runs_student_code)
    arguments = name_message_arguments(flight.term, flight.contents)
    answer = Answer(title, tuple(Condition(name, None, str(value)) for name, value in arguments.items()), summary)
    is_undecided = flight.under_way and not flight.kind.endswith("Reply")
    why = None if state.runs_student_code or is_undecided else explain_message(state, flight.id)
    if why is None:
        return ExplanationCard(answer)
    return ExplanationCard(replace(answer, conditions=answer.conditions + why.answer.conditions), why.answer.conclusion)


def describe_message(flight: MessageRecord, runs_student_code: bool) -> tuple[str, str]:
    """Return a title and a summary, such as "AppendEntries n1 → n3" and "entry 3, after index 2 (term 2)"."""
    message, term = flight.contents, flight.term
    text = f"term {term}"
    match message:
        case messages.RequestVote():
            purpose = "PreVote for" if message.pre_vote else "candidate in"
            text = f"{purpose} term {term}, log ends at {_format_log_position(message.last)}"
        case messages.RequestVoteReply() if message.pre_vote:
            text = f"PreVote {'granted' if message.granted else 'denied'}"
        case messages.RequestVoteReply():
            text = f"vote {'granted' if message.granted else 'denied'} in term {term}"
        case messages.AppendEntries() if message.count:
            first, last = message.first, message.first + message.count - 1
            text = f"{format_entry_range(first, last)}, after {_format_log_position(message.prev)}"
        case messages.AppendEntries():
            text = f"heartbeat in term {term}, leaderCommit {message.commit}"
        case messages.AppendEntriesReply() if runs_student_code:
            text = "accepted" if message.success else "rejected"
        case messages.AppendEntriesReply():
            text = f"log matches up to index {message.match}" if message.success else "rejected"
        case messages.InstallSnapshot():
            content = "snapshot" if message.count else "install snapshot" if message.done else "preparing snapshot"
            text = f"{content} up to {_format_log_position(message.last)}"
        case messages.InstallSnapshotReply() if not message.installed:
            text = f"{message.offset:,} bytes received"
    return f"{flight.kind} n{flight.src} → n{flight.dst}", text


def _format_log_position(position: LogPosition) -> str:
    term, index = position
    return f"index {index} (term {term})" if index else "index 0"
