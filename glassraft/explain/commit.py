"""Explanations of why an entry is not committed, or why a node does not know that it is (§5.3, §5.4.2).

The leader decides by its matchIndex values, so an entry in a follower's log counts only once the follower's
acknowledgement has arrived.
"""

from collections.abc import Iterable

from glassraft.events import NodeFold
from glassraft.explain.cluster_state import ClusterState, holds, is_majority, needed
from glassraft.explain.node_names import Answer, Condition, answer, listed, names, share


def why_not_committed(moment: ClusterState, index: int, term: int, node: int | None = None) -> Answer:
    """Explain why the entry is not committed or, if `node` is given, why that node does not know that it is."""
    if is_committed(moment, index, term):
        if node is None or moment.node(node).commit_index >= index:
            return _is_committed(moment, index, term)
        return _why_not_told(moment, index, term, node)
    if is_forgotten(moment, index, term):
        first = min(node.first_log_index for node in moment.nodes.values() if node.first_log_index > index)
        tells = Condition("a log tells which was committed there", False, f"they begin at {first}", "§7")
        said = "One was, and has gone from the logs since: this one or another, nobody can tell any more."
        return answer(f"Is entry {index} committed?", [tells], said)
    question = f"Why is entry {index} not committed?"
    leader = moment.leader
    if leader is None:
        nobody = Condition("somebody leads", False, _who_stands(moment), "§5.3")
        return answer(question, [nobody], _no_leader(moment))
    leads = Condition("somebody leads", True, f"n{leader.id}, term {leader.term}", "§5.3")
    there = leader.term_at(index)
    if there != term:
        lacks = f"the log of n{leader.id} ends at {leader.last_index}"
        if there:
            lacks = f"n{leader.id} has one of term {there}"
        # A different entry was committed at this index and compacted (§7).
        elif index < leader.first_log_index:
            lacks = f"the log of n{leader.id} begins at {leader.first_log_index}"
        has = Condition("the leader has it", False, lacks, "§5.3")
        return answer(
            question, [leads, has], f"The log of n{leader.id} counts: it replaces what others have there."
        )
    has = Condition("the leader has it", True, f"n{leader.id}", "§5.3")
    learning = [id for id in leader.learners if leader.match_index.get(id, 0) >= index]
    conclusion = _what_lacks(moment, leader, index, term)
    if learning:
        conclusion += f" What learners have does not count: {listed(learning)}."
    return answer(question, [leads, has, *_counted(moment, leader, index, term)], conclusion)


def is_committed(moment: ClusterState, index: int, term: int) -> bool:
    """Return whether any node knows that the entry with this index and term is committed."""
    known = [node for node in moment.nodes.values() if node.commit_index >= index]
    if any(holds(node, index, term) for node in known):
        return True
    # If those nodes have compacted the entry (§7), use the last compacted entry. If that has the same term, the
    # same leader created both, in order. Otherwise, any log that contains it agrees on all earlier entries, and
    # so does the log of a follower up to the leader's matchIndex for it.
    gone = {(node.first_log_index - 1, node.base_term) for node in known if node.first_log_index > index}
    return any(base_term == term for _, base_term in gone) or any(
        holds(node, index, term)
        and (
            any(node.term_at(last) == base_term for last, base_term in gone)
            or any(leader.match_index.get(node.id, 0) >= index for leader in known)
        )
        for node in moment.nodes.values()
    )


def is_forgotten(moment: ClusterState, index: int, term: int) -> bool:
    """Return whether the entry committed at `index` was compacted (§7) and cannot be identified as this one or
    another.
    """
    known = [node for node in moment.nodes.values() if node.commit_index >= index]
    may_be_it = (node.first_log_index > index and not 0 < node.base_term < term for node in known)
    return bool(known) and all(may_be_it) and not is_committed(moment, index, term)


def who_has(moment: ClusterState, index: int, term: int) -> list[int]:
    """Return the nodes that have the entry in their logs, or have applied and compacted it (§7)."""
    went = is_committed(moment, index, term)
    return [
        node.id
        for node in moment.nodes.values()
        if holds(node, index, term) or (went and node.first_log_index > index)
    ]


