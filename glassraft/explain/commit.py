"""Explanations of why an entry is not committed, or why a node does not know that it is (§5.3, §5.4.2).

The leader decides by its matchIndex values, so an entry in a follower's log counts only once the follower's
acknowledgement has arrived.
"""

from collections.abc import Iterable

from glassraft.events import ReplayedNode
from glassraft.events.messages import AppendEntries, AppendEntriesReply
from glassraft.explain.cluster_state import ClusterState, has_entry, is_majority, majority_size
from glassraft.explain.node_id_formatting import (
    Answer,
    Condition,
    build_answer,
    format_node_list,
    format_node_set,
    format_tally,
)
from glassraft.explain.observations import for_student_code, observe_entry
from glassraft.util.plurals import format_count


@for_student_code(observe_entry)
def why_not_committed(moment: ClusterState, index: int, term: int, node: int | None = None) -> Answer:
    """Explain why an entry is not committed.

    If it is committed and `node` is given, explain why that node does not know it yet.
    """
    if is_committed(moment, index, term):
        if node is None or moment.node(node).commit_index >= index:
            return _explain_committed_entry(moment, index, term)
        return _why_node_is_unaware_of_commit(moment, index, term, node)
    if is_commit_hidden_by_compaction(moment, index, term):
        first = min(node.first_log_index for node in moment.nodes.values() if node.first_log_index > index)
        identifiable = Condition("a log still has this index", False, f"compacted below {first}", "§7")
        explanation = "Unknown. An entry was committed at this index and then compacted, so its term is not known."
        return build_answer(f"Is entry {index} committed?", [identifiable], explanation)
    question = f"Why is entry {index} not committed?"
    leader = moment.leader
    if leader is None:
        no_leader = Condition("there is a leader", False, _describe_highest_term_candidate(moment), "§5.3")
        return build_answer(question, [no_leader], _describe_missing_leader(moment))
    has_leader = Condition("there is a leader", True, f"n{leader.id}, term {leader.term}", "§5.3")
    stored_term = leader.term_at(index)
    if stored_term != term:
        mismatch = f"n{leader.id}'s log ends at index {leader.last_index}"
        if stored_term:
            mismatch = f"n{leader.id}'s entry is from term {stored_term}"
        # A different entry was committed at this index and compacted (§7).
        elif index < leader.first_log_index:
            mismatch = f"n{leader.id}'s log starts at index {leader.first_log_index}"
        leader_has_entry = Condition("the leader has the entry", False, mismatch, "§5.3")
        effect = f"n{leader.id} overwrites any that conflict with it."
        if term > leader.term or _is_deposed(moment, leader):
            effect = f"n{leader.id}'s term is stale, so the next leader's log decides."
        return build_answer(
            question, [has_leader, leader_has_entry], f"A leader commits only entries in its own log. {effect}"
        )
    leader_has_entry = Condition("the leader has the entry", True, f"n{leader.id}", "§5.3")
    learners = [id for id in leader.learners if leader.match_index.get(id, 0) >= index]
    conclusion = _describe_commit_blocker(moment, leader, index, term)
    if learners:
        conclusion += f" Learners ({format_node_list(learners)}) do not count towards a majority."
    return build_answer(
        question, [has_leader, leader_has_entry, *_build_commit_conditions(moment, leader, index, term)], conclusion
    )


def _is_deposed(cluster: ClusterState, leader: ReplayedNode) -> bool:
    """Return whether so many voters are in a later term that no majority accepts the leader's requests."""
    return not is_majority(set(leader.members) - cluster.find_nodes_in_later_term(leader.term), leader.members)


