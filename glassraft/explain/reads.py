"""Explanation of why a linearizable read is waiting (diss. §6.4)."""

from glassraft.events import ReplayedNode
from glassraft.explain.cluster_state import ClusterState, is_majority
from glassraft.explain.commit import describe_unreachable_majority
from glassraft.explain.node_id_formatting import Answer, Condition, build_answer, format_node_list, format_tally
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
    # Earlier replies prove nothing: only heartbeats that are sent after the read arrives can confirm it.
    confirming = set(moment.heard_by(id)) - moment.find_nodes_in_later_term(node.term)
    confirmed = Condition(
        "a majority can confirm it is still leader",
        is_majority(confirming, node.members),
        format_tally(confirming, node.members),
        "diss. §6.4",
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
    open_question = f"Can n{id} serve a read?"
    if not confirmed.holds:
        cause = _describe_rejecting_peers(moment, node) or describe_unreachable_majority(moment, node)
        if _may_hold_lease(moment, node):
            return build_answer(open_question, conditions, f"Only if its lease has not expired yet. {cause}.")
        return build_answer(question, conditions, f"A newer leader may exist. {cause}.")
    if not applied.holds:
        return build_answer(question, conditions, f"n{id} must first apply the entries committed before the read.")
    return build_answer(open_question, conditions, _describe_when_read_is_served(moment, node))


def _may_hold_lease(cluster: ClusterState, leader: ReplayedNode) -> bool:
    """Return whether a read lease is possible. Events do not record its end, but it ends before the next election."""
    is_replaced = any(cluster.node(id).role == "leader" for id in cluster.find_nodes_in_later_term(leader.term))
    return bool(leader.settings.get("lease_reads")) and not is_replaced


def _describe_rejecting_peers(cluster: ClusterState, leader: ReplayedNode) -> str:
    """Name the peers whose next reply makes the leader step down, or return "" if there are none."""
    peers = cluster.find_nodes_in_later_term(leader.term) & set(cluster.heard_by(leader.id))
    return f"{format_node_list(peers)} will reply with a higher term, so n{leader.id} will step down" if peers else ""


def _describe_when_read_is_served(cluster: ClusterState, leader: ReplayedNode) -> str:
    if leader.members == [leader.id]:
        return "Yes, immediately."
    if rejection := _describe_rejecting_peers(cluster, leader):
        return f"Not for long: {rejection}."
    if _may_hold_lease(cluster, leader):
        return "Yes: immediately while its lease is valid, and otherwise after a new round of heartbeats."
    return "Yes, once a majority has replied to a new round of heartbeats."
