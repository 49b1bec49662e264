"""The description of a message between two nodes, and the card that shows its fields."""

from dataclasses import replace

from glassraft.events import MessageRecord
from glassraft.explain import Answer, ClusterState, Condition
from glassraft.explain.observations import name_message_arguments
from glassraft.gui.narration.explanation_popup_text import ExplanationCard, explain_message
from glassraft.narration.node_and_job_wording import format_entry_range


def make_message_card(state: ClusterState, flight: MessageRecord) -> ExplanationCard:
    """List a message's fields, followed by the rules that decide the outcome of a vote or a rejection."""
    title, summary = describe_message(flight, state.runs_student_code)
    arguments = name_message_arguments(flight.term, flight.fields)
    answer = Answer(title, tuple(Condition(name, None, str(value)) for name, value in arguments.items()), summary)
    is_undecided = flight.under_way and not flight.kind.endswith("Reply")
    why = None if state.runs_student_code or is_undecided else explain_message(state, flight.id)
    if why is None:
        return ExplanationCard(answer)
    return ExplanationCard(replace(answer, conditions=answer.conditions + why.answer.conditions), why.answer.conclusion)


def describe_message(flight: MessageRecord, runs_student_code: bool) -> tuple[str, str]:
    """Return a title and a summary, such as "AppendEntries n1 → n3" and "entry 3, after index 2 (term 2)"."""
    fields, term = flight.fields, flight.term
    text = f"term {term}"
    match flight.kind:
        case "RequestVote":
            purpose = "PreVote for" if fields.get("pre_vote") else "candidate in"
            text = f"{purpose} term {term}, log ends at {_format_log_position(fields['last'])}"
        case "RequestVoteReply" if fields.get("pre_vote"):
            text = f"PreVote {'granted' if fields['granted'] else 'denied'}"
        case "RequestVoteReply":
            text = f"vote {'granted' if fields['granted'] else 'denied'} in term {term}"
        case "AppendEntries" if fields["count"]:
            first, last = fields["first"], fields["first"] + fields["count"] - 1
            text = f"{format_entry_range(first, last)}, after {_format_log_position(fields['prev'])}"
        case "AppendEntries":
            text = f"heartbeat in term {term}, leaderCommit {fields['commit']}"
        case "AppendEntriesReply" if runs_student_code:
            text = "accepted" if fields["success"] else "rejected"
        case "AppendEntriesReply":
            text = f"log matches up to index {fields['match']}" if fields["success"] else "rejected"
        case "InstallSnapshot" if "done" in fields:
            content = "snapshot" if fields["count"] else "install snapshot" if fields["done"] else "preparing snapshot"
            text = f"{content} up to {_format_log_position(fields['last'])}"
        case "InstallSnapshotReply" if fields.get("installed") is False:
            text = f"{fields['offset']:,} bytes received"
    return f"{flight.kind} n{flight.src} → n{flight.dst}", text


def _format_log_position(position: list[int]) -> str:
    term, index = position
    return f"index {index} (term {term})" if index else "index 0"
