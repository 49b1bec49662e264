"""Explanation of why a linearizable read is waiting (diss. §6.4)."""

from glassraft.events import ReplayedNode
from glassraft.explain.cluster_state import ClusterState, is_majority
from glassraft.explain.commit import describe_unreachable_majority
from glassraft.explain.node_id_formatting import Answer, Condition, build_answer, format_tally
from glassraft.explain.observations import for_student_code, observe_node


@for_student_code(observe_node)
def why_read_waits(moment: ClusterState, id: int) -> Answer:
    """Explain why a read sent to this node has to wait, or would have to."""
    node = moment.node(id)
    question = f"Why can n{id} not serve a read?"
    is_running = Condition("it is running", id in moment.running)
    is_leader = Condition("it is the leader", node.role == "leader", f"{node.role}, term {node.term}", "§8")
    if not is_running.holds:
        return build_answer(question, [is_running, is_leader], f"n{id} is {moment.availability(id)}.")
    if not is_leader.holds:
        redirect = (
            f"n{id} redirects the client to n{node.leader_id}" if node.leader_id else "The client tries other nodes"
        )
        return build_answer(
            question, [is_running, is_leader], f"Only the leader serves linearizable reads. {redirect}."
        )
    committed_term = node.term_at(node.commit_index) or node.base_term
    own_term_committed = Condition(
        "it has committed an entry in its term",
        committed_term == node.term,
        f"latest: term {committed_term}" if committed_term else "none yet",
        "§8",
    )
    answered = [voter for voter in node.members if voter == id or _has_acked_latest_heartbeat(moment, node, voter)]
    description = (
        "a majority or its lease confirms it is leader"
        if node.settings.get("lease_reads")
        else "a majority confirms it is still leader"
    )
    confirmed = Condition(
        description, is_majority(answered, node.members), format_tally(answered, node.members), "diss. §6.4"
    )
    applied = Condition(
        "lastApplied has reached commitIndex",
        node.last_applied >= node.commit_index,
        f"{node.last_applied} of {node.commit_index}",
        "diss. §6.4",
    )
    conditions = [is_running, is_leader, own_term_committed, confirmed, applied]
    if not own_term_committed.holds:
        return build_answer(question, conditions, f"n{id} does not know yet which entries earlier leaders committed.")
    if not confirmed.holds:
        return build_answer(
            question, conditions, f"A newer leader may exist. {_describe_missing_replies(moment, node)}."
        )
    if not applied.holds:
        return build_answer(question, conditions, f"n{id} must first apply the entries committed before the read.")
    return Answer(f"Can n{id} serve a read?", tuple(conditions), "Yes, immediately.")


def _describe_missing_replies(cluster: ClusterState, node: ReplayedNode) -> str:
    if is_majority(cluster.heard_by(node.id), node.members):
        return f"n{node.id} is waiting for replies to its heartbeats"
    return describe_unreachable_majority(cluster, node)


def _has_acked_latest_heartbeat(cluster: ClusterState, leader: ReplayedNode, voter: int) -> bool:
    """Return whether the leader has received the voter's reply to the latest AppendEntries sent to it."""
    reply = leader.heard.get(voter)
    if reply is None or reply.kind != "AppendEntriesReply" or reply.term != leader.term:
        return False
    rounds = [
        message.contents.round
        for message in cluster.messages.values()
        if (message.src, message.dst, message.kind, message.term) == (leader.id, voter, "AppendEntries", leader.term)
    ]
    return reply.contents.round >= max(rounds, default=0)
