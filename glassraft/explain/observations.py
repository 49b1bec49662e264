"""Answers about a student's Raft, which report what happened and never why.

The other modules of this package derive their answers from Glassraft's rules, which a student's code may not follow.
Each `why_` function therefore uses `for_student_code` to name the function here that answers in its place.
"""

from collections.abc import Callable
from functools import wraps
from typing import Concatenate

from glassraft.events import MessageRecord, messages
from glassraft.events.messages import Message
from glassraft.explain.cluster_state import ClusterState, has_entry
from glassraft.explain.node_id_formatting import Answer, Condition, format_node_list, format_tally

type Question[**P] = Callable[Concatenate[ClusterState, P], Answer]


def for_student_code[**P](observe: Callable[..., Answer]) -> Callable[[Question[P]], Question[P]]:
    """Make a question call `observe`, with the same arguments, if the cluster runs a student's Raft."""

    def decorate(explain: Question[P]) -> Question[P]:
        @wraps(explain)
        def answer(state: ClusterState, /, *args: P.args, **kwargs: P.kwargs) -> Answer:
            return (observe if state.runs_student_code else explain)(state, *args, **kwargs)

        return answer

    return decorate


def format_message_arguments(term: int, message: Message) -> str:
    """Format the arguments of a request or the results of a reply, with the names from Figures 2 and 13."""
    return ", ".join(f"{name} {value}" for name, value in name_message_arguments(term, message).items())


def name_message_arguments(term: int, message: Message) -> dict[str, object]:
    values: dict[str, object] = {"term": term}
    match message:
        case messages.RequestVote(last=last):
            values.update(lastLogIndex=last.log_index, lastLogTerm=last.term)
        case messages.RequestVoteReply():
            values.update(voteGranted=str(message.granted).lower())
        case messages.AppendEntries(prev=prev):
            values.update(prevLogIndex=prev.log_index, prevLogTerm=prev.term)
            values.update(entries=message.count, leaderCommit=message.commit)
        case messages.AppendEntriesReply():
            values.update(success=str(message.success).lower())
        case messages.InstallSnapshot(last=last):
            values.update(lastIncludedIndex=last.log_index, lastIncludedTerm=last.term)
            values.update(offset=message.offset, bytes=message.count)
        case messages.InstallSnapshotReply():
            values.update(offset=message.offset)
    return values


def observe_node(state: ClusterState, id: int, *_: object, **__: object) -> Answer:
    """Report the state of a node."""
    node = state.node(id)
    question = f"What is n{id}'s state?"
    if not node.last_seq:
        return Answer(question, (), f"n{id} has recorded no state.")
    facts = {
        "currentTerm": str(node.term),
        "votedFor": f"n{node.voted_for}" if node.voted_for else "none",
        "last entry": f"index {node.last_index}, term {node.last_term}" if node.last_index else "none",
        "commitIndex": str(node.commit_index),
    }
    if votes := node.elected_by or node.votes_granted:
        facts["votes received"] = format_tally(votes, node.members)
    for name, indexes in (("nextIndex", node.next_index), ("matchIndex", node.match_index)):
        if indexes:
            facts[name] = ", ".join(f"n{peer} {index}" for peer, index in sorted(indexes.items()))
    status = f"a {node.role} in term {node.term}" if id in state.running else state.availability(id)
    rows = tuple(Condition(name, None, value) for name, value in facts.items())
    return Answer(question, rows, f"n{id} is {status}.")


def observe_entry(state: ClusterState, index: int, term: int, *_: object, **__: object) -> Answer:
    """Report which nodes have an entry, and which of them treat it as committed."""
    holders = [id for id, node in state.nodes.items() if has_entry(node, index, term)]
    committers = [id for id in holders if state.node(id).commit_index >= index]
    return Answer(
        f"Where is entry {index} of term {term}?",
        (),
        f"It is in the log of {format_node_list(holders)}. "
        + (
            f"commitIndex includes it on {format_node_list(committers)}."
            if committers
            else "No commitIndex includes it."
        ),
    )


def observe_message(state: ClusterState, message: str) -> Answer:
    """Report the contents of a message, and whether it arrived."""
    record = state.messages[message]
    return Answer(
        f"What did n{record.src} send to n{record.dst}?",
        (),
        f"{record.kind} with {format_message_arguments(record.term, record.contents)}. {_describe_delivery(record)}",
    )


def observe_link(state: ClusterState, src: int, dst: int) -> Answer:
    """Report whether messages can pass between two nodes."""
    cut = [f"from n{one} to n{other}" for one, other in ((src, dst), (dst, src)) if state.is_cut(one, other)]
    links = f"The link is cut {' and '.join(cut)}." if cut else "No cut link is recorded."
    return Answer(f"Can n{src} reach n{dst}?", (), f"n{dst} is {state.availability(dst)}. {links}")


def _describe_delivery(record: MessageRecord) -> str:
    if record.received_ts is not None:
        return f"n{record.dst} received it."
    return "It has not arrived." if record.under_way else "It was lost."
