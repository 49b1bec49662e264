"""One or two sentences that say what state a cluster is in and what has just happened, for the simple view.

The headline comes from the displayed state alone, so it is also true after a rewind.
"""

from collections.abc import Sequence
from typing import Final, NamedTuple

from glassraft.events import ReplayedNode
from glassraft.gui.state.cluster_model import ClusterModel
from glassraft.gui.state.elections import DISRUPTION_RULE
from glassraft.gui.state.quorum import compute_quorum_status, describe_missing_voters
from glassraft.narration.narrator import EventSentence
from glassraft.narration.node_and_job_wording import NODE_STATE_LABELS, format_entry_range, format_nodes
from glassraft.util.plurals import format_count

DISRUPTION_DISPLAY_S: Final = 20.0
"""Seconds for which a needless election is explained, although that election has led to later events."""

IDLE_LEADER_TEXT: Final = (
    "It won the election and committed a no-op, the empty entry with which a leader begins its term. "
    "Its heartbeats keep restarting the followers' timers."
)


class Summary(NamedTuple):
    """The state of a cluster in a few words, and its cause or the latest event."""

    headline: str
    explanation: str = ""


def summarise(model: ClusterModel, sentences: Sequence[EventSentence]) -> Summary:
    """Describe a cluster. `sentences` describes its events up to the model's time."""
    running = [model.node(id) for id in model.node_ids if model.is_node_running(id)]
    majority, quorum = len(model.voters) // 2 + 1, compute_quorum_status(model)
    if quorum.is_lost:
        return Summary(
            f"No quorum: {len(quorum.reachable)} of {format_count(len(quorum.voters), 'node')}",
            f"With {describe_missing_voters(model, quorum)}, no {majority} nodes can reach each other. "
            "Without such a majority, no election can be won and no entry can be committed.",
        )
    if not running:
        return Summary("Waiting for the nodes")
    summary = (
        _summarise_election(model, running, majority)
        if model.leader is None
        else _summarise_leadership(model, model.leader, running, sentences)
    )
    disruption = next((each for each in reversed(sentences) if each.raft_rule == DISRUPTION_RULE), None)
    if disruption is not None and model.now < disruption.ts + DISRUPTION_DISPLAY_S:
        return summary._replace(explanation=_format_sentence(disruption))
    return summary


def _summarise_election(model: ClusterModel, running: Sequence[ReplayedNode], majority: int) -> Summary:
    term = max(node.term for node in running)
    candidates = [node for node in running if node.role == "candidate" and node.term == term]
    if len(candidates) == 1:
        return Summary(
            f"n{candidates[0].id} is a candidate in term {term}",
            f"It asks the other nodes for their votes, and has {len(candidates[0].votes_granted)} "
            f"of the {majority} that it needs to become the leader.",
        )
    if candidates:
        return Summary(
            f"{format_nodes([node.id for node in candidates])} are candidates in term {term}",
            f"Each node votes only once per term. If no candidate gets {majority} votes, another election follows.",
        )
    if asking := [node.id for node in running if node.pre_votes_granted]:
        return Summary(
            "There is no leader",
            f"n{asking[0]} has timed out. With PreVote, it asks whether it could win before it starts an election.",
        )
    return Summary(
        "There is no leader",
        f"{_describe_lost_leader(model, running)}The first node whose election timer runs out starts an election.",
    )


def _describe_lost_leader(model: ClusterModel, running: Sequence[ReplayedNode]) -> str:
    """Return a sentence about the leader that the followers still expect to hear from, or "" if there is none."""
    id = max(running, key=lambda node: (node.term, node.leader_id or 0)).leader_id
    if not id:
        return ""
    state = model.node_availability(id)
    fate = (
        "has stepped down"
        if state == "running"
        else f"{'was' if state == 'killed' else 'is'} {NODE_STATE_LABELS[state]}"
    )
    return f"n{id} {fate}, so its heartbeats have stopped. "


def _summarise_leadership(
    model: ClusterModel, leader: ReplayedNode, running: Sequence[ReplayedNode], sentences: Sequence[EventSentence]
) -> Summary:
    headline, majority = f"n{leader.id} is the leader in term {leader.term}", len(model.voters) // 2 + 1
    reachable = [node for node in running if node.id in model.voters and model.can_communicate(leader.id, node.id)]
    if len(reachable) < majority:
        return Summary(headline, "It is cut off from the majority, so it cannot commit anything.")
    if rival := next((node for node in running if node.role == "candidate" and node.term > leader.term), None):
        cause = "has timed out" if rival in reachable else "is cut off and gets no heartbeats, so it keeps timing out"
        return Summary(headline, f"n{rival.id} {cause}. It is a candidate in term {rival.term}.")
    if leader.last_index > leader.commit_index:
        entries = format_entry_range(leader.commit_index + 1, leader.last_index)
        return Summary(headline, f"It replicates {entries}, and commits once {majority} nodes have confirmed a copy.")
    latest = next(filter(_is_notable, reversed(sentences)), None)
    if leader.last_term == leader.term and (latest is None or latest.raft_rule == "is_majority"):
        return Summary(headline, IDLE_LEADER_TEXT)
    return Summary(headline, _format_sentence(latest) if latest else "")


def _is_notable(sentence: EventSentence) -> bool:
    """Return whether an event matters for the cluster as a whole, unlike a follower that learns who leads."""
    if sentence.is_major_event:
        return sentence.raft_rule not in ("term_is_newer", "heard_leader_of_its_term")
    return sentence.summary_topic in ("apply", "catch up")


def _format_sentence(sentence: EventSentence) -> str:
    return f"n{sentence.node} {sentence.text}." if sentence.node else sentence.text