def is_committed(cluster: ClusterState, index: int, term: int) -> bool:
    """Return whether any node knows that the entry with this index and term is committed."""
    informed = [node for node in cluster.nodes.values() if node.commit_index >= index]
    if any(has_entry(node, index, term) for node in informed):
        return True
    # If those nodes have compacted the entry (§7), use the last compacted entry. If that has the same term, the
    # same leader created both, in order. Otherwise, any log that contains it agrees on all earlier entries, and
    # so does the log of a follower up to the leader's matchIndex for it.
    log_bases = {(node.first_log_index - 1, node.base_term) for node in informed if node.first_log_index > index}
    return any(base_term == term for _, base_term in log_bases) or any(
        has_entry(node, index, term)
        and (
            any(node.term_at(last) == base_term for last, base_term in log_bases)
            or any(leader.match_index.get(node.id, 0) >= index for leader in informed)
        )
        for node in cluster.nodes.values()
    )


def is_commit_hidden_by_compaction(cluster: ClusterState, index: int, term: int) -> bool:
    """Return whether log compaction (§7) makes it impossible to tell if this entry is the one committed at `index`."""
    informed = [node for node in cluster.nodes.values() if node.commit_index >= index]
    could_match = (node.first_log_index > index and not 0 < node.base_term < term for node in informed)
    return bool(informed) and all(could_match) and not is_committed(cluster, index, term)


def find_nodes_with_entry(cluster: ClusterState, index: int, term: int) -> list[int]:
    """Return the nodes that have the entry in their logs, or have applied and compacted it (§7)."""
    committed = is_committed(cluster, index, term)
    return [
        node.id
        for node in cluster.nodes.values()
        if has_entry(node, index, term) or (committed and node.first_log_index > index)
    ]


def find_acknowledging_voters(leader: ReplayedNode, index: int) -> list[int]:
    """Return the voters that have acknowledged the leader's entry at `index`, according to its matchIndex."""
    return [
        voter
        for voter in leader.members
        if (leader.last_index if voter == leader.id else leader.match_index.get(voter, 0)) >= index
    ]


def _find_voters_with_entry(cluster: ClusterState, leader: ReplayedNode, index: int) -> list[int]:
    """Return the voters that have the leader's entry at `index`, whether or not the leader knows it."""
    term = leader.term_at(index)
    return [
        voter
        for voter in leader.members
        if voter in find_acknowledging_voters(leader, index) or has_entry(cluster.node(voter), index, term)
    ]


def _build_commit_conditions(cluster: ClusterState, leader: ReplayedNode, index: int, term: int) -> list[Condition]:
    """Return the conditions for the leader to commit the entry (Figure 2: Rules for Servers, Leaders)."""
    storing, acknowledged = (_find_voters_with_entry(cluster, leader, index), find_acknowledging_voters(leader, index))
    on_majority = Condition(
        "it is stored on a majority",
        is_majority(storing, leader.members),
        format_tally(storing, leader.members),
        "§5.3",
    )
    if term == leader.term:
        own_term = Condition("it is from the leader's term", True, f"term {term}", "§5.4.2")
        if on_majority.holds and not is_majority(acknowledged, leader.members):
            return [
                on_majority,
                own_term,
                Condition("a majority has acknowledged it", False, format_tally(acknowledged, leader.members), "§5.3"),
            ]
        return [on_majority, own_term]
    first = next((run[0] for run in leader.log if run[2] == leader.term), None)
    own_term = Condition("it is from the leader's term", False, f"term {term}, not {leader.term}", "§5.4.2")
    if first is None:
        return [
            on_majority,
            own_term,
            Condition("or a later entry from that term is committed", False, "none yet", "§5.4.2"),
        ]
    later = find_acknowledging_voters(leader, first)
    values = f"entry {first}: {len(later)} of {len(leader.members)}"
    if is_majority(later, leader.members):
        return [on_majority, Condition("so is a later entry from the leader's term", True, values, "§5.4.2")]
    return [on_majority, own_term, Condition("or a later entry from that term is committed", False, values, "§5.4.2")]


