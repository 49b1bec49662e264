"""Explanation of why a linearizable read is waiting (diss. §6.4)."""

from glassraft.events import NodeFold
from glassraft.explain.cluster_state import ClusterState, is_majority
from glassraft.explain.commit import how_few_it_reaches
from glassraft.explain.node_names import Answer, Condition, answer, share


def why_read_waits(moment: ClusterState, id: int) -> Answer:
    """Explain why a read sent to this node has to wait, or would have to."""
    node = moment.node(id)
    question = f"Why does a read at n{id} get no answer?"
    runs = Condition("it runs", id in moment.running)
    leads = Condition("it leads", node.role == "leader", f"{node.role}, term {node.term}", "§8")
    if not runs.holds:
        return answer(question, [runs, leads], f"n{id} does not run, or cannot be reached.")
    if not leads.holds:
        ending = (
            f"its client is sent on to n{node.leader_id}"
            if node.leader_id
            else "its client looks for the leader"
        )
        return answer(question, [runs, leads], f"Only the leader answers: {ending}.")
    newest = f"{node.term_at(node.commit_index) or node.base_term}, of term {node.term}"
    own = Condition(
        "it has committed an entry of its own term",
        node.term_at(node.commit_index) == node.term,
        newest,
        "§8",
    )
    answered = [voter for voter in node.members if voter == id or _has_answered(moment, node, voter)]
    words = (
        "a majority has answered since, or its lease holds"
        if node.settings.get("lease_reads")
        else "a majority has answered since"
    )
    confirmed = Condition(
        words, is_majority(answered, node.members), share(answered, node.members), "diss. §6.4"
    )
    applied = Condition(
        "what was committed then is applied",
        node.last_applied >= node.commit_index,
        f"{node.last_applied} of {node.commit_index}",
        "diss. §6.4",
    )
    conditions = [runs, leads, own, confirmed, applied]
    if not own.holds:
        return answer(question, conditions, f"n{id} does not know yet what earlier leaders have committed.")
    if not confirmed.holds:
        return answer(question, conditions, f"Another might lead by now: {_who_can_answer(moment, node)}.")
    if not applied.holds:
        return answer(question, conditions, f"n{id} still applies what was committed before it.")
    return Answer(f"Is a read at n{id} answered?", tuple(conditions), "Yes, at once.")


def _who_can_answer(moment: ClusterState, node: NodeFold) -> str:
    if is_majority(moment.heard_by(node.id), node.members):
        return f"n{node.id} waits for answers that are under way"
    return how_few_it_reaches(moment, node)


def _has_answered(moment: ClusterState, leader: NodeFold, voter: int) -> bool:
    """Return whether the leader has received the voter's reply to the latest AppendEntries sent to it."""
    heard = leader.heard.get(voter)
    if heard is None or heard.kind != "AppendEntriesReply" or heard.term != leader.term:
        return False
    rounds = [
        flight.fields["round"]
        for flight in moment.messages.values()
        if (flight.src, flight.dst, flight.kind, flight.term)
        == (leader.id, voter, "AppendEntries", leader.term)
    ]
    return bool(heard.fields["round"] >= max(rounds, default=0))