def holders(leader: NodeFold, index: int) -> list[int]:
    """Return the voters that the leader knows to have its entry at `index`."""
    return [
        voter
        for voter in leader.members
        if (leader.last_index if voter == leader.id else leader.match_index.get(voter, 0)) >= index
    ]


def _having(moment: ClusterState, leader: NodeFold, index: int) -> list[int]:
    """Return the voters that have the leader's entry at `index`, whether or not the leader knows it."""
    term = leader.term_at(index)
    return [
        voter
        for voter in leader.members
        if voter in holders(leader, index) or holds(moment.node(voter), index, term)
    ]


def _counted(moment: ClusterState, leader: NodeFold, index: int, term: int) -> list[Condition]:
    """Return the conditions for the leader to commit the entry (Figure 2: Rules for Servers, Leaders)."""
    have, told = _having(moment, leader, index), holders(leader, index)
    on_majority = Condition(
        "on a majority", is_majority(have, leader.members), share(have, leader.members), "§5.3"
    )
    if term == leader.term:
        own = Condition("of the leader's own term", True, f"{term}", "§5.4.2")
        if on_majority.holds and not is_majority(told, leader.members):
            return [
                on_majority,
                own,
                Condition("the leader knows that", False, share(told, leader.members), "§5.3"),
            ]
        return [on_majority, own]
    first = next((run[0] for run in leader.log if run[2] == leader.term), None)
    own = Condition("of the leader's own term", False, f"{term}, not {leader.term}", "§5.4.2")
    if first is None:
        return [on_majority, own, Condition("or one after it is committed", False, "there is none", "§5.4.2")]
    later = holders(leader, first)
    values = f"{first} is on {len(later)} of {len(leader.members)}"
    if is_majority(later, leader.members):
        return [on_majority, Condition("one of the leader's own term after it, too", True, values, "§5.4.2")]
    return [on_majority, own, Condition("or one after it is committed", False, values, "§5.4.2")]


def _what_lacks(moment: ClusterState, leader: NodeFold, index: int, term: int) -> str:
    """Return a sentence that describes what the leader needs before it can commit the entry."""
    wanted = index
    if is_majority(_having(moment, leader, index), leader.members) and term != leader.term:
        first = next((run[0] for run in leader.log if run[2] == leader.term), None)
        if first is None:
            return f"n{leader.id} commits it with the first entry of its own term {leader.term}: that is to come."
        wanted = first
    lacking = [voter for voter in leader.members if voter not in holders(leader, wanted)]
    if not is_majority(moment.heard_by(leader.id), leader.members):
        return f"{how_few_it_reaches(moment, leader)}."
    if not lacking or is_majority(holders(leader, wanted), leader.members):
        return f"Nothing is missing: n{leader.id} is about to commit it."
    count = needed(leader.members) - len(holders(leader, wanted))
    reasons = ", ".join(_grouped(moment, leader, lacking, wanted))
    what = f"entry {wanted}" if wanted != index else "it"
    if is_majority(_having(moment, leader, wanted), leader.members):
        return f"n{leader.id} must hear that {count} more ha{'s' if count == 1 else 've'} {what}: {reasons}."
    return f"{count} more must have {what}: {reasons}."


def how_few_it_reaches(moment: ClusterState, leader: NodeFold) -> str:
    """Describe a leader that cannot reach a majority, as in "n1 reaches only n2: 2 of 5, and 3 are needed"."""
    reached, voters = moment.heard_by(leader.id), leader.members
    others = f"only {listed(set(reached) - {leader.id})}" if len(reached) > 1 else "nobody"
    return f"n{leader.id} reaches {others}: {len(reached)} of {len(voters)}, and {needed(voters)} are needed"


def _grouped(moment: ClusterState, leader: NodeFold, voters: Iterable[int], index: int) -> list[str]:
    """Describe why these voters have not acknowledged the entry, with one phrase per distinct reason."""
    groups: dict[str, list[int]] = {}
    for voter in voters:
        groups.setdefault(_why_lacking(moment, leader, voter, index), []).append(voter)
    return [
        reason.format(who=listed(who), does="does" if len(who) == 1 else "do", s="s" if len(who) == 1 else "")
        for reason, who in groups.items()
    ]