def _describe_commit_blocker(cluster: ClusterState, leader: ReplayedNode, index: int, term: int) -> str:
    wanted = index
    if is_majority(_find_voters_with_entry(cluster, leader, index), leader.members) and term != leader.term:
        first = next((run[0] for run in leader.log if run[2] == leader.term), None)
        if first is None:
            return f"n{leader.id} has no entry from term {leader.term} yet. Committing one will commit this entry too."
        wanted = first
    acknowledged = find_acknowledging_voters(leader, wanted)
    lacking = [voter for voter in leader.members if voter not in acknowledged]
    if not is_majority([*acknowledged, *cluster.heard_by(leader.id)], leader.members):
        return f"{describe_unreachable_majority(cluster, leader)}."
    if is_majority(acknowledged, leader.members):
        return f"All conditions are met. n{leader.id} is about to commit it."
    count = majority_size(leader.members) - len(acknowledged)
    reasons = "; ".join(_describe_missing_acks(cluster, leader, lacking, wanted))
    more_nodes = format_count(count, "more node")
    subject = f"entry {wanted}" if wanted != index else "it"
    if is_majority(_find_voters_with_entry(cluster, leader, wanted), leader.members):
        return f"{more_nodes} must acknowledge {subject}: {reasons}."
    return f"{more_nodes} must store {subject}: {reasons}."


def describe_unreachable_majority(cluster: ClusterState, leader: ReplayedNode) -> str:
    """Describe a leader that cannot reach a majority: whom it can reach, and how many nodes it needs."""
    reached, voters = cluster.heard_by(leader.id), leader.members
    others = f"only {format_node_list(set(reached) - {leader.id})}" if set(reached) - {leader.id} else "no other voter"
    loses_replies = any(cluster.can_send(leader.id, voter) for voter in voters if voter not in reached)
    verb = "gets replies from" if loses_replies else "can reach"
    return f"n{leader.id} {verb} {others}, so it has {len(reached)} of {len(voters)} and needs {majority_size(voters)}"


def _describe_missing_acks(cluster: ClusterState, leader: ReplayedNode, voters: Iterable[int], index: int) -> list[str]:
    """Describe why these voters have not acknowledged the entry, with one phrase per distinct reason."""
    groups: dict[str, list[int]] = {}
    for voter in voters:
        groups.setdefault(_missing_ack_reason_template(cluster, leader, voter, index), []).append(voter)
    singular, plural = {"be": "is", "has": "has", "reply": "reply"}, {"be": "are", "has": "have", "reply": "replies"}
    return [
        reason.format(who=format_node_list(ids), **(singular if len(ids) == 1 else plural))
        for reason, ids in groups.items()
    ]


def _missing_ack_reason_template(cluster: ClusterState, leader: ReplayedNode, voter: int, index: int) -> str:
    """Return why a voter has not acknowledged an entry, as a template with fields for names and plurals."""
    if voter not in cluster.running:
        return f"{{who}} {{be}} {cluster.availability(voter)}"
    if cluster.is_cut(leader.id, voter):
        is_two_way = cluster.is_cut(voter, leader.id)
        return "{who} {be} partitioned from the leader" if is_two_way else "requests to {who} are dropped"
    if cluster.is_cut(voter, leader.id):
        return "replies from {who} are dropped"
    if cluster.node(voter).term > leader.term:
        return f"{{who}} {{be}} in a higher term and will reject n{leader.id}'s requests"
    if index < leader.first_log_index:
        return "{who} will receive it in a snapshot"
    in_flight = [(message.src, message.dst, message.term, message.contents) for message in cluster.under_way]
    if has_entry(cluster.node(voter), index, leader.term_at(index)):
        if any(
            (src, dst) == (voter, leader.id) and isinstance(reply, AppendEntriesReply) and reply.match >= index
            for src, dst, _, reply in in_flight
        ):
            return "the {reply} from {who} {be} in flight"
        return f"{{who}} {{has}} it, but n{leader.id} does not know that yet"
    if any(
        (src, dst, term) == (leader.id, voter, leader.term)
        and isinstance(request, AppendEntries)
        and request.first <= index < request.first + request.count
        for src, dst, term, request in in_flight
    ):
        return "it is in flight to {who}"
    return "{who} will receive it in a later AppendEntries"


