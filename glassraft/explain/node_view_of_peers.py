"""A node's knowledge of its peers, why it cannot reach one (§5.5), and the overlap of majorities (§5.4.3)."""

from typing import NamedTuple

from glassraft.events import MessageRecord
from glassraft.events.messages import AppendEntries, AppendEntriesReply, RequestVote
from glassraft.explain.cluster_state import ClusterState
from glassraft.explain.commit import find_nodes_with_entry
from glassraft.explain.elections import find_nodes_that_elected_leader
from glassraft.explain.node_id_formatting import Answer, Condition, build_answer
from glassraft.explain.observations import for_student_code, observe_link


class PeerKnowledge(NamedTuple):
    """The state of a peer according to its last message to a node. The peer may have changed since then."""

    as_of: float
    """Time at which the peer sent its last message, by the peer's clock."""
    term: int
    """The peer's term when it sent its last message."""
    last_index: int
    """The highest index that the peer's log is known to reach, or 0 if its messages did not reveal one."""


def get_peer_knowledge(moment: ClusterState, id: int) -> dict[int, PeerKnowledge | None]:
    """Return what the node knows about each peer from received messages, or None for a peer that sent none."""
    node = moment.node(id)
    return {
        other: PeerKnowledge(
            message.sent_ts,
            _get_sender_term(message),
            max(_get_sender_last_index(message), node.match_index.get(other, 0)),
        )
        if (message := node.heard.get(other))
        else None
        for other in moment.nodes
        if other != id
    }


def _get_sender_term(message: MessageRecord) -> int:
    """Return the sender's current term, which is one less than the message's for a pre-vote request (diss. §9.6)."""
    is_ahead = message.kind == "RequestVote" and message.contents.pre_vote
    return message.term - 1 if is_ahead else message.term


def _get_sender_last_index(message: MessageRecord) -> int:
    """Return the highest log index that a message proves its sender to have, or 0 if it proves none."""
    contents = message.contents
    match contents:
        case RequestVote():
            return contents.last.log_index
        case AppendEntries():
            return contents.prev.log_index + contents.count
        case AppendEntriesReply():
            return contents.match
        case _:
            return 0


class MajorityOverlap(NamedTuple):
    """The voters that store an entry and those that elected the leader. Any two majorities share a voter."""

    entry: tuple[int, int]
    """The index and term of the log entry in question."""
    holders: tuple[int, ...]
    """The voters that have the entry in their logs, or had it until it was compacted (§7)."""
    electors: tuple[int, ...]

    @property
    def both(self) -> tuple[int, ...]:
        """The voters that both store the entry and elected the leader, which is why the leader has the entry too."""
        return tuple(sorted(set(self.holders) & set(self.electors)))


def find_majority_overlap(moment: ClusterState, index: int, term: int) -> MajorityOverlap:
    """Return the voters that store the entry, and those that elected the current leader, if one exists."""
    leader = moment.leader
    voters = leader.members if leader else sorted(moment.nodes)
    holders = find_nodes_with_entry(moment, index, term)
    voting_holders = tuple(id for id in voters if id in holders)
    return MajorityOverlap(
        (index, term), voting_holders, find_nodes_that_elected_leader(moment, leader.id) if leader else ()
    )


@for_student_code(observe_link)
def why_unreachable(moment: ClusterState, src: int, dst: int) -> Answer:
    """Explain why node `src` cannot reach node `dst`, or receives no response from it."""
    state = "" if dst in moment.running else moment.availability(dst)
    conditions = {
        Condition(f"n{dst} is running", not state, state, "§5.5"): f"n{src} gets no reply until n{dst} is back.",
        Condition(
            f"the link from n{src} to n{dst} is up", not moment.is_cut(src, dst), section="§5.5"
        ): f"Messages from n{src} to n{dst} are dropped until the link is healed.",
        Condition(
            f"the link from n{dst} to n{src} is up", not moment.is_cut(dst, src), section="§5.5"
        ): f"n{dst} receives n{src}'s requests, but its replies are dropped until the link is healed.",
    }
    lost = "The request or its reply was lost or delayed."
    conclusion = next((text for each, text in conditions.items() if not each.holds), lost)
    return build_answer(f"Why can n{src} not reach n{dst}?", list(conditions), conclusion)