def _why_lacking(moment: ClusterState, leader: NodeFold, voter: int, index: int) -> str:
    """Return why the voter has not acknowledged the entry, as a format string with `{who}`, `{does}` and `{s}`."""
    if voter not in moment.running:
        return "{who} {does} not run"
    if not moment.reaches(leader.id, voter):
        return "no message reaches {who}"
    ends = [(flight.src, flight.dst, flight.term, flight.kind, flight.fields) for flight in moment.under_way]
    if holds(moment.node(voter), index, leader.term_at(index)):
        if any(
            (src, dst, kind) == (voter, leader.id, "AppendEntriesReply") and fields.get("match", 0) >= index
            for src, dst, _, kind, fields in ends
        ):
            return "the answer of {who} is under way"
        return f"n{leader.id} has not heard yet that {{who}} ha{{s}} it"
    if any(
        (src, dst, term, kind) == (leader.id, voter, leader.term, "AppendEntries")
        and fields["first"] <= index < fields["first"] + fields["count"]
        for src, dst, term, kind, fields in ends
    ):
        return "it is on its way to {who}"
    return "{who} get{s} it with the next messages"


def _no_leader(moment: ClusterState) -> str:
    up = sorted(moment.running)
    members = max(moment.nodes.values(), key=lambda node: node.term).members if moment.nodes else []
    if members and not is_majority(up, members):
        return f"Only a leader commits, and {listed(set(up) & set(members))} alone can elect none."
    return "Only a leader commits, and nobody leads."


def _who_stands(moment: ClusterState) -> str:
    standing = [
        node for node in moment.nodes.values() if node.role == "candidate" and node.id in moment.running
    ]
    if not standing:
        return "nobody does"
    newest = max(standing, key=lambda node: node.term)
    return f"n{newest.id} stands in term {newest.term}"


def _is_committed(moment: ClusterState, index: int, term: int) -> Answer:
    having = who_has(moment, index, term)
    knowing = [node.id for node in moment.nodes.values() if node.commit_index >= index]
    on = Condition("on a majority", True, names(having), "§5.3")
    told = Condition("known to be committed", True, names(knowing), "§5.3")
    return Answer(f"Is entry {index} committed?", (on, told), "Yes: it stays for ever, at this place.")


def _why_not_told(moment: ClusterState, index: int, term: int, id: int) -> Answer:
    """Explain why the node does not know that a committed entry is committed."""
    node, leader = moment.node(id), moment.leader
    question = f"Why does n{id} not know that entry {index} is committed?"
    runs = Condition("it runs", id in moment.running, f"n{id}")
    if leader is None:
        leads = Condition("somebody leads", False, _who_stands(moment), "§5.3")
        return answer(
            question, [runs, leads], "The next leader tells it, once one of its own entries is committed."
        )
    members = leader.members + leader.learners
    belongs = Condition("it is a member", id in members, names(members), "diss. §4.1")
    hears = Condition(
        "the leader reaches it", id == leader.id or moment.reaches(id, leader.id), f"n{leader.id}", "§5.3"
    )
    has = Condition("it has the entry", holds(node, index, term), _place(node, index), "§5.3")
    told = Condition("it was told", False, f"up to {node.commit_index}", "§5.3")
    endings = {
        runs: f"n{id} does not run; it is told when it is back.",
        belongs: f"n{leader.id} sends nothing to who is no member.",
        hears: f"n{leader.id} tells n{id} as soon as it reaches it.",
        has: f"n{id} gets it first: {_grouped(moment, leader, [id], index)[0]}.",
        told: f"The next message of n{leader.id} says so.",
    }
    ending = next(text for condition, text in endings.items() if condition.holds is False)
    return answer(question, list(endings), ending)


def _place(node: NodeFold, index: int) -> str:
    """Describe the node's entry at `index`, or the end of its log if it has no such entry."""
    there = node.term_at(index)
    return f"of term {there}" if there else f"its log ends at {node.last_index}"