def _describe_missing_leader(cluster: ClusterState) -> str:
    running = sorted(cluster.running)
    members = max(cluster.nodes.values(), key=lambda node: node.term).members if cluster.nodes else []
    if members and not is_majority(running, members):
        voters = set(running) & set(members)
        cause = f"{format_node_list(voters)} alone cannot elect one" if voters else "no voter is running"
        return f"Only a leader can commit entries, and {cause}."
    return "Only a leader can commit entries, and there is none."


def _describe_highest_term_candidate(cluster: ClusterState) -> str:
    candidates = [node for node in cluster.nodes.values() if node.role == "candidate" and node.id in cluster.running]
    if not candidates:
        return "none"
    newest = max(candidates, key=lambda node: node.term)
    return f"n{newest.id} is a candidate in term {newest.term}"


def _explain_committed_entry(cluster: ClusterState, index: int, term: int) -> Answer:
    storing = find_nodes_with_entry(cluster, index, term)
    informed = [node.id for node in cluster.nodes.values() if node.commit_index >= index]
    on_majority = Condition("it is stored on a majority", True, format_node_set(storing), "§5.3")
    known = Condition("commitIndex has reached it", True, format_node_set(informed), "§5.3")
    return Answer(
        f"Is entry {index} committed?", (on_majority, known), "Yes. No other entry can ever replace it at this index."
    )


def _why_node_is_unaware_of_commit(cluster: ClusterState, index: int, term: int, id: int) -> Answer:
    node, leader = cluster.node(id), cluster.leader
    question = f"Why does n{id} not know that entry {index} is committed?"
    is_running = Condition("it is running", id in cluster.running)
    unavailable = f"n{id} is {cluster.availability(id)}. It cannot learn of the commit until it is back."
    if leader is None or leader.term < node.term or (leader.commit_index < index and _is_deposed(cluster, leader)):
        has_leader = Condition("there is a leader", False, _describe_highest_term_candidate(cluster), "§5.3")
        if leader is not None:
            has_leader = Condition("the leader's term is not stale", False, f"n{leader.id}, term {leader.term}", "§5.1")
        waiting = f"n{id} will learn of the commit once the next leader has committed an entry from its own term."
        return build_answer(question, [is_running, has_leader], waiting if is_running.holds else unavailable)
    members = leader.members + leader.learners
    is_member = Condition("it is a member", id in members, format_node_set(members), "diss. §4.1")
    is_reachable = Condition("the leader can reach it", cluster.can_send(leader.id, id), f"n{leader.id}", "§5.3")
    is_stored = Condition(
        "it has the entry", has_entry(node, index, term), _describe_entry_at_index(node, index), "§5.3"
    )
    is_notified = Condition("its commitIndex has reached the entry", False, f"commitIndex {node.commit_index}", "§5.3")
    conclusions = {
        is_running: unavailable,
        is_member: f"n{id} is not a member, so n{leader.id} sends it no AppendEntries.",
        is_reachable: f"n{id} will learn of the commit once n{leader.id} can reach it.",
        is_stored: f"n{id} must store the entry first: {_describe_missing_acks(cluster, leader, [id], index)[0]}.",
        is_notified: _describe_missing_commit_index(cluster, leader, id, index),
    }
    conclusion = next(text for condition, text in conclusions.items() if condition.holds is False)
    return build_answer(question, list(conclusions), conclusion)


def _describe_missing_commit_index(cluster: ClusterState, leader: ReplayedNode, id: int, index: int) -> str:
    if leader.commit_index < index:
        return f"n{leader.id} is a new leader and must first commit an entry from its own term."
    if cluster.is_cut(id, leader.id) and leader.match_index.get(id, 0) < index:
        return f"n{id}'s replies are dropped, so n{leader.id} does not know that n{id} has the entry."
    return f"The next AppendEntries from n{leader.id} carries the new commitIndex."


def _describe_entry_at_index(node: ReplayedNode, index: int) -> str:
    """Describe the node's entry at `index`, or the end of its log if it has no such entry."""
    stored_term = node.term_at(index)
    return f"term {stored_term}" if stored_term else f"its log ends at index {node.last_index}"
